/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/pool/apply_pool_move.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/pool/pool_move_swap.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task_record.h"
#include "consensus/commands/storage/apply_disk.h"
#include "consensus/commands/storage/apply_disk_task.h"
#include "consensus/events/reason.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

#define PHASE_S   600u /* ends CREATE; renewed in COPY, SWITCH and RELEASE */
#define CUTOVER_S 120u

/* ---- transitions ---- */

static void enter(struct apply_step *step, Drover__TaskRecord *task, Drover__PoolMovePhase phase)
{
    task->pool_move->phase = phase;
    step_task_record_enter(step, task->task_id, TASK_PHASE(MOVE),
                           phase == POOL_MOVE_PHASE(CUTOVER) ? CUTOVER_S : PHASE_S);
}

static bool is_taken(const Drover__DiskRecord *disk)
{
    return disk != NULL && disk->task != NULL && disk->task->kind == POOL_MOVE_DISK_TASK;
}

/* The VMM may hold the guest's requests from CUTOVER on. */
static int fail(struct apply_step *step, uint64_t task_id, const struct reason *why)
{
    Drover__TaskRecord *task = step_task_record_edit(step, task_id);
    if (task == NULL) {
        return -ENOMEM;
    }
    if (task->pool_move->phase == POOL_MOVE_PHASE(CUTOVER) && task->pool_move->epoch != 0) {
        STEP_SET_REASON(step, task->run, problem, why);
        enter(step, task, POOL_MOVE_PHASE(RELEASE));
    } else {
        step_task_record_finish(step, task_id, TASK_OUTCOME(FAILED), why);
    }
    return 0;
}

int apply_pool_move_next(struct apply_step *step, Drover__TaskRecord *task)
{
    Drover__PoolMove *move = task->pool_move;
    move->converged = false;
    move->done_bytes = move->total_bytes = move->bytes_per_second = 0;
    enter(step, task, POOL_MOVE_PHASE(CREATE));
    const Drover__DiskRecord *source = step_disk(step, pool_move_item(task)->source_id);
    bool takes = move->epoch == 0 && source != NULL && source->task == NULL &&
                 disk_is_usable(step->record, source, task->host_id);
    return takes ? apply_disk_task_move(step, source->disk_id, task->host_id) : 0;
}

/* No VMM waits for the outcome of the current disk any more. */
static int end_item(struct apply_step *step, Drover__TaskRecord *task)
{
    if (task->pool_move->phase == POOL_MOVE_PHASE(RELEASE)) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED), NULL);
    } else if (++task->position == task->pool_move->n_items) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(COMPLETED), NULL);
    } else {
        return apply_pool_move_next(step, task);
    }
    return 0;
}

static int commit(struct apply_step *step, Drover__TaskRecord *task)
{
    int rv = pool_move_swap(step, task);
    enter(step, task, POOL_MOVE_PHASE(SWITCH));
    return rv != 0 || task->pool_move->epoch != 0 ? rv : end_item(step, task);
}

static int clean_up(struct apply_step *step, const Drover__TaskRecord *task)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < task->pool_move->n_items; i++) {
        const Drover__PoolMoveItem *item = task->pool_move->items[i];
        const Drover__DiskRecord *target = step_disk(step, item->target_id);
        if (i >= task->position && is_taken(step_disk(step, item->source_id))) {
            rv = apply_disk_task_import_end(step, item->source_id);
        }
        if (rv == 0 && target != NULL && target->move_task_id == task->task_id && !target->removing) {
            Drover__DiskRecord *edited = step_disk_edit(step, item->target_id);
            rv = edited != NULL ? apply_disk_drop(step, edited) : -ENOMEM;
        }
    }
    return rv;
}

/* ---- commands ---- */

int apply_pool_move_report(struct apply_step *step, const Drover__PoolMoveReport *order)
{
    const Drover__TaskRecord *before = step_task_record_active(step, order->task_id);
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0 || before == NULL || !pool_move_is_active(before) || before->host_id != order->host_id ||
        before->pool_move->phase != order->phase || pool_move_item(before)->target_id != order->target_id) {
        return rv;
    }
    Drover__TaskRecord *task = step_task_record_edit(step, order->task_id);
    if (task == NULL) {
        return -ENOMEM;
    }
    if (order->phase == POOL_MOVE_PHASE(SWITCH)) {
        STEP_SET_REASON(step, task->run, problem, REASON_REPORTED(order->problem)); /* the host tries again */
    }
    if (order->phase >= POOL_MOVE_PHASE(SWITCH)) {
        return order->done ? end_item(step, task) : 0;
    }
    if (order->problem[0] != '\0') {
        return fail(step, task->task_id, REASON_REPORTED(order->problem));
    }
    task->pool_move->done_bytes = order->done_bytes;
    task->pool_move->total_bytes = order->total_bytes;
    task->pool_move->bytes_per_second = order->bytes_per_second;
    task->pool_move->converged |= order->done && order->phase == POOL_MOVE_PHASE(COPY);
    return order->done && order->phase == POOL_MOVE_PHASE(CUTOVER) ? commit(step, task) : 0;
}

