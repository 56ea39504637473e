/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/repair/repair_chunk.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "storage/disk/bad_sector.h"

#define SECTOR       ((size_t)LOST_SECTOR_BYTES)
#define ACTION(name) DROVER__REPAIR_ACTION__REPAIR_ACTION_##name

void repair_chunk_init(struct repair_chunk *chunk, uint64_t offset, uint32_t bytes)
{
    CHECK(bytes <= REPAIR_CHUNK_BYTES_MAX && bytes % SECTOR == 0);
    chunk->offset = offset;
    chunk->bytes = bytes;
    memset(chunk->unreadable, 0, sizeof(chunk->unreadable));
}

bool repair_chunk_has_unreadable(const struct repair_chunk *chunk)
{
    return memchr(chunk->unreadable, 1, chunk->bytes / SECTOR) != NULL;
}

bool repair_chunk_has_marker(const struct repair_chunk *chunk, size_t sector)
{
    return !chunk->unreadable[sector] &&
           lost_sector_is_marked(chunk->data + sector * SECTOR, chunk->offset + sector * SECTOR);
}

bool repair_chunk_is_to_mark(const struct repair_chunk *chunk, const Drover__RepairRange *range)
{
    return range->unmarked && range->offset < chunk->offset + chunk->bytes &&
           chunk->offset < range->offset + range->bytes;
}

/* ---- reading ------------------------------------------------------------------------- */

static int read_part(struct repair_chunk *chunk, const struct repair_reader *reader, size_t at, size_t size)
{
    return reader->read(reader->owner, chunk->offset + at, chunk->data + at, size);
}

/* Sets `*doubtful` for an error that a cable or a controller could have caused as well. */
static int read_sectors(struct repair_chunk *chunk, const struct repair_reader *reader, size_t begin, size_t end,
                        bool *doubtful)
{
    for (size_t at = begin; at < end; at += reader->sector_bytes) {
        int rv = read_part(chunk, reader, at, reader->sector_bytes);
        if (rv != 0 && !bad_sector_is_error(rv)) {
            return rv;
        }
        *doubtful |= rv == -EIO || rv == -EREMOTEIO;
        memset(chunk->unreadable + at / SECTOR, rv != 0, reader->sector_bytes / SECTOR);
    }
    return 0;
}

static int read_runs(struct repair_chunk *chunk, const struct repair_reader *reader, enum repair_known known,
                     bool *doubtful)
{
    int rv = 0;
    for (size_t begin = 0, end = 0; rv == 0 && begin < chunk->bytes; begin = end) {
        bool flagged = chunk->unreadable[begin / SECTOR];
        while (end < chunk->bytes && chunk->unreadable[end / SECTOR] == flagged) {
            end += reader->sector_bytes;
        }
        if (flagged ? known == REPAIR_KNOWN_RETRY : read_part(chunk, reader, begin, end - begin) != 0) {
            rv = read_sectors(chunk, reader, begin, end, doubtful);
        }
    }
    return rv;
}

/* RAID layers report a bad sector as any other error. It counts if it repeats, while other sectors can be read. */
int repair_chunk_read(struct repair_chunk *chunk, const struct repair_reader *reader, enum repair_known known)
{
    uint8_t first[sizeof(chunk->unreadable)];
    bool doubtful = false;
    int rv = read_runs(chunk, reader, known, &doubtful);
    if (rv != 0 || !doubtful) {
        return rv;
    }
    memcpy(first, chunk->unreadable, sizeof(first));
    bool partly = memchr(first, 0, chunk->bytes / SECTOR) != NULL;
    if (!partly && !reader->is_alive(reader->owner)) {
        return -EIO;
    }
    rv = read_runs(chunk, reader, REPAIR_KNOWN_RETRY, &doubtful);
    bool steady = memcmp(first, chunk->unreadable, sizeof(first)) == 0 && (partly || reader->is_alive(reader->owner));
    return rv != 0 || steady || !repair_chunk_has_unreadable(chunk) ? rv : -EIO;
}

int repair_chunk_decode(struct repair_chunk *chunk, const Drover__BlockAnswer *answer)
{
    if (answer->data.len != chunk->bytes || answer->unreadable.len != chunk->bytes / SECTOR) {
        return DROVER_EMALFORMED;
    }
    memcpy(chunk->data, answer->data.data, chunk->bytes);
    for (size_t i = 0; i < answer->unreadable.len; i++) {
        chunk->unreadable[i] = answer->unreadable.data[i] != 0;
    }
    return 0;
}

/* ---- what replaces a sector ---------------------------------------------------------- */

enum filling {
    FILLING_NONE,
    FILLING_SOURCE,
    FILLING_ZEROS,
    FILLING_MARKER,
    FILLING_LATER,
    FILLING_UNKNOWN,
};

static const Drover__RepairRange *find_range(const Drover__RepairView *view, uint64_t offset)
{
    for (size_t i = 0; i < view->n_ranges; i++) {
        if (offset >= view->ranges[i]->offset && offset - view->ranges[i]->offset < view->ranges[i]->bytes) {
            return view->ranges[i];
        }
    }
    return NULL;
}

static enum filling choose(const struct repair_chunk *chunk, const struct repair_chunk *source, size_t sector,
                           const Drover__RepairView *view)
{
    uint64_t offset = chunk->offset + sector * SECTOR;
    bool bad = chunk->unreadable[sector], supplied = source != NULL && !source->unreadable[sector];
    if (!bad && !repair_chunk_has_marker(chunk, sector)) {
        return FILLING_NONE;
    }
    if (bad && supplied && view->source_equal) {
        return FILLING_SOURCE;
    }
    if (bad && offset >= view->size_bytes) {
        return FILLING_ZEROS;
    }
    /* Where a marked range has become unreadable, the guest may have written since: that is a new loss. */
    const Drover__RepairRange *range = find_range(view, offset);
    if (range == NULL || (bad && !range->unmarked)) {
        return bad ? FILLING_UNKNOWN : FILLING_NONE;
    }
    if (range->action == ACTION(FETCH) && supplied && !repair_chunk_has_marker(source, sector)) {
        return FILLING_SOURCE;
    }
    if (range->action == ACTION(ZERO)) {
        return FILLING_ZEROS;
    }
    return !bad ? FILLING_NONE : view->may_mark ? FILLING_MARKER : FILLING_LATER;
}

enum repair_outcome repair_chunk_fill(struct repair_chunk *chunk, const struct repair_chunk *source,
                                      const Drover__RepairView *view)
{
    bool changed = false, waits = false;
    for (size_t i = 0; i < chunk->bytes / SECTOR; i++) {
        enum filling filling = choose(chunk, source, i, view);
        if (filling == FILLING_UNKNOWN) {
            return REPAIR_OUTCOME_UNREADABLE;
        }
        changed |= filling != FILLING_NONE;
        waits |= filling == FILLING_LATER;
    }
    for (size_t i = 0; changed && !waits && i < chunk->bytes / SECTOR; i++) {
        enum filling filling = choose(chunk, source, i, view);
        uint8_t *data = chunk->data + i * SECTOR;
        if (filling == FILLING_SOURCE && source != NULL) {
            memcpy(data, source->data + i * SECTOR, SECTOR);
        } else if (filling == FILLING_ZEROS) {
            memset(data, 0, SECTOR);
        } else if (filling == FILLING_MARKER) {
            lost_sector_mark(data, chunk->offset + i * SECTOR);
        }
    }
    return changed && !waits ? REPAIR_OUTCOME_REWRITE : REPAIR_OUTCOME_UNCHANGED;
}
