/* SPDX-License-Identifier: Apache-2.0 */
/* The leader and hosts' fence agents. The leader is h1, L is 5 s; h3 has an agent. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "fencing/power.h"
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "tests/unit/support/late_report.h"
#include "tests/unit/support/unit.h"

#define GUID "4c4c4544-0051-3010-8052-b4c04f4e3258"

static int set_power(struct leader_fixture *f, uint64_t host_id, const char *address)
{
    Drover__PowerOption ip = DROVER__POWER_OPTION__INIT;
    ip.name = (char *)(uintptr_t) "ip";
    ip.value = (char *)(uintptr_t)address;
    Drover__PowerOption *options[] = {&ip};
    Drover__HostPower power = DROVER__HOST_POWER__INIT;
    power.agent = (char *)(uintptr_t) "fence_ipmilan";
    power.n_options = 1;
    power.options = options;
    Drover__HostSetPower set = DROVER__HOST_SET_POWER__INIT;
    set.host_id = host_id;
    set.power = &power;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_SET_POWER;
    command.host_set_power = &set;
    return small_cluster_apply(&f->cluster, &command);
}

static const Drover__HostPower *power_of(const struct leader_fixture *f, uint64_t host_id)
{
    return cluster_state_host(f->cluster.state, host_id)->power;
}

static void prove(struct leader_fixture *f, uint64_t host_id)
{
    Drover__HostPowerProven proven = DROVER__HOST_POWER_PROVEN__INIT;
    proven.host_id = host_id;
    proven.set_index = power_of(f, host_id)->set_index;
    proven.proven_by = (char *)(uintptr_t) "a test";
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_POWER_PROVEN;
    command.host_power_proven = &proven;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

/* h3 has a proven agent, and a VM that is set for HA; its watchdog as given. */
static void prepare(struct leader_fixture *f, uint64_t watchdog_ms)
{
    small_cluster_up(&f->cluster, 3, "boot", "run1", watchdog_ms);
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    prove(f, 3);
    uint64_t vm_id = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm_id, 3);
    leader_pass(f, 3000, true, true);
    assert_int_equal(f->question_id, 0); /* nobody asks while it is heard */
}

static void answer(struct leader_fixture *f, bool done, bool off, const char *text)
{
    const struct power_answer word = {
        .question_id = f->question_id, .done = done, .off = off, .text = text};
    assert_int_not_equal(f->question_id, 0);
    f->question_id = 0;
    controller_power_answer(f->controller, f->cluster.state, &word, f->now_ms);
    leader_tick(f);
}

/* Time passes without h3, until something is asked of its agent. */
static void until_asked(struct leader_fixture *f, enum power_action action, uint64_t ms)
{
    uint64_t until_ms = f->now_ms + ms;
    while (f->question_id == 0 && f->now_ms < until_ms) {
        leader_pass(f, 100, true, false);
    }
    assert_int_not_equal(f->question_id, 0);
    assert_int_equal(f->asked, action);
}

/* ---- a silent host -------------------------------------------------------------------
 */

static void test_silent_host_that_is_off_is_dead_at_once(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    uint64_t since_ms = f->now_ms;
    until_asked(f, POWER_ACTION_STATUS, 3000);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 1);
    assert_int_equal(f->dead_id, 3);
    assert_int_equal(f->dead_by, DROVER__PROOF_KIND__PROOF_POWER_OFF);
    assert_true(f->now_ms - since_ms < f->timing.lease_ms);
}

/* Another host may lead since, and the silent one run under its leases. */
static void test_leader_that_stood_still_switches_nobody_off(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 0);
    leader_ask(f, 2);
    f->now_ms += 2 * f->timing.lease_ms;
    leader_yes(f, 1); /* they were said before, and waited here */
    leader_yes(f, 2);
    leader_tick(f);
    assert_int_equal(f->questions[POWER_ACTION_OFF], 0);
    assert_int_equal(f->questions[POWER_ACTION_STATUS], 1);
    answer(f, true, false, "");
    until_asked(f, POWER_ACTION_OFF, 3000); /* it leads still */
}

