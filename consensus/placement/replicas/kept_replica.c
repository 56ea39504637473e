/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/replicas/kept_replica.h"

#include "base/err.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/encryption.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"

bool kept_replica_host_serves(const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP && disk_copy_sound(disk, host);
}

static bool can_resync_to(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                          const Drover__HostRecord *target)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (disk_copy_usable(disk, record->hosts[i]->host_id) &&
            encryption_separates(record, record->hosts[i], target)) {
            return false;
        }
    }
    return replica_space_check_resync(record, disk, target->host_id, NULL) == 0;
}

/* Whether another host can hold the second replica. One whose replica stays out of date may be gone without proof. */
static bool has_rebuild_target(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    struct disk_capacity capacity;
    char why[ERROR_TEXT_SIZE];
    disk_capacity_init(&capacity, record);
    capacity.pool_id = disk->pool_id;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const Drover__DiskCopy *copy = disk_copy(disk, host->host_id);
        if ((copy == NULL ||
             (!copy->kept && copy->state != COPY_STATE(CURRENT) && copy->state != COPY_STATE(BEHIND))) &&
            disk_capacity_fits(&capacity, host->host_id, copy != NULL ? 0 : disk->size_bytes, why, sizeof(why)) &&
            can_resync_to(record, disk, host)) {
            return true;
        }
    }
    return false;
}

/* A new replica joins those of the VM's other disks. */
static bool has_sibling_on(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    for (size_t i = 0; (disk->vm_id != 0 || disk->bin_id != 0) && i < record->n_disks; i++) {
        const Drover__DiskRecord *other = record->disks[i];
        if (other->vm_id == disk->vm_id && other->bin_id == disk->bin_id && disk_copy_usable(other, host_id)) {
            return true;
        }
    }
    return false;
}

/* A repaired block stays recorded until each out-of-date replica has been resynced or replaced. */
static bool is_repaired(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t kept_id)
{
    for (size_t i = 0; i <= disk->n_snapshots; i++) {
        uint64_t snapshot_id = i < disk->n_snapshots ? disk->snapshots[i]->snapshot_id : 0;
        const Drover__LostBlocks *lost = lost_blocks_of(disk, snapshot_id);
        for (size_t k = 0; lost != NULL && k < lost->n_ranges; k++) {
            if (lost_blocks_peer(record, disk, snapshot_id, lost->ranges[k], kept_id) == 0) {
                return false;
            }
        }
    }
    return true;
}

bool kept_replica_obstructs(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                            const Drover__DiskCopy *copy)
{
    if (!copy->kept || copy->disputed || copy->state != COPY_STATE(REMOVING) || replica_move_of_disk(disk) != NULL ||
        !is_repaired(record, disk, copy->host_id)) {
        return false;
    }
    long at = record_host_position(record, copy->host_id);
    const Drover__HostRecord *host = at >= 0 ? record->hosts[at] : NULL;
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           (pool_is_filled_on(host, disk->pool_id) || has_sibling_on(record, disk, host->host_id) ||
            !has_rebuild_target(record, disk));
}

bool kept_replica_awaits_read(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (kept_replica_obstructs(record, disk, disk->copies[i])) {
            return true;
        }
    }
    return false;
}
