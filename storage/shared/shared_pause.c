/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/shared/shared_pause.h"

#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "storage/disk/disk_pause.h"
#include "storage/name.h"

#define LOCK_DIRECTORY "/run/drover-pauses"

int shared_pause_lock(const char *disk_uid, uint32_t limit_ms)
{
    (void)mkdir(LOCK_DIRECTORY, 0700); /* else it exists, or the lock fails */
    return disk_pause_lock(LOCK_DIRECTORY, disk_uid, disk_pause_now_ms() + limit_ms);
}

void shared_pause_mend(const char *disk_uid)
{
    const struct storage_name top = name_of_layer(disk_uid, "");
    struct device_map_info info;
    if (device_map_info(top.text, &info) == 0 && info.suspended) {
        CLEANUP(cleanup_fd) int lock = shared_pause_lock(disk_uid, 0);
        if (lock >= 0) {
            (void)device_map_resume(top.text); /* else the next probe does */
        }
    }
}
