/* SPDX-License-Identifier: Apache-2.0 */
/* What the shutdown of a host depends on. Pure. */
#ifndef DROVER_CONSENSUS_STATE_TASK_SHUTDOWN_H
#define DROVER_CONSENSUS_STATE_TASK_SHUTDOWN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct error;

#define LEAVING(name) DROVER__HOST_LEAVING__HOST_LEAVING_##name

#define SHUTDOWN_LIMIT_MAX_S 86400u /* of a phase */

/* The host's system is going down, so its shutdown task cannot be cancelled. */
bool shutdown_is_final(const Drover__TaskRecord *task);
/* Every host that could run VMs is shutting down or off, whether for a user or a UPS. */
bool shutdown_covers_cluster(const Drover__ClusterState *record);
/* A disk whose only in-sync replica is on the host, while another one is about to be in sync. NULL: none. */
const Drover__DiskRecord *shutdown_awaited_disk(const Drover__ClusterState *record, uint64_t host_id);
/* Refuses if VMs would freeze without the host. Bit i of `unreachable` is the host at position i. */
int shutdown_check_quorum(const Drover__ClusterState *record, const Drover__HostRecord *host, uint32_t unreachable,
                          struct error *err);

#endif
