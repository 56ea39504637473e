/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the deleted snapshots of the shared disks that this host holds. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SNAPSHOT_REMOVAL_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SNAPSHOT_REMOVAL_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/state/pool/pool.h"
#include "node-agent/decide/storage/removal_plan.h"

struct agent_shared;
struct member_context;
struct propose;

struct removal_worker {
    struct agent_snapshot_removal *removal;
    struct removal_pool *pool;
    unsigned number;
    uint64_t disk_id, snapshot_id; /* of the last attempt in this pass over the disks; orphans have no snapshot */
    uint64_t next_pass_ms, orphans_ms;
    bool busy, failed;
};

/* It needs no cleanup, as `shared` ends its jobs. */
struct agent_snapshot_removal {
    const struct member_context *context;
    struct propose *propose;
    struct agent_shared *shared;
    /* Private, and zero at first: */
    uint64_t reported_index;
    struct removal_pool pools[POOLS_MAX];
    struct removal_worker workers[POOLS_MAX][REMOVAL_WORKERS];
};

/* Returns the ms until the next call. */
uint32_t agent_snapshot_removal_tick(struct agent_snapshot_removal *removal);

#endif
