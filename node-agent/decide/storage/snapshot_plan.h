/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a host has to do for snapshots of the cluster's disks, by the log. Pure. One host sees to each snapshot: the one
 * that has the VM, since only it can let writes wait; where nobody writes, the first that has everything.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SNAPSHOT_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SNAPSHOT_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "storage/disk/snapshot_order.h"

struct cluster_state;

enum snapshot_task_kind {
    SNAPSHOT_TASK_NONE,
    SNAPSHOT_TASK_TAKE,   /* sees to it */
    SNAPSHOT_TASK_GIVE_UP, /* the VM has come here since, and this host is not to have it: it says that it failed */
    SNAPSHOT_TASK_REMOVE, /* its own volumes of it */
};

struct snapshot_task {
    enum snapshot_task_kind kind;
    uint64_t snapshot_id;
    struct disk_snapshot_order order; /* uid, volumes; TAKE: whether a VM may write here */
    /* TAKE: */
    uint64_t vm_id, epoch; /* that runs here; vm_id 0: none does */
    bool quick;            /* its file systems are not to be frozen */
    uint64_t epoch_high; /* of the VM: what is taken is void once it has another */
    uint64_t host_ids[LIMIT_HOSTS]; /* the others that may have it alike */
    size_t host_count;
    /* Of a replica move whose switch it should wait for, as only this host would get it; 0: none. Other tasks go first. */
    uint64_t cut_index;
    bool switch_failed; /* the reason for a GIVE_UP: a switch has hung or failed */
    bool pool_failed;   /* another one: a shared pool is full or out of reach, or its fence fails */
    bool exported;      /* it serves a backup or a recovery point, whose data is copied off this host */
};

/*
 * Whether a task with a `cut_index` waits any longer. A switch that hangs holds up no exported snapshot. Any other one would
 * never get its second replica, so its task becomes a GIVE_UP.
 */
bool snapshot_plan_awaits_switch(struct snapshot_task *task, uint64_t waited_ms, uint32_t lease_ms);

/* The next one. `seen_to_id` (0: none): that was taken by this host already, whatever the log shows here; taking it again
 * would undo it. */
void snapshot_plan_next(const struct cluster_state *state, uint64_t host_id, const char *incarnation, uint64_t seen_to_id,
                        struct snapshot_task *ret_task);
/*
 * Whether a host does its part of snapshot `uid` now, for one that sees to it by the log as of `index`. One that knows less of the
 * log, or has begun by an older one, may still see to it itself: it would then take its part anew, after others have written.
 * So it would if it has seen to it already: the log tells that, or, until it does here, `seen_to_id` as above.
 * `own`: its own task under way; NULL: none.
 */
bool snapshot_plan_serves(const struct cluster_state *state, uint64_t host_id, const struct snapshot_task *own, uint64_t seen_to_id,
                          const char *uid, uint64_t index);
/*
 * Of a TAKE on host `own_id`: whether `host_id` is still the peer for each of its volumes. DRBD reports only that some peer is in
 * sync, and the replica may have moved since the task began.
 */
bool snapshot_plan_is_peer(const struct cluster_state *state, const struct snapshot_task *task, uint64_t own_id, uint64_t host_id);
/* Of a TAKE: the volumes that another host has to make; how many. */
size_t snapshot_plan_volumes(const struct cluster_state *state, const struct snapshot_task *task, uint64_t host_id,
                             struct disk_snapshot_volume ret_volumes[DISK_SNAPSHOT_VOLUMES]);

#endif
