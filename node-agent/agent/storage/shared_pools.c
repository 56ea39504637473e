/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/shared_pools.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/shared_job.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/propose.h"
#include "node-agent/secret_ring.h"

#define RETRY_MS      3000u
#define REPORT_MS     1000u
#define TEST_LIMIT_MS 120000u

struct shared_pool {
    struct shared_pool *next;
    struct shared_pools *pools;
    uint64_t pool_id;
    Drover__PoolRecord *unsealed;
    uint64_t unsealed_index; /* the applied index of that copy */
    struct store store;
    struct shared_watch watch;
    struct shared_job job;
    enum store_job running;
    bool listed, disconnected, reporting;
    uint64_t started_ms, probe_ms, test_ms, report_ms;
};

static struct shared_pool *find(const struct shared_pools *pools, uint64_t pool_id)
{
    struct shared_pool *pool = pools->first;
    while (pool != NULL && pool->pool_id != pool_id) {
        pool = pool->next;
    }
    return pool;
}

/* A removed pool keeps its last record. NULL: this host does not have the key for secrets yet. */
static const struct store *store_of(struct shared_pool *pool)
{
    const struct member_context *context = pool->pools->context;
    const Drover__ClusterState *record = cluster_state_view(context->state);
    const Drover__PoolRecord *sealed = pool_find(record, pool->pool_id);
    Drover__PoolRecord *copy =
        sealed != NULL && pool->unsealed_index != record->applied_index ? record_copy(sealed) : NULL;
    if (copy != NULL && secret_open_all(context->secrets, copy) == 0) {
        record_free(pool->unsealed);
        pool->unsealed = copy;
        pool->unsealed_index = record->applied_index;
    } else {
        record_free(copy);
    }
    pool->store = (struct store){.ops = pool->unsealed != NULL ? store_work_ops(pool->unsealed->kind) : NULL,
                                 .record = record,
                                 .pool = pool->unsealed,
                                 .host_id = context->self.host_id,
                                 .state_directory = context->config->state_dir,
                                 .run_directory = context->config->run_dir};
    return pool->store.ops != NULL ? &pool->store : NULL;
}

static void on_idle(void *owner)
{
    const struct shared_pool *pool = owner;
    pool->pools->changed(pool->pools->owner);
}

static void on_done(void *owner, const struct store_result *result)
{
    struct shared_pool *pool = owner;
    uint64_t now_ms = clock_now_ms();
    int error = result->error.code;
    if (error == DROVER_ECANCELLED) {
        return;
    }
    if (error != 0 && pool->watch.failing_ms == 0) {
        log_warn(pool->pools->context->log, "pool %s: %s", pool->unsealed->name, result->error.text);
    }
    if (pool->running == STORE_JOB_DISCONNECT) {
        pool->disconnected = true;
    } else if (pool->running == STORE_JOB_TEST_FENCE) {
        shared_watch_tested(&pool->watch, &result->error);
        pool->test_ms = now_ms + SHARED_PROBE_LIMIT_MS;
    } else if (pool->running == STORE_JOB_LIST && error == 0) {
        for (size_t i = 0; error == 0 && i < result->count; i++) {
            error = pool->pools->found(pool->pools->owner, pool->pool_id, &result->attachments[i]);
        }
        pool->listed = error == 0;
    } else {
        shared_watch_probed(&pool->watch, &result->error, &result->space, pool->started_ms, now_ms);
        pool->probe_ms = now_ms + (error == 0 ? SHARED_PROBE_MS : RETRY_MS);
    }
}

static void start(struct shared_pool *pool, enum store_job job, uint64_t now_ms)
{
    const struct store_work work = {.job = job, .store = store_of(pool)};
    uint32_t limit_ms = job == STORE_JOB_TEST_FENCE ? TEST_LIMIT_MS : SHARED_PROBE_LIMIT_MS;
    pool->running = job;
    pool->started_ms = now_ms;
    if (work.store == NULL || shared_job_start(&pool->job, pool->pools->context->loop, &work, limit_ms) != 0) {
        pool->disconnected = job == STORE_JOB_DISCONNECT;
        pool->probe_ms = now_ms + RETRY_MS;
    }
}

