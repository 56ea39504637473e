/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a recovery point may be built from tracked changes, as far as the log knows. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_TRACKING_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_TRACKING_PLAN_H

#include "proto/cluster.pb-c.h"

struct disk_snapshot_order;

/* Completes the order for a recovery point of a VM that runs on this host. `disks` are those of its volumes. */
void tracking_plan_fill(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                        const Drover__DiskRecord *const *disks, const Drover__DiskSnapshot *snapshot,
                        struct disk_snapshot_order *order);

#endif
