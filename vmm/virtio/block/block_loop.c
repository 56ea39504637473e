/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A busy disk gets an I/O thread and an event loop of its own, and gives them up when it is idle again. Only the main
 * thread may create threads, and only the shared I/O thread may change its own loop, so each way takes several steps:
 *
 *           shared thread:        main thread:       shared thread:
 *           it is busy            creates thread     gives the sources
 *   SHARED ------------> WANTED -------------> MADE ----------------> OWN
 *      ^                                        | failed               | own thread: it is idle,
 *      |                                        v                      v and the loop stops
 *      '-------------------------------------- DONE <--------------- IDLE
 *           main thread: joins the thread            shared thread: takes the sources back
 *
 * Posted calls name the VM and not the disk, which may be unplugged before they run. A step that fails for lack of
 * resources leaves the disk with a loop that serves it.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "vmm/host/event_loop.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/vm.h"

/* A disk is busy when it gets this many requests within BUSY_NS, and idle with fewer within IDLE_NS. */
#define BUSY_REQUESTS 256u
#define BUSY_NS       NS_PER_S
#define IDLE_NS       (5 * NS_PER_S)

enum state { SHARED, WANTED, MADE, OWN, IDLE, DONE };

static void shared_steps(void *owner);

static bool is_of_disk(const void *owner, const void *context)
{
    const struct virtio_block *block = context;
    bool found = owner == block || (block->vhost != NULL && owner == block->vhost);

    for (unsigned i = 0; i < block->virtio.queue_count && !found; i++) {
        found = owner == &block->virtio.queues[i];
    }
    return found;
}

static int sources_take_back(struct virtio_block *block)
{
    return event_loop_transfer(block->own.loop, vm_io_loop(block->virtio.vm), is_of_disk, block);
}

/* ---- on the disk's own thread ---- */

static void idle_check(void *owner)
{
    struct virtio_block *block = ((struct block_loop *)owner)->block;

    pthread_mutex_lock(&block->virtio.lock);
    if (block->own.request_count < BUSY_REQUESTS) {
        event_loop_stop(block->own.loop);
    }
    block->own.request_count = 0;
    pthread_mutex_unlock(&block->virtio.lock);
    (void)event_loop_timer_set(block->own.idle_timer, clock_now_ns() + IDLE_NS); /* else the thread stays */
}

/* The kernel cancels the io_uring requests of a thread that ends. */
static bool has_requests_out(struct virtio_block *block)
{
    pthread_mutex_lock(&block->virtio.lock);
    bool any = block->submitted_count > 0;
    pthread_mutex_unlock(&block->virtio.lock);
    return any;
}

static void *serve(void *argument)
{
    struct virtio_block *block = argument;
    struct block_loop *own = &block->own;
    struct vm *vm = block->virtio.vm;
    char name[16];

    (void)snprintf(name, sizeof(name), "io-disk-%u", block->virtio.device.instance); /* for people only */
    (void)pthread_setname_np(pthread_self(), name);
    vm_thread_confine(vm, SECCOMP_ROLE_IO);
    for (;;) {
        while (sem_wait(&own->go) < 0) {
            CHECK(errno == EINTR);
        }
        if (atomic_load(&own->ending)) {
            return NULL;
        }
        do {
            CHECK(event_loop_run(own->loop) == 0);
        } while (!atomic_load(&own->ending) && has_requests_out(block));
        atomic_store(&own->state, IDLE);
        /* No loop serves the disk until this call is posted. */
        while (!atomic_load(&own->ending) && event_loop_post(vm_io_loop(vm), shared_steps, vm) < 0) {
            (void)usleep(VIRTIO_RETRY_MS * 1000); /* a shorter sleep does no harm */
        }
    }
}

/* ---- on the main thread ---- */

