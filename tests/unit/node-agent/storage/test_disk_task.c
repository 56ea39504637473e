/* SPDX-License-Identifier: Apache-2.0 */
/* A host that has a disk open in place of a VM, to fill or to read it. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "base/err.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "tests/unit/support/disk_world.h"

#define WEB  1u
#define TASK DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT

static int begin(struct world *world, uint64_t host_id)
{
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    order.disk_id = WEB;
    order.kind = TASK;
    order.host_id = host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &order;
    return world_apply(world, &command);
}

static const Drover__DiskTask *task_of(const struct world *world)
{
    return disk_world_disk(world, WEB)->task;
}

static int end(struct world *world, uint64_t host_id, uint64_t index)
{
    Drover__DiskTaskEnd order = DROVER__DISK_TASK_END__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    order.disk_id = WEB;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.index = index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_END;
    command.disk_task_end = &order;
    return world_apply(world, &command);
}

static void make_web(struct world *world)
{
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
}

static uint64_t make_vm(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};

    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    return world->result.result_id;
}

static void test_a_vm_waits_for_the_end_of_the_task(void **state)
{
    struct world *world = *state;

    make_web(world);
    assert_done(begin(world, 2));
    assert_int_equal(task_of(world)->host_id, 2);
    uint64_t vm_id = make_vm(world);
    assert_refused(world_assign(world, vm_id, 1), DROVER_EINUSE);
    assert_refused(world_assign(world, vm_id, 2), DROVER_EINUSE);
    assert_refused(begin(world, 1), DROVER_EINUSE);
    assert_refused(end(world, 2, task_of(world)->index + 1), DROVER_ECONFLICT);
    assert_done(end(world, 2, task_of(world)->index));
    assert_null(task_of(world));
    assert_done(world_assign(world, vm_id, 1));
    assert_refused(begin(world, 1), DROVER_EINUSE);
}

static void test_a_host_without_a_current_copy_is_not_given_the_disk(void **state)
{
    struct world *world = *state;

    make_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(begin(world, 2));
    assert_int_equal(task_of(world)->host_id, 1);
    /* The copy that was filled last is not called behind by the one that lacks the task's writes. */
    assert_refused(disk_world_behind(world, WEB, 2, 1), DROVER_ECONFLICT);
}

static void test_a_host_that_dies_ends_its_task(void **state)
{
    struct world *world = *state;

    make_web(world);
    assert_done(begin(world, 2));
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_POWER_OFF));
    assert_null(task_of(world));
    assert_done(begin(world, 2));
    assert_int_equal(task_of(world)->host_id, 1);
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
}

static void test_a_task_ends_with_the_run_of_its_agent(void **state)
{
    struct world *world = *state;

    make_web(world);
    assert_done(begin(world, 2));
    assert_done(world_host_up(world, 2, "boot2", "again"));
    assert_null(task_of(world));
}

static void test_a_deleted_disk_has_no_task(void **state)
{
    struct world *world = *state;

    make_web(world);
    assert_done(begin(world, 2));
    assert_refused(disk_world_place(world, WEB, 3, 2), DROVER_EINUSE);
    assert_done(disk_world_delete(world, WEB));
    assert_null(task_of(world));
}

/* As host `host_id` sees the disk. */
static struct disk_plan plan_of(const struct world *world, uint64_t host_id, const struct disk_seen *seen)
{
    const struct disk_view view = {.host_id = host_id,
                                   .incarnation = world_host(world, host_id)->incarnation,
                                   .settled = true,
                                   .now_ms = 1000000,
                                   .made_since_ms = 1,
                                   .patience_ms = 1000};
    struct disk_plan plan;

    struct disk_seen paired = *seen;
    paired.pair_index = disk_world_disk(world, WEB)->pair_index;
    disk_plan_make(world->state, disk_world_disk(world, WEB), &paired, &view, &plan);
    return plan;
}

static void test_the_device_is_there_for_the_task_and_goes_with_it(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = {.made = true,
                             .attached = true,
                             .link = DISK_LINK_CONNECTED,
                             .own = DISK_DATA_WHOLE,
                             .other = DISK_DATA_WHOLE,
                             .size_bytes = 40 * GIB};

    make_web(world);
    assert_int_equal(plan_of(world, 2, &seen).order.kind, DISK_ORDER_NONE);
    assert_done(begin(world, 2));
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan_of(world, 2, &seen).order.kind, DISK_ORDER_PROMOTE);
    seen.primary = true;
    assert_int_equal(plan_of(world, 2, &seen).order.kind, DISK_ORDER_FLUSH);
    assert_false(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 2));
    seen.flushes = 1;
    assert_true(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 2));
    assert_false(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 1));
    assert_done(end(world, 2, task_of(world)->index));
    assert_int_equal(plan_of(world, 2, &seen).order.kind, DISK_ORDER_DEMOTE);
}

