/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the changed blocks of a batch as StandbyPiece messages: straight from its buffer, or compressed by several threads. */
#ifndef DROVER_STANDBY_TRANSFER_PIECE_SENDER_H
#define DROVER_STANDBY_TRANSFER_PIECE_SENDER_H

#include <stdint.h>

struct channel;
struct compression;
struct piece_sender;
struct scan_ranges;

enum piece_block {
    PIECE_BLOCK_UNCHANGED,
    PIECE_BLOCK_ZEROS,
    PIECE_BLOCK_DATA,
};

struct piece_batch {
    const struct scan_ranges *ranges;
    uint8_t *data;         /* of the ranges, back to back */
    const uint8_t *blocks; /* an enum piece_block for each block of `data` */
};

/* Borrows both. `compression` NULL: the target understands only compressed pieces. -ENOMEM */
int piece_sender_create(struct channel *channel, struct compression *compression, struct piece_sender **ret_sender);
void piece_sender_free(struct piece_sender *sender); /* NULL is fine */
/* DROVER_ECLOSED or -ENOMEM. */
int piece_sender_send(struct piece_sender *sender, const struct piece_batch *batch);

#endif