static void fence_by_watchdog(struct leader_fixture *f)
{
    Drover__Proof proof = DROVER__PROOF__INIT;
    Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG;
    proof.leader_host_id = proof.term = 1;
    proof.lease_ms = proof.watchdog_ms = f->timing.lease_ms;
    proof.silent_ms = 2 * proof.lease_ms;
    dead.host_id = 3;
    dead.boot_id = (char[]){"boot"};
    dead.incarnation = (char[]){"run1"};
    dead.proof = &proof;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
    command.host_dead = &dead;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static void test_late_writes_power_a_host_off_after_a_minute(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    assert_int_equal(
        small_cluster_apply(&f->cluster, late_report(f->cluster.state, 1, DROVER__LATE_CAUSE__LATE_HOST_PATH)), 0);
    fence_by_watchdog(f);
    uint64_t fenced_ms = f->now_ms;
    while (f->questions[POWER_ACTION_OFF] == 0 && f->now_ms < fenced_ms + 100000) {
        if (f->question_id != 0) {
            answer(f, true, false, "");
        }
        leader_pass(f, 100, true, false);
    }
    assert_in_range(f->now_ms - fenced_ms, 60000, 62000);
    answer(f, true, false, "");
    assert_int_equal(f->deaths + f->assigns, 0);
    until_asked(f, POWER_ACTION_STATUS, 1000);
    answer(f, true, true, "");
    assert_int_equal(f->dead_by, DROVER__PROOF_KIND__PROOF_POWER_OFF);
}

static void test_a_fenced_host_without_late_writes_stays_on(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    fence_by_watchdog(f);
    leader_pass(f, 100000, true, false);
    assert_int_equal(f->question_id, 0);
}

static void test_untested_agent_is_not_asked(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 0);
    assert_int_equal(set_power(f, 3, "10.0.9.33"), 0); /* another one */
    leader_pass(f, 30000, true, false);
    assert_int_equal(f->question_id + f->deaths, 0);
}

static void test_off_is_no_proof_for_a_host_that_was_heard_since(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    until_asked(f, POWER_ACTION_STATUS, 3000);
    f->now_ms += 10;
    leader_grant(f, 3);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 0);
}

static void test_off_is_no_proof_for_a_host_that_has_booted_since(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    until_asked(f, POWER_ACTION_STATUS, 3000);
    small_cluster_up(&f->cluster, 3, "boot2", "run2", 2000);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 0);
}

static void test_off_is_no_proof_when_the_agent_was_replaced_since(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    until_asked(f, POWER_ACTION_STATUS, 3000);
    assert_int_equal(set_power(f, 3, "10.0.9.33"), 0);
    prove(f, 3);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 0);
}

static void test_agent_that_fails_proves_nothing_and_is_asked_again(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    uint64_t last_ms = 0, gap_ms = 0;
    for (unsigned i = 0; i < 3; i++) {
        until_asked(f, POWER_ACTION_STATUS, 5000);
        assert_true(last_ms == 0 || f->now_ms - last_ms > gap_ms);
        gap_ms = last_ms == 0 ? 0 : f->now_ms - last_ms;
        last_ms = f->now_ms;
        answer(f, false, true, "connection timed out");
        assert_int_equal(f->deaths, 0);
    }
    /* Lease and watchdog prove it as ever. */
    leader_pass(f, 9000, true, false);
    assert_int_equal(f->deaths, 1);
    assert_int_equal(f->dead_by, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG);
}

static void test_host_with_a_watchdog_is_never_switched_off(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    while (f->deaths == 0) {
        leader_pass(f, 100, true, false);
        if (f->question_id != 0) {
            answer(f, true, false, "");
        }
    }
    assert_int_equal(f->questions[POWER_ACTION_OFF], 0);
    assert_true(f->questions[POWER_ACTION_STATUS] > 0);
}

