/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader and the hosts' fence agents. A silent host's agent is asked for its power,
 * and switches the host off where nothing else would end what may run there; only a
 * status "off" that was asked for later is a proof. People can order the same, and a
 * test:
 *
 *   fence  FENCE_OFF -> FENCE_PROOF -> (the host is dead)
 *   test   GUID -> GUID_IS_ON, or CYCLE_BEGIN -> _OFF -> _IS_OFF -> _SILENT -> _ON -> _BOOT
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/late_writes.h"
#include "fencing/death.h"
#include "fencing/power.h"
#include "node-agent/decide/leader/controller_private.h"

#define ORDER_MS 120000u /* for one that people gave: its agent may need several tries   \
                          */
#define BOOT_MS 900000u  /* large servers check their memory first */

/* ---- asking --------------------------------------------------------------------------
 */

static uint32_t ask(struct controller *controller, const Drover__HostRecord *record,
                    struct controller_host *host, enum power_action action,
                    uint64_t now_ms)
{
    struct controller_power *power = &host->power;
    CHECK(power->question_id == 0 && record->power != NULL);
    power->question_id = ++controller->last_proposal;
    power->action = action;
    power->asked_ms = now_ms;
    power->set_index = record->power->set_index;
    if (action != POWER_ACTION_ON) { /* after that it has another boot */
        (void)snprintf(power->boot_id, sizeof(power->boot_id), "%s", record->boot_id);
        (void)snprintf(power->incarnation, sizeof(power->incarnation), "%s",
                       record->incarnation);
    }
    controller->ops->power(controller->owner, power->question_id, record->power, action);
    return controller->timing.lease_ms; /* its answer comes as an event */
}

static uint64_t heard_ms(const struct controller *controller,
                         const struct controller_host *host)
{
    const struct lease_host *lease =
        lease_grantor_host(&controller->grantor, host->host_id);
    return lease != NULL ? lease->heard_ms : 0;
}

/* After a failure, or an answer that does not help yet. */
static void put_off(struct controller *controller, struct controller_power *power,
                    uint64_t now_ms)
{
    power->next_ms = now_ms + ((uint64_t)controller->timing.retry_ms << power->failures);
    power->failures += power->failures < CONTROLLER_BACKOFF_MAX;
}

/* ---- watching ------------------------------------------------------------------------
 */

/* A VM that could run elsewhere if this host were proven dead or, once it is fenced, proven off. */
static bool is_needed(const struct cluster_state *state, uint64_t host_id, bool fenced)
{
    const struct cluster_vms *vms = cluster_state_host_vms(state, host_id);
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        const Drover__Migration *move = vm->migration;
        bool here = vm->owner_host_id == host_id ||
                    (move != NULL && move->target_host_id == host_id);
        here = fenced ? late_writes_from(vm, host_id) : here;
        if (here && vm->spec->ha && vm->wanted != DROVER__VM_WANTED__VM_WANTED_STOPPED &&
            vm->wanted != DROVER__VM_WANTED__VM_WANTED_KILLED) {
            return true;
        }
    }
    return false;
}

static void tell_off(struct controller *controller, const Drover__HostRecord *record)
{
    bool fenced = record->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    controller_event(controller, fenced ? EVENT_HOST_FENCED_FOR_LATE_WRITES : EVENT_HOST_FENCED,
                     (struct controller_subject){.host_id = record->host_id}, EVENT_ARGUMENTS(.host = record->name));
}

