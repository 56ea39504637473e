/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of moves between pools. sim_pool_move covers failures. */
#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/raft/state_restore.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "tests/unit/support/pool_move_world.h"
#include "tests/unit/support/unit.h"

#define assert_reason(expression, expected)                                                                            \
    do {                                                                                                               \
        assert_int_not_equal((expression), 0);                                                                         \
        assert_string_equal(world->result.reason, (expected));                                                         \
    } while (0)

/* `disk_id` 0: all disks of VM 1. */
static int begin(struct world *world, uint64_t disk_id, const char *pool, bool leave_snapshots)
{
    Drover__PoolMoveBegin order = DROVER__POOL_MOVE_BEGIN__INIT;
    order.disk_id = disk_id;
    order.vm_id = disk_id == 0;
    order.leave_snapshots = leave_snapshots;
    return pool_move_world_begin(world, order, pool);
}

static void end_phase(struct world *world)
{
    pool_move_world_tend(world);
    Drover__PoolMoveReport report = pool_move_world_draft(world, pool_move_world_task(world));
    assert_done(pool_move_world_report(world, &report));
}

static void finish(struct world *world, unsigned phase_count)
{
    for (unsigned i = 0; i < phase_count; i++) {
        end_phase(world);
    }
    assert_int_equal(pool_move_world_task(world)->outcome, TASK_OUTCOME(COMPLETED));
}

static struct world *running(void **state, size_t disk_count)
{
    pool_move_world_create(*state, disk_count);
    pool_move_world_start(*state, 1);
    return *state;
}

static int request_snapshot(struct world *world)
{
    char name[] = "before", uid[] = "aaaaaaaaaaaaaaaa";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    order.vm_id = 1;
    order.name = name;
    order.uid = uid;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    return world_apply(world, &command);
}

static void complete_snapshot(struct world *world, uint64_t snapshot_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = 1;
    order.incarnation = world_host(world, 1)->incarnation;
    order.epoch_high = world_vm(world, 1)->epoch_high;
    order.host_ids = (uint64_t[]){1, 2};
    order.n_host_ids = 2;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &order;
    assert_done(world_apply(world, &command));
}

static void test_all_disks_move_and_keep_their_names_and_grants(void **state)
{
    struct world *world = running(state, 2);
    assert_done(begin(world, 0, "shared", false));
    end_phase(world);
    uint64_t generation = disk_world_disk(world, 3)->shared->generation;
    finish(world, 5);
    assert_int_equal(disk_world_disk(world, 3)->shared->generation, generation);
    assert_int_equal(world_vm(world, 1)->spec->disks[1]->disk_id, 4);
    assert_string_equal(disk_world_disk(world, 4)->name, "data");
    assert_int_not_equal(disk_world_disk(world, 2)->bin_id, 0);
    assert_reason(begin(world, 0, "shared", false), "already_in_pool");
    assert_done(begin(world, 0, "main", false));
    finish(world, 6);
    assert_true(disk_survives_loss(cluster_state_view(world->state), disk_world_disk(world, 6), 1));
}

static void test_a_stopped_vm_waits_for_its_move(void **state)
{
    struct world *world = *state;
    pool_move_world_create(world, 2);
    assert_done(begin(world, 0, "shared", false));
    for (unsigned i = 0; i < 4; i++) {
        assert_reason(world_assign(world, 1, 1), "disk_task_in_progress");
        end_phase(world);
    }
    pool_move_world_start(world, 3);
    assert_reason(begin(world, 0, "main", false), "host_unfit_for_disk");
}

static void test_a_cancellation_removes_the_targets_and_frees_the_source(void **state)
{
    struct world *world = *state;
    pool_move_world_create(world, 2);
    assert_done(begin(world, 0, "shared", false));
    pool_move_world_tend(world);
    assert_done(pool_move_world_cancel(world));
    assert_true(disk_world_disk(world, 3)->removing && disk_world_disk(world, 4)->removing);
    pool_move_world_start(world, 1);
}

static void test_a_cluster_restore_ends_a_move_and_keeps_both_disks(void **state)
{
    struct world *world = running(state, 1);
    struct error err = {0};
    CLEANUP(buffer_done) struct buffer saved = {0};
    assert_done(begin(world, 1, "shared", false));
    pool_move_world_tend(world);
    assert_int_equal(cluster_state_save(world->state, &saved), 0);
    cluster_state_free(TAKE(world->state));
    assert_int_equal(state_restore_load(saved.data, saved.size, &world->state, &err), 0);
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_int_equal(pool_move_world_task(world)->outcome, TASK_OUTCOME(FAILED));
    assert_false(disk_world_disk(world, 1)->removing || disk_world_disk(world, 2)->removing);
    assert_done(disk_world_vm(world, "other", (const char *[]){"disk-move-1-1"}, (uint64_t[]){0}, 1));
}

