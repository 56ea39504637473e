/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a host tells the log about the space of its replicas (consensus/placement/replicas/replica_space.h). Pure.
 *
 * A thin pool reports what each disk uses, but not what only its snapshots hold. That is the rest of the pool's use, which is
 * shared out by each disk's data and number of snapshots.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SPACE_REPORT_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SPACE_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* Sets each replica's snapshot_bytes from the other figures of `storage`. */
void space_report_estimate(const Drover__ClusterState *record, uint64_t host_id, Drover__HostStorage *storage);
/* Whether the figures have changed enough for a log entry. */
bool space_report_is_due(const Drover__HostStorage *known, const Drover__HostStorage *storage);

#endif
