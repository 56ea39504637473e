/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/shared_plan.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"

#define TOKEN_UNKNOWN " " /* matches none in the log */

const Drover__DiskGrant *shared_plan_grant(const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    const Drover__DiskGrant *grant = disk != NULL && host != NULL ? shared_disk_grant(disk, host->host_id) : NULL;
    return grant != NULL && shared_grant_is_of(grant, host) ? grant : NULL;
}

/* One from an earlier boot can only be fenced: its writes may still be in the network. */
static const Drover__DiskGrant *own_revoked(const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    for (size_t i = 0; disk != NULL && disk->shared != NULL && i < disk->shared->n_revoked; i++) {
        if (shared_grant_is_of(disk->shared->revoked[i], host)) {
            return disk->shared->revoked[i];
        }
    }
    return NULL;
}

bool shared_plan_concerns(const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    return shared_plan_grant(disk, host) != NULL || own_revoked(disk, host) != NULL;
}

static bool is_due_for_removal(const Drover__DiskRecord *disk)
{
    return disk->removing && disk->n_snapshots == 0;
}

static bool is_attached_for(const Drover__DiskGrant *grant, const struct shared_seen *seen)
{
    return grant->token[0] != '\0' ? strcmp(grant->token, seen->token) == 0 : seen->attached_index == grant->index;
}

/* A clean close leaves no entry in Ceph's blocklist. */
static bool awaits_release(const Drover__DiskRecord *disk, const struct shared_view *view)
{
    for (size_t i = 0; view->granted_for_ms < SHARED_RELEASE_MS && i < disk->shared->n_revoked; i++) {
        const Drover__DiskGrant *grant = disk->shared->revoked[i];
        CHECK(grant != NULL);
        long at = record_host_position(view->record, grant->host_id);
        if (at >= 0 && view->record->hosts[at]->state == DROVER__HOST_STATE__HOST_STATE_UP &&
            shared_grant_is_of(grant, view->record->hosts[at]) &&
            shared_pool_is_reached(pool_of_disk(view->record, disk), grant->host_id)) {
            return true;
        }
    }
    return false;
}

/* A generation gets one attempt. A request that arrives late then admits a generation that has never written. */
static void plan_fence(const Drover__DiskRecord *disk, const struct shared_seen *seen, const struct shared_view *view,
                       struct shared_plan *plan)
{
    uint64_t generation = plan->report.generation = disk->shared->generation;
    if (seen->fenced_generation == generation) {
        plan->report.step = GRANT_STEP(FENCED);
        plan->report.size_bytes = seen->measured_bytes;
    } else if (seen->tried_generation == generation || strcmp(disk->shared->fencer, view->host->incarnation) != 0) {
        plan->report.step = GRANT_STEP(RETRY);
    } else if (!awaits_release(disk, view)) {
        plan->job = STORE_JOB_FENCE;
    }
}

bool shared_plan_awaits_halt(const Drover__DiskRecord *disk)
{
    const Drover__SharedDisk *shared = disk != NULL ? disk->shared : NULL;
    return shared != NULL && !shared_disk_has_tokens(disk) && shared->incoming != NULL &&
           shared->holder->epoch != shared->incoming->epoch;
}

/* Both hosts of a migration have one UID, so the server would not stop the source's merge. */
static void plan_halt(const Drover__DiskRecord *disk, const Drover__DiskGrant *grant, const struct shared_seen *seen,
                      struct shared_plan *plan)
{
    if (grant != disk->shared->holder) {
        return;
    }
    plan->report.generation = disk->shared->generation;
    plan->report.size_bytes = disk->shared->incoming->epoch;
    if (seen->halted_epoch == disk->shared->incoming->epoch) {
        plan->report.step = GRANT_STEP(FENCED);
    } else {
        plan->job = STORE_JOB_HALT;
    }
}

/* False: it is open. */
static bool plan_open(const Drover__DiskRecord *disk, const Drover__DiskGrant *grant, const struct shared_seen *seen,
                      struct shared_plan *plan)
{
    if (seen->token[0] == '\0') {
        plan->job = STORE_JOB_ATTACH;
    } else if (grant->token[0] == '\0') {
        plan->report.step = GRANT_STEP(ATTACHED);
        plan->report.token = (char *)(uintptr_t)seen->token; /* only packed from */
    } else if (seen->open_bytes < disk->shared->stored_bytes) {
        plan->job = STORE_JOB_OPEN;
        plan->report.size_bytes = disk->shared->stored_bytes;
    } else if (seen->written) {
        plan->job = STORE_JOB_FLUSH;
    } else {
        return false;
    }
    return true;
}

