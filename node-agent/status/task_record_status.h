/* SPDX-License-Identifier: Apache-2.0 */
/* The part of task_status() for shutdowns, restarts and batches. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_TASK_RECORD_STATUS_H
#define DROVER_NODE_AGENT_STATUS_TASK_RECORD_STATUS_H

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct task_observer;
struct task_status;

/* `status` already has the names of the VM and the host. */
void task_record_status(const struct cluster_state *state, const Drover__TaskRecord *task,
                        const struct task_observer *observer, struct task_status *status);

#endif
