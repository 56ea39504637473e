/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the network frames that the source forwards to the guest's NICs. Engine's thread. */
#ifndef DROVER_MIGRATION_FORWARD_FORWARD_TARGET_H
#define DROVER_MIGRATION_FORWARD_FORWARD_TARGET_H

#include <stdbool.h>
#include <stdint.h>

#include "migration/wire/wire_forward.h"

struct migration_network;
struct status_board;
struct stream_in;
struct stream_out;
struct wire_go;

struct forward_target {
    /* private */
    struct status_board *board;        /* NULL: the protocol version has no forwarding */
    struct migration_network *network; /* NULL: no NIC expects frames */
    bool is_ongoing;
    uint64_t bytes_left;
    struct wire_forwarded counts;
};

/* The source has protocol version 3. Borrows both; `network` may be NULL. */
void forward_target_prepare(struct forward_target *forward, struct migration_network *network,
                            struct status_board *board);
/* GO is obeyed, and the guest is about to start. */
void forward_target_start(struct forward_target *forward, const struct wire_go *go);
/* Handles FORWARD, and appends the reply to the last one. A malformed message only ends the forwarding. */
void forward_target_take(struct forward_target *forward, const uint8_t *payload, size_t size, struct buffer *reply);
/* The link has no other use any more: receives to the end, for `wait_ms` at most. */
void forward_target_finish(struct forward_target *forward, struct stream_in *in, struct stream_out *out,
                           uint32_t wait_ms);
/* The link is lost, or no longer needed. */
void forward_target_stop(struct forward_target *forward);

#endif
