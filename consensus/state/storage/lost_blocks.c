/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/lost_blocks.h"

#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

const Drover__LostBlocks *lost_blocks_of(const Drover__DiskRecord *disk, uint64_t snapshot_id)
{
    const Drover__DiskSnapshot *snapshot = snapshot_id != 0 ? snapshot_find(disk, snapshot_id) : NULL;
    return snapshot_id == 0 ? disk->lost : snapshot != NULL ? snapshot->lost : NULL;
}

bool lost_blocks_any(const Drover__DiskRecord *disk)
{
    bool any = disk->lost != NULL;
    for (size_t i = 0; !any && i < disk->n_snapshots; i++) {
        any = disk->snapshots[i]->lost != NULL;
    }
    return any;
}

uint64_t lost_blocks_bytes(const Drover__LostBlocks *lost)
{
    uint64_t bytes = 0;
    for (size_t i = 0; lost != NULL && i < lost->n_ranges; i++) {
        bytes += lost->ranges[i]->bytes;
    }
    return bytes;
}

Drover__LostRange *lost_blocks_find(const Drover__LostBlocks *lost, uint64_t offset, uint64_t bytes)
{
    for (size_t i = 0; lost != NULL && i < lost->n_ranges; i++) {
        Drover__LostRange *range = lost->ranges[i];
        if (range->offset < offset + bytes && offset < range->offset + range->bytes) {
            return range;
        }
    }
    return NULL;
}

static bool contains(const uint64_t *ids, size_t count, uint64_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

bool lost_blocks_is_marked(const Drover__LostRange *range, uint64_t host_id)
{
    return contains(range->marked_host_ids, range->n_marked_host_ids, host_id);
}

bool lost_blocks_revokes_proof(const Drover__LostRange *range, uint64_t host_id, const Drover__BlockFinding *finding)
{
    return range->unmarked_host_id == host_id && range->source_snapshot_id != 0 && finding->same_snapshot_id == 0;
}

bool lost_blocks_is_clear(const Drover__LostRange *range, uint64_t host_id)
{
    return contains(range->clear_host_ids, range->n_clear_host_ids, host_id);
}

bool lost_blocks_host_has(const Drover__DiskRecord *disk, uint64_t snapshot_id, uint64_t host_id)
{
    if (snapshot_id == 0) {
        /* A recovering replica lacks only blocks that were just written, which its peer can read. */
        return disk_copy_usable(disk, host_id) || disk_copy_recovers(disk_copy(disk, host_id));
    }
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, snapshot_id);
    const Drover__SnapshotCopy *copy = snapshot != NULL ? snapshot_copy(snapshot, host_id) : NULL;
    return copy != NULL && copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN;
}

static bool can_serve(const Drover__HostRecord *host, uint64_t pool_id)
{
    return host->state == DROVER__HOST_STATE__HOST_STATE_UP && pool_works_on(host, pool_id);
}

uint64_t lost_blocks_peer(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t snapshot_id,
                          const Drover__LostRange *range, uint64_t host_id)
{
    const Drover__LostRange *lost =
        range != NULL ? lost_blocks_find(lost_blocks_of(disk, snapshot_id), range->offset, range->bytes) : NULL;
    for (size_t i = 0; i < record->n_hosts; i++) {
        uint64_t peer_id = record->hosts[i]->host_id;
        if (peer_id != host_id && can_serve(record->hosts[i], disk->pool_id) &&
            lost_blocks_host_has(disk, snapshot_id, peer_id) && (lost == NULL || lost_blocks_is_clear(lost, peer_id))) {
            return peer_id;
        }
    }
    return 0;
}

bool lost_blocks_host_decides(const Drover__DiskRecord *disk, uint64_t snapshot_id, const Drover__LostRange *range,
                              uint64_t host_id)
{
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, snapshot_id);
    size_t count = snapshot != NULL ? snapshot->n_copies : disk->n_copies;
    for (size_t i = 0; i < count; i++) {
        uint64_t id = snapshot != NULL ? snapshot->copies[i]->host_id : disk->copies[i]->host_id;
        bool counts = snapshot != NULL ? snapshot->copies[i]->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN
                                       : disk->copies[i]->state != DROVER__COPY_STATE__COPY_STATE_BEHIND &&
                                             disk->copies[i]->state != DROVER__COPY_STATE__COPY_STATE_REMOVING;
        bool precedes = id < host_id && id != range->source_host_id;
        if (counts && id != host_id && (precedes || !lost_blocks_is_marked(range, id))) {
            return false;
        }
    }
    /* The target of a move may have received the block while it was still readable. */
    return snapshot != NULL ? !replica_move_transfers(disk->move) : !replica_move_is_cut(disk);
}

