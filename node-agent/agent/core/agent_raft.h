/* SPDX-License-Identifier: Apache-2.0 */
/* This host's raft server with its connections, and the proposals that are made here. */
#ifndef DROVER_NODE_AGENT_AGENT_CORE_AGENT_RAFT_H
#define DROVER_NODE_AGENT_AGENT_CORE_AGENT_RAFT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct agent_raft;
struct error;
struct member_context;
struct peer_opened;
struct raft_node;
struct state_dir;

struct agent_raft_ops {
    /* After each applied command, and not once for several that came together. */
    void (*applied)(void *owner);
    /* The disk is full: raft goes on by itself when there is room again. */
    void (*full)(void *owner, const char *text);
    /* Where another host is by now; NULL: not known. */
    const char *(*address)(void *owner, uint64_t host_id);
    /* As in peers/peers.h. */
    void (*reached)(void *owner, uint64_t host_id, const char *place);
    void (*unreached)(void *owner, uint64_t host_id, const char *address, int error, const char *text);
};

/* With the code 0, the text of `outcome` says what else has happened, or is empty. */
typedef void (*agent_committed)(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id);

int agent_raft_create(const struct member_context *context,
                      const struct agent_raft_ops *ops, void *owner,
                      struct agent_raft **ret_raft);
/* `bootstrap`: as the first host of a new cluster. Nothing is answered before the log is
 * loaded. When it fails, what was started ends with agent_raft_close(). */
int agent_raft_start(struct agent_raft *raft, const struct state_dir *dir, bool bootstrap,
                     struct error *err);
/* `closed` once, perhaps from inside the call; all that was proposed has its answer then.
 */
void agent_raft_close(struct agent_raft *raft, void (*closed)(void *owner), void *owner);
void agent_raft_free(struct agent_raft *raft);

/* Stamps the wall clock and proposes here: DROVER_ENOTLEADER at once unless this host
 * leads. `done` once, later. */
int agent_raft_propose(struct agent_raft *raft, const Drover__Command *command,
                       agent_committed done, void *owner);
/* The command needs a higher level than this host's state has. agent_raft_propose() then refuses it without a log entry. */
bool agent_raft_exceeds_level(const struct agent_raft *raft, const Drover__Command *command);
/* 0: none is known. `ret_address` may be NULL; valid until the next loop turn. */
uint64_t agent_raft_leader(const struct agent_raft *raft, const char **ret_address);
/* For those who look after leadership and voters. */
struct raft_node *agent_raft_node(const struct agent_raft *raft);
/* Another host's raft has connected, from a valid address. Takes the stream. */
void agent_raft_accept(struct agent_raft *raft, const struct peer_opened *opened);

#endif
