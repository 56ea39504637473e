/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/vm/restart_task.h"

#include <errno.h>
#include <stdbool.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task_record.h"
#include "consensus/commands/vm/apply_vm_hold.h"
#include "consensus/commands/vm/vm_copy.h"
#include "consensus/commands/vm/vm_description.h"
#include "consensus/commands/vm/vm_gate.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/vm/spec_access.h"
#include "consensus/state/vm/stop_timeout.h"
#include "consensus/state/vm/vm_hold.h"

const Drover__TaskRecord *restart_task_of(const struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__TaskRecord *task = step_task_record_active(step, vm->task_id);
    return task != NULL && task->type == TASK_TYPE(RESTART) ? task : NULL;
}

bool restart_task_is_renaming(const struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__TaskRecord *task = step_task_record_active(step, vm->task_id);
    return task != NULL && task->action == TASK_ACTION(RENAME) && task->phase < TASK_PHASE(START);
}

void restart_task_await_guest(struct apply_step *step, const Drover__VmRecord *vm)
{
    uint64_t stop_s = stop_timeout_of(vm) != 0 ? stop_timeout_of(vm) : LIMIT_STOP_S;
    step_task_record_enter(step, vm->task_id, TASK_PHASE(STOP), stop_s + RESTART_TASK_START_S);
}

void restart_task_spoil(struct apply_step *step, const Drover__VmRecord *vm, const struct reason *why)
{
    Drover__TaskRecord *task = restart_task_of(step, vm) != NULL ? step_task_record_edit(step, vm->task_id) : NULL;
    if (task != NULL && task->run->problem[0] == '\0') {
        STEP_SET_REASON(step, task->run, problem, why);
    }
}

/* ---- a start that fails ---- */

static bool can_fall_back(const struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__VmSpec *previous = vm_hold_fallback(step->record, vm);
    return previous != NULL && vm_gate_recheck(step, vm, previous, &(struct error){0}) == 0;
}

/* A host that is still trying has to give the VM up first. */
static void fall_back(struct apply_step *step, Drover__VmRecord *vm, const struct reason *why)
{
    restart_task_spoil(step, vm, why);
    step_task_record_enter(step, vm->task_id, TASK_PHASE(START), RESTART_TASK_START_S);
    step_event(step, EVENT_VM_FELL_BACK, STEP_SUBJECT(.vm_id = vm->vm_id), .vm = vm->spec->name, .why = why);
    vm->hold->index = step->index;
    if (vm->owner_host_id == 0) {
        apply_vm_hold_revert(step, vm);
        return;
    }
    vm->hold->falls_back = true;
    vm->wanted = DROVER__VM_WANTED__VM_WANTED_KILLED;
    vm->next_start = record_copy(&(const Drover__NextStart)DROVER__NEXT_START__INIT);
    step->no_memory |= vm->next_start == NULL;
}

/* The VM keeps its memory, and the leader goes on trying to start it. */
static void fail(struct apply_step *step, Drover__VmRecord *vm, const struct reason *why)
{
    step_task_record_finish(step, vm->task_id, TASK_OUTCOME(FAILED), why);
    record_free(TAKE(vm->hold->previous));
    vm->hold->index = step->index;
}

static void give_up(struct apply_step *step, Drover__VmRecord *vm, const char *cause)
{
    const Drover__VmSpec *previous = vm_hold_previous(vm);
    const char *revoked = previous != NULL ? spec_access_revoked(step->record, previous, vm->spec) : NULL;
    if (can_fall_back(step, vm)) {
        fall_back(step, vm, REASON_WITH(RESTART_FELL_BACK, vm->spec->name, cause));
    } else if (revoked != NULL) {
        fail(step, vm, REASON_WITH(RESTART_NO_FALLBACK, vm->spec->name, revoked, cause));
    } else {
        fail(step, vm, REASON_WITH(RESTART_NOT_STARTED, vm->spec->name, cause));
    }
}

