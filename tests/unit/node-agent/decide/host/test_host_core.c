/* SPDX-License-Identifier: Apache-2.0 */
/* When a host acts at all, and what it does about the VMs that it owns: the rules at the
 * top of node-agent/decide/host/host_core.h, each by a test that names it. Moves:
 * test_host_migration.c. */
#include "node-agent/decide/host/host_core.h"

#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/record.h"
#include "proto/machine.h"
#include "tests/unit/node-agent/decide/host/host_fixture.h"
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

#include <stdlib.h>
#include <string.h>

/* ---- nothing before the cluster knows, a lease is held and applied, and the scan is
 * done */

static void test_reports_up_before_anything_else(void **state)
{
    struct host_fixture *f = *state;
    host_fixture_new_run(f, "run2");
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    host_core_scan_done(f->core, f->now_ms);
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_HOST_UP);
    assert_int_equal(f->requests, 0);
    assert_int_equal(f->starts, 0);
}

static void test_starts_nothing_without_a_lease(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    host_core_scan_done(f->core, f->now_ms);
    for (unsigned i = 0; i < 50; i++) {
        f->now_ms += 200;
        tick(f);
    }
    assert_true(f->requests >= 9);
    assert_int_equal(f->starts, 0);
    renew(f, f->cluster.index);
    assert_int_equal(f->starts, 1);
}

static void
test_starts_nothing_before_the_log_is_applied_as_far_as_the_lease_says(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    host_core_scan_done(f->core, f->now_ms);
    tick(f);
    renew(f, f->cluster.index + 1);
    assert_int_equal(f->starts, 0);
    assert_int_equal(host_core_lease_deadline_ms(f->core), 0);
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_PAUSED);
    tick(f);
    assert_int_equal(f->starts, 1);
}

static void test_starts_nothing_before_the_scan_is_done(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    tick(f);
    renew(f, f->cluster.index);
    assert_int_equal(f->starts, 0);
    host_core_scan_done(f->core, f->now_ms);
    tick(f);
    assert_int_equal(f->starts, 1);
}

static void test_deadline_counts_from_sending(void **state)
{
    struct host_fixture *f = *state;
    host_core_scan_done(f->core, f->now_ms);
    tick(f);
    uint64_t sent_ms = f->now_ms;
    f->now_ms += 700;
    Drover__LeaseReply reply = DROVER__LEASE_REPLY__INIT;
    reply.sequence = f->sequence;
    reply.granted = true;
    host_core_lease_reply(f->core, &reply, f->now_ms);
    tick(f);
    assert_int_equal(host_core_lease_deadline_ms(f->core), sent_ms + 4950);
    assert_int_equal(f->deadline_ns, (sent_ms + 4950) * NS_PER_MS);
}

static void test_lease_that_is_nearly_over_is_not_used(void **state)
{
    struct host_fixture *f = *state;
    host_core_scan_done(f->core, f->now_ms);
    tick(f);
    Drover__LeaseReply reply = DROVER__LEASE_REPLY__INIT;
    reply.sequence = f->sequence;
    reply.granted = true;
    f->now_ms += 3800;
    host_core_lease_reply(f->core, &reply, f->now_ms);
    tick(f);
    assert_int_equal(host_core_lease_deadline_ms(f->core), 0);
}

static void test_answer_to_an_earlier_run_is_ignored(void **state)
{
    struct host_fixture *f = *state;
    tick(f);
    uint64_t old = f->sequence;
    host_fixture_new_run(f, "run2");
    small_cluster_up(&f->cluster, HOST_SELF, "boot", "run2", 2000);
    host_core_scan_done(f->core, f->now_ms);
    tick(f);
    assert_int_not_equal(f->sequence, old);
    Drover__LeaseReply reply = DROVER__LEASE_REPLY__INIT;
    reply.sequence = old;
    reply.granted = true;
    host_core_lease_reply(f->core, &reply, f->now_ms);
    tick(f);
    assert_int_equal(host_core_lease_deadline_ms(f->core), 0);
}

/* ---- whose VMs ---- */

static void test_vmm_of_another_epoch_is_quit_and_not_extended(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, 2);
    says(f, vm, 7, DROVER__VM_RUN_STATE__VM_RUN_FROZEN);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT,
                  0); /* not before it is settled */
    settle(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 1);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_LEASE, 0);
}

