/* SPDX-License-Identifier: Apache-2.0 */
/* Make-before-break replica moves: a stopped VM with two disks on hosts 1 and 2, which move from host 2 to host 3. */
#include "tests/unit/support/unit.h"

#include "base/err.h"
#include "consensus/commands/cluster_state_valid.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/monitor/notify_plan.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "node-agent/decide/storage/space_report.h"
#include "tests/unit/support/disk_world.h"

#define DISKS 2u

static const Drover__ReplicaMoveRecord *move_of(const struct world *world)
{
    return disk_world_disk(world, 1)->move;
}

static int begin(struct world *world, uint64_t from_id, uint64_t to_id)
{
    Drover__ReplicaMove order = DROVER__REPLICA_MOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = 1;
    order.from_host_id = from_id;
    order.to_host_id = to_id;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
    command.replica_move = &order;
    return world_apply(world, &command);
}

static int report(struct world *world, Drover__ReplicaMoveNews news, uint64_t cut_index)
{
    Drover__ReplicaMoveReport order = DROVER__REPLICA_MOVE_REPORT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.move_index = move_of(world)->run->index;
    order.revision = move_of(world)->revision;
    order.host_id = move_of(world)->to_host_id;
    order.incarnation = cluster_state_host(world->state, order.host_id)->incarnation;
    order.news = news;
    order.cut_index = cut_index;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_REPORT;
    command.replica_move_report = &order;
    return world_apply(world, &command);
}

static void cancel(struct world *world, uint64_t cut_index)
{
    Drover__ReplicaMoveCancel order = DROVER__REPLICA_MOVE_CANCEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = 1;
    order.cut_index = cut_index;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL;
    command.replica_move_cancel = &order;
    assert_int_equal(world_apply(world, &command), 0);
}

static void assert_all(const struct world *world, Drover__ReplicaMovePhase phase, Drover__CopyState old,
                       Drover__CopyState new)
{
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_disk(world, id)->move->phase, phase);
        assert_int_equal(disk_world_state(world, id, 2), old);
        assert_int_equal(disk_world_state(world, id, 3), new);
    }
}

static struct world *with_vm(void **state)
{
    static const char *const names[DISKS] = {"web", "data"};
    static const uint64_t sizes[DISKS] = {0};
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_storage(world, 3, 0, "it has no device"), 0);
    for (size_t i = 0; i < DISKS; i++) {
        assert_int_equal(disk_world_whole(world, names[i]), i + 1);
    }
    assert_int_equal(disk_world_vm(world, "web", names, sizes, DISKS), 0);
    assert_int_equal(disk_world_storage(world, 3, 100 * GIB, ""), 0);
    return world;
}

static struct world *copying(void **state)
{
    struct world *world = with_vm(state);
    assert_int_equal(begin(world, 2, 3), 0);
    return world;
}

static struct world *switched(void **state)
{
    struct world *world = copying(state);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    return world;
}

static void test_all_disks_of_a_vm_are_cut_and_switched_by_one_entry(void **state)
{
    struct world *world = copying(state);
    uint64_t pair_index = disk_world_disk(world, 1)->pair_index;
    assert_all(world, REPLICA_MOVE_PHASE(COPYING), CURRENT, REMOVING);
    assert_int_equal(begin(world, 1, 3), DROVER_EINUSE);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_all(world, REPLICA_MOVE_PHASE(CUT), BEHIND, REMOVING);
    assert_int_equal(disk_world_ready(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_disk(world, 1)->pair_index, pair_index);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    assert_all(world, REPLICA_MOVE_PHASE(SWITCHED), REMOVING, FILLING);
    assert_true(disk_world_disk(world, 1)->pair_index > pair_index);
}

static void test_the_old_replicas_stay_until_all_new_ones_are_verified(void **state)
{
    struct world *world = switched(state);
    assert_int_equal(disk_world_current(world, 1, 1, 3), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_current(world, 2, 1, 3), 0);
    assert_all(world, REPLICA_MOVE_PHASE(DONE), REMOVING, CURRENT);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_verified(world, 2, 1, 0), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
    assert_int_equal(disk_world_gone(world, 2, 2), 0);
}

static struct world *done(void **state)
{
    struct world *world = switched(state);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_current(world, id, 1, 3), 0);
    }
    return world;
}

static void run_on(struct world *world, uint64_t host_id)
{
    assert_int_equal(world_wanted(world, 1, DROVER__VM_WANTED__VM_WANTED_RUNNING), 0);
    assert_int_equal(world_assign(world, 1, host_id), 0);
    assert_int_equal(world_started(world, 1, world_vm(world, 1)->epoch, host_id), 0);
}

static int repair(struct world *world)
{
    Drover__DiskMend order = DROVER__DISK_MEND__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = 1;
    command.what_case = DROVER__COMMAND__WHAT_DISK_MEND;
    command.disk_mend = &order;
    return world_apply(world, &command);
}

/* While a part of the verification, which has found `differs_bytes` so far, runs or not. */
static struct disk_plan plan_of(const struct world *world, uint64_t host_id, bool comparing, uint64_t differs_bytes)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, 1);
    bool runs = world_vm(world, 1)->owner_host_id == host_id;
    const struct disk_view view = {
        .host_id = host_id, .incarnation = world_host(world, host_id)->incarnation, .settled = true, .now_ms = 1000};
    const struct disk_seen seen = {.made = true,
                                   .attached = true,
                                   .primary = runs,
                                   .leads = runs,
                                   .flushes = 1,
                                   .link = DISK_LINK_CONNECTED,
                                   .pair_index = disk->pair_index,
                                   .own = DISK_DATA_WHOLE,
                                   .other = DISK_DATA_WHOLE,
                                   .comparing = comparing,
                                   .compare_index = disk->verify_index,
                                   .behind_bytes = differs_bytes,
                                   .size_bytes = disk->size_bytes};
    struct disk_plan plan;
    disk_plan_make(world->state, disk, &seen, &view, &plan);
    return plan;
}

