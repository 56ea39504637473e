/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the phases of tasks, and proposes their actions. A new leader continues from the records alone. */
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/command.h"
#include "consensus/commands/task/apply_standby_list.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_target.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_files.h"
#include "consensus/state/record.h"
#include "consensus/state/task/shutdown.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/decide/leader/controller_private.h"
#include "node-agent/decide/leader/controller_recovery.h"
#include "node-agent/decide/standby/standby_list_plan.h"

#define LOOK_MS       250u
#define PROPOSALS_MAX 32u     /* in one look */
#define STUCK_MS      3000u   /* leases come and go, so VMs that cannot migrate are not shut down at once */
#define LEFT_MS       30000u  /* for an empty host to close its disks and report that */
#define STANDBY_MS    60000u  /* for the log to accept a command that passes its trial */
#define RANDOM_DIGITS 32u     /* of one random text */
#define AGENT_MS      600000u /* for a rebooted guest's agent to answer */

struct look {
    struct controller *controller;
    const struct cluster_state *state;
    const Drover__ClusterState *record;
    uint64_t now_ms;
    uint64_t now_unix_ms; /* 0: not known */
};

static bool is_overdue(const struct look *look, const Drover__TaskRecord *task)
{
    return look->now_unix_ms != 0 && look->now_unix_ms >= task->deadline_unix_ms;
}

static bool is_expected(const void *owner, uint64_t host_id)
{
    const struct look *look = owner;
    return controller_host_expected(look->controller, host_id, look->now_ms);
}

static bool agent_answers(const struct look *look, uint64_t vm_id)
{
    uint64_t host_id = 0, at_ms = 0;
    const Drover__VmRecord *vm = cluster_state_vm(look->state, vm_id);
    const Drover__VmStatus *status = controller_observed(look->controller, vm_id, &host_id, &at_ms);
    return vm != NULL && status != NULL && status->epoch == vm->epoch && status->agent_answers;
}

/* A lost proposal is repeated by a later look, and a duplicate changes nothing. */
static void advance(const struct look *look, const Drover__TaskRecord *task, const char *problem)
{
    Drover__TaskAdvance order = DROVER__TASK_ADVANCE__INIT;
    order.task_id = task->task_id;
    order.step_index = task->step_index;
    order.problem = (char *)(uintptr_t)problem; /* only packed from */
    order.awaits_agent = task->type == TASK_TYPE(BATCH) && agent_answers(look, task->batch->vm_ids[task->position]);
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_TASK_ADVANCE;
    command.task_advance = &order;
    (void)controller_propose(look->controller, &command);
}

/* A refused command changes nothing, so its refusal is found beforehand and recorded as the task's problem. */
static void act(const struct look *look, const Drover__TaskRecord *task, Drover__Command *command)
{
    CLEANUP(buffer_done) struct buffer data = {0};
    struct apply_result result;
    struct cluster_state *state = (struct cluster_state *)(uintptr_t)look->state; /* a trial leaves it as it is */
    command->task_id = task->task_id;
    command->by = task->run->by;
    if (command_encode(command, &data) != 0 || cluster_state_apply_try(state, data.data, data.size, &result) != 0) {
        return;
    }
    if (result.error != 0) {
        advance(look, task, result.text);
    } else {
        (void)controller_propose(look->controller, command);
    }
}

/* ---- a VM ---- */

static void act_after_shutdown(const struct look *look, const Drover__TaskRecord *task)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmDelete deletion = DROVER__VM_DELETE__INIT;
    Drover__VmRename renaming = DROVER__VM_RENAME__INIT;
    if (task->action == TASK_ACTION(DELETE)) {
        deletion.vm_id = task->vm_id;
        deletion.disks = task->with_disks;
        command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
        command.vm_delete = &deletion;
    } else if (task->update != NULL) {
        command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
        command.vm_update = task->update;
    } else {
        renaming.vm_id = task->vm_id;
        renaming.name = task->new_name;
        command.what_case = DROVER__COMMAND__WHAT_VM_RENAME;
        command.vm_rename = &renaming;
    }
    act(look, task, &command);
}

/* ---- hosts ---- */