static void test_own_vmm_is_adopted_and_extended_with_each_lease(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    settle(f);
    assert_int_equal(f->starts, 0);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_LEASE, 1);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STARTED);
    uint64_t first_ns = f->lease_ns;
    renew(f, f->cluster.index);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_LEASE, 2);
    assert_true(f->lease_ns > first_ns);
}

static void test_new_epoch_waits_until_the_old_vmm_is_gone(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    says(f, vm, 9, DROVER__VM_RUN_STATE__VM_RUN_FROZEN);
    settle(f);
    assert_int_equal(f->starts, 0);
    host_core_vmm_gone(f->core, vm, 9, "stopped", false, f->now_ms);
    tick(f);
    assert_int_equal(f->starts, 1);
    assert_int_equal(f->started_epoch, 1);
}

static void test_epoch_that_was_given_up_is_never_started_again(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    settle(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    /* Its fate is unknown, and the VM is wanted again: the statement may yet be
     * committed. */
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    proposal_ends(f, DROVER_ENOLEADER);
    assert_int_equal(f->starts, 0);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
}

static void test_crashed_vm_starts_again_here_after_a_delay(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    host_core_vmm_gone(f->core, vm, 1, "killed by signal 9", false, f->now_ms);
    tick(f);
    assert_int_equal(f->starts, 1);
    f->now_ms += 1000;
    tick(f);
    assert_int_equal(f->starts, 2);
    assert_int_equal(f->started_epoch, 1);
}

/* As the owner states it. */
static void say_problem(struct host_fixture *f, uint64_t vm_id, const char *text)
{
    Drover__VmProblem problem = DROVER__VM_PROBLEM__INIT;
    problem.vm_id = vm_id;
    problem.epoch = 1;
    problem.host_id = HOST_SELF;
    problem.incarnation = (char *)(uintptr_t) "run1";
    problem.text = (char *)(uintptr_t)text;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_PROBLEM;
    command.vm_problem = &problem;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static void test_each_of_two_like_crashes_has_its_event(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    const Drover__ClusterState *view = cluster_state_view(f->cluster.state);
    for (unsigned crash = 1; crash <= 2; crash++) {
        host_core_vmm_gone(f->core, vm, 1, "killed by signal 9", false, f->now_ms);
        tick(f);
        assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_PROBLEM);
        say_problem(f, vm, "killed by signal 9");
        proposal_ends(f, 0);
        assert_string_equal(view->events[view->n_events - 1]->kind, "vm.problem");
        renew(f, f->cluster.index);
        renew(f, f->cluster.index);
        assert_int_equal(f->starts, 1 + crash);
        says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
        tick(f);
        assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STARTED);
        small_cluster_started(&f->cluster, vm);
        proposal_ends(f, 0);
        assert_string_equal(view->events[view->n_events - 1]->kind, "vm.started");
    }
}

static void test_vmm_of_a_vm_that_has_given_up_ha_still_gets_its_leases(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    Drover__VmSpec spec = *cluster_state_vm(f->cluster.state, vm)->spec;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    spec.ha = false;
    update.vm_id = vm;
    update.spec = &spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    status.vm_id = vm;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.lease_deadline_ns = f->lease_ns;
    host_core_vmm_status(f->core, &status, f->now_ms);
    uint64_t before_ns = f->lease_ns;
    renew(f, 0);
    assert_true(f->lease_ns > before_ns);
}

static void test_vmm_that_answers_no_lease_is_ended_and_the_vm_started_again(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    uint64_t begun_ms = f->now_ms;
    while (f->now_ms - begun_ms < 40000) { /* as long as it answers */
        renew(f, f->cluster.index);
        says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    }
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
    begun_ms = f->now_ms;
    while (f->now_ms - begun_ms < 19000) {
        renew(f, f->cluster.index);
    }
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
    while (f->now_ms - begun_ms < 25000) {
        renew(f, f->cluster.index);
    }
    assert_true(f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT] > 0);
    unsigned before = f->starts;
    host_core_vmm_gone(f->core, vm, 1, "killed", false, f->now_ms);
    renew(f, f->cluster.index);
    assert_int_equal(f->starts, before + 1);
}

static void test_lease_that_is_refused_is_not_sent_in_a_busy_loop(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    unsigned before = f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE];
    for (unsigned i = 0; i < 1000; i++) { /* a second */
        host_core_vmm_order_failed(f->core, vm, 1, DROVER_ENOTFOUND, "gone", f->now_ms);
        f->now_ms++;
        tick(f);
    }
    assert_in_range(f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE] - before, 0, 5);
    /* But soon enough that its guest does not freeze. */
    before = f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE];
    host_core_vmm_order_failed(f->core, vm, 1, DROVER_ENOTFOUND, "gone", f->now_ms);
    f->now_ms += 300;
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_LEASE, before + 1);
}

