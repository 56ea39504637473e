/* SPDX-License-Identifier: Apache-2.0 */
/* Holds and the lease: when a guest may run. */
#include <errno.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "tests/unit/support/unit.h"
#include "tests/unit/vmm/vm_fixture.h"
#include "vmm/vm_lease.h"
#include "vmm/vm_phase.h"

#define LEASE_MS 200

/* ---- the lease -----------------------------------------------------------------------
 */

static uint64_t in_ms(uint32_t ms)
{
    return clock_now_ns() + ms * NS_PER_MS;
}

static void test_a_guest_with_a_lease_to_come_never_enters(void **state)
{
    struct vm_fixture *f = vm_fixture_started(&(struct vm_config){.ha = true});
    assert_never_entered(f);
    assert_int_equal(vm_holds(f->vm), VM_HOLD_LEASE);
    assert_int_equal(vm_lease_set(f->vm, clock_now_ns() - 1), 0); /* over as it comes */
    assert_never_entered(f);
    assert_int_equal(vm_lease_set(f->vm, in_ms(TIMEOUT_MS)), 0);
    assert_int_equal(vm_holds(f->vm), 0); /* before the main loop runs: a status may be sent first */
    assert_comes(f, runs);
    vm_fixture_free(f);
}

static bool runs_or_is_over(struct vm_fixture *f)
{
    return runs(f) || clock_now_ns() >= vm_lease_deadline_ns(f->vm);
}

static void short_lease_try(struct vm_fixture *f)
{
    assert_int_equal(vm_lease_set(f->vm, in_ms(LEASE_MS)), 0);
    assert_comes(f, runs_or_is_over);
}

/* The guest runs by a lease that ends soon; returns when. On a busy machine a lease may end before
 * the guest has entered: then it gets another. */
static uint64_t short_lease_run(struct vm_fixture *f)
{
    short_lease_try(f);
    assert_soon(runs(f), short_lease_try(f));
    return vm_lease_deadline_ns(f->vm);
}

/* Nothing of it may hang on main, which may be stalled for long. */
static void test_the_lease_ends_on_time_though_main_stands(void **state)
{
    struct vm_fixture *f = vm_fixture_started(&(struct vm_config){.ha = true});
    uint64_t deadline_ns = short_lease_run(f);
    while (clock_now_ns() < deadline_ns) {
        (void)usleep(500);
    }
    assert_true(vm_lease_over(f->vm));
    assert_false(vm_io_allowed(f->vm));
    assert_false(vm_may_enter(f->vm));
    wait_for(f, vcpu_is_out); /* of an entry under way */
    unsigned entries = atomic_load(&f->entries);
    (void)usleep(20000);
    assert_int_equal(atomic_load(&f->entries), entries);
    assert_true((vm_holds(f->vm) & VM_HOLD_LEASE) != 0);
    vm_fixture_free(f);
}

/* A device asks before each submission, and is the only one that does. */
static void test_no_io_after_the_lease_though_nobody_has_noticed(void **state)
{
    struct vm_fixture *f = vm_fixture_started(&(struct vm_config){.ha = true});
    bool noticed = true;
    /* On a busy machine the vCPU may come too late to be in the guest when the lease ends. */
    for (unsigned tries = 0; noticed && tries < 50; tries++) {
        uint64_t deadline_ns = short_lease_run(f);
        assert_true(vm_io_allowed(f->vm) || clock_now_ns() >= deadline_ns);
        atomic_store(&f->in_guest, true);
        while (clock_now_ns() < deadline_ns) {
            (void)usleep(500);
        }
        assert_false(vm_io_allowed(f->vm));
        noticed = vm_holds(f->vm) != 0;
        atomic_store(&f->in_guest, false);
    }
    assert_false(noticed);
    vm_fixture_free(f);
}

static void test_an_earlier_deadline_is_ignored_but_for_zero(void **state)
{
    struct vm_fixture *f = vm_fixture_started(&(struct vm_config){.ha = true});
    uint64_t deadline_ns = in_ms(TIMEOUT_MS);
    assert_int_equal(vm_lease_set(f->vm, deadline_ns), 0);
    assert_int_equal(vm_lease_set(f->vm, deadline_ns - 1), 0);
    assert_true(vm_lease_deadline_ns(f->vm) == deadline_ns);
    assert_comes(f, runs);
    assert_int_equal(vm_lease_set(f->vm, 0), 0);
    assert_false(vm_may_enter(f->vm));
    assert_comes(f, stands);
    assert_enters_no_more(f);
    vm_fixture_free(f);
}

