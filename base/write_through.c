/* SPDX-License-Identifier: Apache-2.0 */
#include "base/write_through.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/replica/replicated_device.h"

#define MEMORY_ALIGN 4096u
#define CHUNK_BYTES  65536u /* the least that a thin pool allocates */

#define CALL_EXTENTS   64u /* for each system call, which bounds the stack */
#define ROUND_CONTEXTS 8u

/* The whole sectors around a range, and aligned memory for them. */
struct span {
    uint64_t offset;
    size_t size, head_bytes;
    uint8_t *data;
};

void write_through_init_known(struct write_through *writer, int fd, uint32_t sector_bytes)
{
    *writer = (struct write_through){.fd = fd, .sector_bytes = sector_bytes, .partial_lock = PTHREAD_MUTEX_INITIALIZER};
}

int write_through_init(struct write_through *writer, int fd)
{
    struct stat status;
    int sector_bytes = 0;

    if (fstat(fd, &status) < 0 ||
        (S_ISBLK(status.st_mode) && (ioctl(fd, BLKSSZGET, &sector_bytes) < 0 || fcntl(fd, F_SETFL, O_DIRECT) < 0))) {
        return -errno;
    }
    int replicated = S_ISBLK(status.st_mode)
                         ? replicated_device_admit("/sys", status.st_rdev, REPLICATED_ACCESS_SERVICE, "", NULL)
                         : 0;

    if (replicated < 0) {
        return replicated;
    }
    write_through_init_known(writer, fd, replicated > 0 ? REPLICATED_BLOCK_BYTES : (uint32_t)sector_bytes);
    return 0;
}

void write_through_done(struct write_through *writer)
{
    for (unsigned i = 0; i < WRITE_THROUGH_CONTEXTS; i++) {
        aio_context_t context = atomic_exchange(&writer->idle[i], 0);

        if (context != 0) {
            (void)syscall(SYS_io_destroy, context); /* nothing is in flight */
        }
    }
}

bool write_through_is_device(const struct write_through *writer)
{
    return writer->sector_bytes != 0;
}

/* Each write has a context to itself, so that it gets its own completion. */
static int context_take(struct write_through *writer, aio_context_t *ret_context)
{
    aio_context_t context = 0;

    for (unsigned i = 0; context == 0 && i < WRITE_THROUGH_CONTEXTS; i++) {
        context = atomic_exchange(&writer->idle[i], 0);
    }
    if (context == 0 && syscall(SYS_io_setup, 1L, &context) < 0) {
        return -errno;
    }
    *ret_context = context;
    return 0;
}

static void context_put(struct write_through *writer, aio_context_t context)
{
    for (unsigned i = 0; context != 0 && i < WRITE_THROUGH_CONTEXTS; i++) {
        context = atomic_exchange(&writer->idle[i], context);
    }
    if (context != 0) {
        (void)syscall(SYS_io_destroy, context); /* nothing is in flight */
    }
}

int64_t write_through_vectors(struct write_through *writer, const struct iovec *vectors, int count, uint64_t offset)
{
    struct iocb request = {.aio_lio_opcode = IOCB_CMD_PWRITEV,
                           .aio_rw_flags = RWF_DSYNC,
                           .aio_fildes = (uint32_t)writer->fd,
                           .aio_buf = (uintptr_t)vectors,
                           .aio_nbytes = (uint64_t)count,
                           .aio_offset = (int64_t)offset};
    struct iocb *requests[] = {&request};
    struct io_event event = {0};
    aio_context_t context = 0;
    int error = context_take(writer, &context);

    if (error != 0) {
        return error;
    }
    if (syscall(SYS_io_submit, context, 1L, requests) < 0) {
        event.res = -errno;
    } else {
        /* The kernel reads the caller's memory until the write ends, so a signal must not end the wait. */
        for (long ended = 0; ended != 1;) {
            ended = syscall(SYS_io_getevents, context, 1L, 1L, &event, NULL);
            CHECK(ended >= 0 || errno == EINTR);
        }
    }
    context_put(writer, context);
    return event.res;
}

static int write_all(struct write_through *writer, const uint8_t *data, size_t size, uint64_t offset)
{
    for (size_t done = 0; done < size;) {
        const struct iovec rest = {.iov_base = (void *)(uintptr_t)(data + done), .iov_len = size - done};
        int64_t written;

        if (write_through_is_device(writer)) {
            written = write_through_vectors(writer, &rest, 1, offset + done);
        } else {
            written = pwrite(writer->fd, rest.iov_base, rest.iov_len, (off_t)(offset + done));
            written = written < 0 ? -errno : written;
        }
        if (written <= 0 && written != -EINTR) {
            return written < 0 ? (int)written : -ENOSPC;
        }
        done += written > 0 ? (size_t)written : 0;
    }
    return 0;
}

