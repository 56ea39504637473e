/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chain server connects the ring to its daemon, and recalls it to change the chain (proto/disk/chain_wire.h):
 *
 *   CLOSED -WELCOME-> OUT -JOIN-> JOINING -READY-> IN -LEAVE-> LEAVING -LEFT-> LEFT
 *                      ^-------------'--------------'-------------'--------------'  GONE
 *
 * Unlike the block device, the daemon caches metadata until a flush. So the shortcut obeys the write cache's rules: it drains
 * when the guest stops, and is closed while a client needs every write on the device.
 */
#include "vmm/virtio/block/block_shortcut.h"

#include <assert.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/log.h"
#include "proto/disk/chain_wire.h"
#include "vmm/host/event_loop.h"
#include "vmm/memory/memory_failure.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/block_vhost.h"
#include "vmm/vm.h"

#define FLUSH_SLOT (VHOST_RING_SIZE - 1)
#define RETRY_NS   NS_PER_S

static_assert(GUEST_RAM_REGIONS_MAX <= CHAIN_REGIONS, "a JOIN describes all memory");

enum state { CLOSED, OUT, JOINING, IN, LEAVING, LEFT };

struct block_shortcut {
    enum state state;
    atomic_bool fenced, dirty;
    bool unpublished, flush_failed;
    int kick_fd, call_fd;
    struct event_source *socket_source, *call_source, *timer;
    uint64_t retry_ns;
    /* Completed writes are numbered. These are the last of all, that the guest knows of, that is being flushed, that is durable. */
    uint64_t written, acknowledged, flushing, flushed;
    struct vhost_user_disk limits;
    struct vhost_ring ring;
    struct block_request *slots[FLUSH_SLOT];
    struct block_list unflushed; /* in the order of their `flush_mark`; they count as submitted */
};

/* The daemon would read zeros where the guest's memory is missing or lost. */
static bool is_usable(const struct virtio_block *block)
{
    return block_cache_is_unused(block) && !guest_ram_is_filling(vm_ram(block->virtio.vm)) &&
           !memory_failure_has_lost();
}

static void join(struct virtio_block *block)
{
    struct block_shortcut *shortcut = block->shortcut;
    struct guest_ram *ram = vm_ram(block->virtio.vm);
    const struct unix_files files = {
        .count = 4, .fds = {shortcut->ring.fd, guest_ram_fd(ram), shortcut->kick_fd, shortcut->call_fd}};
    struct chain_message message = {.kind = CHAIN_JOIN};
    for (unsigned i = 0; i < guest_ram_region_count(ram); i++) {
        message.regions[i].address = guest_ram_region(ram, i)->gpa;
        message.regions[i].size_bytes = guest_ram_region(ram, i)->size_bytes;
        message.regions[i].offset = guest_ram_offset(ram, i);
    }
    shortcut->state = files.fds[1] >= 0 && chain_send(block->disk.chain_fd, &message, &files) == 0 ? JOINING : CLOSED;
}

static void request_add(struct virtio_block *block, struct block_request *request)
{
    struct block_shortcut *shortcut = block->shortcut;
    struct virtqueue_segment segments[VHOST_RING_SEGMENTS_MAX];
    struct vhost_ring_request out = {0};
    unsigned slot = 0;
    while (slot < FLUSH_SLOT && shortcut->slots[slot] != NULL) {
        slot++;
    }
    /* The device may be rewriting a whole unit around another request's sectors. */
    if (shortcut->state == JOINING || slot == FLUSH_SLOT || !block_align_claim(block, request)) {
        block_list_add(&block->waiting, request);
        return;
    }
    block_vhost_describe(&shortcut->limits, request, segments, &out);
    if (request->kind == BLOCK_READ) { /* for the scan for lost sectors */
        struct iovec *vectors = out.segment_count <= BLOCK_FEW ? request->few : request->vectors;
        request->transfer.vectors = vectors;
        request->transfer.count =
            virtqueue_chain_vectors(block_ring(block, request), &request->chain, true,
                                    request->data_offset + request->done, request->submitted_bytes, vectors);
    }
    vhost_ring_add(&shortcut->ring, slot, &out);
    shortcut->slots[slot] = request;
    shortcut->unpublished = true;
    block_io_count(block, request, true);
}

static void flush_await(struct block_shortcut *shortcut, struct block_request *request)
{
    request->flush_mark = shortcut->written;
    block_list_add(&shortcut->unflushed, request);
}

bool block_shortcut_takes(struct virtio_block *block, struct block_request *request)
{
    struct block_shortcut *shortcut = block->shortcut;
    if (shortcut == NULL || request->writeback != NULL) {
        return false;
    }
    if (request->kind == BLOCK_FLUSH) {
        if (shortcut->acknowledged <= shortcut->flushed) {
            return false;
        }
        request->submitted_bytes = 0;
        request->cache.has_waited = true;
        block_io_count(block, request, true);
        flush_await(shortcut, request);
        return true;
    }
    if (request->retries != 0 || request->bounce != NULL || !is_usable(block)) {
        return false;
    }
    if (shortcut->state == OUT && clock_now_ns() >= shortcut->retry_ns) {
        join(block);
    }
    /* Another thread may set a bypass and then read `dirty`: it sees this request, or this request sees the bypass. */
    atomic_store(&shortcut->dirty, true);
    if ((shortcut->state != JOINING && shortcut->state != IN) || !block_cache_is_unused(block)) {
        return false;
    }
    request_add(block, request);
    return true;
}

