/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This host's part in the transfers of replica moves (standby/replica_move/seed.h): their connections, their processes, and the target's
 * reports to the cluster. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_REPLICA_MOVES_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_REPLICA_MOVES_H

#include <stdint.h>

struct agent_disks;
struct agent_host;
struct agent_move;
struct agent_repairs;
struct agent_replica_moves;
struct member_context;
struct propose;

struct agent_replica_moves_config {
    const struct member_context *context;
    const struct agent_host *host;
    struct agent_disks *disks;
    struct agent_move *connections;
    struct propose *propose;
    struct agent_repairs *repairs;
};

int agent_replica_moves_create(const struct agent_replica_moves_config *config, struct agent_replica_moves **ret_moves);
/* Returns the ms until it wants to be called again. */
uint32_t agent_replica_moves_tick(struct agent_replica_moves *moves);
/* Ends the transfers, which the next run resumes. `closed` once, perhaps from inside the call; then free. */
void agent_replica_moves_close(struct agent_replica_moves *moves, void (*closed)(void *owner), void *owner);
void agent_replica_moves_free(struct agent_replica_moves *moves);

#endif