static uint32_t watch(struct controller *controller, const struct cluster_state *state,
                      const Drover__HostRecord *record, struct controller_host *host,
                      uint64_t now_ms)
{
    struct controller_power *power = &host->power;
    const struct death_case known = controller_death_case(controller, record, host);
    uint32_t wait_ms;
    /* A stalled host still asks for leases. That does not spare it, but no "off" counts while it is heard. */
    bool stalled = controller_stall_withholds(controller, host) && !death_watchdog_armed(&controller->timing, record);
    bool fenced = record->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    enum power_verdict verdict =
        power_judge(&controller->timing, &known, stalled || fenced ? known.granted_ms : heard_ms(controller, host),
                    is_needed(state, record->host_id, fenced), now_ms, &wait_ms);
    if (verdict == POWER_VERDICT_WAIT) {
        power->next_ms = power->failures = power->offs = 0;
        power->check_next = power->trouble_told = false;
        return wait_ms;
    }
    if (power->question_id != 0 || host->death_proposal != 0) {
        return wait_ms;
    }
    bool off = verdict == POWER_VERDICT_OFF && !power->check_next;
    bool at_once = off && power->offs == 0;
    if (!at_once && now_ms < power->next_ms) {
        uint64_t left_ms = power->next_ms - now_ms;
        return left_ms < wait_ms ? (uint32_t)left_ms : wait_ms;
    }
    if (at_once) {
        tell_off(controller, record);
    }
    power->offs += off;
    return ask(controller, record, host, off ? POWER_ACTION_OFF : POWER_ACTION_STATUS,
               now_ms);
}

/* ---- what people ordered -------------------------------------------------------------
 */

static void go(struct controller_power *power, enum controller_power_step step,
               uint64_t until_ms)
{
    power->step = step;
    power->step_until_ms = until_ms;
    power->next_ms = power->failures = 0;
}

/* `text`: why it has failed, which may be the step's own; "": it has not. */
static void finish(struct controller_power *power, const char *text)
{
    char copy[ERROR_TEXT_SIZE];
    (void)snprintf(copy, sizeof(copy), "%s", text); /* cut is fine */
    (void)snprintf(power->text, sizeof(power->text), "%s", copy);
    go(power, CONTROLLER_POWER_STEP_NONE, 0);
    power->check_next = true; /* whatever was ordered before */
}

/* `reason`: why it switches another machine; NULL: it switches this one. */
static void propose_proven(struct controller *controller,
                           const Drover__HostRecord *record, struct controller_host *host,
                           const char *proven_by, const char *reason)
{
    Drover__HostPowerProven proven = DROVER__HOST_POWER_PROVEN__INIT;
    proven.host_id = record->host_id;
    proven.set_index = host->power.set_index;
    proven.proven_by = (char *)(uintptr_t)proven_by; /* only packed from */
    proven.reason = (char *)(uintptr_t)reason;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_POWER_PROVEN;
    command.host_power_proven = &proven;
    (void)controller_propose(controller, &command); /* lost: the test is made again */
}

static void test_passed(struct controller *controller, const Drover__HostRecord *record,
                        struct controller_host *host, const char *proven_by,
                        uint64_t now_ms)
{
    propose_proven(controller, record, host, proven_by, "");
    go(&host->power, CONTROLLER_POWER_STEP_PROVEN, now_ms + ORDER_MS);
}

static void test_failed(struct controller *controller, const Drover__HostRecord *record,
                        struct controller_host *host, const char *text)
{
    finish(&host->power, text);
    if (power_proven(record)) {
        propose_proven(controller, record, host, "", host->power.text);
    }
}

static bool is_proven_off(const Drover__HostRecord *record)
{
    return record->state == DROVER__HOST_STATE__HOST_STATE_DEAD &&
           (record->proof->kind == DROVER__PROOF_KIND__PROOF_POWER_OFF ||
            record->proof->kind == DROVER__PROOF_KIND__PROOF_OPERATOR);
}

static bool is_guid_test(enum controller_power_step step)
{
    return step == CONTROLLER_POWER_STEP_GUID || step == CONTROLLER_POWER_STEP_GUID_IS_ON;
}

/* What a step asks for; its answer leads on. */
static enum power_action action_of(enum controller_power_step step)
{
    switch (step) {
    case CONTROLLER_POWER_STEP_FENCE_OFF:
    case CONTROLLER_POWER_STEP_CYCLE_OFF:
        return POWER_ACTION_OFF;
    case CONTROLLER_POWER_STEP_CYCLE_ON:
        return POWER_ACTION_ON;
    case CONTROLLER_POWER_STEP_GUID:
        return POWER_ACTION_GUID;
    default:
        return POWER_ACTION_STATUS;
    }
}

