/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects block devices that accept requests and complete none, from the kernel's I/O statistics. Reading these does not
 * touch the device, so it is safe on the event loop.
 */
#ifndef DROVER_STORAGE_IO_STALL_H
#define DROVER_STORAGE_IO_STALL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct storage_pool;

/* The pool's data and metadata volumes, and the devices below the first. */
#define IO_STALL_POOL_DEVICES (LIMIT_POOL_DEVICES + 2)

/* One device. Zero it to start. */
struct io_stall {
    uint64_t completed; /* requests, at the last sample */
    uint64_t since_ms;  /* the first sample with requests in flight and that count; 0: none are in flight */
};

struct io_stall_pool {
    struct io_stall devices[IO_STALL_POOL_DEVICES];
};

/*
 * Takes a sample from the text of a device's sysfs file `stat`. Returns for how long requests have been in flight without a
 * completion. Text that cannot be parsed counts as an idle device. Pure.
 */
uint64_t io_stall_sample(struct io_stall *stall, const char *text, uint64_t now_ms);
/* The same for the device that a disk's DRBD writes to. */
uint64_t io_stall_disk(struct io_stall *stall, const char *uid, uint64_t now_ms);
/*
 * The longest stall below the thin pool. A full pool, a snapshot and a slow peer all hold requests further up, so they do not
 * show here.
 */
uint64_t io_stall_pool(struct io_stall_pool *stalls, const struct storage_pool *pool, uint64_t now_ms);

#endif
