/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/vm_hold.h"

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/storage/disk_location.h"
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

static enum vm_hold_wait wait_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    if (disk == NULL || disk->fault[0] != '\0') {
        return VM_HOLD_WAIT_NONE;
    }
    bool lacks = disk_is_stored_on(disk, host_id) && !disk_is_usable(record, disk, host_id);
    if (disk_is_awaited(disk) || (lacks && disk_health_resyncs_on(disk, host_id))) {
        return VM_HOLD_WAIT_DATA;
    }
    for (size_t i = 0; lacks && i < disk_host_count(disk); i++) {
        if (disk_location_at(disk, i).creating) {
            return VM_HOLD_WAIT_VOLUME;
        }
    }
    return disk_is_being_created(disk) ? VM_HOLD_WAIT_VOLUME : VM_HOLD_WAIT_NONE;
}

enum vm_hold_wait vm_hold_disk_wait(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    enum vm_hold_wait longest = VM_HOLD_WAIT_NONE;
    for (size_t i = 0; i <= vm->spec->n_disks; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        enum vm_hold_wait wait = wait_of(record, disk_find(record, disk_id), vm->hold->host_id);
        longest = wait > longest ? wait : longest;
    }
    return longest;
}