static void test_a_replica_that_was_detached_under_a_task_is_out_of_date_after_it(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = {.made = true, .leads = true, .link = DISK_LINK_CONNECTED, .other = DISK_DATA_WHOLE};
    make_web(world);
    assert_done(begin(world, 2));
    assert_int_equal(plan_of(world, 2, &seen).word.kind, DISK_WORD_READY);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_true(disk_copy_recovers(disk_copy(disk_world_disk(world, WEB), 2)));
    assert_done(end(world, 2, task_of(world)->index));
    assert_int_equal(disk_world_state(world, WEB, 2), DROVER__COPY_STATE__COPY_STATE_BEHIND);
    assert_done(begin(world, 2));
    assert_int_equal(task_of(world)->host_id, 1);
}

#define STATE_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

/* ---- data that are sent to a new disk ---------------------------------------------- */

static const char *const new_uid = "00000000000000f1";

/* Disk 2, current on hosts 1 and 2, with its task on host 1. */
static void receive(struct world *world)
{
    Drover__DiskCreate create = DROVER__DISK_CREATE__INIT;
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    make_web(world);
    create.name = (char *)(uintptr_t)"big";
    create.size_bytes = GIB;
    create.uid = (char *)(uintptr_t)new_uid;
    create.secret = (char *)(uintptr_t)"0123456789abcdef0123456789abcdef";
    create.receive = true;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &create;
    assert_done(world_apply(world, &command));
    uint64_t first = disk_world_disk(world, 2)->copies[0]->host_id,
             second = disk_world_disk(world, 2)->copies[1]->host_id;
    assert_done(disk_world_made(world, 2, first));
    assert_done(disk_world_made(world, 2, second));
    assert_done(disk_world_current(world, 2, first, 0));
    order.disk_id = 2;
    order.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE;
    order.host_id = first;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &order;
    assert_done(world_apply(world, &command));
}

static int end_received(struct world *world, const char *error)
{
    const Drover__DiskTask *task = disk_world_disk(world, 2)->task;
    Drover__DiskTaskEnd order = DROVER__DISK_TASK_END__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    order.disk_id = 2;
    order.host_id = task->host_id;
    order.incarnation = world_host(world, task->host_id)->incarnation;
    order.index = task->index;
    order.error = (char *)(uintptr_t)error;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_END;
    command.disk_task_end = &order;
    return world_apply(world, &command);
}

static void test_a_disk_counts_once_all_was_sent_to_it(void **state)
{
    struct world *world = *state;

    receive(world);
    assert_true(disk_is_unfilled(disk_world_disk(world, 2)));
    assert_done(end_received(world, ""));
    assert_false(disk_is_unfilled(disk_world_disk(world, 2)));
}

static void test_nothing_is_left_of_a_disk_that_was_sent_in_part(void **state)
{
    struct world *world = *state;

    receive(world);
    assert_done(end_received(world, "nothing more was sent to it"));
    assert_true(disk_world_disk(world, 2)->removing);
}

static void test_a_host_that_is_lost_takes_along_what_was_sent_to_it(void **state)
{
    struct world *world = *state;

    receive(world);
    assert_done(
        world_host_dead(world, disk_world_disk(world, 2)->task->host_id, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_true(disk_world_disk(world, 2)->removing);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_a_vm_waits_for_the_end_of_the_task),
        STATE_TEST(test_a_disk_counts_once_all_was_sent_to_it),
        STATE_TEST(test_nothing_is_left_of_a_disk_that_was_sent_in_part),
        STATE_TEST(test_a_host_that_is_lost_takes_along_what_was_sent_to_it),
        STATE_TEST(test_a_host_without_a_current_copy_is_not_given_the_disk),
        STATE_TEST(test_a_host_that_dies_ends_its_task),
        STATE_TEST(test_a_task_ends_with_the_run_of_its_agent),
        STATE_TEST(test_a_deleted_disk_has_no_task),
        STATE_TEST(test_the_device_is_there_for_the_task_and_goes_with_it),
        STATE_TEST(test_a_replica_that_was_detached_under_a_task_is_out_of_date_after_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
