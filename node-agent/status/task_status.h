/* SPDX-License-Identifier: Apache-2.0 */
/* What users are told of one task: its title, its progress, and whether it can be cancelled. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_TASK_STATUS_H
#define DROVER_NODE_AGENT_STATUS_TASK_STATUS_H

#include <stdint.h>

#include "node-agent/status/task_status_types.h"

struct cluster_state;
struct task;

/* `task` must be of this state. */
void task_status(const struct cluster_state *state, const struct task *task, const struct task_observer *observer,
                 uint64_t now_unix_ms, struct task_status *ret_status);

#endif
