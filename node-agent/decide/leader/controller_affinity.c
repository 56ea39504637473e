/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repairs broken affinity rules by live migration, once a minute, where the planner finds hosts that break fewer. A
 * repair never takes failover capacity, and migrates a VM at most once an hour.
 */
#include <stdio.h>

#include "base/cleanup.h"
#include "consensus/placement/affinity.h"
#include "consensus/placement/failover.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/update.h"
#include "node-agent/decide/leader/controller_private.h"

#define PERIOD_LEASES 12u
#define REST_MS       (UINT64_C(3600) * 1000)
#define REPAIR_LEVEL  3u

struct sweep {
    struct controller *controller;
    const struct cluster_state *state;
    uint64_t now_ms, now_unix_ms;
    struct placement_plan plan;
    bool any;
    const Drover__VmRecord *subject; /* of find_cause() */
    struct controller_departure departure;
};

static void sweep_done(struct sweep *sweep)
{
    placement_plan_done(&sweep->plan);
}

/* Also after a repair that failed. A time far ahead came from a wrong clock. */
static bool rests(const struct sweep *sweep, const Drover__VmRecord *vm)
{
    const Drover__Placement *placement = vm->placement;
    return placement != NULL && placement->cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_AFFINITY &&
           placement->unix_ms + REST_MS > sweep->now_unix_ms && placement->unix_ms < sweep->now_unix_ms + REST_MS;
}

static void add_vm(struct sweep *sweep, const Drover__VmRecord *vm)
{
    if (vm != NULL && !vm->spec->container && vm->dependence == NULL && vm->pending_migration == NULL &&
        controller_may_move(sweep->controller, vm) && !rests(sweep, vm) &&
        !controller_must_move(sweep->controller, sweep->state, vm)) {
        placement_plan_add(&sweep->plan, (struct placement_request){.vm_id = vm->vm_id, .need = PLACEMENT_NEED_REPAIR});
        sweep->any = true;
    }
}

static void add_rule(void *owner, const struct affinity_rule *rule)
{
    add_vm(owner, rule->vm);
    add_vm(owner, rule->other);
}

static void find_cause(void *owner, const struct affinity_rule *rule)
{
    struct sweep *sweep = owner;
    char text[AFFINITY_TEXT_SIZE];
    if (rule->vm == sweep->subject || rule->other == sweep->subject) {
        sweep->departure.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_AFFINITY;
        (void)snprintf(sweep->departure.why, sizeof(sweep->departure.why),
                       "%.230s. To prevent such migrations, change the rule ('drover vm set %.15s')",
                       affinity_describe(sweep->state, rule, text), affinity_option(rule));
    }
}

static bool has_lease(const void *owner, uint64_t host_id)
{
    const struct sweep *sweep = owner;
    return controller_host_usable(sweep->controller, host_id, sweep->now_ms);
}

static void repair(struct sweep *sweep, const struct placement_request *request)
{
    const struct placement_view view = {has_lease, sweep};
    const struct placement_change change = {.vm_id = request->vm_id, .to_host_id = request->host_id};
    sweep->subject = cluster_state_vm(sweep->state, request->vm_id);
    if (request->need != PLACEMENT_NEED_REPAIR || request->host_id == sweep->subject->owner_host_id ||
        !failover_allows(sweep->state, &view, &change)) {
        return;
    }
    affinity_each_broken(sweep->state, find_cause, sweep);
    /* What cannot begin now is planned again in a minute. */
    (void)controller_migrate(sweep->controller, sweep->state, sweep->subject, request->host_id, &sweep->departure,
                             sweep->now_ms);
}

uint32_t controller_affinity(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t period_ms = PERIOD_LEASES * (uint64_t)controller->timing.lease_ms;
    controller->affinity_ms = controller->affinity_ms != 0 ? controller->affinity_ms : now_ms + period_ms;
    if (now_ms < controller->affinity_ms) {
        return controller->timing.lease_ms;
    }
    controller->affinity_ms = now_ms + period_ms;
    if (record->level < REPAIR_LEVEL || record->balance == DROVER__BALANCE__BALANCE_OFF ||
        update_plan_open(record) != NULL || selftest_is_running(record->selftest)) {
        return controller->timing.lease_ms;
    }
    CLEANUP(sweep_done)
    struct sweep sweep = {.controller = controller,
                          .state = state,
                          .now_ms = now_ms,
                          .now_unix_ms = controller_clock(controller, state, now_ms)};
    controller_plan_add_all(controller, state, now_ms, &sweep.plan);
    affinity_each_broken(state, add_rule, &sweep);
    if (sweep.any && controller_plan_solve(controller, state, now_ms, &sweep.plan) == 0) {
        for (size_t i = 0; i < sweep.plan.count && controller_flights(controller) < CONTROLLER_FLIGHTS_MAX; i++) {
            repair(&sweep, &sweep.plan.requests[i]);
        }
    }
    return controller->timing.lease_ms;
}