static void test_host_without_watchdog_is_switched_off_after_its_lease(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 0);
    leader_grant(f, 3);
    uint64_t granted_ms = f->now_ms;
    while (f->questions[POWER_ACTION_OFF] == 0) {
        leader_pass(f, 100, true, false);
        if (f->question_id != 0 && f->asked == POWER_ACTION_STATUS) {
            answer(f, true, false, "");
        }
        assert_true(f->now_ms - granted_ms < 7000);
    }
    assert_true(f->now_ms - granted_ms >= timing_power_off_ms(&f->timing));
    /* That it was done is no proof: a status that is asked for now is. */
    unsigned refused = f->refused[3];
    leader_ask(f, 3);
    assert_int_equal(f->refused[3], refused + 1);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 0);
    assert_int_equal(f->asked, POWER_ACTION_STATUS);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 1);
    assert_int_equal(f->dead_by, DROVER__PROOF_KIND__PROOF_POWER_OFF);
}

static void test_host_is_not_switched_off_when_nothing_waits_for_it(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 0);
    small_cluster_wanted(&f->cluster, cluster_state_view(f->cluster.state)->vms[0]->vm_id,
                         DROVER__VM_WANTED__VM_WANTED_STOPPED);
    for (unsigned i = 0; i < 200; i++) {
        leader_pass(f, 100, true, false);
        if (f->question_id != 0) {
            answer(f, true, false, "");
        }
    }
    assert_int_equal(f->questions[POWER_ACTION_OFF], 0);
}

/* It may have lost its place: the others would be the silent ones. */
static void test_leader_without_a_majority_switches_nobody_off(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 0);
    for (unsigned i = 0; i < 200; i++) {
        f->now_ms += 100;
        leader_tick(f);
        if (f->question_id != 0) {
            answer(f, true, false, "");
        }
    }
    assert_int_equal(f->questions[POWER_ACTION_OFF], 0);
}

/* ---- what people order ---------------------------------------------------------------
 */

static void assert_text(const struct leader_fixture *f, const char *part)
{
    const char *text;
    assert_false(controller_power_busy(f->controller, 3, &text));
    if (strstr(text, part) == NULL || (part[0] == '\0' && text[0] != '\0')) {
        fail_msg("'%s' is not in '%s'", part, text);
    }
}

static void test_fence_needs_a_test_first(void **state)
{
    struct leader_fixture *f = *state;
    struct error err = {0};
    assert_int_equal(
        controller_power_fence(f->controller, f->cluster.state, 3, f->now_ms, &err),
        DROVER_EWRONGSTATE);
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    assert_int_equal(
        controller_power_fence(f->controller, f->cluster.state, 3, f->now_ms, &err),
        DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "--test"));
}

static void test_another_agent_has_not_failed(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), 0);
    leader_tick(f);
    answer(f, false, false, "wrong password");
    assert_text(f, "wrong password");
    assert_int_equal(set_power(f, 3, "10.0.9.4"), 0);
    leader_tick(f);
    assert_text(f, "");
}

static void test_fence_switches_off_and_proves(void **state)
{
    struct leader_fixture *f = *state;
    const char *text;
    prepare(f, 2000);
    assert_int_equal(
        controller_power_fence(f->controller, f->cluster.state, 3, f->now_ms, NULL), 0);
    leader_tick(f);
    assert_int_equal(f->asked, POWER_ACTION_OFF);
    assert_true(controller_power_busy(f->controller, 3, &text));
    f->now_ms += 500;
    answer(f, false, false, "no route to host");
    until_asked(f, POWER_ACTION_OFF, 2000);
    answer(f, true, false, "");
    assert_int_equal(f->asked, POWER_ACTION_STATUS);
    answer(f, true, true, "");
    assert_int_equal(f->deaths, 1);
    assert_int_equal(f->dead_by, DROVER__PROOF_KIND__PROOF_POWER_OFF);
}

static int say_off(struct leader_fixture *f, uint64_t asked_ms, struct error *err)
{
    const struct controller_statement said = {
        .host_id = 3, .asked_ms = asked_ms, .detail = "anna said so"};
    uint32_t wait_ms;
    return controller_operator_off(f->controller, f->cluster.state, &said, f->now_ms,
                                   &wait_ms, err);
}

