/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a step (step.h) that concerns pools. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_POOL_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_POOL_H

#include "consensus/state/pool/pool.h"

struct apply_step;

struct step_pools {
    Drover__PoolRecord *edited[POOLS_MAX]; /* by position in ClusterState.pools; NULL: unchanged */
    Drover__PoolRecord *added;
    uint64_t removed_id; /* 0: none */
    bool sets_default;
    uint64_t default_id;
};

/* The pool as this step has it so far; NULL: none. */
const Drover__PoolRecord *step_pool(const struct apply_step *step, uint64_t pool_id);
/* The copy of an existing record; NULL: no memory. */
Drover__PoolRecord *step_pool_edit(struct apply_step *step, uint64_t pool_id);

/* For step_commit() and step_done(). */
bool step_pools_reserve(const struct step_pools *pools, Drover__ClusterState *record);
void step_pools_take(struct step_pools *pools, Drover__ClusterState *record);
void step_pools_done(struct step_pools *pools);

#endif