static struct disk_order order_of(const struct world *world, uint64_t host_id)
{
    return plan_of(world, host_id, false, 0).order;
}

static void test_the_source_verifies_its_used_space_wherever_the_vm_runs(void **state)
{
    struct world *world = done(state);
    run_on(world, 3);
    assert_int_equal(order_of(world, 3).kind, DISK_ORDER_NONE);
    assert_int_equal(order_of(world, 1).kind, DISK_ORDER_COMPARE);
    assert_true(order_of(world, 1).only_used);
}

static void test_a_new_replica_that_differs_is_repaired_from_its_source(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    assert_int_equal(disk_world_verified(world, 2, 1, 0), 0);
    assert_int_equal(repair(world), 0);
    assert_int_equal(disk_world_ready(world, 1, 3), 0);
    assert_int_equal(disk_world_current(world, 1, 1, 3), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
}

static void test_a_new_replica_that_differs_never_overwrites_its_source(void **state)
{
    struct world *world = done(state);
    run_on(world, 3);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    assert_int_equal(repair(world), DROVER_EWRONGSTATE);
}

static void test_a_difference_is_logged_at_once_and_the_verification_goes_on(void **state)
{
    struct world *world = done(state);
    assert_int_equal(plan_of(world, 1, true, 0).word.kind, DISK_WORD_NONE);
    assert_int_equal(plan_of(world, 1, true, 4096).word.kind, DISK_WORD_COMPARED);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    assert_int_equal(disk_world_disk(world, 1)->differs_bytes, 4096);
    assert_int_equal(plan_of(world, 1, true, 8192).word.kind, DISK_WORD_NONE);
    assert_int_equal(plan_of(world, 1, false, 8192).order.kind, DISK_ORDER_COMPARE);
    assert_int_equal(disk_world_verified(world, 1, 1, 8192), 0);
    assert_int_equal(disk_world_disk(world, 1)->verify_index, 0);
    assert_int_equal(disk_world_disk(world, 1)->differs_bytes, 8192);
}

static struct snapshot_task snapshot_task_of(const struct world *world, uint64_t host_id)
{
    struct snapshot_task task;
    snapshot_plan_next(world->state, host_id, world_host(world, host_id)->incarnation, 0, &task);
    return task;
}

static void take_snapshot(struct world *world, uint64_t host_id, const char *problem)
{
    struct snapshot_task task = snapshot_task_of(world, host_id);
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_int_equal(task.kind, SNAPSHOT_TASK_TAKE);
    order.snapshot_id = task.snapshot_id;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.still = !task.order.writes;
    order.epoch_high = task.epoch_high;
    order.host_ids = &host_id;
    order.n_host_ids = 1;
    order.problem = (char *)(uintptr_t)problem;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &order;
    assert_int_equal(world_apply(world, &command), 0);
}

static void resync(struct world *world, uint64_t source_id, uint64_t target_id)
{
    assert_int_equal(disk_world_behind(world, 1, source_id, target_id), 0);
    assert_int_equal(disk_world_ready(world, 1, target_id), 0);
    if (replica_move_saves_source(disk_world_disk(world, 1))) {
        take_snapshot(world, target_id, "");
        assert_int_equal(disk_world_ready(world, 1, target_id), 0);
    }
    assert_int_equal(disk_world_current(world, 1, source_id, target_id), 0);
}

/* The resync makes the replicas equal, with the bad blocks on both. */
static void test_the_old_replicas_stay_when_a_resync_spreads_a_difference(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_verified(world, 2, 1, 0), 0);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    resync(world, 3, 1);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    resync(world, 1, 3);
    assert_int_equal(disk_world_disk(world, 1)->differs_bytes, 4096);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);

    assert_int_equal(repair(world), 0);
    assert_int_equal(disk_world_ready(world, 1, 3), 0);
    assert_int_equal(disk_world_current(world, 1, 1, 3), 0);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
}

static void test_no_automatic_move_discards_the_old_replica_of_one_that_differs(void **state)
{
    struct world *world = done(state);
    Drover__ReplicaMove order = DROVER__REPLICA_MOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_int_equal(disk_world_storage(world, 2, 200 * GIB, ""), 0);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    order.disk_id = 1;
    order.from_host_id = 1;
    order.to_host_id = 2;
    order.automatic = true;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
    command.replica_move = &order;
    assert_int_equal(world_apply(world, &command), DROVER_EWRONGSTATE);
    assert_int_equal(begin(world, 3, 2), 0);
}

