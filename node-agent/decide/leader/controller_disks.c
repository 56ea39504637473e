/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disks that lack a copy get another one: after a while where its host is gone, and at once where
 * there was no second host for it. Few at a time, since each is copied as a whole. Replica moves that
 * stall are undone here too.
 */
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "node-agent/decide/leader/controller_private.h"

#define LOOK_MS      10000u
#define AFTER_ASK_MS 30000u
#define GONE_MINUTES 30u /* a host that is serviced is back by then */
#define FILLING_MAX  2u
#define REBUILD_MINUTES 5u /* a move gives up nothing if the host is back before its switch */
#define CUT_LEAST_MS 5000u

/* Since when each host is away, or its storage for disks, in this leader's term. */
static void watch_hosts(struct controller *controller, const Drover__ClusterState *record,
                        uint64_t now_ms)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        struct controller_host *host = controller_host_get(controller, record->hosts[i]->host_id);
        if (host == NULL) {
            continue;
        }
        bool up = record->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP && controller_host_usable(controller, host->host_id, now_ms);
        for (size_t k = 0; k < pool_count(record); k++) {
            const Drover__PoolRecord *pool = pool_at(record, k);
            const Drover__HostStorage *part = pool_on_host(record->hosts[i], pool->pool_id);
            uint64_t *away_ms = &host->away_ms[pool_slot(record, pool->pool_id)];
            if (!pool_is_shared(pool)) {
                *away_ms = up && (part == NULL || part->problem[0] == '\0') ? 0 : *away_ms != 0 ? *away_ms : now_ms;
            }
        }
    }
}

static bool is_gone(struct controller *controller, size_t slot, uint32_t minutes, uint64_t host_id, uint64_t now_ms)
{
    uint64_t gone_ms = (uint64_t)(minutes != 0 ? minutes : GONE_MINUTES) * 60 * 1000;
    const struct controller_host *host = controller_host_get(controller, host_id);
    return host != NULL && host->away_ms[slot] != 0 && now_ms - host->away_ms[slot] >= gone_ms;
}

/* Its host is back, but only the administrator can let it resync. */
static bool awaits_decision(const struct cluster_state *state, const Drover__DiskRecord *disk, const Drover__DiskCopy *copy)
{
    const Drover__HostRecord *host = lost_blocks_bar_resync(disk, copy) ? cluster_state_host(state, copy->host_id) : NULL;
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           !lost_blocks_in_repair(cluster_state_view(state), disk);
}

/* Copies that count for the disk, and what its next one would replace. */
struct need {
    unsigned kept, filling;
    bool usable;           /* there is something to copy from */
    uint64_t usable_id;    /* where */
    uint64_t gone_host_id; /* 0: none */
    uint64_t target_id;    /* the only host for the next one; 0: any */
    uint64_t left_host_id; /* a host that is gone, and has replicas of the VM's other disks only; 0: none */
};

static struct need need_of(struct controller *controller, const struct cluster_state *state, uint32_t minutes,
                           const Drover__DiskRecord *disk, uint64_t now_ms)
{
    struct need need = {0};
    size_t slot = pool_slot(cluster_state_view(state), disk->pool_id);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        if (copy->state == DROVER__COPY_STATE__COPY_STATE_REMOVING) {
            continue;
        }
        const Drover__HostRecord *host = cluster_state_host(state, copy->host_id);
        bool gone = is_gone(controller, slot, minutes, copy->host_id, now_ms) || awaits_decision(state, disk, copy);
        const Drover__HostStorage *part = pool_on_host(host, disk->pool_id);
        need.kept++;
        if (host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP && part != NULL && part->locked) {
            continue; /* it waits for its key: it is not given up, and nothing is copied from it */
        }
        need.filling += !gone && (copy->state == DROVER__COPY_STATE__COPY_STATE_MAKING ||
                                  copy->state == DROVER__COPY_STATE__COPY_STATE_FILLING);
        if (!gone && disk_copy_usable(disk, copy->host_id)) {
            need.usable = true;
            need.usable_id = copy->host_id;
        } else if (gone) {
            need.gone_host_id = copy->host_id;
        }
    }
    return need;
}

static bool lacks_copy(const Drover__DiskRecord *disk, const struct need *need)
{
    return !disk->removing && disk->leaving_host_id == 0 && replica_move_of_disk(disk) == NULL && need->usable &&
           (need->gone_host_id != 0 || need->kept < disk->copies_wanted);
}

