/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/bad_sector.h"

#include "base/cleanup.h"
#include "base/device_map.h"
#include "storage/dead_device.h"
#include "storage/disk/disk_pause.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/thin_snapshot.h"

#define LOCK_MS 60000u

bool bad_sector_drives_answer(void)
{
    char dead[DISK_WORK_DEVICES];
    struct disk_pool_found pool;
    dead_device_find("drover-pool_tdata", dead, sizeof(dead));
    disk_pool_space(&pool);
    return dead[0] == '\0' && pool.ready;
}

/* dm-thin treats each chunk that is older than its volume's last snapshot as shared, even without that snapshot. LVM never uses ID 0. */
int bad_sector_relocate(const char *folder, uint32_t thin_id, const char *disk_uid, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = disk_pause_lock(folder, "thin-0", disk_pause_now_ms() + LOCK_MS);
    int rv = lock < 0 ? lock : thin_snapshot_prepare(0, THIN_SNAPSHOT_RECOVERY, err);
    rv = rv != 0 ? rv : thin_snapshot_take(0, thin_id, disk_uid, err);
    return rv != 0 ? rv : device_map_message("drover-pool-tpool", "delete 0");
}
