/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/storage/apply_replica_move.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/storage/apply_snapshot.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

#define FAILED_CUTS_MAX 3u
#define WHY_SIZE        240

#define SNAPSHOT_STATE(name) DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_##name

/* The disks of one move. They may be changed only after group_edit(). */
struct group {
    Drover__DiskRecord *disks[REPLICA_MOVE_DISKS];
    size_t count;
};

static Drover__ReplicaMoveRecord *move_of(const struct group *group)
{
    return group->disks[0]->move;
}

/* The state's disks, and then those that this step has added. */
static const Drover__DiskRecord *disk_at(const struct apply_step *step, size_t position)
{
    const struct step_disks *disks = &step->disks;
    size_t known = step->record->n_disks;
    if (position >= known) {
        return position - known < disks->added ? disks->at[disks->count - disks->added + position - known] : NULL;
    }
    const Drover__DiskRecord *disk = step->record->disks[position];
    return disks->count > 0 ? step_disk(step, disk->disk_id) : disk;
}

static bool group_find(const struct apply_step *step, uint64_t move_index, struct group *ret_group)
{
    const Drover__DiskRecord *disk;
    ret_group->count = 0;
    for (size_t i = 0; (disk = disk_at(step, i)) != NULL && ret_group->count < REPLICA_MOVE_DISKS; i++) {
        if (replica_move_of_disk(disk) != NULL && disk->move->run->index == move_index) {
            ret_group->disks[ret_group->count++] = (Drover__DiskRecord *)(uintptr_t)disk;
        }
    }
    return ret_group->count > 0;
}

static int group_edit(struct apply_step *step, struct group *group)
{
    for (size_t i = 0; i < group->count; i++) {
        group->disks[i] = step_disk_edit(step, group->disks[i]->disk_id);
        if (group->disks[i] == NULL) {
            return -ENOMEM;
        }
    }
    return 0;
}

static bool copy_is(const Drover__DiskRecord *disk, uint64_t host_id, Drover__CopyState state)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    return copy != NULL && copy->state == state;
}

static bool is_up(const Drover__HostRecord *host)
{
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

/* The replica that the cut disconnects; 0: none, as the source has the only one. */
static uint64_t peer_id(const Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = disk->move;
    return move->old_host_id != move->source_host_id && disk_copy_exists(disk, move->old_host_id) ? move->old_host_id
                                                                                                  : 0;
}

static void tell(struct apply_step *step, const struct group *group, enum event_message message,
                 const struct reason *reason)
{
    const Drover__DiskRecord *disk = group->disks[0];
    const Drover__VmRecord *vm = disk->vm_id != 0 ? step_vm(step, disk->vm_id) : NULL;
    step_disk_event(step, message, disk, disk->move->to_host_id, .vm = vm != NULL ? vm->spec->name : NULL,
                    .disk = disk->name, .host = step_host_name_of(step, disk->move->to_host_id),
                    .previous = step_host_name_of(step, disk->move->from_host_id), .why = reason);
}

/* ---- snapshots ----------------------------------------------------------------------- */

static bool needs_reservation(const Drover__DiskSnapshot *snapshot, const Drover__ReplicaMoveRecord *move)
{
    return snapshot_is_on(snapshot, move->source_host_id) && snapshot_copy(snapshot, move->to_host_id) == NULL;
}

static int add_snapshot_copy(Drover__DiskSnapshot *snapshot, uint64_t host_id, Drover__SnapshotState state)
{
    Drover__SnapshotCopy *copy = malloc(sizeof(*copy));
    Drover__SnapshotCopy **larger =
        realloc(snapshot->copies, (snapshot->n_copies + 1) * sizeof(Drover__SnapshotCopy *));
    snapshot->copies = larger != NULL ? larger : snapshot->copies;
    if (copy == NULL || larger == NULL) {
        free(copy);
        return -ENOMEM;
    }
    drover__snapshot_copy__init(copy);
    copy->host_id = host_id;
    copy->state = state;
    copy->reserved = state == SNAPSHOT_STATE(REMOVING);
    snapshot->copies[snapshot->n_copies++] = copy;
    return 0;
}

/* The source holds back a snapshot that is requested during the switch, so that the new replica gets it too. */
static int share_snapshots(const struct apply_step *step, Drover__DiskRecord *disk)
{
    bool shares = step->record->level >= REPLICA_MOVE_GUARD_LEVEL || step_disk_user(step, disk) != NULL;
    uint64_t host_id = disk->move->to_host_id;
    int rv = 0;
    for (size_t i = 0; rv == 0 && shares && i < disk->n_snapshots; i++) {
        if (snapshot_is_taking(disk->snapshots[i]) && !disk->snapshots[i]->before_resync &&
            snapshot_copy(disk->snapshots[i], host_id) == NULL) {
            rv = add_snapshot_copy(disk->snapshots[i], host_id, SNAPSHOT_STATE(TAKING));
        }
    }
    return rv;
}

static int reserve_snapshots(struct apply_step *step, uint64_t disk_id)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step_disk(step, disk_id)->n_snapshots; i++) {
        const Drover__DiskRecord *before = step_disk(step, disk_id);
        if (needs_reservation(before->snapshots[i], before->move)) {
            Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
            rv = disk == NULL ? -ENOMEM
                              : add_snapshot_copy(disk->snapshots[i], disk->move->to_host_id, SNAPSHOT_STATE(REMOVING));
        }
    }
    return rv;
}

