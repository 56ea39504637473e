/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the writes that fill a disk, and writes them through together. Each round trip commits the thin pools of both
 * hosts, at the cost of several flushes. One thread at a time.
 */
#ifndef DROVER_BASE_REPLICA_WRITE_BATCH_H
#define DROVER_BASE_REPLICA_WRITE_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/write_through.h"

#define WRITE_BATCH_BYTES ((size_t)16 << 20)

/* Starts as `{.writer = borrowed}`. The other fields are private. */
struct write_batch {
    struct write_through *writer;
    uint8_t *data;
    size_t used_bytes, count;
    struct write_through_extent extents[WRITE_THROUGH_EXTENTS_MAX];
    int error;
};

/* Copies `data`, of any size and alignment. The error may be that of an earlier write, and all later calls return it. */
int write_batch_add(struct write_batch *batch, const void *data, size_t size, uint64_t offset);
/* The same, but skips zeros as write_through_sparse() does. */
int write_batch_add_sparse(struct write_batch *batch, const void *data, size_t size, uint64_t offset);
/* Makes all writes durable. */
int write_batch_sync(struct write_batch *batch);
/* Drops the writes that still wait. */
void write_batch_done(struct write_batch *batch);

#endif