static uint32_t carry_on(struct controller *controller, const Drover__HostRecord *record,
                         struct controller_host *host, uint64_t now_ms)
{
    struct controller_power *power = &host->power;
    bool waits = power->step == CONTROLLER_POWER_STEP_CYCLE_BOOT ||
                 power->step == CONTROLLER_POWER_STEP_PROVEN;
    bool off = power->step >= CONTROLLER_POWER_STEP_CYCLE_OFF &&
               power->step != CONTROLLER_POWER_STEP_PROVEN;
    if (power->step == CONTROLLER_POWER_STEP_FENCE_PROOF && is_proven_off(record)) {
        finish(power, "");
        return 0;
    }
    if (power->step == CONTROLLER_POWER_STEP_GUID_IS_ON && power->set_index != record->power->set_index) {
        power->step = CONTROLLER_POWER_STEP_GUID; /* the GUID was that of other settings */
    }
    if (power->step == CONTROLLER_POWER_STEP_CYCLE_SILENT) {
        uint64_t until_ms = power->off_ms + controller->timing.lease_ms;
        if (now_ms < until_ms) {
            return (uint32_t)(until_ms - now_ms);
        }
        power->other =
            heard_ms(controller, host) > power->off_ms + controller->timing.suspect_ms;
        go(power, CONTROLLER_POWER_STEP_CYCLE_ON, now_ms + ORDER_MS);
    }
    if (power->step == CONTROLLER_POWER_STEP_CYCLE_BOOT &&
        record->state == DROVER__HOST_STATE__HOST_STATE_UP &&
        strcmp(record->boot_id, power->boot_id) != 0) {
        test_passed(controller, record, host, "the host was power-cycled", now_ms);
        return 0; /* the record may be another one now */
    }
    if (power->step == CONTROLLER_POWER_STEP_PROVEN && power_proven(record)) {
        finish(power, "");
        return 0;
    }
    if (now_ms >= power->step_until_ms) {
        char text[ERROR_TEXT_SIZE];
        (void)snprintf(text, sizeof(text), "aborted%s: %.200s",
                       off ? "; the host may be powered off, power it on manually" : "",
                       power->text[0] != '\0' ? power->text : "no answer in time");
        finish(power, text);
        return 0;
    }
    if (power->question_id != 0 || host->death_proposal != 0 || waits) {
        return controller->timing.renew_ms;
    }
    if (now_ms < power->next_ms) {
        return (uint32_t)(power->next_ms - now_ms);
    }
    return ask(controller, record, host, action_of(power->step), now_ms);
}

uint32_t controller_power_look(struct controller *controller,
                               const struct cluster_state *state,
                               const Drover__HostRecord *record,
                               struct controller_host *host, uint64_t now_ms)
{
    struct controller_power *power = &host->power;
    if (record->power == NULL || record->host_id == controller->own_host_id) {
        power->step = CONTROLLER_POWER_STEP_NONE;
        return controller->timing.renew_ms;
    }
    if (power->step != CONTROLLER_POWER_STEP_NONE) {
        uint32_t wait_ms = carry_on(controller, record, host, now_ms);
        if (power->step != CONTROLLER_POWER_STEP_NONE) {
            return wait_ms;
        }
    }
    if (power->set_index != record->power->set_index) {
        power->text[0] = '\0'; /* what the agent before said is not this one's */
    }
    return watch(controller, state, record, host, now_ms);
}

/* ---- answers -------------------------------------------------------------------------
 */

static void propose_off(struct controller *controller, const Drover__HostRecord *record,
                        struct controller_host *host, uint64_t now_ms)
{
    const struct death_case known = controller_death_case(controller, record, host);
    uint64_t base_ms =
        known.granted_ms > known.lead_ms ? known.granted_ms : known.lead_ms;
    char detail[ERROR_TEXT_SIZE];
    (void)snprintf(detail, sizeof(detail), "its fence agent (%s) reports that it is powered off",
                   record->power->agent);
    Drover__Proof proof = DROVER__PROOF__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_POWER_OFF;
    proof.detail = detail;
    proof.silent_ms = now_ms > base_ms ? now_ms - base_ms : 0;
    proof.lease_ms = controller->timing.lease_ms;
    controller_call_dead(controller, record, host, &proof);
}

/* "Off" counts for the host as it was when the question was asked, and only if nothing
 * was heard of it since. */