/* A host that has a replica of another disk of the same VM, and none of this one; 0: none. */
static uint64_t sibling_host_id(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; (disk->vm_id != 0 || disk->bin_id != 0) && i < record->n_disks; i++) {
        const Drover__DiskRecord *other = record->disks[i];
        for (size_t k = 0; other->vm_id == disk->vm_id && other->bin_id == disk->bin_id && k < other->n_copies; k++) {
            const Drover__DiskCopy *copy = other->copies[k], *own = disk_copy(disk, copy->host_id);
            if (copy->state != DROVER__COPY_STATE__COPY_STATE_REMOVING && copy->host_id != other->leaving_host_id &&
                (own == NULL || own->state == DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
                return copy->host_id;
            }
        }
    }
    return 0;
}

/*
 * Whether the disk should get a replica now. A VM can fail over only to a host that has all its disks, so the replica joins
 * those of the other disks. It waits for their host until that is gone, and goes elsewhere if that host has no room.
 */
static bool is_due(struct controller *controller, const struct cluster_state *state, uint32_t minutes,
                   const Drover__DiskRecord *disk, uint64_t now_ms, struct need *ret_need)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    size_t slot = pool_slot(record, disk->pool_id);
    struct disk_capacity room;
    char why[ERROR_TEXT_SIZE];
    *ret_need = need_of(controller, state, minutes, disk, now_ms);
    bool lacks = lacks_copy(disk, ret_need);
    uint64_t host_id = lacks ? sibling_host_id(record, disk) : 0;
    const struct controller_host *host = host_id != 0 ? controller_host_get(controller, host_id) : NULL;
    if (host == NULL) {
        return lacks;
    }
    if (host->away_ms[slot] != 0) {
        ret_need->left_host_id = host_id;
        return is_gone(controller, slot, minutes, host_id, now_ms);
    }
    disk_capacity_init(&room, record);
    room.pool_id = disk->pool_id;
    bool fits = disk_capacity_fits(&room, host_id, disk->size_bytes, why, sizeof(why)) &&
                replica_space_check_resync(record, disk, host_id, NULL) == 0;
    ret_need->target_id = fits ? host_id : 0;
    return true;
}

/* Whether another disk of the same VM has a replica on the host that is `kept`, or else one that is in its pair. */
static bool has_sibling_on(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id, bool kept)
{
    for (size_t i = 0; (disk->vm_id != 0 || disk->bin_id != 0) && i < record->n_disks; i++) {
        const Drover__DiskRecord *other = record->disks[i];
        bool sibling = other != disk && other->vm_id == disk->vm_id && other->bin_id == disk->bin_id;
        const Drover__DiskCopy *copy = sibling ? disk_copy(other, host_id) : NULL;
        if (copy != NULL && (kept ? copy->kept : copy->state != DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
            return true;
        }
    }
    return false;
}

/* One without a copy of it, even an old one; best where the VM's other disks are, for it can run only where all are. */
static uint64_t choose(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                       const struct need *need)
{
    if (need->target_id != 0) {
        return disk_copy(disk, need->target_id) == NULL ? need->target_id : 0;
    }
    uint64_t host_ids[DISK_COPIES_MAX] = {0}, chosen = 0;
    unsigned count = replica_space_choose_hosts(record, disk, DISK_COPIES_MAX, need->usable_id, host_ids);
    for (unsigned h = 0; h < count; h++) {
        if (disk_copy(disk, host_ids[h]) != NULL) {
            continue;
        }
        if (has_sibling_on(record, disk, host_ids[h], true)) {
            continue; /* that disk could not follow */
        }
        chosen = chosen == 0 ? host_ids[h] : chosen;
        for (size_t i = 0; disk->vm_id != 0 && i < record->n_disks; i++) {
            if (record->disks[i]->vm_id == disk->vm_id &&
                disk_copy(record->disks[i], host_ids[h]) != NULL) {
                return host_ids[h];
            }
        }
    }
    return chosen;
}

/* ---- replica moves ------------------------------------------------------------------- */

static void cancel_move(struct controller *controller, const Drover__DiskRecord *disk, uint64_t cut_index, const char *reason)
{
    Drover__ReplicaMoveCancel cancel = DROVER__REPLICA_MOVE_CANCEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    cancel.disk_id = disk->disk_id;
    cancel.move_index = disk->move->run->index;
    cancel.cut_index = cut_index;
    cancel.reason = (char *)(uintptr_t)reason; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL;
    command.replica_move_cancel = &cancel;
    (void)controller_propose(controller, &command); /* refused or lost: the next look sees it */
}

/*
 * A cut that has cost an in-sync replica is undone after one lease: the old replica then resyncs from the bitmap. Each further
 * cut has twice the time, as many disks or slow ones need more, and the last failure discards the whole copy.
 */
static uint32_t watch_cuts(struct controller *controller, const Drover__ClusterState *record, uint64_t now_ms)
{
    const Drover__DiskRecord *oldest = NULL;
    uint32_t limit_ms = controller->timing.lease_ms > CUT_LEAST_MS ? controller->timing.lease_ms : CUT_LEAST_MS;
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (replica_move_is_cut(disk) && !disk->move->clears_bitmap && !disk->move->rebuild &&
            (oldest == NULL || disk->move->cut_index < oldest->move->cut_index)) {
            oldest = disk;
        }
    }
    if (oldest == NULL) {
        return UINT32_MAX;
    }
    if (controller->cut_index == oldest->move->cut_index && now_ms < controller->cut_ms) {
        return (uint32_t)(controller->cut_ms - now_ms);
    }
    if (controller->cut_index == oldest->move->cut_index) {
        cancel_move(controller, oldest, controller->cut_index, "the last round took too long");
    } else {
        limit_ms <<= oldest->move->failed_cuts;
    }
    controller->cut_index = oldest->move->cut_index;
    controller->cut_ms = now_ms + limit_ms;
    return limit_ms;
}

