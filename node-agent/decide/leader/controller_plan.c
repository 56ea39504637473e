/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's one plan for all VMs that need a host (consensus/placement/placement_plan.h), and when it is renewed. */
#include "consensus/placement/failover.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/planner.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/vm_hold.h"
#include "node-agent/decide/leader/controller_private.h"

struct lease_view {
    const struct controller *controller;
    uint64_t now_ms;
};

static bool has_lease(const void *owner, uint64_t host_id)
{
    const struct lease_view *view = owner;
    return controller_host_usable(view->controller, host_id, view->now_ms);
}

static uint32_t hosts_with_lease(const struct lease_view *view, const Drover__ClusterState *record)
{
    uint32_t hosts = 0;
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        hosts |= (uint32_t)has_lease(view, record->hosts[i]->host_id) << i;
    }
    return hosts;
}

static void add_promises(const struct controller *controller, struct placement_plan *plan)
{
    for (unsigned i = 0; i < controller->try_count; i++) {
        const struct controller_try *attempt = &controller->tries[i];
        if (attempt->proposal_id != 0 && attempt->host_id != 0) {
            placement_plan_add(plan, (struct placement_request){.vm_id = attempt->vm_id,
                                                                .need = PLACEMENT_NEED_PROMISED,
                                                                .host_id = attempt->host_id});
        }
    }
}

void controller_plan_add_all(const struct controller *controller, const struct cluster_state *state, uint64_t now_ms,
                             struct placement_plan *plan)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    add_promises(controller, plan);
    placement_plan_add_starts(plan, state);
    for (size_t h = 0; h < record->n_hosts; h++) {
        const struct cluster_vms *vms = cluster_state_host_vms(state, record->hosts[h]->host_id);
        for (size_t i = 0; i < vms->count; i++) {
            struct placement_request request = {.vm_id = vms->at[i]->vm_id, .need = PLACEMENT_NEED_RETURN};
            struct controller_departure departure;
            if (controller_departure(controller, state, vms->at[i], &departure)) {
                request.need = PLACEMENT_NEED_LEAVE;
                request.excluded_hosts = departure.excluded_hosts;
            } else if (!controller_return_is_due(controller, state, vms->at[i], now_ms)) {
                continue;
            }
            placement_plan_add(plan, request);
        }
    }
}

static void expect_failovers(const struct cluster_state *state, uint32_t leased, struct placement_plan *plan)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_STARTING);
    bool begun = false;
    for (size_t i = 0; !begun && i < vms->count; i++) {
        begun = vms->at[i]->proof_index != 0 && placement_plan_needs_start(record, vms->at[i]);
    }
    for (size_t i = 0; begun && i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        if ((leased >> i & 1) == 0) {
            failover_expect(plan, state, record->hosts[i]->host_id);
        }
    }
}

/*
 * A plan with failovers is followed to its end, because it is what the forecast has promised: a new plan for the
 * remaining VMs may leave other ones down.
 */
static bool is_in_failover(const struct placement_plan *plan, const struct cluster_state *state)
{
    for (size_t i = 0; i < plan->count; i++) {
        const struct placement_request *request = &plan->requests[i];
        bool starts = request->need == PLACEMENT_NEED_START && !request->deferred && request->host_id != 0;
        const Drover__VmRecord *vm = starts ? cluster_state_vm(state, request->vm_id) : NULL;
        if (vm != NULL && vm->proof_index != 0 && placement_failures(vm, request->host_id) == 0 &&
            placement_plan_needs_start(cluster_state_view(state), vm)) {
            return true;
        }
    }
    return false;
}

/*
 * A small plan is renewed after every change. A large one is carried out for a while although the state changes with
 * each of its steps: planning thousands of starts again after each would take longer than the starts.
 */
