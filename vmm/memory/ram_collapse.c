/* SPDX-License-Identifier: Apache-2.0 */
/* See ram_collapse.h. */
#include "vmm/memory/ram_collapse.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "vmm/memory/ram_backing.h"

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* Linux 6.1 */
#endif

#define HUGE_BYTES RAM_BACKING_HUGE_BYTES
/* A thread that copies 1 GB/s finishes its part within a minute. */
#define PART_BYTES  (UINT64_C(32) << 30)
#define THREADS_MAX 8u
/* Each call first drains the page lists of all processors, and cannot be interrupted. */
#define CALL_BYTES (16 * HUGE_BYTES)
/* A page that is under I/O cannot be moved, and the host may have no free huge page for a while. */
#define PASSES_MAX     6u
#define RETRY_FIRST_MS 500
#define PAUSED_MS      200

struct part {
    struct ram_collapse *collapse;
    uint64_t start, end;
    pthread_t thread;
    bool started;
};

struct ram_collapse {
    const struct ram_backing *backing;
    const atomic_bool *paused;
    int stop_fd;
    struct part parts[THREADS_MAX];
};

/* Waits at least `wait_ms`, and then while the work is paused. False: it is stopped. */
static bool may_go_on(const struct ram_collapse *collapse, int wait_ms)
{
    struct pollfd stop = {.fd = collapse->stop_fd, .events = POLLIN};
    while (poll(&stop, 1, wait_ms) <= 0) {
        if (!atomic_load(collapse->paused)) {
            return true;
        }
        wait_ms = PAUSED_MS;
    }
    return false;
}

/* The next run of huge pages in [from, end) of which each has data; false if there is none. */
static bool run_find(const struct ram_backing *backing, uint64_t from, uint64_t end, uint64_t *ret_start,
                     uint64_t *ret_end)
{
    uint64_t data = 0;
    uint64_t data_end = 0;
    if (ram_backing_populated(backing, from, end, &data, &data_end) <= 0) {
        return false;
    }
    uint64_t start = data - data % HUGE_BYTES;
    uint64_t at = start + HUGE_BYTES;
    while (at < end && at - start < CALL_BYTES &&
           ram_backing_populated(backing, at, at + HUGE_BYTES, &data, &data_end) > 0) {
        at += HUGE_BYTES;
    }
    *ret_start = start;
    *ret_end = at;
    return true;
}

/* True if another pass may get further. */
static bool pass_run(const struct part *part)
{
    const struct ram_backing *backing = part->collapse->backing;
    bool again = false;
    uint64_t start = 0;
    uint64_t end = part->start;
    while (may_go_on(part->collapse, 0) && run_find(backing, end, part->end, &start, &end)) {
        if (madvise(backing->mapping + start, end - start, MADV_COLLAPSE) != 0 && errno != EINVAL) {
            again = true;
        }
    }
    return again;
}

static void *part_main(void *owner)
{
    const struct part *part = owner;
    bool again = pass_run(part);
    for (unsigned pass = 1; again && pass < PASSES_MAX; pass++) {
        again = may_go_on(part->collapse, RETRY_FIRST_MS << (pass - 1)) && pass_run(part);
    }
    return NULL;
}

struct ram_collapse *ram_collapse_start(const struct ram_backing *backing, const atomic_bool *paused)
{
    struct ram_collapse *collapse = backing->has_huge_pages ? calloc(1, sizeof(*collapse)) : NULL;
    if (collapse == NULL) {
        return NULL;
    }
    *collapse = (struct ram_collapse){.backing = backing, .paused = paused, .stop_fd = eventfd(0, EFD_CLOEXEC)};
    if (collapse->stop_fd < 0) {
        free(collapse);
        return NULL;
    }
    uint64_t pages = backing->size_bytes / HUGE_BYTES;
    uint64_t count = (backing->size_bytes + PART_BYTES - 1) / PART_BYTES;
    count = count < THREADS_MAX ? count : THREADS_MAX;
    for (uint64_t i = 0; i < count; i++) {
        struct part *part = &collapse->parts[i];
        *part = (struct part){
            .collapse = collapse, .start = pages * i / count * HUGE_BYTES, .end = pages * (i + 1) / count * HUGE_BYTES};
        part->started = pthread_create(&part->thread, NULL, part_main, part) == 0;
    }
    return collapse;
}

void ram_collapse_free(struct ram_collapse *collapse)
{
    if (collapse == NULL) {
        return;
    }
    (void)eventfd_write(collapse->stop_fd, 1); /* full means that it is readable */
    for (unsigned i = 0; i < THREADS_MAX; i++) {
        if (collapse->parts[i].started) {
            CHECK(pthread_join(collapse->parts[i].thread, NULL) == 0);
        }
    }
    cleanup_fd(&collapse->stop_fd);
    free(collapse);
}
