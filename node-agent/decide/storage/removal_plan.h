/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which shared disk's deleted snapshots a host removes next. Each pool has its own workers, so a hung server holds up no other
 * pool. Pure.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_REMOVAL_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_REMOVAL_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* Per pool. The last one takes only deleted disks, which need no merge. */
#define REMOVAL_WORKERS 3u

struct removal_pool {
    uint64_t pool_id;
    uint64_t disk_ids[REMOVAL_WORKERS]; /* that each worker is busy with, or whose merge it continues; 0: none */
};

bool removal_plan_admits(const struct removal_pool *pool, unsigned worker, const Drover__DiskRecord *disk,
                         uint64_t host_id);

#endif