static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct shared_pool *pool = owner;
    pool->reporting = false;
    pool->watch.reworded |= answer->error != 0;
    pool->report_ms = clock_now_ms() + REPORT_MS;
    on_idle(pool);
}

static void look(struct shared_pool *pool, const Drover__HostRecord *host, uint64_t now_ms)
{
    struct shared_pools *pools = pool->pools;
    const Drover__ClusterState *record = cluster_state_view(pools->context->state);
    const Drover__PoolRecord *logged = pool_find(record, pool->pool_id);
    Drover__PoolReport report;
    if (host == NULL) {
        pool->watch.alone_ms = 0; /* the other hosts may be unable to report, too */
    } else if (logged != NULL && shared_watch_look(&pool->watch, record, logged, host, now_ms, &report) &&
               !pool->reporting && now_ms >= pool->report_ms) {
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_POOL_REPORT;
        command.pool_report = &report;
        pool->reporting = propose_command(pools->propose, &command, now_ms, 2 * pools->context->timing.lease_ms,
                                          on_answer, pool) == 0;
        pool->watch.reworded = !pool->reporting;
    }
    if (shared_job_is_busy(&pool->job)) {
        return;
    }
    if (logged == NULL) {
        if (!pool->disconnected && !pools->in_use(pools->owner, pool->pool_id)) {
            start(pool, STORE_JOB_DISCONNECT, now_ms);
        }
    } else if (host != NULL && now_ms >= pool->test_ms &&
               shared_watch_tests(&pool->watch, record, logged, host->host_id)) {
        start(pool, STORE_JOB_TEST_FENCE, now_ms);
    } else if (now_ms >= pool->probe_ms) {
        start(pool, pool->listed ? STORE_JOB_PROBE : STORE_JOB_LIST, now_ms);
    }
}

static void add_new(struct shared_pools *pools)
{
    const Drover__ClusterState *record = cluster_state_view(pools->context->state);
    for (size_t i = 0; i < pool_count(record); i++) {
        const Drover__PoolRecord *logged = pool_at(record, i);
        struct shared_pool *pool =
            pool_is_shared(logged) && find(pools, logged->pool_id) == NULL ? malloc(sizeof(*pool)) : NULL;
        if (pool != NULL) {
            *pool = (struct shared_pool){.next = pools->first,
                                         .pools = pools,
                                         .pool_id = logged->pool_id,
                                         .job = {.done = on_done, .idle = on_idle, .owner = pool}};
            pools->first = pool;
        }
    }
}

static void drop(struct shared_pool **at)
{
    struct shared_pool *pool = *at;
    *at = pool->next;
    record_free(pool->unsealed);
    free(pool);
}

uint64_t shared_pools_look(struct shared_pools *pools, const Drover__HostRecord *host, uint64_t now_ms)
{
    if (host != NULL) {
        add_new(pools);
    }
    for (struct shared_pool **at = &pools->first; *at != NULL;) {
        struct shared_pool *pool = *at;
        shared_job_check(&pool->job, now_ms);
        look(pool, host, now_ms);
        if (pool->disconnected && !pool->reporting && !shared_job_is_busy(&pool->job)) {
            drop(at);
        } else {
            at = &pool->next;
        }
    }
    return pools->first != NULL ? now_ms + REPORT_MS : UINT64_MAX;
}

const struct store *shared_pools_store(struct shared_pools *pools, uint64_t pool_id)
{
    struct shared_pool *pool = find(pools, pool_id);
    return pool != NULL && pool->listed ? store_of(pool) : NULL;
}

const struct shared_watch *shared_pools_watch(const struct shared_pools *pools, uint64_t pool_id)
{
    static const struct shared_watch unknown;
    const struct shared_pool *pool = find(pools, pool_id);
    return pool != NULL ? &pool->watch : &unknown;
}

void shared_pools_close(struct shared_pools *pools)
{
    for (struct shared_pool *pool = pools->first; pool != NULL; pool = pool->next) {
        shared_job_close(&pool->job);
    }
}

void shared_pools_done(struct shared_pools *pools)
{
    while (pools->first != NULL) {
        drop(&pools->first);
    }
}
