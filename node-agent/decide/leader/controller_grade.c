/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader's part in the grades of hosts (consensus/state/monitor/host_grade.h): it ends probations, and gives one
 * host at a time its turn to be evacuated. A host keeps the turn only while its VMs can go somewhere, so that a VM
 * without a target holds up no other host. Nor does a host whose VMs only wait for replica moves, which need no turn.
 */
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec_container.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/update/update.h"
#include "consensus/state/vm/migration_tries.h"
#include "node-agent/decide/leader/controller_private.h"
#include "proto/vmm_end.h"

struct judging {
    struct controller *controller;
    const struct cluster_state *state;
    uint64_t now_ms;
};

enum outlook {
    OUTLOOK_EMPTY,
    OUTLOOK_STUCK,
    OUTLOOK_LATER,  /* its VMs cannot migrate at this moment: they are starting, or the host is unreachable */
    OUTLOOK_COPIES, /* nothing more can begin before a replica move has ended */
    OUTLOOK_MIGRATES,
};

/* A target that misses one renewal does not make an evacuation stuck. */
static bool is_expected(const void *owner, uint64_t host_id)
{
    const struct judging *judging = owner;
    return controller_host_expected(judging->controller, host_id, judging->now_ms);
}

static void explain(const struct judging *judging, const Drover__VmRecord *vm, uint32_t excluded, struct error *err)
{
    const struct placement_view view = {is_expected, judging};
    if (placement_plan_is_excluded(judging->state, &view, vm, excluded)) {
        (void)error_set(
            err, DROVER_ENOCAPACITY,
            "each host that could take VM '%s{vm}' has the same fault, has or had a severe one, or lacks an "
            "uplink: see 'drover node health'",
            vm->spec->name);
    } else {
        (void)placement_plan_explain(judging->state, &view, vm, err);
    }
}

/* What keeps the VM from migrating to any host; NULL: nothing. */
static const char *obstacle_of(const struct controller *controller, const Drover__VmRecord *vm)
{
    uint64_t host_id = 0, at_ms = 0;
    if (controller_needs_restart(controller, vm)) {
        return controller_observed(controller, vm->vm_id, &host_id, &at_ms)->memory_poisoned
                   ? VMM_END_POISONED_STAYS
                   : "has an old drover-vmm: restart the VM";
    }
    return migration_tries_exhausted(vm) ? "has failed to migrate too often: retry with 'drover node drain'" : NULL;
}

/* Adds the VM to the plan if it could migrate. `err` says why it cannot. */
static enum outlook judge_vm(const struct judging *judging, const Drover__HostRecord *host, const Drover__VmRecord *vm,
                             struct placement_plan *plan, struct error *err)
{
    const Drover__ClusterState *view = cluster_state_view(judging->state);
    if (vm->owner_host_id != host->host_id || !controller_wants_host(vm) || vm->vm_id == update_drill_vm(view) ||
        selftest_owns_vm(view->selftest, vm->vm_id)) {
        return OUTLOOK_EMPTY;
    }
    if (vm->migration != NULL || vm->pending_migration != NULL) {
        return vm->migration != NULL ? OUTLOOK_MIGRATES : OUTLOOK_COPIES;
    }
    if (vm->spec->no_restart) {
        (void)error_set(err, DROVER_EWRONGSTATE, "container '%s{vm}' " VM_SPEC_CONTAINER_STAYS, vm->spec->name,
                        vm->spec->name);
        return OUTLOOK_STUCK;
    }
    const char *obstacle = obstacle_of(judging->controller, vm);
    if (obstacle != NULL) {
        (void)error_set(err, DROVER_EWRONGSTATE, "VM '%s{vm}' %s", vm->spec->name, obstacle);
        return OUTLOOK_STUCK;
    }
    if (!controller_may_move(judging->controller, vm)) {
        (void)error_set(err, DROVER_EWRONGSTATE, "VM '%s{vm}' may not be running: see 'drover vm list'",
                        vm->spec->name);
        return OUTLOOK_LATER;
    }
    placement_plan_add(
        plan, (struct placement_request){.vm_id = vm->vm_id,
                                         .need = PLACEMENT_NEED_LEAVE,
                                         .excluded_hosts = placement_health_excluded_by_grade(view, host, vm->spec)});
    return OUTLOOK_STUCK;
}