static void test_operators_word_does_not_count_while_the_bmc_says_on(void **state)
{
    struct leader_fixture *f = *state;
    struct error err = {0};
    prepare(f, 0);
    until_asked(f, POWER_ACTION_STATUS, 3000);
    uint64_t asked_ms = f->now_ms + 1;
    answer(f, true, false, ""); /* that was before the plug was pulled */
    f->now_ms += 1000;
    leader_grant(f, 1);
    assert_int_equal(say_off(f, asked_ms, &err), -EAGAIN);
    until_asked(f, POWER_ACTION_STATUS, 3000);
    answer(f, true, false, "");
    leader_grant(f, 1);
    assert_int_equal(say_off(f, asked_ms, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "reports that it is powered on"));
    assert_int_equal(f->deaths, 0);
}

static void test_operators_word_counts_when_the_bmc_is_dead(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 0);
    uint64_t asked_ms = f->now_ms;
    int rv = -EAGAIN;
    for (unsigned i = 0; i < 200 && rv == -EAGAIN; i++) {
        leader_pass(f, 100, true, false);
        if (f->question_id != 0) {
            answer(f, false, false, "no answer in time");
        }
        leader_grant(f, 1);
        rv = say_off(f, asked_ms, NULL);
    }
    assert_int_equal(rv, 0);
    assert_int_equal(f->dead_by, DROVER__PROOF_KIND__PROOF_OPERATOR);
}

static void test_answer_to_an_earlier_question_does_not_lead_a_fence_on(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    until_asked(f, POWER_ACTION_STATUS, 3000);
    assert_int_equal(
        controller_power_fence(f->controller, f->cluster.state, 3, f->now_ms, NULL), 0);
    answer(f, true, false, "");
    assert_int_equal(f->asked, POWER_ACTION_OFF);
}

static void report_guid(struct leader_fixture *f, uint64_t host_id, const char *guid)
{
    Drover__LeaseRequest request = DROVER__LEASE_REQUEST__INIT;
    request.host_id = host_id;
    request.boot_id = (char *)(uintptr_t) "boot";
    request.incarnation = (char *)(uintptr_t) "run1";
    request.sequence = ++f->sequence;
    request.level = LEVEL_NEWEST;
    request.machine_guid = (char *)(uintptr_t)guid;
    controller_lease_request(f->controller, f->cluster.state, &request, f->now_ms);
    leader_yes(f, 1);
    leader_yes(f, 2);
}

static void test_guid(struct leader_fixture *f, const char *guid)
{
    assert_int_equal(
        controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL),
        0);
    leader_tick(f);
    assert_int_equal(f->asked, POWER_ACTION_GUID);
    answer(f, guid != NULL, false, guid != NULL ? guid : "it has none");
    leader_tick(f);
}

static void answer_status(struct leader_fixture *f, bool done, bool off, const char *text)
{
    assert_int_equal(f->asked, POWER_ACTION_STATUS);
    answer(f, done, off, text);
    leader_tick(f);
}

static void test_bmc_with_the_hosts_guid_is_the_hosts(void **state)
{
    struct leader_fixture *f = *state;
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    leader_pass(f, 1000, true, true);
    report_guid(f, 3, GUID);
    test_guid(f,
              "44454c4c-5100-1030-8052-b4c04f4e3258"); /* the same, as IPMI writes it */
    answer_status(f, true, false, "");
    assert_text(f, "");
    assert_true(power_proven(cluster_state_host(f->cluster.state, 3)));
}

static void test_agent_that_fails_or_lies_does_not_pass(void **state)
{
    struct leader_fixture *f = *state;
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    leader_pass(f, 1000, true, true);
    report_guid(f, 3, GUID);
    test_guid(f, GUID);
    answer_status(f, false, false, "Unable to connect");
    assert_text(f, "Unable to connect");
    test_guid(f, GUID);
    answer_status(f, true, true, "");
    assert_text(f, "reports the running host as powered off");
    assert_false(power_proven(cluster_state_host(f->cluster.state, 3)));

    /* The GUID does not count for settings that were changed after it was read. */
    test_guid(f, GUID);
    assert_int_equal(set_power(f, 3, "10.0.9.4"), 0);
    answer_status(f, true, false, "");
    assert_int_equal(f->asked, POWER_ACTION_GUID);
    assert_false(power_proven(cluster_state_host(f->cluster.state, 3)));
}

