/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/step/step_task.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_tasks.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"

#define TASK_LEVEL 3u
#define ENDED_MAX  1024u /* task records of each type */

void step_task_begin(struct apply_step *step, Drover__TaskRun **run)
{
    if (step->record->level < TASK_LEVEL) {
        return;
    }
    char by[ERROR_TEXT_SIZE];
    text_for_people(step->command->by, by, sizeof(by));
    Drover__TaskRun begun = DROVER__TASK_RUN__INIT;
    begun.index = step->index;
    begun.begun_unix_ms = step->command->at_unix_ms;
    begun.by = by;
    record_free(*run);
    *run = record_copy(&begun);
    step->no_memory |= *run == NULL;
}

void step_task_end(const struct apply_step *step, Drover__TaskRun *run, bool complete)
{
    if (run != NULL) {
        run->ended_unix_ms = step->command->at_unix_ms;
        run->complete = complete;
    }
}

bool step_tasks_reserve(const struct step_tasks *tasks, Drover__ClusterState *record)
{
    if (tasks->added == 0) {
        return true;
    }
    Drover__TaskRecord **larger =
        reallocarray(record->tasks, record->n_tasks + tasks->added, sizeof(Drover__TaskRecord *));
    if (larger != NULL) {
        record->tasks = larger;
    }
    return larger != NULL;
}

/* The last task of each type stays, so that no id is used twice and a cluster shutdown is known while it lasts. */
static void drop_old(Drover__ClusterState *record)
{
    uint64_t now_unix_ms = record->tasks[record->n_tasks - 1]->run->begun_unix_ms;
    size_t ended[TASK_TYPE(DISK_MOVE) + 1] = {0}, kept = 0;
    CHECK(drover__task_type__descriptor.n_values == sizeof(ended) / sizeof(ended[0]));
    for (size_t i = 0; i < record->n_tasks; i++) {
        ended[record->tasks[i]->type] += !task_record_is_active(record->tasks[i]);
    }
    for (size_t i = 0; i < record->n_tasks; i++) {
        Drover__TaskRecord *task = record->tasks[i];
        size_t newer = task_record_is_active(task) ? 0 : --ended[task->type];
        if (newer >= ENDED_MAX || (newer > 0 && task->run->ended_unix_ms + TASK_RECORD_KEEP_MS < now_unix_ms)) {
            record_free(task);
        } else {
            record->tasks[kept++] = task;
        }
    }
    record->n_tasks = kept;
}

void step_tasks_take(struct step_tasks *tasks, Drover__ClusterState *record)
{
    for (size_t i = 0; i < tasks->count; i++) {
        long at = task_record_position(record, tasks->at[i]->task_id);
        if (at >= 0) {
            record_free(record->tasks[at]);
        }
        record->tasks[at >= 0 ? (size_t)at : record->n_tasks++] = TAKE(tasks->at[i]);
    }
    if (tasks->added > 0) {
        drop_old(record);
    }
}

void step_tasks_done(struct step_tasks *tasks)
{
    for (size_t i = 0; i < tasks->count; i++) {
        record_free(tasks->at[i]);
    }
    free(tasks->at);
}
