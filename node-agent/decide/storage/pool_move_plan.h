/* SPDX-License-Identifier: Apache-2.0 */
/* Decides a host's next step in a move between pools (consensus/state/pool/pool_move.h). Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_POOL_MOVE_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_POOL_MOVE_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define POOL_MOVE_COPIES_MAX 2u /* at a time on one host */
#define POOL_MOVE_RETRY_MS   500u

enum pool_move_copy {
    POOL_MOVE_COPY_NONE,
    POOL_MOVE_COPY_RUNNING,
    POOL_MOVE_COPY_CONVERGED,
    POOL_MOVE_COPY_FINISHING,
    POOL_MOVE_COPY_COMPLETE,
    POOL_MOVE_COPY_FAILED,
};

/* What this run of the agent knows of the task's current disk. Zero it for each. */
struct pool_move_seen {
    enum pool_move_copy copy;
    bool is_telling, vmm_told; /* the outcome */
    uint64_t vmm_failed_ms;    /* 0: it has not refused */
    bool report_in_flight;
    uint64_t reported_ms;
    Drover__PoolMovePhase reported_phase;
    bool reported_end; /* that report was more than progress */
    /* For each decision anew: */
    bool source_open, target_open;
    unsigned copy_count; /* on this host */
};

enum pool_move_step {
    POOL_MOVE_WAIT,
    POOL_MOVE_START_COPY,
    POOL_MOVE_ALLOW_CUTOVER,
    POOL_MOVE_STOP_COPY,
    POOL_MOVE_TELL_VMM, /* to switch or to release, by the phase */
    POOL_MOVE_REPORT_PROGRESS,
    POOL_MOVE_REPORT_DONE,
    POOL_MOVE_REPORT_PROBLEM,
};

enum pool_move_step pool_move_plan(const Drover__PoolMove *move, const struct pool_move_seen *seen, uint64_t now_ms);

#endif
