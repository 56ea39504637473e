/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/stop_timeout.h"

#include "consensus/spec/vm_revision.h"
#include "consensus/state/record.h"

uint64_t stop_timeout_of(const Drover__VmRecord *vm)
{
    bool changes =
        vm->hold != NULL && !vm->hold->irreversible && vm->next_start != NULL && vm->next_start->spec != NULL;
    return changes ? vm->next_start->spec->stop_timeout : vm->spec->stop_timeout;
}

bool stop_timeout_is_only_change(const Drover__ClusterState *record, const Drover__VmUpdate *order)
{
    long position = record_vm_position(record, order->vm_id);
    if (position < 0 || order->spec == NULL || order->n_new_disks > 0) {
        return false;
    }
    const Drover__VmRecord *vm = record->vms[position];
    Drover__VmSpec rest = *order->spec;
    rest.stop_timeout = vm->spec->stop_timeout;
    return vm->owner_host_id != 0 && vm->wanted == DROVER__VM_WANTED__VM_WANTED_STOPPED &&
           vm_revision(&rest) == vm_revision(vm->spec);
}
