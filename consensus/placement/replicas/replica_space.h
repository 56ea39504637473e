/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a pool has the real free space for new replicas, by the hosts' storage reports. disk_capacity.h counts only the
 * disks' sizes, which may be overcommitted. Hosts report their space from cluster level 4 on; until then all fits. Pure.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_REPLICAS_REPLICA_SPACE_H
#define DROVER_CONSENSUS_PLACEMENT_REPLICAS_REPLICA_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/state/pool/pool.h"
#include "proto/cluster.pb-c.h"

struct error;

enum replica_space_way {
    REPLICA_SPACE_MOVE,   /* copies snapshots too, and stops before the pool would refuse new ones */
    REPLICA_SPACE_RESYNC, /* copies only the disk, and must end before the pool would pause VMs */
};

struct replica_space {
    const Drover__ClusterState *record;
    /* By pool_slot(), and by the host's position. */
    uint64_t incoming_bytes[POOLS_REPLICATED_MAX][LIMIT_HOSTS]; /* that moves and resyncs will still bring */
    size_t snapshot_counts[POOLS_REPLICATED_MAX][LIMIT_HOSTS];
};

void replica_space_init(struct replica_space *space, const Drover__ClusterState *record);
/* NULL: the report does not list that disk. */
const Drover__ReplicaSpace *replica_space_find(const Drover__HostStorage *storage, uint64_t disk_id);
/* What a replica of the disk would add to the host's pool, beyond what an earlier or unfinished one holds there. */
uint64_t replica_space_needed(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                              enum replica_space_way way);
/*
 * Whether the host has more snapshots than the `count` that are to move. A pool knows only the space of all together, so their
 * share is then a guess. A guess refuses only rebuilds, and automatic moves after a failed one: a transfer stops by itself.
 */
bool replica_space_guesses(const struct replica_space *space, uint64_t pool_id, uint64_t host_id, size_t count);
bool replica_space_move_failed(const Drover__DiskRecord *disk);
/* 0, or the refusal with its remedy. `err` may be NULL. */
int replica_space_check(const struct replica_space *space, uint64_t pool_id, uint64_t host_id, uint64_t needed_bytes,
                        enum replica_space_way way, struct error *err);
/* The same for a plain resync of one disk. */
int replica_space_check_resync(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                               struct error *err);
/* As disk_capacity_choose_hosts(), among the hosts that have the space for that resync. */
unsigned replica_space_choose_hosts(const Drover__ClusterState *record, const Drover__DiskRecord *disk, unsigned count,
                                    uint64_t source_id, uint64_t *ret_host_ids);

#endif