/* Submits the extents from `*next` on, until the context is full. Returns how many are in flight. */
static size_t extents_submit(const struct write_through *writer, aio_context_t context,
                             struct write_through_extent *extents, size_t count, size_t *next)
{
    size_t flying = 0;

    while (*next < count) {
        struct iocb requests[CALL_EXTENTS], *pointers[CALL_EXTENTS];
        size_t offered = count - *next < CALL_EXTENTS ? count - *next : CALL_EXTENTS;

        for (size_t i = 0; i < offered; i++) {
            const struct write_through_extent *extent = &extents[*next + i];

            requests[i] = (struct iocb){.aio_data = *next + i,
                                        .aio_lio_opcode = IOCB_CMD_PWRITE,
                                        .aio_rw_flags = RWF_DSYNC,
                                        .aio_fildes = (uint32_t)writer->fd,
                                        .aio_buf = (uintptr_t)extent->data,
                                        .aio_nbytes = extent->size,
                                        .aio_offset = (int64_t)extent->offset};
            pointers[i] = &requests[i];
        }
        long taken = syscall(SYS_io_submit, context, (long)offered, pointers);

        if (taken > 0) {
            flying += (size_t)taken;
            *next += (size_t)taken;
        } else if (errno == EAGAIN && flying > 0) {
            break;
        } else {
            extents[(*next)++].result = -errno;
        }
    }
    return flying;
}

static void extents_wait(aio_context_t context, struct write_through_extent *extents, size_t flying)
{
    while (flying > 0) {
        struct io_event events[CALL_EXTENTS] = {0};
        long wanted = (long)(flying < CALL_EXTENTS ? flying : CALL_EXTENTS);
        long ended = syscall(SYS_io_getevents, context, wanted, wanted, events, NULL);

        CHECK(ended >= 0 || errno == EINTR);
        for (long i = 0; i < ended; i++, flying--) {
            extents[events[i].data].result = events[i].res;
        }
    }
}

/*
 * Linux charges a context to fs.aio-max-nr with the one event that was requested, but gives it a page of over 100. A few
 * such contexts therefore hold all extents. If the host has no more of them, the rest is left for another round.
 */
static void extents_round(struct write_through *writer, struct write_through_extent *extents, size_t count,
                          size_t *next)
{
    aio_context_t contexts[ROUND_CONTEXTS] = {0};
    size_t flying[ROUND_CONTEXTS], used = 0;
    int error = 0;

    for (; *next < count && used < ROUND_CONTEXTS && (error = context_take(writer, &contexts[used])) == 0; used++) {
        flying[used] = extents_submit(writer, contexts[used], extents, count, next);
    }
    if (used == 0) {
        extents[(*next)++].result = error;
    }
    for (size_t i = 0; i < used; i++) {
        extents_wait(contexts[i], extents, flying[i]);
        context_put(writer, contexts[i]);
    }
}

