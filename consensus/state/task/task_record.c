/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/task/task_record.h"

#include <inttypes.h>
#include <stdio.h>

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
    };
    if (task == NULL) {
        return NULL;
    }
    (void)snprintf(ret_id, TASK_RECORD_ID_SIZE, "%s-%" PRIu64, names[task->type], task->task_id); /* fits */
    return ret_id;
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