static void test_agent_that_stood_still_does_not_blame_its_vmms(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    renew(f, f->cluster.index);
    f->now_ms += 600000;
    renew(f, f->cluster.index);
    renew(f, f->cluster.index);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
}

static void test_stop_that_is_taken_back_does_not_lose_the_start(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON, 1);
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    tick(f);
    host_core_vmm_gone(f->core, vm, 1, "powered off", true, f->now_ms);
    tick(f);
    assert_int_equal(f->starts, 2); /* the button was ours: no wish of the guest's */
}

static uint64_t stopping_vm(struct host_fixture *f)
{
    uint64_t vm = running_vm(f);
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON, 1);
    return vm;
}

/* Its VMM was not reached, or in the middle of a snapshot. */
static void test_power_button_that_was_refused_is_pressed_again_soon(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = stopping_vm(f);
    host_core_vmm_order_failed(f->core, vm, 1, DROVER_EINUSE, "a snapshot", f->now_ms);
    f->now_ms += 1000;
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON, 2);
    for (unsigned i = 0; i < 1000; i++) { /* not in a busy loop: a second */
        host_core_vmm_order_failed(f->core, vm, 1, DROVER_ENOTFOUND, "gone", f->now_ms);
        f->now_ms++;
        tick(f);
    }
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON, 3);
}

/* A guest that was booting has heard nothing of the first. */
static void test_power_button_is_pressed_until_the_grace_is_over(void **state)
{
    struct host_fixture *f = *state;
    f->says_deaf = true;
    uint64_t vm = stopping_vm(f);
    uint64_t start_ms = f->now_ms;
    while (f->now_ms < start_ms + 58000) {
        says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
        renew(f, f->cluster.index);
    }
    assert_in_range(f->orders[DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON], 5, 6);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
    while (f->now_ms < start_ms + 62000) {
        says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
        renew(f, f->cluster.index);
    }
    assert_in_range(f->orders[DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON], 5, 6);
    assert_true(f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT] > 0);
}

/* Until when the VMM of a guest that stops is not told to quit, in seconds, about. */
static uint64_t stop_lasts_s(struct host_fixture *f, uint64_t vm, uint64_t deaf_from_s)
{
    uint64_t start_ms = f->now_ms;
    while (f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT] == 0 && f->now_ms < start_ms + 4000000) {
        f->says_deaf = f->now_ms >= start_ms + deaf_from_s * 1000;
        says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
        renew(f, f->cluster.index);
    }
    return (f->now_ms - start_ms) / 1000;
}

/* Windows installs updates then, and may boot again for them. */
static void test_a_guest_that_hears_the_button_has_time_to_shut_down(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = stopping_vm(f);
    assert_in_range(stop_lasts_s(f, vm, 120), 599, 602);
    host_core_vmm_gone(f->core, vm, 1, "stopped by order", false, f->now_ms);
    tick(f);
    assert_non_null(strstr(f->reason, "the guest did not shut down within 6"));
    assert_non_null(strstr(f->reason, " s and was powered off"));
}

static void test_a_vm_says_how_long_it_may_take_to_shut_down(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    Drover__VmSpec *spec = cluster_state_vm(f->cluster.state, vm)->spec;
    spec->stop_timeout = 3600;
    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    tick(f);
    assert_in_range(stop_lasts_s(f, vm, 1000000), 3599, 3602);
}

/* Its clock is told with its end, or the next start would begin with another one. */
static void test_a_vm_that_has_stopped_tells_its_clock(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    f->says_clock_s = 7200;
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    host_core_vmm_gone(f->core, vm, 1, "the guest powered off", true, f->now_ms);
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    assert_true(f->tells_clock);
    assert_int_equal(f->clock_s, 7200);
}

static void says_panicked(struct host_fixture *f, uint64_t vm_id, uint64_t at_unix_ms)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    status.vm_id = vm_id;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_STOPPED;
    status.guest_panicked = true;
    status.guest_panicked_unix_ms = at_unix_ms;
    host_core_vmm_status(f->core, &status, f->now_ms);
    tick(f);
}

