/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pauses a VM before its writes would fill the thin pool below one of its replicas, on this host or on the peer. Which
 * disks these are, their hosts say in the log (pool_plan.h). A VM also pauses for its shared pool (shared_loss.h).
 */
#include <stdio.h>
#include <string.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/host/host_core_private.h"
#include "node-agent/decide/storage/shared_loss.h"

static void look_at_shared(const struct host_core *core, const Drover__VmRecord *vm, const Drover__VmStatus *status,
                           const Drover__DiskRecord *disk, char *lacks)
{
    const Drover__PoolRecord *pool = pool_of_disk(cluster_state_view(core->state), disk);
    const Drover__PoolReach *report = shared_pool_report(pool, core->identity.host_id);
    if (!shared_loss_pauses(report, status)) {
        return;
    }
    if (!report->full && !vm->spec->ha) {
        (void)snprintf(lacks, ERROR_TEXT_SIZE,
                       "pool %s is unreachable: the VM is waiting. If another host reaches it, run 'drover vm kill %s "
                       "&& drover vm start %s'",
                       pool->name, vm->spec->name, vm->spec->name);
    } else {
        (void)snprintf(lacks, ERROR_TEXT_SIZE,
                       "pool %s is %s: the VM is waiting for disk %s. See 'drover pool show %s'", pool->name,
                       report->full ? "full" : "unreachable", disk->name, pool->name);
    }
}

static void look_at_disk(const struct host_core *core, const Drover__VmRecord *vm, const Drover__VmStatus *status,
                         uint64_t disk_id, char *lacks)
{
    const Drover__ClusterState *record = cluster_state_view(core->state);
    const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
    const Drover__HostRecord *host = disk != NULL ? disk_full_host(record, disk) : NULL;
    const Drover__DiskGrant *grant = disk != NULL ? shared_disk_grant(disk, core->identity.host_id) : NULL;
    if (grant != NULL && grant->use == GRANT_USE(VM)) {
        look_at_shared(core, vm, status, disk, lacks);
    }
    if (host != NULL) {
        const struct pool_phrases pool = pool_phrases(record, disk->pool_id);
        char empty[POOL_NAME_SIZE + 60];
        (void)snprintf(empty, sizeof(empty), "empty the recycle bin (drover recycle-bin empty%.24s), ", pool.option);
        (void)snprintf(
            lacks, ERROR_TEXT_SIZE,
            "the storage of host %s%s is full: the VM is waiting for space for disk %s. Add a device (drover "
            "storage add %s DEVICE%s), %sdelete or move other disks there, or trim them in their guests",
            host->name, pool.in, disk->name, host->name, pool.option, record->n_bin > 0 ? empty : "");
    }
}

void host_pool_full_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                              const Drover__VmRecord *record, uint64_t now_ms)
{
    char lacks[ERROR_TEXT_SIZE] = "";
    /* A guest that has not run yet writes nothing. */
    bool runs = record != NULL && record->started_epoch == record->epoch && core->state != NULL;
    for (size_t i = 0; runs && i < record->spec->n_disks && lacks[0] == '\0'; i++) {
        look_at_disk(core, record, vmm->status, record->spec->disks[i]->disk_id, lacks);
    }
    if (runs && lacks[0] == '\0') {
        look_at_disk(core, record, vmm->status, record->spec->vars_disk_id, lacks);
    }
    if (strcmp(vmm->status->room_lacks, lacks) != 0) {
        Drover__ControlRoom room = DROVER__CONTROL_ROOM__INIT;
        room.lacks = lacks;
        HOST_ORDER(core, vm, vmm, room, ROOM, &room, now_ms);
    }
}
