/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the deleted snapshots of the shared disks that this host holds, one at a time. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SNAPSHOT_REMOVAL_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SNAPSHOT_REMOVAL_H

#include <stdbool.h>
#include <stdint.h>

struct agent_shared;
struct member_context;
struct propose;

/* It needs no cleanup, as `shared` ends its job. */
struct agent_snapshot_removal {
    const struct member_context *context;
    struct propose *propose;
    struct agent_shared *shared;
    /* Private, and zero at first: */
    uint64_t disk_id, snapshot_id; /* of the last attempt in this pass over the disks */
    uint64_t reported_index, next_pass_ms;
    bool busy, failed;
};

/* Returns the ms until the next call. */
uint32_t agent_snapshot_removal_tick(struct agent_snapshot_removal *removal);

#endif