static bool is_redundant(struct controller *controller, size_t slot, const Drover__DiskRecord *disk)
{
    const struct controller_host *old = disk->move->old_host_id != 0 ? controller_host_get(controller, disk->move->old_host_id) : NULL;
    return old != NULL && old->away_ms[slot] == 0 && disk_copy_usable(disk, disk->move->old_host_id);
}

static void watch_move(struct controller *controller, const Drover__ClusterState *record, uint32_t minutes,
                       const Drover__DiskRecord *disk, uint64_t now_ms)
{
    struct replica_move_disks disks;
    const Drover__ReplicaMoveRecord *move = replica_move_find(record, disk->move->run->index, &disks);
    if (move == NULL || disks.at[0] != disk) {
        return;
    }
    bool needless = move->rebuild && move->phase == REPLICA_MOVE_PHASE(COPYING);
    for (size_t i = 0; needless && i < disks.count; i++) {
        needless = is_redundant(controller, pool_slot(record, disks.at[i]->pool_id), disks.at[i]);
    }
    const struct controller_host *source = controller_host_get(controller, move->source_host_id);
    long target = record_host_position(record, move->to_host_id);
    bool target_gone = false, source_works = source != NULL;
    for (size_t i = 0; source_works && i < disks.count; i++) {
        size_t slot = pool_slot(record, disks.at[i]->pool_id);
        target_gone |= is_gone(controller, slot, minutes, move->to_host_id, now_ms);
        source_works = source->away_ms[slot] == 0;
    }
    if (needless) {
        cancel_move(controller, disk, 0, "");
    } else if (!move->rebuild && move->phase == REPLICA_MOVE_PHASE(COPYING) && target >= 0 && record->hosts[target]->drains_replicas) {
        cancel_move(controller, disk, 0, ""); /* without a reason, so that it is ignored after the switch */
    } else if (target_gone && source_works) {
        cancel_move(controller, disk, 0, "that host or its storage is offline"); /* else the old replica may be needed */
    }
}

/* False: only a plain resync can give the disk its replica. A move needs snapshots, which a nearly full pool refuses. */
static bool plan_rebuild(const struct cluster_state *state, const Drover__DiskRecord *disk, const struct need *need,
                         Drover__ReplicaMove *ret_order)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostStorage *storage = pool_on_host(cluster_state_host(state, need->usable_id), disk->pool_id);
    const Drover__ReplicaMoveRecord *last = disk->move;
    struct replica_move_plan plan;
    struct error unused;
    uint64_t best_id = choose(record, disk, need);
    drover__replica_move__init(ret_order);
    ret_order->disk_id = disk->disk_id;
    ret_order->from_host_id = need->gone_host_id != 0 ? need->gone_host_id : need->left_host_id;
    ret_order->automatic = ret_order->rebuild = true;
    for (size_t i = 0; storage != NULL && storage->filled_percent == 0 && i <= record->n_hosts; i++) {
        ret_order->to_host_id = i == 0 ? best_id : record->hosts[i - 1]->host_id;
        if (need->target_id != 0 && ret_order->to_host_id != need->target_id) {
            continue;
        }
        bool failed = last != NULL && last->rebuild && last->phase == REPLICA_MOVE_PHASE(FAILED) &&
                      last->to_host_id == ret_order->to_host_id;
        if (!failed && replica_move_check_includes(disk, ret_order) &&
            replica_move_check(record, ret_order, &plan, &unused) == 0) {
            return true;
        }
    }
    return false;
}