static void test_requests_that_would_break_a_move_are_refused(void **state)
{
    struct world *world = running(state, 1);
    assert_reason(begin(world, 1, "none", false), "pool_not_found");
    assert_done(begin(world, 1, "shared", false));
    assert_reason(begin(world, 1, "shared", false), "task_conflict");
    assert_reason(disk_world_grow(world, 1, 2 * GIB), "task_conflict");
    assert_reason(disk_world_delete(world, 2), "task_conflict");
    assert_reason(request_snapshot(world), "task_conflict");
    assert_reason(disk_world_vm(world, "other", (const char *[]){"disk-move-1-1"}, (uint64_t[]){0}, 1),
                  "task_conflict");
    end_phase(world);
    assert_reason(world_begin(world, 1, 2), "task_conflict");
    assert_reason(pool_move_world_cancel(world), "task_not_cancellable");
    finish(world, 2);
}

static void test_snapshots_stay_behind_only_with_consent(void **state)
{
    struct world *world = running(state, 2);
    assert_done(request_snapshot(world));
    uint64_t snapshot_id = world->result.result_id;
    assert_reason(begin(world, 2, "shared", false), "snapshots_left_behind");
    assert_done(begin(world, 2, "shared", true));
    end_phase(world);
    assert_int_equal(pool_move_world_task(world)->pool_move->phase, POOL_MOVE_PHASE(COPY));
    complete_snapshot(world, snapshot_id);
    finish(world, 2);
    assert_int_equal(pool_move_snapshot_count(disk_world_disk(world, 2), true), 1);

    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmBack back = DROVER__VM_BACK__INIT;
    back.vm_id = 1;
    back.snapshot_id = snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_VM_BACK;
    command.vm_back = &back;
    assert_done(world_stopped(world, 1, 1, 1, true));
    assert_reason(world_apply(world, &command), "snapshot_partial");
}

static void test_a_path_disk_becomes_a_managed_disk(void **state)
{
    struct world *world = *state;
    char identity[] = "host:1";
    Drover__FoundDisk found = DROVER__FOUND_DISK__INIT;
    Drover__VmDisks disks = DROVER__VM_DISKS__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk_world_hosts(world, 2);
    disks.vm_id = world_running_vm(world, "old", 1, false);
    assert_reason(begin(world, 0, "main", false), "disk_not_movable");
    found.path = world_vm(world, 1)->spec->disks[0]->path;
    found.identity = identity;
    disks.epoch = disks.host_id = disks.n_disks = disks.n_sizes = 1;
    disks.incarnation = world_host(world, 1)->incarnation;
    disks.disks = (Drover__FoundDisk *[]){&found};
    disks.sizes = (uint64_t[]){MIB + 512};
    command.what_case = DROVER__COMMAND__WHAT_VM_DISKS;
    command.vm_disks = &disks;
    assert_done(world_apply(world, &command));
    assert_done(begin(world, 0, "main", false));
    finish(world, 3);
    assert_string_equal(world_vm(world, 1)->spec->disks[0]->disk, "old");
    assert_int_equal(disk_world_disk(world, 1)->size_bytes, 2 * MIB);
    assert_int_equal(world_vm(world, 1)->n_disks, 0);
    assert_done(world_begin(world, 1, 2));
}

static void test_a_nearly_full_pool_takes_no_move(void **state)
{
    struct world *world = running(state, 1);
    const Drover__ClusterState *record = cluster_state_view(world->state);
    assert_done(begin(world, 1, "shared", false));
    finish(world, 3);
    assert_done(begin(world, 2, "main", false));
    assert_false(pool_move_lacks_space(record, disk_world_disk(world, 3), 99 * GIB));
    assert_true(pool_move_lacks_space(record, disk_world_disk(world, 3), 101 * GIB));
    assert_done(pool_move_world_cancel(world));
    assert_done(disk_world_filled(world, 1, 92));
    assert_int_equal(begin(world, 2, "main", false), DROVER_ENOCAPACITY);
}

static void test_a_disk_of_a_stopped_vm_joins_its_other_disks(void **state)
{
    struct world *world = *state;
    pool_move_world_create(world, 2);
    assert_done(begin(world, 2, "shared", false));
    finish(world, 2);
    assert_done(disk_world_place(world, 1, 0, 1));
    assert_done(disk_world_gone(world, 1, 1));
    assert_done(begin(world, 3, "main", false));
    assert_int_equal(pool_move_world_task(world)->host_id, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_all_disks_move_and_keep_their_names_and_grants),
        TEST(test_a_stopped_vm_waits_for_its_move),
        TEST(test_a_cancellation_removes_the_targets_and_frees_the_source),
        TEST(test_a_cluster_restore_ends_a_move_and_keeps_both_disks),
        TEST(test_requests_that_would_break_a_move_are_refused),
        TEST(test_snapshots_stay_behind_only_with_consent),
        TEST(test_a_path_disk_becomes_a_managed_disk),
        TEST(test_a_nearly_full_pool_takes_no_move),
        TEST(test_a_disk_of_a_stopped_vm_joins_its_other_disks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
