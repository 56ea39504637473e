/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of the agents' connections, for peers*.c only. */
#ifndef DROVER_NODE_AGENT_PEERS_PRIVATE_H
#define DROVER_NODE_AGENT_PEERS_PRIVATE_H

#include "base/buffer.h"
#include "base/id.h"
#include "base/limits.h"
#include "node-agent/peers/peers.h"
#include "node-agent/peers/peers_slots.h"

#define PEERS_HOSTS_MAX (4u * LIMIT_HOSTS) /* removed ones are forgotten when room is needed */

/* One connection, from dial or accept until its stream is closed. */
struct link {
    struct link *next;
    struct peers *peers;
    struct peer_channel *channel; /* while opening */
    struct tls_stream *stream;    /* once open */
    uint64_t host_id;             /* 0: accepted, not known yet */
    bool dialled;
    char address[LIMIT_ADDRESS_SIZE]; /* dialled: where */
    struct peers_slot place; /* accepted: where it came from */
    bool leaves;              /* it made room for another */
    bool migration_only;      /* accepted at an address that serves nothing else */
    char incarnation[ID_TEXT_SIZE];
    struct buffer in;
};

/* What is remembered of a host beyond its connections. */
struct peer {
    uint64_t host_id; /* 0: unused */
    uint64_t redial_at_ms;
    uint32_t redial_ms;
    struct buffer queue; /* waits for the connection that is being made */
    struct peers_slot seen; /* where its last connection came from, or went to */
    char boot_id[ID_TEXT_SIZE]; /* of its machine, as of its last connection */
    uint64_t heard_ms;          /* when that one opened, or ended */
};

/* The port at which others knock. */
struct peers_door {
    int fd, spare_fd; /* the spare one is given up for a moment when there is no other left */
    uv_poll_t poll;
    bool closed;
};

/* A further port, for migrations only. */
struct peers_extra {
    struct peers_extra *next;
    struct peers *peers;
    char address[LIMIT_ADDRESS_SIZE];
    int fd; /* -1: it is closing */
    uv_poll_t poll;
};

struct peers {
    struct peers_config config;
    struct peers_door door;
    struct peers_extra *extras;
    struct link *links;
    struct peer hosts[PEERS_HOSTS_MAX];
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

/* What is kept of a host; NULL when there are too many. */
struct peer *peers_host_find(struct peers *peers, uint64_t host_id);
/* The open connection to send on; NULL: none. */
struct link *peers_link_find(const struct peers *peers, uint64_t host_id);
bool peers_dialling(const struct peers *peers, uint64_t host_id);
/* host_id 0: accepted. */
struct link *peers_link_create(struct peers *peers, uint64_t host_id);
void peers_link_free(struct link *link);
/* Two machines say that they are this host: a copy of its disk runs beside it. Whoever was here first stays. */
bool peers_host_is_elsewhere(struct peers *peers, const struct peer_opened *opened);
/* Its hello is checked: from now on it carries messages. */
void peers_link_open(struct link *link, const struct peer_opened *opened);
void peers_finish_close(struct peers *peers);
struct peer_channel_config peers_channel_config(struct peers *peers, struct link *link);

int peers_listener_open(struct peers *peers, struct error *err);
void peers_listener_close(struct peers *peers);
/* A member's connection stands: others of the same address are likely to be its. */
void peers_listener_learn(struct peers *peers, const struct peer_opened *opened);

#endif