static bool can_leave(const struct look *look, const struct placement_plan *plan, const Drover__VmRecord *vm)
{
    if (vm->migration != NULL) {
        return record_failure(vm, vm->migration->target_host_id) == NULL ||
               vm->migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
    }
    const struct placement_request *request = placement_plan_find(plan, vm->vm_id);
    return vm->pending_migration != NULL || vm->dependence != NULL ||
           (controller_must_move(look->controller, look->state, vm) &&
            (request == NULL || (request->host_id != 0 && record_failure(vm, request->host_id) == NULL)));
}

static bool is_stuck(const struct look *look, uint64_t host_id)
{
    const struct cluster_vms *vms = cluster_state_host_vms(look->state, host_id);
    CLEANUP(placement_plan_done) struct placement_plan plan = {0};
    if (!controller_host_usable(look->controller, host_id, look->now_ms)) {
        return false;
    }
    for (size_t i = 0; i < vms->count; i++) { /* the planner is not needed while VMs migrate */
        if (vms->at[i]->migration != NULL && can_leave(look, &plan, vms->at[i])) {
            return false;
        }
    }
    placement_plan_add_drain(&plan, look->state, host_id);
    (void)placement_plan_solve(&plan, look->state, &(struct placement_view){is_expected, look}); /* else it is empty */
    for (size_t i = 0; i < vms->count; i++) {
        if (can_leave(look, &plan, vms->at[i])) {
            return false;
        }
    }
    return true;
}

/* Whether the host has long had nothing that is worth waiting for until the deadline. */
static bool is_idle(const struct look *look, const Drover__HostRecord *record)
{
    struct controller_host *host = controller_host_get(look->controller, record->host_id);
    if (host == NULL || record->witness || record->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return true;
    }
    bool empty = cluster_state_host_vms(look->state, record->host_id)->count == 0;
    bool idle = empty || (record->leaving == LEAVING(MOVE) && is_stuck(look, record->host_id));
    host->stuck_ms = !idle ? 0 : host->stuck_ms != 0 ? host->stuck_ms : look->now_ms;
    return idle &&
           (!is_expected(look, record->host_id) || look->now_ms - host->stuck_ms >= (empty ? LEFT_MS : STUCK_MS));
}

static void look_at_preparation(const struct look *look, const Drover__TaskRecord *task)
{
    struct error err = {0};
    uint32_t unreachable = 0, doubtful = 0;
    for (size_t i = 0; i < look->record->n_hosts; i++) {
        uint64_t host_id = look->record->hosts[i]->host_id;
        unreachable |= (uint32_t)!is_expected(look, host_id) << i;
        doubtful |= (uint32_t)!controller_host_usable(look->controller, host_id, look->now_ms) << i;
    }
    const Drover__HostRecord *host = cluster_state_host(look->state, task->host_id);
    const Drover__DiskRecord *disk = shutdown_awaited_disk(look->record, task->host_id);
    bool may_refuse = task->plan != NULL && task->plan->keep_quorum; /* only an unforced `node reboot` */
    if (may_refuse && shutdown_check_quorum(look->record, host, doubtful, &err) != 0) {
        if (doubtful == unreachable || is_overdue(look, task)) {
            advance(look, task, err.text);
        }
    } else if (disk != NULL && is_overdue(look, task) && may_refuse && !shutdown_is_final(task)) {
        (void)error_set(&err, DROVER_EWRONGSTATE,
                        "host '%s{host}' still has the only in-sync replica of disk '%s{disk}', which no VM could use "
                        "without it: repeat the command after the resync, or add --lose-majority",
                        host->name, disk->name);
        advance(look, task, err.text);
    } else if (disk == NULL || is_overdue(look, task)) {
        advance(look, task, "");
    }
}

static void look_at_shutdown(const struct look *look, const Drover__TaskRecord *task)
{
    if (task->phase == TASK_PHASE(PREPARE) && task->type == TASK_TYPE(HOST_SHUTDOWN)) {
        look_at_preparation(look, task);
        return;
    }
    bool idle = task->phase < TASK_PHASE(ACT), has_vms = false;
    for (size_t i = 0; i < look->record->n_hosts; i++) {
        const Drover__HostRecord *host = look->record->hosts[i];
        if (task->host_id == 0 || task->host_id == host->host_id) {
            idle &= is_idle(look, host);
            has_vms |= host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                       cluster_state_host_vms(look->state, host->host_id)->count > 0;
        }
    }
    if ((idle && (task->plan != NULL || !has_vms)) || is_overdue(look, task)) {
        advance(look, task,
                task->phase == TASK_PHASE(ACT) ? "the host has not confirmed the request: check its console" : "");
    }
}

