/* SPDX-License-Identifier: Apache-2.0 */
/* virtio-blk's requests to a raw file or block device, by io_uring or block_threads.c. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "vmm/host/event_loop.h"
#include "vmm/host/ring.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/vm.h"

#define SUBMIT_TRIES_MAX                                                                                               \
    100 /* a millisecond each: the host's kernel is out of memory                        \
         */

#define ZEROES_SIZE 16384u

static_assert(BLOCK_SUBMIT_MAX / ZEROES_SIZE <= VIRTQUEUE_SEGMENTS_MAX, "a piece of zeroes fits the vectors");

/* ---- preparing ------------------------------------------------------------ */

/* Returns the number of vectors. */
static int zeroes_point(struct iovec *vectors, size_t size)
{
    static const _Alignas(BLOCK_DISK_ALIGN_MAX) uint8_t zeroes[ZEROES_SIZE];
    int count = 0;

    for (size_t at = 0; at < size; at += ZEROES_SIZE) {
        vectors[count++] = (struct iovec){.iov_base = (void *)(uintptr_t)zeroes,
                                          .iov_len = size - at < ZEROES_SIZE ? size - at : ZEROES_SIZE};
    }
    return count;
}

static bool transfer_prepare(struct virtio_block *block, struct block_request *request)
{
    bool is_write = request->kind != BLOCK_READ;
    bool is_zeroes = request->kind == BLOCK_ZEROES;
    struct block_transfer *transfer = &request->transfer;
    bool is_small = request->writeback != NULL ||
                    (!is_zeroes && request->chain.readable_count + request->chain.writable_count <= BLOCK_FEW);
    struct iovec *vectors = is_small ? request->few : request->vectors;
    struct io_uring_sqe *sqe;
    int count;

    request->submitted_bytes =
        request->cache.piece_bytes != 0 ? request->cache.piece_bytes : request->size - request->done;
    if (request->submitted_bytes > BLOCK_SUBMIT_MAX) {
        request->submitted_bytes = BLOCK_SUBMIT_MAX;
    }
    if (request->writeback != NULL) {
        vectors[0] =
            (struct iovec){.iov_base = request->writeback + request->done, .iov_len = request->submitted_bytes};
    }
    count = request->writeback != NULL ? 1
            : is_zeroes
                ? zeroes_point(vectors, request->submitted_bytes)
                : virtqueue_chain_vectors(block_ring(block, request), &request->chain, !is_write,
                                          request->data_offset + request->done, request->submitted_bytes, vectors);
    CHECK(count > 0);
    *transfer = (struct block_transfer){
        .vectors = vectors,
        .count = count,
        .offset = request->offset + request->done,
        .writes = is_write,
        /* Without flush there is no other time at which the guest could learn that it is stable. */
        .through = block->disk.ruled || (request->fua && !block_is_buffered(block)) || !block_guest_flushes(block),
    };
    if (!block_align_transfer(block, request)) {
        return false;
    }
    if (!block->uring.ring_ready) {
        block_threads_give(block, request);
        return true;
    }
    sqe = io_uring_get_sqe(&block->uring.ring);
    CHECK(sqe != NULL); /* the ring is as long as the queue */
    if (transfer->writes) {
        io_uring_prep_writev2(sqe, block->disk.fd, transfer->vectors, (unsigned)transfer->count, transfer->offset,
                              transfer->through ? RWF_DSYNC : 0);
    } else {
        io_uring_prep_readv(sqe, block->disk.fd, transfer->vectors, (unsigned)transfer->count, transfer->offset);
    }
    io_uring_sqe_set_data(sqe, request);
    return true;
}

