/* SPDX-License-Identifier: Apache-2.0 */
/* The self-test's plan and commands, with simulated hosts: each run must end with the right result and leave nothing. */
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "consensus/state/cluster/selftest.h"
#include "consensus/state/record.h"
#include "node-agent/decide/cluster/selftest_plan.h"
#include "tests/unit/support/disk_world.h"

#define TURNS_MAX 400u
#define LATE_MS   600000u

/* How the hosts behave. */
struct hosts {
    uint64_t offline_id;   /* does not respond */
    uint64_t panicking_id; /* its guest does not boot */
    uint64_t refusing_id;  /* migrations to it fail */
    uint64_t resetting_id; /* the guest reboots when it arrives there */
    uint64_t waited_ms;
};

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const Drover__ClusterState *record_of(const struct world *world)
{
    return cluster_state_view(world->state);
}

static const Drover__Selftest *test_of(const struct world *world)
{
    return record_of(world)->selftest;
}

static int begin(struct world *world)
{
    Drover__SelftestBegin order = DROVER__SELFTEST_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_SELFTEST_BEGIN;
    command.selftest_begin = &order;
    return world_apply(world, &command);
}

static int cancel(struct world *world, const char *reason)
{
    Drover__SelftestCancel order = DROVER__SELFTEST_CANCEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.reason = text_of(reason);
    command.what_case = DROVER__COMMAND__WHAT_SELFTEST_CANCEL;
    command.selftest_cancel = &order;
    return world_apply(world, &command);
}

static int step(struct world *world, Drover__SelftestStep order)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    order.step_index = order.step_index != 0 ? order.step_index : test_of(world)->step_index;
    command.what_case = DROVER__COMMAND__WHAT_SELFTEST_STEP;
    command.selftest_step = &order;
    return world_apply(world, &command);
}

static bool is_reachable(const void *owner, uint64_t host_id)
{
    return host_id != ((const struct hosts *)owner)->offline_id;
}

/* The plan has no memory, so each call is also that of a new leader. */
static bool lead(struct world *world, const struct hosts *hosts)
{
    const struct selftest_view view = {
        .state = world->state, .waited_ms = hosts->waited_ms, .reachable = is_reachable, .owner = hosts};
    Drover__SelftestStep order = DROVER__SELFTEST_STEP__INIT;
    struct error reason = {0};
    enum selftest_move move = selftest_plan_next(&view, &reason);
    order.problem = reason.text;
    order.untested = move == SELFTEST_MOVE_UNTESTED;
    if (move != SELFTEST_MOVE_WAIT) {
        assert_done(move == SELFTEST_MOVE_CANCEL ? cancel(world, reason.text) : step(world, order));
    }
    return move != SELFTEST_MOVE_WAIT;
}

static bool serve_disk(struct world *world, const struct hosts *hosts)
{
    for (size_t i = 0; i < record_of(world)->n_disks; i++) {
        const Drover__DiskRecord *disk = record_of(world)->disks[i];
        for (size_t k = 0; k < disk->n_copies; k++) {
            const Drover__DiskCopy *copy = disk->copies[k];
            if (copy->host_id != hosts->offline_id &&
                (copy->state == REMOVING || (copy->state == MAKING && !copy->made))) {
                assert_done(
                    (copy->state == REMOVING ? disk_world_gone : disk_world_made)(world, disk->disk_id, copy->host_id));
                return true;
            }
        }
        if (disk->n_copies == 2 && disk->copies[0]->state == MAKING && disk->copies[0]->made && disk->copies[1]->made) {
            assert_done(disk_world_current(world, disk->disk_id, disk->copies[0]->host_id, 0));
            return true;
        }
    }
    return false;
}

static bool serve_vm(struct world *world, const struct hosts *hosts)
{
    const Drover__VmRecord *vm = cluster_state_vm(world->state, test_of(world)->vm_id);
    if (vm == NULL || vm->owner_host_id == 0 || vm->owner_host_id == hosts->offline_id) {
        return false;
    }
    const Drover__Migration *migration = vm->migration;
    if (migration != NULL && (migration->cancel_wanted || migration->target_host_id == hosts->refusing_id)) {
        assert_done(world_abort(world, vm->vm_id, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE));
    } else if (migration != NULL) {
        assert_done((migration->uri[0] == '\0' ? world_ready : world_migrated)(world, vm->vm_id));
    } else if (vm->wanted == DROVER__VM_WANTED__VM_WANTED_KILLED) {
        assert_done(world_stopped(world, vm->vm_id, vm->epoch, vm->owner_host_id, false));
    } else if (vm->started_epoch != vm->epoch) {
        assert_done(world_started(world, vm->vm_id, vm->epoch, vm->owner_host_id));
    } else {
        return false;
    }
    return true;
}

