/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/trap_plan.h"

#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/storage/disk_plan.h"

/*
 * A verification reads this replica, and an error would detach it under the peer's writes. The peer does not wait for this host, so
 * the trap is set before it starts to write. On the writer's own host, DRBD's helper holds the writes, and
 * storage/disk/read_gate.h covers those that pass it.
 */
static bool may_serve_writer(const Drover__DiskRecord *disk, const Drover__VmRecord *vm, const struct disk_seen *seen,
                             uint64_t host_id)
{
    const Drover__DiskCopy *other = disk_copy_other(disk, host_id);
    if (other == NULL || other->state != COPY_STATE(CURRENT) || other->given_up || seen->own != DISK_DATA_WHOLE) {
        return false;
    }
    uint64_t writer_id = disk->task != NULL ? disk->task->host_id : vm != NULL ? vm->owner_host_id : 0;
    if (writer_id == host_id) {
        return vm != NULL && vm->migration != NULL && disk->verify_index != 0;
    }
    /* Without a writer the error may pass, which starts the repair. After the peer's failure, a detach would bar the failover. */
    return writer_id != 0 || !seen->failing || seen->link != DISK_LINK_CONNECTED;
}

unsigned trap_plan_make(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                        const struct disk_seen *seen, uint64_t host_id)
{
    if (record->level < DISK_TRAP_LEVEL || seen->link == DISK_LINK_OFF) {
        return 0; /* without a peer, a failed write is not acknowledged */
    }
    long at = record_vm_position(record, disk->vm_id);
    const Drover__VmRecord *vm = at >= 0 ? record->vms[at] : NULL;
    return may_serve_writer(disk, vm, seen, host_id) ? DISK_TRAP_ALL : DISK_TRAP_WRITES;
}