static bool request_prepare(struct virtio_block *block, struct block_request *request)
{
    struct io_uring_sqe *sqe;

    if (!block_align_claim(block, request)) {
        return false;
    }
    if (block_request_transfers(block, request)) {
        return transfer_prepare(block, request);
    }
    if (block_threads_takes(block, request)) {
        return true;
    }
    sqe = io_uring_get_sqe(&block->uring.ring);
    CHECK(sqe != NULL);
    if (request->kind == BLOCK_FLUSH) {
        io_uring_prep_fsync(sqe, block->disk.fd, IORING_FSYNC_DATASYNC);
    } else {
        bool holes = request->kind == BLOCK_DISCARD || request->unmap;

        io_uring_prep_fallocate(sqe, block->disk.fd,
                                FALLOC_FL_KEEP_SIZE | (holes ? FALLOC_FL_PUNCH_HOLE : FALLOC_FL_ZERO_RANGE),
                                request->offset + request->done, block_request_piece_bytes(request));
        request->submitted_bytes = block_request_piece_bytes(request);
    }
    io_uring_sqe_set_data(sqe, request);
    return true;
}

static void ring_submit(struct virtio_block *block)
{
    for (unsigned tries = 0; io_uring_sq_ready(&block->uring.ring) > 0; tries++) {
        struct timespec pause = {.tv_nsec = (long)NS_PER_MS};

        if (io_uring_submit(&block->uring.ring) > 0) {
            continue;
        }
        if (tries >= SUBMIT_TRIES_MAX) {
            /* They count as submitted, so that nobody takes the disk for quiet. */
            (void)event_loop_timer_set(block->virtio.retry_timer, clock_now_ns() + VIRTIO_RETRY_MS * NS_PER_MS);
            return;
        }
        (void)nanosleep(&pause, NULL);
    }
}

static bool unsent(const struct virtio_block *block)
{
    return io_uring_sq_ready(&block->uring.ring) > 0;
}

static bool ready(struct virtio_block *block)
{
    (void)block; /* the host's kernel is there */
    return true;
}

/* ---- coming back ---------------------------------------------------------- */

static void completed(void *owner, uint32_t epoll_events)
{
    struct virtio_block *block = owner;
    struct io_uring_cqe *cqe;
    uint64_t count;

    (void)epoll_events;
    (void)!read(block->uring.done_fd, &count, sizeof(count)); /* empty is fine: then it was spurious */
    pthread_mutex_lock(&block->virtio.lock);
    while (block->uring.ring_ready && io_uring_peek_cqe(&block->uring.ring, &cqe) == 0) {
        struct block_request *request = io_uring_cqe_get_data(cqe);
        int ret = cqe->res;

        io_uring_cqe_seen(&block->uring.ring, cqe);
        block_io_returned(block, request, ret);
    }
    block_threads_return(block);
    block_io_continue(block);
    pthread_mutex_unlock(&block->virtio.lock);
}

/* ---- making and releasing ------------------------------------------------- */

static int attach(struct virtio_block *block)
{
    return event_loop_add(vm_io_loop(block->virtio.vm), block->uring.done_fd, EPOLLIN, completed, block,
                          &block->uring.done_source);
}

static bool idle(struct virtio_block *block)
{
    return block->submitted_count == 0;
}

static void uring_free(struct virtio_block *block)
{
    struct block_uring *uring = &block->uring;

    block_threads_done(block);
    event_loop_remove(uring->done_source);
    if (uring->ring_ready) {
        io_uring_queue_exit(&uring->ring);
    }
    if (uring->done_fd >= 0) {
        (void)close(uring->done_fd);
    }
    free(uring->bounce_memory);
}

/* ---- without a ring ------------------------------------------------------- */

static bool nothing_unsent(const struct virtio_block *block)
{
    (void)block;
    return false;
}

static const struct block_engine threads_engine = {
    .prepare = request_prepare,
    .submit = block_threads_submit,
    .unsent = nothing_unsent,
    .ready = ready,
    .release = block_align_release,
    .attach = attach,
    .idle = idle,
    .free = uring_free,
};

static const struct block_engine uring_engine = {
    .prepare = request_prepare,
    .submit = ring_submit,
    .unsent = unsent,
    .ready = ready,
    .release = block_align_release,
    .attach = attach,
    .idle = idle,
    .free = uring_free,
};

