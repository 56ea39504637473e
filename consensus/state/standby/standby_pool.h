/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pools of recovery points. A DR site receives into the built-in pool. A primary site receives each disk into the pool to which
 * it will fail back, and BackupDisk.pool names that, unless it is the built-in one. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_STANDBY_STANDBY_POOL_H
#define DROVER_CONSENSUS_STATE_STANDBY_STANDBY_POOL_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

enum standby_pool_fit {
    STANDBY_POOL_FIT_NONE,
    STANDBY_POOL_FIT_FALLBACK, /* the host has no part of a replicated pool, and would use the built-in one */
    STANDBY_POOL_FIT_EXACT,
};

/* NULL: the pool has been removed. */
const Drover__PoolRecord *standby_pool_of(const Drover__ClusterState *record, const Drover__StandbyVersion *version,
                                          const Drover__BackupDisk *disk);
/* A disk of `version`, which may be NULL, is in that pool. `pool` NULL: in one that has been removed. */
bool standby_pool_holds(const Drover__ClusterState *record, const Drover__StandbyVersion *version,
                        const Drover__PoolRecord *pool);
/* The same for any that has been received, even in part, and is not removed yet. */
bool standby_pool_is_used(const Drover__ClusterState *record, const Drover__Standby *standby,
                          const Drover__PoolRecord *pool);

/* Where `host` receives a disk of the offer: the pool of the VM's disk here, or else the default pool. */
const Drover__PoolRecord *standby_pool_choose(const Drover__ClusterState *record, const Drover__Standby *standby,
                                              const Drover__BackupDisk *disk, const Drover__HostRecord *host);
/* Whether the host can receive the offer. */
enum standby_pool_fit standby_pool_fit(const Drover__ClusterState *record, const Drover__Standby *standby,
                                       const Drover__HostRecord *host);
/* A shared pool with its recovery points, which is nearly full or out of their host's reach; NULL: none. */
const Drover__PoolRecord *standby_pool_failing(const Drover__ClusterState *record, const Drover__Standby *standby);
/* A host that can take over the recovery points of a removed one, as all are in shared pools; NULL: none. */
const Drover__HostRecord *standby_pool_heir(const Drover__ClusterState *record, const Drover__Standby *standby);

#endif
