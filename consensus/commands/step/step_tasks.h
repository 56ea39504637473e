/* SPDX-License-Identifier: Apache-2.0 */
/* The task records that one step adds or changes. Handlers use step_task.h. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASKS_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_TASKS_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/cluster.pb-c.h"

struct step_tasks {
    Drover__TaskRecord **at;
    size_t count;
    size_t added; /* of these */
};

/* Parts of step_commit() and step_done(). */
bool step_tasks_reserve(const struct step_tasks *tasks, Drover__ClusterState *record);
void step_tasks_take(struct step_tasks *tasks, Drover__ClusterState *record);
void step_tasks_done(struct step_tasks *tasks);

#endif
