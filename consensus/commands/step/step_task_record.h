/* SPDX-License-Identifier: Apache-2.0 */
/* Adds, advances and ends task records (task_record.h). Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASK_RECORD_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASK_RECORD_H

#include "consensus/state/task/task_record.h"

struct apply_step;
struct reason;

/* As this step has it so far. NULL: there is none, or it has ended. */
const Drover__TaskRecord *step_task_record_active(const struct apply_step *step, uint64_t task_id);
/* The copy of an existing task. NULL: memory is short, which the step has noted. */
Drover__TaskRecord *step_task_record_edit(struct apply_step *step, uint64_t task_id);
/* A new task of the command's user. NULL: the cluster is below level 4, or memory is short. */
Drover__TaskRecord *step_task_record_add(struct apply_step *step, Drover__TaskType type, Drover__TaskAction action);
/* The same for a VM that the step edits. A task that the VM still has is cancelled. */
Drover__TaskRecord *step_task_record_add_for_vm(struct apply_step *step, Drover__VmRecord *vm, Drover__TaskType type,
                                                Drover__TaskAction action);

/* These do nothing unless the task is active. */
void step_task_record_enter(struct apply_step *step, uint64_t task_id, Drover__TaskPhase phase, uint64_t limit_s);
/* `why` NULL: the task keeps the problem that it has, if any. */
void step_task_record_finish(struct apply_step *step, uint64_t task_id, Drover__TaskOutcome outcome,
                             const struct reason *why);
/* Names the command's user, and the later request. `request` is a keyword; NULL: the cancellation was requested. */
void step_task_record_cancel(struct apply_step *step, uint64_t task_id, const char *request);

#endif
