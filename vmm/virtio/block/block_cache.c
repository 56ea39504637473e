/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The write cache of a replicated disk has two generations:
 *
 *     guest's writes -> OPEN --- flush, full, old, or a drain ---> SEALED --- one batch of FUA writes ---> disk
 *
 * The sealed generation never changes, and the next is sealed only after it is written. So no two write-backs overlap, and a flush
 * waits for two generations at most. Requests that are in flight together share the drives' flushes.
 *
 * Write-backs are ordinary requests for alignment, copy-before-write and change tracking. They continue while the guest is stopped
 * or resets the device, but never without a lease. A failed generation is kept and retried. Only a VM that quits drops it.
 */
#include "vmm/virtio/block/block_cache.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "vmm/host/event_loop.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/block_shortcut.h"
#include "vmm/virtio/block/cache_lines.h"
#include "vmm/vm.h"

#define AGE_NS        (5 * NS_PER_S)
#define UNFLUSHED_NS  (60 * NS_PER_S) /* longer than a file system takes for its first commit */
#define RETRY_NS      NS_PER_S
#define LEASE_POLL_NS (50 * NS_PER_MS)
/* Both generations, and then one unit for each request, as its bounce buffer. */
#define MEMORY_BYTES (DISK_CACHE_BYTES + (size_t)(BLOCK_QUEUE_SIZE + BLOCK_WRITEBACKS) * BLOCK_DISK_ALIGN_MAX)

/* Under the device's lock, except for the atomics. */
struct block_cache {
    atomic_bool enabled, bypassed, failing;
    _Atomic(uint64_t) settle_until_ns; /* 0: no handover is near */
    _Atomic(uint64_t) bytes;
    uint64_t sealed_number, written_number, wanted_number; /* generations count from 1 */
    uint64_t opened_ns, retry_ns, armed_ns;
    uint64_t next_offset; /* the sealed generation has requests up to here */
    unsigned request_count, failure_count;
    bool has_failed; /* this attempt */
    struct {
        uint64_t first_write_ns;
        bool has_flushed, omits_flushes;
    } driver;
    bool abandoned, touched;
    struct event_source *timer;
    uint8_t *memory;
    struct cache_lines generations[2];
};

static struct cache_lines *open_of(struct block_cache *cache)
{
    return &cache->generations[(cache->sealed_number + 1) % 2];
}

static struct cache_lines *sealed_of(struct block_cache *cache)
{
    return &cache->generations[cache->sealed_number % 2];
}

static uint64_t count_bytes(const struct block_cache *cache)
{
    return (uint64_t)(cache->generations[0].count + cache->generations[1].count) * DISK_CACHE_LINE_BYTES;
}

/* A SATA disk always announces flushes. */
static bool guest_flushes(const struct virtio_block *block)
{
    return !block->cache->driver.omits_flushes && (block->hidden ? !block->cache_off : block_guest_flushes(block));
}

static bool accepts_writes(const struct virtio_block *block)
{
    const struct block_cache *cache = block->cache;
    return atomic_load(&cache->enabled) && !atomic_load(&cache->bypassed) &&
           atomic_load(&cache->settle_until_ns) == 0 && guest_flushes(block);
}

static bool lease_is_over(const struct virtio_block *block)
{
    return vm_config(block->virtio.vm)->ha && clock_now_ns() >= vm_lease_deadline_ns(block->virtio.vm);
}

static void wake_at(struct block_cache *cache, uint64_t at_ns)
{
    if ((cache->armed_ns == 0 || at_ns < cache->armed_ns) && event_loop_timer_set(cache->timer, at_ns) == 0) {
        cache->armed_ns = at_ns;
    }
}

/* ---- the guest's requests ---- */

/* The request fails if a write-back fails meanwhile, as it would have without a cache. */
static void request_wait(struct virtio_block *block, struct block_request *request, uint64_t wanted_number)
{
    struct block_cache *cache = block->cache;
    if (request->cache.has_waited && request->cache.failure_count != cache->failure_count) {
        block_request_end(block, request, BLOCK_STATUS_IOERR);
        return;
    }
    request->cache.has_waited = true;
    request->cache.failure_count = cache->failure_count;
    cache->wanted_number = wanted_number > cache->wanted_number ? wanted_number : cache->wanted_number;
    block_list_add(&block->waiting, request);
}