static enum outlook judge_host(const struct judging *judging, const Drover__HostRecord *host, struct error *err)
{
    const struct cluster_vms *vms = cluster_state_host_vms(judging->state, host->host_id);
    CLEANUP(placement_plan_done) struct placement_plan plan = {0};
    enum outlook outlook = OUTLOOK_EMPTY;
    unsigned copying = 0;
    for (size_t i = 0; i < vms->count && outlook != OUTLOOK_MIGRATES; i++) {
        enum outlook one = judge_vm(judging, host, vms->at[i], &plan, err);
        outlook = one > outlook ? one : outlook;
        copying += one == OUTLOOK_COPIES;
    }
    if (outlook == OUTLOOK_MIGRATES || plan.count == 0) {
        return outlook;
    }
    if (placement_plan_solve(&plan, judging->state, &(struct placement_view){is_expected, judging}) != 0) {
        return OUTLOOK_MIGRATES; /* no memory: the next look decides */
    }
    for (size_t i = 0; i < plan.count; i++) {
        const struct placement_request *request = &plan.requests[i];
        if (request->host_id != 0 &&
            (copying < CONTROLLER_PENDING_PER_HOST ||
             !placement_replicas_are_missing(cluster_state_view(judging->state),
                                             cluster_state_vm(judging->state, request->vm_id), request->host_id))) {
            return OUTLOOK_MIGRATES;
        }
    }
    explain(judging, cluster_state_vm(judging->state, plan.requests[0].vm_id), plan.requests[0].excluded_hosts, err);
    if (plan.count > 1) {
        const struct error first = *err;
        (void)error_inherit(err, error_set(err, first.code, "%zu VMs cannot leave. %s", plan.count, first.text),
                            &first);
    }
    return outlook;
}

static void propose(struct controller *controller, const Drover__HostRecord *host, Drover__RegradeAction action,
                    const char *obstacle)
{
    Drover__HostRegrade order = DROVER__HOST_REGRADE__INIT;
    order.host_id = host->host_id;
    order.action = action;
    order.since_index = host->grading->since_index;
    order.obstacle = (char *)(uintptr_t)obstacle; /* only packed from */
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_REGRADE;
    command.host_regrade = &order;
    (void)controller_propose(controller, &command); /* refused or lost: the next look sees it */
}

/* An end that is too far ahead is from a wrong clock. */
static bool probation_is_over(const Drover__HostGrading *grading, uint64_t now_unix_ms)
{
    uint64_t until_unix_ms = grading->probation_until_unix_ms;
    return until_unix_ms != 0 && now_unix_ms != 0 &&
           (now_unix_ms >= until_unix_ms || until_unix_ms - now_unix_ms > 2 * HOST_GRADE_PROBATION_MS);
}

static bool is_stuck_for(const Drover__HostGrading *grading, const char *obstacle)
{
    char stored[ERROR_TEXT_SIZE];
    text_for_people(obstacle, stored, sizeof(stored));
    return grading->evacuation == DROVER__EVACUATION__EVACUATION_STUCK && strcmp(grading->obstacle, stored) == 0;
}

