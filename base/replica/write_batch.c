/* SPDX-License-Identifier: Apache-2.0 */
#include "base/replica/write_batch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/replica/replicated_device.h"

#define BLOCK_BYTES ((size_t)REPLICATED_BLOCK_BYTES)
#define CHUNK_BYTES 65536u /* the least that a thin pool allocates */

/* Extents with partial blocks are written one by one, because two of them may share a block. */
static void write_out(struct write_batch *batch)
{
    size_t aligned = 0;

    for (size_t i = 0; batch->error == 0 && i < batch->count; i++) {
        const struct write_through_extent extent = batch->extents[i];

        if ((extent.size | extent.offset) % BLOCK_BYTES == 0) {
            batch->extents[aligned++] = extent;
        } else {
            batch->error = write_through_write(batch->writer, extent.data, extent.size, extent.offset);
        }
    }
    batch->error = batch->error != 0 ? batch->error : write_through_many(batch->writer, batch->extents, aligned);
    batch->count = batch->used_bytes = 0;
}

static bool overlaps(const struct write_batch *batch, size_t size, uint64_t offset)
{
    for (size_t i = 0; i < batch->count; i++) {
        if (offset < batch->extents[i].offset + batch->extents[i].size && batch->extents[i].offset < offset + size) {
            return true;
        }
    }
    return false;
}

/* Returns an extent that ends at `offset` and can grow. */
static struct write_through_extent *extent_at(struct write_batch *batch, uint64_t offset)
{
    struct write_through_extent *last = batch->count > 0 ? &batch->extents[batch->count - 1] : NULL;

    if (last != NULL && last->offset + last->size == offset && batch->used_bytes < WRITE_BATCH_BYTES) {
        return last;
    }
    batch->used_bytes = (batch->used_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    if (batch->used_bytes == WRITE_BATCH_BYTES || batch->count == WRITE_THROUGH_EXTENTS_MAX) {
        write_out(batch);
    }
    batch->extents[batch->count] =
        (struct write_through_extent){.data = batch->data + batch->used_bytes, .offset = offset};
    return &batch->extents[batch->count++];
}

int write_batch_add(struct write_batch *batch, const void *data, size_t size, uint64_t offset)
{
    if (batch->data == NULL && (batch->data = aligned_alloc(BLOCK_BYTES, WRITE_BATCH_BYTES)) == NULL) {
        batch->error = -ENOMEM;
        return batch->error;
    }
    if (overlaps(batch, size, offset)) {
        write_out(batch);
    }
    for (size_t done = 0; batch->error == 0 && done < size;) {
        struct write_through_extent *extent = extent_at(batch, offset + done);
        size_t room = WRITE_BATCH_BYTES - batch->used_bytes, piece = size - done < room ? size - done : room;

        memcpy(batch->data + batch->used_bytes, (const uint8_t *)data + done, piece);
        extent->size += piece;
        batch->used_bytes += piece;
        done += piece;
    }
    return batch->error;
}

int write_batch_add_sparse(struct write_batch *batch, const void *data, size_t size, uint64_t offset)
{
    const uint8_t *bytes = data;
    int error = batch->error;

    for (size_t at = 0, piece; error == 0 && at < size; at += piece) {
        piece = CHUNK_BYTES - (size_t)((offset + at) % CHUNK_BYTES);
        piece = piece < size - at ? piece : size - at;
        error = file_is_zero(bytes + at, piece) ? 0 : write_batch_add(batch, bytes + at, piece, offset + at);
    }
    return error;
}

int write_batch_sync(struct write_batch *batch)
{
    write_out(batch);
    batch->error = batch->error != 0 ? batch->error : write_through_sync(batch->writer);
    return batch->error;
}

void write_batch_done(struct write_batch *batch)
{
    free(TAKE(batch->data));
}
