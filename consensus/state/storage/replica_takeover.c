/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/replica_takeover.h"

#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"

#define WRITE_THROUGH_MACHINE 4u

/*
 * Releases before 0.2.0 had no containers, no such machine version, and no record of the CPU at a cold start. The VMM of 0.2.0
 * omits FUA on 4Kn pools. It is gone after the first start or migration at level 4, which sets `discs_optional`.
 */
bool replica_takeover_writes_through(const Drover__VmRecord *vm)
{
    bool new_vmm = vm->discs_optional || vm->started_epoch == 0;
    return vm->spec->container || (new_vmm && (vm->machine >= WRITE_THROUGH_MACHINE || vm->cpu_limit[0] != '\0'));
}

/* Replicas are only on members. */
static const Drover__HostRecord *host_of(const Drover__ClusterState *record, const Drover__DiskCopy *copy)
{
    return record->hosts[record_host_position(record, copy->host_id)];
}

/* A pool that is locked or being checked is about to return. */
static bool is_down(const Drover__HostRecord *host, uint64_t pool_id)
{
    const Drover__HostStorage *storage = pool_on_host(host, pool_id);
    return host->state == DROVER__HOST_STATE__HOST_STATE_DEAD ||
           (storage != NULL && storage->problem[0] != '\0' && !storage->locked &&
            storage->problem_code != DROVER__PROBLEM_CODE__PROBLEM_POOL_CHECKING);
}

static bool qualifies(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id), *other = disk_copy_other(disk, host_id);
    if (own == NULL || other == NULL || own->state != COPY_STATE(CURRENT) || own->given_up) {
        return false;
    }
    /* While a shutdown holds this host, no VM could start here, and the peer may still boot. */
    return disk->writes_durable && disk->task == NULL && disk->differs_bytes == 0 &&
           is_down(host_of(record, other), disk->pool_id) &&
           host_of(record, own)->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO;
}

/* A takeover of only some disks would leave the VM without any host that has them all. */
static bool has_all_disks(const Drover__ClusterState *record, const Drover__VmSpec *spec, uint64_t host_id)
{
    for (size_t i = 0; i <= spec->n_disks; i++) {
        const Drover__DiskRecord *disk =
            disk_find(record, i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id);
        if (disk != NULL && !disk_copy_usable(disk, host_id) && !qualifies(record, disk, host_id)) {
            return false;
        }
    }
    return true;
}

bool replica_takeover_allowed(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    if (disk_copy_usable(disk, host_id) || !qualifies(record, disk, host_id)) {
        return false;
    }
    long at = record_vm_position(record, disk->vm_id);
    return at < 0 || (record->vms[at]->owner_host_id == 0 && has_all_disks(record, record->vms[at]->spec, host_id));
}

bool replica_takeover_awaits_guest(const Drover__ClusterState *record, const Drover__HostRecord *host)
{
    bool has_time = record->level >= REPLICA_TAKEOVER_LEVEL && host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_KILL;
    for (size_t i = 0; has_time && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskCopy *own = disk_copy(disk, host->host_id), *other = disk_copy_other(disk, host->host_id);
        long at = record_vm_position(record, disk->vm_id);
        if (own == NULL || other == NULL || own->state != COPY_STATE(CURRENT) || at < 0) {
            continue;
        }
        /* A VM without HA keeps its owner after it has stopped, so two hosts could wait for each other. */
        const Drover__HostRecord *peer = host_of(record, other);
        if (record->vms[at]->spec->ha && record->vms[at]->owner_host_id == peer->host_id &&
            peer->state == DROVER__HOST_STATE__HOST_STATE_UP &&
            peer->leaving > DROVER__HOST_LEAVING__HOST_LEAVING_MOVE) {
            return true;
        }
    }
    return false;
}