int write_through_many(struct write_through *writer, struct write_through_extent *extents, size_t count)
{
    CHECK(count <= WRITE_THROUGH_EXTENTS_MAX);
    for (size_t next = 0; next < count;) {
        if (write_through_is_device(writer)) {
            extents_round(writer, extents, count, &next);
        } else {
            struct write_through_extent *extent = &extents[next++];
            int error = write_all(writer, extent->data, extent->size, extent->offset);

            extent->result = error != 0 ? error : (int64_t)extent->size;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (extents[i].result != (int64_t)extents[i].size) {
            return extents[i].result < 0 ? (int)extents[i].result : -ENOSPC;
        }
    }
    return 0;
}

static bool is_aligned(const struct write_through *writer, const void *data, size_t size, uint64_t offset)
{
    return !write_through_is_device(writer) || size == 0 ||
           ((uintptr_t)data | size | offset) % writer->sector_bytes == 0;
}

static size_t round_up(size_t size, size_t unit)
{
    return (size + unit - 1) / unit * unit;
}

static int span_init(struct span *span, const struct write_through *writer, size_t size, uint64_t offset)
{
    span->head_bytes = (size_t)(offset % writer->sector_bytes);
    span->offset = offset - span->head_bytes;
    span->size = round_up(span->head_bytes + size, writer->sector_bytes);
    span->data = aligned_alloc(MEMORY_ALIGN, round_up(span->size, MEMORY_ALIGN));
    return span->data == NULL ? -ENOMEM : 0;
}

static void span_done(struct span *span)
{
    free(span->data);
}

static int write_span(struct write_through *writer, const void *data, size_t size, uint64_t offset)
{
    CLEANUP(span_done) struct span span = {0};
    int error = span_init(&span, writer, size, offset);
    size_t last = span.size - writer->sector_bytes;

    if (error == 0 && span.head_bytes > 0) {
        error = file_read_at(writer->fd, span.data, writer->sector_bytes, span.offset);
    }
    if (error == 0 && span.head_bytes + size < span.size) {
        error = file_read_at(writer->fd, span.data + last, writer->sector_bytes, span.offset + last);
    }
    if (error != 0) {
        return error == -ENODATA ? -ENOSPC : error;
    }
    memcpy(span.data + span.head_bytes, data, size);
    return write_all(writer, span.data, span.size, span.offset);
}

int write_through_write(struct write_through *writer, const void *data, size_t size, uint64_t offset)
{
    if (is_aligned(writer, data, size, offset)) {
        return write_all(writer, data, size, offset);
    }
    if ((size | offset) % writer->sector_bytes == 0) {
        return write_span(writer, data, size, offset);
    }
    CHECK(pthread_mutex_lock(&writer->partial_lock) == 0);
    int error = write_span(writer, data, size, offset);

    CHECK(pthread_mutex_unlock(&writer->partial_lock) == 0);
    return error;
}

/* How much of `size` bytes at `offset` is in their first chunk. */
static size_t chunk_part(size_t size, uint64_t offset)
{
    size_t part = CHUNK_BYTES - (size_t)(offset % CHUNK_BYTES);

    return part < size ? part : size;
}

/* Writes that share no sector, and wait to be in flight together. */
struct runs {
    struct write_through *writer;
    struct write_through_extent extents[WRITE_THROUGH_EXTENTS_MAX];
    size_t count;
};

static int runs_write(struct runs *runs)
{
    size_t count = runs->count;

    runs->count = 0;
    return write_through_many(runs->writer, runs->extents, count);
}

static int runs_add(struct runs *runs, const void *data, size_t size, uint64_t offset)
{
    if (size == 0 || !is_aligned(runs->writer, data, size, offset)) {
        return write_through_write(runs->writer, data, size, offset);
    }
    runs->extents[runs->count++] = (struct write_through_extent){.data = data, .size = size, .offset = offset};
    return runs->count == WRITE_THROUGH_EXTENTS_MAX ? runs_write(runs) : 0;
}

/* Writes the chunks that are not zero. `to_clear` is NULL, or `data` if they are to be zeroed first. */
static int write_used_chunks(struct write_through *writer, const uint8_t *data, uint8_t *to_clear, size_t size,
                             uint64_t offset)
{
    struct runs runs = {.writer = writer};
    size_t first = 0; /* of the run that is not added yet */
    int error = 0;

    for (size_t at = 0; error == 0 && at < size;) {
        size_t piece = chunk_part(size - at, offset + at);

        if (file_is_zero(data + at, piece)) {
            error = runs_add(&runs, data + first, at - first, offset + first);
            first = at + piece;
        } else if (to_clear != NULL) {
            memset(to_clear + at, 0, piece);
        }
        at += piece;
    }
    error = error != 0 ? error : runs_add(&runs, data + first, size - first, offset + first);
    return error != 0 ? error : runs_write(&runs);
}

int write_through_sparse(struct write_through *writer, const void *data, size_t size, uint64_t offset)
{
    return write_used_chunks(writer, data, NULL, size, offset);
}

int write_through_clear(struct write_through *writer, size_t size, uint64_t offset)
{
    CLEANUP(span_done) struct span span = {.data = aligned_alloc(MEMORY_ALIGN, round_up(size + 1, MEMORY_ALIGN))};
    int error = span.data == NULL ? -ENOMEM : write_through_read(writer, span.data, size, offset);

    return error != 0 ? error : write_used_chunks(writer, span.data, span.data, size, offset);
}

/*
 * A device gets the zeros first. Its discard has no FUA, so a power failure can undo it, and the peer may skip it.
 * A discard that fails only leaves the space in use.
 */
int write_through_discard(struct write_through *writer, size_t size, uint64_t offset)
{
    if (!write_through_is_device(writer)) {
        (void)fallocate(writer->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)size);
        return write_through_clear(writer, size, offset);
    }
    /* DRBD would write zeros to a partial chunk, and so allocate it. */
    uint64_t begin = round_up(offset, CHUNK_BYTES), end = (offset + size) / CHUNK_BYTES * CHUNK_BYTES;
    int error = write_through_clear(writer, size, offset);

    if (error == 0 && begin < end) {
        const uint64_t range[] = {begin, end - begin};

        (void)ioctl(writer->fd, BLKDISCARD, range);
    }
    return error;
}

int write_through_read(const struct write_through *writer, void *data, size_t size, uint64_t offset)
{
    if (is_aligned(writer, data, size, offset)) {
        return file_read_at(writer->fd, data, size, offset);
    }
    CLEANUP(span_done) struct span span = {0};
    int error = span_init(&span, writer, size, offset);

    error = error != 0 ? error : file_read_at(writer->fd, span.data, span.size, span.offset);
    if (error == 0) {
        memcpy(data, span.data + span.head_bytes, size);
    }
    return error == -ENODATA ? -EIO : error;
}

int write_through_sync(const struct write_through *writer)
{
    return write_through_is_device(writer) || fdatasync(writer->fd) == 0 ? 0 : -errno;
}
