/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/pool/api_rollback_room.h"

#include <errno.h>
#include <signal.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/child/child_watch.h"
#include "storage/nfs/nfs_room.h"

#define POLL_MS  50u
#define LIMIT_MS 20000u

/* The exit status of the process that asks the server. */
enum verdict { FITS, UNKNOWN, TOO_LARGE, GONE };

/* The parts of the snapshot in one pool. */
struct parts {
    const Drover__PoolRecord *pool;
    struct storage_name names[LIMIT_VM_DISKS + 1];
    size_t count;
    uint64_t size_bytes;
};

struct check {
    uint64_t pool_id; /* that is being checked; those before it have passed */
    struct child_watch *watch;
    int verdict;
    uint64_t until_ms;
};

static void parts_find(const Drover__ClusterState *record, uint64_t snapshot_id, struct parts *parts)
{
    for (size_t i = 0; parts->pool->kind == POOL_KIND(NFS) && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskSnapshot *snapshot =
            disk->pool_id == parts->pool->pool_id ? snapshot_find(disk, snapshot_id) : NULL;
        if (snapshot != NULL && snapshot_is_taken(snapshot) && parts->count <= LIMIT_VM_DISKS) {
            parts->names[parts->count++] = name_of_snapshot(snapshot->uid, snapshot->place);
            parts->size_bytes += snapshot->size_bytes;
        }
    }
}

static int server_ask(const void *context)
{
    const struct parts *parts = context;
    int rv = nfs_room_check(parts->pool->uid, parts->names, parts->count);
    return rv == 0 ? FITS : rv == -ENOSPC ? TOO_LARGE : rv == -ENOENT ? GONE : UNKNOWN;
}

static void on_ended(void *owner, int status)
{
    struct check *check = owner;
    check->watch = NULL;
    check->verdict = status;
}

static void check_done(void *context)
{
    const struct check *check = context;
    if (check->watch != NULL) {
        check->watch->ended = NULL;
        (void)kill(check->watch->process.pid, SIGKILL); /* it is not reaped yet */
    }
}

static void check_begin(const struct api_call *call, struct check *check, const struct parts *parts)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    const struct process_command command = {.function = server_ask, .context = parts, .death_signal = SIGKILL};
    check_done(check);
    *check = (struct check){.pool_id = parts->pool->pool_id, .verdict = UNKNOWN, .until_ms = clock_now_ms() + LIMIT_MS};
    if (shared_pool_is_reached(parts->pool, api_self_of(call).host_id)) {
        (void)child_watch_start(call->core->loop, &command, on_ended, check, &check->watch); /* else it stays unknown */
    } else if (shared_pool_first_host(record, parts->pool, 0) != 0 &&
               parts->size_bytes <= pool_usage_spare_bytes(record, parts->pool)) {
        check->verdict = FITS;
    }
}

static void refuse(struct api_call *call, int verdict, const char *pool)
{
    if (verdict == TOO_LARGE) {
        api_refuse(
            call, DROVER_ENOSPACE, "storage_insufficient",
            "a rollback on NFS copies the snapshot, but pool '%s{pool}' lacks the space: free some on its server",
            pool);
    } else if (verdict == GONE) {
        api_refuse(call, DROVER_ENOTFOUND, "snapshot_not_found",
                   "the snapshot's files are no longer in pool '%s{pool}': choose another snapshot", pool);
    } else {
        api_refuse(call, DROVER_EWRONGSTATE, "pool_unavailable",
                   "cannot read the snapshot in pool '%s{pool}': see 'drover pool show %s'", pool, pool);
    }
}

static bool parts_fit(struct api_call *call, const struct parts *parts)
{
    struct check *check = api_context(call, sizeof(*check), check_done);
    uint64_t now_ms = clock_now_ms();
    if (check == NULL || check->pool_id > parts->pool->pool_id) {
        return check != NULL;
    }
    if (check->pool_id < parts->pool->pool_id) {
        check_begin(call, check, parts);
    }
    if (check->verdict == FITS) {
        return true;
    }
    if (check->watch != NULL && now_ms < check->until_ms) {
        api_wait(call, now_ms + POLL_MS);
    } else {
        refuse(call, check->verdict, parts->pool->name);
    }
    return false;
}

bool api_rollback_room_check(struct api_call *call, uint64_t snapshot_id)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    if (call->context != NULL && call->context_done != check_done) {
        return true; /* a later check has made the call wait */
    }
    for (size_t i = 0; i < record->n_pools; i++) {
        struct parts parts = {.pool = record->pools[i]};
        parts_find(record, snapshot_id, &parts);
        if (parts.count > 0 && !parts_fit(call, &parts)) {
            return false;
        }
    }
    if (call->context != NULL) {
        check_done(call->context);
        free(TAKE(call->context));
        call->context_done = NULL;
        call->context_size = 0;
    }
    return true;
}
