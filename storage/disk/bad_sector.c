/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/bad_sector.h"

#include "base/cleanup.h"
#include "storage/dead_device.h"
#include "storage/disk/disk_pause.h"
#include "storage/pool.h"

#define LOCK_MS 60000u

bool bad_sector_drives_answer(const struct storage_pool *pool)
{
    char dead[POOL_DEVICES_SIZE];
    struct pool_status space;
    dead_device_find(pool, dead, sizeof(dead));
    pool->ops->space(pool, &space);
    return dead[0] == '\0' && space.ready;
}

int bad_sector_relocate(const struct storage_pool *pool, const char *folder, uint32_t id, const char *disk_uid,
                        struct error *err)
{
    if (!pool_can(pool, POOL_CAN_RELOCATE)) {
        return -EOPNOTSUPP;
    }
    CLEANUP(cleanup_fd) int lock = disk_pause_lock(folder, "thin-0", disk_pause_now_ms() + LOCK_MS);
    return lock < 0 ? lock : pool->ops->relocate(pool, id, disk_uid, err);
}
