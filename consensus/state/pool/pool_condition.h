/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a pool of any kind, summed up from its hosts' reports. Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_CONDITION_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_CONDITION_H

#include "base/err.h"
#include "consensus/state/pool/pool.h"
#include "proto/peer.pb-c.h"

struct pool_condition {
    const char *state; /* as in the API */
    char problem[ERROR_TEXT_SIZE];
};

/* Why the host cannot use the pool; "": it can. NULL: it has no part of the pool, or has not reported yet. */
const char *pool_condition_on(const Drover__PoolRecord *pool, const Drover__HostRecord *host);
struct pool_condition pool_condition_of(const Drover__ClusterState *record, const Drover__PoolRecord *pool);
/* Refuses a replicated pool of which no host has a part, unless it is the cluster's only pool. */
int pool_condition_check_devices(const Drover__ClusterState *record, const Drover__PoolRecord *pool, struct error *err);
/* One replicated pool in a host's live report, which may be NULL; NULL: it is not listed. */
const Drover__PoolStatus *pool_condition_observed(const Drover__PoolStatus *report, uint64_t pool_id);

#endif