static bool flush_is_due(struct virtio_block *block)
{
    const struct block_shortcut *shortcut = block->shortcut;
    return shortcut->written != shortcut->flushed && !shortcut->ring.in_flight[FLUSH_SLOT] &&
           (shortcut->unflushed.first != NULL || shortcut->state == LEAVING || !virtio_running(&block->virtio) ||
            !is_usable(block) || block_changes_holds(block)) &&
           (!shortcut->flush_failed || clock_now_ns() >= shortcut->retry_ns);
}

/* A flush needs no lease: it completes writes from before, and a fence precedes the next holder. */
void block_shortcut_submit(struct virtio_block *block)
{
    struct block_shortcut *shortcut = block->shortcut;
    if (shortcut == NULL) {
        return;
    }
    if (flush_is_due(block)) {
        shortcut->flushing = shortcut->written;
        vhost_ring_add(&shortcut->ring, FLUSH_SLOT, &(struct vhost_ring_request){.type = BLOCK_VHOST_FLUSH});
        shortcut->unpublished = true;
    }
    if (shortcut->unpublished) {
        shortcut->unpublished = false;
        vhost_ring_publish(&shortcut->ring);
        (void)eventfd_write(shortcut->kick_fd, 1); /* full: is set anyway */
    }
    if (shortcut->ring.in_flight_count == 0 && shortcut->written == shortcut->flushed) {
        atomic_store(&shortcut->dirty, false);
        if (shortcut->state == LEAVING) {
            shortcut->state = LEFT;
            (void)chain_send(block->disk.chain_fd, &(struct chain_message){.kind = CHAIN_LEFT},
                             NULL); /* else the socket ends */
        }
    }
}

/* A failed request is repeated on the device, which knows why it fails, and waits for free space. */
static void request_return(struct virtio_block *block, struct block_request *request, bool good)
{
    block_io_returned(block, request,
                      !good                                     ? -EAGAIN
                      : block_request_transfers(block, request) ? (int64_t)request->submitted_bytes
                                                                : 0);
}

static void flush_return(struct virtio_block *block, bool good)
{
    struct block_shortcut *shortcut = block->shortcut;
    shortcut->flush_failed = !good;
    if (!good) {
        shortcut->retry_ns = clock_now_ns() + RETRY_NS;
        (void)event_loop_timer_set(shortcut->timer, shortcut->retry_ns); /* else the next request repeats it */
        return;
    }
    shortcut->flushed = shortcut->flushing;
    while (shortcut->unflushed.first != NULL && shortcut->unflushed.first->flush_mark <= shortcut->flushed) {
        request_return(block, block_list_take(&shortcut->unflushed), true);
    }
}

static void slot_return(struct virtio_block *block, unsigned slot, bool good)
{
    struct block_shortcut *shortcut = block->shortcut;
    struct block_request *request = TAKE(shortcut->slots[slot]);
    if (good && request->kind != BLOCK_READ) {
        shortcut->written++;
        if (request->fua || !block_guest_flushes(block)) {
            flush_await(shortcut, request);
            return;
        }
        shortcut->acknowledged = shortcut->written;
    }
    request_return(block, request, good);
}

static void on_call(void *owner, uint32_t epoll_events)
{
    struct virtio_block *block = owner;
    struct block_shortcut *shortcut = block->shortcut;
    eventfd_t count;
    unsigned slot = 0;
    uint8_t status = 0;
    int rv = 0;
    (void)epoll_events;
    (void)eventfd_read(shortcut->call_fd, &count); /* empty is fine */
    pthread_mutex_lock(&block->virtio.lock);
    while (shortcut->ring.in_flight_count > 0 && (rv = vhost_ring_take(&shortcut->ring, &slot, &status)) > 0) {
        if (slot == FLUSH_SLOT) {
            flush_return(block, status == BLOCK_STATUS_OK);
        } else {
            slot_return(block, slot, status == BLOCK_STATUS_OK);
        }
    }
    if (rv < 0) {
        (void)shutdown(block->disk.chain_fd, SHUT_WR); /* the server then kills its daemon, and reports that */
    }
    block_io_wake(block);
    block_io_continue(block);
    pthread_mutex_unlock(&block->virtio.lock);
}

static void on_timer(void *owner)
{
    on_call(owner, 0);
}