/* Somebody has seen a slip in the address, and corrects it while the wrong one is still being asked. */
static void test_new_settings_are_tested_in_place_of_the_old_ones(void **state)
{
    struct leader_fixture *f = *state;
    assert_int_equal(set_power(f, 3, "10.0.9.33"), 0);
    leader_pass(f, 1000, true, true);
    report_guid(f, 3, GUID);
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), 0);
    leader_tick(f);
    assert_int_equal(f->asked, POWER_ACTION_GUID);
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), DROVER_EWRONGSTATE);
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), 0);
    answer(f, false, false, "no route to host"); /* of the old one */
    assert_int_equal(f->asked, POWER_ACTION_GUID);
    answer(f, true, false, GUID);
    answer_status(f, true, false, "");
    assert_text(f, "");
    assert_true(power_proven(cluster_state_host(f->cluster.state, 3)));
}

static void test_bmc_of_another_machine_is_found_out(void **state)
{
    struct leader_fixture *f = *state;
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    prove(f, 3); /* until somebody moved a cable */
    leader_pass(f, 1000, true, true);
    report_guid(f, 2, GUID);
    test_guid(f, GUID);
    assert_text(f, "controls host 'h2'");
    assert_false(power_proven(cluster_state_host(f->cluster.state, 3)));
    test_guid(f, NULL);
    assert_text(f, "it has none");
    test_guid(f, "4c4c4544-0051-3010-8052-b4c04f4e3259");
    assert_text(f, "does not match this host");
    assert_false(power_proven(cluster_state_host(f->cluster.state, 3)));
}

/* Another host shall lead, and ask. */
static void test_leader_does_not_judge_itself(void **state)
{
    struct leader_fixture *f = *state;
    assert_int_equal(set_power(f, 1, "10.0.9.1"), 0);
    leader_pass(f, 1000, true, true);
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 1, false, f->now_ms, NULL), DROVER_ENOTLEADER);
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), 0);
    controller_lead(f->controller, 9, f->now_ms); /* has not heard of anybody yet */
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), DROVER_ENOTLEADER);
    f->now_ms += 60000;
    assert_int_equal(controller_power_test(f->controller, f->cluster.state, 3, false, f->now_ms, NULL), DROVER_EWRONGSTATE);
}

static void begin_cycle(struct leader_fixture *f)
{
    struct error err = {0};
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    leader_pass(f, 1000, true, true);
    assert_int_equal(
        controller_power_test(f->controller, f->cluster.state, 3, true, f->now_ms, &err),
        DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "drain"));
    small_cluster_drain(&f->cluster, 3);
    assert_int_equal(
        controller_power_test(f->controller, f->cluster.state, 3, true, f->now_ms, NULL),
        0);
    leader_tick(f);
    assert_int_equal(f->asked, POWER_ACTION_STATUS);
    answer(f, true, false, "");
    assert_int_equal(f->asked, POWER_ACTION_OFF);
    answer(f, true, false, "");
    assert_int_equal(f->asked, POWER_ACTION_STATUS);
    answer(f, true, true, "");
}

static void test_host_that_boots_anew_proves_whose_power_it_was(void **state)
{
    struct leader_fixture *f = *state;
    begin_cycle(f);
    until_asked(f, POWER_ACTION_ON, 6000);
    answer(f, true, false, "");
    leader_pass(f, 60000, true, false);
    assert_string_equal(power_of(f, 3)->proven_by, "");
    small_cluster_up(&f->cluster, 3, "boot2", "run2", 2000);
    leader_tick(f);
    leader_tick(f);
    assert_text(f, "");
    assert_true(power_proven(cluster_state_host(f->cluster.state, 3)));
}

static void test_host_that_is_heard_while_off_has_another_bmc(void **state)
{
    struct leader_fixture *f = *state;
    begin_cycle(f);
    leader_pass(f, 6000, true, true);
    assert_int_equal(f->asked, POWER_ACTION_ON); /* whoever it was gets its power back */
    answer(f, true, false, "");
    assert_text(f, "another machine");
    assert_false(power_proven(cluster_state_host(f->cluster.state, 3)));
}

/* ---- the state -----------------------------------------------------------------------
 */

