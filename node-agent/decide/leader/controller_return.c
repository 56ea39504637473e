/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Returns VMs to the host that they left for a drain or a shutdown (VmRecord.home_host_id), once that host accepts VMs
 * again and has capacity for them. One that fails to get there stays. A VM that is restarted stays on its host in the
 * same way.
 */
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/decide/leader/controller_private.h"

/* A host that has just booted keeps its lease for so long before guests are sent there.
 */
#define SETTLED_LEASES 2u

bool controller_return_is_due(const struct controller *controller, const struct cluster_state *state,
                              const Drover__VmRecord *vm, uint64_t now_ms)
{
    if (vm->home_host_id == 0 || vm->home_host_id == vm->owner_host_id || vm->dependence != NULL ||
        vm->pending_migration != NULL || placement_failures(vm, vm->home_host_id) != 0 ||
        !controller_may_move(controller, vm)) {
        return false;
    }
    const Drover__HostRecord *record = cluster_state_host(state, vm->home_host_id);
    const struct controller_host *home = record != NULL ? controller_host_find(controller, vm->home_host_id) : NULL;
    uint64_t settled_ms = SETTLED_LEASES * (uint64_t)controller->timing.lease_ms;
    return home != NULL && !cluster_state_host_empties(record) && now_ms - home->up_ms >= settled_ms &&
           controller_host_usable(controller, vm->home_host_id, now_ms);
}

uint32_t controller_return(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    static const struct controller_departure departure = {.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_RETURN,
                                                          .why = "it returns to the host that it left for maintenance"};
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_AWAY);
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        const struct controller_try *attempt = controller_try_find(controller, vm->vm_id);
        if ((attempt != NULL && (attempt->proposal_id != 0 || now_ms < attempt->next_ms)) ||
            !controller_return_is_due(controller, state, vm, now_ms) ||
            controller_moves_to(state, vm->home_host_id) >= CONTROLLER_MOVES_PER_HOST) {
            continue;
        }
        const struct placement_request *request =
            placement_plan_find(controller_plan(controller, state, vm->vm_id, now_ms), vm->vm_id);
        if (request != NULL && request->host_id == vm->home_host_id) {
            (void)controller_migrate(controller, state, vm, vm->home_host_id, &departure, now_ms); /* else later */
        }
    }
    return controller->timing.renew_ms;
}
