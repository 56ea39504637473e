/* SPDX-License-Identifier: Apache-2.0 */
/* Advances and ends moves between pools (consensus/state/pool/pool_move.h). Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_POOL_APPLY_POOL_MOVE_H
#define DROVER_CONSENSUS_COMMANDS_POOL_APPLY_POOL_MOVE_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* Begins the phase CREATE of the task's current disk. */
int apply_pool_move_next(struct apply_step *step, Drover__TaskRecord *task);
/* The deadline of the phase has passed. */
int apply_pool_move_expire(struct apply_step *step, const Drover__TaskRecord *task);
/* After each command. Refuses a request that would break a move; otherwise advances or ends the moves. */
int apply_pool_move_follow(struct apply_step *step);

#endif
