/* SPDX-License-Identifier: Apache-2.0 */
/* Copies ranges of a disk with several requests in flight. Zeros take no space in the target. Blocking. */
#ifndef DROVER_STANDBY_POOL_MOVE_COPY_RANGES_H
#define DROVER_STANDBY_POOL_MOVE_COPY_RANGES_H

#include <stdbool.h>

#include "storage/byte_ranges.h"

struct copy_shortcut;
struct copy_source;
struct error;
struct write_through;

#define COPY_RANGES_THREADS      8u
#define COPY_RANGES_PIECE_BYTES  (UINT64_C(2) << 20)
#define COPY_RANGES_MEMORY_BYTES (COPY_RANGES_THREADS * COPY_RANGES_PIECE_BYTES)

struct copy_ranges {
    struct copy_source *source;
    struct write_through *target;
    struct copy_shortcut *shortcut; /* to the target; NULL: none */
    uint8_t *memory;                /* COPY_RANGES_MEMORY_BYTES, aligned for direct I/O */
    bool is_blank;                  /* the target has only zeros in these ranges */
    /* After each piece, by one thread at a time. An error ends the copy. */
    int (*progress)(void *owner, uint64_t bytes, struct error *err);
    void *owner;
};

/* The ranges are whole chunks (disk_changes.h) that begin within the source. They are durable on a device afterwards. */
int copy_ranges_run(const struct copy_ranges *copy, const struct byte_range *ranges, size_t count, struct error *err);

#endif
