/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/drbd_debug.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"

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
    (void)file_read_text_in(root, path, ret_text, size); /* else it is empty */
}
