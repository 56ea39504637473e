/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One chunk of a thin pool, and what replaces its bad sectors. A chunk is always rewritten whole: for a smaller write the pool
 * would copy a shared chunk first, and fail at the bad sector.
 */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_CHUNK_H
#define DROVER_STANDBY_REPAIR_REPAIR_CHUNK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/replica/lost_sector.h"
#include "proto/standby.pb-c.h"

#define REPAIR_CHUNK_BYTES_MAX (1u << 20)

struct repair_chunk {
    _Alignas(4096) uint8_t data[REPAIR_CHUNK_BYTES_MAX];
    uint8_t unreadable[REPAIR_CHUNK_BYTES_MAX / LOST_SECTOR_BYTES]; /* a flag for each sector */
    uint64_t offset;                                                /* on the disk */
    uint32_t bytes;
};

struct repair_reader {
    int (*read)(void *owner, uint64_t offset, uint8_t *ret_data, size_t size); /* -errno */
    void *owner;
    uint32_t sector_bytes;         /* the unit in which reads fail */
    bool (*is_alive)(void *owner); /* every drive below answers other reads */
};

/* A drive can take many seconds for each read of a bad sector. */
enum repair_known {
    REPAIR_KNOWN_RETRY,
    REPAIR_KNOWN_SKIP,
};

enum repair_outcome {
    REPAIR_OUTCOME_UNCHANGED, /* nothing is to be written, or may be yet */
    REPAIR_OUTCOME_REWRITE,
    REPAIR_OUTCOME_UNREADABLE, /* a bad sector has no replacement, and is not recorded */
};

void repair_chunk_init(struct repair_chunk *chunk, uint64_t offset, uint32_t bytes);
/* Flags its bad sectors; `known` is about those that are flagged already. -errno: the device fails, and not just sectors. */
int repair_chunk_read(struct repair_chunk *chunk, const struct repair_reader *reader, enum repair_known known);
bool repair_chunk_has_unreadable(const struct repair_chunk *chunk);
bool repair_chunk_has_marker(const struct repair_chunk *chunk, size_t sector);
/* The range is unmarked, and overlaps the chunk. */
bool repair_chunk_is_to_mark(const struct repair_chunk *chunk, const Drover__RepairRange *range);
/* Changes `chunk->data` to what is to be written. `source` has the same bytes from the view's source; NULL: there is none. Pure. */
enum repair_outcome repair_chunk_fill(struct repair_chunk *chunk, const struct repair_chunk *source,
                                      const Drover__RepairView *view);
/* Takes another host's answer for this chunk. DROVER_EMALFORMED */
int repair_chunk_decode(struct repair_chunk *chunk, const Drover__BlockAnswer *answer);

#endif
