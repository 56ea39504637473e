/* SPDX-License-Identifier: Apache-2.0 */
/* The messages that forward network frames, from protocol version 3 on. Conventions as in wire.h. */
#ifndef DROVER_MIGRATION_WIRE_WIRE_FORWARD_H
#define DROVER_MIGRATION_WIRE_WIRE_FORWARD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buffer;
struct migration_frame;

enum wire_forward_stage {
    WIRE_FORWARD_BACKLOG,   /* more frames of the pause follow */
    WIRE_FORWARD_CAUGHT_UP, /* the source's queues have been empty */
    WIRE_FORWARD_LAST,
};

struct wire_forward {
    enum wire_forward_stage stage;
    uint32_t dropped;     /* by the source, since its previous message */
    const uint8_t *batch; /* as wire_forward_add() makes it */
    size_t batch_size;
};

struct wire_forwarded {
    uint64_t forwarded;
    uint64_t dropped; /* by both sides */
};

/* Leaves the batch unchanged on an error. */
int wire_forward_add(struct buffer *batch, const struct migration_frame *frame);
int wire_forward_encode(struct buffer *out, const struct wire_forward *forward);
/* Checks the whole batch, which stays inside the payload. */
int wire_forward_decode(const uint8_t *payload, size_t size, struct wire_forward *ret_forward);
/* Removes the first frame from the batch. False: there is none. */
bool wire_forward_next(struct wire_forward *forward, struct migration_frame *ret_frame);

int wire_forwarded_encode(struct buffer *out, const struct wire_forwarded *counts);
int wire_forwarded_decode(const uint8_t *payload, size_t size, struct wire_forwarded *ret_counts);

#endif