/* The target removes the snapshots that do not become its own. */
static void release_snapshots(Drover__DiskRecord *disk, bool switched)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        for (size_t k = 0; k < disk->snapshots[i]->n_copies; k++) {
            Drover__SnapshotCopy *copy = disk->snapshots[i]->copies[k];
            copy->state = switched && copy->copied ? SNAPSHOT_STATE(TAKEN) : copy->state;
            copy->reserved = copy->copied = false;
        }
    }
}

/*
 * A snapshot that no host can take is not waited for. If the VM's host has lost its replica of another disk, that snapshot
 * waits for the VM to migrate, which may need this move.
 */
static bool lacks_snapshot(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        const Drover__SnapshotCopy *copy = snapshot_copy(snapshot, disk->move->to_host_id);
        bool there = copy != NULL && (copy->copied || copy->state == SNAPSHOT_STATE(TAKEN));
        bool under_way = snapshot_is_taking(snapshot) && !snapshot->before_resync &&
                         apply_snapshot_has_leader(step, snapshot->snapshot_id);
        if (under_way || (snapshot_is_on(snapshot, disk->move->source_host_id) && !there)) {
            return true;
        }
    }
    return false;
}

/* A deletion clears the reservation, so a snapshot that the source had begun to remove while it was read never counts. */
static void note_snapshot(const struct group *group, const Drover__ReplicaMoveReport *order)
{
    for (size_t i = 0; i < group->count; i++) {
        const Drover__DiskSnapshot *snapshot =
            group->disks[i]->disk_id == order->disk_id ? snapshot_find(group->disks[i], order->snapshot_id) : NULL;
        for (size_t k = 0; snapshot != NULL && k < snapshot->n_copies; k++) {
            snapshot->copies[k]->copied = snapshot->copies[k]->reserved;
        }
    }
}

/* ---- beginning and end --------------------------------------------------------------- */

static void release_replicas(struct apply_step *step, Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (replica_move_retains(disk, disk->copies[i]->host_id)) {
            STEP_SET_REASON(step, disk->copies[i], why, REASON(REPLICA_MOVED));
        }
        disk->copies[i]->reserved = false;
    }
}

static unsigned count_serving(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += kept_replica_host_serves(disk, step_host(step, disk->copies[i]->host_id));
    }
    return count;
}

static bool is_degraded(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    return count_serving(step, disk) < disk->copies_wanted;
}

/* Nothing else is left if the source fails before the disk has its second replica again. */
static void keep_fallback(struct apply_step *step, Drover__DiskRecord *disk)
{
    uint64_t host_id = disk->move->old_host_id;
    Drover__DiskCopy *old = replica_move_retains(disk, host_id) ? step_disk_copy_edit(disk, host_id) : NULL;
    if (old != NULL && step->record->level >= LOST_BLOCKS_LEVEL && !disk->removing) {
        old->kept = true;
        old->reserved = false;
        STEP_SET_REASON(step, old, why, REASON(REPLICA_KEPT_UNTIL_READ));
    }
}

