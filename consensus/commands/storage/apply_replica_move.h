/* SPDX-License-Identifier: Apache-2.0 */
/* Replica moves (consensus/state/storage/replica_move.h), as commands change them. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_REPLICA_MOVE_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_REPLICA_MOVE_H

struct apply_step;

/* After each command: a move takes in new disks, sizes and snapshots, and ends when it is complete or cannot go on. */
int apply_replica_move_follow(struct apply_step *step);

#endif