static void test_a_lease_for_a_vm_without_one_is_refused(void **state)
{
    struct vm_fixture *f = vm_fixture_running();
    assert_int_equal(vm_lease_set(f->vm, 0), DROVER_EWRONGSTATE);
    main_settles(f);
    assert_true(runs(f) && vm_io_allowed(f->vm));
    vm_fixture_free(f);
}

/* ---- holds ---------------------------------------------------------------------------
 */

static void test_a_lease_that_comes_back_undoes_no_other_hold(void **state)
{
    static const enum vm_hold holds[] = {VM_HOLD_OPERATOR, VM_HOLD_HANDOVER,
                                         VM_HOLD_PANIC, VM_HOLD_SNAPSHOT,
                                         VM_HOLD_SHUTDOWN};
    for (unsigned i = 0; i < sizeof(holds) / sizeof(holds[0]); i++) {
        struct vm_fixture *f = vm_fixture_started(&(struct vm_config){.ha = true});
        assert_int_equal(vm_lease_set(f->vm, in_ms(TIMEOUT_MS)), 0);
        assert_comes(f, runs);
        assert_int_equal(vm_hold_set(f->vm, holds[i], NULL, NULL), 0);
        assert_int_equal(vm_lease_set(f->vm, 0), 0);
        assert_comes(f, stands);
        assert_int_equal(vm_lease_set(f->vm, in_ms(TIMEOUT_MS)), 0);
        assert_enters_no_more(f);
        assert_int_equal(vm_holds(f->vm), holds[i]);
        vm_fixture_free(f);
    }
}

static void test_a_vm_that_has_ended_never_runs_again(void **state)
{
    struct vm_fixture *f = vm_fixture_running();
    vm_end(f->vm, false, "over");
    assert_comes(f, stands);
    vm_hold_clear(f->vm, VM_HOLD_SHUTDOWN);
    vm_request_reset(f->vm);
    assert_comes(f, was_reset);
    assert_enters_no_more(f);
    vm_end(f->vm, true, "once more");
    assert_string_equal(f->vm->end.reason, "over");
    vm_fixture_free(f);
}

static void test_quiet_is_told_when_io_is_drained_and_not_before(void **state)
{
    struct vm_fixture *f = vm_fixture_running();
    f->held_up = true;
    assert_int_equal(vm_hold_set(f->vm, VM_HOLD_OPERATOR, on_quiet, f), 0);
    main_settles(f);
    assert_int_equal(f->quiet_count, 0);
    assert_false(vm_quiet(f->vm));
    assert_false(f->io_runs);
    f->held_up = false;
    assert_comes(f, stands);
    main_settles(f);
    assert_int_equal(f->quiet_count, 1);
    assert_false(f->quiet_was_half);
    vm_fixture_free(f);
}

static void test_a_hold_that_is_refused_holds_nothing(void **state)
{
    struct vm_fixture *f = vm_fixture_running();
    f->held_up = true; /* nobody is told meanwhile */
    for (unsigned i = 0; i < VM_QUIET_WAITERS_MAX; i++) {
        assert_int_equal(vm_hold_set(f->vm, VM_HOLD_OPERATOR, on_quiet, f), 0);
    }
    assert_int_equal(vm_hold_set(f->vm, VM_HOLD_HANDOVER, on_quiet, f), -EBUSY);
    assert_int_equal(vm_holds(f->vm), VM_HOLD_OPERATOR);
    f->held_up = false;
    assert_comes(f, stands);
    main_settles(f);
    assert_int_equal(f->quiet_count, VM_QUIET_WAITERS_MAX);
    vm_fixture_free(f);
}

