/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where VMs may and shall run. A fifth of the clusters has hosts with memory for one VM
 * each, and strict admission: what was admitted there must run once all hosts are up.
 */
#include <string.h>

#include "tests/sim/sim.h"

#define VIEW_LAG_MS 3000u /* so much older may be what the leader knew when it decided   \
                           */

bool sim_is_tight(const struct sim *sim)
{
    return sim->seed % 5 == 1 && !sim_is_mixed(sim);
}

uint64_t sim_memory_bytes(const struct sim *sim)
{
    return UINT64_C(1) << (sim_is_tight(sim) ? 30 : 36);
}

static uint64_t place_of(const Drover__VmRecord *vm)
{
    return vm->migration != NULL ? vm->migration->target_host_id : vm->owner_host_id;
}

static bool names(const char *wish, const Drover__VmRecord *other)
{
    return strcmp(wish, other->spec->name) == 0;
}

/* Wishes for company that the VM's place on the host would not meet. */
static unsigned unmet(const struct sim *sim, const Drover__VmRecord *vm, uint64_t host_id)
{
    const Drover__ClusterState *view = cluster_state_view(sim->truth);
    unsigned count = 0;
    for (size_t i = 0; i < view->n_vms; i++) {
        const Drover__VmRecord *other = view->vms[i];
        bool apart =
            names(vm->spec->apart_from, other) || names(other->spec->apart_from, vm);
        bool together = names(vm->spec->together_with, other) ||
                        names(other->spec->together_with, vm);
        uint64_t place = place_of(other);
        if (place != 0 && other != vm) {
            count += (apart && place == host_id) || (together && place != host_id);
        }
    }
    return count;
}

/* No VM that the wish is about has moved since the leader decided. */
static bool is_calm(struct sim *sim, uint64_t decided_ms)
{
    for (unsigned i = 0; i < SIM_VMS_MAX; i++) {
        if (sim->vms[i].vm_id != 0 && sim->vms[i].placed_ms + VIEW_LAG_MS > decided_ms) {
            return false;
        }
    }
    return true;
}

void sim_check_place(struct sim *sim, const Drover__Command *command)
{
    const Drover__VmAssign *assign = command->vm_assign;
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, assign->vm_id);
    const Drover__PlacementVerdict *chosen = NULL;
    if (assign->placement == NULL || vm->home_host_id != 0 ||
        !is_calm(sim, command->at_unix_ms - SIM_UNIX_MS)) {
        return;
    }
    for (size_t i = 0; i < assign->placement->n_verdicts; i++) {
        const Drover__PlacementVerdict *verdict = assign->placement->verdicts[i];
        chosen = verdict->host_id == assign->host_id ? verdict : chosen;
    }
    for (size_t i = 0; chosen != NULL && i < assign->placement->n_verdicts; i++) {
        const Drover__PlacementVerdict *other = assign->placement->verdicts[i];
        if (other->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE &&
            !(vm->hold != NULL && vm->hold->host_id == other->host_id) && /* it may have been draining */
            other->failures <= chosen->failures && other->crowded <= chosen->crowded &&
            unmet(sim, vm, other->host_id) < unmet(sim, vm, chosen->host_id)) {
            sim_fail(
                sim,
                "vm%llu is not with the VMs that it shall be with, nor apart from others",
                (unsigned long long)vm->vm_id);
        }
    }
}

void sim_follow_places(struct sim *sim)
{
    for (unsigned i = 0; i < SIM_VMS_MAX; i++) {
        struct sim_vm *vm = &sim->vms[i];
        const Drover__VmRecord *record =
            vm->vm_id != 0 ? cluster_state_vm(sim->truth, vm->vm_id) : NULL;
        uint64_t place = record != NULL ? place_of(record) : 0;
        if (place != vm->place) {
            vm->place = place;
            vm->placed_ms = sim->now_ms;
        }
    }
}

void sim_misplace(const struct sim *sim, Drover__VmAssign *assign)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, assign->vm_id);
    unsigned most = 0;
    for (unsigned i = 0; vm != NULL && i < sim->host_count; i++) {
        if (sim->mutation == SIM_MUTATION_ANYWHERE && sim_vmm_barred(sim, i, vm->vm_id)) {
            assign->host_id = i + 1;
        }
        if (sim->mutation == SIM_MUTATION_NO_COMPANY && sim->hosts[i].powered &&
            unmet(sim, vm, i + 1) > most) {
            most = unmet(sim, vm, i + 1);
            assign->host_id = i + 1;
        }
    }
}
