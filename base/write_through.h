/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes to a block device that are durable when they return, on both replicas if it is a replicated disk.
 *
 * A flush cannot give that: DRBD 8.4 completes it before the peer has flushed, and never completes it if the peer is
 * lost meanwhile. DRBD does pass FUA to the peer's disk. Linux sends FUA without a flush only for asynchronous direct
 * writes (blkdev_write_iter()), so these use Linux AIO. A regular file gets plain writes and a flush.
 */
#ifndef DROVER_BASE_WRITE_THROUGH_H
#define DROVER_BASE_WRITE_THROUGH_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct iovec;

#define WRITE_THROUGH_CONTEXTS    64u /* more threads may write at once, but slowly */
#define WRITE_THROUGH_EXTENTS_MAX 256u

struct write_through_extent {
    const void *data;
    size_t size;
    uint64_t offset;
    int64_t result; /* the byte count, or -errno */
};

/* Any thread may use it. The fields are private. */
struct write_through {
    int fd;
    uint32_t sector_bytes;                     /* 0: a regular file */
    pthread_mutex_t partial_lock;              /* held by a write to a part of a sector */
    atomic_ulong idle[WRITE_THROUGH_CONTEXTS]; /* AIO contexts, or 0 */
};

/*
 * Borrows `fd`, which is open for reading and writing, and switches a block device to direct I/O.
 * -EPERM: base/replica/replicated_device.h refuses the device.
 */
int write_through_init(struct write_through *writer, int fd);
/* The same without system calls, for a block device with direct I/O, or a regular file (`sector_bytes` 0). */
void write_through_init_known(struct write_through *writer, int fd, uint32_t sector_bytes);
/* Takes some milliseconds if a block device was written. Accepts a struct that is all zero. */
void write_through_done(struct write_through *writer);

/* As pwritev() with direct I/O, but returns the byte count or -errno. */
int64_t write_through_vectors(struct write_through *writer, const struct iovec *vectors, int count, uint64_t offset);
/*
 * Has up to WRITE_THROUGH_EXTENTS_MAX aligned, non-overlapping extents in flight together, so that they share the drive's
 * flushes. Sets every `result`, and returns the first error; a short write counts as -ENOSPC. Allocates no memory.
 */
int write_through_many(struct write_through *writer, struct write_through_extent *extents, size_t count);
/* Any alignment. Two threads must not write to the same bytes at once. */
int write_through_write(struct write_through *writer, const void *data, size_t size, uint64_t offset);
/*
 * The same, but skips each 64 KiB of the device that would get only zeros, so that a thin volume stays thin. The rest is
 * in flight together if `data` is aligned.
 */
int write_through_sparse(struct write_through *writer, const void *data, size_t size, uint64_t offset);
/* Makes a range read as zeros. Writes only each 64 KiB that has other data, so that a thin volume does not grow. */
int write_through_clear(struct write_through *writer, size_t size, uint64_t offset);
/* The same, and frees the space of the range where that is possible. */
int write_through_discard(struct write_through *writer, size_t size, uint64_t offset);
/* Any alignment. -ENODATA: the file ends earlier, and `data` has what there was. */
int write_through_read(const struct write_through *writer, void *data, size_t size, uint64_t offset);
/* Makes all completed writes durable, which those to a block device already are. */
int write_through_sync(const struct write_through *writer);
bool write_through_is_device(const struct write_through *writer);

#endif
