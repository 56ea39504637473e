/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/shared_loss.h"

#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"

/* The variables disk follows the last one. NULL: it is in no shared pool. */
static const Drover__PoolRecord *pool_at_disk(const Drover__ClusterState *record, const Drover__VmSpec *spec,
                                              size_t index)
{
    const Drover__DiskRecord *disk =
        disk_find(record, index < spec->n_disks ? spec->disks[index]->disk_id : spec->vars_disk_id);
    return disk != NULL && disk->shared != NULL ? pool_of_disk(record, disk) : NULL;
}

static bool has_lost(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id, bool or_full)
{
    for (size_t i = 0; record->n_pools > 0 && i <= vm->spec->n_disks; i++) {
        const Drover__PoolRecord *pool = pool_at_disk(record, vm->spec, i);
        const Drover__PoolReach *report = pool != NULL ? shared_pool_report(pool, host_id) : NULL;
        if (report != NULL && (report->problem[0] != '\0' || (or_full && report->full))) {
            return true;
        }
    }
    return false;
}

/* A VMM of an older release has no counters, so only the probes decide. */
static bool stalls(const Drover__VmStatus *status, uint64_t for_ms)
{
    return status != NULL && (status->disk_counters == NULL || status->disk_counters->stalled_ms >= for_ms);
}

bool shared_loss_affects(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id)
{
    return has_lost(record, vm, host_id, true);
}

bool shared_loss_pauses(const Drover__PoolReach *report, const Drover__VmStatus *status)
{
    return report != NULL && (report->full || (report->problem[0] != '\0' && stalls(status, SHARED_STALL_MS)));
}

const char *shared_loss_ends_migration(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                                       const Drover__VmStatus *status)
{
    if (shared_loss_affects(record, vm, vm->owner_host_id) && stalls(status, SHARED_STALL_MS)) {
        return "its storage pool is unreachable or full";
    }
    return has_lost(record, vm, vm->migration->target_host_id, false) ? "the target host cannot reach its storage pool"
                                                                      : NULL;
}

bool shared_loss_strands_vmm(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id)
{
    return vm->owner_host_id != host_id && (vm->migration == NULL || vm->migration->target_host_id != host_id) &&
           shared_loss_affects(record, vm, host_id);
}

/* ---- Restarts ---- */

/* A frozen guest has no pending writes on path disks, unless they have late writes. Replicated disks are severed. */
static bool can_fail_over(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    bool can = vm->spec->ha && vm->late_writes == NULL;
    for (size_t i = 0; can && i <= vm->spec->n_disks; i++) {
        const Drover__PoolRecord *pool = pool_at_disk(record, vm->spec, i);
        can = pool == NULL || shared_pool_fencing(pool) == POOL_FENCING(WORKS);
    }
    return can;
}

/* It waits for a host already, or its host may give it up at the same time. */
static bool goes_first(const struct shared_loss_view *view, const Drover__VmRecord *other, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    if (other->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING) {
        return false;
    }
    return other->owner_host_id == 0 ||
           (other->vm_id < vm->vm_id && has_lost(record, other, other->owner_host_id, false) &&
            can_fail_over(record, other) &&
            (other->owner_host_id != vm->owner_host_id ||
             stalls(view->status(view->owner, other), SHARED_LONG_STALL_MS)));
}

/* On the host with the most free memory. False: it does not fit. */
static bool reserve(struct placement_choice *choice, uint64_t bytes)
{
    struct placement_verdict *best = NULL;
    for (struct placement_verdict *at = choice->verdicts; at < choice->verdicts + choice->count; at++) {
        if (at->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE &&
            at->left_bytes >= (best != NULL ? best->left_bytes : bytes)) {
            best = at;
        }
    }
    if (best != NULL) {
        best->left_bytes -= bytes;
    }
    return best != NULL;
}

static bool any_host(const void *owner, uint64_t host_id)
{
    return true;
}

bool shared_loss_restarts(const struct shared_loss_view *view, const Drover__VmRecord *vm)
{
    static const struct placement_view hosts = {.usable = any_host};
    const Drover__ClusterState *record = cluster_state_view(view->state);
    struct placement_choice choice;
    if (!can_fail_over(record, vm) || !stalls(view->status(view->owner, vm), SHARED_LONG_STALL_MS)) {
        return false;
    }
    placement_judge(view->state, &hosts, vm, vm->owner_host_id, &choice);
    for (size_t i = 0; choice.host_id != 0 && i < record->n_vms; i++) {
        if (goes_first(view, record->vms[i], vm)) {
            (void)reserve(&choice, record->vms[i]->spec->memory_bytes); /* one that does not fit takes nothing */
        }
    }
    return reserve(&choice, vm->spec->memory_bytes);
}
