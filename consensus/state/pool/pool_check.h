/* SPDX-License-Identifier: Apache-2.0 */
/* Validates pools. Their fields end up in paths and mount options, so few characters are allowed. Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_CHECK_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_CHECK_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct error;

#define POOL_MONITORS_MAX 9u
#define POOL_KEY_SIZE     129u

/* The pool by itself. Its key may be sealed. */
int pool_check(const Drover__PoolRecord *pool, struct error *err);
/* A key as the user gives it. */
int pool_check_key(const char *key, struct error *err);
/* pool_check(), and whether the cluster can take the pool. */
int pool_check_new(const Drover__ClusterState *record, const Drover__PoolRecord *pool, struct error *err);
/* Whether a host's report lists only existing replicated pools, in order. `storage` may be NULL. */
bool pool_check_parts(const Drover__ClusterState *record, const Drover__HostStorage *storage);
/* The invariants of pools, and of all references to them. */
bool pool_check_state(const Drover__ClusterState *record, struct error *err);

#endif