static void test_two_hosts_never_have_the_same_bmc(void **state)
{
    struct leader_fixture *f = *state;
    assert_int_equal(set_power(f, 3, "10.0.9.3"), 0);
    assert_int_equal(set_power(f, 2, "10.0.9.3"), DROVER_ECONFLICT);
    assert_int_equal(set_power(f, 2, "10.0.9.2"), 0);
    assert_int_equal(set_power(f, 2, "10.0.9.2\naction=on"), DROVER_EBADINPUT);
}

static void test_bmc_that_called_a_running_host_off_is_believed_no_more(void **state)
{
    struct leader_fixture *f = *state;
    prepare(f, 2000);
    Drover__Proof proof = DROVER__PROOF__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_POWER_OFF;
    proof.detail = (char *)(uintptr_t) "its BMC says so";
    proof.leader_host_id = 1;
    Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
    dead.host_id = 3;
    dead.boot_id = (char *)(uintptr_t) "boot";
    dead.incarnation = (char *)(uintptr_t) "run1";
    dead.proof = &proof;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
    command.host_dead = &dead;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    small_cluster_up(&f->cluster, 3, "boot2", "run2", 2000); /* as it should be */
    assert_true(power_proven(cluster_state_host(f->cluster.state, 3)));
    dead.boot_id = (char *)(uintptr_t) "boot2";
    dead.incarnation = (char *)(uintptr_t) "run2";
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    small_cluster_up(&f->cluster, 3, "boot2", "run3", 2000);
    assert_false(power_proven(cluster_state_host(f->cluster.state, 3)));
}

static void test_guids_that_makers_give_to_all_boards_name_none(void **state)
{
    (void)state;
    assert_true(power_same_machine(GUID, "4C4C4544005130108052B4C04F4E3258"));
    assert_true(power_same_machine(GUID, "58324e4f-c0b4-5280-1030-510044454c4c"));
    assert_false(power_same_machine("", ""));
    assert_false(power_same_machine("00000000-0000-0000-0000-000000000000",
                                    "00000000-0000-0000-0000-000000000000"));
    assert_false(power_same_machine("03000200-0400-0500-0006-000700080009",
                                    "03000200-0400-0500-0006-000700080009"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, leader_setup, leader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_silent_host_that_is_off_is_dead_at_once),
        TEST(test_leader_that_stood_still_switches_nobody_off),
        TEST(test_late_writes_power_a_host_off_after_a_minute),
        TEST(test_a_fenced_host_without_late_writes_stays_on),
        TEST(test_untested_agent_is_not_asked),
        TEST(test_off_is_no_proof_for_a_host_that_was_heard_since),
        TEST(test_off_is_no_proof_for_a_host_that_has_booted_since),
        TEST(test_off_is_no_proof_when_the_agent_was_replaced_since),
        TEST(test_agent_that_fails_proves_nothing_and_is_asked_again),
        TEST(test_host_with_a_watchdog_is_never_switched_off),
        TEST(test_host_without_watchdog_is_switched_off_after_its_lease),
        TEST(test_host_is_not_switched_off_when_nothing_waits_for_it),
        TEST(test_leader_without_a_majority_switches_nobody_off),
        TEST(test_fence_needs_a_test_first),
        TEST(test_another_agent_has_not_failed),
        TEST(test_fence_switches_off_and_proves),
        TEST(test_operators_word_does_not_count_while_the_bmc_says_on),
        TEST(test_operators_word_counts_when_the_bmc_is_dead),
        TEST(test_answer_to_an_earlier_question_does_not_lead_a_fence_on),
        TEST(test_bmc_with_the_hosts_guid_is_the_hosts),
        TEST(test_agent_that_fails_or_lies_does_not_pass),
        TEST(test_new_settings_are_tested_in_place_of_the_old_ones),
        TEST(test_bmc_of_another_machine_is_found_out),
        TEST(test_leader_does_not_judge_itself),
        TEST(test_host_that_boots_anew_proves_whose_power_it_was),
        TEST(test_host_that_is_heard_while_off_has_another_bmc),
        TEST(test_two_hosts_never_have_the_same_bmc),
        TEST(test_bmc_that_called_a_running_host_off_is_believed_no_more),
        cmocka_unit_test(test_guids_that_makers_give_to_all_boards_name_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
