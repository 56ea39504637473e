/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a replica move (consensus/state/storage/replica_move.h) can begin, and what it would copy. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_REPLICAS_REPLICA_MOVE_CHECK_H
#define DROVER_CONSENSUS_PLACEMENT_REPLICAS_REPLICA_MOVE_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/state/storage/replica_move.h"
#include "proto/cluster.pb-c.h"

struct error;

struct replica_move_plan {
    struct replica_move_disks disks; /* borrowed from the state */
    uint64_t source_host_id;
    uint64_t size_bytes; /* of these disks together. Only their data in use is copied: see DiskStatus.used_bytes */
};

/* 0, or the refusal with its reason and remedy. */
int replica_move_check(const Drover__ClusterState *record, const Drover__ReplicaMove *order,
                       struct replica_move_plan *ret_plan, struct error *err);
/* Whether such a move of the disk's VM gives this disk a new replica. */
bool replica_move_check_includes(const Drover__DiskRecord *disk, const Drover__ReplicaMove *order);

#endif