static void test_the_full_resync_after_an_undone_cut_compares_checksums(void **state)
{
    struct world *world = copying(state);
    assert_int_equal(disk_world_behind(world, 1, 1, 2), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    cancel(world, move_of(world)->cut_index);
    for (uint64_t id = 1; id <= DISKS; id++) {
        const Drover__DiskRecord *disk = disk_world_disk(world, id);
        assert_int_equal(disk->move->clears_bitmap, id == 1);
        assert_int_equal(disk_copy(disk, 2)->after_crash, id == 1);
    }
}

static void test_a_nearly_full_pool_does_not_keep_the_old_replicas(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_filled(world, 2, 85), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
}

static void test_a_move_back_begins_by_removing_the_old_replicas(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_storage(world, 2, 200 * GIB, ""), 0);
    assert_int_equal(begin(world, 3, 2), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
    assert_true(replica_move_fills(disk_world_disk(world, 1), 2));
    assert_false(replica_move_fills(disk_world_disk(world, 2), 2));
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_all(world, REPLICA_MOVE_PHASE(COPYING), REMOVING, CURRENT);
    assert_int_equal(disk_world_gone(world, 2, 2), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_all(world, REPLICA_MOVE_PHASE(CUT), REMOVING, BEHIND);
}

static void test_a_sole_replica_stays_until_its_successor_is_verified(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), 1);
    assert_int_equal(disk_world_place(world, 1, 0, 2), 0);
    assert_int_equal(begin(world, 1, 3), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    assert_int_equal(disk_world_current(world, 1, 1, 3), 0);
    assert_int_equal(disk_world_state(world, 1, 1), CURRENT);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    assert_int_equal(disk_world_state(world, 1, 1), REMOVING);
}

static void test_no_move_goes_to_a_host_that_another_disk_of_the_vm_is_leaving(void **state)
{
    struct world *world = with_vm(state);
    assert_int_equal(disk_world_place(world, 1, 0, 2), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
    assert_int_equal(disk_world_place(world, 2, 0, 1), 0);
    assert_int_equal(disk_world_place(world, 2, 3, 2), 0);
    assert_int_equal(disk_world_disk(world, 2)->leaving_host_id, 2);
    assert_int_equal(begin(world, 1, 2), DROVER_EINUSE);
    assert_int_equal(begin(world, 1, 3), 0);
}

static void request_snapshot(struct world *world, uint64_t vm_id)
{
    char name[] = "monday", uid[] = "00000000000000ab";
    uid[0] = (char)('0' + vm_id);
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = vm_id;
    order.name = name;
    order.uid = uid;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    assert_int_equal(world_apply(world, &command), 0);
}

static void test_the_new_replicas_take_part_in_a_snapshot_that_was_requested_during_the_switch(void **state)
{
    struct world *world = switched(state);
    run_on(world, 1);
    request_snapshot(world, 1);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_current(world, id, 1, 3), 0);
    }
    for (uint64_t id = 1; id <= DISKS; id++) {
        const Drover__SnapshotCopy *copy = snapshot_copy(disk_world_disk(world, id)->snapshots[0], 3);
        assert_true(copy != NULL && copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING);
    }
}

static void test_the_cut_does_not_wait_for_a_snapshot_that_no_host_can_take(void **state)
{
    struct world *world = with_vm(state);
    assert_int_equal(disk_world_place(world, 1, 0, 2), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
    run_on(world, 1);
    assert_int_equal(begin(world, 0, 2), 0);
    request_snapshot(world, 1);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(move_of(world)->phase, REPLICA_MOVE_PHASE(COPYING));
    assert_string_equal(move_of(world)->reason, "move_awaits_snapshot");

    assert_int_equal(disk_world_behind(world, 2, 1, 1), 0); /* the VM's host loses its replica of the other disk */
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(move_of(world)->phase, REPLICA_MOVE_PHASE(CUT));
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    assert_int_equal(disk_world_current(world, 1, 1, 2), 0);

    const Drover__DiskRecord *disks[DISKS] = {disk_world_disk(world, 1), disk_world_disk(world, 2)};
    assert_true(disk_copy_usable(disks[0], 2) && disk_copy_usable(disks[1], 2));
    assert_true(snapshot_has_part(disks, DISKS, disks[0]->snapshots[0]->snapshot_id, 2));
}

static void test_a_retained_replica_can_be_chosen_and_an_unfinished_one_cannot(void **state)
{
    struct world *world = switched(state);
    assert_int_equal(disk_world_use(world, 1, 3), DROVER_EWRONGSTATE);
    assert_int_equal(disk_world_use(world, 1, 2), 0);
    assert_int_equal(disk_world_state(world, 1, 1), REMOVING);
    assert_int_equal(disk_world_state(world, 1, 2), CURRENT);
    assert_int_equal(disk_world_use(world, 2, 2), 0);
    assert_all(world, REPLICA_MOVE_PHASE(FAILED), CURRENT, REMOVING);
}

static void test_the_last_round_of_an_undone_cut_is_void(void **state)
{
    struct world *world = copying(state);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    uint64_t cut_index = move_of(world)->cut_index;
    cancel(world, cut_index);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_all(world, REPLICA_MOVE_PHASE(COPYING), BEHIND, REMOVING); /* the old replica resyncs first */
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_ready(world, id, 2), 0);
        assert_int_equal(disk_world_current(world, id, 1, 2), 0);
    }
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), cut_index), DROVER_ECONFLICT);
    assert_all(world, REPLICA_MOVE_PHASE(CUT), BEHIND, REMOVING);
}

static void test_a_grown_disk_undoes_the_cut_and_revises_the_move(void **state)
{
    struct world *world = copying(state);
    uint64_t revision = move_of(world)->revision;
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(disk_world_grow(world, 2, 41 * GIB), 0);
    assert_all(world, REPLICA_MOVE_PHASE(COPYING), BEHIND, REMOVING);
    assert_true(move_of(world)->revision > revision);
}

static void test_a_cancelled_move_leaves_the_old_replicas_in_sync(void **state)
{
    struct world *world = copying(state);
    assert_int_equal(disk_world_gone(world, 1, 3), DROVER_ECONFLICT);
    assert_int_equal(disk_world_use(world, 1, 3), DROVER_ENOTFOUND);
    cancel(world, 0);
    assert_all(world, REPLICA_MOVE_PHASE(CANCELLED), CURRENT, REMOVING);
    assert_int_equal(disk_world_gone(world, 1, 3), 0);
}

static void test_a_failed_switch_keeps_the_old_replica_until_the_rebuild_is_in_sync(void **state)
{
    struct world *world = switched(state);
    assert_int_equal(world_host_up(world, 3, "boot9", "run9"), 0);
    assert_int_equal(disk_world_gone(world, 1, 3), 0);
    assert_int_equal(disk_world_place(world, 1, 3, 0), 0);
    assert_int_equal(disk_world_made(world, 1, 3), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_current(world, 1, 1, 3), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), 0);
}

static bool awaits_read(const struct world *world, uint64_t disk_id)
{
    return kept_replica_awaits_read(cluster_state_view(world->state), disk_world_disk(world, disk_id));
}