/*
 * A killed process is gone before its requests are: a write that hangs in the host's
 * kernel may still reach the disk. The ring lives as long as they do, and holds this file
 * open, and so the lock by which others know that this VMM is gone.
 */
static int lock_keep(struct virtio_block *block, int lock_fd, struct error *err)
{
    int ret = lock_fd > 0 ? io_uring_register_files(&block->uring.ring, &lock_fd, 1) : 0;

    return ret < 0 ? error_set(err, ret, "the io_uring of disk %s cannot hold the VM's lock: %s", block->disk.path,
                               err_text(ret))
                   : 0;
}

static int bounces_init(struct virtio_block *block, struct error *err)
{
    struct block_uring *uring = &block->uring;

    if (!block->disk.direct || uring->bounce_memory != NULL) {
        return 0;
    }
    /* Not touched before a guest needs them. */
    uring->bounce_memory = aligned_alloc(BLOCK_DISK_ALIGN_MAX, (size_t)BLOCK_BOUNCES * BLOCK_BOUNCE_SIZE);
    if (uring->bounce_memory == NULL) {
        return error_set(err, -ENOMEM, "out of memory for disk %s", block->disk.path);
    }
    for (unsigned i = 0; i < BLOCK_BOUNCES; i++) {
        uring->bounces[uring->bounce_free_count++] = uring->bounce_memory + (size_t)i * BLOCK_BOUNCE_SIZE;
    }
    return 0;
}

int block_uring_init(struct virtio_block *block, int lock_fd, struct error *err)
{
    struct block_uring *uring = &block->uring;
    int ret;

    uring->done_fd = -1;
    block_threads_init(block);
    block->engine = &uring_engine;
    ret = ring_open(&uring->ring, BLOCK_QUEUE_SIZE + BLOCK_WRITEBACKS); /* any disk may move into a pool */
    if (ret < 0) {
        return error_set(err, ret,
                         "cannot create an io_uring for disk %s: %s (sysctl kernel.io_uring_disabled must be 0)",
                         block->disk.path, err_text(ret));
    }
    uring->ring_ready = true;
    ret = lock_keep(block, lock_fd, err);
    if (ret < 0) {
        return ret;
    }
    uring->done_fd = block->threads.done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (uring->done_fd < 0 || io_uring_register_eventfd(&uring->ring, uring->done_fd) < 0) {
        return error_set(err, -EMFILE, "cannot create an eventfd for disk %s: raise the open file limit",
                         block->disk.path);
    }
    ret = ring_seal(&uring->ring);
    if (ret < 0) {
        return error_set(err, ret, "cannot restrict the io_uring of disk %s: %s", block->disk.path, err_text(ret));
    }
    return bounces_init(block, err);
}

int block_uring_init_threads(struct virtio_block *block, struct error *err)
{
    struct block_uring *uring = &block->uring;
    int ret;

    uring->done_fd = block->threads.done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    block_threads_init(block);
    block->engine = &threads_engine;
    ret = uring->done_fd < 0 ? -errno : block_threads_start(block, BLOCK_THREADS_MAX);
    return ret < 0 ? error_set(err, ret, "cannot start threads for disk %s: %s", block->disk.path, err_text(ret))
                   : bounces_init(block, err);
}

int block_uring_adopt(struct virtio_block *block, struct error *err)
{
    struct block_uring *uring = &block->uring;

    if (!uring->ring_ready) {
        block->engine->free(block);
        memset(&block->threads, 0, sizeof(block->threads));
        memset(uring, 0, sizeof(*uring));
        int ret = block_uring_init_threads(block, err);

        return ret < 0 || attach(block) == 0 ? ret : error_set(err, -ENOMEM, "out of memory for disk %s", block->path);
    }
    write_through_done(&block->threads.writer);
    write_through_init_known(&block->threads.writer, block->disk.fd, block->disk.offset_align);
    return bounces_init(block, err);
}
