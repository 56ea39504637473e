/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/late_writes.h"

#include <stdio.h>

#include "base/check.h"
#include "consensus/state/record.h"

struct advice {
    const char *cause, *remedy;
};

static struct advice advice_for(Drover__LateCause cause)
{
    switch (cause) {
    case DROVER__LATE_CAUSE__LATE_SOFT_NFS:
        return (struct advice){"soft NFS mount", "mount it with 'hard'"};
    case DROVER__LATE_CAUSE__LATE_NFS_IMAGE:
        return (struct advice){"non-raw image on NFS 4.2", "mount it with 'vers=4.1'"};
    case DROVER__LATE_CAUSE__LATE_DEVICE:
        return (struct advice){"NBD, loop or caching device", "attach the export, file or LUN directly"};
    case DROVER__LATE_CAUSE__LATE_LOCAL_NBD:
        return (struct advice){"NBD server on the host", "use the storage server's own address"};
    case DROVER__LATE_CAUSE__LATE_HOST_PATH:
        return (struct advice){"writable host path on a share", "add ':ro' to it"};
    case DROVER__LATE_CAUSE__LATE_OLD_VMM:
        return (struct advice){"opened by an older release", "migrate the VM once"};
    default:
        return (struct advice){"network or FUSE file system", "use a replicated disk"};
    }
}

static const Drover__HostRecord *owner_of(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    long at = record_host_position(record, vm->owner_host_id);
    CHECK(at >= 0);
    return record->hosts[at];
}

bool late_writes_from(const Drover__VmRecord *vm, uint64_t host_id)
{
    if (vm->migration != NULL && vm->migration->target_host_id == host_id) {
        return vm->migration->late_writes != NULL;
    }
    return vm->owner_host_id == host_id && vm->late_writes != NULL;
}

bool late_writes_block_failover(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    if (!vm->spec->ha || vm->owner_host_id == 0 || vm->late_writes == NULL) {
        return false;
    }
    const Drover__HostPower *power = owner_of(record, vm)->power;
    return power == NULL || power->proven_by[0] == '\0';
}

void late_writes_explain(const Drover__ClusterState *record, const Drover__VmRecord *vm, char *ret_text, size_t size)
{
    struct advice advice = advice_for(vm->late_writes->cause);
    (void)snprintf(ret_text, size,
                   "fails over only once %s is confirmed off, as writes to %.80s (%s) could arrive late: %s%s",
                   owner_of(record, vm)->name, vm->late_writes->path, advice.cause, advice.remedy,
                   late_writes_block_failover(record, vm) ? ", or configure a fence agent" : "");
}