/* The old replica stays until this host reports that it can read all of its own. */
static void assert_yields_after_read(struct world *world, uint64_t disk_id, uint64_t host_id)
{
    Drover__DiskBlocksReport order = DROVER__DISK_BLOCKS_REPORT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_int_equal(disk_world_gone(world, disk_id, 2), DROVER_ECONFLICT);
    assert_true(awaits_read(world, disk_id));
    order.disk_id = disk_id;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.seen_index = world->index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_REPORT;
    command.disk_blocks_report = &order;
    assert_int_equal(world_apply(world, &command), 0);
    assert_int_equal(disk_world_gone(world, disk_id, 2), 0);
}

static void test_the_old_replica_of_a_failed_switch_yields_the_last_host_to_the_rebuild(void **state)
{
    struct world *world = switched(state);
    assert_int_equal(world_host_up(world, 3, "boot9", "run9"), 0);
    assert_int_equal(disk_world_storage(world, 1, 0, "it has no device"), 0);
    assert_int_equal(disk_world_storage(world, 3, 0, "it has no device"), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_storage(world, 1, 100 * GIB, ""), 0);
    assert_yields_after_read(world, 1, 1);
}

static void test_a_target_that_reboots_during_its_resync_loses_all_its_replicas(void **state)
{
    struct world *world = switched(state);
    assert_int_equal(disk_world_current(world, 1, 1, 3), 0);
    assert_int_equal(world_host_up(world, 3, "boot9", "run9"), 0);
    assert_all(world, REPLICA_MOVE_PHASE(FAILED), REMOVING, REMOVING);
}

static void test_the_disks_of_a_vm_in_the_recycle_bin_move_together(void **state)
{
    struct world *world = copying(state);
    Drover__VmDelete order = DROVER__VM_DELETE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    cancel(world, 0);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_gone(world, id, 3), 0);
    }
    order.vm_id = disk_world_disk(world, 1)->vm_id;
    order.disks = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
    command.vm_delete = &order;
    assert_int_equal(world_apply(world, &command), 0);
    assert_int_equal(begin(world, 2, 3), 0);
    assert_all(world, REPLICA_MOVE_PHASE(COPYING), CURRENT, REMOVING);
}

static void test_a_repeated_report_of_a_removal_leaves_the_replica_of_a_later_move(void **state)
{
    struct world *world = copying(state);
    Drover__DiskGone gone = DROVER__DISK_GONE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    cancel(world, 0);
    gone.disk_id = 1;
    gone.host_id = 3;
    gone.incarnation = cluster_state_host(world->state, 3)->incarnation;
    gone.changed_index = disk_copy(disk_world_disk(world, 1), 3)->changed_index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_GONE;
    command.disk_gone = &gone;
    assert_int_equal(world_apply(world, &command), 0);
    assert_int_equal(disk_world_gone(world, 2, 3), 0);
    assert_int_equal(begin(world, 2, 3), 0);
    cancel(world, 0);
    assert_int_equal(world_apply(world, &command), DROVER_ECONFLICT);
    assert_int_equal(disk_world_state(world, 1, 3), REMOVING);
}

/* ---- the source, before the verification ---- */

static struct world *source_crashed(void **state)
{
    struct world *world = done(state);
    assert_int_equal(world_host_up(world, 1, "boot9", "run9"), 0);
    run_on(world, 3);
    assert_int_equal(disk_world_ready(world, 1, 1), 0);
    return world;
}

static void test_a_crashed_source_keeps_its_data_in_a_snapshot(void **state)
{
    struct world *world = source_crashed(state);
    assert_int_equal(disk_world_ready(world, 1, 1), 0);
    assert_int_equal(disk_world_state(world, 1, 1), BEHIND);
    assert_true(snapshot_task_of(world, 1).order.recovery);
    assert_int_equal(snapshot_task_of(world, 3).kind, SNAPSHOT_TASK_NONE);
    take_snapshot(world, 1, "");
    resync(world, 3, 1);
    resync(world, 3, 1);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);

    const Drover__DiskRecord *disk = disk_world_disk(world, 1);
    assert_int_equal(disk->n_snapshots, 1);
    assert_true(snapshot_is_taken(disk->snapshots[0]));
    assert_int_equal(disk->snapshots[0]->still_epoch, 0); /* no rollback may take it for the present data */
    assert_int_equal(world_event_count(world, "disk.source_saved"), 1);
}

static void test_level_3_resyncs_a_crashed_source_at_once(void **state)
{
    ((struct world *)*state)->level = 3;
    assert_int_equal(disk_world_state(source_crashed(state), 1, 1), FILLING);
}

static void test_a_source_that_returns_during_a_rebuild_takes_its_snapshot_too(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_storage(world, 2, 200 * GIB, ""), 0);
    assert_int_equal(disk_world_behind(world, 1, 3, 1), 0);
    assert_int_equal(begin(world, 1, 2), 0);
    resync(world, 3, 1);
    assert_int_equal(snapshot_count_on(disk_world_disk(world, 1), 1), 1);
}

static void test_a_source_that_cannot_take_its_snapshot_waits_for_a_user(void **state)
{
    struct world *world = source_crashed(state);
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &gone;
    Drover__NotifyTarget target = DROVER__NOTIFY_TARGET__INIT;
    target.mail_to = (char *)(uintptr_t)"admin@example.org";
    target.since_index = cluster_state_applied_index(world->state);
    for (unsigned i = 0; i < 3 * MOVE_SOURCE_ATTEMPTS; i++) {
        assert_int_equal(move_source_is_stalled(disk_world_disk(world, 1)), i >= MOVE_SOURCE_ATTEMPTS);
        assert_int_equal(disk_world_state(world, 1, 1), BEHIND);
        take_snapshot(world, 1, "the pool is full");
        gone.snapshot_id = snapshot_task_of(world, 1).snapshot_id;
        gone.host_id = 1;
        gone.incarnation = world_host(world, 1)->incarnation;
        assert_int_equal(world_apply(world, &command), 0);
        assert_int_equal(disk_world_ready(world, 1, 1), 0);
    }
    take_snapshot(world, 1, "the pool is full");
    assert_int_equal(world_event_count(world, "snapshot.failed"), 3); /* the cause, the remedy, and the cause again */
    Drover__ClusterState record = *cluster_state_view(world->state);
    struct notify_news news;
    record.notify = &target;
    assert_true(notify_plan(&record, NOTIFY_MAIL, world->now_unix_ms, &news));
    assert_int_equal(news.count, 1);
    assert_int_equal(repair(world), 0);
    assert_int_equal(disk_world_ready(world, 1, 1), 0);
    assert_int_equal(disk_world_state(world, 1, 1), FILLING);
}