static int thread_create(struct virtio_block *block)
{
    struct block_loop *own = &block->own;
    int result = event_loop_create(&own->loop);

    if (result < 0) {
        return result;
    }
    own->block = block;
    atomic_store(&own->ending, false);
    CHECK(sem_init(&own->go, 0, 0) == 0);
    result = event_loop_timer_create(own->loop, idle_check, own, &own->idle_timer);
    result = result < 0 ? result : event_loop_timer_set(own->idle_timer, clock_now_ns() + IDLE_NS);
    result = result < 0 ? result : -pthread_create(&own->thread, NULL, serve, block);
    if (result < 0) {
        (void)sem_destroy(&own->go); /* nobody waits for it */
        event_loop_free(own->loop);
        own->loop = NULL;
    }
    return result;
}

static void thread_join(struct block_loop *own)
{
    atomic_store(&own->ending, true);
    event_loop_stop(own->loop);
    CHECK(sem_post(&own->go) == 0);
    CHECK(pthread_join(own->thread, NULL) == 0);
    (void)sem_destroy(&own->go); /* nobody waits for it */
}

static void loop_free(struct block_loop *own)
{
    event_loop_free(own->loop);
    own->loop = NULL;
    atomic_store(&own->state, SHARED);
}

static void main_steps(void *owner)
{
    struct vm *vm = owner;
    struct virtio_block *block = NULL;

    while ((block = virtio_block_next(vm_devices(vm), block)) != NULL) {
        unsigned state = atomic_load(&block->own.state);

        if (state == WANTED) {
            atomic_store(&block->own.state, thread_create(block) == 0 ? MADE : SHARED);
            (void)event_loop_post(vm_io_loop(vm), shared_steps, vm); /* else the shared loop keeps the disk */
        } else if (state == DONE) {
            thread_join(&block->own);
            loop_free(&block->own);
        }
    }
}

void block_loop_end(struct device *device)
{
    struct virtio_block *block = (struct virtio_block *)device;

    if (block->own.loop != NULL) {
        thread_join(&block->own);
        /* It needs only what the shared loop had before, and there is no other loop left to serve the disk. */
        CHECK(sources_take_back(block) == 0);
        loop_free(&block->own);
    }
}

/* ---- on the shared I/O thread ---- */

static void shared_steps(void *owner)
{
    struct vm *vm = owner;
    struct virtio_block *block = NULL;

    while ((block = virtio_block_next(vm_devices(vm), block)) != NULL) {
        struct block_loop *own = &block->own;
        unsigned state = atomic_load(&own->state);

        if (state != MADE && state != IDLE) {
            continue;
        }
        bool is_own = state == MADE ? event_loop_transfer(vm_io_loop(vm), own->loop, is_of_disk, block) == 0
                                    : sources_take_back(block) < 0;
        if (is_own) {
            atomic_store(&own->state, OWN);
            CHECK(sem_post(&own->go) == 0);
        } else {
            atomic_store(&own->state, DONE);
            (void)event_loop_post(vm_main_loop(vm), main_steps, vm); /* else the thread is joined later */
        }
    }
}

/* ---- on the thread that serves the disk ---- */

void block_loop_count(struct virtio_block *block)
{
    struct block_loop *own = &block->own;
    struct vm *vm = block->virtio.vm;

    if (++own->request_count < BUSY_REQUESTS || atomic_load(&own->state) != SHARED) {
        return;
    }
    uint64_t now_ns = clock_now_ns();

    if (now_ns - own->counted_since_ns <= BUSY_NS && vm_config(vm)->disk_threads) {
        atomic_store(&own->state, WANTED);
        (void)event_loop_post(vm_main_loop(vm), main_steps, vm); /* else the shared loop keeps the disk */
    }
    own->counted_since_ns = now_ns;
    own->request_count = 0;
}

struct event_loop *block_loop_current(struct virtio_block *block)
{
    return atomic_load(&block->own.state) == OWN ? block->own.loop : vm_io_loop(block->virtio.vm);
}
