/* SPDX-License-Identifier: Apache-2.0 */
/* The way of virtio-blk's requests from the queue to an engine and back. What they
 * say: block_request.c. */
#include "vmm/virtio/block/block_io.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/replica/lost_scan.h"
#include "vmm/host/event_loop.h"
#include "vmm/virtio/block/block_scsi.h"
#include "vmm/virtio/block/block_shortcut.h"
#include "vmm/vm.h"

/* ---- submitting ----------------------------------------------------------- */

/* False: it has to wait; the timer will look again. */
static bool limits_allow(struct virtio_block *block, struct block_request *request)
{
    bool is_transfer = block_request_transfers(block, request);
    uint64_t now_ns, wait_ns, bytes_ns;

    if (!is_transfer || request->charged ||
        (rate_limit_get(&block->request_limit) == 0 && rate_limit_get(&block->byte_limit) == 0)) {
        return true;
    }
    now_ns = clock_now_ns();
    wait_ns = rate_limit_wait_ns(&block->request_limit, now_ns);
    bytes_ns = rate_limit_wait_ns(&block->byte_limit, now_ns);
    wait_ns = wait_ns > bytes_ns ? wait_ns : bytes_ns;
    if (wait_ns > 0) {
        (void)event_loop_timer_set(block->limit_timer, now_ns + wait_ns);
        return false;
    }
    rate_limit_take(&block->request_limit, 1);
    rate_limit_take(&block->byte_limit, request->size);
    request->charged = true;
    return true;
}

void block_io_requeue(struct virtio_block *block, struct block_request *request)
{
    block_list_add(request->writeback != NULL ? &block->pending_writebacks : &block->pending, request);
}

void block_io_wake(struct virtio_block *block)
{
    for (struct block_request *request; (request = block_list_take(&block->waiting)) != NULL;) {
        block_io_requeue(block, request);
    }
}

void block_io_count(struct virtio_block *block, const struct block_request *request, bool submitted)
{
    if (submitted) {
        block->submitted_count++;
        block->submitted_writebacks += request->writeback != NULL;
    } else {
        CHECK(block->submitted_count > 0);
        block->submitted_count--;
        block->submitted_writebacks -= request->writeback != NULL;
    }
}

static void request_submit(struct virtio_block *block, struct block_request *request)
{
    if (block_cbw_takes(block, request) || block_shortcut_takes(block, request)) {
        return;
    }
    if (block->engine->prepare(block, request)) {
        block_io_count(block, request, true);
    } else {
        block_list_add(&block->waiting, request);
    }
}

static void guest_submit(struct virtio_block *block)
{
    struct block_request *request;

    if (block->pending.first == NULL && !block->engine->unsent(block)) {
        return;
    }
    if (!virtio_io_allowed(&block->virtio) || !block->engine->ready(block)) {
        return;
    }
    bool is_held = block->scsi != NULL && block_scsi_control_holds(block);

    while (!is_held && (request = block->pending.first) != NULL && !block_changes_holds(block) &&
           limits_allow(block, request)) {
        (void)block_list_take(&block->pending);
        disk_meter_begin(&block->meter, &request->ticket, clock_now_ns);
        if (block_cache_takes(block, request) ||
            (request->kind == BLOCK_FLUSH && block_shortcut_takes(block, request))) {
            continue;
        }
        if (request->kind == BLOCK_FLUSH && block->disk.ruled) {
            block_request_end(block, request, BLOCK_STATUS_OK); /* every earlier write is durable */
            continue;
        }
        if (request->kind == BLOCK_DISCARD && !block_align_shrink(block, request)) {
            block_request_end(block, request, BLOCK_STATUS_OK);
            continue;
        }
        request_submit(block, request);
    }
    block->engine->submit(block);
}

static void writebacks_submit(struct virtio_block *block)
{
    struct block_request *request;

    if (!block_cache_prepare(block)) {
        return;
    }
    /* The guest's requests may stay pending until the cache is empty, so they must not keep a unit from it. */
    if (!virtio_running(&block->virtio) || block_changes_holds(block)) {
        for (request = block->pending.first; request != NULL; request = request->next) {
            block->engine->release(block, request);
        }
    }
    while ((request = block_list_take(&block->pending_writebacks)) != NULL) {
        request_submit(block, request);
    }
    block->engine->submit(block);
    if (block->engine->unsent(block)) {
        block_cache_kick(block); /* the retry timer does not serve a stopped device */
    }
}

