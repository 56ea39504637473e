/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/replicas/replica_space.h"

#include "base/err.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

#define MOVE_PERCENT   84u /* as in standby/replica_move/seed_receive.c */
#define RESYNC_PERCENT 93u /* a small pool's reserve is 1/16 */

const Drover__ReplicaSpace *replica_space_find(const Drover__HostStorage *storage, uint64_t disk_id)
{
    for (size_t low = 0, high = storage != NULL ? storage->n_replicas : 0; low < high;) {
        size_t middle = low + (high - low) / 2;
        const Drover__ReplicaSpace *replica = storage->replicas[middle];
        if (replica->disk_id == disk_id) {
            return replica;
        }
        low = replica->disk_id < disk_id ? middle + 1 : low;
        high = replica->disk_id < disk_id ? high : middle;
    }
    return NULL;
}

static uint64_t held_bytes(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                           enum replica_space_way way)
{
    long at = record_host_position(record, host_id);
    const Drover__ReplicaSpace *replica =
        at >= 0 ? replica_space_find(pool_on_host(record->hosts[at], disk->pool_id), disk->disk_id) : NULL;
    return replica == NULL ? 0 : replica->data_bytes + (way == REPLICA_SPACE_MOVE ? replica->snapshot_bytes : 0);
}

/* The smaller figure of two in-sync replicas counts: the transfer stops by itself, but nothing overrides a refusal. */
uint64_t replica_space_needed(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                              enum replica_space_way way)
{
    uint64_t all = 0, there = held_bytes(record, disk, host_id, way);
    for (size_t i = 0; i < disk->n_copies; i++) {
        bool in_sync = disk->copies[i]->state == DROVER__COPY_STATE__COPY_STATE_CURRENT;
        uint64_t bytes = in_sync ? held_bytes(record, disk, disk->copies[i]->host_id, way) : 0;
        all = bytes != 0 && (all == 0 || bytes < all) ? bytes : all;
    }
    return all > there ? all - there : 0;
}

void replica_space_init(struct replica_space *space, const Drover__ClusterState *record)
{
    *space = (struct replica_space){.record = record};
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        size_t slot = pool_slot(record, disk->pool_id);
        for (size_t k = 0; k < disk->n_copies; k++) {
            const Drover__DiskCopy *copy = disk->copies[k];
            bool moves = replica_move_transfers(disk->move) && disk->move->to_host_id == copy->host_id;
            bool resyncs = copy->state != DROVER__COPY_STATE__COPY_STATE_CURRENT &&
                           copy->state != DROVER__COPY_STATE__COPY_STATE_REMOVING;
            long at = record_host_position(record, copy->host_id);
            if (at >= 0) {
                space->snapshot_counts[slot][at] += snapshot_count_on(disk, copy->host_id);
            }
            if (at >= 0 && (moves || resyncs)) {
                space->incoming_bytes[slot][at] += replica_space_needed(
                    record, disk, copy->host_id, moves ? REPLICA_SPACE_MOVE : REPLICA_SPACE_RESYNC);
            }
        }
    }
}

bool replica_space_guesses(const struct replica_space *space, uint64_t pool_id, uint64_t host_id, size_t count)
{
    long at = record_host_position(space->record, host_id);
    return at >= 0 && space->snapshot_counts[pool_slot(space->record, pool_id)][at] > count;
}

bool replica_space_move_failed(const Drover__DiskRecord *disk)
{
    return disk->move != NULL && disk->move->phase == REPLICA_MOVE_PHASE(FAILED);
}

int replica_space_check(const struct replica_space *space, uint64_t pool_id, uint64_t host_id, uint64_t needed_bytes,
                        enum replica_space_way way, struct error *err)
{
    long at = record_host_position(space->record, host_id);
    const Drover__HostStorage *storage = at >= 0 ? pool_on_host(space->record->hosts[at], pool_id) : NULL;
    if (storage == NULL) {
        return 0;
    }
    unsigned percent = way == REPLICA_SPACE_MOVE ? MOVE_PERCENT : RESYNC_PERCENT;
    uint64_t limit = storage->pool_bytes / 100 * percent,
             used = storage->used_bytes + space->incoming_bytes[pool_slot(space->record, pool_id)][at];
    uint64_t free_bytes = limit > used ? limit - used : 0;
    char needed_text[DISK_SIZE_TEXT_SIZE], free_text[DISK_SIZE_TEXT_SIZE];
    if (needed_bytes <= free_bytes) {
        return 0;
    }
    return error_refuse(
        err, DROVER_ENOCAPACITY, "host_unfit_for_disk",
        "cannot copy about %s of data%s to host '%s{host}', which can take %s before its storage is %u %% "
        "full: free space or add a device there, or choose another host",
        disk_capacity_size_text(needed_bytes, needed_text), way == REPLICA_SPACE_MOVE ? " and snapshots" : "",
        space->record->hosts[at]->name, disk_capacity_size_text(free_bytes, free_text), percent);
}

int replica_space_check_resync(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                               struct error *err)
{
    struct replica_space space;
    replica_space_init(&space, record);
    return replica_space_check(&space, disk->pool_id, host_id,
                               replica_space_needed(record, disk, host_id, REPLICA_SPACE_RESYNC), REPLICA_SPACE_RESYNC,
                               err);
}

unsigned replica_space_choose_hosts(const Drover__ClusterState *record, const Drover__DiskRecord *disk, unsigned count,
                                    uint64_t source_id, uint64_t *ret_host_ids)
{
    Drover__HostRecord *hosts[LIMIT_HOSTS];
    Drover__ClusterState roomy = *record;
    struct replica_space space;
    replica_space_init(&space, record);
    roomy.hosts = hosts;
    roomy.n_hosts = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        uint64_t host_id = record->hosts[i]->host_id;
        uint64_t bytes = replica_space_needed(record, disk, host_id, REPLICA_SPACE_RESYNC);
        if (host_id == source_id ||
            replica_space_check(&space, disk->pool_id, host_id, bytes, REPLICA_SPACE_RESYNC, NULL) == 0) {
            hosts[roomy.n_hosts++] = record->hosts[i];
        }
    }
    return disk_capacity_choose_hosts(&roomy, disk->pool_id, disk->size_bytes, count, source_id, ret_host_ids);
}
