/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that all task records share, and their hooks around every other command. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_TASK_APPLY_TASK_H
#define DROVER_CONSENSUS_COMMANDS_TASK_APPLY_TASK_H

struct apply_step;

/* Before the handler, and after it. */
int apply_task_guard(struct apply_step *step);
int apply_task_follow(struct apply_step *step);

#endif