static void test_a_planned_shutdown_of_the_source_leaves_no_snapshot(void **state)
{
    struct world *world = done(state);
    Drover__HostLeave leave = DROVER__HOST_LEAVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    run_on(world, 3);
    leave.host_id = 1;
    leave.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_MOVE;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEAVE;
    command.host_leave = &leave;
    assert_int_equal(world_apply(world, &command), 0);
    assert_int_equal(disk_world_behind(world, 1, 3, 1), 0);
    assert_int_equal(world_host_up(world, 1, "boot9", "run9"), 0);
    resync(world, 3, 1);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    assert_true(snapshot_is_removed(disk_world_disk(world, 1)->snapshots[0]));
    assert_int_equal(world_event_count(world, "disk.source_saved"), 0);
}

static void test_the_source_of_a_verified_replica_takes_no_snapshot(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_verified(world, 1, 1, 0), 0);
    resync(world, 3, 1);
    assert_int_equal(disk_world_disk(world, 1)->n_snapshots, 0);
}

static void add_fourth_host(struct world *world)
{
    assert_int_equal(world_token(world, "t4", world->now_unix_ms + 1000), 0);
    assert_int_equal(world_host_add(world, "t4", "host4", "10.0.0.4:7000"), 0);
    assert_int_equal(world_host_up(world, 4, "boot4", "run4"), 0);
    assert_int_equal(disk_world_storage(world, 4, 100 * GIB, ""), 0);
}

static int rebuild(struct world *world, uint64_t from_id, uint64_t to_id)
{
    Drover__ReplicaMove order =
        placement_replicas_order(cluster_state_view(world->state), world_vm(world, 1), from_id, to_id);
    Drover__Command command = DROVER__COMMAND__INIT;
    order.automatic = order.rebuild = true;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
    command.replica_move = &order;
    return world_apply(world, &command);
}

static int release(struct world *world, uint64_t host_id)
{
    Drover__DiskRelease order = DROVER__DISK_RELEASE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = 1;
    order.host_id = host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_RELEASE;
    command.disk_release = &order;
    return world_apply(world, &command);
}

static struct world *source_lost_after_a_difference(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_storage(world, 2, 200 * GIB, ""), 0);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    assert_int_equal(disk_world_behind(world, 1, 3, 1), 0);
    return world;
}

static void test_no_rebuild_overwrites_the_old_replica_after_a_difference(void **state)
{
    struct world *world = source_lost_after_a_difference(state);
    assert_int_equal(rebuild(world, 1, 2), DROVER_EINUSE);
    assert_int_equal(release(world, 2), 0);
    assert_int_equal(rebuild(world, 1, 2), 0);
    assert_yields_after_read(world, 1, 3);
}

static void test_a_rebuild_after_a_difference_keeps_the_source_and_the_old_replica(void **state)
{
    struct world *world = source_lost_after_a_difference(state);
    add_fourth_host(world);
    assert_int_equal(rebuild(world, 1, 4), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_current(world, id, 3, 4), 0);
        assert_int_equal(disk_world_verified(world, id, 3, 0), 0);
    }
    for (uint64_t host_id = 1; host_id <= 2; host_id++) {
        assert_int_equal(disk_world_gone(world, 1, host_id), DROVER_ECONFLICT);
        assert_int_equal(release(world, host_id), 0);
        assert_int_equal(disk_world_gone(world, 1, host_id), 0);
    }
}

static void test_a_nearly_full_pool_keeps_the_old_replica_after_a_difference(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    assert_int_equal(disk_world_filled(world, 2, 85), 0);
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_gone(world, 2, 2), 0);
}

/* ---- the switch ---- */

static void test_a_stopped_vms_snapshot_waits_for_the_switch_and_reaches_the_new_replicas(void **state)
{
    struct world *world = switched(state);
    request_snapshot(world, 1);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(snapshot_task_of(world, 1).cut_index, move_of(world)->cut_index);
        assert_int_equal(disk_world_current(world, id, 1, 3), 0);
    }
    struct snapshot_task task = snapshot_task_of(world, 1);
    assert_int_equal(task.cut_index, 0);
    assert_int_equal(task.host_count, 1);
    assert_int_equal(task.host_ids[0], 3);
}

static void test_a_large_disks_rebuild_keeps_its_bits_and_compares_checksums(void **state)
{
    struct world *world = with_vm(state);
    assert_int_equal(disk_world_promise(world, 200), 0);
    assert_int_equal(disk_world_grow(world, 1, 100 * GIB), 0);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_behind(world, id, 1, 2), 0);
    }
    assert_int_equal(begin(world, 2, 3), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    for (uint64_t id = 1; id <= DISKS; id++) {
        const Drover__DiskRecord *disk = disk_world_disk(world, id);
        assert_int_equal(replica_move_may_keep_bits(cluster_state_view(world->state), disk), id == 1);
        assert_int_equal(disk_copy(disk, 3)->after_crash, id == 1);
    }
}

/* ---- space ---- */

/* Each of the host's two replicas has `data_bytes`. Returns whether its agent would have sent this report. */
static bool report_space(struct world *world, uint64_t host_id, uint64_t used_bytes, uint64_t data_bytes)
{
    const Drover__HostRecord *host = world_host(world, host_id);
    Drover__ReplicaSpace replicas[DISKS], *list[DISKS];
    Drover__HostStorage storage = *host->storage;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    for (size_t i = 0; i < DISKS; i++) {
        drover__replica_space__init(&replicas[i]);
        replicas[i].disk_id = i + 1;
        replicas[i].data_bytes = data_bytes;
        list[i] = &replicas[i];
    }
    storage.used_bytes = used_bytes;
    storage.replicas = list;
    storage.n_replicas = DISKS;
    space_report_estimate(cluster_state_view(world->state), host_id, &storage);
    bool due = space_report_is_due(host->storage, &storage);
    set.host_id = host_id;
    set.incarnation = host->incarnation;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    assert_int_equal(world_apply(world, &command), 0);
    return due;
}

