/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/drbd_debug.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"

#define SECTOR       512u
#define WAITING_SIZE 8192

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

/* Each table of drbd_debugfs.c that lists requests has the columns sector, size and direction, in this order. */
size_t drbd_debug_parse_waiting(const char *text, uint64_t ret_offsets[DRBD_DEBUG_WAITING_MAX])
{
    size_t count = 0;
    for (const char *at = strchr(text, '\t'); at != NULL && count < DRBD_DEBUG_WAITING_MAX; at = strchr(at + 1, '\t')) {
        char sector[16], direction[2];
        if (sscanf(at + 1, "%14[0-9]%*1[\t]%*[0-9]%*1[\t]%1[RW]", sector, direction) == 2) {
            ret_offsets[count++] = strtoull(sector, NULL, 10) * SECTOR;
        }
    }
    return count;
}

size_t drbd_debug_waiting(const char *disk_uid, uint64_t ret_offsets[DRBD_DEBUG_WAITING_MAX])
{
    char text[WAITING_SIZE];
    drbd_debug_read(disk_uid, "volumes/0/oldest_requests", text, sizeof(text) / 2);
    drbd_debug_read(disk_uid, "in_flight_summary", text + strlen(text), sizeof(text) / 2);
    return drbd_debug_parse_waiting(text, ret_offsets);
}