static struct reason target_lost(const struct apply_step *step, const Drover__TaskRecord *task)
{
    return *REASON_WITH(POOL_MOVE_TARGET_LOST, task->pool_move->pool, step_host_name_of(step, task->host_id));
}

int apply_pool_move_expire(struct apply_step *step, const Drover__TaskRecord *task)
{
    if (task->pool_move->phase == POOL_MOVE_PHASE(CREATE)) {
        const struct reason why = target_lost(step, task);
        return fail(step, task->task_id, &why);
    }
    if (task->pool_move->phase == POOL_MOVE_PHASE(CUTOVER)) {
        return fail(step, task->task_id, REASON(POOL_MOVE_TIMED_OUT));
    }
    step_task_record_enter(step, task->task_id, task->phase, PHASE_S);
    return 0;
}

/* ---- what stands in a move's way ---- */

static const Drover__VmRecord *vm_of(const struct apply_step *step, const Drover__TaskRecord *task)
{
    return step->gone_vm != NULL && step->gone_vm->vm_id == task->vm_id ? NULL : step_vm(step, task->vm_id);
}

static bool runs_as_before(const Drover__VmRecord *vm, const Drover__TaskRecord *task)
{
    uint64_t epoch = task->pool_move->epoch;
    return vm != NULL &&
           (epoch == 0 ? vm->owner_host_id == 0 : vm->owner_host_id == task->host_id && vm->epoch == epoch);
}

static bool source_is_unchanged(const struct apply_step *step, const Drover__TaskRecord *task,
                                const Drover__PoolMoveItem *item)
{
    const Drover__VmRecord *vm = vm_of(step, task);
    const Drover__DiskRecord *source = step_disk(step, item->source_id);
    if (vm != NULL && pool_move_position(vm->spec, item->path) < 0 &&
        (item->source_id == 0 || strcmp(vm->spec->vars, item->path) != 0)) {
        return false;
    }
    return item->source_id == 0 ||
           (source != NULL && !source->removing && source->bin_id == 0 && source->vm_id == task->vm_id &&
            source->size_bytes == item->size_bytes && source->lost == NULL && replica_move_of_disk(source) == NULL &&
            (source->task == NULL || is_taken(source)) &&
            (task->pool_move->leave_snapshots || pool_move_snapshot_count(source, false) == 0));
}

static bool target_is_unchanged(const Drover__DiskRecord *target, const Drover__PoolMoveItem *item)
{
    return target != NULL && !target->removing && target->bin_id == 0 && target->vm_id == 0 && target->lost == NULL &&
           target->size_bytes == item->size_bytes && replica_move_of_disk(target) == NULL &&
           target->move_task_id != 0 && (target->task == NULL || is_taken(target));
}

/* The tasks of disks end with the run of their host's agent. */
static bool host_has_disks(const struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__HostRecord *host = step_host(step, task->host_id);
    const Drover__PoolMoveItem *item = pool_move_item(task);
    return host != NULL && host != step->gone && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO &&
           (task->pool_move->epoch != 0 || item->source_id == 0 || is_taken(step_disk(step, item->source_id))) &&
           (task->pool_move->phase == POOL_MOVE_PHASE(CREATE) || is_taken(step_disk(step, item->target_id)));
}

/* Before the commit. Its code is REASON_NONE if there is none. */
static struct reason find_obstacle(const struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__VmRecord *vm = vm_of(step, task);
    if (task->vm_id != 0 && (!runs_as_before(vm, task) || vm->migration != NULL || vm->pending_migration != NULL ||
                             vm->next_start != NULL || vm->hold != NULL)) {
        return *REASON(POOL_MOVE_VM_CHANGED);
    }
    for (size_t i = task->position; i < task->pool_move->n_items; i++) {
        const Drover__PoolMoveItem *item = task->pool_move->items[i];
        if (!source_is_unchanged(step, task, item)) {
            return *REASON_WITH(POOL_MOVE_DISK_CHANGED, item->name);
        }
        if (!target_is_unchanged(step_disk(step, item->target_id), item)) {
            return target_lost(step, task);
        }
    }
    return *REASON_BY_CODE(host_has_disks(step, task) ? REASON_NONE : REASON_DISK_TASK_HOST_LOST);
}

/* Such a request yields to a move. A drain or an evacuation ends the move instead. */
static bool is_postponable(const struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__HostRecord *host = step_host(step, task->host_id);
    switch (step->command->what_case) {
    case DROVER__COMMAND__WHAT_MIGRATION_BEGIN:
        return step->command->by[0] != '\0' && host != NULL && !host->draining;
    case DROVER__COMMAND__WHAT_VM_CREATE:
    case DROVER__COMMAND__WHAT_VM_UPDATE:
    case DROVER__COMMAND__WHAT_VM_BACK:
    case DROVER__COMMAND__WHAT_DISK_GROW:
    case DROVER__COMMAND__WHAT_DISK_DELETE:
    case DROVER__COMMAND__WHAT_DISK_TASK_BEGIN:
    case DROVER__COMMAND__WHAT_REPLICA_MOVE:
    case DROVER__COMMAND__WHAT_VM_COPIES_MOVE:
    case DROVER__COMMAND__WHAT_SNAPSHOT_TAKE:
        return true;
    default:
        return false;
    }
}

