/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/shared_watch.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"

/* The grace is the same on all hosts, so their reports differ by one probe at most. */
static_assert(SHARED_ALONE_MS > SHARED_PROBE_MS + SHARED_PROBE_LIMIT_MS, "a common outage must not cause a failover");

static void set_text(struct shared_watch *watch, char text[ERROR_TEXT_SIZE], const struct error *result)
{
    const char *value = result->code != 0 ? result->text : "";
    watch->reworded |= strcmp(text, value) != 0;
    (void)snprintf(text, ERROR_TEXT_SIZE, "%s", value);
}

void shared_watch_probed(struct shared_watch *watch, const struct error *result, const struct store_space *space,
                         uint64_t started_ms, uint64_t now_ms)
{
    if (result->code == 0) {
        watch->space = *space;
        watch->failing_ms = 0;
    } else {
        watch->failing_ms = watch->failing_ms != 0 ? watch->failing_ms : started_ms;
        if (watch->reached && now_ms - watch->failing_ms < SHARED_GRACE_MS) {
            return;
        }
        watch->space = (struct store_space){0};
    }
    watch->reached = result->code == 0;
    set_text(watch, watch->problem, result);
}

bool shared_watch_tests(const struct shared_watch *watch, const Drover__ClusterState *record,
                        const Drover__PoolRecord *pool, uint64_t host_id)
{
    /* The oldest report decides, so that a slower host starts no second test. */
    for (size_t i = 0; pool->shared != NULL && i < pool->shared->n_hosts; i++) {
        const Drover__PoolReach *report = pool->shared->hosts[i];
        long at = record_host_position(record, report->host_id);
        if (report->problem[0] == '\0' && at >= 0 && record->hosts[at]->state == DROVER__HOST_STATE__HOST_STATE_UP) {
            return report->host_id == host_id && watch->reached && watch->fencing == POOL_FENCING(UNTESTED) &&
                   pool->shared->fencing == POOL_FENCING(UNTESTED);
        }
    }
    return false;
}

void shared_watch_tested(struct shared_watch *watch, const struct error *result)
{
    watch->fencing = result->code == 0                ? POOL_FENCING(WORKS)
                     : result->code == STORE_ENOFENCE ? POOL_FENCING(FAILS)
                                                      : POOL_FENCING(UNTESTED);
    set_text(watch, watch->fencing_problem, result);
}

static uint64_t distance(uint64_t one, uint64_t other)
{
    return one > other ? one - other : other - one;
}

static bool space_differs(const struct store_space *space, const Drover__SharedPool *logged)
{
    uint64_t step = space->size_bytes / 100;
    uint64_t used_bytes = space->used_bytes < space->size_bytes ? space->used_bytes : space->size_bytes;
    return space->size_bytes != 0 &&
           (distance(space->size_bytes, logged->size_bytes) > step || distance(used_bytes, logged->used_bytes) > step);
}

bool shared_watch_look(struct shared_watch *watch, const Drover__ClusterState *record, const Drover__PoolRecord *pool,
                       const Drover__HostRecord *host, uint64_t now_ms, Drover__PoolReport *ret_report)
{
    const Drover__PoolReach *logged = shared_pool_report(pool, host->host_id);
    bool reached = shared_pool_is_reached(pool, host->host_id);
    uint64_t first_id = shared_pool_first_host(record, pool, 0);
    watch->alone_ms = reached || first_id == 0 ? 0 : watch->alone_ms != 0 ? watch->alone_ms : now_ms;
    if (!watch->reached && watch->problem[0] == '\0') {
        return false;
    }
    drover__pool_report__init(ret_report);
    ret_report->pool_id = pool->pool_id;
    ret_report->host_id = host->host_id;
    ret_report->incarnation = host->incarnation;
    ret_report->problem = watch->problem;
    ret_report->full = watch->space.full;
    ret_report->size_bytes = watch->space.size_bytes;
    ret_report->used_bytes = watch->space.used_bytes;
    ret_report->fencing = watch->fencing;
    ret_report->fencing_problem = watch->fencing_problem;
    return logged == NULL || watch->reworded || reached != watch->reached || !!logged->full != watch->space.full ||
           (watch->fencing != POOL_FENCING(UNTESTED) && pool->shared->fencing == POOL_FENCING(UNTESTED)) ||
           (first_id == host->host_id && space_differs(&watch->space, pool->shared));
}

bool shared_watch_is_alone(const struct shared_watch *watch, uint64_t now_ms)
{
    return !watch->reached && watch->alone_ms != 0 && now_ms - watch->alone_ms >= SHARED_ALONE_MS;
}