static void panic_applied(struct host_fixture *f, uint64_t vm_id, uint64_t at_unix_ms)
{
    Drover__VmPanicked panicked = DROVER__VM_PANICKED__INIT;
    panicked.vm_id = vm_id;
    panicked.epoch = 1;
    panicked.host_id = HOST_SELF;
    panicked.incarnation = (char *)"run1";
    panicked.at_unix_ms = at_unix_ms;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_PANICKED;
    command.vm_panicked = &panicked;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

/* The VMM may be gone before anybody could be told. */
static void test_crash_of_a_guest_is_told_before_it_starts_again(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    says_panicked(f, vm, 5000);
    host_core_vmm_gone(f->core, vm, 1, "the guest's kernel has crashed", false,
                       f->now_ms);
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_PANICKED);
    proposal_ends(f, DROVER_ENOLEADER);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_PANICKED); /* again */
    assert_int_equal(f->starts, 1);
    panic_applied(f, vm, 5000);
    proposal_ends(f, 0);
    assert_int_equal(f->starts, 2);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
    says_panicked(f, vm, 6000); /* so soon: not told, but it goes on all the same */
    host_core_vmm_gone(f->core, vm, 1, "the guest's kernel has crashed", false,
                       f->now_ms);
    for (unsigned i = 0; i < 4; i++) {
        renew(f, f->cluster.index);
    }
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_PANICKED);
    assert_int_equal(f->starts, 3);
}

static void says_balloon(struct host_fixture *f, uint64_t vm_id, uint64_t target_bytes)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__VmBalloonStatus balloon = DROVER__VM_BALLOON_STATUS__INIT;
    status.vm_id = vm_id;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.balloon = &balloon;
    balloon.target_bytes = target_bytes;
    host_core_vmm_status(f->core, &status, f->now_ms);
    tick(f);
}

static void test_balloon_is_ordered_until_the_vmm_has_it(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    uint64_t all = cluster_state_vm(f->cluster.state, vm)->spec->memory_bytes;
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says_balloon(f, vm, all);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_BALLOON, 0);
    says_balloon(f, vm, all / 2); /* an order by hand, or an older wish */
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_BALLOON, 1);
    says_balloon(f, vm, all / 2);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_BALLOON, 1); /* not at once again */
    says_balloon(f, vm, all);
    f->now_ms += 5000;
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_BALLOON, 1);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING); /* a VMM without a balloon */
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_BALLOON, 1);
}

static void says_disc(struct host_fixture *f, uint64_t vm_id, const char *path)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    char *discs[] = {(char *)(uintptr_t)path};
    status.vm_id = vm_id;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.agent_answers = f->says_agent;
    status.discs = discs;
    status.n_discs = path != NULL ? 1 : 0;
    host_core_vmm_status(f->core, &status, f->now_ms);
    tick(f);
}

static void describe_drive(struct host_fixture *f, uint64_t vm_id, const char *path, bool answers)
{
    Drover__DiskSpec disc = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *disks[] = {&disc};
    Drover__VmSpec spec = *cluster_state_vm(f->cluster.state, vm_id)->spec;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disc.cdrom = true;
    disc.path = (char *)(uintptr_t)path;
    disc.answers = answers;
    spec.disks = disks;
    spec.n_disks = 1;
    update.vm_id = vm_id;
    update.spec = &spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static void describe_disc(struct host_fixture *f, uint64_t vm_id, const char *path)
{
    describe_drive(f, vm_id, path, false);
}

static void test_another_disc_is_ordered_until_the_vmm_has_it(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    describe_disc(f, vm, "/srv/a.iso");
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says_disc(f, vm, "/srv/b.iso");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, 0); /* it has not run yet */
    small_cluster_started(&f->cluster, vm);
    says_disc(f, vm, "/srv/a.iso");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, 0);
    says_disc(f, vm, "/srv/b.iso");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, 1);
    says_disc(f, vm, "/srv/b.iso");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, 1); /* not at once again */
    renew(f, f->cluster.index);
    renew(f, f->cluster.index);
    unsigned count = f->orders[DROVER__CONTROL_REQUEST__ORDER_DISC];
    assert_true(count > 1); /* but as long as it has another */
    says_disc(f, vm, "/srv/a.iso");
    renew(f, f->cluster.index);
    says_disc(f, vm, NULL); /* a VMM that can't change it */
    renew(f, f->cluster.index);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, count);
}

