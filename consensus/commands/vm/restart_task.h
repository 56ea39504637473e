/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The task of a restart, and how it ends. Internal to commands/.
 *
 *     STOP or KILL --stopped--> START --runs--> completed
 *                                 |
 *                                 +--no host can start it, or the deadline--> START with the previous specification
 *                                 |                                             |
 *                                 +--the same, without a fallback--> failed <---+
 */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_RESTART_TASK_H
#define DROVER_CONSENSUS_COMMANDS_VM_RESTART_TASK_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct apply_step;
struct reason;

#define RESTART_TASK_START_S 300u /* to start the VM, and for its host to confirm a power-off */

/* NULL: the VM has no active task, or one of another type. */
const Drover__TaskRecord *restart_task_of(const struct apply_step *step, const Drover__VmRecord *vm);
/* Whether the VM is stopped only to be renamed. It has a hold then, but its task is a shutdown. */
bool restart_task_is_renaming(const struct apply_step *step, const Drover__VmRecord *vm);
/* Enters the phase STOP, or renews its deadline. */
void restart_task_await_guest(struct apply_step *step, const Drover__VmRecord *vm);
/* The change will not apply. The task fails with the first such reason, once the VM runs again or cannot. */
void restart_task_spoil(struct apply_step *step, const Drover__VmRecord *vm, const struct reason *why);
/* After each handler: ends the tasks and holds of the VMs that run again, or shall not. */
int restart_task_follow(struct apply_step *step);

/* For the table of task types. */
int restart_task_expire(struct apply_step *step, const Drover__TaskRecord *task);
int restart_task_cancel(struct apply_step *step, const Drover__TaskRecord *task);

#endif
