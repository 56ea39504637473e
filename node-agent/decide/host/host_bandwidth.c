/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of this host's migrations, and their shares of its bandwidth budget. */
#include "consensus/events/problem.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/migration_rdma.h"
#include "node-agent/decide/host/host_core_private.h"

void host_core_networks(struct host_core *core, const struct host_networks *networks)
{
    core->networks = *networks;
}

void host_core_move_routed(struct host_core *core, uint64_t vm_id, uint64_t next_epoch,
                           const struct migration_route *route)
{
    struct host_vm *vm = host_table_find(core, vm_id);
    if (vm != NULL) {
        vm->route_epoch = next_epoch;
        vm->route = *route;
    }
}

/* The record outlasts the transfer by a round trip through the log, in which others can use the bandwidth. */
static bool has_ended(const Drover__VmMigrationStatus *report)
{
    return report->state == DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE ||
           report->state == DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED ||
           report->state == DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED;
}

static struct migration_route route_of(const struct host_core *core, const struct cluster_state *state,
                                       const struct host_vm *vm, const Drover__Migration *migration, bool over_rdma)
{
    const Drover__HostRecord *target = cluster_state_host(state, migration->target_host_id);
    struct migration_route route = vm->route;
    if (vm->route_epoch != migration->next_epoch) { /* not connected yet, or by an earlier run of the agent */
        route = migration_route_guess(cluster_state_host(state, core->identity.host_id), target);
        const struct host_network *own = host_networks_by_kind(&core->networks, route.to.kind);
        route.from = own != NULL ? *own : route.from;
    }
    if (over_rdma) {
        struct host_networks theirs;
        host_networks_read(target, &theirs);
        route =
            (struct migration_route){.from = host_networks_rdma(&core->networks), .to = host_networks_rdma(&theirs)};
    }
    return route;
}

void host_bandwidth_share(struct host_core *core, const struct cluster_state *state)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    core->flow_count = 0;
    for (size_t i = 0; i < vms->count && core->flow_count < HOST_FLOWS_MAX; i++) {
        const Drover__Migration *migration = vms->at[i]->migration;
        struct host_vm *vm = host_table_find(core, vms->at[i]->vm_id);
        if (vm == NULL || vms->at[i]->spec->container || migration->source_host_id != core->identity.host_id ||
            migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY) {
            continue;
        }
        const struct host_vmm *vmm = host_vmm_find(vm, vms->at[i]->epoch);
        const Drover__VmMigrationStatus *report = vmm != NULL && vmm->status != NULL ? vmm->status->migration : NULL;
        bool reports = report != NULL && report->next_epoch == migration->next_epoch;
        if (reports && has_ended(report)) {
            continue;
        }
        bool over_rdma = migration_rdma_in_use(migration, reports && PROBLEM_IS(report, notice, RDMA_FALLBACK));
        core->flows[core->flow_count++] =
            (struct migration_flow){.vm_id = vm->vm_id,
                                    .target_host_id = migration->target_host_id,
                                    .route = route_of(core, state, vm, migration, over_rdma)};
    }
    migration_budget_share(state, core->identity.host_id, core->identity.move_bandwidth, core->flows, core->flow_count);
}

uint64_t host_bandwidth_of(const struct host_core *core, uint64_t vm_id)
{
    for (size_t i = 0; i < core->flow_count; i++) {
        if (core->flows[i].vm_id == vm_id) {
            return core->flows[i].share;
        }
    }
    return core->flow_count == HOST_FLOWS_MAX && core->flows[0].share != 0 ? MIGRATION_BUDGET_SHARE_MIN : 0;
}

uint64_t host_core_move_share(struct host_core *core, const struct cluster_state *state, uint64_t vm_id, uint64_t epoch)
{
    struct host_vm *vm = host_table_find(core, vm_id);
    struct host_vmm *vmm = vm != NULL ? host_vmm_find(vm, epoch) : NULL;
    host_bandwidth_share(core, state);
    uint64_t share = host_bandwidth_of(core, vm_id);
    if (vmm != NULL) {
        vmm->bandwidth = share;
    }
    return share;
}