static int add_disk(struct apply_step *step, struct group *group, uint64_t disk_id,
                    const Drover__ReplicaMoveRecord *move)
{
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    Drover__ReplicaMoveRecord *own = disk != NULL ? record_copy(move) : NULL;
    if (own == NULL) {
        return -ENOMEM;
    }
    if (!move->automatic) {
        move_source_dispute(disk, false);
    }
    if (disk->move != NULL && disk->move->old_host_id != move->to_host_id &&
        (move->rebuild || is_degraded(step, disk))) {
        keep_fallback(step, disk);
    }
    release_replicas(step, disk);
    /* Below level 4, nothing remembers the source, so the verification goes on as an ordinary one. */
    disk->verify_gently |= disk->move_source == NULL && replica_move_verifies(disk);
    record_free(disk->move);
    disk->move = own;
    own->old_host_id = disk_copy_exists(disk, move->from_host_id) ? move->from_host_id : 0;
    own->size_bytes = disk->size_bytes;
    group->disks[group->count++] = disk;

    if (disk_copy(disk, move->to_host_id) != NULL) {
        return reserve_snapshots(step, disk_id); /* an earlier replica is removed first */
    }
    uint64_t pair_index = disk->pair_index;
    if (step_disk_copy_add(step, disk, move->to_host_id, NULL) != 0) {
        return -ENOMEM;
    }
    disk->pair_index = pair_index; /* the pair stays as it is until the switch */
    Drover__DiskCopy *copy = step_disk_copy_edit(disk, move->to_host_id);
    step_disk_copy_set(step, copy, COPY_STATE(REMOVING), NULL);
    copy->reserved = true;
    return reserve_snapshots(step, disk_id);
}

/* The replica that is rebuilt is still in sync if nothing has written, and its host may be gone without proof. */
static void spare(struct apply_step *step, const Drover__ReplicaMove *order, uint64_t source_id, uint64_t disk_id)
{
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk == NULL) {
        step->no_memory = true;
        return;
    }
    keep_fallback(step, disk);
    if (!is_degraded(step, disk) && order->from_host_id != source_id && disk_copy_usable(disk, order->from_host_id)) {
        disk->writer_host_id = source_id;
        apply_disk_vm_left_behind(step, disk, order->from_host_id, EVENT_ARGUMENTS(.why = REASON(REPLICA_UNREACHABLE)));
        step_disk_settle(step, disk);
    }
}

/* A rebuild would overwrite the old replica of an unverified move. That becomes a kept one, and the leader orders the rebuild again after its release. */
static bool spares_target(struct apply_step *step, const Drover__ReplicaMove *order,
                          const struct replica_move_plan *plan)
{
    bool spares = false;
    for (size_t i = 0; order->automatic && step->record->level >= LOST_BLOCKS_LEVEL && i < plan->disks.count; i++) {
        const Drover__DiskRecord *disk = plan->disks.at[i];
        if (replica_move_retains(disk, order->to_host_id) && (order->rebuild || is_degraded(step, disk))) {
            spare(step, order, plan->source_host_id, disk->disk_id);
            spares = true;
        }
    }
    return spares;
}

static bool awaits_verification(const struct apply_step *step, const struct group *group)
{
    bool awaits = false;
    for (size_t i = 0; i < group->count; i++) {
        awaits |= replica_move_awaits_verification(step->record, group->disks[i]);
    }
    return awaits;
}

