/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/replica_detach.h"

#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"

static bool is_in_sync(const Drover__DiskCopy *copy)
{
    return copy != NULL && copy->state == COPY_STATE(CURRENT) && !copy->given_up;
}

bool replica_detach_is_unrecorded(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return is_in_sync(disk_copy(disk, host_id)) && is_in_sync(disk_copy_other(disk, host_id));
}

/* A host that stops a VM reports missed writes first. A fenced one had no chance to. */
static bool may_hide_writes(const Drover__DiskRecord *disk, const Drover__VmRecord *vm, uint64_t host_id)
{
    return vm->owner_host_id != 0 ? vm->owner_host_id == disk_copy_other(disk, host_id)->host_id
                                  : vm->proof_index != 0 && disk->writer_host_id != host_id;
}

bool replica_detach_outdates(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                             enum replica_detach detach)
{
    if (detach == REPLICA_DETACH_NONE || record->level < REPLICA_DETACH_LEVEL || disk->task != NULL ||
        !replica_detach_is_unrecorded(disk, host_id)) {
        return false;
    }
    long at = record_vm_position(record, disk->vm_id);
    const Drover__VmRecord *vm = at >= 0 ? record->vms[at] : NULL;
    if (vm != NULL && vm->migration != NULL) {
        return false;
    }
    return detach == REPLICA_DETACH_IN_USE || (vm != NULL && may_hide_writes(disk, vm, host_id));
}