static void submit(struct virtio_block *block)
{
    if (block->scsi != NULL && block->scsi->is_aborting) {
        block_scsi_control_sweep(block);
    }
    if (atomic_load(&block->cache_changed) && atomic_exchange(&block->cache_changed, false)) {
        block_io_wake(block);
    }
    do {
        guest_submit(block);
    } while (block_cache_seal(block));
    writebacks_submit(block);
    block_shortcut_submit(block);
}

/* ---- completing ----------------------------------------------------------- */

static void error_note(struct virtio_block *block, const struct block_request *request, int ret)
{
    static const char *const names[] = {[BLOCK_READ] = "read",
                                        [BLOCK_WRITE] = "write",
                                        [BLOCK_FLUSH] = "flush",
                                        [BLOCK_DISCARD] = "discard",
                                        [BLOCK_ZEROES] = "write of zeroes"};

    disk_meter_fail(&block->meter);
    if (!block->error_logged) {
        block->error_logged = true;
        log_error(vm_log(block->virtio.vm),
                  "disk %s: %s of %" PRIu64 " bytes at %" PRIu64 " failed: %s (%s; further errors "
                  "of this disk are not logged)",
                  block->disk.path, names[request->kind], request->size, request->offset,
                  ret == 0                  ? "the file was truncated"
                  : ret == -ENOTRECOVERABLE ? "it includes a lost block; see 'drover disk show'"
                                            : err_text(ret),
                  request->writeback != NULL ? "kept in the write cache" : "reported to the guest");
    }
}

/* Only the guest's own sectors count, not the rest of a bounce buffer. Direct I/O splits no sector between vectors. */
static bool has_lost_sector(const struct block_request *request, size_t size)
{
    uint64_t offset = request->offset + request->done;

    return (request->bounce != NULL ? lost_scan(request->bounce + (offset - request->transfer.offset), size, offset)
                                    : lost_scan_vectors(request->transfer.vectors, size, offset)) != LOST_SCAN_NONE;
}

static void transfer_complete(struct virtio_block *block, struct block_request *request, int64_t ret)
{
    if (ret > (int64_t)request->submitted_bytes || ret < 0 || ret == 0) {
        error_note(block, request, ret < 0 ? (int)ret : 0);
        block_request_end(block, request, BLOCK_STATUS_IOERR);
        return;
    }
    if (request->kind == BLOCK_READ && block->disk.ruled && has_lost_sector(request, (size_t)ret)) {
        error_note(block, request, -ENOTRECOVERABLE);
        block_request_end(block, request, BLOCK_STATUS_IOERR);
        return;
    }
    request->done += (uint64_t)ret;
    request->retries = 0;
    if (request->done < request->size) {
        block_io_requeue(block, request);
        return;
    }
    if (request->kind == BLOCK_WRITE && request->fua && block_is_buffered(block) && !request->transfer.through) {
        atomic_fetch_add_explicit(&block->written_bytes, request->size, memory_order_relaxed);
        block->engine->release(block, request);
        disk_meter_end(&block->meter, &request->ticket, DISK_METER_WRITE, clock_now_ns);
        block_request_init(request, BLOCK_FLUSH);
        block_io_requeue(block, request);
        return;
    }
    block_request_end(block, request, BLOCK_STATUS_OK);
}

/* Holes are a wish of the guest; zeroes are not: there the guest falls back to writing
 * them. */
static void range_complete(struct virtio_block *block, struct block_request *request, int ret)
{
    bool unsupported = ret == -EOPNOTSUPP || ret == -ENOSYS || ret == -EINVAL;

    if (ret == 0) {
        request->done += request->submitted_bytes;
        if (request->done < request->size) {
            block_io_requeue(block, request);
            return;
        }
    }
    if (ret == 0 || (unsupported && request->kind == BLOCK_DISCARD)) {
        block_request_end(block, request, BLOCK_STATUS_OK);
    } else if (unsupported && request->kind == BLOCK_ZEROES) {
        block_request_end(block, request, BLOCK_STATUS_UNSUPP);
    } else {
        error_note(block, request, ret);
        block_request_end(block, request, BLOCK_STATUS_IOERR);
    }
}

/*
 * The host's page cache reports a failed write-back once, and drops the data. SCSI and SATA drivers repeat the command unseen,
 * so no later flush may succeed.
 */
