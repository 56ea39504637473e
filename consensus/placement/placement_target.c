/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/placement_target.h"

#include "base/err.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"

/* Also a host to which the VM's replicas must move first. */
static int check_target(const struct cluster_state *state, const struct placement_view *view,
                        const Drover__VmRecord *vm, uint64_t host_id, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    if (!placement_replicas_are_missing(record, vm, host_id)) {
        return placement_check(state, view, vm, host_id, err);
    }
    int rv = placement_check_moved(state, view, vm, host_id, err);
    return rv != 0 ? rv : placement_replicas_check(record, vm, host_id, err);
}

int placement_target_choose(const struct cluster_state *state, const struct placement_view *view,
                            const Drover__VmRecord *vm, const char *target, struct placement_choice *ret_choice,
                            struct error *err)
{
    if (target[0] == '\0') {
        placement_judge(state, view, vm, vm->owner_host_id, ret_choice);
        if (ret_choice->host_id == 0) {
            struct placement_replicas replicas;
            placement_replicas_init(&replicas, state);
            placement_judge_moved(state, view, vm, placement_replicas_targets(&replicas, vm), ret_choice);
        }
        if (ret_choice->host_id == 0 && !placement_replicas_explain(state, view, vm, err)) {
            (void)placement_choose(state, view, vm, vm->owner_host_id, err); /* tells why */
        }
        return ret_choice->host_id == 0 ? err->code : check_target(state, view, vm, ret_choice->host_id, err);
    }
    const Drover__HostRecord *host = cluster_state_host_by_name(state, target);
    if (host == NULL) {
        return error_refuse_field(err, DROVER_ENOTFOUND, "target_not_found", "target",
                                  "target: host '%.63s{host}' does not exist: see 'drover node list'", target);
    }
    if (host->host_id == vm->owner_host_id) {
        return error_refuse_field(err, DROVER_EWRONGSTATE, "vm_already_on_host", "target",
                                  "VM '%s{vm}' is already on %s: choose another host", vm->spec->name, target);
    }
    bool missing = placement_replicas_are_missing(cluster_state_view(state), vm, host->host_id);
    placement_judge_moved(state, view, vm,
                          (uint32_t)missing << record_host_position(cluster_state_view(state), host->host_id),
                          ret_choice);
    ret_choice->host_id = host->host_id;
    return check_target(state, view, vm, host->host_id, err);
}
