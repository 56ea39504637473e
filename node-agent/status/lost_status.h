/* SPDX-License-Identifier: Apache-2.0 */
/* Explains a disk's lost blocks to users: what happens next, and the remedy. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_LOST_STATUS_H
#define DROVER_NODE_AGENT_STATUS_LOST_STATUS_H

#include <stdbool.h>
#include <stddef.h>

#include "node-agent/status/incident.h"
#include "proto/cluster.pb-c.h"

struct census;

struct lost_status {
    const char *state; /* part of the API */
    bool needs_decision;
    char advice[INCIDENT_TEXT_SIZE];
};

/* `snapshot` is NULL for a range of the disk itself. */
struct lost_status lost_status_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                  const Drover__DiskSnapshot *snapshot, const Drover__LostRange *range);
/* One for all disks. Fills a zeroed incident, or returns false and leaves it untouched. */
bool lost_status_incident(struct census *census, size_t which, struct incident *incident);

#endif