int restart_task_failed(struct apply_step *step, const Drover__VmRestartFailed *order)
{
    const Drover__VmRecord *before = step_vm(step, order->vm_id);
    if (before == NULL || before->hold == NULL || before->hold->index != order->hold_index ||
        before->epoch_high != order->epoch_high || before->owner_host_id != 0 || before->next_start != NULL) {
        return 0;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    give_up(step, vm, order->cause);
    return 0;
}

/* Both waits end by themselves. */
static bool is_held_up(const struct apply_step *step, const Drover__VmRecord *vm)
{
    const struct cluster_vms *awaited = state_index_group(step->state_index, CLUSTER_VMS_AWAITED);
    for (size_t i = 0; i < awaited->count; i++) {
        const Drover__HostRecord *host = step_host(step, awaited->at[i]->owner_host_id);
        if (awaited->at[i]->vm_id != vm->vm_id && host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP) {
            return true;
        }
    }
    return vm_hold_disk_wait(step->record, vm) == VM_HOLD_WAIT_DATA;
}

int restart_task_expire(struct apply_step *step, const Drover__TaskRecord *task)
{
    Drover__VmRecord *vm = step_edit_vm(step, task->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    const char *name = vm->spec->name;
    if (vm->next_start != NULL) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED),
                                vm->hold->falls_back ? NULL : REASON_WITH(RESTART_PENDING, name));
    } else if (is_held_up(step, vm)) {
        step_task_record_enter(step, task->task_id, TASK_PHASE(START), RESTART_TASK_START_S);
    } else if (can_fall_back(step, vm)) {
        fall_back(step, vm, REASON_WITH(RESTART_TIMED_OUT, name));
    } else {
        fail(step, vm, REASON_WITH(TASK_VM_NOT_STARTED, name, name));
    }
    return 0;
}

/* ---- cancellation ---- */

int restart_task_cancel(struct apply_step *step, const Drover__TaskRecord *task)
{
    if (task->phase != TASK_PHASE(START)) {
        return 0; /* withdraw_cancelled() does the rest */
    }
    return step_refuse(
        step, DROVER_EWRONGSTATE, "vm_starting",
        "cannot cancel the restart: VM '%s{vm}' is already starting; to keep it off, run 'drover vm shutdown %s'",
        task->name, task->name);
}

/* A guest that has begun to shut down goes on with that, and then starts unchanged. */
static void withdraw_cancelled(struct apply_step *step)
{
    for (size_t i = 0; i < step->tasks.count; i++) {
        const Drover__TaskRecord *task = step->tasks.at[i];
        const Drover__VmRecord *now = task->type == TASK_TYPE(RESTART) && task->outcome == TASK_OUTCOME(CANCELLED)
                                          ? step_vm(step, task->vm_id)
                                          : NULL;
        if (now == NULL || now == step->gone_vm || now->task_id != task->task_id || now->next_start == NULL ||
            task->phase == TASK_PHASE(START)) {
            continue;
        }
        Drover__VmRecord *vm = step_edit_vm(step, task->vm_id);
        if (vm != NULL) {
            record_free(TAKE(vm->next_start));
            vm->wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
        }
    }
}

/* ---- after each command ---- */

static void cancel(struct apply_step *step, const Drover__VmRecord *vm, const char *request)
{
    if (restart_task_of(step, vm) != NULL) {
        step_task_record_cancel(step, vm->task_id, request);
    }
}

static void follow_start(struct apply_step *step, const Drover__VmRecord *before, Drover__VmRecord *vm)
{
    const Drover__TaskRecord *task = restart_task_of(step, vm);
    const Drover__Command *command = step->command;
    if (vm->owner_host_id != 0 && vm->started_epoch == vm->epoch) {
        if (task != NULL) {
            step_task_record_finish(step, task->task_id,
                                    task->run->problem[0] != '\0' ? TASK_OUTCOME(FAILED) : TASK_OUTCOME(COMPLETED),
                                    NULL);
        }
        record_free(TAKE(vm->hold));
    } else if (command->what_case == DROVER__COMMAND__WHAT_VM_PROBLEM && vm->last_error[0] != '\0') {
        give_up(step, vm, vm->last_error); /* its VMM exits at once, and its host would retry forever */
    } else if (command->what_case == DROVER__COMMAND__WHAT_VM_UPDATE ||
               command->what_case == DROVER__COMMAND__WHAT_VM_BACK ||
               (command->what_case == DROVER__COMMAND__WHAT_VM_RENAME && command->vm_rename->vm_id == vm->vm_id)) {
        apply_vm_hold_edited(step, vm, before->spec);
    }
}

