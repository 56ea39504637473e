/* SPDX-License-Identifier: Apache-2.0 */
/* Receives the pieces of a batch and writes them in order. Receiving, decompressing and writing overlap. */
#ifndef DROVER_STANDBY_TRANSFER_PIECE_RECEIVER_H
#define DROVER_STANDBY_TRANSFER_PIECE_RECEIVER_H

#include "standby/extents.h"

struct channel;
struct error;
struct scan_ranges;

#define PIECE_RECEIVER_THREADS      4u
#define PIECE_RECEIVER_BUFFER_BYTES ((size_t)PIECE_RECEIVER_THREADS * (EXTENTS_BLOCK + EXTENTS_BYTES))

struct piece_receiver {
    struct channel *channel;
    const struct extents_disk *disk;
    int direct_fd;   /* as in extents_write_direct() */
    uint8_t *buffer; /* of scan_buffer_create() */
};

/*
 * Writes nothing before the first range or behind the last. DROVER_ECLOSED; DROVER_EMALFORMED; -errno of a write; or
 * DROVER_EPEER, the only one for which `err` is valid.
 */
int piece_receiver_run(const struct piece_receiver *receiver, const struct scan_ranges *ranges, struct error *err);

#endif
