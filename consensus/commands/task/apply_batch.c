/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/task/apply_batch.h"

#include <errno.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task_record.h"
#include "consensus/events/reason.h"
#include "consensus/state/record.h"

#define ACTIVE_MAX 16u
#define PHASE_S    600u /* renewed while the VM restarts or migrates, which has its own limits */

static int check(struct apply_step *step, const Drover__TaskBatch *order)
{
    if ((order->action != TASK_ACTION(REBOOT) && order->action != TASK_ACTION(MIGRATE)) || order->n_vm_ids == 0 ||
        order->n_vm_ids > TASK_BATCH_VMS_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "batch_invalid",
                           "specify the action reboot or migrate, and 1 to %u VMs", TASK_BATCH_VMS_MAX);
    }
    size_t active = 0;
    for (size_t i = 0; i < step->record->n_tasks; i++) {
        active += step->record->tasks[i]->type == TASK_TYPE(BATCH) && task_record_is_active(step->record->tasks[i]);
    }
    return active < ACTIVE_MAX
               ? 0
               : step_refuse(step, DROVER_EWRONGSTATE, "task_conflict",
                             "%u batches are already running: wait for one (drover task list --kind batch)",
                             ACTIVE_MAX);
}

int apply_batch_begin(struct apply_step *step, const Drover__TaskBatch *order)
{
    int rv = check(step, order);
    Drover__TaskRecord *task = rv == 0 ? step_task_record_add(step, TASK_TYPE(BATCH), order->action) : NULL;
    if (task == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    task->batch = record_copy(order);
    step_task_record_enter(step, task->task_id, TASK_PHASE(PREPARE), PHASE_S);
    step_event(step, EVENT_TASK_BEGUN, STEP_CLUSTER, .task = TASK_RECORD_ID(task));
    step->result->result_id = task->task_id;
    return task->batch != NULL ? 0 : -ENOMEM;
}

int apply_batch_acted(struct apply_step *step, const Drover__TaskRecord *task)
{
    step_task_record_enter(step, task->task_id, TASK_PHASE(START), PHASE_S);
    return 0;
}

static void end_turn(struct apply_step *step, Drover__TaskRecord *task, const char *problem)
{
    bool failed = problem[0] != '\0';
    bool stops = failed && task->phase == TASK_PHASE(START) && task->action == TASK_ACTION(REBOOT);
    if (stops || (failed && task->failures == 0)) {
        STEP_SET_REASON(step, task->run, problem, REASON_REPORTED(problem));
    }
    task->failures += failed;
    task->position++;
    task->host_id = 0;
    step_task_record_enter(step, task->task_id, TASK_PHASE(PREPARE), PHASE_S);
    if (stops || task->position == task->batch->n_vm_ids) {
        step_task_record_finish(step, task->task_id,
                                task->failures == 0 ? TASK_OUTCOME(COMPLETED) : TASK_OUTCOME(FAILED), NULL);
    }
}

int apply_batch_advance(struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__TaskAdvance *order = step->command->task_advance;
    const Drover__VmRecord *vm = step_vm(step, task->batch->vm_ids[task->position]);
    Drover__TaskRecord *edited = step_task_record_edit(step, task->task_id);
    if (edited == NULL) {
        return -ENOMEM;
    }
    bool goes_on = vm != NULL && order->problem[0] == '\0';
    if (goes_on && task_record_vm_is_busy(step->record, vm)) {
        step_task_record_enter(step, task->task_id, task->phase, PHASE_S);
    } else if (goes_on && task->phase == TASK_PHASE(PREPARE)) {
        edited->host_id = vm->owner_host_id;
        edited->awaits_agent = order->awaits_agent;
        step_task_record_enter(step, task->task_id, TASK_PHASE(ACT), PHASE_S);
    } else {
        end_turn(step, edited, order->problem);
    }
    return 0;
}
