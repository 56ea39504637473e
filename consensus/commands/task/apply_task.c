/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/task/apply_task.h"

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/pool/apply_pool_move.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_task_record.h"
#include "consensus/commands/task/apply_batch.h"
#include "consensus/commands/task/apply_recovery.h"
#include "consensus/commands/task/apply_shutdown.h"
#include "consensus/commands/task/apply_vm_shutdown.h"
#include "consensus/commands/task/task_conflicts.h"
#include "consensus/commands/vm/restart_task.h"

typedef int (*task_hook)(struct apply_step *step, const Drover__TaskRecord *task);

/* NULL: there is nothing to do. */
static const struct {
    task_hook expire; /* the phase is over: ends the task, or sets a new deadline */
    task_hook cancel; /* undoes what it can */
    task_hook acted;  /* the command was the task's action */
} types[] = {
    [TASK_TYPE(SHUTDOWN)] = {apply_vm_shutdown_advance, apply_vm_shutdown_cancel, apply_vm_shutdown_acted},
    [TASK_TYPE(RESTART)] = {restart_task_expire, restart_task_cancel, NULL},
    [TASK_TYPE(HOST_SHUTDOWN)] = {apply_shutdown_advance, apply_shutdown_cancel, NULL},
    [TASK_TYPE(CLUSTER_SHUTDOWN)] = {apply_shutdown_advance, apply_shutdown_cancel, NULL},
    [TASK_TYPE(BATCH)] = {apply_batch_advance, NULL, apply_batch_acted},
    [TASK_TYPE(RECOVERY)] = {apply_recovery_advance, NULL, apply_recovery_acted},
    [TASK_TYPE(DISK_MOVE)] = {apply_pool_move_expire, NULL, NULL},
};

static int run(task_hook hook, struct apply_step *step, const Drover__TaskRecord *task)
{
    return hook != NULL ? hook(step, task) : 0;
}

int apply_task_advance(struct apply_step *step, const Drover__TaskAdvance *order)
{
    const Drover__TaskRecord *task = step_task_record_active(step, order->task_id);
    return task != NULL && task->step_index == order->step_index ? run(types[task->type].expire, step, task) : 0;
}

int apply_task_cancel(struct apply_step *step, const Drover__TaskCancel *order)
{
    const Drover__TaskRecord *task = step_task_record_active(step, order->task_id);
    const char *refusal = task != NULL ? task_record_cancel_refusal(step->record, task) : "it has already finished";
    if (task == NULL || refusal != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "task_not_cancellable", "cannot cancel the task: %s", refusal);
    }
    int rv = run(types[task->type].cancel, step, task);
    step_task_record_cancel(step, order->task_id, NULL);
    return rv;
}

int apply_task_guard(struct apply_step *step)
{
    const Drover__TaskRecord *task = step_task_record_active(step, step->command->task_id);
    if (step->command->task_id != 0 && (task == NULL || task->phase != TASK_PHASE(ACT))) {
        return step_refuse(step, DROVER_ECONFLICT, "task_conflict", "the task has ended, or has already done this");
    }
    return task_conflicts_cancel(step);
}

int apply_task_follow(struct apply_step *step)
{
    if (step->record->level < TASK_RECORD_LEVEL) {
        return 0;
    }
    const Drover__TaskRecord *task = step_task_record_active(step, step->command->task_id);
    int rv = task_conflicts_refuse(step);
    if (rv == 0) {
        apply_recovery_follow(step);
    }
    if (rv == 0 && task != NULL) {
        rv = run(types[task->type].acted, step, task);
    }
    if (rv != 0) {
        return rv;
    }
    apply_vm_shutdown_follow(step);
    return apply_shutdown_follow(step);
}