/* ---- batches ---- */

static void fail_vm(const struct look *look, const Drover__TaskRecord *task, const Drover__VmRecord *vm,
                    const char *problem)
{
    struct error err = {0};
    (void)error_set(&err, DROVER_EWRONGSTATE, "%s{vm}: %s", vm->spec->name, problem);
    advance(look, task, err.text);
}

static void migrate(const struct look *look, const Drover__TaskRecord *task, const Drover__VmRecord *vm)
{
    const Drover__HostRecord *target = cluster_state_host(look->state, task->batch->target_host_id);
    struct error err = {0};
    struct placement_choice choice;
    struct placement_record placement;
    if (target == NULL && task->batch->target_host_id != 0) {
        fail_vm(look, task, vm, "the target host was removed");
    } else if (target != NULL && target->host_id == vm->owner_host_id) {
        advance(look, task, "");
    } else if (vm->owner_host_id == 0 || controller_needs_restart(look->controller, vm)) {
        fail_vm(look, task, vm,
                vm->owner_host_id == 0 ? "it is not running" : "it must be restarted before it can migrate");
    } else if (placement_target_choose(look->state, &(struct placement_view){is_expected, look}, vm,
                                       target != NULL ? target->name : "", &choice, &err) != 0) {
        fail_vm(look, task, vm, err.text);
    } else {
        placement_record(&choice, target != NULL ? "a user chose this host" : "a user requested a migration",
                         &placement);
        if (target != NULL) {
            placement.placement.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED;
        }
        Drover__MigrationBegin begin = DROVER__MIGRATION_BEGIN__INIT;
        begin.vm_id = vm->vm_id;
        begin.expected_epoch = vm->epoch;
        begin.target_host_id = choice.host_id;
        begin.placement = &placement.placement;
        if (placement_replicas_are_missing(look->record, vm, choice.host_id)) {
            begin.replicas_from_host_id = placement_replicas_source(look->record, vm);
        }
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
        command.migration_begin = &begin;
        act(look, task, &command);
    }
}

struct restart_look {
    const struct look *look;
    const Drover__VmSpec *spec;
};

static bool has_files(const void *owner, uint64_t host_id)
{
    const struct restart_look *restart = owner;
    return is_expected(restart->look, host_id) &&
           !host_files_missing(restart->look->record, cluster_state_host(restart->look->state, host_id), restart->spec,
                               NULL);
}

static void reboot(const struct look *look, const Drover__TaskRecord *task, const Drover__VmRecord *vm)
{
    struct error err = {0};
    const struct placement_view view = {has_files, &(struct restart_look){look, vm->spec}};
    if (vm->owner_host_id != 0 && placement_check_restart(look->state, &view, vm, vm->spec, &err) != 0) {
        char path[LIMIT_PATH_SIZE];
        if (host_files_missing(look->record, cluster_state_host(look->state, vm->owner_host_id), vm->spec, path)) {
            (void)snprintf(err.text, sizeof(err.text), "it keeps running, because %.200s is missing", path);
        }
        fail_vm(look, task, vm, err.text);
        return;
    }
    Drover__VmRestart restart = DROVER__VM_RESTART__INIT;
    restart.vm_id = vm->vm_id;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &restart;
    act(look, task, &command);
}

static void fail_migration(const struct look *look, const Drover__TaskRecord *task, const Drover__VmRecord *vm)
{
    char text[ERROR_TEXT_SIZE];
    for (size_t i = look->record->n_events; i > 0 && look->record->events[i - 1]->index > task->step_index; i--) {
        const Drover__Event *event = look->record->events[i - 1];
        if (event->vm_id == vm->vm_id && strcmp(event->kind, "migration.aborted") == 0) {
            advance(look, task, event_text(event, text));
            return;
        }
    }
    fail_vm(look, task, vm, "it is not on the target host: see 'drover task list'");
}