/* Cached sectors are copied now, and never read from the disk, so a read cannot race a write-back. */
static bool read_takes(struct virtio_block *block, struct block_request *request)
{
    const struct cache_lines *newest_first[] = {open_of(block->cache), sealed_of(block->cache)};
    while (request->done < request->size) {
        uint64_t at = request->offset + request->done;
        struct cache_run run = {.offset = request->offset + request->size};
        for (unsigned i = 0; i < 2 && run.offset > at; i++) {
            (void)cache_lines_find(newest_first[i], at, run.offset, &run); /* else `run` stays */
        }
        if (run.offset > at) {
            request->cache.piece_bytes = run.offset - at;
            return false;
        }
        CHECK(virtqueue_chain_write(block_ring(block, request), &request->chain, request->data_offset + request->done,
                                    run.data, run.size) == 0);
        request->done += run.size;
    }
    block_request_end(block, request, BLOCK_STATUS_OK);
    return true;
}

static void write_copy(struct virtio_block *block, struct block_request *request)
{
    struct block_cache *cache = block->cache;
    struct cache_run run;
    cache->opened_ns = open_of(cache)->count == 0 ? clock_now_ns() : cache->opened_ns;
    cache->driver.first_write_ns = cache->driver.first_write_ns != 0 ? cache->driver.first_write_ns : cache->opened_ns;
    cache->touched = true;
    request->cache.awaited_number = 0;
    for (; request->done < request->size; request->done += run.size) {
        if (!cache_lines_put(open_of(cache), request->offset + request->done, request->offset + request->size, &run)) {
            request_wait(block, request, cache->sealed_number + 1);
            return;
        }
        if (request->kind == BLOCK_ZEROES) {
            memset(run.data, 0, run.size);
        } else {
            CHECK(virtqueue_chain_read(block_ring(block, request), &request->chain,
                                       request->data_offset + request->done, run.data, run.size) == 0);
        }
    }
    block_request_end(block, request, BLOCK_STATUS_OK);
}

static bool write_takes(struct virtio_block *block, struct block_request *request)
{
    if (request->fua || !accepts_writes(block)) {
        return false;
    }
    /* Another thread may set a bypass and then read `bytes`: it sees this write, or this write sees the bypass. */
    atomic_fetch_add(&block->cache->bytes, request->size);
    bool takes = accepts_writes(block);
    if (takes) {
        write_copy(block, request);
    }
    atomic_store(&block->cache->bytes, count_bytes(block->cache));
    return takes;
}

/*
 * The generation that must be written before a request that passes the cache. A guest that has stopped flushing relies on the
 * order of all its writes.
 */
static uint64_t find_awaited(const struct virtio_block *block, const struct block_request *request)
{
    struct block_cache *cache = block->cache;
    bool all = request->kind == BLOCK_FLUSH || !guest_flushes(block);
    uint64_t from = all ? 0 : request->offset, until = all ? UINT64_MAX : request->offset + request->size;
    struct cache_run run;
    if (cache_lines_find(open_of(cache), from, until, &run)) {
        return cache->sealed_number + 1;
    }
    return cache_lines_find(sealed_of(cache), from, until, &run) ? cache->sealed_number : 0;
}

bool block_cache_takes(struct virtio_block *block, struct block_request *request)
{
    struct block_cache *cache = block->cache;
    if (cache == NULL || request->cache.has_passed) {
        return false;
    }
    if (request->kind == BLOCK_FLUSH) {
        cache->driver.has_flushed = true;
        cache->driver.omits_flushes = false;
    }
    if (request->kind == BLOCK_READ) {
        return read_takes(block, request);
    }
    if ((request->kind == BLOCK_WRITE || request->kind == BLOCK_ZEROES) && write_takes(block, request)) {
        return true;
    }
    uint64_t settle_until_ns = atomic_load(&cache->settle_until_ns);
    if (settle_until_ns != 0 && request->kind != BLOCK_FLUSH && atomic_load(&cache->enabled) &&
        clock_now_ns() < settle_until_ns) {
        wake_at(cache, settle_until_ns);
        request_wait(block, request, 0);
        return true;
    }
    if (request->cache.awaited_number == 0) {
        request->cache.awaited_number = find_awaited(block, request);
    }
    if (request->cache.awaited_number > cache->written_number) {
        request_wait(block, request, request->cache.awaited_number);
        return true;
    }
    request->cache.has_passed = true;
    return false;
}

/* ---- writing back ---- */