static uint32_t migration_targets(const struct world *world)
{
    struct placement_replicas replicas;
    placement_replicas_init(&replicas, world->state);
    return placement_replicas_targets(&replicas, world_vm(world, 1));
}

static void test_a_move_needs_free_space_for_data_and_snapshots(void **state)
{
    struct world *world = with_vm(state);
    run_on(world, 1);
    request_snapshot(world, 1);
    take_snapshot(world, 1, "");
    assert_true(report_space(world, 3, 40 * GIB, 0));
    assert_true(report_space(world, 1, 50 * GIB, 20 * GIB));
    assert_int_equal(migration_targets(world), 0);
    assert_int_equal(begin(world, 2, 3), DROVER_ENOCAPACITY);

    assert_true(report_space(world, 1, 43 * GIB, 20 * GIB));
    assert_false(report_space(world, 1, 43 * GIB + GIB / 4, 20 * GIB));
    assert_int_equal(migration_targets(world), 1u << 2);
    assert_int_equal(begin(world, 2, 3), 0);
}

static void test_a_resync_needs_free_space_beside_the_data_that_is_on_its_way(void **state)
{
    struct world *world = with_vm(state);
    assert_true(report_space(world, 1, 60 * GIB, 30 * GIB));
    assert_true(report_space(world, 3, 40 * GIB, 0));
    assert_int_equal(disk_world_place(world, 1, 3, 2), 0);
    assert_int_equal(disk_world_place(world, 2, 3, 2), DROVER_ENOCAPACITY);
    assert_true(report_space(world, 3, 30 * GIB, 0));
    assert_int_equal(disk_world_place(world, 2, 3, 2), 0);
}

static void test_a_rebuild_keeps_the_old_replica_of_an_unverified_move(void **state)
{
    struct world *world = done(state);
    add_fourth_host(world);
    assert_int_equal(disk_world_behind(world, 1, 3, 1), 0); /* the other disk is idle */
    assert_int_equal(rebuild(world, 1, 4), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FINISHED), move_of(world)->cut_index), 0);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_gone(world, id, 2), DROVER_ECONFLICT);
        assert_int_equal(disk_world_current(world, id, 3, 4), 0);
        assert_int_equal(disk_world_gone(world, id, 2), 0);
    }
}

static void test_three_hosts_rebuild_onto_the_old_replica_of_an_unverified_move(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_storage(world, 2, 200 * GIB, ""), 0);
    assert_int_equal(rebuild(world, 1, 2), 0);
    assert_yields_after_read(world, 1, 3);
    assert_int_equal(rebuild(world, 1, 2), DROVER_EINUSE);
    assert_yields_after_read(world, 2, 3);
    assert_int_equal(rebuild(world, 1, 2), 0);
    assert_int_equal(move_of(world)->phase, REPLICA_MOVE_PHASE(COPYING));
}

static void test_a_full_pool_keeps_the_old_replica_until_the_only_other_one_was_read(void **state)
{
    struct world *world = done(state);
    assert_int_equal(disk_world_behind(world, 1, 3, 1), 0);
    assert_int_equal(disk_world_filled(world, 2, 85), 0);
    assert_yields_after_read(world, 1, 3);
}

static void test_the_old_replica_of_a_failed_switch_yields_if_the_other_pools_are_full(void **state)
{
    struct world *world = switched(state);
    assert_int_equal(world_host_up(world, 3, "boot9", "run9"), 0);
    assert_true(report_space(world, 1, 60 * GIB, 30 * GIB));
    assert_int_equal(disk_world_gone(world, 1, 2), DROVER_ECONFLICT);
    assert_false(awaits_read(world, 1));
    assert_true(report_space(world, 3, 80 * GIB, 0));
    assert_yields_after_read(world, 1, 1);
}

static void test_snapshots_that_may_belong_to_another_vm_refuse_no_first_move(void **state)
{
    static const char *const names[] = {"busy"};
    static const uint64_t sizes[] = {0};
    struct world *world = with_vm(state);
    assert_int_equal(disk_world_storage(world, 3, 0, "it has no device"), 0);
    assert_int_equal(disk_world_promise(world, 200), 0);
    assert_int_equal(disk_world_whole(world, "busy"), DISKS + 1);
    assert_int_equal(disk_world_vm(world, "busy", names, sizes, 1), 0);
    assert_int_equal(disk_world_storage(world, 3, 100 * GIB, ""), 0);
    for (uint64_t vm_id = 1; vm_id <= 2; vm_id++) {
        request_snapshot(world, vm_id);
        take_snapshot(world, 1, "");
    }
    assert_true(report_space(world, 1, 80 * GIB, 20 * GIB));
    assert_true(report_space(world, 3, 50 * GIB, 0));
    assert_int_equal(begin(world, 2, 3), DROVER_ENOCAPACITY);
    assert_true(report_space(world, 3, 40 * GIB, 0));
    assert_int_equal(rebuild(world, 2, 3), DROVER_ENOCAPACITY);
    run_on(world, 1);
    const Drover__ClusterState *record = cluster_state_view(world->state);
    Drover__ReplicaMove order = placement_replicas_order(record, world_vm(world, 1), 2, 3);
    struct replica_move_plan plan;
    order.automatic = true;
    assert_int_equal(replica_move_check(record, &order, &plan, NULL), 0);
    assert_int_equal(migration_targets(world), 1u << 2);
    assert_int_equal(begin(world, 2, 3), 0);
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(FAILED), 0), 0);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_gone(world, id, 3), 0);
    }
    assert_int_equal(migration_targets(world), 0);
    assert_int_equal(begin(world, 2, 3), 0);
}

