/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/vm_hold.h"

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/spec_access.h"

bool vm_hold_admits(const Drover__VmRecord *vm, const Drover__HostRecord *host)
{
    return vm->owner_host_id == 0 && vm_hold_is_on(vm, host->host_id) &&
           host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO;
}

bool vm_hold_covers(const Drover__VmRecord *vm, uint64_t host_id)
{
    return vm->owner_host_id == 0 && vm_hold_is_on(vm, host_id) && vm->spec->memory_bytes <= vm->hold->memory_bytes &&
           !vm->spec->huge_pages == !vm->hold->huge_pages;
}

const Drover__VmSpec *vm_hold_footprint(const Drover__VmRecord *vm, uint64_t host_id, Drover__VmSpec *buffer)
{
    if (!vm_hold_is_on(vm, host_id) ||
        (vm->owner_host_id == host_id && vm->spec->memory_bytes >= vm->hold->memory_bytes)) {
        return vm->spec;
    }
    *buffer = *vm->spec;
    buffer->memory_bytes = vm->hold->memory_bytes;
    buffer->huge_pages = vm->hold->huge_pages;
    return buffer;
}

uint64_t vm_hold_memory_used(const struct cluster_vms *vms, uint64_t host_id, uint64_t except_vm_id)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < vms->count; i++) {
        Drover__VmSpec buffer;
        bytes += vms->at[i]->vm_id != except_vm_id ? vm_hold_footprint(vms->at[i], host_id, &buffer)->memory_bytes : 0;
    }
    return bytes;
}

const Drover__VmSpec *vm_hold_fallback(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__VmSpec *previous = vm_hold_previous(vm);
    return previous != NULL && spec_access_revoked(record, previous, vm->spec) == NULL ? previous : NULL;
}

bool vm_hold_awaits_disk(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    for (size_t i = 0; i <= vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk =
            disk_find(record, i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id);
        if (disk != NULL && disk->fault[0] == '\0' && (disk_is_being_created(disk) || disk_is_awaited(disk))) {
            return true;
        }
    }
    return false;
}