bool block_cache_seal(struct virtio_block *block)
{
    struct block_cache *cache = block->cache;
    if (cache == NULL || open_of(cache)->count == 0 || sealed_of(cache)->count != 0) {
        return false;
    }
    if (cache->wanted_number <= cache->sealed_number && accepts_writes(block) && virtio_running(&block->virtio) &&
        !block_changes_holds(block)) {
        if (clock_now_ns() < cache->opened_ns + AGE_NS) {
            wake_at(cache, cache->opened_ns + AGE_NS);
            return false;
        }
        /* DOS and FreeBSD's UFS never flush. Nor does a Linux that turned the cache off before it hibernated. */
        cache->driver.omits_flushes = !cache->driver.has_flushed && cache->driver.first_write_ns != 0 &&
                                      cache->opened_ns >= cache->driver.first_write_ns + UNFLUSHED_NS;
    }
    cache->sealed_number++;
    cache->next_offset = 0;
    block_io_wake(block);
    return true;
}

/* A part of a unit gets a request of its own, because it needs a read first. */
static void writeback_add(struct virtio_block *block, struct cache_run run)
{
    struct block_cache *cache = block->cache;
    struct block_request *request = block_request_allocate(block);
    size_t unit_rest = block->unit_bytes - run.offset % block->unit_bytes;
    bool is_partial = unit_rest < block->unit_bytes || run.size < block->unit_bytes;
    size_t most = is_partial ? unit_rest : BLOCK_SUBMIT_MAX;
    run.size = run.size < most ? run.size : most;
    request->kind = BLOCK_WRITE;
    request->offset = run.offset;
    request->size = is_partial ? run.size : run.size - run.size % block->unit_bytes;
    request->done = request->retries = request->queue_index = 0;
    request->writeback = run.data;
    request->bounce =
        is_partial ? cache->memory + DISK_CACHE_BYTES + (request - block->requests) * BLOCK_DISK_ALIGN_MAX : NULL;
    cache->next_offset = request->offset + request->size;
    cache->request_count++;
    block_io_requeue(block, request);
}

bool block_cache_prepare(struct virtio_block *block)
{
    struct block_cache *cache = block->cache;
    struct cache_run run;
    if (cache == NULL || sealed_of(cache)->count == 0 || cache->abandoned) {
        return false;
    }
    uint64_t now_ns = clock_now_ns();
    if (now_ns < cache->retry_ns || lease_is_over(block)) {
        wake_at(cache, now_ns < cache->retry_ns ? cache->retry_ns : now_ns + LEASE_POLL_NS);
        return false;
    }
    while (cache->request_count < BLOCK_WRITEBACKS &&
           cache_lines_find(sealed_of(cache), cache->next_offset, UINT64_MAX, &run)) {
        writeback_add(block, run);
    }
    return true;
}

void block_cache_postpone(struct virtio_block *block)
{
    block->cache->retry_ns = clock_now_ns() + RETRY_NS;
}

void block_cache_written(struct virtio_block *block, bool good)
{
    struct block_cache *cache = block->cache;
    struct cache_run run;
    cache->has_failed = cache->has_failed || !good;
    if (--cache->request_count > 0 || cache_lines_find(sealed_of(cache), cache->next_offset, UINT64_MAX, &run)) {
        return;
    }
    if (cache->has_failed) {
        cache->failure_count++;
        cache->next_offset = 0;
        block_cache_postpone(block);
    } else {
        cache_lines_clear(sealed_of(cache));
        cache->written_number = cache->sealed_number;
        atomic_store(&cache->bytes, count_bytes(cache));
        wake_at(cache, clock_now_ns() + AGE_NS); /* to release the memory */
    }
    if (atomic_exchange(&cache->failing, cache->has_failed) != cache->has_failed) {
        vm_state_changed(block->virtio.vm);
    }
    cache->has_failed = false;
    block_io_wake(block);
}

bool block_cache_is_dirty(const struct virtio_block *block)
{
    return block->cache != NULL && atomic_load(&block->cache->bytes) != 0;
}

bool block_cache_is_failing(const struct virtio_block *block)
{
    return block->cache != NULL && atomic_load(&block->cache->failing);
}

bool block_cache_is_unused(const struct virtio_block *block)
{
    const struct block_cache *cache = block->cache;
    return !atomic_load(&cache->enabled) && !atomic_load(&cache->bypassed) &&
           atomic_load(&cache->settle_until_ns) == 0 && !block_cache_is_dirty(block);
}

