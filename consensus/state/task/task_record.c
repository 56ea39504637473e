/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/task/task_record.h"

#include <inttypes.h>
#include <stdio.h>

#include "consensus/state/pool/pool_move.h"
#include "consensus/state/record.h"
#include "consensus/state/task/shutdown.h"

long task_record_position(const Drover__ClusterState *record, uint64_t task_id)
{
    size_t low = 0, high = record->n_tasks;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (record->tasks[middle]->task_id < task_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < record->n_tasks && record->tasks[low]->task_id == task_id ? (long)low : -1;
}

const Drover__TaskRecord *task_record_find(const Drover__ClusterState *record, uint64_t task_id)
{
    long at = task_record_position(record, task_id);
    return at < 0 ? NULL : record->tasks[at];
}

const Drover__TaskRecord *task_record_last(const Drover__ClusterState *record, Drover__TaskType type)
{
    for (size_t i = record->n_tasks; i > 0; i--) {
        if (record->tasks[i - 1]->type == type) {
            return record->tasks[i - 1];
        }
    }
    return NULL;
}

bool task_record_is_active(const Drover__TaskRecord *task)
{
    return task != NULL && task->outcome == TASK_OUTCOME(ACTIVE);
}

const char *task_record_id(const Drover__TaskRecord *task, char ret_id[TASK_RECORD_ID_SIZE])
{
    static const char *const names[] = {
        [TASK_TYPE(SHUTDOWN)] = "shutdown",
        [TASK_TYPE(RESTART)] = "restart",
        [TASK_TYPE(HOST_SHUTDOWN)] = "host_shutdown",
        [TASK_TYPE(CLUSTER_SHUTDOWN)] = "cluster_shutdown",
        [TASK_TYPE(BATCH)] = "batch",
        [TASK_TYPE(RECOVERY)] = "recovery",
        [TASK_TYPE(DISK_MOVE)] = "disk_move",
    };
    if (task == NULL) {
        return NULL;
    }
    (void)snprintf(ret_id, TASK_RECORD_ID_SIZE, "%s-%" PRIu64, names[task->type], task->task_id); /* fits */
    return ret_id;
}

const char *task_record_cancel_refusal(const Drover__ClusterState *record, const Drover__TaskRecord *task)
{
    if (task->type == TASK_TYPE(SHUTDOWN) && task->phase != TASK_PHASE(STOP)) {
        return "the VM has already been powered off";
    }
    if (task->type == TASK_TYPE(RECOVERY) && task->phase == TASK_PHASE(START)) {
        return "a restore that has begun cannot be undone; 'drover vm shutdown' keeps a VM off";
    }
    if (task->type == TASK_TYPE(DISK_MOVE) && task->pool_move->phase >= POOL_MOVE_PHASE(CUTOVER)) {
        return "a disk is switching to its new pool; try again in a moment";
    }
    if (task->type != TASK_TYPE(HOST_SHUTDOWN)) {
        return NULL;
    }
    if (record->hosts[record_host_position(record, task->host_id)]->ups_held) {
        return "a UPS requires it: see 'drover ups list'";
    }
    return shutdown_is_final(task) ? "the host's system is already going down" : NULL;
}

bool task_record_vm_is_busy(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    return vm->migration != NULL || vm->pending_migration != NULL ||
           task_record_is_active(task_record_find(record, vm->task_id));
}

static bool has_subject(const Drover__ClusterState *record, const Drover__TaskRecord *task)
{
    bool ended = !task_record_is_active(task);
    switch (task->type) {
    case TASK_TYPE(SHUTDOWN):
    case TASK_TYPE(RESTART):
        return ended || record_vm_position(record, task->vm_id) >= 0;
    case TASK_TYPE(HOST_SHUTDOWN):
        return ended || record_host_position(record, task->host_id) >= 0;
    case TASK_TYPE(RECOVERY):
        return ended ||
               (task->restores == NULL ? record_vm_position(record, task->vm_id) >= 0
                                       : task->position < task->restores->n_items + (task->phase == TASK_PHASE(START)));
    case TASK_TYPE(DISK_MOVE):
        return task->pool_move != NULL && task->pool_move->n_items > 0 &&
               (unsigned)task->pool_move->phase <= POOL_MOVE_PHASE(RELEASE) &&
               (ended || task->position < task->pool_move->n_items);
    case TASK_TYPE(BATCH):
        return task->batch != NULL && (ended || task->position < task->batch->n_vm_ids);
    default:
        return task->type == TASK_TYPE(CLUSTER_SHUTDOWN);
    }
}

bool task_record_all_valid(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_tasks; i++) {
        const Drover__TaskRecord *task = record->tasks[i];
        if (task->run == NULL || task->task_id <= (i > 0 ? record->tasks[i - 1]->task_id : 0) ||
            (unsigned)task->phase > TASK_PHASE(START) || (unsigned)task->outcome > TASK_OUTCOME(CANCELLED) ||
            !has_subject(record, task)) {
            return false;
        }
    }
    return true;
}

bool task_record_cluster_is_held(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (record->hosts[i]->shutdown_hold != SHUTDOWN_HOLD(NONE)) {
            return true;
        }
    }
    return false;
}
