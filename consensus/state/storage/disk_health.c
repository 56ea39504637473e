/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/disk_health.h"

#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"

struct disk_health disk_health_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    if (disk->shared != NULL) {
        return (struct disk_health){disk_is_being_created(disk) ? DISK_HEALTH_CREATING : DISK_HEALTH_READY, -1};
    }
    struct disk_health health = {.state = DISK_HEALTH_READY, .lacking = -1};
    unsigned usable = 0;
    bool creating = false;
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        if (disk_copy_usable(disk, copy->host_id)) {
            usable++;
        } else if (copy->state != COPY_STATE(REMOVING)) {
            health.lacking = (long)i;
        }
        creating |= copy->state == COPY_STATE(MAKING);
    }
    if (usable == 0) {
        health.state = creating ? DISK_HEALTH_CREATING : DISK_HEALTH_LOST;
    } else if (lost_blocks_any(disk)) {
        health.state = DISK_HEALTH_LOST_BLOCKS;
    } else if (disk_unsound_host(record, disk) != NULL) {
        health.state = DISK_HEALTH_STORAGE_FAILED;
    } else if (usable < disk->copies_wanted) {
        health.state = DISK_HEALTH_DEGRADED;
    }
    return health;
}

struct disk_redundancy disk_health_redundancy(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                              uint32_t offline)
{
    if (disk->shared != NULL) {
        return (struct disk_redundancy){.available = 1, .wanted = 1};
    }
    struct disk_redundancy found = {.wanted = disk->copies_wanted};
    size_t creating = 0;
    bool resyncs = false;
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        long at = record_host_position(record, copy->host_id);
        if (at < 0 || (offline >> at & 1) != 0) {
            found.offline_host_id = copy->host_id;
            continue;
        }
        const Drover__HostRecord *host = record->hosts[at];
        found.locked = host->storage != NULL && host->storage->locked ? host : found.locked;
        found.available += disk_copy_sound(disk, host);
        creating += copy->state == COPY_STATE(MAKING);
        resyncs |= copy->state == COPY_STATE(FILLING);
    }
    /* The switch of a planned replica move takes seconds, unless its target fails. */
    const Drover__ReplicaMoveRecord *move = replica_move_of_disk(disk);
    bool switches = move != NULL && move->phase != REPLICA_MOVE_PHASE(COPYING) && !move->rebuild &&
                    found.available > 0 && found.offline_host_id == 0;
    found.transient = (creating > 0 && creating == disk->n_copies) || switches;
    found.recovering = found.available > 0 && (resyncs || creating > 0);
    return found;
}

bool disk_health_resyncs_on(const Drover__DiskRecord *disk, uint64_t host_id)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->state == COPY_STATE(FILLING)) {
            return disk_is_stored_on(disk, host_id);
        }
    }
    return false;
}

bool disk_health_has_surplus(const Drover__DiskRecord *disk)
{
    size_t count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += !disk->copies[i]->kept; /* a kept replica may stay for good */
    }
    return count > disk->copies_wanted && !disk->removing;
}