/* The disc for Windows Setup: no file that anybody described. */
static void test_answers_for_windows_go_once_its_agent_speaks(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    describe_drive(f, vm, "", true);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    small_cluster_started(&f->cluster, vm);
    says_disc(f, vm, "/run/drover/vms/1.1/answers.iso");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, 0);
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_ANSWERED);
    f->says_agent = true;
    says_disc(f, vm, "/run/drover/vms/1.1/answers.iso");
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_ANSWERED);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmAnswered word = f->answered;
    word.vm_id = vm;
    word.host_id = HOST_SELF;
    word.incarnation = (char *)(uintptr_t) "run1";
    command.what_case = DROVER__COMMAND__WHAT_VM_ANSWERED;
    command.vm_answered = &word;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    proposal_ends(f, 0);
    says_disc(f, vm, "/run/drover/vms/1.1/answers.iso");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_DISC, 1);
}

static void says_place(struct host_fixture *f, uint64_t vm_id, const char *place)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    char *places[] = {(char *)(uintptr_t)place};
    status.vm_id = vm_id;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.places = places;
    status.n_places = 1;
    host_core_vmm_status(f->core, &status, f->now_ms);
    tick(f);
}

/* Returns the number of leases that the VMM has got meanwhile. */
static unsigned pass_leases(struct host_fixture *f, uint64_t vm, Drover__VmRunState run_state, uint64_t duration_ms)
{
    unsigned before = f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE];
    for (uint64_t end_ms = f->now_ms + duration_ms; f->now_ms < end_ms;) {
        f->says_lease_ns = f->lease_ns;
        says(f, vm, 1, run_state);
        renew(f, f->cluster.index);
    }
    return f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE] - before;
}

static void test_a_vm_that_has_lost_its_pool_is_given_up_only_once_it_is_frozen(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    f->pool_lost = true;
    assert_int_equal(pass_leases(f, vm, DROVER__VM_RUN_STATE__VM_RUN_FROZEN, 3000), 0); /* an old report */
    assert_int_equal(pass_leases(f, vm, DROVER__VM_RUN_STATE__VM_RUN_FREEZING, 20000), 0);
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    f->pool_lost = false;
    assert_true(pass_leases(f, vm, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, 3000) > 0);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);

    f->pool_lost = true;
    assert_int_equal(pass_leases(f, vm, DROVER__VM_RUN_STATE__VM_RUN_FROZEN, 12000), 0);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    f->pool_lost = false; /* too late: that command may have been committed */
    assert_int_equal(pass_leases(f, vm, DROVER__VM_RUN_STATE__VM_RUN_FROZEN, 3000), 0);
}

static void test_a_vm_can_be_killed_while_its_vmm_waits_for_a_lost_pool(void **state)
{
    struct host_fixture *f = *state;
    struct world world = {.state = f->cluster.state, .index = f->cluster.index};
    Drover__PoolReport report = DROVER__POOL_REPORT__INIT;
    report.pool_id = shared_world_pool(&world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(disk_world_vm(&world, "web", (const char *[]){"web"}, (uint64_t[]){GIB}, 1));
    assert_true(shared_world_tend(&world));
    assert_done(world_assign(&world, 1, HOST_SELF));
    settle(f);
    assert_done(world_wanted(&world, 1, DROVER__VM_WANTED__VM_WANTED_KILLED));
    (void)pass_leases(f, 1, DROVER__VM_RUN_STATE__VM_RUN_STOPPED, 10000); /* with its pool, it must exit */
    says(f, 1, 1, DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
    report.host_id = HOST_SELF;
    report.incarnation = world_host(&world, HOST_SELF)->incarnation;
    report.problem = (char *)"no route";
    assert_done(shared_world_pool_report(&world, &report));
    (void)pass_leases(f, 1, DROVER__VM_RUN_STATE__VM_RUN_FREEZING, 10000); /* a path disk has writes pending */
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    (void)pass_leases(f, 1, DROVER__VM_RUN_STATE__VM_RUN_STOPPED, 7000);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
}

static void test_a_vm_whose_disks_are_lost_here_is_left_to_another_host(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    f->disks_away = true;
    settle(f);
    assert_int_equal(f->starts, 0);
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED); /* they may be there soon */
    f->disks_lost = true;
    tick(f);
    tick(f);
    assert_int_equal(f->starts, 0);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    assert_true(f->unable);
    assert_non_null(strstr(f->reason, "storage"));
}

static void test_a_vm_whose_disk_is_stuck_is_ended_and_left_to_another_host(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    f->disks_stuck = f->disks_away = true;
    assert_true(pass_leases(f, vm, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, 3000) > 0);
    assert_true(f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT] > 0);
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    host_core_vmm_gone(f->core, vm, 1, "", false, f->now_ms);
    tick(f);
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    assert_true(f->unable);
    assert_non_null(strstr(f->reason, "both replicas"));
}

