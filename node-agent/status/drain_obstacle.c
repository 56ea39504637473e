/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/drain_obstacle.h"

#include <stdio.h>

#include "base/err.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/spec/vm_spec_container.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/migration_tries.h"
#include "proto/old_vmm.h"
#include "proto/vmm_end.h"

void drain_obstacle_plan(struct placement_plan *plan, const struct cluster_state *state,
                         const struct placement_view *view, const Drover__HostRecord *host)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    placement_plan_add_starts(plan, state);
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (record->hosts[i] == host || cluster_state_host_empties(record->hosts[i])) {
            placement_plan_add_drain(plan, state, record->hosts[i]->host_id);
        }
    }
    (void)placement_plan_solve(plan, state, view); /* an empty plan calls no VM stuck */
}

bool drain_obstacle_find(const struct placement_plan *plan, const struct cluster_state *state,
                         const struct placement_view *view, const Drover__VmRecord *vm, const Drover__VmStatus *report,
                         char *ret_why, size_t size)
{
    if (vm->spec->no_restart) {
        struct error stays = {0};
        (void)error_set(&stays, DROVER_EWRONGSTATE, "it " VM_SPEC_CONTAINER_STAYS, vm->spec->name);
        (void)snprintf(ret_why, size, "%s", stays.text);
        return true;
    }
    if (report != NULL && report->memory_poisoned) {
        (void)snprintf(ret_why, size, "it " VMM_END_POISONED_STAYS);
        return true;
    }
    if (old_vmm_needs_restart(report)) {
        (void)snprintf(ret_why, size, "%s", OLD_VMM_REFUSAL);
        return true;
    }
    const struct placement_request *request = placement_plan_find(plan, vm->vm_id);
    const Drover__VmFailure *failure = request != NULL ? record_failure(vm, request->host_id) : NULL;
    if (request != NULL && request->host_id == 0) {
        struct error err = {0};
        (void)placement_plan_explain(state, view, vm, &err);
        (void)snprintf(ret_why, size, "%s", err.text);
        return true;
    }
    if (failure != NULL) { /* hosts that have failed are planned last, so no other one is left */
        (void)snprintf(ret_why, size, "no other host could receive it: %s", REASON_TEXT(failure, reason));
        return true;
    }
    if (migration_tries_cancelled(vm)) {
        (void)snprintf(ret_why, size, "its migration was cancelled: migrate it, stop it, or repeat the drain");
        return true;
    }
    if (migration_tries_exhausted(vm)) {
        (void)snprintf(
            ret_why, size,
            "its %smigration failed %u times ('drover events --vm %s' says why): %sstop it, or repeat the drain",
            vm->spec->container ? "" : "live ", MIGRATION_TRIES_MAX, vm->spec->name,
            vm->spec->container ? "" : "migrate it with a longer --max-downtime, ");
        return true;
    }
    return false;
}
