/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/drbd_debug.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/cleanup.h"

static int open_debugfs(void)
{
    CLEANUP(cleanup_fd) int context = fsopen("debugfs", FSOPEN_CLOEXEC);
    int root = context >= 0 && fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0
                   ? fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_RDONLY)
                   : -1;
    return root >= 0 ? root : open("/sys/kernel/debug", O_PATH | O_CLOEXEC);
}

void drbd_debug_read(const char *disk_uid, const char *name, char *ret_text, size_t size)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "drbd/resources/drover-%.16s/%s", disk_uid, name);
    CLEANUP(cleanup_fd) int root = open_debugfs();
    CLEANUP(cleanup_fd) int fd = root >= 0 ? openat(root, path, O_RDONLY | O_CLOEXEC) : -1;
    ssize_t got = fd >= 0 ? read(fd, ret_text, size - 1) : 0;
    ret_text[got > 0 ? got : 0] = '\0';
}