static int64_t page_cache_judge(struct virtio_block *block, const struct block_request *request, int64_t ret)
{
    bool is_flush = request->kind == BLOCK_FLUSH;
    bool has_failed = is_flush ? ret < 0 : ret == -EIO && request->kind == BLOCK_WRITE && request->transfer.through;

    if (has_failed && block_is_buffered(block) && !atomic_exchange(&block->lost_writes, true)) {
        vm_state_changed(block->virtio.vm);
    }
    return is_flush && ret == 0 && atomic_load(&block->lost_writes) ? -EIO : ret;
}

void block_io_returned(struct virtio_block *block, struct block_request *request, int64_t ret)
{
    bool is_transfer = block_request_transfers(block, request);

    block_io_count(block, request, false);
    if (block_align_edge_returned(request, &ret)) {
        block_io_requeue(block, request);
        return;
    }
    block_changes_mark(block, request, ret);
    if (request->kind == BLOCK_READ) {
        /* What has come of it, also if it failed half way, was written behind our back.
         */
        virtqueue_chain_mark_dirty(block_ring(block, request), &request->chain, request->data_offset + request->done,
                                   request->submitted_bytes);
    }
    if ((ret == -EINTR || ret == -EAGAIN) && request->retries++ < BLOCK_RETRIES_MAX) {
        block_io_requeue(block, request);
    } else if (block_full_waits(block, request, ret)) {
        return;
    } else if (is_transfer) {
        transfer_complete(block, request, block_align_returned(block, request, page_cache_judge(block, request, ret)));
    } else {
        range_complete(block, request, (int)page_cache_judge(block, request, ret));
    }
}

static bool requests_left(const struct virtio_block *block)
{
    return block->guest_count < block->request_count;
}

static void signal_all(struct virtio_block *block)
{
    if (!block->hidden && (virtio_running(&block->virtio) || atomic_load(&block->virtio.stopped))) {
        for (unsigned i = 0; i < block->virtio.queue_count; i++) {
            virtio_queue_signal(&block->virtio, i);
        }
    }
}

static void starved_serve(struct virtio_block *block)
{
    if (block->starved && requests_left(block)) {
        block->starved = false;
        /* The queues take turns to be first, or a busy one would take all requests that become free. */
        block->first_queue = (block->first_queue + 1) % block->virtio.queue_count;
        for (unsigned i = 0; i < block->virtio.queue_count; i++) {
            virtio_queue_kick(&block->virtio, (block->first_queue + i) % block->virtio.queue_count);
        }
    }
}

void block_io_continue(struct virtio_block *block)
{
    submit(block);
    signal_all(block);
    starved_serve(block);
    if (block->submitted_count == block->submitted_writebacks) {
        virtio_became_idle(&block->virtio);
    }
}

/* ---- taking from the queue ------------------------------------------------ */

static void taken_begin(struct virtio_block *block)
{
    for (unsigned i = 0; i < block->taken_count; i++) {
        struct block_request *request = block_request_take(block);

        if (request == NULL) {
            /* Another engine than where it comes from: the rest has its turn later. */
            block->taken_count -= i;
            memmove(block->taken_heads, block->taken_heads + i, block->taken_count * sizeof(block->taken_heads[0]));
            block->starved = true;
            return;
        }
        request->queue_index = block->taken_heads[i] >> 16;
        if (virtqueue_chain_load(block_ring(block, request), (uint16_t)block->taken_heads[i], &request->chain) < 0) {
            block_request_put(block, request);
            virtio_broken(&block->virtio, block_ring(block, request)->broken);
            break;
        }
        block_request_begin(block, request);
    }
    block->taken_count = 0;
}

/* True if the guest may have added more while notifications were being asked for. */
static bool queue_take(struct virtio_block *block, unsigned queue_index)
{
    struct virtqueue *ring = &block->virtio.queues[queue_index].ring;

    virtqueue_notify_disable(ring);
    /* A request that ends at once frees its place, so the number of requests is no bound. */
    for (unsigned i = 0; i <= BLOCK_QUEUE_SIZE && virtio_running(&block->virtio); i++) {
        struct block_request *request = block_request_take(block);
        int ret;

        if (request == NULL) {
            block->starved = true;
            break;
        }
        ret = virtqueue_pop(ring, &request->chain);
        if (ret <= 0) {
            block_request_put(block, request);
        }
        if (ret < 0) {
            virtio_broken(&block->virtio, ring->broken);
            return false;
        }
        if (ret == 0) {
            break;
        }
        request->queue_index = queue_index;
        block_loop_count(block);
        block_request_begin(block, request);
    }
    virtqueue_notify_enable(ring);
    block->starved = block->starved || !requests_left(block);
    return requests_left(block) && virtio_running(&block->virtio) && virtqueue_pending(ring);
}

