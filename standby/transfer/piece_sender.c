/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/transfer/piece_sender.h"

#include <errno.h>
#include <stdlib.h>
#include <zstd.h>

#include "base/check.h"
#include "proto/standby.pb-c.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/compression.h"
#include "standby/transfer/pipeline.h"
#include "standby/transfer/scan.h"

#define LEVEL        (-3) /* of zstd: the link is a LAN */
#define EXTENTS_MAX  512u
#define PACKED_BYTES (EXTENTS_BYTES / 2) /* of data in a compressed piece, whose limit includes the extents' headers */
#define ALIGN_BYTES  PACKED_BYTES /* pieces of a long range end at its multiples, and so between a pool's chunks */
#define SAVING_PARTS 16u          /* a saving below one such part is not worth decompressing */

struct packer {
    ZSTD_CCtx *context;
    struct extents input;
    uint8_t output[ZSTD_COMPRESSBOUND(EXTENTS_BYTES)];
};

struct piece {
    Drover__StandbyPiece message;
    Drover__RawExtent extents[EXTENTS_MAX], *list[EXTENTS_MAX];
    struct iovec parts[EXTENTS_MAX]; /* the data of those extents that have any */
    size_t part_count;
    bool compresses;
    struct packer *packer; /* NULL until it is needed */
};

struct piece_sender {
    struct channel *channel;
    struct compression *compression;
    const struct piece_batch *batch;
    size_t bound, block; /* the indexes of the next block's range, and of that block */
    uint64_t offset;     /* of that block */
    struct piece pieces[PIPELINE_THREADS_MAX];
};

int piece_sender_create(struct channel *channel, struct compression *compression, struct piece_sender **ret_sender)
{
    struct piece_sender *sender = calloc(1, sizeof(*sender));
    if (sender == NULL) {
        return -ENOMEM;
    }
    sender->channel = channel;
    sender->compression = compression;
    *ret_sender = sender;
    return 0;
}

void piece_sender_free(struct piece_sender *sender)
{
    for (unsigned i = 0; sender != NULL && i < PIPELINE_THREADS_MAX; i++) {
        if (sender->pieces[i].packer != NULL) {
            ZSTD_freeCCtx(sender->pieces[i].packer->context);
            free(sender->pieces[i].packer);
        }
    }
    free(sender);
}

static void add_block(const struct piece_sender *sender, struct piece *piece, bool zeros)
{
    size_t count = piece->message.n_raw_extents;
    Drover__RawExtent *last = count > 0 ? &piece->extents[count - 1] : NULL;
    if (last == NULL || last->offset + last->bytes != sender->offset || last->zeros != zeros) {
        last = piece->list[piece->message.n_raw_extents++] = &piece->extents[count];
        drover__raw_extent__init(last);
        last->offset = sender->offset;
        last->zeros = zeros;
        if (!zeros) {
            piece->parts[piece->part_count++] = (struct iovec){sender->batch->data + sender->block * EXTENTS_BLOCK, 0};
        }
    }
    last->bytes += EXTENTS_BLOCK;
    if (!zeros) {
        piece->parts[piece->part_count - 1].iov_len += EXTENTS_BLOCK;
    }
}

static int cut_piece(void *owner, unsigned thread, bool *ret_last)
{
    struct piece_sender *sender = owner;
    const struct scan_ranges *ranges = sender->batch->ranges;
    struct piece *piece = &sender->pieces[thread];
    drover__standby_piece__init(&piece->message);
    piece->message.raw_extents = piece->list;
    piece->part_count = 0;
    piece->compresses = sender->compression == NULL || compression_next(sender->compression);
    size_t left = piece->compresses ? PACKED_BYTES : EXTENTS_BYTES;
    while (left > 0 && piece->message.n_raw_extents < EXTENTS_MAX && sender->bound < ranges->count) {
        const uint64_t *range = &ranges->bounds[sender->bound];
        uint8_t block = sender->batch->blocks[sender->block];
        sender->offset = sender->offset > range[0] ? sender->offset : range[0];
        if (left < ALIGN_BYTES && sender->offset % ALIGN_BYTES == 0 && range[1] - sender->offset > left) {
            break;
        }
        if (block != PIECE_BLOCK_UNCHANGED) {
            add_block(sender, piece, block == PIECE_BLOCK_ZEROS);
        }
        left -= block == PIECE_BLOCK_DATA ? EXTENTS_BLOCK : 0;
        sender->block++;
        sender->offset += EXTENTS_BLOCK;
        sender->bound += sender->offset == range[1] ? 2 : 0;
    }
    piece->message.end = sender->offset;
    *ret_last = sender->bound == ranges->count;
    return 0;
}

static struct packer *packer_of(struct piece *piece)
{
    if (piece->packer == NULL) {
        piece->packer = malloc(sizeof(*piece->packer));
        if (piece->packer == NULL) {
            return NULL;
        }
        piece->packer->context = ZSTD_createCCtx();
    }
    return piece->packer->context != NULL ? piece->packer : NULL;
}

static int compress_piece(void *owner, unsigned thread)
{
    struct piece_sender *sender = owner;
    struct piece *piece = &sender->pieces[thread];
    if (!piece->compresses || piece->message.n_raw_extents == 0) {
        return 0;
    }
    struct packer *packer = packer_of(piece);
    if (packer == NULL) {
        return -ENOMEM;
    }
    struct extents *input = &packer->input;
    input->size = 0;
    for (size_t i = 0, part = 0; i < piece->message.n_raw_extents; i++) {
        const Drover__RawExtent *extent = &piece->extents[i];
        const uint8_t *data = extent->zeros ? NULL : piece->parts[part++].iov_base;
        CHECK(extents_add(input, extent->offset, data, extent->bytes));
    }
    size_t size =
        ZSTD_compressCCtx(packer->context, packer->output, sizeof(packer->output), input->data, input->size, LEVEL);
    if (ZSTD_isError(size)) {
        return -ENOMEM;
    }
    if (sender->compression == NULL || size < input->size - input->size / SAVING_PARTS) {
        piece->message.data = (ProtobufCBinaryData){size, packer->output};
        piece->message.n_raw_extents = piece->part_count = 0;
    }
    return 0;
}

static int send_piece(void *owner, unsigned thread)
{
    struct piece_sender *sender = owner;
    struct piece *piece = &sender->pieces[thread];
    int rv = channel_send(sender->channel, &piece->message);
    return rv != 0 ? rv : channel_send_bytes(sender->channel, piece->parts, piece->part_count);
}

int piece_sender_send(struct piece_sender *sender, const struct piece_batch *batch)
{
    static const struct pipeline_ops ops = {.input = cut_piece, .work = compress_piece, .output = send_piece};
    bool compresses = sender->compression == NULL || sender->compression->share > 0;
    sender->batch = batch;
    sender->bound = sender->block = sender->offset = 0;
    return pipeline_run(&ops, sender,
                        pipeline_threads(compresses ? (unsigned)(batch->ranges->bytes / PACKED_BYTES) : 1));
}