/* A VM that has just started, and whose guest lacks its disk. */
static uint64_t awaits_disk(struct host_fixture *f)
{
    uint64_t vm = small_cluster_vm(&f->cluster);
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *disks[] = {&disk};
    Drover__VmSpec spec = *cluster_state_vm(f->cluster.state, vm)->spec;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk.path = (char *)(uintptr_t) "/srv/b.img";
    disk.place = (char *)(uintptr_t) "00:05.0";
    disk.since_epoch = 1; /* as if described while it runs */
    spec.disks = disks;
    spec.n_disks = 1;
    update.vm_id = vm;
    update.spec = &spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says_place(f, vm, "00:01.0");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_ADD_DISK, 0); /* it has not run yet */
    small_cluster_started(&f->cluster, vm);
    return vm;
}

static void test_a_new_disk_is_ordered_until_the_vmm_has_it_and_told_then(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = awaits_disk(f);
    proposal_ends(f, 0);
    says_place(f, vm, "00:01.0");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_ADD_DISK, 1);
    says_place(f, vm, "00:05.0");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_ADD_DISK, 1);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_DEVICE_CAME);
}

/* It came just when somebody had taken it out of the description again. */
static void test_a_device_that_nobody_wants_any_more_is_taken_away(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT;
    Drover__NicSpec *nics[] = {&nic};
    Drover__VmSpec spec = *cluster_state_vm(f->cluster.state, vm)->spec;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    nic.place = (char *)(uintptr_t) "00:06.0";
    nic.mac = (char *)(uintptr_t) "52:54:00:00:00:06";
    nic.since_epoch = 1; /* as if described while it runs */
    spec.nics = nics;
    spec.n_nics = 1;
    update.vm_id = vm;
    update.spec = &spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    Drover__VmAssign assign = DROVER__VM_ASSIGN__INIT;
    assign.vm_id = vm;
    assign.expected_epoch_high = cluster_state_vm(f->cluster.state, vm)->epoch_high;
    assign.host_id = HOST_SELF;
    assign.machine = MACHINE_NEWEST; /* whose devices come and go */
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &assign;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    settle(f);
    small_cluster_started(&f->cluster, vm);
    proposal_ends(f, 0);
    says_place(f, vm, "00:01.0");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_ADD_NIC, 1);
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    spec = *cluster_state_vm(f->cluster.state, vm)->spec;
    spec.n_nics = 0;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    says_place(f, vm, "00:01.0"); /* it has always been there */
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_REMOVE_DEVICE, 0);
    says_place(f, vm, "00:06.0");
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_REMOVE_DEVICE, 1);
}

static void test_guests_are_measured_once_when_their_host_begins_to_drain(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MEASURE, 0);
    small_cluster_drain(&f->cluster, HOST_SELF);
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MEASURE, 1);
    f->now_ms += 1000;
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MEASURE, 1);
}

/* Another host may have what this one lacks; and it shall get empty. */
static void test_draining_host_gives_up_what_it_can_not_start(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    small_cluster_drain(&f->cluster, HOST_SELF);
    host_core_vmm_gone(f->core, vm, 1, "bridge br1 is not there", false, f->now_ms);
    unsigned starts = f->starts;
    f->now_ms += 60000;
    renew(f, f->cluster.index);
    tick(f);
    assert_int_equal(f->starts, starts);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    assert_false(f->powered_off);
}

static void test_guest_that_powers_off_by_itself_stays_off(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    host_core_vmm_gone(f->core, vm, 1, "powered off", true, f->now_ms);
    f->now_ms += 1000;
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STOPPED);
    assert_true(f->powered_off);
    assert_int_equal(f->starts, 1);
}

/* Before its agent restarts, a host has its VMs' time begin anew. */
static void test_lease_is_renewed_early_when_asked(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    renew(f, f->cluster.index);
    uint64_t before_ns = f->deadline_ns;
    unsigned requests = f->requests;
    f->now_ms += 300;
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    tick(f);
    assert_int_equal(f->requests, requests); /* not due yet */
    host_core_renew(f->core);
    tick(f);
    assert_int_equal(f->requests, requests + 1);
    grant(f, f->cluster.index);
    tick(f);
    assert_true(f->deadline_ns >= before_ns + 300 * 1000000u);
    assert_int_equal(f->lease_ns, f->deadline_ns); /* its VMM knows */
}

