/* SPDX-License-Identifier: Apache-2.0 */
/* How a user's request to add, remove or move a replica is carried out. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_REPLICAS_REPLICA_CHANGE_H
#define DROVER_CONSENSUS_PLACEMENT_REPLICAS_REPLICA_CHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;

/* Whether a requested second replica is being copied. The record counts it only from the switch. */
bool replica_change_adds_second(const Drover__DiskRecord *disk);
/* The number of replicas that the user has asked for, and the number that the disk has. */
unsigned replica_change_wanted(const Drover__DiskRecord *disk);
unsigned replica_change_count(const Drover__DiskRecord *disk);
/* Whether the disk's replicas can move make-before-break at all. `vm` is its VM, or NULL. */
bool replica_change_can_move(const struct cluster_state *state, const Drover__DiskRecord *disk,
                             const Drover__VmRecord *vm);
/* Whether this change is made by a replica move, rather than by DiskPlace and a plain resync. */
bool replica_change_is_move(const struct cluster_state *state, const Drover__DiskRecord *disk,
                            const Drover__ReplicaMove *order);
/* The host whose replica is least valuable; 0: the disk lacks a replica, so none has to go. */
uint64_t replica_change_spare_host(const struct cluster_state *state, const Drover__DiskRecord *disk);
/* The host for one more replica; 0: none has the space. */
uint64_t replica_change_new_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

#endif
