/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_snapshot_removal.h"

#include <inttypes.h>

#include "base/clock.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_shared.h"
#include "node-agent/peers/propose.h"
#include "storage/ceph/ceph_store.h"
#include "storage/nfs/nfs_store.h"

#define RETRY_MS 20000u

static void end(struct agent_snapshot_removal *removal, int error)
{
    removal->busy = false;
    removal->failed |= error != 0;
    agent_turn_wake(removal->context->turn);
}

static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct agent_snapshot_removal *removal = owner;
    removal->reported_index = answer->index;
    end(removal, answer->error);
}

static int report(struct agent_snapshot_removal *removal)
{
    const struct member_context *context = removal->context;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    gone.snapshot_id = removal->snapshot_id;
    gone.disk_id = removal->disk_id;
    gone.host_id = context->self.host_id;
    gone.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &gone;
    return propose_command(removal->propose, &command, clock_now_ms(), 2 * context->timing.lease_ms, on_answer,
                           removal);
}

static void on_removed(void *owner, const struct error *result)
{
    struct agent_snapshot_removal *removal = owner;
    if (result->code == -EINPROGRESS) {
        end(removal, 0); /* the next pass continues the merge */
        return;
    }
    if (result->code != 0 && result->code != -EBUSY && result->code != DROVER_ECANCELLED) {
        log_warn(removal->context->log, "cannot remove snapshot=%" PRIu64 " yet: %s", removal->snapshot_id,
                 result->text);
    }
    int rv = result->code != 0 ? result->code : report(removal);
    if (rv != 0) {
        end(removal, rv);
    }
}

static int run(const struct store *store, const Drover__DiskRecord *disk, const void *snapshot, struct error *err)
{
    return disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_NFS ? nfs_store_remove_snapshot(store, disk, snapshot, err)
                                                               : ceph_store_remove_snapshot(store, snapshot, err);
}

/* Continues the pass, so that a snapshot that is in use holds up no other disk. */
static bool begin_next(struct agent_snapshot_removal *removal)
{
    const Drover__ClusterState *record = cluster_state_view(removal->context->state);
    for (size_t i = 0; record->n_pools > 0 && !removal->busy && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        bool is_own = shared_disk_holder(disk) == removal->context->self.host_id && shared_disk_may_change(disk);
        const Drover__DiskSnapshot *snapshot =
            is_own && disk->disk_id > removal->disk_id ? snapshot_next_removal(record, disk) : NULL;
        const struct shared_call call = {.run = run, .context = snapshot, .done = on_removed, .owner = removal};
        if (snapshot != NULL && agent_shared_run(removal->shared, disk, &call) == 0) {
            removal->disk_id = disk->disk_id;
            removal->snapshot_id = snapshot->snapshot_id;
            removal->busy = true;
        }
    }
    return removal->busy;
}

uint32_t agent_snapshot_removal_tick(struct agent_snapshot_removal *removal)
{
    uint64_t now_ms = clock_now_ms();
    if (now_ms < removal->next_pass_ms) {
        return (uint32_t)(removal->next_pass_ms - now_ms);
    }
    if (cluster_state_applied_index(removal->context->state) < removal->reported_index || begin_next(removal) ||
        removal->disk_id == 0) {
        return UINT32_MAX;
    }
    uint32_t wait_ms = removal->failed ? RETRY_MS : 1;
    removal->next_pass_ms = now_ms + wait_ms;
    removal->disk_id = 0;
    removal->failed = false;
    return wait_ms;
}