int apply_replica_move(struct apply_step *step, const Drover__ReplicaMove *order)
{
    struct replica_move_plan plan;
    struct error err = {0};
    if (replica_move_check(step->record, order, &plan, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    if (spares_target(step, order, &plan)) {
        return order->rebuild
                   ? 0
                   : step_refuse(step, DROVER_EINUSE, "replica_kept",
                                 "host '%s{host}' has the old replica of an unverified move: choose another host",
                                 step_host_name_of(step, order->to_host_id));
    }
    Drover__ReplicaMoveRecord move = DROVER__REPLICA_MOVE_RECORD__INIT;
    replica_move_enter(&move, REPLICA_MOVE_PHASE(COPYING));
    move.from_host_id = order->from_host_id;
    move.to_host_id = order->to_host_id;
    move.automatic = order->automatic;
    move.rebuild = order->rebuild;
    move.source_host_id = plan.source_host_id;
    move.revision = step->index;
    step_task_begin(step, &move.run);
    struct group group = {0};
    int rv = move.run == NULL ? -ENOMEM : 0;
    for (size_t i = 0; rv == 0 && i < plan.disks.count; i++) {
        rv = add_disk(step, &group, plan.disks.at[i]->disk_id, &move);
    }
    record_free(move.run);
    for (size_t i = 0; rv == 0 && i < group.count && awaits_verification(step, &group); i++) {
        STEP_SET_REASON(step, group.disks[i]->move, reason, REASON(MOVE_AWAITS_VERIFICATION));
    }
    if (rv == 0 && group.count > 0) {
        tell(step, &group, EVENT_REPLICA_MOVE_BEGUN, NULL);
        step->result->result_id = step->index;
    }
    return rv;
}

static int end(struct apply_step *step, struct group *group, Drover__ReplicaMovePhase phase,
               const struct reason *reason)
{
    if (group_edit(step, group) != 0) {
        return -ENOMEM;
    }
    bool done = phase == REPLICA_MOVE_PHASE(DONE);
    for (size_t i = 0; i < group->count; i++) {
        Drover__DiskRecord *disk = group->disks[i];
        Drover__ReplicaMoveRecord *move = disk->move;
        if (done && replica_move_retains(disk, move->old_host_id)) {
            step_disk_leave_snapshots(step, disk, move->old_host_id, move->to_host_id);
        }
        if (!done) {
            keep_fallback(step, disk);
            release_replicas(step, disk);
        } else if (share_snapshots(step, disk) != 0) {
            return -ENOMEM;
        }
        if (phase == REPLICA_MOVE_PHASE(FAILED) && move->old_host_id == 0) {
            disk->copies_wanted = DISK_COPIES_MAX; /* the second replica is still wanted: the leader rebuilds it */
        }
        release_snapshots(disk, false);
        replica_move_enter(move, phase);
        move->rate = 0;
        move->done_bytes = done ? move->total_bytes : move->done_bytes;
        STEP_SET_REASON(step, move, reason, reason);
        step_task_end(step, move->run, done);
    }
    tell(step, group,
         done                                  ? EVENT_REPLICA_MOVE_DONE
         : phase == REPLICA_MOVE_PHASE(FAILED) ? EVENT_REPLICA_MOVE_FAILED
                                               : EVENT_REPLICA_MOVE_CANCELLED,
         reason);
    return 0;
}

/* The old replica may resync again, from the bitmap that the source has kept. */
static int undo_cut(struct apply_step *step, struct group *group, const struct reason *reason)
{
    if (move_of(group)->failed_cuts + 1 >= FAILED_CUTS_MAX) {
        return end(step, group, REPLICA_MOVE_PHASE(FAILED), reason);
    }
    int rv = group_edit(step, group);
    for (size_t i = 0; rv == 0 && i < group->count; i++) {
        Drover__ReplicaMoveRecord *move = group->disks[i]->move;
        replica_move_enter(move, REPLICA_MOVE_PHASE(COPYING));
        move->cut_index = 0;
        move->failed_cuts++;
        STEP_SET_REASON(step, move, reason, reason);
    }
    return rv;
}

int apply_replica_move_cancel(struct apply_step *step, const Drover__ReplicaMoveCancel *order)
{
    const Drover__DiskRecord *disk = order->vm_id == 0 ? disk_find(step->record, order->disk_id) : NULL;
    const Drover__ReplicaMoveRecord *move = disk != NULL ? replica_move_of_disk(disk) : NULL;
    move = move != NULL ? move : replica_move_of_vm(step->record, disk != NULL ? disk->vm_id : order->vm_id);
    struct group group;
    if (move == NULL || (order->move_index != 0 && order->move_index != move->run->index) ||
        !group_find(step, move->run->index, &group)) {
        return 0;
    }
    if (order->cut_index != 0) {
        bool current = move->phase == REPLICA_MOVE_PHASE(CUT) && move->cut_index == order->cut_index;
        return current ? undo_cut(step, &group, REASON_REPORTED(order->reason)) : 0;
    }
    if (order->reason[0] != '\0') {
        return end(step, &group, REPLICA_MOVE_PHASE(FAILED), REASON_REPORTED(order->reason));
    }
    return replica_move_transfers(move) ? end(step, &group, REPLICA_MOVE_PHASE(CANCELLED), NULL) : 0;
}

/* ---- cut and switch ------------------------------------------------------------------ */

/* A disk of the same VM that would be left behind; NULL: none. */
static const Drover__DiskRecord *find_newcomer(const struct apply_step *step, const struct group *group)
{
    Drover__ReplicaMove order = DROVER__REPLICA_MOVE__INIT;
    order.from_host_id = move_of(group)->from_host_id;
    order.to_host_id = move_of(group)->to_host_id;
    uint64_t vm_id = group->disks[0]->vm_id;
    const Drover__DiskRecord *disk;
    for (size_t i = 0; vm_id != 0 && (disk = disk_at(step, i)) != NULL; i++) {
        if (disk->vm_id == vm_id && replica_move_of_disk(disk) == NULL && replica_move_check_includes(disk, &order) &&
            disk_copy_exists(disk, move_of(group)->source_host_id)) {
            return disk;
        }
    }
    return NULL;
}

/* Why the cut must wait; REASON_NONE: it need not. */
static enum reason_code cut_obstacle(const struct apply_step *step, const struct group *group)
{
    if (find_newcomer(step, group) != NULL) {
        return REASON_MOVE_AWAITS_DISK;
    }
    if (awaits_verification(step, group)) {
        return REASON_MOVE_AWAITS_VERIFICATION;
    }
    for (size_t i = 0; i < group->count; i++) {
        const Drover__DiskRecord *disk = group->disks[i];
        const Drover__VmRecord *vm = step_disk_user(step, disk);
        const Drover__HostRecord *peer = step_host(step, peer_id(disk));
        if (!replica_move_fills(disk, disk->move->to_host_id)) {
            return REASON_MOVE_AWAITS_REMOVAL;
        }
        if (disk->task != NULL) {
            return REASON_MOVE_AWAITS_TASK;
        }
        if (vm != NULL && vm->migration != NULL) {
            return REASON_MOVE_AWAITS_MIGRATION;
        }
        if (lacks_snapshot(step, disk)) {
            return REASON_MOVE_AWAITS_SNAPSHOT;
        }
        if (disk->move->failed_cuts > 0 && !disk->move->rebuild && is_up(peer) &&
            !disk_copy_usable(disk, peer->host_id) && !lost_blocks_bar_resync(disk, disk_copy(disk, peer->host_id))) {
            return REASON_MOVE_AWAITS_RESYNC;
        }
    }
    return REASON_NONE;
}

/* One entry for all disks: the VM never has its disks on different pairs of hosts. */
static int cut(struct apply_step *step, struct group *group)
{
    const Drover__ReplicaMoveRecord *first = move_of(group);
    enum reason_code obstacle = cut_obstacle(step, group);
    for (size_t i = 0; obstacle == REASON_NONE && first->automatic && !first->rebuild && i < group->count; i++) {
        if (disk_copy_usable(group->disks[i], peer_id(group->disks[i])) &&
            replica_move_host_fails(step_host(step, first->source_host_id))) {
            return end(step, group, REPLICA_MOVE_PHASE(FAILED), REASON(MOVE_SOURCE_FAILING));
        }
    }
    for (size_t i = 0; i < group->count; i++) {
        Drover__DiskRecord *disk = group->disks[i];
        Drover__ReplicaMoveRecord *move = disk->move;
        STEP_SET_REASON(step, move, reason, REASON_BY_CODE(obstacle));
        if (obstacle != REASON_NONE) {
            continue;
        }
        uint64_t old_id = peer_id(disk);
        replica_move_enter(move, REPLICA_MOVE_PHASE(CUT));
        move->cut_index = step->index;
        move->slow = false;
        move->clears_bitmap = !copy_is(disk, old_id, COPY_STATE(CURRENT));
        disk->writer_host_id = move->source_host_id;
        if (old_id != 0) {
            Drover__DiskCopy *old = step_disk_copy_edit(disk, old_id);
            bool empty = old->state == COPY_STATE(MAKING);
            step_disk_copy_set(step, old, COPY_STATE(BEHIND), REASON(REPLICA_REPLACED));
            old->half_filled |= empty;
            old->after_crash |= move->clears_bitmap; /* if the cut is undone, it gets a full resync over equal data */
        }
        step_disk_settle(step, disk);
    }
    return 0;
}

/* The new secret retires the old replica for good: DRBD would send it only the bits that the new one has not cleared yet. */
static void switch_disk(struct apply_step *step, Drover__DiskRecord *disk)
{
    Drover__ReplicaMoveRecord *move = disk->move;
    uint64_t old_id = peer_id(disk);
    if (old_id != 0) {
        Drover__DiskCopy *old = step_disk_copy_edit(disk, old_id);
        bool half_filled = old->half_filled;
        step_disk_copy_set(step, old, COPY_STATE(REMOVING), REASON(REPLICA_KEPT_UNTIL_VERIFIED));
        old->reserved = true;
        old->half_filled = half_filled;
        disk->leaving_host_id = disk->leaving_host_id == old_id ? 0 : disk->leaving_host_id;
    } else if (move->old_host_id == move->source_host_id) {
        disk->leaving_host_id = move->source_host_id;
    } else {
        disk->copies_wanted = DISK_COPIES_MAX;
    }
    step_disk_copy_set(step, step_disk_copy_edit(disk, move->to_host_id), COPY_STATE(FILLING), REASON(REPLICA_NEW));
    /* The bitmap may have kept older bits. Checksums leave those blocks shared with the snapshots. */
    step_disk_copy_edit(disk, move->to_host_id)->after_crash = replica_move_may_keep_bits(step->record, disk);
    step_disk_new_pair(step, disk);
    release_snapshots(disk, true);
    disk->differs_bytes = disk->mended_bytes = 0;
    disk->verify_index = disk->bin_id == 0 ? move->cut_index : 0; /* begins once both replicas are in sync */
    disk->verify_gently = false;
    replica_move_enter(move, REPLICA_MOVE_PHASE(SWITCHED));
    move_source_begin(step, disk);
}

static int check_report(struct apply_step *step, const Drover__ReplicaMoveReport *order, struct group *ret_group)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    const Drover__ReplicaMoveRecord *move = group_find(step, order->move_index, ret_group) ? move_of(ret_group) : NULL;
    bool finished = order->news == REPLICA_MOVE_NEWS(FINISHED);
    if (move == NULL || !replica_move_transfers(move) || move->to_host_id != order->host_id ||
        move->revision != order->revision ||
        (finished && (move->phase != REPLICA_MOVE_PHASE(CUT) || move->cut_index != order->cut_index))) {
        return step_refuse(step, DROVER_ECONFLICT, "replica_move_changed",
                           "the replica move has changed since the report");
    }
    return group_edit(step, ret_group);
}

int apply_replica_move_report(struct apply_step *step, const Drover__ReplicaMoveReport *order)
{
    struct group group = {0};
    int rv = check_report(step, order, &group);
    if (rv != 0 || group.count == 0) {
        return rv;
    }
    if (order->news == REPLICA_MOVE_NEWS(FAILED)) {
        return end(step, &group, REPLICA_MOVE_PHASE(FAILED), REASON_REPORTED(order->reason));
    }
    if (order->news == REPLICA_MOVE_NEWS(SLOW) && !move_of(&group)->slow) {
        tell(step, &group, EVENT_REPLICA_MOVE_SLOW, NULL);
    }
    for (size_t i = 0; i < group.count; i++) {
        Drover__ReplicaMoveRecord *move = group.disks[i]->move;
        move->done_bytes = order->done_bytes;
        move->total_bytes = order->total_bytes > order->done_bytes ? order->total_bytes : order->done_bytes;
        move->rate = order->rate;
        move->slow |= order->news == REPLICA_MOVE_NEWS(SLOW);
        STEP_SET_REASON(step, move, reason, REASON_REPORTED(order->reason));
        if (order->news == REPLICA_MOVE_NEWS(FINISHED)) {
            switch_disk(step, group.disks[i]);
        }
    }
    if (order->news == REPLICA_MOVE_NEWS(SNAPSHOT)) {
        note_snapshot(&group, order);
    }
    bool cuts = order->news == REPLICA_MOVE_NEWS(CAUGHT_UP) && move_of(&group)->phase == REPLICA_MOVE_PHASE(COPYING);
    return cuts ? cut(step, &group) : 0;
}

/* ---- after other commands ------------------------------------------------------------ */

/* Why the transfer of this disk is of no use any more; REASON_NONE: it is. */
static enum reason_code find_fault(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = disk->move;
    const Drover__HostRecord *source = step_host(step, move->source_host_id);
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    if (!copy_is(disk, move->to_host_id, COPY_STATE(REMOVING))) {
        return REASON_MOVE_TARGET_GONE;
    }
    if (!is_up(source) || source == step->gone) {
        return REASON_MOVE_SOURCE_OFFLINE;
    }
    if (!disk_copy_usable(disk, move->source_host_id)) {
        return REASON_MOVE_SOURCE_OUT_OF_DATE;
    }
    if (vm != NULL && vm->owner_host_id != move->source_host_id) {
        return REASON_MOVE_VM_MIGRATED;
    }
    const Drover__DiskCopy *old = disk_copy(disk, peer_id(disk));
    if (!move->rebuild && disk->differs_bytes != 0 && old != NULL && old->disputed) {
        return REASON_MOVE_REPLICAS_DIFFER;
    }
    if (disk->copies_wanted == 1 && move->old_host_id != 0 && !disk_copy_exists(disk, move->old_host_id)) {
        return REASON_MOVE_SINGLE_REPLICA;
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        if (disk_copy_exists(disk, host_id) && host_id != move->source_host_id &&
            (host_id != move->old_host_id || move->old_host_id == move->source_host_id)) {
            return REASON_MOVE_OTHER_REPLICA;
        }
    }
    return REASON_NONE;
}

static bool has_grown(const struct group *group)
{
    for (size_t i = 0; i < group->count; i++) {
        if (group->disks[i]->size_bytes != group->disks[i]->move->size_bytes) {
            return true;
        }
    }
    return false;
}

/* The target starts a new transfer, which keeps what it has of each disk. */
static int revise(struct apply_step *step, struct group *group, const Drover__DiskRecord *newcomer)
{
    char why[WHY_SIZE];
    struct disk_capacity capacity;
    int rv = group_edit(step, group);
    if (rv == 0 && newcomer != NULL) {
        step_disk_room(step, &capacity);
        capacity.pool_id = newcomer->pool_id;
        if (group->count == REPLICA_MOVE_DISKS ||
            !disk_capacity_fits(&capacity, move_of(group)->to_host_id, newcomer->size_bytes, why, sizeof(why))) {
            return end(step, group, REPLICA_MOVE_PHASE(FAILED), REASON_WITH(MOVE_NEW_DISK_UNFIT, newcomer->name));
        }
        rv = add_disk(step, group, newcomer->disk_id, move_of(group));
    }
    for (size_t i = 0; rv == 0 && i < group->count; i++) {
        group->disks[i]->move->revision = step->index;
        group->disks[i]->move->size_bytes = group->disks[i]->size_bytes;
    }
    return rv;
}

static int follow_copying(struct apply_step *step, struct group *group)
{
    const Drover__DiskRecord *newcomer = find_newcomer(step, group);
    if (newcomer != NULL && (!disk_copy_usable(newcomer, move_of(group)->source_host_id) ||
                             disk_copy(newcomer, move_of(group)->to_host_id) != NULL)) {
        newcomer = NULL; /* later */
    }
    int rv = newcomer != NULL || has_grown(group) ? revise(step, group, newcomer) : 0;
    for (size_t i = 0; rv == 0 && i < group->count && replica_move_transfers(move_of(group)); i++) {
        rv = reserve_snapshots(step, group->disks[i]->disk_id);
    }
    return rv;
}

/* DRBD confirms resynced blocks before they are durable, and the target's own bitmap is empty: it would never get them again. */
static int drop_new_replicas(struct apply_step *step, struct group *group)
{
    int rv = group_edit(step, group);
    for (size_t i = 0; rv == 0 && i < group->count; i++) {
        Drover__DiskRecord *disk = group->disks[i];
        uint64_t host_id = disk->move->to_host_id;
        if (disk_copy_exists(disk, host_id) && step_disk_open_host(step, disk) != host_id &&
            step_disk_goes_on_without(disk, host_id)) {
            step_disk_copy_set(step, step_disk_copy_edit(disk, host_id), COPY_STATE(REMOVING),
                               REASON(REPLICA_HOST_REBOOTED));
            disk->leaving_host_id = 0;
            step_disk_settle(step, disk);
        }
    }
    return rv;
}

/* The old replicas are released together, and not while one of them may be all that is left of its disk. */
static int follow_switched(struct apply_step *step, struct group *group)
{
    if (step_disk_host_has_rebooted(step, move_of(group)->to_host_id) && drop_new_replicas(step, group) != 0) {
        return -ENOMEM;
    }
    bool done = true, source_up = is_up(step_host(step, move_of(group)->source_host_id));
    for (size_t i = 0; i < group->count; i++) {
        const Drover__DiskRecord *disk = group->disks[i];
        if (copy_is(disk, disk->move->to_host_id, COPY_STATE(CURRENT))) {
            continue;
        }
        if (disk_copy_exists(disk, disk->move->to_host_id) ||
            (!source_up && replica_move_retains(disk, disk->move->old_host_id))) {
            return 0;
        }
        done = false;
    }
    return done ? end(step, group, REPLICA_MOVE_PHASE(DONE), NULL)
                : end(step, group, REPLICA_MOVE_PHASE(FAILED), REASON(MOVE_TARGET_LOST));
}

static int follow(struct apply_step *step, struct group *group)
{
    const Drover__ReplicaMoveRecord *move = move_of(group);
    if (move->phase == REPLICA_MOVE_PHASE(SWITCHED)) {
        return follow_switched(step, group);
    }
    for (size_t i = 0; i < group->count; i++) {
        if (group->disks[i]->removing) {
            return end(step, group, REPLICA_MOVE_PHASE(CANCELLED), NULL);
        }
    }
    for (size_t i = 0; i < group->count; i++) {
        enum reason_code fault = find_fault(step, group->disks[i]);
        if (fault != REASON_NONE) {
            return end(step, group, REPLICA_MOVE_PHASE(FAILED), REASON_BY_CODE(fault));
        }
    }
    int rv = 0;
    if (move->phase == REPLICA_MOVE_PHASE(CUT)) {
        bool rebooted = step_disk_host_has_rebooted(step, move->source_host_id) ||
                        step_disk_host_has_rebooted(step, move->to_host_id);
        if (rebooted || !is_up(step_host(step, move->to_host_id))) {
            rv = undo_cut(step, group, REASON(MOVE_HOST_FAILED));
        } else if (has_grown(group) || find_newcomer(step, group) != NULL) {
            rv = undo_cut(step, group, REASON(MOVE_DISKS_CHANGED));
        }
    }
    return rv == 0 && move_of(group)->phase == REPLICA_MOVE_PHASE(COPYING) ? follow_copying(step, group) : rv;
}

/* The old replicas of a completed move stay together. A nearly full pool needs the space, or a host for a plain resync. */
static bool keeps_old_replica(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = disk->move;
    bool filled = pool_is_filled_on(step_host(step, move->old_host_id), disk->pool_id) ||
                  pool_is_filled_on(step_host(step, move->source_host_id), disk->pool_id);
    const Drover__DiskRecord *other;
    for (size_t i = 0; !disk->removing && disk->bin_id == 0 && (other = disk_at(step, i)) != NULL; i++) {
        if (replica_move_is_unverified(other) && other->move->run->index == move->run->index &&
            (!filled || count_serving(step, other) == 0)) {
            return true;
        }
    }
    return false;
}

static int follow_done(struct apply_step *step, uint64_t disk_id)
{
    const Drover__DiskRecord *before = step_disk(step, disk_id);
    if (before->move == NULL || replica_move_of_disk(before) != NULL ||
        !replica_move_retains(before, before->move->old_host_id) || keeps_old_replica(step, before)) {
        return 0;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (is_degraded(step, disk)) {
        keep_fallback(step, disk);
    }
    release_replicas(step, disk);
    return 0;
}

/* A host that returns need not change the disk, and lost_record_follow() releases replicas only of disks that were edited. */
static int follow_fallback(struct apply_step *step, uint64_t disk_id)
{
    const Drover__DiskRecord *before = step_disk(step, disk_id);
    bool due = lost_blocks_kept_replica(before) != NULL && !lost_blocks_any(before) && !is_degraded(step, before);
    return due && step_disk_edit(step, disk_id) == NULL ? -ENOMEM : 0;
}

static int follow_disk(struct apply_step *step, uint64_t disk_id)
{
    int rv = follow_done(step, disk_id);
    rv = rv != 0 ? rv : follow_fallback(step, disk_id);
    return rv != 0 ? rv : move_source_follow(step, disk_id);
}

/* A disk that joins or leaves a VM may concern the move of that VM's other disks. */
static bool may_concern_a_move(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__DiskRecord *before = disk_find(step->record, disk->disk_id);
    return before == NULL || before->vm_id != disk->vm_id || before->move != NULL;
}

int apply_replica_move_follow(struct apply_step *step)
{
    bool changed = step->gone != NULL;
    for (size_t i = 0; !changed && i < step->disks.count; i++) {
        changed = may_concern_a_move(step, step->disks.at[i]);
    }
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        changed |= step->hosts[i] != NULL;
    }
    int rv = 0;
    for (size_t i = 0; changed && rv == 0 && i < step->record->n_disks; i++) {
        const Drover__ReplicaMoveRecord *move = replica_move_of_disk(step->record->disks[i]);
        struct group group;
        if (move != NULL && group_find(step, move->run->index, &group) &&
            group.disks[0]->disk_id == step->record->disks[i]->disk_id) {
            rv = follow(step, &group);
        }
        if (rv == 0 && step->record->disks[i]->move != NULL) {
            rv = follow_disk(step, step->record->disks[i]->disk_id);
        }
    }
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}