static bool report(struct world *world, const struct hosts *hosts)
{
    Drover__SelftestStep order = DROVER__SELFTEST_STEP__INIT;
    Drover__DiskCreate disk = DROVER__DISK_CREATE__INIT;
    uint64_t host_id = selftest_acting_host(test_of(world));
    Drover__SelftestPhase phase = test_of(world)->phase;
    char uid[17];
    if (host_id == 0 || host_id == hosts->offline_id) {
        return false;
    }
    (void)snprintf(uid, sizeof(uid), "%016llx", (unsigned long long)world->index);
    disk.uid = uid;
    disk.secret = text_of("0123456789abcdef0123456789abcdef");
    order.disk = &disk;
    order.kernel = text_of("6.1.0");
    order.boot_id = text_of(phase == SELFTEST_PHASE(VERIFY) && host_id == hosts->resetting_id ? "second" : "first");
    order.problem = text_of(phase == SELFTEST_PHASE(BOOT) && host_id == hosts->panicking_id ? "Kernel panic" : "");
    assert_done(step(world, order));
    return true;
}

/* One command of the leader or of a host; false if nobody has anything to do. */
static bool turn(struct world *world, const struct hosts *hosts)
{
    return lead(world, hosts) || serve_disk(world, hosts) || serve_vm(world, hosts) || report(world, hosts);
}

static void settle(struct world *world, struct hosts hosts)
{
    for (unsigned i = 0; turn(world, &hosts); i++) {
        assert_true(i < TURNS_MAX);
    }
}

static void run_until(struct world *world, Drover__SelftestPhase phase)
{
    while (test_of(world)->phase != phase) {
        assert_true(turn(world, &(struct hosts){0}));
    }
}

/* "b1+ m12- d00s": kind, hosts and result (passed, failed, skipped, untested) of each check. */
static void assert_checks(const struct world *world, enum selftest_state state, const char *expected)
{
    char text[256] = "";
    size_t used = 0;
    for (size_t i = 0; i < test_of(world)->n_checks; i++) {
        const Drover__SelftestCheck *check = test_of(world)->checks[i];
        unsigned hosts = (unsigned)(check->kind == SELFTEST_KIND(BOOT) ? check->host_id
                                                                       : 10 * check->host_id + check->target_host_id);
        used += (size_t)snprintf(text + used, sizeof(text) - used, "%s%c%u%c", i > 0 ? " " : "", "bmd"[check->kind],
                                 hosts, "?+-su"[check->result]);
        assert_true((check->result == SELFTEST_RESULT(PASSED)) == (check->reason[0] == '\0'));
    }
    assert_string_equal(text, expected);
    assert_int_equal(selftest_state(test_of(world)), state);
}

static void assert_clean(const struct world *world, size_t user_vms)
{
    assert_false(test_of(world)->running);
    assert_int_equal(record_of(world)->n_vms, user_vms);
    assert_int_equal(record_of(world)->n_disks, 0);
    assert_int_equal(record_of(world)->n_bin, 0);
    for (size_t i = 0; i < record_of(world)->n_events; i++) {
        assert_true(record_of(world)->events[i]->vm_id <= user_vms);
    }
}

static void run(struct world *world, struct hosts hosts)
{
    assert_done(begin(world));
    settle(world, hosts);
}

static void add_hosts(struct world *world, unsigned count)
{
    world_hosts(world, count);
    for (unsigned host_id = 1; host_id <= count; host_id++) {
        assert_done(disk_world_storage(world, host_id, 100 * GIB, ""));
    }
}

/* The state's own record is changed: no command of the fixture sets these. */
static Drover__HostRecord *edit_host(struct world *world, uint64_t host_id)
{
    return (Drover__HostRecord *)(uintptr_t)world_host(world, host_id);
}

static void test_three_hosts_pass_and_nothing_is_left(void **state)
{
    struct world *world = *state;
    add_hosts(world, 3);
    world_running_vm(world, "web", 1, true);
    assert_true(selftest_host_unverified(test_of(world), world_host(world, 1)));
    run(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_PASSED, "b1+ b2+ b3+ m31+ m12+ m23+ d12+ d21+");
    assert_clean(world, 1);
    assert_int_equal(test_of(world)->cpus, 4);
    assert_int_equal(record_of(world)->next_vm_id, 6); /* one VM for the whole ring, one for both disk checks */
    assert_false(selftest_host_unverified(test_of(world), world_host(world, 1)));
    assert_done(world_token(world, "fourth", world->now_unix_ms + 1000));
    assert_done(world_host_add(world, "fourth", "n4", "10.0.0.4:7400"));
    assert_true(selftest_host_unverified(test_of(world), world_host(world, 4)));
}

