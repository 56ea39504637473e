/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_snapshot.h"

#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"

bool pool_snapshot_is_readable(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                               const Drover__DiskSnapshot *snapshot, uint64_t host_id)
{
    return snapshot_is_on(snapshot, host_id) &&
           (disk->shared == NULL || shared_pool_is_reached(pool_of_disk(record, disk), host_id));
}

const Drover__DiskRecord *pool_snapshot_elsewhere(const Drover__ClusterState *record, uint64_t snapshot_id,
                                                  uint32_t place)
{
    for (size_t i = 0; record->n_pools > 0 && snapshot_id != 0 && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskSnapshot *snapshot =
            disk->pool_id != POOL_BUILTIN_ID ? snapshot_find(disk, snapshot_id) : NULL;
        if (snapshot != NULL && (place == 0 || snapshot->place == place)) {
            return disk;
        }
    }
    return NULL;
}

bool pool_snapshot_is_impossible(const Drover__ClusterState *record, const Drover__VmSpec *spec)
{
    for (size_t i = 0; record->n_pools > 0 && i <= spec->n_disks; i++) {
        const Drover__DiskRecord *disk =
            disk_find(record, i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id);
        if (disk != NULL && shared_pool_fencing(pool_of_disk(record, disk)) == POOL_FENCING(FAILS)) {
            return true;
        }
    }
    return false;
}
