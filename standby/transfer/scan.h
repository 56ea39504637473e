/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the ranges of a batch once, in ascending order and with one request at a time, while a second thread works on what
 * was read. Long ranges bypass the page cache, and short ones leave nothing in it.
 */
#ifndef DROVER_STANDBY_TRANSFER_SCAN_H
#define DROVER_STANDBY_TRANSFER_SCAN_H

#include <stdatomic.h>

#include "standby/extents.h"

#define SCAN_BOUNDS_MAX    1024u
#define SCAN_SCRATCH_BYTES (8u << 20)

struct scan_ranges {
    uint64_t bounds[SCAN_BOUNDS_MAX]; /* pairs of begin and end, in whole blocks */
    size_t count;
    uint64_t bytes;
};

struct scan {
    const struct extents_disk *disk;
    const struct scan_ranges *ranges; /* at least one */
    uint8_t *buffer;                  /* of scan_buffer_create() */
    bool keeps;                       /* the buffer takes all ranges, back to back; else it has SCAN_SCRATCH_BYTES */
    bool skips_errors;                /* parts that cannot be read are left out, without a retry */
    uint64_t until_ms;                /* no part is begun after this time (-ETIMEDOUT); 0: no limit */
    /* Gets each part in order. `position` counts the bytes of the ranges before it. */
    void (*use)(void *owner, uint64_t position, const uint8_t *data, size_t size);
    /* Optional: makes these bytes of the disk readable. May run beside `use`. */
    int (*patch)(void *owner, uint64_t offset, size_t size);
    void *owner;
    atomic_bool *advanced; /* set after each read */
};

/* Memory for direct I/O, to be freed with free(). NULL: there is none. */
uint8_t *scan_buffer_create(size_t size);
/* Removes the ranges from the page cache, unless they have yet to be written. */
void scan_drop_cache(const struct extents_disk *disk, const struct scan_ranges *ranges);
/* -errno */
int scan_run(const struct scan *scan);

#endif
