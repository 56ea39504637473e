/* SPDX-License-Identifier: Apache-2.0 */
/* The commit of a move between pools. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_POOL_POOL_MOVE_SWAP_H
#define DROVER_CONSENSUS_COMMANDS_POOL_POOL_MOVE_SWAP_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* The task's current target takes its source's name and place in the VM. A managed source goes to the recycle bin. */
int pool_move_swap(struct apply_step *step, const Drover__TaskRecord *task);

#endif