static void look_at_result(const struct look *look, const Drover__TaskRecord *task, const Drover__VmRecord *vm)
{
    const Drover__TaskRecord *restart = task_record_find(look->record, vm->task_id);
    if (task->action == TASK_ACTION(MIGRATE)) {
        uint64_t target_id = task->batch->target_host_id;
        if (vm->owner_host_id == task->host_id || vm->owner_host_id == 0 ||
            (target_id != 0 && vm->owner_host_id != target_id)) {
            fail_migration(look, task, vm);
        } else {
            advance(look, task, "");
        }
    } else if (restart == NULL || restart->type != TASK_TYPE(RESTART) || !restart->run->complete) {
        fail_vm(look, task, vm, "its reboot has failed or was cancelled, so no further VM is rebooted");
    } else if (!task->awaits_agent || agent_answers(look, vm->vm_id)) {
        advance(look, task, "");
    } else if (look->now_unix_ms > restart->run->ended_unix_ms + AGENT_MS) {
        fail_vm(look, task, vm, "its guest agent has not answered again, so no further VM is rebooted");
    }
}

static void look_at_batch(const struct look *look, const Drover__TaskRecord *task)
{
    const Drover__VmRecord *vm = cluster_state_vm(look->state, task->batch->vm_ids[task->position]);
    if (vm == NULL) {
        advance(look, task, "a VM was deleted meanwhile");
    } else if (task_record_vm_is_busy(look->record, vm)) {
        if (is_overdue(look, task)) {
            advance(look, task, "");
        }
    } else if (task->phase == TASK_PHASE(PREPARE)) {
        advance(look, task, "");
    } else if (task->phase == TASK_PHASE(START)) {
        look_at_result(look, task, vm);
    } else if (task->action == TASK_ACTION(MIGRATE)) {
        migrate(look, task, vm);
    } else {
        reboot(look, task, vm);
    }
}

/* A renamed VM starts only after the cluster's shutdown, for which its client should not wait. */
static bool starts_in_vain(const struct look *look, const Drover__TaskRecord *task)
{
    const Drover__ClusterState *record = cluster_state_view(look->state);
    bool in_vain = task->type == TASK_TYPE(SHUTDOWN) && task->phase == TASK_PHASE(START);
    for (size_t i = 0; in_vain && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        in_vain = host->witness || host->state != DROVER__HOST_STATE__HOST_STATE_UP ||
                  host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    }
    return in_vain;
}

/* ---- recoveries ---- */

static void renew(const struct look *look, const Drover__TaskRecord *task)
{
    Drover__TaskAdvance order = DROVER__TASK_ADVANCE__INIT;
    order.task_id = task->task_id;
    order.step_index = task->step_index;
    order.renew = true;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_TASK_ADVANCE;
    command.task_advance = &order;
    (void)controller_propose(look->controller, &command);
}

static void look_at_recovery(const struct look *look, const Drover__TaskRecord *task)
{
    struct recovery_turn turn = {
        .controller = look->controller, .state = look->state, .now_ms = look->now_ms, .now_unix_ms = look->now_unix_ms};
    enum recovery_verdict verdict = controller_recovery(&turn, task);
    if (verdict == RECOVERY_ACT) {
        act(look, task, &turn.order.command);
    } else if (verdict == RECOVERY_ADVANCE) {
        advance(look, task, turn.problem.text);
    } else if (verdict == RECOVERY_RENEW) {
        renew(look, task);
    }
    restore_order_done(&turn.order);
}

/* ---- failovers and switchovers ---- */

static void act_on_standby(const struct look *look, const Drover__TaskRecord *task)
{
    const struct controller *controller = look->controller;
    char random[STANDBY_START_RANDOM + ID_TEXT_SIZE];
    struct standby_list_plan plan = {0};
    struct error err = {0};
    int rv = 0;
    if (look->now_ms - controller->standby_list.since_ms >= STANDBY_MS) {
        rv = error_set(&err, DROVER_EWRONGSTATE, "the request for VM '%s{vm}' has timed out: try again",
                       task->restores->items[task->position]->name);
    }
    for (size_t i = 0; rv == 0 && i < STANDBY_START_RANDOM; i += RANDOM_DIGITS) {
        if (controller->ops->random_text(controller->owner, random + i) != 0) {
            rv = error_set(&err, DROVER_EWRONGSTATE, "cannot generate random numbers");
        }
    }
    if (rv != 0 || standby_list_plan_next(look->record, task, random, &plan, &err) != 0) {
        advance(look, task, err.text);
    } else {
        plan.start.command.at_unix_ms = look->now_unix_ms; /* the trial judges whether the other site is reachable */
        act(look, task, &plan.start.command);
    }
    standby_start_done(&plan.start);
}