static bool take_off(struct controller *controller, const Drover__HostRecord *record,
                     struct controller_host *host, uint64_t now_ms)
{
    const struct controller_power *power = &host->power;
    const struct power_question asked = {
        .asked_ms = power->asked_ms,
        .set_index = power->set_index,
        .boot_id = power->boot_id,
        .incarnation = power->incarnation,
    };
    if (host->death_proposal != 0 || is_proven_off(record) ||
        !power_off_proves(record, &asked, heard_ms(controller, host))) {
        return false;
    }
    propose_off(controller, record, host, now_ms);
    return true;
}

static void watch_answered(struct controller *controller,
                           const Drover__HostRecord *record, struct controller_host *host,
                           const struct power_answer *answer, uint64_t now_ms)
{
    struct controller_power *power = &host->power;
    if (power->action == POWER_ACTION_OFF) {
        power->check_next = true;
        power->next_ms = now_ms;
        return;
    }
    power->check_next = false;
    if (answer->done && answer->off && take_off(controller, record, host, now_ms)) {
        return;
    }
    put_off(controller, power, now_ms);
    if (!answer->done && !power->trouble_told) {
        power->trouble_told = true;
        controller_event(controller, EVENT_HOST_POWER_UNKNOWN, (struct controller_subject){.host_id = record->host_id},
                         EVENT_ARGUMENTS(.host = record->name, .reason = answer->text));
    }
}

/* The GUID that its agent tells, beside what this and the other hosts say of themselves.
 */
static void judge_guid(struct controller *controller, const struct cluster_state *state,
                       const Drover__HostRecord *record, struct controller_host *host,
                       const char *guid, uint64_t now_ms)
{
    char text[ERROR_TEXT_SIZE];
    for (unsigned i = 0; i < controller->host_count; i++) {
        const struct controller_host *other = &controller->hosts[i];
        const Drover__HostRecord *known = cluster_state_host(state, other->host_id);
        if (other != host && other->report != NULL && known != NULL &&
            power_same_machine(other->report->machine_guid, guid)) {
            (void)snprintf(text, sizeof(text),
                           "it controls host '%s': correct its address", known->name);
            test_failed(controller, record, host, text);
            return;
        }
    }
    if (host->report == NULL || !power_same_machine(host->report->machine_guid, guid)) {
        (void)snprintf(text, sizeof(text),
                       "the GUID of its machine (%s) does not match this host: correct the address, or drain the host "
                       "and test with --power-cycle",
                       guid);
        finish(&host->power, text);
        return;
    }
    (void)snprintf(host->power.proven_by, sizeof(host->power.proven_by), "both report GUID %s", guid);
    go(&host->power, CONTROLLER_POWER_STEP_GUID_IS_ON, now_ms + ORDER_MS);
}

static void step_done(struct controller *controller, const struct cluster_state *state,
                      const Drover__HostRecord *record, struct controller_host *host,
                      const struct power_answer *answer, uint64_t now_ms)
{
    struct controller_power *power = &host->power;
    uint64_t until_ms = now_ms + ORDER_MS;
    power->text[0] = '\0';
    switch (power->step) {
    case CONTROLLER_POWER_STEP_FENCE_OFF:
        go(power, CONTROLLER_POWER_STEP_FENCE_PROOF, until_ms);
        break;
    case CONTROLLER_POWER_STEP_FENCE_PROOF:
        if (!answer->off || !take_off(controller, record, host, now_ms)) {
            put_off(controller, power, now_ms);
        }
        break;
    case CONTROLLER_POWER_STEP_GUID:
        judge_guid(controller, state, record, host, answer->text, now_ms);
        break;
    case CONTROLLER_POWER_STEP_GUID_IS_ON:
    case CONTROLLER_POWER_STEP_CYCLE_BEGIN:
        if (answer->off) {
            test_failed(controller, record, host,
                        "it reports the running host as powered off: correct its address");
        } else if (power->step == CONTROLLER_POWER_STEP_GUID_IS_ON) {
            test_passed(controller, record, host, power->proven_by, now_ms);
        } else {
            go(power, CONTROLLER_POWER_STEP_CYCLE_OFF, until_ms);
        }
        break;
    case CONTROLLER_POWER_STEP_CYCLE_OFF:
        go(power, CONTROLLER_POWER_STEP_CYCLE_IS_OFF, until_ms);
        break;
    case CONTROLLER_POWER_STEP_CYCLE_IS_OFF:
        if (answer->off) {
            go(power, CONTROLLER_POWER_STEP_CYCLE_SILENT, until_ms);
            power->off_ms = now_ms;
        } else {
            put_off(controller, power, now_ms);
        }
        break;
    case CONTROLLER_POWER_STEP_CYCLE_ON:
        if (power->other) {
            test_failed(controller, record, host,
                        "it power-cycled another machine: correct its address");
        } else {
            go(power, CONTROLLER_POWER_STEP_CYCLE_BOOT, now_ms + BOOT_MS);
        }
        break;
    default:
        break;
    }
}

