/* SPDX-License-Identifier: Apache-2.0 */
/* What a VM's record remembers of hosts that could not start or receive it. */
#include <string.h>

#include "consensus/events/reason.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#include "consensus/placement/placement.h"

#define NO_BRIDGE "bridge br1 is not there on host 'host1'"

/* The owner could not start it; its current run says so. */
static int unable(struct world *world, uint64_t vm_id, const char *reason)
{
    const Drover__VmRecord *vm = world_vm(world, vm_id);
    Drover__VmStopped stopped = DROVER__VM_STOPPED__INIT;
    stopped.vm_id = vm_id;
    stopped.epoch = vm->epoch;
    stopped.host_id = vm->owner_host_id;
    stopped.incarnation = world_host(world, vm->owner_host_id)->incarnation;
    stopped.reason = (char *)(uintptr_t)reason;
    stopped.unable = true;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_STOPPED;
    command.vm_stopped = &stopped;
    return world_apply(world, &command);
}

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static uint64_t next_host(const struct world *world, uint64_t vm_id)
{
    const struct placement_view view = {.usable = any_host};
    const Drover__VmRecord *vm = world_vm(world, vm_id);
    return placement_choose(world->state, &view, vm, vm->owner_host_id, NULL);
}

/* Three hosts, and VM 1, which host 1 is to start. */
static struct world *given(void **state)
{
    struct world *world = *state;
    world_hosts(world, 3);
    assert_done(world_vm_create(world, "a", "/srv/a", true));
    assert_done(world_assign(world, 1, 1));
    return world;
}

static void test_host_that_could_not_start_it_gives_it_up_for_the_next(void **state)
{
    struct world *world = given(state);
    assert_done(unable(world, 1, NO_BRIDGE));
    const Drover__VmRecord *vm = world_vm(world, 1);
    assert_int_equal(vm->owner_host_id, 0);
    assert_int_equal(vm->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    assert_int_equal(vm->n_failures, 1);
    assert_int_equal(vm->failures[0]->host_id, 1);
    assert_string_equal(vm->failures[0]->reason, NO_BRIDGE);
    assert_string_equal(vm->last_error, NO_BRIDGE);
    assert_non_null(strstr(world_event_text(world, "vm.unable"), NO_BRIDGE));
    assert_int_equal(next_host(world, 1), 2);
    /* It had given its right up: its word counts no more. */
    assert_refused(world_started(world, 1, 1, 1), DROVER_ESTALEEPOCH);
}

static void test_all_are_tried_before_one_is_tried_again(void **state)
{
    struct world *world = given(state);
    for (uint64_t round = 1; round <= 3; round++) {
        for (uint64_t host = 1; host <= 3; host++) {
            if (world_vm(world, 1)->owner_host_id == 0) {
                assert_int_equal(next_host(world, 1), host);
                assert_done(world_assign(world, 1, host));
            }
            assert_done(unable(world, 1, "no kernel"));
        }
    }
    assert_int_equal(world_vm(world, 1)->n_failures, 3);
    assert_int_equal(placement_failures(world_vm(world, 1), 2), 3);
    /* Rounds that change nothing do not push other events out. */
    assert_int_equal(world_event_count(world, "vm.unable"), 3);
    assert_int_equal(world_event_count(world, "vm.assigned"), 3);
    assert_non_null(strstr(REASON_TEXT(world_vm(world, 1), last_error), "host 'host3': no kernel"));
}

static void test_it_is_forgotten_when_something_may_have_changed(void **state)
{
    struct world *world = given(state);
    assert_done(unable(world, 1, "a"));
    assert_done(world_assign(world, 1, 2));
    assert_done(unable(world, 1, "b"));
    assert_done(world_host_up(world, 1, "boot1", "run9"));
    assert_int_equal(placement_failures(world_vm(world, 1), 1), 0);
    assert_int_equal(placement_failures(world_vm(world, 1), 2), 1);
    /* Who runs it can. */
    assert_done(world_assign(world, 1, 2));
    assert_done(world_started(world, 1, world_vm(world, 1)->epoch, 2));
    assert_int_equal(world_vm(world, 1)->n_failures, 0);
    assert_string_equal(world_vm(world, 1)->last_error, "");
}

static void test_asked_for_again_it_is_tried_anew(void **state)
{
    struct world *world = given(state);
    assert_done(unable(world, 1, "a"));
    assert_done(world_wanted(world, 1, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_int_equal(world_vm(world, 1)->n_failures, 0);
    assert_string_equal(world_vm(world, 1)->last_error, "");
}

static void test_target_that_could_not_take_it_is_remembered(void **state)
{
    struct world *world = *state;
    world_hosts(world, 3);
    uint64_t vm = world_running_vm(world, "a", 1, true);
    assert_int_equal(next_host(world, vm), 2);
    assert_done(world_begin(world, vm, 2));
    Drover__MigrationAbort abort = DROVER__MIGRATION_ABORT__INIT;
    abort.vm_id = vm;
    abort.next_epoch = world_vm(world, vm)->migration->next_epoch;
    abort.host_id = 2;
    abort.incarnation = world_host(world, 2)->incarnation;
    abort.by = DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET;
    abort.reason = (char *)(uintptr_t)"disk /srv/a: no such file";
    abort.unable = true;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_ABORT;
    command.migration_abort = &abort;
    assert_done(world_apply(world, &command));
    assert_int_equal(world_vm(world, vm)->owner_host_id, 1); /* which runs it all the time */
    assert_string_equal(REASON_TEXT(world_vm(world, vm)->failures[0], reason),
                        "host 'host2': disk /srv/a: no such file");
    assert_int_equal(next_host(world, vm), 3);
    assert_string_equal(world_vm(world, vm)->last_error, "");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_host_that_could_not_start_it_gives_it_up_for_the_next),
        TEST(test_all_are_tried_before_one_is_tried_again),
        TEST(test_it_is_forgotten_when_something_may_have_changed),
        TEST(test_asked_for_again_it_is_tried_anew),
        TEST(test_target_that_could_not_take_it_is_remembered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
