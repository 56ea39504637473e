/* SPDX-License-Identifier: Apache-2.0 */
/* One generation of a write cache: the written sectors of a bounded number of lines. Offsets and sizes are whole sectors. Pure. */
#ifndef DROVER_VMM_VIRTIO_BLOCK_CACHE_LINES_H
#define DROVER_VMM_VIRTIO_BLOCK_CACHE_LINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/disk/disk_cache.h"

/* These two bound the seeks and requests of a write-back, and thus the duration of a flush on hard disks. */
#define CACHE_LINES_MAX      (DISK_CACHE_LINES / 2)
#define CACHE_LINES_RUNS_MAX 1024u
#define CACHE_LINES_BYTES    ((size_t)CACHE_LINES_MAX * DISK_CACHE_LINE_BYTES)

struct cache_lines {
    uint8_t *data; /* CACHE_LINES_BYTES, borrowed */
    unsigned count, run_count;
    struct cache_line {
        uint64_t offset;
        uint8_t *data;
        uint64_t written[2];  /* a bit for each sector */
    } lines[CACHE_LINES_MAX]; /* by ascending offset */
};

/* Written sectors that are contiguous on the disk and in memory. */
struct cache_run {
    uint64_t offset;
    size_t size;
    uint8_t *data;
};

/* Marks the beginning of [from, until) as written; the caller fills the run. False: the generation is full. */
bool cache_lines_put(struct cache_lines *lines, uint64_t from, uint64_t until, struct cache_run *ret_run);
/* The first run within [from, until), if there is one. */
bool cache_lines_find(const struct cache_lines *lines, uint64_t from, uint64_t until, struct cache_run *ret_run);
void cache_lines_clear(struct cache_lines *lines);

#endif
