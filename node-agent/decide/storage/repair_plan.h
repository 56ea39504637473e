/* SPDX-License-Identifier: Apache-2.0 */
/* What a host may do about bad sectors and lost blocks in one of its volumes (lost_blocks.h). Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_REPAIR_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_REPAIR_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/state/storage/lost_blocks.h"
#include "proto/standby.pb-c.h"

struct disk_seen;

struct repair_volume {
    const Drover__ClusterState *record;
    const Drover__DiskRecord *disk;
    uint64_t snapshot_id; /* 0: the disk itself */
    uint64_t host_id;
};

struct repair_plan {
    bool due;
    struct lost_source source;         /* to connect to */
    bool may_mark;                     /* the recorded ranges that are unmarked on this host */
    bool may_replace;                  /* markers, with data */
    bool reads_all;                    /* for a kept replica to be released (kept_replica.h) */
    const Drover__DiskSnapshot *proof; /* a block that is shared with it can be repaired later; NULL: none */
};

/* `suspect`: a read has failed since the last repair. */
struct repair_plan repair_plan_make(const struct repair_volume *volume, const struct disk_seen *seen, bool suspect);
Drover__RepairAction repair_plan_action(const struct repair_volume *volume, const struct repair_plan *plan,
                                        const Drover__LostRange *range);
/* Whether a read that fails now can expect no help from an in-sync replica. Only then may its block be reported as lost. */
bool repair_plan_is_alone(const struct repair_volume *volume);
/* Whether this host may serve the volume's blocks: it is not about to discard them. */
bool repair_plan_serves(const struct repair_volume *volume);

#endif
