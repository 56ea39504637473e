/* SPDX-License-Identifier: Apache-2.0 */
/* The next step of a recovery task (consensus/commands/task/apply_recovery.h), which controller_tasks.c proposes. */
#ifndef DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_RECOVERY_H
#define DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_RECOVERY_H

#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "consensus/placement/restore/restore_order.h"

struct controller;

enum recovery_verdict {
    RECOVERY_WAIT,
    RECOVERY_RENEW,   /* the deadline */
    RECOVERY_ADVANCE, /* with `problem`, which is empty on success */
    RECOVERY_ACT,     /* by `order.command` */
};

/* The caller sets the first four fields, zeroes the rest, and ends with restore_order_done(). */
struct recovery_turn {
    struct controller *controller;
    const struct cluster_state *state;
    uint64_t now_ms;
    uint64_t now_unix_ms; /* 0: not known */
    struct error problem;
    struct restore_order order;
    /* private */
    Drover__VmBack back;
    char uids[RESTORE_ORDER_DISKS][ID_TEXT_SIZE], secrets[RESTORE_ORDER_DISKS][ID_TEXT_SIZE];
};

enum recovery_verdict controller_recovery(struct recovery_turn *turn, const Drover__TaskRecord *task);

#endif
