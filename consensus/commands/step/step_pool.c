/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/step/step_pool.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/record.h"

const Drover__PoolRecord *step_pool(const struct apply_step *step, uint64_t pool_id)
{
    for (size_t i = 0; i < step->record->n_pools; i++) {
        if (step->pools.edited[i] != NULL && step->pools.edited[i]->pool_id == pool_id) {
            return step->pools.edited[i];
        }
    }
    return pool_find(step->record, pool_id);
}

Drover__PoolRecord *step_pool_edit(struct apply_step *step, uint64_t pool_id)
{
    size_t at = 0;
    while (at < step->record->n_pools && step->record->pools[at]->pool_id != pool_id) {
        at++;
    }
    CHECK(at < step->record->n_pools);
    if (step->pools.edited[at] == NULL) {
        step->pools.edited[at] = record_copy(step->record->pools[at]);
        step->no_memory |= step->pools.edited[at] == NULL;
    }
    return step->pools.edited[at];
}

bool step_pools_reserve(const struct step_pools *pools, Drover__ClusterState *record)
{
    if (pools->added == NULL) {
        return true;
    }
    void *larger = realloc((void *)record->pools, (record->n_pools + 1) * sizeof(Drover__PoolRecord *));
    if (larger != NULL) {
        record->pools = (Drover__PoolRecord **)larger;
    }
    return larger != NULL;
}

void step_pools_take(struct step_pools *pools, Drover__ClusterState *record)
{
    size_t kept = 0;
    for (size_t i = 0; i < record->n_pools; i++) {
        Drover__PoolRecord *pool = record->pools[i];
        if (pool->pool_id == pools->removed_id) {
            record_free(pool);
        } else if (pools->edited[i] != NULL) {
            record_free(pool);
            record->pools[kept++] = TAKE(pools->edited[i]);
        } else {
            record->pools[kept++] = pool;
        }
    }
    if (pools->added != NULL) {
        record->pools[kept++] = TAKE(pools->added);
    }
    record->n_pools = kept;
    if (pools->sets_default) {
        record->default_pool_id = pools->default_id;
    }
}

void step_pools_done(struct step_pools *pools)
{
    for (size_t i = 0; i < POOLS_MAX; i++) {
        record_free(pools->edited[i]);
    }
    record_free(pools->added);
}
