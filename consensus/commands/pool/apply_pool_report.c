/* SPDX-License-Identifier: Apache-2.0 */
/* What the hosts' probes of a shared pool have found. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_pool.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"

/* Also drops the reports of removed hosts. */
static int replace_report(struct apply_step *step, Drover__SharedPool *shared, const Drover__PoolReport *order)
{
    size_t kept = 0;
    for (size_t i = 0; i < shared->n_hosts; i++) {
        if (shared->hosts[i]->host_id == order->host_id || step_host(step, shared->hosts[i]->host_id) == NULL) {
            record_free(shared->hosts[i]);
        } else {
            shared->hosts[kept++] = shared->hosts[i];
        }
    }
    shared->n_hosts = kept;
    Drover__PoolReach **larger = realloc(shared->hosts, (kept + 1) * sizeof(Drover__PoolReach *));
    shared->hosts = larger != NULL ? larger : shared->hosts;
    Drover__PoolReach *report = larger != NULL ? malloc(sizeof(*report)) : NULL;
    if (report == NULL) {
        return -ENOMEM;
    }
    drover__pool_reach__init(report);
    report->host_id = order->host_id;
    report->full = order->full;
    step_set_text(step, &report->problem, order->problem);
    shared->hosts[shared->n_hosts++] = report;
    return 0;
}

static void add_events(struct apply_step *step, const Drover__PoolRecord *before, const Drover__PoolRecord *pool,
                       const Drover__PoolReport *order)
{
    bool was_lost =
        shared_pool_report(before, order->host_id) != NULL && !shared_pool_is_reached(before, order->host_id);
    bool lost = !shared_pool_is_reached(pool, order->host_id), full = shared_pool_is_full(step->record, pool);
    if (lost != was_lost) {
        /* The last host to lose the pool, and the first to reach it again, speak for the cluster. */
        bool is_common = shared_pool_first_host(step->record, pool, order->host_id) == 0;
        char reason[ERROR_TEXT_SIZE];
        (void)snprintf(reason, sizeof(reason), "%s%s", lost && is_common ? "no other host reaches it either: " : "",
                       order->problem);
        step_event(step, lost ? EVENT_POOL_UNREACHABLE : EVENT_POOL_REACHABLE,
                   STEP_SUBJECT(.host_id = is_common ? 0 : order->host_id), .pool = pool->name,
                   .host = step_host_name_of(step, order->host_id), .reason = reason);
    }
    if (full != shared_pool_is_full(step->record, before)) {
        step_event(step, full ? EVENT_POOL_EXHAUSTED : EVENT_POOL_WRITABLE, STEP_CLUSTER, .pool = pool->name);
    }
}

int apply_pool_report(struct apply_step *step, const Drover__PoolReport *order)
{
    static const Drover__SharedPool blank = DROVER__SHARED_POOL__INIT;
    const Drover__PoolRecord *before = pool_find(step->record, order->pool_id);
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (before == NULL || !pool_is_shared(before)) {
        return step_refuse(step, DROVER_ENOTFOUND, "pool_not_found", "the pool no longer exists");
    }
    Drover__PoolRecord *pool = step_pool_edit(step, order->pool_id);
    if (pool != NULL && pool->shared == NULL) {
        pool->shared = record_copy(&blank);
    }
    if (pool == NULL || pool->shared == NULL || replace_report(step, pool->shared, order) != 0) {
        return -ENOMEM;
    }
    if (order->size_bytes != 0) {
        pool->shared->size_bytes = order->size_bytes;
        pool->shared->used_bytes = order->used_bytes < order->size_bytes ? order->used_bytes : order->size_bytes;
    }
    bool tested = order->fencing == POOL_FENCING(WORKS) || order->fencing == POOL_FENCING(FAILS);
    if (pool->shared->fencing != POOL_FENCING(UNTESTED)) {
        add_events(step, before, pool, order);
    } else if (tested || order->fencing_problem[0] != '\0') {
        pool->shared->fencing = tested ? order->fencing : POOL_FENCING(UNTESTED);
        step_set_text(step, &pool->shared->fencing_problem, order->fencing_problem);
    }
    return 0;
}
