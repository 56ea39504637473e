/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A VM's disks, told to the cluster before its guest runs: the VMM has found out what
 * they are, and waits, paused. A refusal means that another VM has one of them.
 */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_move.h"
#include "node-agent/decide/host/host_core_private.h"

bool host_disks_open(const struct host_core *core, const Drover__VmRecord *record)
{
    if (core->state != NULL && pool_move_bars_start(cluster_state_view(core->state), record->vm_id)) {
        return false;
    }
    return core->ops->disks_open == NULL || core->ops->disks_open(core->owner, record);
}

static void state_disks(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                        uint64_t now_ms)
{
    Drover__VmDisks disks = DROVER__VM_DISKS__INIT;
    uint64_t last = vm->proposal_id;
    if (now_ms < vm->disks_again_ms) {
        host_wake_at(core, vm->disks_again_ms);
        return;
    }
    disks.epoch = vmm->epoch;
    disks.disks = vmm->status->disks;
    disks.n_disks = vmm->status->n_disks;
    disks.formats = vmm->status->formats;
    disks.n_formats = vmm->status->n_formats;
    disks.sizes = vmm->status->disk_sizes;
    disks.n_sizes = core->level >= 3 ? vmm->status->n_disk_sizes : 0;
    HOST_STATE(core, vm, vm_disks, VM_DISKS, &disks, now_ms);
    if (vm->proposal_id != last) {
        vm->disks_proposal = vm->proposal_id;
        vm->disks_epoch = vmm->epoch;
    }
}

bool host_disks_answered(struct host_vm *vm, uint64_t proposal_id, uint64_t again_ms,
                         int error, const char *text)
{
    if (proposal_id != vm->disks_proposal) {
        return false;
    }
    vm->disks_again_ms = again_ms;
    if (error == DROVER_EINUSE) {
        vm->disks_refused = vm->disks_epoch;
        (void)snprintf(vm->disks_reason, sizeof(vm->disks_reason), "%s", text);
    }
    return true;
}

/*
 * Of this very start: another one under the same epoch may have found others. The record may have more, which were
 * hot-plugged after this status: reporting it again would erase their identities.
 */
static bool known(const Drover__VmRecord *record, const Drover__VmStatus *status)
{
    bool same =
        record->disks_epoch == record->epoch && record->n_disks >= status->n_disks;
    for (size_t i = 0; same && i < status->n_disks; i++) {
        same = strcmp(record->disks[i]->identity, status->disks[i]->identity) == 0 &&
               record->disks[i]->writable == status->disks[i]->writable;
    }
    return same;
}

bool host_disks_settled(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                        const Drover__VmRecord *record, uint64_t now_ms)
{
    /* A VMM tells them only as long as its guest has never run. */
    const Drover__VmStatus *status = vmm->status;
    if (core->level < 1 ||
        ((status->n_disks == 0 || known(record, status)) &&
         vm_hardware_formats_known(record->spec, status->formats, status->n_formats))) {
        return true;
    }
    bool wanted = record->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
                  record->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    if (!wanted || vm->disks_refused == vmm->epoch) {
        host_order_quit(core, vm, vmm, now_ms);
    } else {
        state_disks(core, vm, vmm, now_ms);
    }
    return false;
}