/* Who pulls a plug does it before he says so: what was on before that is asked again. */
static void note_status(struct controller_power *power,
                        const struct power_answer *answer, uint64_t now_ms)
{
    power->status_on = answer->done && !answer->off;
    power->status_ms = power->status_on ? power->asked_ms : now_ms;
}

void controller_power_answer(struct controller *controller,
                             const struct cluster_state *state,
                             const struct power_answer *answer, uint64_t now_ms)
{
    struct controller_host *host = NULL;
    for (unsigned i = 0; i < controller->host_count; i++) {
        if (controller->hosts[i].power.question_id == answer->question_id) {
            host = &controller->hosts[i];
        }
    }
    if (host == NULL || answer->question_id == 0 || !controller_leads(controller)) {
        return; /* of an earlier term */
    }
    struct controller_power *power = &host->power;
    power->question_id = 0;
    if (power->action == POWER_ACTION_STATUS) {
        note_status(power, answer, now_ms);
    }
    const Drover__HostRecord *record = cluster_state_host(state, host->host_id);
    if (record == NULL || record->power == NULL ||
        record->power->set_index != power->set_index) {
        bool tested = record != NULL && record->power != NULL && is_guid_test(power->step);
        power->step = tested ? CONTROLLER_POWER_STEP_GUID : CONTROLLER_POWER_STEP_NONE; /* with the new settings, then */
        power->next_ms = tested ? now_ms : power->next_ms;
        return;
    }
    if (power->step == CONTROLLER_POWER_STEP_NONE) {
        watch_answered(controller, record, host, answer, now_ms);
    } else if (power->action != action_of(power->step)) {
        power->next_ms = now_ms; /* it was asked before the order came */
    } else if (answer->done) {
        step_done(controller, state, record, host, answer, now_ms);
    } else if (is_guid_test(power->step)) {
        finish(power, answer->text);
    } else {
        (void)snprintf(power->text, sizeof(power->text), "%s", answer->text);
        put_off(controller, power, now_ms);
    }
}

int controller_power_objects(struct controller *controller,
                             const Drover__HostRecord *record,
                             struct controller_host *host, uint64_t asked_ms,
                             uint64_t now_ms, struct error *err)
{
    struct controller_power *power = &host->power;
    if (!power_proven(record)) {
        return 0;
    }
    if (power->status_ms < asked_ms || power->status_ms == 0) {
        if (power->question_id == 0 && power->step == CONTROLLER_POWER_STEP_NONE) {
            (void)ask(controller, record, host, POWER_ACTION_STATUS, now_ms);
        }
        return error_set(err, -EAGAIN,
                         "the fence agent of host '%s' has not responded yet: try again",
                         record->name);
    }
    return power->status_on
               ? error_set(
                     err, DROVER_EWRONGSTATE,
                     "the fence agent of host '%s' reports that it is powered on: 'drover node fence %s' powers it off",
                     record->name, record->name)
               : 0;
}

/* ---- orders --------------------------------------------------------------------------
 */

static int begin(struct controller *controller, const struct cluster_state *state,
                 uint64_t host_id, struct controller_host **ret_host, struct error *err)
{
    const Drover__HostRecord *record = cluster_state_host(state, host_id);
    struct controller_host *host = controller_host_get(controller, host_id);
    if (record == NULL || host == NULL || record->power == NULL) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "this host has no fence agent: configure one with 'drover node fence-agent %s --agent ...'",
                         record != NULL ? record->name : "HOST");
    }
    if (host_id == controller->own_host_id) {
        return error_set(
            err, DROVER_ENOTLEADER,
            "host '%s' is the cluster leader and cannot fence itself: another host must be online to take over",
            record->name);
    }
    bool outdated = is_guid_test(host->power.step) && record->power->set_index != host->power.set_index;
    if (host->power.step != CONTROLLER_POWER_STEP_NONE && !outdated) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "the fence agent of host '%s' is busy: wait until it has finished",
                         record->name);
    }
    host->power.text[0] = '\0';
    *ret_host = host;
    return 0;
}

