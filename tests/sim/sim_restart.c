/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sim_restart.h"

#include <inttypes.h>
#include <string.h>

#include "consensus/spec/vm_revision.h"
#include "consensus/state/task/task_record.h"
#include "tests/sim/sim.h"

#define MISSING_KERNEL "/boot/missing"
#define CPU_WEIGHTS    10000u
#define USER_RESTART   9u

bool sim_restart_request(struct sim *sim, unsigned host, const Drover__VmRecord *vm)
{
    if (sim->seed % 3 != 2 || cluster_state_view(sim->hosts[host].view)->level < TASK_RECORD_LEVEL ||
        sim_vm_find(sim, vm->vm_id) == &sim->drill_vm || !sim_chance(sim, 50)) {
        return false;
    }
    Drover__VmSpec spec = *vm->spec;
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    order.vm_id = vm->vm_id;
    order.kill = sim_chance(sim, 40);
    if (vm->owner_host_id != 0 && vm->started_epoch == vm->epoch && sim_chance(sim, 60)) {
        spec.cpu_weight = 1 + (uint32_t)(++sim->last_id % CPU_WEIGHTS);
        spec.kernel = sim_chance(sim, 40) ? (char *)(uintptr_t)MISSING_KERNEL : spec.kernel;
        spec.memory_bytes = sim_chance(sim, 20) ? 2 * sim_memory_bytes(sim) : spec.memory_bytes;
        order.spec = &spec;
        order.revision = vm_revision(vm->spec);
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &order;
    sim_user_propose(sim, host, &command, USER_RESTART);
    return true;
}

bool sim_restart_is_unbootable(const Drover__VmRecord *vm)
{
    return vm != NULL && strcmp(vm->spec->kernel, MISSING_KERNEL) == 0;
}

static uint64_t memory_of_others(const struct sim *sim, const Drover__VmRecord *own, uint64_t host_id)
{
    const Drover__ClusterState *view = cluster_state_view(sim->truth);
    uint64_t bytes = 0;
    for (size_t i = 0; i < view->n_vms; i++) {
        const Drover__VmRecord *vm = view->vms[i];
        bool here = vm->owner_host_id == host_id || (vm->migration != NULL && vm->migration->target_host_id == host_id);
        bytes += here && vm != own ? vm->spec->memory_bytes : 0;
    }
    return bytes;
}

static void check_place(struct sim *sim, struct sim_vm *vm, const Drover__VmRecord *record,
                        const Drover__Command *command)
{
    struct sim_restart *restart = &vm->restart;
    if (record->owner_host_id != 0 && record->started_epoch == record->epoch) {
        restart->host_id = record->owner_host_id;
        restart->memory_bytes = record->spec->memory_bytes;
        return;
    }
    const Drover__HostRecord *host = cluster_state_host(sim->truth, restart->host_id);
    bool wanted =
        vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    /* A later drain may take the place of a VM that has not come up. A broken migration is no restart. */
    bool excused = (command->what_case == DROVER__COMMAND__WHAT_HOST_DRAIN ||
                    command->what_case == DROVER__COMMAND__WHAT_UPDATE_TURN ||
                    command->what_case == DROVER__COMMAND__WHAT_MIGRATION_ABORT) &&
                   !task_record_is_active(task_record_find(cluster_state_view(sim->truth), record->task_id));
    if (host == NULL || host->state != DROVER__HOST_STATE__HOST_STATE_UP || host->leaving || !wanted || excused) {
        restart->host_id = 0;
    } else if (memory_of_others(sim, record, host->host_id) + restart->memory_bytes > host->memory_bytes) {
        sim_fail(sim, "invariant 14: another VM has taken the place of vm%" PRIu64, vm->vm_id);
    }
}

static void check_outcome(struct sim *sim, struct sim_vm *vm, const Drover__VmRecord *record)
{
    const Drover__TaskRecord *task = task_record_find(cluster_state_view(sim->truth), vm->restart.task_id);
    if (task == NULL || task_record_is_active(task)) {
        return;
    }
    bool changed = record->spec->cpu_weight == vm->restart.change;
    bool runs = record->owner_host_id != 0 && record->started_epoch == record->epoch;
    if (task->outcome == TASK_OUTCOME(COMPLETED) ? !changed || !runs : changed && runs && record->next_start == NULL) {
        sim_fail(sim, "invariant 14: the restart of vm%" PRIu64 " reports the wrong outcome", vm->vm_id);
    }
    vm->restart.task_id = 0;
}

void sim_restart_check(struct sim *sim, const Drover__Command *command)
{
    const Drover__VmRestart *order =
        command->what_case == DROVER__COMMAND__WHAT_VM_RESTART ? command->vm_restart : NULL;
    for (unsigned i = 0; i < SIM_VMS_MAX && cluster_state_view(sim->truth)->level >= TASK_RECORD_LEVEL; i++) {
        struct sim_vm *vm = &sim->vms[i];
        const Drover__VmRecord *record = cluster_state_vm(sim->truth, vm->vm_id);
        if (record == NULL) {
            continue;
        }
        if (order != NULL && order->vm_id == vm->vm_id) {
            vm->wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
            vm->restart.task_id = order->spec != NULL ? record->task_id : vm->restart.task_id;
            vm->restart.change = order->spec != NULL ? order->spec->cpu_weight : vm->restart.change;
        }
        check_place(sim, vm, record, command);
        check_outcome(sim, vm, record);
    }
}