struct lost_source lost_blocks_source(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                      uint64_t snapshot_id, const Drover__LostRange *range, uint64_t host_id)
{
    uint64_t peer_id = range->n_clear_host_ids > 0 ? lost_blocks_peer(record, disk, snapshot_id, range, host_id) : 0;
    if (peer_id != 0) {
        return (struct lost_source){peer_id, snapshot_id, .equal = true};
    }
    if (range->source_snapshot_id != 0) {
        peer_id = lost_blocks_peer(record, disk, range->source_snapshot_id, range, host_id);
    }
    if (peer_id != 0) {
        return (struct lost_source){.host_id = peer_id, .snapshot_id = range->source_snapshot_id};
    }
    bool decides = range->source_host_id != host_id && lost_blocks_host_decides(disk, snapshot_id, range, host_id);
    long at = decides ? record_host_position(record, range->source_host_id) : -1;
    return (struct lost_source){.host_id =
                                    at >= 0 && can_serve(record->hosts[at], disk->pool_id) ? range->source_host_id : 0};
}

/*
 * A resync leaves the host's snapshots alone, and a recovery point is never repaired. A snapshot that is not taken yet
 * may itself be waiting for the resync.
 */
static bool snapshot_needs_replica(const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot,
                                   const Drover__LostRange *range, uint64_t host_id)
{
    bool in_snapshot = lost_blocks_host_has(disk, snapshot->snapshot_id, host_id) || range->source_snapshot_id != 0;
    return snapshot_is_taken(snapshot) && !snapshot->standby && !range->zeros && range->n_clear_host_ids == 0 &&
           (range->source_host_id == host_id || !in_snapshot);
}

bool lost_blocks_bar_resync(const Drover__DiskRecord *disk, const Drover__DiskCopy *copy)
{
    if (copy == NULL || !copy->kept) {
        return false;
    }
    bool barred = false;
    for (size_t i = 0; disk->lost != NULL && i < disk->lost->n_ranges; i++) {
        barred |= disk->lost->ranges[i]->n_clear_host_ids == 0;
    }
    for (size_t i = 0; !barred && i < disk->n_snapshots; i++) {
        const Drover__LostBlocks *lost = disk->snapshots[i]->lost;
        for (size_t k = 0; lost != NULL && k < lost->n_ranges; k++) {
            barred |= snapshot_needs_replica(disk, disk->snapshots[i], lost->ranges[k], copy->host_id);
        }
    }
    return barred;
}

bool lost_blocks_diverges(const Drover__LostRange *range, uint64_t host_id)
{
    return range->zeros || (range->source_host_id != 0 && range->source_host_id != host_id);
}

bool lost_blocks_need_full_resync(const Drover__DiskRecord *disk, uint64_t host_id)
{
    bool seeded =
        disk->move != NULL && disk->move->phase == REPLICA_MOVE_PHASE(SWITCHED) && disk->move->to_host_id == host_id;
    for (size_t i = 0; disk->lost != NULL && i < disk->lost->n_ranges; i++) {
        const Drover__LostRange *range = disk->lost->ranges[i];
        bool copied = seeded && range->index < disk->move->cut_index; /* as a marker, or with its new data */
        if (lost_blocks_diverges(range, host_id) && !copied) {
            return true;
        }
    }
    return false;
}

bool lost_blocks_need_snapshot(const Drover__ClusterState *record, uint64_t snapshot_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__LostBlocks *lost = record->disks[i]->lost;
        for (size_t k = 0; lost != NULL && k < lost->n_ranges; k++) {
            if (lost->ranges[k]->source_snapshot_id == snapshot_id && lost->ranges[k]->n_clear_host_ids == 0) {
                return true;
            }
        }
    }
    return false;
}

bool lost_blocks_need_host(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    return copy != NULL && copy->kept && lost_blocks_any(disk);
}

const Drover__DiskCopy *lost_blocks_kept_replica(const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->kept) {
            return disk->copies[i];
        }
    }
    return NULL;
}

bool lost_blocks_in_repair(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; disk->lost != NULL && i < disk->lost->n_ranges; i++) {
        const Drover__LostRange *range = disk->lost->ranges[i];
        for (size_t k = 0; k < disk->n_copies; k++) {
            uint64_t host_id = disk->copies[k]->host_id;
            if (disk_copy_usable(disk, host_id) && !lost_blocks_is_clear(range, host_id) &&
                (range->zeros || !lost_blocks_is_marked(range, host_id) ||
                 lost_blocks_source(record, disk, 0, range, host_id).host_id != 0)) {
                return true;
            }
        }
    }
    return false;
}
