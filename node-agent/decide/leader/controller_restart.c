/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/leader/controller_restart.h"

#include <stdio.h>

#include "base/err.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/vm_hold.h"
#include "node-agent/decide/leader/controller_private.h"

/* While all hosts are shut down, a fallback would only lose the change. */
static bool fallback_helps(const struct controller *controller, const struct cluster_state *state,
                           const Drover__VmRecord *vm, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    Drover__VmRecord reverted = *vm;
    struct placement_choice choice;
    reverted.spec = vm_hold_previous(vm);
    bool allowed = vm_hold_fallback(record, vm) != NULL;
    for (size_t i = 0; allowed && i < record->n_hosts; i++) {
        if (controller_plan_confirm(controller, state, &reverted, record->hosts[i]->host_id, now_ms, &choice)) {
            return true;
        }
    }
    return false;
}

uint64_t controller_restart_give_up(struct controller *controller, const struct cluster_state *state,
                                    const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    /* Hosts that have not failed come first, so all have failed once the best one has. */
    const Drover__VmFailure *failure = record_failure(vm, host_id);
    if (vm->hold == NULL || (host_id != 0 && (failure == NULL || vm->last_error[0] == '\0'))) {
        return 0;
    }
    if (!task_record_is_active(task_record_find(record, vm->task_id)) &&
        ((host_id == 0 && vm_hold_is_for_edit(vm)) || !fallback_helps(controller, state, vm, now_ms))) {
        return 0;
    }
    /* Other hosts may fail for reasons that have nothing to do with the change. */
    const Drover__VmFailure *own = record_failure(vm, vm->hold->host_id);
    struct error cause = {0};
    failure = own != NULL ? own : failure;
    if (failure != NULL) {
        (void)snprintf(cause.text, sizeof(cause.text), "%s", REASON_TEXT(failure, reason));
    } else {
        controller_plan_explain(controller, state, vm, now_ms, &cause);
    }
    Drover__VmRestartFailed failed = DROVER__VM_RESTART_FAILED__INIT;
    failed.vm_id = vm->vm_id;
    failed.epoch_high = vm->epoch_high;
    failed.hold_index = vm->hold->index;
    failed.cause = cause.text;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART_FAILED;
    command.vm_restart_failed = &failed;
    return controller_propose(controller, &command);
}