static void test_an_older_vmm_gets_no_disk_with_lost_blocks(void **state)
{
    struct host_fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__LostBlocks lost = DROVER__LOST_BLOCKS__INIT;
    Drover__DiskRecord disk = DROVER__DISK_RECORD__INIT;
    status.vm_id = disk.vm_id = awaits_disk(f);
    status.epoch = disk.given_epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    Drover__ClusterState *record = f->cluster.state->record;
    disk.disk_id = record->vms[0]->spec->disks[0]->disk_id = 1;
    disk.lost = &lost;
    record->disks = realloc(record->disks, sizeof(Drover__DiskRecord *));
    record->disks[record->n_disks++] = record_copy(&disk);
    proposal_ends(f, 0);
    for (unsigned current = 0; current < 2; current++) {
        status.fails_lost_sectors = current != 0;
        host_core_vmm_status(f->core, &status, f->now_ms);
        tick(f);
        assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_ADD_DISK, current);
    }
}

static void assert_orders_limits(struct host_fixture *f, const Drover__VmStatus *status, bool cpu, bool io)
{
    f->orders[DROVER__CONTROL_REQUEST__ORDER_CPU_LIMITS] = f->orders[DROVER__CONTROL_REQUEST__ORDER_IO_LIMITS] = 0;
    host_core_vmm_status(f->core, status, f->now_ms);
    renew(f, f->cluster.index);
    renew(f, f->cluster.index);
    assert_int_equal(f->orders[DROVER__CONTROL_REQUEST__ORDER_CPU_LIMITS] > 0, cpu);
    assert_int_equal(f->orders[DROVER__CONTROL_REQUEST__ORDER_IO_LIMITS] > 0, io);
}

static void test_limits_are_ordered_until_the_vmm_reports_them(void **state)
{
    struct host_fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__CpuLimits cpu = DROVER__CPU_LIMITS__INIT;
    Drover__IoLimits io = DROVER__IO_LIMITS__INIT;
    Drover__DeviceLimits disk = DROVER__DEVICE_LIMITS__INIT, *devices = &disk;
    status.vm_id = awaits_disk(f);
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.late_writes = &(Drover__LateWrites)DROVER__LATE_WRITES__INIT;
    f->cluster.state->record->level = 4;
    Drover__VmSpec *spec = f->cluster.state->record->vms[0]->spec;
    spec->cpu_quota = 10;
    spec->disks[0]->iops = disk.iops = 20;
    assert_orders_limits(f, &status, false, false); /* it can change neither */
    status.cpu_limits = &cpu;
    status.io_limits = &io;
    cpu.weight = 100 * spec->cpus;
    assert_orders_limits(f, &status, true, false); /* the disk is not hot-plugged yet */
    cpu.quota = 10;
    spec->disks[0]->since_epoch = 0;
    assert_orders_limits(f, &status, false, true);
    disk.device = spec->disks[0]->path;
    io.devices = &devices;
    io.n_devices = 1;
    assert_orders_limits(f, &status, false, false);
    spec->disks[0]->iops = spec->cpu_quota = 0;
    assert_orders_limits(f, &status, true, true);
}

static bool orders_caches(struct host_fixture *f, const Drover__VmStatus *status)
{
    unsigned before = f->orders[DROVER__CONTROL_REQUEST__ORDER_CACHE];
    host_core_vmm_status(f->core, status, f->now_ms);
    renew(f, f->cluster.index);
    renew(f, f->cluster.index);
    return f->orders[DROVER__CONTROL_REQUEST__ORDER_CACHE] > before;
}

static void test_write_caches_follow_the_disk_records(void **state)
{
    struct host_fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__DiskRecord disk = DROVER__DISK_RECORD__INIT;
    status.vm_id = disk.vm_id = awaits_disk(f);
    Drover__ClusterState *record = f->cluster.state->record;
    Drover__DiskSpec *spec = record->vms[0]->spec->disks[0];
    status.epoch = disk.disk_id = spec->disk_id = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.cached_disks = &spec->path;
    status.has_write_caches = disk.writeback = true;
    record->disks = realloc(record->disks, sizeof(Drover__DiskRecord *));
    record->disks[record->n_disks++] = record_copy(&disk);
    assert_false(orders_caches(f, &status)); /* not hot-plugged yet */
    spec->since_epoch = 0;
    assert_true(orders_caches(f, &status));
    assert_int_equal(f->cache_count, 1);
    spec->readonly = true;
    assert_false(orders_caches(f, &status));
    spec->readonly = status.has_write_caches = false;
    assert_false(orders_caches(f, &status));
    status.has_write_caches = true;
    status.n_cached_disks = 1;
    assert_false(orders_caches(f, &status));
    record->disks[0]->writeback = false;
    assert_true(orders_caches(f, &status));
    assert_int_equal(f->cache_count, 0);
}

