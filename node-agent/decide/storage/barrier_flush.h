/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether this host's replica needs the flush that DRBD issues after each group of the peer's writes
 * (docs/internals/replication.md). Pure.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_BARRIER_FLUSH_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_BARRIER_FLUSH_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct disk_seen;

/* True only if every write that can arrive has FUA, and all earlier ones are durable. */
bool barrier_flush_is_redundant(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                const struct disk_seen *seen, uint64_t host_id);

#endif
