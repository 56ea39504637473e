/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DRBD's bitmap is not used as proof that a replica has a lost block's data, because a read error sets its bit and a
 * rebuild clears it. A released replica that resyncs keeps the blocks that the bitmap shows as unchanged, and these
 * repair its peer.
 */
#include "node-agent/decide/storage/repair_plan.h"

#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/storage/disk_plan.h"

static uint64_t equal_peer(const struct repair_volume *volume)
{
    return lost_blocks_peer(volume->record, volume->disk, volume->snapshot_id, NULL, volume->host_id);
}

/* A recovery point keeps its markers: the next one is compared with it, and the DR site would never get the repair. */
static bool is_recovery_point(const struct repair_volume *volume)
{
    const Drover__DiskSnapshot *snapshot = snapshot_find(volume->disk, volume->snapshot_id);
    return snapshot != NULL && snapshot->standby;
}

static struct lost_source source_of(const struct repair_volume *volume, const Drover__LostRange *range)
{
    return lost_blocks_source(volume->record, volume->disk, volume->snapshot_id, range, volume->host_id);
}

/* An in-sync replica repairs a bad sector. One that is being resynced only tells whether it has data to keep. */
static struct lost_source source_for_suspects(const struct repair_volume *volume)
{
    const Drover__DiskCopy *other = disk_copy_other(volume->disk, volume->host_id);
    uint64_t peer_id = equal_peer(volume);
    if (peer_id != 0) {
        return (struct lost_source){peer_id, volume->snapshot_id, .equal = true};
    }
    long at = volume->snapshot_id == 0 && other != NULL && other->half_filled && !other->kept
                  ? record_host_position(volume->record, other->host_id)
                  : -1;
    bool up = at >= 0 && volume->record->hosts[at]->state == DROVER__HOST_STATE__HOST_STATE_UP;
    return (struct lost_source){.host_id = up ? other->host_id : 0};
}

/* The newest snapshot that another host has too: a block that is shared with an older one is shared with it. */
static const Drover__DiskSnapshot *find_proof(const struct repair_volume *volume)
{
    const Drover__DiskRecord *disk = volume->disk;
    for (size_t i = disk->n_snapshots; i-- > 0;) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        for (size_t k = 0; k < snapshot->n_copies; k++) {
            uint64_t host_id = snapshot->copies[k]->host_id;
            if (host_id != volume->host_id && lost_blocks_host_has(disk, snapshot->snapshot_id, host_id) &&
                lost_blocks_host_has(disk, snapshot->snapshot_id, volume->host_id)) {
                return snapshot->snapshot_id != volume->snapshot_id ? snapshot : NULL;
            }
        }
    }
    return NULL;
}

/* No link that exists, or that an order under way sets up, can carry a marker to a kept replica. Other orders, even a disconnect, may be waiting for the request that only the marker ends. */
static bool spares_kept_replicas(const struct repair_volume *volume, const struct disk_seen *seen)
{
    const Drover__DiskCopy *other = disk_copy_other(volume->disk, volume->host_id);
    bool with_peer = other != NULL && !other->kept && seen->pair_index == volume->disk->pair_index;
    return lost_blocks_kept_replica(volume->disk) == NULL ||
           (seen->link == DISK_LINK_OFF || seen->link == DISK_LINK_REFUSED ? !seen->connects : with_peer);
}

static bool takes_zeros(const struct repair_volume *volume, const Drover__LostRange *range)
{
    return range->zeros && lost_blocks_host_decides(volume->disk, volume->snapshot_id, range, volume->host_id);
}

struct repair_plan repair_plan_make(const struct repair_volume *volume, const struct disk_seen *seen, bool suspect)
{
    const Drover__DiskRecord *disk = volume->disk;
    const Drover__DiskCopy *own = disk_copy(disk, volume->host_id);
    bool live = volume->snapshot_id == 0, has = lost_blocks_host_has(disk, volume->snapshot_id, volume->host_id);
    bool resyncs = live && own != NULL && own->half_filled && !own->kept && repair_plan_serves(volume);
    if (volume->record->level < LOST_BLOCKS_LEVEL || (live && !seen->made)) {
        return (struct repair_plan){0};
    }
    if (!has && !resyncs) { /* DRBD writes its metadata all the same */
        return (struct repair_plan){.due = live && suspect && seen->failing && repair_plan_serves(volume)};
    }
    bool reads_all = live && has && !suspect && kept_replica_awaits_read(volume->record, disk);
    struct repair_plan plan = {
        .due = suspect || reads_all,
        .reads_all = reads_all,
        .may_mark = has && (!live || spares_kept_replicas(volume, seen)),
        .may_replace = has && (live ? !seen->comparing : !is_recovery_point(volume)),
        .proof = find_proof(volume),
    };
    const Drover__LostBlocks *lost = has ? lost_blocks_of(disk, volume->snapshot_id) : NULL;
    for (size_t i = 0; lost != NULL && i < lost->n_ranges; i++) {
        const Drover__LostRange *range = lost->ranges[i];
        if (lost_blocks_is_clear(range, volume->host_id)) {
            continue;
        }
        plan.reads_all = false;
        plan.source = plan.source.host_id == 0 && plan.may_replace ? source_of(volume, range) : plan.source;
        /* A guest may overwrite a lost block at any time. */
        plan.due |= live || !lost_blocks_is_marked(range, volume->host_id) || plan.source.host_id != 0 ||
                    (takes_zeros(volume, range) && plan.may_replace);
    }
    const struct lost_source first = suspect ? source_for_suspects(volume) : (struct lost_source){0};
    plan.source = first.host_id != 0 ? first : plan.source;
    return plan;
}

Drover__RepairAction repair_plan_action(const struct repair_volume *volume, const struct repair_plan *plan,
                                        const Drover__LostRange *range)
{
    const struct lost_source source = source_of(volume, range);
    if (plan->may_replace && source.host_id != 0 && source.host_id == plan->source.host_id &&
        source.snapshot_id == plan->source.snapshot_id) {
        return DROVER__REPAIR_ACTION__REPAIR_ACTION_FETCH;
    }
    return plan->may_replace && takes_zeros(volume, range) && source.host_id == 0
               ? DROVER__REPAIR_ACTION__REPAIR_ACTION_ZERO
               : DROVER__REPAIR_ACTION__REPAIR_ACTION_CHECK;
}

/* A cut that fails is undone, and the old replica is then in sync again. */
bool repair_plan_is_alone(const struct repair_volume *volume)
{
    const Drover__DiskRecord *disk = volume->disk;
    return lost_blocks_host_has(disk, volume->snapshot_id, volume->host_id) && equal_peer(volume) == 0 &&
           (volume->snapshot_id != 0 || !replica_move_is_cut(disk) || disk->move->clears_bitmap || disk->move->rebuild);
}

bool repair_plan_serves(const struct repair_volume *volume)
{
    const Drover__DiskCopy *own = disk_copy(volume->disk, volume->host_id);
    return volume->snapshot_id != 0
               ? lost_blocks_host_has(volume->disk, volume->snapshot_id, volume->host_id)
               : own != NULL && (own->kept || own->state != DROVER__COPY_STATE__COPY_STATE_REMOVING);
}
