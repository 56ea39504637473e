/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes sockets for VMMs of connections that stand. The receiver gets the traffic secrets, and encrypts by itself.
 * If it cannot, the kernel goes on with the TLS, or else a thread here (move_relay.h); which of them is found out in
 * the background. For moves.c; loop thread only.
 */
#ifndef DROVER_NODE_AGENT_MIGRATION_MOVE_SOCKETS_H
#define DROVER_NODE_AGENT_MIGRATION_MOVE_SOCKETS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/tls/tls_traffic.h"
#include "proto/peer.pb-c.h"

struct move_sockets;
struct tls_stream;

#define MOVE_SOCKETS_RELAYS_MAX 128 /* threads */

/* Which failures of the handshake moves_dial() answers with a new connection. */
enum move_redial {
    MOVE_REDIAL_NEVER,
    MOVE_REDIAL_IF_RESET, /* an overloaded host closes handshakes that take too long */
    MOVE_REDIAL_IF_RESET_OR_LATE,
};

/* What the other side is told first: MoveOpen. */
struct move_wish {
    uint64_t vm_id;
    uint64_t epoch; /* of the VMM that waits at the target */
    unsigned stream;
    uint64_t replica_move; /* no migration: the index of a replica move, whose revision is in `epoch`; 0: none */
    uint64_t repair_disk_id; /* no migration: blocks of this disk are wanted, or of its snapshot `epoch`; 0: none */
    char usb[32]; /* no move: the guest wants the device at this USB port of the target's; "": a move */
    Drover__MoveEncryption encryption; /* at the source; moves_dial() fills it in */
    char network_ip[INET6_ADDRSTRLEN]; /* of the target, as the source has chosen it; "": on the cluster network */
    bool takes_secrets; /* not sent: the process that gets this end can encrypt by itself (base/tls/tls_socket.h) */
    enum move_redial redial; /* not sent */
};

/* One that stands. */
struct move_socket {
    int fd;            /* the receiver's */
    Drover__MoveEncryption encryption;
    const char *cipher;
    struct tls_traffic traffic; /* if it has secrets, the receiver must encrypt; wiped after the callback */
};

struct move_sockets_config {
    uv_loop_t *loop;
    uint32_t ack_ms; /* as in moves_config */
    bool relay_only;
    /* Worth a line. */
    void (*note)(void *owner, const struct move_wish *wish, const char *text);
    void *owner;
};

int move_sockets_create(const struct move_sockets_config *config,
                        struct move_sockets **ret_sockets);
/* False: it is not known yet whether the kernel can encrypt. */
bool move_sockets_probed(const struct move_sockets *sockets, bool *ret_by_kernel);
/* What the next one would be. */
bool move_sockets_by_kernel(const struct move_sockets *sockets);
/* Who will encrypt this connection; it is made ready for that. So what is told of it
 * is true, though a module may have gone since the kernel was tried. */
Drover__MoveEncryption move_sockets_prepare(const struct move_sockets *sockets, const struct tls_stream *stream,
                                            const struct move_wish *wish);
/* Takes the stream in any case; its owner must not mind any more. `encryption`: as prepared; if the kernel refuses all
 * the same, a relay has it. */
int move_sockets_make(struct move_sockets *sockets, struct tls_stream *stream,
                      const struct move_wish *wish, Drover__MoveEncryption encryption,
                      struct move_socket *ret_socket);
/* Cuts all relays. */
void move_sockets_close(struct move_sockets *sockets, void (*closed)(void *owner),
                        void *owner);
/* NULL is fine. */
void move_sockets_free(struct move_sockets *sockets);

#endif
