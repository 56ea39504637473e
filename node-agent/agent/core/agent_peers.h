/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Messages to and from the agents of the other hosts, and who of them is reached. A
 * message to this host itself comes back in the next turn, as if it had been received.
 */
#ifndef DROVER_NODE_AGENT_AGENT_CORE_AGENT_PEERS_H
#define DROVER_NODE_AGENT_AGENT_CORE_AGENT_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/peer.pb-c.h"

struct address_book;
struct agent_peers;
struct agent_raft;
struct error;
struct member_context;
struct peer_opened;

struct agent_peers_ops {
    void (*received)(void *owner, uint64_t host_id, const Drover__PeerMessage *message);
    /* A host's connection is gone. unsent: nothing of what waited for it was sent. */
    void (*lost)(void *owner, uint64_t host_id, bool unsent);
    /* Connections of other kinds; who gets them owns the stream. */
    void (*join_opened)(void *owner, const struct peer_opened *opened);
    void (*move_opened)(void *owner, const struct peer_opened *opened);
};

/* `raft` gets the connections of the others' rafts. */
int agent_peers_create(const struct member_context *context, struct agent_raft *raft,
                       const struct agent_peers_ops *ops, void *owner,
                       struct agent_peers **ret_peers);
/* Listens: from here on others may reach this host. */
int agent_peers_start(struct agent_peers *peers, struct error *err);
/* `closed` once, perhaps from inside the call. */
void agent_peers_close(struct agent_peers *peers, void (*closed)(void *owner),
                       void *owner);
void agent_peers_free(struct agent_peers *peers);

/* 0, or why it could not be sent. */
int agent_peers_send(struct agent_peers *peers, uint64_t host_id,
                     const Drover__PeerMessage *message);
/* As in peers.h. */
void agent_peers_touch(struct agent_peers *peers, uint64_t host_id);
/* As peers_listen_also(). */
int agent_peers_listen_also(struct agent_peers *peers, const char *address);
bool agent_peers_connected(const struct agent_peers *peers, uint64_t host_id);
/* It was reached, or could not be. */
bool agent_peers_tried(const struct agent_peers *peers, uint64_t host_id);
/* Whether a host with this key is a member (agent_membership.h); NULL: whether it may be. */
bool agent_peers_admits(struct agent_peers *peers, uint64_t host_id, const uint8_t *key_sha256);
void agent_peers_drop(struct agent_peers *peers, uint64_t host_id);
/* A line about somebody who was turned away. Anybody can cause it: a few are written in each stretch of time, then only how
 * many more there were. */
void agent_peers_refused(struct agent_peers *peers, const char *text);

/* Where to try a host's agent now (peers/address_book.h); NULL: not known. */
const char *agent_peers_address(const struct agent_peers *peers, uint64_t host_id);
const struct address_book *agent_peers_book(const struct agent_peers *peers);
/* Why this host does not reach another one; NULL: it does, or does not try. */
const struct address_book_host *agent_peers_silent(const struct agent_peers *peers, uint64_t host_id);
/* An operator says where it is. */
int agent_peers_place(struct agent_peers *peers, uint64_t host_id, const char *address, struct error *err);
/* What another host says for a while: it can't reach this one. False: none does. */
struct agent_peers_unheard {
    const char *address, *why;
    bool refused; /* the connection */
    uint64_t lasts_ms;
};
bool agent_peers_unheard(const struct agent_peers *peers, struct agent_peers_unheard *ret_unheard);
/* What raft's connections found there. */
void agent_peers_reached(struct agent_peers *peers, uint64_t host_id, const char *place);
void agent_peers_unreached(struct agent_peers *peers, uint64_t host_id, const char *address, int error,
                           const char *text);

#endif