static bool is_valid(const struct controller *controller, const struct cluster_state *state, uint64_t vm_id,
                     uint32_t hosts, uint64_t now_ms)
{
    const struct controller_plan *plan = &controller->plan;
    if (plan->made_ms == 0 || plan->hosts != hosts) {
        return false;
    }
    if (now_ms - plan->made_ms < controller->timing.lease_ms && is_in_failover(&plan->vms, state)) {
        return true;
    }
    if (plan->vms.count > PLANNER_SEARCH_VMS_MAX) {
        return now_ms - plan->made_ms < controller->timing.renew_ms;
    }
    const struct placement_request *request = placement_plan_find(&plan->vms, vm_id);
    return plan->applied_index == cluster_state_applied_index(state) &&
           now_ms - plan->made_ms < controller->timing.confirm_retry_ms && request != NULL &&
           request->need != PLACEMENT_NEED_PROMISED;
}

const struct placement_plan *controller_plan(struct controller *controller, const struct cluster_state *state,
                                             uint64_t vm_id, uint64_t now_ms)
{
    const struct lease_view owner = {controller, now_ms};
    const struct placement_view view = {has_lease, &owner};
    struct controller_plan *plan = &controller->plan;
    uint32_t hosts = hosts_with_lease(&owner, cluster_state_view(state));
    if (is_valid(controller, state, vm_id, hosts, now_ms)) {
        return &plan->vms;
    }
    placement_plan_done(&plan->vms);
    controller_plan_add_all(controller, state, now_ms, &plan->vms);
    expect_failovers(state, hosts, &plan->vms);
    (void)placement_plan_solve(&plan->vms, state, &view); /* without memory the plan is empty, and is made again */
    plan->made_ms = now_ms;
    plan->applied_index = cluster_state_applied_index(state);
    plan->hosts = hosts;
    return &plan->vms;
}

int controller_plan_solve(const struct controller *controller, const struct cluster_state *state, uint64_t now_ms,
                          struct placement_plan *plan)
{
    const struct lease_view owner = {controller, now_ms};
    return placement_plan_solve(plan, state, &(struct placement_view){has_lease, &owner});
}

void controller_plan_explain(const struct controller *controller, const struct cluster_state *state,
                             const Drover__VmRecord *vm, uint64_t now_ms, struct error *err)
{
    const struct lease_view owner = {controller, now_ms};
    (void)placement_plan_explain(state, &(struct placement_view){has_lease, &owner}, vm, err);
}

bool controller_plan_confirm(const struct controller *controller, const struct cluster_state *state,
                             const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms,
                             struct placement_choice *ret_choice)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const struct lease_view owner = {controller, now_ms};
    const struct placement_view view = {has_lease, &owner};
    long at = record_host_position(record, host_id);
    if (at < 0) {
        return false;
    }
    unsigned arrivals = controller_moves_to(state, host_id);
    struct placement_map map;
    placement_map_init(&map, state, &view);
    for (unsigned i = 0; i < controller->try_count; i++) {
        const struct controller_try *attempt = &controller->tries[i];
        const Drover__VmRecord *promised = attempt->proposal_id != 0 ? cluster_state_vm(state, attempt->vm_id) : NULL;
        long to = promised != NULL ? record_host_position(record, attempt->host_id) : -1;
        if (to >= 0 && placement_place(promised) != attempt->host_id && !vm_hold_covers(promised, attempt->host_id)) {
            placement_map_add(&map, (size_t)to, promised->spec);
            arrivals += to == at && attempt->move;
        }
    }
    if (vm->owner_host_id != 0 && placement_replicas_are_missing(record, vm, host_id)) {
        struct placement_replicas replicas;
        placement_replicas_init(&replicas, state);
        map.moved_replicas = placement_replicas_targets(&replicas, vm);
    }
    placement_map_judge(&map, vm, vm->owner_host_id, ret_choice);
    ret_choice->host_id = host_id;
    return ret_choice->verdicts[at].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE &&
           (vm->owner_host_id == 0 || arrivals < CONTROLLER_MOVES_PER_HOST);
}