void block_io_take(struct virtio_block *block, unsigned queue_index)
{
    taken_begin(block);
    /* Once more at most: a guest that adds for ever waits for its next turn. */
    if (queue_take(block, queue_index) && queue_take(block, queue_index)) {
        virtio_queue_kick(&block->virtio, queue_index);
    }
}

void block_io_run(struct virtio_block *block, unsigned queue_index)
{
    if (!block->hidden && virtio_io_allowed(&block->virtio)) {
        block_io_take(block, queue_index);
    }
    submit(block);
    signal_all(block);
    starved_serve(block); /* flushes may have ended without the engine */
}

void block_io_forget(struct virtio_block *block)
{
    struct block_request *request;

    CHECK(block->submitted_count == block->submitted_writebacks);
    block_io_wake(block);
    while ((request = block_list_take(&block->pending)) != NULL) {
        block->engine->release(block, request);
        block_request_put(block, request);
    }
    block->taken_count = 0;
    block_cache_reset(block);
}

unsigned block_io_taken(const struct virtio_block *block, uint32_t ret_heads[BLOCK_QUEUE_SIZE])
{
    const struct block_list *lists[] = {&block->pending, &block->waiting};
    unsigned count = 0;

    for (unsigned i = 0; i < block->taken_count; i++) {
        ret_heads[count++] = block->taken_heads[i];
    }
    for (unsigned i = 0; i < 2; i++) {
        for (const struct block_request *request = lists[i]->first; request != NULL; request = request->next) {
            CHECK(count < BLOCK_QUEUE_SIZE);
            ret_heads[count++] = request->queue_index << 16 | request->chain.head;
        }
    }
    return count;
}

int block_io_find(struct vm *vm, const char *path, struct virtio_block **ret_block, struct error *err)
{
    struct virtio_block *block = NULL;
    while ((block = virtio_block_next(vm_devices(vm), block)) != NULL && strcmp(block->path, path) != 0) {
    }
    if (block == NULL) {
        return error_set(err, DROVER_ENOTFOUND, "the VM has no disk %s", path);
    }
    *ret_block = block;
    return 0;
}

/* ---- making and releasing ------------------------------------------------- */

int block_io_init(struct virtio_block *block, unsigned request_count, struct error *err)
{
    CHECK(request_count <= BLOCK_QUEUE_SIZE);
    /* So large that it is untouched memory: only what is in use at once is ever paid. */
    block->requests = calloc(request_count + BLOCK_WRITEBACKS, sizeof(block->requests[0]));
    block->request_count = request_count;
    return block->requests == NULL ? error_set(err, -ENOMEM, "out of memory for disk %s", block->disk.path) : 0;
}

static void limit_over(void *owner)
{
    struct virtio_block *block = owner;

    pthread_mutex_lock(&block->virtio.lock);
    block_io_continue(block);
    pthread_mutex_unlock(&block->virtio.lock);
}

void block_io_limit(struct virtio_block *block, uint64_t iops, uint64_t bytes_per_s)
{
    bool changed = rate_limit_set(&block->request_limit, iops);

    if (rate_limit_set(&block->byte_limit, bytes_per_s) || changed) {
        /* Without memory, waiting requests continue when the old limit lets them. */
        (void)event_loop_post(vm_io_loop(block->virtio.vm), limit_over, block);
    }
}

int block_io_attach(struct virtio_block *block)
{
    int ret = event_loop_timer_create(vm_io_loop(block->virtio.vm), limit_over, block, &block->limit_timer);

    ret = ret < 0 ? ret : block_full_attach(block);
    ret = ret < 0 ? ret : block_grown_attach(block);
    ret = ret < 0 ? ret : block_cache_attach(block);
    ret = ret < 0 ? ret : block_shortcut_attach(block);
    return ret < 0 ? ret : block->engine->attach(block);
}

void block_io_done(struct virtio_block *block)
{
    event_loop_remove(block->limit_timer);
    event_loop_remove(block->room_timer);
    event_loop_remove(block->grown_timer);
    if (block->engine != NULL) {
        block->engine->free(block);
    }
    block_shortcut_done(block);
    block_cbw_done(block);
    block_cache_done(block);
    free(block->changes);
    free(block->move_changes);
    free(block->requests);
}