static void daemon_gone(struct virtio_block *block, int result)
{
    struct block_shortcut *shortcut = block->shortcut;
    if (shortcut->acknowledged > shortcut->flushed) {
        log_error(vm_log(block->virtio.vm),
                  "disk %s: its storage daemon died before it had flushed all writes: the guest is reset", block->path);
        block_changes_move_spoil(block);
        vm_request_reset(block->virtio.vm);
    }
    for (unsigned slot = 0; slot < FLUSH_SLOT; slot++) {
        if (shortcut->slots[slot] != NULL) {
            slot_return(block, slot, false);
        }
    }
    while (shortcut->unflushed.first != NULL) {
        request_return(block, block_list_take(&shortcut->unflushed), false);
    }
    vhost_ring_reset(&shortcut->ring);
    shortcut->flushed = shortcut->written;
    shortcut->flush_failed = false;
    shortcut->retry_ns = result != 0 ? clock_now_ns() + RETRY_NS : 0;
    shortcut->state = OUT;
}

static void message_take(struct virtio_block *block, const struct chain_message *message, struct unix_files *files)
{
    struct block_shortcut *shortcut = block->shortcut;
    if (message->kind == CHAIN_WELCOME && !atomic_exchange(&shortcut->fenced, true)) {
        shortcut->state = vhost_ring_adopt(&shortcut->ring, unix_files_take(files, 0)) == 0 ? OUT : CLOSED;
    } else if (message->kind == CHAIN_READY && shortcut->state == JOINING) {
        /* Pieces stay whole chunks, since the device may have to take the next one. */
        uint64_t bytes = message->size_bytes < BLOCK_RANGE_BYTES ? message->size_bytes : BLOCK_RANGE_BYTES;
        shortcut->limits.discard_sectors_max = (uint32_t)((bytes - bytes % BLOCK_CHUNK_BYTES) / BLOCK_SECTOR_SIZE);
        shortcut->limits.zeroes_sectors_max = shortcut->limits.discard_sectors_max;
        shortcut->state = IN;
    } else if (message->kind == CHAIN_LEAVE && shortcut->state == IN) {
        shortcut->state = LEAVING;
    } else if (message->kind == CHAIN_GONE && shortcut->state != CLOSED) {
        daemon_gone(block, message->result);
    }
}

static void on_message(void *owner, uint32_t epoll_events)
{
    struct virtio_block *block = owner;
    CLEANUP(unix_files_done) struct unix_files files = {0};
    struct chain_message message;
    (void)epoll_events;
    pthread_mutex_lock(&block->virtio.lock);
    int rv = chain_receive(block->disk.chain_fd, &message, &files);
    if (rv == 0) {
        message_take(block, &message, &files);
    } else if (rv != -EAGAIN) {
        vm_end(block->virtio.vm, true, "drover-chain, which serves one of its disks, has died"); /* so has the device */
        message_take(block, &(struct chain_message){.kind = CHAIN_GONE}, &files);
        block->shortcut->state = CLOSED;
        event_loop_remove(TAKE(block->shortcut->socket_source));
    }
    block_io_wake(block);
    block_io_continue(block);
    pthread_mutex_unlock(&block->virtio.lock);
}

bool block_shortcut_is_dirty(const struct virtio_block *block)
{
    return block->shortcut != NULL && atomic_load(&block->shortcut->dirty);
}

bool block_shortcut_drained(const struct virtio_block *block)
{
    return !block_shortcut_is_dirty(block) || (block->shortcut->flush_failed && vm_quit_wanted(block->virtio.vm));
}

bool block_shortcut_is_unfenced(const struct virtio_block *block)
{
    return block->disk.chain_fd > 0 && (block->shortcut == NULL || !atomic_load(&block->shortcut->fenced));
}

int block_shortcut_attach(struct virtio_block *block)
{
    if (block->disk.chain_fd <= 0 || block->cache == NULL) {
        return 0;
    }
    struct event_loop *loop = vm_io_loop(block->virtio.vm);
    struct block_shortcut *shortcut = calloc(1, sizeof(*shortcut));
    if (shortcut == NULL) {
        return -ENOMEM;
    }
    shortcut->ring.fd = -1;
    shortcut->kick_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    shortcut->call_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    block->shortcut = shortcut;
    int rv = shortcut->kick_fd < 0 || shortcut->call_fd < 0
                 ? -EMFILE
                 : event_loop_timer_create(loop, on_timer, block, &shortcut->timer);
    rv = rv != 0 ? rv : event_loop_add(loop, shortcut->call_fd, EPOLLIN, on_call, block, &shortcut->call_source);
    return rv != 0 ? rv
                   : event_loop_add(loop, block->disk.chain_fd, EPOLLIN, on_message, block, &shortcut->socket_source);
}

void block_shortcut_done(struct virtio_block *block)
{
    struct block_shortcut *shortcut = TAKE(block->shortcut);
    if (shortcut != NULL) {
        event_loop_remove(shortcut->socket_source);
        event_loop_remove(shortcut->call_source);
        event_loop_remove(shortcut->timer);
        cleanup_fd(&shortcut->kick_fd);
        cleanup_fd(&shortcut->call_fd);
        vhost_ring_done(&shortcut->ring);
        free(shortcut);
    }
}
