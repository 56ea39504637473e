/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cluster, before a guest runs, that this host could still write to its storage after freezing it. */
#include <string.h>

#include "consensus/commands/vm/vm_affinity.h"
#include "node-agent/decide/host/host_core_private.h"
#include "proto/container_spec.h"

/* Disks on SMB or FUSE, and kernel NBD devices, have no identity. */
static bool may_be_late(const Drover__VmRecord *record, const char *path)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const char *identity = record->disks[i]->identity;
        if (strcmp(record->disks[i]->path, path) == 0) {
            return strncmp(identity, "nfs:", 4) == 0 || strncmp(identity, "url:", 4) == 0;
        }
    }
    return true;
}

/* For a VMM of an older release: the first path that could be affected; NULL: none. */
static char *doubtful_path(const Drover__VmRecord *record, struct container_host_path *host_path)
{
    const Drover__VmSpec *spec = record->spec;
    for (const char *at = spec->host_paths; container_spec_next_host_path(&at, host_path) > 0;) {
        if (!host_path->readonly) {
            return host_path->host;
        }
    }
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        if (disk->disk_id == 0 && !disk->readonly && !disk->cdrom &&
            !vm_affinity_is_awaited(record, disk->since_epoch) && may_be_late(record, disk->path)) {
            return disk->path;
        }
    }
    return NULL;
}

bool host_late_writes_settled(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                              const Drover__VmRecord *record, uint64_t now_ms)
{
    struct container_host_path host_path;
    Drover__LateWrites late = DROVER__LATE_WRITES__INIT;
    const Drover__LateWrites *known = record->late_writes;
    if (core->level < 4 || record->wanted == DROVER__VM_WANTED__VM_WANTED_KILLED) {
        return true;
    }
    if (vmm->status->late_writes != NULL) {
        late = *vmm->status->late_writes;
    } else {
        late.path = doubtful_path(record, &host_path);
        late.cause = late.path != NULL ? DROVER__LATE_CAUSE__LATE_OLD_VMM : DROVER__LATE_CAUSE__LATE_NONE;
    }
    bool none = late.cause == DROVER__LATE_CAUSE__LATE_NONE;
    if (known == NULL ? none : known->cause == late.cause && known->epoch == vmm->epoch) {
        return true;
    }
    Drover__VmLateWrites report = DROVER__VM_LATE_WRITES__INIT;
    report.epoch = vmm->epoch;
    report.late_writes = none ? NULL : &late;
    HOST_STATE(core, vm, vm_late_writes, VM_LATE_WRITES, &report, now_ms);
    return known != NULL;
}
