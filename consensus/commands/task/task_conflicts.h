/* SPDX-License-Identifier: Apache-2.0 */
/* What a request does to the tasks that it meets. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_TASK_TASK_CONFLICTS_H
#define DROVER_CONSENSUS_COMMANDS_TASK_TASK_CONFLICTS_H

struct apply_step;

/* Before the command's handler: cancels the tasks that it overtakes. */
int task_conflicts_cancel(struct apply_step *step);
/* After the handler, whose own refusals are more specific: refuses the command if a task forbids it. */
int task_conflicts_refuse(struct apply_step *step);

#endif