bool block_cache_drained(struct virtio_block *block)
{
    if (!block_cache_is_dirty(block) || block->cache->abandoned) {
        return true;
    }
    if (vm_quit_wanted(block->virtio.vm) &&
        (lease_is_over(block) || block_cache_is_failing(block) || atomic_load(&block->no_room))) {
        log_warn(vm_log(block->virtio.vm), "disk %s: unflushed writes are dropped, as in a power failure", block->path);
        block->cache->abandoned = true;
    }
    return block->cache->abandoned;
}

/* ---- control ---- */

void block_cache_kick(struct virtio_block *block)
{
    if (block->cache != NULL) {
        atomic_store(&block->cache_changed, true);
        (void)eventfd_write(block->uring.done_fd, 1); /* full: is set anyway */
    }
}

void block_cache_reset(struct virtio_block *block)
{
    block->cache_off = false;
    if (block_cache_is_dirty(block)) {
        block_cache_kick(block);
    }
    if (block->cache != NULL) {
        memset(&block->cache->driver, 0, sizeof(block->cache->driver));
    }
}

static struct virtio_block *next_with_cache(struct device *devices, struct virtio_block *block)
{
    while ((block = virtio_block_next(devices, block)) != NULL && block->cache == NULL) {
    }
    return block;
}

void block_cache_enable(struct device *devices, char *const *paths, size_t count)
{
    for (struct virtio_block *block = NULL; (block = next_with_cache(devices, block)) != NULL;) {
        bool on = false;
        for (size_t i = 0; i < count; i++) {
            on = on || strcmp(paths[i], block->path) == 0;
        }
        atomic_store(&block->cache->enabled, on);
        block_cache_kick(block);
    }
}

size_t block_cache_paths(struct device *devices, char **ret_paths)
{
    size_t count = 0;
    for (struct virtio_block *block = NULL; (block = next_with_cache(devices, block)) != NULL;) {
        if (atomic_load(&block->cache->enabled)) {
            ret_paths[count++] = block->path;
        }
    }
    return count;
}

void block_cache_bypass(struct device *devices, bool on)
{
    for (struct virtio_block *block = NULL; (block = next_with_cache(devices, block)) != NULL;) {
        if (atomic_exchange(&block->cache->bypassed, on) != on) {
            block_cache_kick(block);
        }
    }
}

void block_cache_settle(struct device *devices, uint64_t until_ns)
{
    for (struct virtio_block *block = NULL; (block = next_with_cache(devices, block)) != NULL;) {
        atomic_store(&block->cache->settle_until_ns, until_ns);
        block_cache_kick(block);
    }
}

uint64_t block_cache_bytes(struct device *devices)
{
    uint64_t bytes = 0;
    for (struct virtio_block *block = NULL; (block = next_with_cache(devices, block)) != NULL;) {
        bytes += atomic_load(&block->cache->bytes) + block_shortcut_is_dirty(block);
    }
    return bytes;
}

/* ---- making and releasing ---- */

static void timer_due(void *owner)
{
    struct virtio_block *block = owner;
    struct block_cache *cache = block->cache;
    pthread_mutex_lock(&block->virtio.lock);
    cache->armed_ns = 0;
    if (cache->touched && count_bytes(cache) == 0) {
        cache->touched = madvise(cache->memory, MEMORY_BYTES, MADV_DONTNEED) != 0;
    }
    block_io_wake(block);
    block_io_continue(block);
    pthread_mutex_unlock(&block->virtio.lock);
}

int block_cache_init(struct virtio_block *block, bool enabled, struct error *err)
{
    struct block_cache *cache = calloc(1, sizeof(*cache));
    void *memory = cache == NULL ? MAP_FAILED
                                 : mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE,
                                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) {
        free(cache);
        return error_set(err, -ENOMEM, "out of memory for disk %s", block->path);
    }
    (void)madvise(memory, MEMORY_BYTES, MADV_DONTDUMP); /* else a core dump has the guest's data */
    cache->memory = cache->generations[0].data = memory;
    cache->generations[1].data = cache->memory + CACHE_LINES_BYTES;
    atomic_store(&cache->enabled, enabled);
    block->cache = cache;
    return 0;
}

int block_cache_attach(struct virtio_block *block)
{
    return block->cache == NULL
               ? 0
               : event_loop_timer_create(vm_io_loop(block->virtio.vm), timer_due, block, &block->cache->timer);
}

void block_cache_done(struct virtio_block *block)
{
    if (block->cache != NULL) {
        event_loop_remove(block->cache->timer);
        (void)munmap(block->cache->memory, MEMORY_BYTES); /* valid arguments */
        free(block->cache);
    }
}
