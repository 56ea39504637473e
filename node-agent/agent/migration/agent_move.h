/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encrypted connections for moves of this host's VMs (moves.h): as the source, an order
 * to a VMM waits until they stand and then goes with them; as the target, they are judged
 * and given to the VMM that waits.
 */
#ifndef DROVER_NODE_AGENT_AGENT_MIGRATION_AGENT_MOVE_H
#define DROVER_NODE_AGENT_AGENT_MIGRATION_AGENT_MOVE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/control.pb-c.h"

struct address_book;
struct error;
struct move_dial;
struct move_dial_ops;
struct move_socket;
struct move_wish;
struct agent_host;
struct agent_move;
struct member_context;
struct peer_opened;

/* `host` has the VMMs, `book` where the other hosts are. */
int agent_move_create(const struct member_context *context, struct agent_host *host, const struct address_book *book,
                      struct agent_move **ret_move);
int agent_move_start(struct agent_move *move);
/* What waits is not given any more. `closed` once, perhaps from inside the call. */
void agent_move_close(struct agent_move *move, void (*closed)(void *owner), void *owner);
void agent_move_free(struct agent_move *move);

/* For agent_host_config: true if the order was one to move, and goes to the VMM once its
 * connections stand. If they can't be had it is never given, and agent_host_move_unsent()
 * called. */
bool agent_move_take_order(struct agent_move *move, uint64_t vm_id, uint64_t epoch,
                           const Drover__ControlRequest *request);
/* For connections of guests to USB devices of this host, and of replica moves: as judge and arrived of moves_ops. `ops` NULL: they are refused. */
struct agent_move_service {
    int (*judge)(void *owner, uint64_t host_id, struct move_wish *wish, struct error *err);
    void (*arrived)(void *owner, const struct move_wish *wish, const struct move_socket *socket);
};
void agent_move_serve_usb(struct agent_move *move, const struct agent_move_service *ops, void *owner);
void agent_move_serve_repairs(struct agent_move *move, const struct agent_move_service *ops, void *owner);
void agent_move_serve_replicas(struct agent_move *move, const struct agent_move_service *ops, void *owner);
/* As moves_dial(). */
int agent_move_dial_at(struct agent_move *move, uint64_t host_id, const char *address, const struct move_wish *wish,
                       const struct move_dial_ops *ops, void *owner, struct move_dial **ret_dial, struct error *err);
/* As moves_dial(), to the agent of another host, whose address in the log is `told`. */
int agent_move_dial(struct agent_move *move, uint64_t host_id, const char *told, const struct move_wish *wish, const struct move_dial_ops *ops,
                    void *owner, struct move_dial **ret_dial, struct error *err);
/* Another agent has opened a connection for a move. Takes the stream. */
void agent_move_accept(struct agent_move *move, const struct peer_opened *opened);

#endif