int controller_power_fence(struct controller *controller,
                           const struct cluster_state *state, uint64_t host_id,
                           uint64_t now_ms, struct error *err)
{
    struct controller_host *host = NULL;
    int rv = begin(controller, state, host_id, &host, err);
    if (host == NULL) {
        return rv;
    }
    const Drover__HostRecord *record = cluster_state_host(state, host_id);
    if (!power_proven(record)) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "the fence agent of host '%s' has not been tested: run 'drover node fence-agent %s --test'",
            record->name, record->name);
    }
    if (is_proven_off(record)) {
        return 0;
    }
    rv = controller_can_spare(controller, state, host_id, now_ms, err);
    if (rv == 0) {
        go(&host->power, CONTROLLER_POWER_STEP_FENCE_OFF, now_ms + ORDER_MS);
    }
    return rv;
}

int controller_power_test(struct controller *controller,
                          const struct cluster_state *state, uint64_t host_id, bool cycle,
                          uint64_t now_ms, struct error *err)
{
    struct controller_host *host = NULL;
    int rv = begin(controller, state, host_id, &host, err);
    if (host == NULL) {
        return rv;
    }
    const Drover__HostRecord *record = cluster_state_host(state, host_id);
    if (!controller_host_usable(controller, host_id, now_ms)) {
        bool began = now_ms - controller->grantor.lead_ms < controller->timing.suspect_ms; /* it may not have spoken yet */
        return error_set(err, began ? DROVER_ENOTLEADER : DROVER_EWRONGSTATE,
                         "host '%s' must be online for the test of its fence agent",
                         record->name);
    }
    if (cycle && (!record->draining || cluster_state_host_vms(state, host_id)->count > 0)) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "this test powers off host '%s': drain it first ('drover node drain %s')",
                         record->name, record->name);
    }
    rv = cycle ? controller_can_spare(controller, state, host_id, now_ms, err) : 0;
    if (rv != 0) {
        return rv;
    }
    go(&host->power,
       cycle ? CONTROLLER_POWER_STEP_CYCLE_BEGIN : CONTROLLER_POWER_STEP_GUID,
       now_ms + ORDER_MS);
    return 0;
}

bool controller_power_busy(const struct controller *controller, uint64_t host_id,
                           const char **ret_text)
{
    static const char *const texts[] = {
        [CONTROLLER_POWER_STEP_FENCE_OFF] = "powering off",
        [CONTROLLER_POWER_STEP_FENCE_PROOF] = "checking that the power is off",
        [CONTROLLER_POWER_STEP_GUID] = "identifying the machine",
        [CONTROLLER_POWER_STEP_GUID_IS_ON] = "checking that the power is on",
        [CONTROLLER_POWER_STEP_CYCLE_BEGIN] = "checking that the power is on",
        [CONTROLLER_POWER_STEP_CYCLE_OFF] = "powering off",
        [CONTROLLER_POWER_STEP_CYCLE_IS_OFF] = "checking that the power is off",
        [CONTROLLER_POWER_STEP_CYCLE_SILENT] = "checking that this host is off",
        [CONTROLLER_POWER_STEP_CYCLE_ON] = "powering on",
        [CONTROLLER_POWER_STEP_CYCLE_BOOT] = "waiting for the host to boot",
        [CONTROLLER_POWER_STEP_PROVEN] = "recording the result",
    };
    *ret_text = "";
    for (unsigned i = 0; i < controller->host_count; i++) {
        const struct controller_power *power = &controller->hosts[i].power;
        if (controller->hosts[i].host_id == host_id) {
            bool busy = power->step != CONTROLLER_POWER_STEP_NONE;
            *ret_text = busy ? texts[power->step] : power->text;
            return busy;
        }
    }
    return false;
}