static void plan_use(const Drover__DiskRecord *disk, const Drover__DiskGrant *grant, const struct shared_seen *seen,
                     struct shared_plan *plan)
{
    const Drover__SharedDisk *shared = disk->shared;
    if (is_due_for_removal(disk)) {
        plan->job = seen->removed ? STORE_JOB_NONE : STORE_JOB_REMOVE;
        plan->report.step = seen->removed ? GRANT_STEP(REMOVED) : GRANT_STEP(UNSPECIFIED);
        return;
    }
    /* On NFS, upkeep goes through the disk's daemon. */
    bool opens = shared->stored_bytes != 0 && (grant->use != GRANT_USE(UPKEEP) || !shared_disk_has_tokens(disk));
    if ((opens && plan_open(disk, grant, seen, plan)) || shared->incoming != NULL || disk->removing) {
        return;
    }
    if (seen->stored_bytes > shared->stored_bytes) {
        plan->report.step = GRANT_STEP(STORED);
        plan->report.size_bytes = seen->stored_bytes;
    } else if (shared->stored_bytes < disk->size_bytes) {
        plan->job = shared->stored_bytes == 0 ? STORE_JOB_CREATE : STORE_JOB_GROW;
        plan->report.size_bytes = disk->size_bytes;
    }
}

struct shared_plan shared_plan_make(const Drover__DiskRecord *disk, const struct shared_seen *seen,
                                    const struct shared_view *view)
{
    struct shared_plan plan = {.report = DROVER__GRANT_REPORT__INIT};
    const Drover__DiskGrant *grant = shared_plan_grant(disk, view->host);
    const Drover__DiskGrant *logged = grant != NULL && grant->token[0] != '\0' ? grant : own_revoked(disk, view->host);
    bool attached = seen->token[0] != '\0';
    if (view->vacated && grant != NULL && grant->use == GRANT_USE(VM)) {
        grant = NULL; /* a VM without HA keeps its host, but its disk must be closed before the network is */
    }
    plan.report.disk_id = disk != NULL ? disk->disk_id : 0;
    plan.report.host_id = view->host->host_id;
    plan.report.incarnation = view->host->incarnation;
    plan.report.index = grant != NULL ? grant->index : 0;
    if (grant != NULL && grant == disk->shared->holder && seen->failing != (disk->shared->problem[0] != '\0')) {
        plan.report.step = GRANT_STEP(PROBLEM);
    } else if (attached && (grant == NULL || !is_attached_for(grant, seen) || is_due_for_removal(disk))) {
        plan.job = STORE_JOB_CLOSE;
    } else if (!attached && logged != NULL) {
        plan.report.step = GRANT_STEP(RELEASED);
        plan.report.index = logged->index;
        plan.report.token = logged->token;
    } else if (grant != NULL && shared_plan_awaits_halt(disk)) {
        plan_halt(disk, grant, seen, &plan);
    } else if (grant != NULL && view->reached && !disk->shared->fenced) {
        plan_fence(disk, seen, view, &plan);
    } else if (grant != NULL && view->reached) {
        plan_use(disk, grant, seen, &plan);
    }
    return plan;
}

void shared_plan_ended(struct shared_seen *seen, const struct shared_plan *plan, int error, const char *token)
{
    switch (plan->job) {
    case STORE_JOB_FENCE:
        seen->tried_generation = plan->report.generation;
        seen->fenced_generation = error == 0 ? plan->report.generation : 0;
        break;
    case STORE_JOB_CREATE:
    case STORE_JOB_GROW:
        seen->stored_bytes = error == 0 ? plan->report.size_bytes : 0;
        break;
    case STORE_JOB_REMOVE:
        seen->removed = error == 0;
        break;
    case STORE_JOB_HALT:
        seen->halted_epoch = error == 0 ? plan->report.size_bytes : 0;
        break;
    case STORE_JOB_ATTACH:
        (void)snprintf(seen->token, sizeof(seen->token), "%s", error == 0 ? token : TOKEN_UNKNOWN);
        seen->attached_index = error == 0 ? plan->report.index : 0;
        break;
    case STORE_JOB_OPEN:
        seen->open_bytes = error == 0 ? plan->report.size_bytes : seen->open_bytes;
        break;
    case STORE_JOB_FLUSH:
        seen->written = error != 0;
        break;
    case STORE_JOB_CLOSE:
        (void)snprintf(seen->token, sizeof(seen->token), "%s", error == 0 ? "" : TOKEN_UNKNOWN);
        seen->attached_index = seen->open_bytes = 0;
        seen->written = false;
        break;
    default:
        break;
    }
}

bool shared_plan_is_open(const Drover__DiskRecord *disk, const struct shared_seen *seen, const Drover__HostRecord *host)
{
    const Drover__DiskGrant *grant = shared_plan_grant(disk, host);
    return grant != NULL && grant->use != GRANT_USE(UPKEEP) && grant->token[0] != '\0' &&
           is_attached_for(grant, seen) && !seen->written &&
           seen->open_bytes >= (disk->shared->incoming != NULL ? disk->shared->stored_bytes : disk->size_bytes);
}
