/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/transfer/piece_receiver.h"

#include <zstd.h>

#include "base/err.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/pipeline.h"
#include "standby/transfer/scan.h"
#include "standby/wan_link.h"

struct piece {
    Drover__StandbyPiece *message;
    uint64_t begin;
    uint8_t *data;
    size_t size;
};

struct receiving {
    const struct piece_receiver *receiver;
    uint64_t done, end;
    struct error *err;
    struct piece pieces[PIECE_RECEIVER_THREADS];
};

/* Sets the size of the data that follows the message. */
static bool measure_raw(struct piece *piece)
{
    const Drover__StandbyPiece *message = piece->message;
    uint64_t least = piece->begin, size = 0;
    for (size_t i = 0; i < message->n_raw_extents; i++) {
        const Drover__RawExtent *extent = message->raw_extents[i];
        if (extent->offset < least || extent->offset > message->end || extent->bytes == 0 ||
            extent->bytes > message->end - extent->offset) {
            return false;
        }
        least = extent->offset + extent->bytes;
        size += extent->zeros ? 0 : extent->bytes;
    }
    piece->size = (size_t)size;
    return size <= EXTENTS_BYTES && (message->n_raw_extents == 0 || message->data.len == 0);
}

static int read_piece(void *owner, unsigned thread, bool *ret_last)
{
    struct receiving *receiving = owner;
    struct channel *channel = receiving->receiver->channel;
    struct piece *piece = &receiving->pieces[thread];
    wan_link_free((void *)&piece->message);
    if (channel_read(channel, &drover__standby_piece__descriptor, EXTENTS_PIECE_BYTES, (void *)&piece->message) != 0) {
        return DROVER_ECLOSED;
    }
    if (piece->message->problem[0] != '\0') {
        return error_set(receiving->err, DROVER_EPEER, "the sending host reports: %s", piece->message->problem);
    }
    piece->begin = receiving->done;
    piece->data = receiving->receiver->buffer + (size_t)thread * (EXTENTS_BLOCK + EXTENTS_BYTES) + EXTENTS_BLOCK;
    if (piece->message->end < piece->begin || piece->message->end > receiving->end || !measure_raw(piece)) {
        return DROVER_EMALFORMED;
    }
    receiving->done = piece->message->end;
    *ret_last = receiving->done == receiving->end;
    return channel_read_bytes(channel, piece->data, piece->size);
}

static int decompress_piece(void *owner, unsigned thread)
{
    struct piece *piece = &((struct receiving *)owner)->pieces[thread];
    const ProtobufCBinaryData *packed = &piece->message->data;
    if (packed->len == 0) {
        return 0;
    }
    piece->data -= EXTENTS_HEAD_BYTES; /* aligns the first extent, often the only one, for direct I/O */
    piece->size = ZSTD_decompress(piece->data, EXTENTS_BYTES, packed->data, packed->len);
    return ZSTD_isError(piece->size) ? DROVER_EMALFORMED : 0;
}

static int write_piece(void *owner, unsigned thread)
{
    const struct receiving *receiving = owner;
    const struct piece_receiver *receiver = receiving->receiver;
    const struct piece *piece = &receiving->pieces[thread];
    if (piece->message->data.len > 0) {
        return extents_write_direct(piece->data, piece->size, receiver->disk, receiver->direct_fd, piece->begin,
                                    piece->message->end, &(uint64_t){0});
    }
    int rv = 0;
    for (size_t i = 0, at = 0; rv == 0 && i < piece->message->n_raw_extents; i++) {
        const Drover__RawExtent *extent = piece->message->raw_extents[i];
        if (extent->zeros) {
            rv = extents_zero(receiver->disk, extent->offset, extent->bytes);
        } else {
            rv =
                extents_write_one(receiver->disk, receiver->direct_fd, extent->offset, piece->data + at, extent->bytes);
            at += extent->bytes;
        }
    }
    return rv;
}

int piece_receiver_run(const struct piece_receiver *receiver, const struct scan_ranges *ranges, struct error *err)
{
    static const struct pipeline_ops ops = {.input = read_piece, .work = decompress_piece, .output = write_piece};
    struct receiving receiving = {
        .receiver = receiver, .done = ranges->bounds[0], .end = ranges->bounds[ranges->count - 1], .err = err};
    int rv =
        pipeline_run(&ops, &receiving, pipeline_threads(ranges->bytes > EXTENTS_BYTES ? PIECE_RECEIVER_THREADS : 1));
    for (unsigned i = 0; i < PIECE_RECEIVER_THREADS; i++) {
        wan_link_free((void *)&receiving.pieces[i].message);
    }
    return rv;
}
