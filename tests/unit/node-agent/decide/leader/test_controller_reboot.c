/* SPDX-License-Identifier: Apache-2.0 */
/* The leader and the reboot of h2, which has the only in-sync replica of a disk that h3 resyncs. */
#include <string.h>

#include "consensus/state/task/shutdown.h"
#include "consensus/state/task/task_record.h"
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/unit.h"

#define MOVE_S 20u
#define DISK   1u

static struct world world_of(const struct leader_fixture *f)
{
    return (struct world){.state = f->cluster.state, .index = f->cluster.index, .now_unix_ms = f->cluster.unix_ms};
}

static int setup(void **state)
{
    int rv = leader_setup(state);
    struct leader_fixture *f = *state;
    f->cluster.unix_ms = UINT64_C(1700000000000);
    struct world world = world_of(f);
    assert_done(disk_world_storage(&world, 2, 100 * GIB, ""));
    assert_done(disk_world_storage(&world, 3, 100 * GIB, ""));
    assert_int_equal(disk_world_whole(&world, "shop"), DISK);
    assert_done(disk_world_behind(&world, DISK, 2, 3));
    assert_done(disk_world_ready(&world, DISK, 3));
    f->cluster.index = world.index;
    leader_pass(f, 3000, true, true);
    return rv;
}

static const Drover__TaskRecord *task_of(const struct leader_fixture *f)
{
    return task_record_last(cluster_state_view(f->cluster.state), TASK_TYPE(HOST_SHUTDOWN));
}

static Drover__HostLeaving leaving_of(const struct leader_fixture *f)
{
    return cluster_state_host(f->cluster.state, 2)->leaving;
}

/* Orders the reboot, and lets half of its time for resyncs pass. */
static void begin_reboot(struct leader_fixture *f, bool lose_majority, bool final)
{
    Drover__ShutdownPlan plan = DROVER__SHUTDOWN_PLAN__INIT;
    plan.move_s = plan.stop_s = MOVE_S;
    plan.action = TASK_ACTION(REBOOT);
    plan.keep_quorum = !lose_majority;
    plan.final = final;
    Drover__HostLeave order = DROVER__HOST_LEAVE__INIT;
    order.host_id = 2;
    order.leaving = LEAVING(MOVE);
    order.plan = &plan;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEAVE;
    command.host_leave = &order;
    assert_done(small_cluster_apply(&f->cluster, &command));
    leader_pass(f, MOVE_S * 500, true, true);
    assert_true(task_record_is_active(task_of(f)));
    assert_int_equal(task_of(f)->phase, TASK_PHASE(PREPARE));
    assert_int_equal(leaving_of(f), LEAVING(NO));
}

static void pass_deadline(struct leader_fixture *f)
{
    leader_pass(f, MOVE_S * 500 + 1000, true, true);
}

static void test_a_reboot_begins_when_the_resync_ends(void **state)
{
    struct leader_fixture *f = *state;
    begin_reboot(f, false, false);
    struct world world = world_of(f);
    assert_done(disk_world_current(&world, DISK, 2, 3));
    f->cluster.index = world.index;
    leader_pass(f, 1000, true, true);
    assert_int_equal(leaving_of(f), LEAVING(MOVE));
}

static void test_a_reboot_fails_if_the_resync_outlasts_its_limit(void **state)
{
    struct leader_fixture *f = *state;
    begin_reboot(f, false, false);
    pass_deadline(f);
    assert_int_equal(leaving_of(f), LEAVING(NO));
    assert_int_equal(task_of(f)->outcome, TASK_OUTCOME(FAILED));
    assert_non_null(strstr(f->task_problem, "only in-sync replica of disk 'shop'"));
}

static void test_a_forced_reboot_goes_ahead_after_its_limit(void **state)
{
    struct leader_fixture *f = *state;
    begin_reboot(f, true, false);
    pass_deadline(f);
    assert_int_not_equal(leaving_of(f), LEAVING(NO));
}

static void test_a_system_that_is_going_down_is_not_held_back(void **state)
{
    struct leader_fixture *f = *state;
    begin_reboot(f, false, true);
    pass_deadline(f);
    assert_int_not_equal(leaving_of(f), LEAVING(NO));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, leader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_reboot_begins_when_the_resync_ends),
        TEST(test_a_reboot_fails_if_the_resync_outlasts_its_limit),
        TEST(test_a_forced_reboot_goes_ahead_after_its_limit),
        TEST(test_a_system_that_is_going_down_is_not_held_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
