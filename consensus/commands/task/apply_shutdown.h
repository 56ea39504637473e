/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shutdown of a host or of the cluster as a task. Internal to commands/.
 *
 *     host      PREPARE (resyncs) -> MOVE -> STOP -> KILL; once it has left: ACT (systemctl) -> START (its boot)
 *     cluster                                STOP -> KILL
 *
 * A cluster shutdown outlasts its task: it holds every host out of service until a quorum has booted.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_TASK_APPLY_SHUTDOWN_H
#define DROVER_CONSENSUS_COMMANDS_TASK_APPLY_SHUTDOWN_H

#include "proto/cluster.pb-c.h"

struct apply_step;

int apply_shutdown_advance(struct apply_step *step, const Drover__TaskRecord *task);
int apply_shutdown_cancel(struct apply_step *step, const Drover__TaskRecord *task);
/* After every command: the tasks follow their hosts. */
int apply_shutdown_follow(struct apply_step *step);

#endif
