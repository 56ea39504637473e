/* SPDX-License-Identifier: Apache-2.0 */
/* The TaskRun that a record keeps for the task list, and task records (task_record.h). Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASK_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASK_H

#include <stdbool.h>

#include "consensus/state/task/task_record.h"
#include "proto/cluster.pb-c.h"

struct apply_step;
struct reason;

/* Replaces `*run` by one that begins with this step. It is NULL below cluster level 3, and without memory. */
void step_task_begin(struct apply_step *step, Drover__TaskRun **run);
/* `run` may be NULL. */
void step_task_end(const struct apply_step *step, Drover__TaskRun *run, bool complete);

/* As this step has it so far. NULL: there is none, or it has ended. */
const Drover__TaskRecord *step_task_active(const struct apply_step *step, uint64_t task_id);
/* The copy of an existing task. NULL: memory is short, which the step has noted. */
Drover__TaskRecord *step_task_edit(struct apply_step *step, uint64_t task_id);
/* A new task of the command's user. NULL: the cluster is below level 4, or memory is short. */
Drover__TaskRecord *step_task_add(struct apply_step *step, Drover__TaskType type, Drover__TaskAction action);
/* The same for a VM that the step edits. A task that the VM still has is cancelled. */
Drover__TaskRecord *step_task_add_for_vm(struct apply_step *step, Drover__VmRecord *vm, Drover__TaskType type,
                                         Drover__TaskAction action);

/* These do nothing unless the task is active. */
void step_task_enter(struct apply_step *step, uint64_t task_id, Drover__TaskPhase phase, uint64_t limit_s);
/* `why` NULL: the task keeps the problem that it has, if any. */
void step_task_finish(struct apply_step *step, uint64_t task_id, Drover__TaskOutcome outcome, const struct reason *why);
/* Names the command's user, and the later request. `request` is a keyword; NULL: the cancellation was requested. */
void step_task_cancel(struct apply_step *step, uint64_t task_id, const char *request);

#endif
