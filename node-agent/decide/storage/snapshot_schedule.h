/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scheduled snapshots: which VM gets one when, and which are deleted. By the leader, one step at a time. Pure.
 *
 * They never harm what was asked for: none is taken beside a copy that is filled, a migration or another snapshot of the same
 * hosts, nor where room is short. There the oldest go before their time.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SNAPSHOT_SCHEDULE_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SNAPSHOT_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct daily_schedule_clock;

#define SNAPSHOT_UNKNOWN UINT64_MAX

/* What the hosts tell beside the log; SNAPSHOT_UNKNOWN: nothing yet. */
struct snapshot_seen {
    uint64_t (*used_permille)(const void *owner, uint64_t host_id, uint64_t pool_id);
    uint64_t (*written_bytes)(const void *owner, const Drover__VmRecord *vm); /* by the guest since it runs where it is */
    const void *owner;
};

enum snapshot_chore_kind {
    SNAPSHOT_CHORE_NONE,
    SNAPSHOT_CHORE_TAKE,
    SNAPSHOT_TASK_DELETE,
};

struct snapshot_chore {
    enum snapshot_chore_kind kind;
    uint64_t vm_id; /* TAKE */
    Drover__AutoSnapshot mark; /* TAKE: to be recorded with it */
    bool hourly;               /* TAKE: else nightly */
    uint64_t snapshot_id;      /* DELETE */
};

/* VMs take turns: `after_vm_id` had the last one. */
void snapshot_schedule_next(const struct cluster_state *state, const struct snapshot_seen *seen, const struct daily_schedule_clock *clock,
                         uint64_t after_vm_id, struct snapshot_chore *ret_chore);

#define SNAPSHOT_SCHEDULE_NAME_SIZE 40u
/* "hourly-2026-10-25-0230", by the clock of this host; "...-0230b" in the hour that comes again when summer time ends. */
void snapshot_schedule_name(uint64_t unix_ms, bool hourly, char ret_name[SNAPSHOT_SCHEDULE_NAME_SIZE]);

#endif