static void take_turns(const struct judging *judging)
{
    const Drover__ClusterState *view = cluster_state_view(judging->state);
    const Drover__HostRecord *running = host_grade_evacuating(view), *next = NULL, *stalled = NULL, *copying = NULL;
    struct error stalled_err = {0};
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        struct error err = {0};
        if (host_grade_in_force(view, host) != DROVER__HOST_GRADE__HOST_GRADE_EVACUATE) {
            continue;
        }
        Drover__Evacuation evacuation = host->grading->evacuation;
        enum outlook outlook = judge_host(judging, host, &err);
        if (outlook == OUTLOOK_EMPTY && evacuation != DROVER__EVACUATION__EVACUATION_DONE) {
            propose(judging->controller, host, DROVER__REGRADE_ACTION__REGRADE_ACTION_END_EVACUATION, "");
        } else if (outlook == OUTLOOK_STUCK && !is_stuck_for(host->grading, err.text)) {
            propose(judging->controller, host, DROVER__REGRADE_ACTION__REGRADE_ACTION_END_EVACUATION, err.text);
        } else if (outlook == OUTLOOK_LATER && host == running) {
            stalled = host;
            stalled_err = err;
        } else if (outlook == OUTLOOK_COPIES && host == running) {
            stalled = host;
            (void)error_set(&stalled_err, DROVER_EWRONGSTATE,
                            "its VMs leave once their replicas have moved, and another failing host goes first: see "
                            "'drover task list'");
        } else if (outlook == OUTLOOK_COPIES) {
            copying = host;
        } else if (outlook == OUTLOOK_MIGRATES && host != running &&
                   (next == NULL || host->grading->since_index < next->grading->since_index)) {
            next = host;
        }
    }
    next = next == NULL && running == NULL ? copying : next;
    if (next != NULL && running == NULL) {
        propose(judging->controller, next, DROVER__REGRADE_ACTION__REGRADE_ACTION_BEGIN_EVACUATION, "");
    } else if (next != NULL && stalled != NULL) {
        propose(judging->controller, stalled, DROVER__REGRADE_ACTION__REGRADE_ACTION_END_EVACUATION, stalled_err.text);
    }
}

uint32_t controller_grades(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    if (controller->grades_ms == 0) { /* a new leader first hears from the hosts */
        controller->grades_ms = now_ms + controller->timing.lease_ms;
    }
    bool any = false;
    for (size_t i = 0; i < view->n_hosts; i++) {
        any = any || view->hosts[i]->grading != NULL;
    }
    if (!any || now_ms < controller->grades_ms) {
        return any ? (uint32_t)(controller->grades_ms - now_ms) : UINT32_MAX;
    }
    controller->grades_ms = now_ms + controller->timing.suspect_ms;
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        if (host->grading != NULL && probation_is_over(host->grading, controller_clock(controller, state, now_ms))) {
            propose(controller, host, DROVER__REGRADE_ACTION__REGRADE_ACTION_END_PROBATION, "");
        }
    }
    take_turns(&(struct judging){controller, state, now_ms});
    return controller->timing.suspect_ms;
}

bool controller_grade_departure(const Drover__ClusterState *view, const Drover__VmRecord *vm,
                                const Drover__HostRecord *owner, struct controller_departure *ret_departure)
{
    const Drover__Uplink *uplink = placement_health_lost_uplink(view, owner, vm->spec);
    char reason[HOST_GRADE_REASON_SIZE];
    if (uplink != NULL) {
        ret_departure->cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UPLINK_DOWN;
        ret_departure->excluded_hosts = placement_health_excluded_by_uplink(view, owner, vm->spec);
        (void)snprintf(ret_departure->why, sizeof(ret_departure->why),
                       "its bridge %.15s has no carrier on %.15s ('drover cluster set failing-hosts warn' stops such "
                       "migrations)",
                       uplink->bridge, uplink->port);
        return true;
    }
    if (!placement_health_evacuates(view, owner)) {
        return false;
    }
    ret_departure->cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_HOST_FAILING;
    ret_departure->excluded_hosts = placement_health_excluded_by_grade(view, owner, vm->spec);
    (void)snprintf(ret_departure->why, sizeof(ret_departure->why),
                   "%.130s ('drover node health %.63s --acknowledge' keeps VMs there)",
                   host_grade_reason(owner, reason), owner->name);
    return true;
}
