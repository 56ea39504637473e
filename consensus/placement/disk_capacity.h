/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes which hosts have capacity for replicas: the overcommit limit of their storage, less the size of their
 * recorded replicas. Pure.
 *
 * A disk takes only what was written to it. So a host's disks may have more together than its storage, until that is 85 % full: from
 * then on no more is promised than there is. Each way to a new or larger copy asks here. What is in the bin is in nobody's way:
 * the oldest goes when its room is needed (commands/storage/apply_bin_evict.h).
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_DISK_CAPACITY_H
#define DROVER_CONSENSUS_PLACEMENT_DISK_CAPACITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk.h"
#include "proto/cluster.pb-c.h"

#define DISK_SIZE_TEXT_SIZE 24
#define DISK_SIZE_STEP      (UINT64_C(1) << 20)

struct disk_capacity {
    const Drover__ClusterState *record;
    const Drover__VmSpec *spec;       /* only hosts that may run this VM; NULL: all */
    uint64_t pool_id; /* the replicated pool that the questions are about; the built-in one unless the caller sets it */
    /* By pool_slot(), and by the host's position in the state. */
    uint64_t used_bytes[POOLS_REPLICATED_MAX][LIMIT_HOSTS];
    uint64_t bin_bytes[POOLS_REPLICATED_MAX][LIMIT_HOSTS]; /* of disks in the bin, which makes way */
    uint64_t demand_bytes[POOLS_REPLICATED_MAX];           /* see disk_capacity_demand() */
    /* The memory of the VMs that run on the first host and would fail over to the second; see disk_capacity_weigh_pairs(). */
    uint64_t pair_bytes[LIMIT_HOSTS][LIMIT_HOSTS];
    bool weighs_pairs;
    uint64_t partner_id; /* the host that has the disk's other replica; 0: none yet */
    bool left_out[LIMIT_HOSTS];       /* it has a copy already */
    bool stored;                      /* the reasons go into the state (legacy_refusal.h) */
};

/* What all copies on a host may have together, those in the bin included. */
uint64_t disk_capacity_promise(const Drover__ClusterState *record, const Drover__HostStorage *storage);
unsigned disk_capacity_promise_percent(const Drover__ClusterState *record);
void disk_capacity_init(struct disk_capacity *room, const Drover__ClusterState *record);
/* `now` in place of `before`; either may be NULL. */
void disk_capacity_change(struct disk_capacity *room, const Drover__DiskRecord *before,
                      const Drover__DiskRecord *now);
void disk_capacity_leave_out(struct disk_capacity *room, uint64_t host_id);
/* For disks that must share their hosts: a host then fits only with this much more in that pool, which becomes `pool_id`. */
void disk_capacity_demand(struct disk_capacity *room, uint64_t pool_id, uint64_t bytes);
/* From cluster level 3 on, the choice then spreads the pairs of hosts, so that a host's VMs fit on the others. */
void disk_capacity_weigh_pairs(struct disk_capacity *room);
/* For a VM that could run on either host. */
void disk_capacity_add_pair(struct disk_capacity *room, uint64_t host_id, uint64_t other_id, uint64_t memory_bytes);
/*
 * The least loaded first, if pairs are weighed, and then by free space. Hosts that do not respond come last.
 * Returns how many, up to `copies`.
 */
unsigned disk_capacity_choose(const struct disk_capacity *room, uint64_t size_bytes,
                          unsigned copies, uint64_t ret_host_ids[DISK_COPIES_MAX]);
uint64_t disk_capacity_left(const struct disk_capacity *room, uint64_t host_id);
/* Whether this host can take it; false with the reason after its name: "is not up". */
bool disk_capacity_fits(const struct disk_capacity *room, uint64_t host_id, uint64_t size_bytes,
                    char *ret_why, size_t size);
/* Each host that can't, with its reason. */
void disk_capacity_why(const struct disk_capacity *room, uint64_t size_bytes, char *ret_text,
                   size_t size);
/* "40 GiB" */
const char *disk_capacity_size_text(uint64_t bytes, char ret_text[DISK_SIZE_TEXT_SIZE]);

/* Whether any host can keep disks, and which take a new one: up to `copies` ids, by free space. */
unsigned disk_capacity_choose_hosts(const Drover__ClusterState *record, uint64_t pool_id, uint64_t size_bytes, unsigned copies,
                           uint64_t except_host_id, uint64_t ret_host_ids[DISK_COPIES_MAX]);
/* The host warns that its pool nears the lifetime snapshot limit, so the pool is to be emptied and recreated. */
bool disk_capacity_is_worn(const Drover__ClusterState *record, const Drover__HostRecord *host);

#endif