/* The command would need the VM's disks to stay what they are. */
static bool disturbs_cutover(const struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__Command *command = step->command;
    if (command->what_case == DROVER__COMMAND__WHAT_MIGRATION_BEGIN) {
        return command->migration_begin->vm_id == task->vm_id;
    }
    if (command->what_case == DROVER__COMMAND__WHAT_BACKUP_BEGIN) {
        return command->backup_begin->vm_id == task->vm_id;
    }
    for (size_t i = 0; i < step->disks.count; i++) {
        if (step->disks.at[i]->vm_id == task->vm_id && snapshot_find(step->disks.at[i], step->index) != NULL) {
            return runs_as_before(vm_of(step, task), task);
        }
    }
    return false;
}

/* A VM must not get the unfinished target, whichever command tries that. */
static bool takes_target(const struct apply_step *step, const Drover__TaskRecord *task)
{
    for (size_t i = 0; i < step->disks.count; i++) {
        if (step->disks.at[i]->move_task_id == task->task_id && step->disks.at[i]->vm_id != 0) {
            return true;
        }
    }
    return false;
}

static int refuse(struct apply_step *step, const Drover__TaskRecord *task)
{
    return step_refuse(step, DROVER_EWRONGSTATE, "task_conflict",
                       "this is not possible while disk '%.120s{disk}' moves to pool '%s': wait for it (drover task "
                       "wait %s)",
                       pool_move_item(task)->name, task->pool_move->pool, TASK_RECORD_ID(task));
}

/* ---- after each command ---- */

static bool may_cut_over(const struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__DiskRecord *source = step_disk(step, pool_move_item(task)->source_id);
    bool may = task->pool_move->converged && !disturbs_cutover(step, task) &&
               disk_health_of(step->record, step_disk(step, pool_move_item(task)->target_id)).lacking < 0;
    for (size_t i = 0; may && source != NULL && i < source->n_snapshots; i++) {
        may = !snapshot_is_taking(source->snapshots[i]);
    }
    for (size_t i = 0; may && task->vm_id != 0 && i < step->record->n_backups; i++) {
        may = step->record->backups[i]->vm_id != task->vm_id || !backup_is_open(step->record->backups[i]);
    }
    return may;
}

static int advance(struct apply_step *step, const Drover__TaskRecord *before)
{
    const Drover__DiskRecord *target = step_disk(step, pool_move_item(before)->target_id);
    bool copies = before->pool_move->phase == POOL_MOVE_PHASE(CREATE) && !disk_is_being_created(target) &&
                  disk_is_usable(step->record, target, before->host_id);
    if (!copies && (before->pool_move->phase != POOL_MOVE_PHASE(COPY) || !may_cut_over(step, before))) {
        return 0;
    }
    Drover__TaskRecord *task = step_task_record_edit(step, before->task_id);
    if (task == NULL) {
        return -ENOMEM;
    }
    enter(step, task, copies ? POOL_MOVE_PHASE(COPY) : POOL_MOVE_PHASE(CUTOVER));
    return copies ? apply_disk_task_move(step, target->disk_id, task->host_id) : 0;
}

static int follow_copy(struct apply_step *step, uint64_t task_id)
{
    const Drover__TaskRecord *task = step_task_record_active(step, task_id);
    if (task == NULL || task->pool_move->phase >= POOL_MOVE_PHASE(SWITCH)) {
        return 0;
    }
    const struct reason obstacle = find_obstacle(step, task);
    if (obstacle.code == REASON_NONE) {
        return advance(step, task);
    }
    return is_postponable(step, task) ? refuse(step, task) : fail(step, task_id, &obstacle);
}

/* The next VMM opens the disk that the state names. */
static int follow_vmm(struct apply_step *step, uint64_t task_id)
{
    const Drover__TaskRecord *before = step_task_record_active(step, task_id);
    if (before == NULL || before->pool_move->phase < POOL_MOVE_PHASE(SWITCH) ||
        runs_as_before(vm_of(step, before), before)) {
        return 0;
    }
    Drover__TaskRecord *task = step_task_record_edit(step, task_id);
    int rv = task != NULL ? end_item(step, task) : -ENOMEM;
    return rv != 0 ? rv : follow_copy(step, task_id);
}

int apply_pool_move_follow(struct apply_step *step)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step->record->n_tasks; i++) {
        const Drover__TaskRecord *task = step->record->tasks[i];
        if (!pool_move_is_active(task)) {
            continue;
        }
        if (takes_target(step, task) ||
            (task->pool_move->phase >= POOL_MOVE_PHASE(CUTOVER) && disturbs_cutover(step, task))) {
            return refuse(step, task);
        }
        rv = follow_copy(step, task->task_id);
        rv = rv != 0 ? rv : follow_vmm(step, task->task_id);
        rv = rv != 0 || step_task_record_active(step, task->task_id) != NULL ? rv : clean_up(step, task);
    }
    return rv;
}
