/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shutdown of a VM as a task: STOP or KILL, then ACT (its deletion or renaming) -> START (after a renaming).
 * The VM's host powers it off at its stop timeout, because only the host knows when the guest was asked. The task fails
 * if the host has not reported that by the deadline. Internal to commands/.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_TASK_APPLY_VM_SHUTDOWN_H
#define DROVER_CONSENSUS_COMMANDS_TASK_APPLY_VM_SHUTDOWN_H

#include "proto/cluster.pb-c.h"

struct apply_step;

int apply_vm_shutdown_advance(struct apply_step *step, const Drover__TaskRecord *task);
int apply_vm_shutdown_cancel(struct apply_step *step, const Drover__TaskRecord *task);
/* The command was the task's action. */
int apply_vm_shutdown_acted(struct apply_step *step, const Drover__TaskRecord *task);
/* After every command: the tasks follow their VMs. */
void apply_vm_shutdown_follow(struct apply_step *step);

#endif