static void test_checks_that_do_not_apply_are_skipped(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    run(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_PASSED, "b1+ b2+ m21+ m12+ d0s");
    edit_host(world, 2)->witness = true;
    run(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_PASSED, "b1+ b2s m0s d0s");
    assert_clean(world, 0);
}

static void test_an_unused_builtin_pool_is_not_created(void **state)
{
    struct world *world = *state;
    add_hosts(world, 2);
    (void)shared_world_pool(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    run(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_PASSED, "b1+ b2+ m21+ m12+ d12+ d21+");
    Drover__HostStorage *storage = edit_host(world, 2)->storage;
    record_clear_string(&storage->devices[--storage->n_devices]);
    run(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_PASSED, "b1+ b2+ m21+ m12+ d0s");
}

static void test_each_cpu_vendor_has_its_own_ring(void **state)
{
    struct world *world = *state;
    uint8_t features[4] = {0};
    add_hosts(world, 3);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        Drover__Processor processor = DROVER__PROCESSOR__INIT;
        processor.vendor = text_of(host_id == 2 ? "AuthenticAMD" : "GenuineIntel");
        processor.level = 3;
        processor.features = (ProtobufCBinaryData){.len = sizeof(features), .data = features};
        edit_host(world, host_id)->processor = record_copy(&processor);
    }
    run(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_PASSED, "b1+ b2+ b3+ m31+ m12s m13+ m23s d13+ d31+");
}

static void test_drained_full_and_offline_hosts_make_the_run_incomplete(void **state)
{
    struct world *world = *state;
    add_hosts(world, 5);
    assert_done(world_host_drain(world, 1, true));
    edit_host(world, 2)->memory_bytes = 255 * MIB;
    run(world, (struct hosts){.offline_id = 3});
    assert_checks(world, SELFTEST_STATE_INCOMPLETE, "b1u b2u b3u b4+ b5+ m54+ m45+ d45+ d54+");
    assert_true(selftest_host_unverified(test_of(world), world_host(world, 4)));
    assert_clean(world, 0);
}

static void test_a_failure_does_not_stop_the_other_checks(void **state)
{
    struct world *world = *state;
    add_hosts(world, 3);
    run(world, (struct hosts){0});
    run(world, (struct hosts){.panicking_id = 1});
    assert_checks(world, SELFTEST_STATE_FAILED, "b1- b2+ b3+ m32+ m23+ d23+ d32+");
    assert_true(selftest_host_unverified(test_of(world), world_host(world, 1)));
    run(world, (struct hosts){.refusing_id = 2});
    assert_checks(world, SELFTEST_STATE_FAILED, "b1+ b2+ b3+ m31+ m12- m23+ d12- d21+");
    assert_string_equal(test_of(world)->checks[4]->failure->kind, "migration.aborted");
    run(world, (struct hosts){.resetting_id = 3});
    assert_checks(world, SELFTEST_STATE_FAILED, "b1+ b2+ b3+ m31+ m12+ m23- d12+ d21+");
    assert_clean(world, 0);
}

/* Runs again and again, each time one command further before `fault`. */
static void interrupt_everywhere(struct world *world, void (*fault)(struct world *world))
{
    add_hosts(world, 2);
    for (unsigned turns = 0;; turns++) {
        assert_done(begin(world));
        for (unsigned i = 0; i < turns; i++) {
            assert_true(turn(world, &(struct hosts){0}));
        }
        if (!test_of(world)->running) {
            assert_true(turns > 40);
            return;
        }
        fault(world);
        settle(world, (struct hosts){0});
        assert_clean(world, 0);
    }
}

static void press_ctrl_c(struct world *world)
{
    bool pending = selftest_current(test_of(world)) != NULL;
    assert_done(cancel(world, ""));
    settle(world, (struct hosts){0});
    assert_int_equal(selftest_state(test_of(world)), pending ? SELFTEST_STATE_CANCELLED : SELFTEST_STATE_PASSED);
}

static void test_a_cancel_at_any_point_leaves_nothing(void **state)
{
    interrupt_everywhere(*state, press_ctrl_c);
}

