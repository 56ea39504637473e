/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads scattered blocks concurrently, so that the drives can merge and reorder the requests. The page cache cannot do that
 * for a pool's metadata, because the kernel writes past it. This is only a cache: the caller reads what it lacks. Blocking.
 */
#ifndef DROVER_STORAGE_LVM_READ_AHEAD_H
#define DROVER_STORAGE_LVM_READ_AHEAD_H

#include <stddef.h>
#include <stdint.h>

#define READ_AHEAD_BLOCK_BYTES 4096u
#define READ_AHEAD_BLOCKS      256u /* in one batch */

struct read_ahead;

/* Borrows `fd`. Returns NULL without memory or asynchronous I/O. */
struct read_ahead *read_ahead_create(int fd, size_t batch_count);
/* Takes milliseconds, because the kernel waits for an RCU grace period. */
void read_ahead_free(struct read_ahead *ahead);
/* Replaces a batch by the blocks with these numbers, which it sorts. */
void read_ahead_fill(struct read_ahead *ahead, size_t batch_index, uint64_t *numbers, size_t count);
/* NULL: the block is not in that batch, or could not be read. */
const uint8_t *read_ahead_find(const struct read_ahead *ahead, size_t batch_index, uint64_t number);

#endif
