/* SPDX-License-Identifier: Apache-2.0 */
/* How full a pool is, by the replicated state. Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_USAGE_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_USAGE_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define POOL_USAGE_CLEARED_PERCENT 80u
#define POOL_USAGE_HIGH_PERCENT    85u
#define POOL_USAGE_URGENT_PERCENT  95u

/* Of a shared pool; 0 for any other, or if its size is not known. */
unsigned pool_usage_percent(const Drover__PoolRecord *pool);

#endif