static void lose_host(struct world *world)
{
    settle(world, (struct hosts){.offline_id = 2});
    settle(world, (struct hosts){.offline_id = 2, .waited_ms = LATE_MS});
    assert_false(test_of(world)->running);
    if (test_of(world)->vm_id != 0) {
        assert_int_not_equal(selftest_state(test_of(world)), SELFTEST_STATE_PASSED);
        assert_refused(begin(world), DROVER_EINUSE);
    }
}

static void test_a_host_that_crashes_at_any_point_leaves_nothing_once_it_is_back(void **state)
{
    interrupt_everywhere(*state, lose_host);
}

static void test_a_silent_host_times_out_and_its_late_report_is_refused(void **state)
{
    struct world *world = *state;
    Drover__SelftestStep late = DROVER__SELFTEST_STEP__INIT;
    add_hosts(world, 2);
    assert_done(begin(world));
    assert_refused(begin(world), DROVER_EINUSE);
    run_until(world, SELFTEST_PHASE(BOOT));
    late.step_index = test_of(world)->step_index;
    assert_false(lead(world, &(struct hosts){.waited_ms = UINT64_C(2) * selftest_limit_ms(record_of(world))}));
    assert_true(lead(world, &(struct hosts){.waited_ms = LATE_MS}));
    assert_refused(step(world, late), DROVER_ECONFLICT);
    settle(world, (struct hosts){0});
    assert_checks(world, SELFTEST_STATE_FAILED, "b1- b2+ m0u d0u");
}

static void test_a_failover_cancels_the_run(void **state)
{
    struct world *world = *state;
    add_hosts(world, 3);
    world_running_vm(world, "web", 3, true);
    assert_done(begin(world));
    run_until(world, SELFTEST_PHASE(BOOT));
    assert_done(world_host_dead(world, 3, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    settle(world, (struct hosts){.offline_id = 3});
    assert_checks(world, SELFTEST_STATE_CANCELLED, "b1u b2u b3u");
    assert_clean(world, 1);
}

static void test_the_test_vm_is_kept_apart_from_users(void **state)
{
    struct world *world = *state;
    char name[32];
    add_hosts(world, 2);
    assert_done(begin(world));
    run_until(world, SELFTEST_PHASE(PREPARE));
    (void)snprintf(name, sizeof(name), "selftest-%llu", (unsigned long long)world->index + 2);
    assert_done(world_vm_create(world, name, "/dev/vdb", false));
    run_until(world, SELFTEST_PHASE(START));
    const Drover__VmRecord *vm = world_vm(world, test_of(world)->vm_id);
    assert_string_not_equal(vm->spec->name, name);
    assert_true(vm->spec->no_backup && vm->spec->no_snapshots && vm->spec->no_standby && !vm->spec->ha);
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    update.vm_id = vm->vm_id;
    update.spec = vm->spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_refused(world_apply(world, &command), DROVER_EINUSE);
    assert_refused(world_vm_delete(world, test_of(world)->vm_id), DROVER_EINUSE);
    settle(world, (struct hosts){0});
    assert_clean(world, 1);
    assert_string_equal(world_vm(world, 1)->spec->name, name);
}

static void test_a_cluster_with_an_older_release_refuses(void **state)
{
    struct world *world = *state;
    world->level = SELFTEST_LEVEL - 1;
    world_hosts(world, 2);
    assert_refused(begin(world), DROVER_EWRONGSTATE);
}

#define STATE_TEST(test) cmocka_unit_test_setup_teardown(test, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_three_hosts_pass_and_nothing_is_left),
        STATE_TEST(test_checks_that_do_not_apply_are_skipped),
        STATE_TEST(test_an_unused_builtin_pool_is_not_created),
        STATE_TEST(test_each_cpu_vendor_has_its_own_ring),
        STATE_TEST(test_drained_full_and_offline_hosts_make_the_run_incomplete),
        STATE_TEST(test_a_failure_does_not_stop_the_other_checks),
        STATE_TEST(test_a_cancel_at_any_point_leaves_nothing),
        STATE_TEST(test_a_host_that_crashes_at_any_point_leaves_nothing_once_it_is_back),
        STATE_TEST(test_a_silent_host_times_out_and_its_late_report_is_refused),
        STATE_TEST(test_a_failover_cancels_the_run),
        STATE_TEST(test_the_test_vm_is_kept_apart_from_users),
        STATE_TEST(test_a_cluster_with_an_older_release_refuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