/*
 * A plain resync cannot pass a bad sector, and detaches its source at each try. Below the level that records such sectors,
 * the replica that it replaces would not be kept, so a cluster that has rebuilds uses only those.
 */
static bool may_meet_bad_sector(const Drover__ClusterState *record, const Drover__DiskRecord *disk, const struct need *need)
{
    if (record->level < LOST_BLOCKS_LEVEL) {
        return record->level >= REPLICA_MOVE_LEVEL && need->gone_host_id != 0;
    }
    bool may = disk->lost != NULL && disk->lost->n_ranges >= LOST_BLOCKS_RANGES_MAX;
    for (size_t i = 0; disk->lost != NULL && i < disk->lost->n_ranges; i++) {
        may |= disk->lost->ranges[i]->unmarked_host_id != 0;
    }
    return may;
}

/* Whether a replica move is under way for a disk of the same VM, which may be in the recycle bin. */
static bool sibling_moves(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; disk->bin_id != 0 && i < record->n_disks; i++) {
        if (record->disks[i]->bin_id == disk->bin_id && replica_move_of_disk(record->disks[i]) != NULL) {
            return true;
        }
    }
    return replica_move_of_vm(record, disk->vm_id) != NULL;
}

/* ---- each look ----------------------------------------------------------------------- */

static bool heal(struct controller *controller, const struct cluster_state *state, uint32_t rebuild_minutes,
                 const Drover__DiskRecord *disk, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    size_t slot = pool_slot(record, disk->pool_id);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    Drover__ReplicaMove move;
    struct need need;
    bool due = is_due(controller, state, rebuild_minutes, disk, now_ms, &need);
    if (record->level >= REPLICA_MOVE_LEVEL && due && plan_rebuild(state, disk, &need, &move)) {
        command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
        command.replica_move = &move;
    } else if (due && sibling_moves(record, disk)) {
        return false; /* that move takes the disk along, or a rebuild follows it */
    } else {
        due = is_due(controller, state, record->heal_minutes, disk, now_ms, &need);
        place.disk_id = disk->disk_id;
        /* A replica that awaits a decision leaves its host only together with those of the VM's other disks. */
        due = due && (need.gone_host_id == 0 || is_gone(controller, slot, record->heal_minutes, need.gone_host_id, now_ms) ||
                      !has_sibling_on(record, disk, need.gone_host_id, false));
        place.add_host_id = due && !may_meet_bad_sector(record, disk, &need) ? choose(record, disk, &need) : 0;
        place.drop_host_id = need.gone_host_id;
        command.what_case = DROVER__COMMAND__WHAT_DISK_PLACE;
        command.disk_place = &place;
        if (place.add_host_id == 0) {
            return false;
        }
    }
    (void)controller_propose(controller, &command); /* refused or lost: the next look sees it */
    return true;
}

static uint32_t look(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint32_t minutes = record->heal_minutes != 0 ? record->heal_minutes : REBUILD_MINUTES;
    uint64_t counted_index = 0;
    unsigned filling = 0;
    watch_hosts(controller, record, now_ms);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__ReplicaMoveRecord *move = replica_move_of_disk(disk);
        if (move == NULL) {
            filling += need_of(controller, state, record->heal_minutes, disk, now_ms).filling > 0;
            continue;
        }
        filling += move->rebuild && move->run->index != counted_index;
        counted_index = move->run->index;
        watch_move(controller, record, minutes, disk, now_ms);
    }
    for (size_t i = 0; filling < FILLING_MAX && i < record->n_disks; i++) {
        if (heal(controller, state, minutes, record->disks[i], now_ms)) {
            return AFTER_ASK_MS;
        }
    }
    return LOOK_MS;
}

uint32_t controller_heal(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    if (record->n_disks == 0) {
        return UINT32_MAX;
    }
    uint32_t cut_ms = watch_cuts(controller, record, now_ms);
    if (now_ms >= controller->heal_ms) {
        controller->heal_ms = now_ms + look(controller, state, now_ms);
    }
    uint32_t heal_ms = (uint32_t)(controller->heal_ms - now_ms);
    return cut_ms < heal_ms ? cut_ms : heal_ms;
}