static void test_a_full_pool_is_not_chosen_for_a_replica(void **state)
{
    struct world *world = with_vm(state);
    uint64_t chosen[DISK_COPIES_MAX];
    add_fourth_host(world);
    assert_true(report_space(world, 1, 60 * GIB, 30 * GIB));
    assert_true(report_space(world, 3, 80 * GIB, 0));
    assert_int_equal(
        replica_space_choose_hosts(cluster_state_view(world->state), disk_world_disk(world, 1), 1, 1, chosen), 1);
    assert_int_equal(chosen[0], 4);
}

static bool is_usable(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 2;
}

static void test_a_worn_pool_is_chosen_last(void **state)
{
    struct world *world = *state;
    uint64_t chosen[DISK_COPIES_MAX];
    Drover__Ailment wear = DROVER__AILMENT__INIT, *list = &wear;
    Drover__HostHealth health = DROVER__HOST_HEALTH__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    const struct placement_view view = {.usable = is_usable};
    struct placement_choice choice;
    (void)with_vm(state);
    run_on(world, 1);
    add_fourth_host(world);
    wear.key = wear.kind = wear.part = wear.text = wear.advice = (char *)(uintptr_t)"pool";
    health.host_id = 3;
    health.ailments = &list;
    command.what_case = DROVER__COMMAND__WHAT_HOST_HEALTH;
    command.host_health = &health;
    for (; health.n_ailments < 2; health.n_ailments++) {
        health.incarnation = world_host(world, 3)->incarnation;
        assert_int_equal(world_apply(world, &command), 0);
        assert_int_equal(disk_capacity_choose_hosts(cluster_state_view(world->state), 0, GIB, 2, 0, chosen), 2);
        assert_int_equal(chosen[0], 3 + health.n_ailments);
        placement_judge_moved(world->state, &view, world_vm(world, 1), migration_targets(world), &choice);
        assert_int_equal(choice.host_id, 3 + health.n_ailments);
    }
}

static void test_a_state_whose_move_has_no_common_phase_is_invalid(void **state)
{
    struct world *world = switched(state);
    Drover__ReplicaMoveRecord *second = disk_world_disk(world, 2)->move;
    const unsigned wrong[] = {REPLICA_MOVE_PHASE(UNSPECIFIED), REPLICA_MOVE_PHASE(COPYING), REPLICA_MOVE_PHASE(CUT),
                              99};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct error err = {0};
        second->phase = wrong[i];
        assert_false(cluster_state_valid(world->state, &err));
    }
    second->phase = REPLICA_MOVE_PHASE(SWITCHED);
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

/* ---- a switch that does not complete ---- */

static void discard_snapshot(struct world *world, uint64_t snapshot_id)
{
    Drover__SnapshotDelete order = DROVER__SNAPSHOT_DELETE__INIT;
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.snapshot_id = gone.snapshot_id = snapshot_id;
    gone.host_id = 1;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
    command.snapshot_delete = &order;
    assert_int_equal(world_apply(world, &command), 0);
    gone.incarnation = cluster_state_host(world->state, 1)->incarnation;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &gone;
    assert_int_equal(world_apply(world, &command), 0);
}

static void test_a_hung_switch_fails_a_snapshot_unless_it_is_exported(void **state)
{
    struct world *world = switched(state);
    run_on(world, 1);
    request_snapshot(world, 1);
    struct snapshot_task task = snapshot_task_of(world, 1), exported = task;
    assert_true(snapshot_plan_awaits_switch(&task, 119000, 5000));
    assert_false(snapshot_plan_awaits_switch(&task, 120000, 5000));
    assert_int_equal(task.kind, SNAPSHOT_TASK_GIVE_UP);
    exported.exported = true;
    assert_false(snapshot_plan_awaits_switch(&exported, 10000, 5000));
    assert_int_equal(exported.kind, SNAPSHOT_TASK_TAKE);
}

static void test_an_undone_or_cancelled_cut_fails_the_snapshot_that_waits_for_it(void **state)
{
    struct world *world = copying(state);
    for (unsigned undone = 2; undone-- > 0;) {
        assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
        request_snapshot(world, 1);
        assert_int_equal(snapshot_task_of(world, 1).kind, SNAPSHOT_TASK_TAKE);
        cancel(world, undone ? move_of(world)->cut_index : 0);
        struct snapshot_task task = snapshot_task_of(world, 1);
        assert_true(task.kind == SNAPSHOT_TASK_GIVE_UP && task.switch_failed);
        discard_snapshot(world, task.snapshot_id);
        for (uint64_t id = 1; id <= DISKS; id++) {
            assert_int_equal(disk_world_ready(world, id, 2), 0);
            assert_int_equal(disk_world_current(world, id, 1, 2), 0);
        }
    }
    request_snapshot(world, 1);
    assert_int_equal(snapshot_task_of(world, 1).kind, SNAPSHOT_TASK_TAKE);
}

/* ---- a second move ---- */

/* It copies from the unverified replicas on host 3, and replaces their source on host 1. */
static struct world *moving_again(void **state)
{
    struct world *world = done(state);
    add_fourth_host(world);
    run_on(world, 3);
    assert_int_equal(begin(world, 1, 4), 0);
    return world;
}

static bool cuts(struct world *world)
{
    assert_int_equal(report(world, REPLICA_MOVE_NEWS(CAUGHT_UP), 0), 0);
    return move_of(world)->phase == REPLICA_MOVE_PHASE(CUT);
}

static void test_a_second_move_waits_for_the_verification_of_the_first(void **state)
{
    struct world *world = moving_again(state);
    assert_string_equal(move_of(world)->coded_reason->code, "move_awaits_verification");
    assert_true(order_of(world, 1).only_used);
    assert_false(disk_world_disk(world, 1)->verify_gently);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_false(cuts(world));
        assert_int_equal(disk_world_verified(world, id, 1, 0), 0);
    }
    assert_true(cuts(world));
}

