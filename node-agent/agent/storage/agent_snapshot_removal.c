/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_snapshot_removal.h"

#include <inttypes.h>

#include "base/clock.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_shared.h"
#include "node-agent/peers/propose.h"
#include "storage/ceph/ceph_store.h"
#include "storage/nfs/nfs_orphans.h"
#include "storage/nfs/nfs_store.h"

#define RETRY_MS   20000u
#define ORPHANS_MS 10000u

/* A worker stays with a merge that continues. */
static void end(struct removal_worker *worker, int error)
{
    worker->busy = false;
    if (error != -EINPROGRESS) {
        worker->failed |= error != 0 && error != DROVER_ECANCELLED;
        worker->pool->disk_ids[worker->number] = 0;
    }
    agent_turn_wake(worker->removal->context->turn);
}

static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct removal_worker *worker = owner;
    if (answer->index > worker->removal->reported_index) {
        worker->removal->reported_index = answer->index;
    }
    end(worker, answer->error);
}

static int report(struct removal_worker *worker)
{
    const struct agent_snapshot_removal *removal = worker->removal;
    const struct member_context *context = removal->context;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    gone.snapshot_id = worker->snapshot_id;
    gone.disk_id = worker->disk_id;
    gone.host_id = context->self.host_id;
    gone.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &gone;
    return propose_command(removal->propose, &command, clock_now_ms(), 2 * context->timing.lease_ms, on_answer, worker);
}

static void on_removed(void *owner, const struct error *result)
{
    struct removal_worker *worker = owner;
    int rv = result->code;
    if (rv != 0 && rv != -EINPROGRESS && rv != -EBUSY && rv != DROVER_ECANCELLED) {
        log_warn(worker->removal->context->log, "cannot remove a snapshot of disk=%" PRIu64 " yet: %s", worker->disk_id,
                 result->text);
    }
    if (rv != 0 || worker->snapshot_id == 0 || (rv = report(worker)) != 0) {
        end(worker, rv);
    }
}

static int run(const struct store *store, const Drover__DiskRecord *disk, const void *snapshot, struct error *err)
{
    if (disk->pool_kind != POOL_KIND(NFS)) {
        return ceph_store_remove_snapshot(store, snapshot, err);
    }
    return snapshot != NULL ? nfs_store_remove_snapshot(store, disk, snapshot, err)
                            : nfs_store_merge_orphans(store, disk, err);
}

/* -ENOENT: the disk has no work for it; -EBUSY: not now. */
static int begin(struct removal_worker *worker, const Drover__DiskRecord *disk, bool with_orphans)
{
    const struct member_context *context = worker->removal->context;
    if (disk == NULL || !removal_plan_admits(worker->pool, worker->number, disk, context->self.host_id)) {
        return -ENOENT;
    }
    const Drover__DiskSnapshot *snapshot = snapshot_next_removal(cluster_state_view(context->state), disk);
    if (snapshot == NULL &&
        !(with_orphans && disk->pool_kind == POOL_KIND(NFS) && !disk->removing && nfs_orphans_noted(disk->uid))) {
        return -ENOENT;
    }
    const struct shared_call call = {.run = run, .context = snapshot, .done = on_removed, .owner = worker};
    if (agent_shared_run(worker->removal->shared, disk, &call) != 0) {
        return -EBUSY;
    }
    worker->disk_id = worker->pool->disk_ids[worker->number] = disk->disk_id;
    worker->snapshot_id = snapshot != NULL ? snapshot->snapshot_id : 0;
    worker->busy = true;
    return 0;
}

/* Continues the pass, so that a snapshot that cannot be removed holds up no other disk. */
static uint32_t worker_tick(struct removal_worker *worker, const Drover__ClusterState *record, uint64_t now_ms)
{
    uint64_t *merging_id = &worker->pool->disk_ids[worker->number];
    if (now_ms < worker->next_pass_ms) {
        return (uint32_t)(worker->next_pass_ms - now_ms);
    }
    if (worker->busy || (*merging_id != 0 && begin(worker, disk_find(record, *merging_id), true) != -ENOENT)) {
        return UINT32_MAX;
    }
    *merging_id = 0;
    bool with_orphans = now_ms >= worker->orphans_ms;
    for (size_t i = 0; i < record->n_disks; i++) {
        if (record->disks[i]->disk_id > worker->disk_id && begin(worker, record->disks[i], with_orphans) == 0) {
            return UINT32_MAX;
        }
    }
    worker->orphans_ms = with_orphans ? now_ms + ORPHANS_MS : worker->orphans_ms;
    if (worker->disk_id == 0) {
        return ORPHANS_MS;
    }
    uint32_t wait_ms = worker->failed ? RETRY_MS : 1;
    worker->next_pass_ms = now_ms + wait_ms;
    worker->disk_id = 0;
    worker->failed = false;
    return wait_ms;
}

/* A new pool gets the workers of one that is gone. POOLS_MAX: there are none. */
static size_t pool_position(const struct agent_snapshot_removal *removal, const Drover__ClusterState *record,
                            uint64_t pool_id)
{
    size_t unused = POOLS_MAX;
    for (size_t i = 0; i < POOLS_MAX; i++) {
        uint64_t id = removal->pools[i].pool_id;
        if (id == pool_id) {
            return i;
        }
        unused = unused == POOLS_MAX && (id == 0 || pool_find(record, id) == NULL) ? i : unused;
    }
    return unused;
}

uint32_t agent_snapshot_removal_tick(struct agent_snapshot_removal *removal)
{
    const Drover__ClusterState *record = cluster_state_view(removal->context->state);
    uint32_t wait_ms = UINT32_MAX;
    for (size_t i = 0; record->applied_index >= removal->reported_index && i < record->n_pools; i++) {
        const Drover__PoolRecord *pool = record->pools[i];
        size_t at = pool_is_shared(pool) ? pool_position(removal, record, pool->pool_id) : POOLS_MAX;
        for (unsigned number = 0; at < POOLS_MAX && number < REMOVAL_WORKERS; number++) {
            struct removal_worker *worker = &removal->workers[at][number];
            worker->removal = removal;
            worker->number = number;
            worker->pool = &removal->pools[at];
            worker->pool->pool_id = pool->pool_id;
            wait_ms = agent_turn_sooner(wait_ms, worker_tick(worker, record, clock_now_ms()));
        }
    }
    return wait_ms;
}
