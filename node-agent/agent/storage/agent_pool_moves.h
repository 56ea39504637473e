/* SPDX-License-Identifier: Apache-2.0 */
/* Runs this host's part of moves between pools, as pool_move_plan.h decides. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_POOL_MOVES_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_POOL_MOVES_H

#include <stdint.h>

struct agent_disks;
struct agent_pool_moves;
struct member_context;
struct propose;

/* Borrows all. `disks` may be NULL. */
int agent_pool_moves_create(const struct member_context *context, struct agent_disks *disks, struct propose *propose,
                            struct agent_pool_moves **ret_moves);
/* Returns the ms until the next call. */
uint32_t agent_pool_moves_tick(struct agent_pool_moves *moves);
/* `closed` once, perhaps from inside the call. Free it after the proposals. */
void agent_pool_moves_close(struct agent_pool_moves *moves, void (*closed)(void *owner), void *owner);
void agent_pool_moves_free(struct agent_pool_moves *moves);

#endif