/* A change that has never run is cancelled with its task, once no host is trying it any more. */
static void follow_stop(struct apply_step *step, Drover__VmRecord *vm)
{
    const Drover__Command *command = step->command;
    bool ran = vm->owner_host_id != 0
                   ? vm->started_epoch == vm->epoch
                   : command->what_case == DROVER__COMMAND__WHAT_VM_STOPPED && command->vm_stopped->guest_powered_off;
    cancel(step, vm, "shutdown");
    bool edited = command->what_case == DROVER__COMMAND__WHAT_VM_UPDATE ||
                  (command->what_case == DROVER__COMMAND__WHAT_VM_RENAME && command->vm_rename->vm_id == vm->vm_id);
    if (!ran && !edited && !vm_hold_is_for_edit(vm) && can_fall_back(step, vm)) {
        if (vm->owner_host_id != 0) {
            vm->hold->falls_back = false;
            return;
        }
        apply_vm_hold_revert(step, vm);
        vm_description_take_next(vm, vm->spec);
    }
    record_free(TAKE(vm->hold));
}

static void follow_timeout(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmRecord *vm)
{
    const Drover__TaskRecord *task = restart_task_of(step, vm);
    if (task == NULL) {
        return;
    }
    if (step->command->what_case == DROVER__COMMAND__WHAT_VM_STOPPED && step->command->vm_stopped->cut) {
        Drover__TaskRecord *edited = step_task_record_edit(step, vm->task_id);
        if (edited != NULL) {
            edited->forced = true;
        }
    } else if (task->phase == TASK_PHASE(STOP) && stop_timeout_of(before) != stop_timeout_of(vm)) {
        restart_task_await_guest(step, vm);
    }
}

/* A rename may end without a change to its VM, whose hold must end with it. */
static void touch_renamed(struct apply_step *step)
{
    for (size_t i = 0; i < step->tasks.count; i++) {
        const Drover__TaskRecord *task = step->tasks.at[i];
        const Drover__VmRecord *vm = task->action == TASK_ACTION(RENAME) ? step_vm(step, task->vm_id) : NULL;
        if (vm != NULL && vm != step->gone_vm && vm->hold != NULL) {
            (void)step_edit_vm(step, task->vm_id); /* the step notes a lack of memory */
        }
    }
}

static void follow_vm(struct apply_step *step, const Drover__VmRecord *before, Drover__VmRecord *vm)
{
    bool paused = vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    follow_timeout(step, before, vm);
    if (vm->next_start != NULL || restart_task_is_renaming(step, vm)) {
        if (vm->started_epoch > before->started_epoch && !vm->hold->falls_back) {
            record_free(TAKE(vm->hold->previous)); /* the current specification has run after all */
        }
    } else if (!paused && vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING) {
        follow_stop(step, vm);
    } else {
        if (before->next_start != NULL && vm->owner_host_id != 0) { /* it has not stopped */
            cancel(step, vm, paused ? "pause" : "start");
            vm->hold->falls_back = false;
        }
        follow_start(step, before, vm);
    }
}

/* A VM that has been failing to start must not block a later drain. */
static void release_failing(struct apply_step *step, uint64_t host_id)
{
    const struct cluster_vms *vms = state_index_host(step->state_index, host_id);
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__VmRecord *now = vms->at[i];
        bool failing = now != step->gone_vm && vm_hold_is_on(now, host_id) && now->next_start == NULL &&
                       now->hold->previous == NULL && step_task_record_active(step, now->task_id) == NULL;
        Drover__VmRecord *vm = failing ? step_edit_vm(step, now->vm_id) : NULL;
        if (vm != NULL) {
            record_free(TAKE(vm->hold));
        }
    }
}

int restart_task_follow(struct apply_step *step)
{
    withdraw_cancelled(step);
    touch_renamed(step);
    if (step->gone_vm != NULL) {
        cancel(step, step->gone_vm, "delete");
    }
    for (size_t i = 0; i < step->vm_count; i++) {
        if (step->vms[i] != NULL && step->vms[i]->hold != NULL) {
            follow_vm(step, step->record->vms[step->vm_positions[i]], step->vms[i]);
        } else if (step->vms[i] != NULL && step->command->what_case == DROVER__COMMAND__WHAT_VM_UPDATE &&
                   !vm_copy_is_made_by(step->command)) {
            apply_vm_hold_for_edit(step, step->vms[i], step->record->vms[step->vm_positions[i]]);
        }
    }
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        if (step->hosts[i] != NULL && cluster_state_host_empties(step->hosts[i]) &&
            !cluster_state_host_empties(step->record->hosts[i])) {
            release_failing(step, step->hosts[i]->host_id);
        }
    }
    return step->no_memory ? -ENOMEM : 0;
}
