/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reboots or migrates VMs one at a time. Each goes through PREPARE -> ACT -> START. A VM that is refused is skipped, but
 * one that does not come back from its reboot ends the batch. Internal to commands/.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_TASK_APPLY_BATCH_H
#define DROVER_CONSENSUS_COMMANDS_TASK_APPLY_BATCH_H

#include "proto/cluster.pb-c.h"

struct apply_step;

int apply_batch_advance(struct apply_step *step, const Drover__TaskRecord *task);
/* The command was the action for the current VM. */
int apply_batch_acted(struct apply_step *step, const Drover__TaskRecord *task);

#endif