static void test_vmm_that_empties_its_caches_gets_leases_and_more_time(void **state)
{
    struct host_fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    status.vm_id = running_vm(f);
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.cached_bytes = 4096;
    host_core_vmm_status(f->core, &status, f->now_ms);
    for (uint64_t end_ms = f->now_ms + 38000; f->now_ms < end_ms;) {
        renew(f, f->cluster.index);
        assert_int_equal(f->lease_ns, f->deadline_ns);
    }
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
    for (uint64_t end_ms = f->now_ms + 7000; f->now_ms < end_ms;) {
        renew(f, f->cluster.index);
    }
    assert_true(f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT] > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(test_lease_is_renewed_early_when_asked),
        HOST_TEST(test_limits_are_ordered_until_the_vmm_reports_them),
        HOST_TEST(test_write_caches_follow_the_disk_records),
        HOST_TEST(test_vmm_that_empties_its_caches_gets_leases_and_more_time),
        HOST_TEST(test_reports_up_before_anything_else),
        HOST_TEST(test_starts_nothing_without_a_lease),
        HOST_TEST(test_starts_nothing_before_the_log_is_applied_as_far_as_the_lease_says),
        HOST_TEST(test_starts_nothing_before_the_scan_is_done),
        HOST_TEST(test_deadline_counts_from_sending),
        HOST_TEST(test_lease_that_is_nearly_over_is_not_used),
        HOST_TEST(test_answer_to_an_earlier_run_is_ignored),
        HOST_TEST(test_vmm_of_another_epoch_is_quit_and_not_extended),
        HOST_TEST(test_own_vmm_is_adopted_and_extended_with_each_lease),
        HOST_TEST(test_new_epoch_waits_until_the_old_vmm_is_gone),
        HOST_TEST(test_epoch_that_was_given_up_is_never_started_again),
        HOST_TEST(test_crashed_vm_starts_again_here_after_a_delay),
        HOST_TEST(test_each_of_two_like_crashes_has_its_event),
        HOST_TEST(test_vmm_of_a_vm_that_has_given_up_ha_still_gets_its_leases),
        HOST_TEST(test_vmm_that_answers_no_lease_is_ended_and_the_vm_started_again),
        HOST_TEST(test_lease_that_is_refused_is_not_sent_in_a_busy_loop),
        HOST_TEST(test_agent_that_stood_still_does_not_blame_its_vmms),
        HOST_TEST(test_stop_that_is_taken_back_does_not_lose_the_start),
        HOST_TEST(test_power_button_that_was_refused_is_pressed_again_soon),
        HOST_TEST(test_power_button_is_pressed_until_the_grace_is_over),
        HOST_TEST(test_a_guest_that_hears_the_button_has_time_to_shut_down),
        HOST_TEST(test_a_vm_says_how_long_it_may_take_to_shut_down),
        HOST_TEST(test_a_vm_that_has_stopped_tells_its_clock),
        HOST_TEST(test_crash_of_a_guest_is_told_before_it_starts_again),
        HOST_TEST(test_another_disc_is_ordered_until_the_vmm_has_it),
        HOST_TEST(test_answers_for_windows_go_once_its_agent_speaks),
        HOST_TEST(test_a_vm_whose_disk_is_stuck_is_ended_and_left_to_another_host),
        HOST_TEST(test_a_vm_that_has_lost_its_pool_is_given_up_only_once_it_is_frozen),
        HOST_TEST(test_a_vm_can_be_killed_while_its_vmm_waits_for_a_lost_pool),
        HOST_TEST(test_a_vm_whose_disks_are_lost_here_is_left_to_another_host),
        HOST_TEST(test_a_new_disk_is_ordered_until_the_vmm_has_it_and_told_then),
        HOST_TEST(test_a_device_that_nobody_wants_any_more_is_taken_away),
        HOST_TEST(test_balloon_is_ordered_until_the_vmm_has_it),
        HOST_TEST(test_guests_are_measured_once_when_their_host_begins_to_drain),
        HOST_TEST(test_draining_host_gives_up_what_it_can_not_start),
        HOST_TEST(test_guest_that_powers_off_by_itself_stays_off),
        HOST_TEST(test_an_older_vmm_gets_no_disk_with_lost_blocks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
