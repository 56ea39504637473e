/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A thin pool reports what each disk uses, but not what only its snapshots hold. That is the rest of the pool's use, which
 * is shared out here by each disk's data and number of snapshots.
 */
#include "node-agent/api/vm/move_size.h"

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_core.h"
#include "node-agent/api/core/api_shared.h"

/* 0: the host has not reported it. */
static uint64_t used_by(const struct api_call *call, const Drover__DiskRecord *disk, uint64_t host_id)
{
    const struct api_core *core = call->core;
    const Drover__DiskStatus *seen = api_self_of(call).leads && core->backend->disk_observed != NULL
                                         ? core->backend->disk_observed(core->owner, disk->disk_id, host_id)
                                         : NULL;
    return seen != NULL ? seen->used_bytes : 0;
}

static uint64_t pool_use(const struct api_call *call, uint64_t host_id)
{
    const struct api_core *core = call->core;
    const Drover__PoolStatus *pool = api_self_of(call).leads && core->backend->pool_observed != NULL
                                         ? core->backend->pool_observed(core->owner, host_id)
                                         : NULL;
    uint64_t bytes = pool != NULL ? pool->used_bytes : 0;
    for (size_t i = 0; pool != NULL && i < pool->n_pools; i++) {
        bytes += pool->pools[i]->used_bytes;
    }
    return bytes;
}

struct move_size move_size_estimate(const struct api_call *call, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    uint64_t rest = pool_use(call, vm->owner_host_id), bytes = 0, most = 0;
    double own_weight = 0, all_weight = 0;
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        uint64_t used = disk_is_stored_on(disk, vm->owner_host_id) ? used_by(call, disk, vm->owner_host_id) : 0;
        unsigned count = snapshot_count_on(disk, vm->owner_host_id);
        rest -= used < rest ? used : rest;
        all_weight += (double)used * count;
        if (disk->vm_id == vm->vm_id && !disk->removing && disk->shared == NULL) {
            bytes += used != 0 ? used : disk->size_bytes;
            most += disk->size_bytes * count;
            own_weight += (double)used * count;
        }
    }
    uint64_t share = own_weight > 0 ? (uint64_t)((double)rest * (own_weight / all_weight)) : 0;
    share = share < most ? share : most;
    return (struct move_size){.bytes = bytes + share, .snapshot_bytes = share};
}
