/* SPDX-License-Identifier: Apache-2.0 */
/* Which failed requests of this host's replica must wait until the log has it as out of date (storage/disk/error_trap.h). Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_TRAP_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_TRAP_PLAN_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct disk_seen;

/* A set of enum disk_trap. */
unsigned trap_plan_make(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                        const struct disk_seen *seen, uint64_t host_id);

#endif
