/* SPDX-License-Identifier: Apache-2.0 */
/* How full a pool is, by the replicated state. Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_USAGE_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_USAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define POOL_USAGE_CLEARED_PERCENT 80u
#define POOL_USAGE_HIGH_PERCENT    85u
#define POOL_USAGE_URGENT_PERCENT  95u

/* Of a shared pool; 0 for any other, or if its size is not known. */
unsigned pool_usage_percent(const Drover__PoolRecord *pool);
/*
 * What imports, uploads and restores may still write to a shared pool. They leave a reserve, because a full pool pauses its VMs.
 * UINT64_MAX for any other pool, or if its size is not known.
 */
uint64_t pool_usage_spare_bytes(const Drover__ClusterState *record, const Drover__PoolRecord *pool);
/* Such work must not write to this disk now. For every kind of pool. */
bool pool_usage_holds_copy(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

#endif
