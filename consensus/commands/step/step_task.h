/* SPDX-License-Identifier: Apache-2.0 */
/* The TaskRun that a record keeps for the task list. Task records are in step_task_record.h. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASK_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASK_H

#include <stdbool.h>

#include "consensus/state/task/task_record.h"
#include "proto/cluster.pb-c.h"

struct apply_step;

/* Replaces `*run` by one that begins with this step. It is NULL below cluster level 3, and without memory. */
void step_task_begin(struct apply_step *step, Drover__TaskRun **run);
/* `run` may be NULL. */
void step_task_end(const struct apply_step *step, Drover__TaskRun *run, bool complete);

#endif