static void test_a_difference_fails_the_second_move_and_never_overwrites_the_first_source(void **state)
{
    struct world *world = moving_again(state);
    assert_int_equal(disk_world_verified(world, 1, 1, 4096), 0);
    assert_int_equal(move_of(world)->phase, REPLICA_MOVE_PHASE(FAILED));
    assert_string_equal(move_of(world)->coded_reason->code, "move_replicas_differ");
    assert_int_equal(repair(world), DROVER_EWRONGSTATE); /* the VM must return to host 1 first */
    assert_int_equal(disk_world_state(world, 1, 1), CURRENT);
}

static void test_a_second_move_that_restores_redundancy_waits_for_no_verification(void **state)
{
    struct world *world = moving_again(state);
    for (uint64_t id = 1; id <= DISKS; id++) {
        assert_int_equal(disk_world_behind(world, id, 3, 1), 0);
    }
    assert_true(cuts(world));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(test_all_disks_of_a_vm_are_cut_and_switched_by_one_entry),
        WORLD_TEST(test_the_old_replicas_stay_until_all_new_ones_are_verified),
        WORLD_TEST(test_the_source_verifies_its_used_space_wherever_the_vm_runs),
        WORLD_TEST(test_a_new_replica_that_differs_is_repaired_from_its_source),
        WORLD_TEST(test_a_new_replica_that_differs_never_overwrites_its_source),
        WORLD_TEST(test_a_difference_is_logged_at_once_and_the_verification_goes_on),
        WORLD_TEST(test_the_old_replicas_stay_when_a_resync_spreads_a_difference),
        WORLD_TEST(test_no_automatic_move_discards_the_old_replica_of_one_that_differs),
        WORLD_TEST(test_the_full_resync_after_an_undone_cut_compares_checksums),
        WORLD_TEST(test_a_nearly_full_pool_does_not_keep_the_old_replicas),
        WORLD_TEST(test_a_move_back_begins_by_removing_the_old_replicas),
        WORLD_TEST(test_a_sole_replica_stays_until_its_successor_is_verified),
        WORLD_TEST(test_no_move_goes_to_a_host_that_another_disk_of_the_vm_is_leaving),
        WORLD_TEST(test_the_new_replicas_take_part_in_a_snapshot_that_was_requested_during_the_switch),
        WORLD_TEST(test_the_cut_does_not_wait_for_a_snapshot_that_no_host_can_take),
        WORLD_TEST(test_a_retained_replica_can_be_chosen_and_an_unfinished_one_cannot),
        WORLD_TEST(test_the_last_round_of_an_undone_cut_is_void),
        WORLD_TEST(test_the_disks_of_a_vm_in_the_recycle_bin_move_together),
        WORLD_TEST(test_a_repeated_report_of_a_removal_leaves_the_replica_of_a_later_move),
        WORLD_TEST(test_a_grown_disk_undoes_the_cut_and_revises_the_move),
        WORLD_TEST(test_a_cancelled_move_leaves_the_old_replicas_in_sync),
        WORLD_TEST(test_a_failed_switch_keeps_the_old_replica_until_the_rebuild_is_in_sync),
        WORLD_TEST(test_the_old_replica_of_a_failed_switch_yields_the_last_host_to_the_rebuild),
        WORLD_TEST(test_a_target_that_reboots_during_its_resync_loses_all_its_replicas),
        WORLD_TEST(test_a_crashed_source_keeps_its_data_in_a_snapshot),
        WORLD_TEST(test_level_3_resyncs_a_crashed_source_at_once),
        WORLD_TEST(test_a_source_that_returns_during_a_rebuild_takes_its_snapshot_too),
        WORLD_TEST(test_a_source_that_cannot_take_its_snapshot_waits_for_a_user),
        WORLD_TEST(test_a_planned_shutdown_of_the_source_leaves_no_snapshot),
        WORLD_TEST(test_the_source_of_a_verified_replica_takes_no_snapshot),
        WORLD_TEST(test_a_stopped_vms_snapshot_waits_for_the_switch_and_reaches_the_new_replicas),
        WORLD_TEST(test_a_large_disks_rebuild_keeps_its_bits_and_compares_checksums),
        WORLD_TEST(test_a_move_needs_free_space_for_data_and_snapshots),
        WORLD_TEST(test_a_resync_needs_free_space_beside_the_data_that_is_on_its_way),
        WORLD_TEST(test_a_rebuild_keeps_the_old_replica_of_an_unverified_move),
        WORLD_TEST(test_three_hosts_rebuild_onto_the_old_replica_of_an_unverified_move),
        WORLD_TEST(test_a_full_pool_keeps_the_old_replica_until_the_only_other_one_was_read),
        WORLD_TEST(test_the_old_replica_of_a_failed_switch_yields_if_the_other_pools_are_full),
        WORLD_TEST(test_snapshots_that_may_belong_to_another_vm_refuse_no_first_move),
        WORLD_TEST(test_a_full_pool_is_not_chosen_for_a_replica),
        WORLD_TEST(test_a_state_whose_move_has_no_common_phase_is_invalid),
        WORLD_TEST(test_a_worn_pool_is_chosen_last),
        WORLD_TEST(test_no_rebuild_overwrites_the_old_replica_after_a_difference),
        WORLD_TEST(test_a_rebuild_after_a_difference_keeps_the_source_and_the_old_replica),
        WORLD_TEST(test_a_nearly_full_pool_keeps_the_old_replica_after_a_difference),
        WORLD_TEST(test_a_hung_switch_fails_a_snapshot_unless_it_is_exported),
        WORLD_TEST(test_an_undone_or_cancelled_cut_fails_the_snapshot_that_waits_for_it),
        WORLD_TEST(test_a_second_move_waits_for_the_verification_of_the_first),
        WORLD_TEST(test_a_difference_fails_the_second_move_and_never_overwrites_the_first_source),
        WORLD_TEST(test_a_second_move_that_restores_redundancy_waits_for_no_verification),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