static void test_who_is_forgotten_is_not_told(void **state)
{
    struct vm_fixture *f = vm_fixture_running();
    f->held_up = true;
    assert_int_equal(vm_hold_set(f->vm, VM_HOLD_OPERATOR, on_quiet, f), 0);
    assert_true(vm_hold_forget(f->vm, f));
    assert_false(vm_hold_forget(f->vm, f));
    f->held_up = false;
    assert_comes(f, stands);
    main_settles(f);
    assert_int_equal(f->quiet_count, 0);
    vm_fixture_free(f);
}

static void test_a_guest_that_has_arrived_runs_before_main_hears_of_it(void **state)
{
    struct vm_fixture *f = vm_fixture_started(&(struct vm_config){.incoming = true});
    assert_never_entered(f);
    vm_go_expected(f->vm);
    vm_hold_clear(f->vm, VM_HOLD_INCOMING);
    wait_for(f, has_entered); /* main stands */
    assert_comes(f, runs);
    vm_fixture_free(f);
}

static void test_a_guest_that_has_arrived_without_a_lease_does_not_run(void **state)
{
    struct vm_fixture *f =
        vm_fixture_started(&(struct vm_config){.incoming = true, .ha = true});
    vm_go_expected(f->vm);
    vm_hold_clear(f->vm, VM_HOLD_INCOMING);
    assert_never_entered(f);
    vm_fixture_free(f);
}

static void test_a_guest_that_has_arrived_paused_does_not_run(void **state)
{
    struct vm_fixture *f =
        vm_fixture_started(&(struct vm_config){.incoming = true, .paused = true});
    vm_go_expected(f->vm);
    vm_hold_clear(f->vm, VM_HOLD_INCOMING);
    assert_never_entered(f);
    vm_hold_clear(f->vm, VM_HOLD_OPERATOR);
    assert_comes(f, runs);
    vm_fixture_free(f);
}

static void test_a_hold_that_comes_as_main_lets_go_counts(void **state)
{
    struct vm_fixture *f = vm_fixture_make(&(struct vm_config){0});
    f->paused_between = true;
    vm_hold_clear(f->vm, VM_HOLD_START);
    assert_never_entered(f);
    vm_fixture_free(f);
}

static bool io_cached(struct device *device)
{
    return true;
}

static void test_a_withdrawn_stop_does_not_wait_for_a_write_cache(void **state)
{
    struct vm_fixture *f = vm_fixture_running();
    struct device_ops ops = *f->device.ops;
    ops.io_cached = io_cached;
    f->device.ops = &ops;
    f->held_up = true;
    assert_int_equal(vm_hold_set(f->vm, VM_HOLD_KEEP, on_quiet, f), 0);
    wait_for(f, vcpu_is_out);
    main_settles(f);
    assert_false(f->io_runs || vm_quiet(f->vm));
    assert_true(vm_hold_forget(f->vm, f));
    vm_hold_clear(f->vm, VM_HOLD_KEEP);
    assert_comes(f, runs);
    assert_int_equal(f->quiet_count, 0);
    vm_fixture_free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_guest_with_a_lease_to_come_never_enters),
        cmocka_unit_test(test_the_lease_ends_on_time_though_main_stands),
        cmocka_unit_test(test_no_io_after_the_lease_though_nobody_has_noticed),
        cmocka_unit_test(test_an_earlier_deadline_is_ignored_but_for_zero),
        cmocka_unit_test(test_a_lease_for_a_vm_without_one_is_refused),
        cmocka_unit_test(test_a_lease_that_comes_back_undoes_no_other_hold),
        cmocka_unit_test(test_a_vm_that_has_ended_never_runs_again),
        cmocka_unit_test(test_quiet_is_told_when_io_is_drained_and_not_before),
        cmocka_unit_test(test_a_hold_that_is_refused_holds_nothing),
        cmocka_unit_test(test_a_withdrawn_stop_does_not_wait_for_a_write_cache),
        cmocka_unit_test(test_who_is_forgotten_is_not_told),
        cmocka_unit_test(test_a_guest_that_has_arrived_runs_before_main_hears_of_it),
        cmocka_unit_test(test_a_guest_that_has_arrived_without_a_lease_does_not_run),
        cmocka_unit_test(test_a_guest_that_has_arrived_paused_does_not_run),
        cmocka_unit_test(test_a_hold_that_comes_as_main_lets_go_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