/* ---- all tasks ---- */

static void look_at(const struct look *look, const Drover__TaskRecord *task)
{
    if (task->type == TASK_TYPE(BATCH)) {
        look_at_batch(look, task);
    } else if (task->type == TASK_TYPE(RECOVERY)) {
        if (!apply_standby_list_owns(task)) {
            look_at_recovery(look, task);
        }
    } else if (task->type == TASK_TYPE(HOST_SHUTDOWN) || task->type == TASK_TYPE(CLUSTER_SHUTDOWN)) {
        look_at_shutdown(look, task);
    } else if (task->type == TASK_TYPE(SHUTDOWN) && task->phase == TASK_PHASE(ACT)) {
        act_after_shutdown(look, task);
    } else if (is_overdue(look, task) || starts_in_vain(look, task)) {
        advance(look, task, "");
    }
}

/* Hosts that have left report no time, so the clock runs on from the last agreed time, or from a newer event. */
static uint64_t read_clock(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__Event *event = record->n_events > 0 ? record->events[record->n_events - 1] : NULL;
    uint64_t unix_ms = controller_clock(controller, state, now_ms);
    if (event != NULL && event->index != controller->tasks_clock.event_index) {
        controller->tasks_clock.event_index = event->index;
        unix_ms = unix_ms != 0 ? unix_ms : event->unix_ms;
    }
    if (unix_ms != 0) {
        controller->tasks_clock.unix_ms = unix_ms;
        controller->tasks_clock.at_ms = now_ms;
    }
    return controller->tasks_clock.unix_ms != 0
               ? controller->tasks_clock.unix_ms + (now_ms - controller->tasks_clock.at_ms)
               : 0;
}

/* The oldest list goes first. Hundreds of VMs may be down, so only a repeated proposal waits for LOOK_MS. */
static void look_at_standby_lists(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    for (size_t i = 0; i < record->n_tasks; i++) {
        const Drover__TaskRecord *task = record->tasks[i];
        if (!task_record_is_active(task) || !apply_standby_list_owns(task)) {
            continue;
        }
        bool was_away = now_ms > controller->standby_list.next_ms + STANDBY_MS / 2; /* it did not lead meanwhile */
        if (task->step_index != controller->standby_list.step_index || was_away) {
            controller->standby_list.step_index = task->step_index;
            controller->standby_list.since_ms = controller->standby_list.next_ms = now_ms;
        }
        if (now_ms >= controller->standby_list.next_ms) {
            controller->standby_list.next_ms = now_ms + LOOK_MS;
            act_on_standby(&(struct look){controller, state, record, now_ms, read_clock(controller, state, now_ms)},
                           task);
        }
        return;
    }
}

uint32_t controller_tasks(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    look_at_standby_lists(controller, state, now_ms);
    if (now_ms < controller->tasks_ms) {
        return (uint32_t)(controller->tasks_ms - now_ms);
    }
    const struct look look = {controller, state, cluster_state_view(state), now_ms,
                              read_clock(controller, state, now_ms)};
    for (unsigned i = 0; i < controller->host_count; i++) {
        const Drover__HostRecord *host = cluster_state_host(state, controller->hosts[i].host_id);
        if (host == NULL || host->leaving == LEAVING(NO)) {
            controller->hosts[i].stuck_ms = 0;
        }
    }
    controller_drain_deadlines(controller, state, now_ms, look.now_unix_ms);
    uint64_t first = controller->last_proposal;
    for (size_t i = 0; i < look.record->n_tasks && controller->last_proposal - first < PROPOSALS_MAX; i++) {
        if (task_record_is_active(look.record->tasks[i])) {
            look_at(&look, look.record->tasks[i]);
            controller->tasks_ms = now_ms + LOOK_MS;
        }
    }
    return controller->tasks_ms > now_ms ? LOOK_MS : controller->timing.lease_ms;
}
