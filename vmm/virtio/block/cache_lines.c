/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/block/cache_lines.h"

#include <assert.h>
#include <string.h>

#include "vmm/storage/block_disk.h"

#define LINE      DISK_CACHE_LINE_BYTES
#define SECTORS   (LINE / BLOCK_SECTOR_SIZE)
#define WORD_BITS 64u

static_assert(SECTORS == 2 * WORD_BITS, "a line has a bit for each sector");

/* The first line that ends after `offset`, or the number of lines. */
static unsigned line_search(const struct cache_lines *lines, uint64_t offset)
{
    unsigned low = 0, high = lines->count;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (lines->lines[middle].offset + LINE <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The offset of the line's first sector from `from` on whose bit equals `written`, or the line's end. */
static uint64_t sector_search(const struct cache_line *line, uint64_t from, bool written)
{
    uint64_t sector = from > line->offset ? (from - line->offset) / BLOCK_SECTOR_SIZE : 0;
    for (; sector < SECTORS; sector += WORD_BITS - sector % WORD_BITS) {
        uint64_t word = line->written[sector / WORD_BITS];
        uint64_t bits = (written ? word : ~word) >> sector % WORD_BITS;
        if (bits != 0) {
            return line->offset + (sector + (unsigned)__builtin_ctzll(bits)) * BLOCK_SECTOR_SIZE;
        }
    }
    return line->offset + LINE;
}

bool cache_lines_put(struct cache_lines *lines, uint64_t from, uint64_t until, struct cache_run *ret_run)
{
    unsigned index = line_search(lines, from);
    struct cache_line *line = &lines->lines[index];
    bool is_new = index == lines->count || line->offset > from;
    if (lines->run_count == CACHE_LINES_RUNS_MAX || (is_new && lines->count == CACHE_LINES_MAX)) {
        return false;
    }
    if (is_new) {
        memmove(line + 1, line, (lines->count - index) * sizeof(*line));
        *line = (struct cache_line){.offset = from - from % LINE, .data = lines->data + (size_t)lines->count++ * LINE};
    }
    size_t first = from - line->offset, end = until - line->offset < LINE ? until - line->offset : LINE;
    uint64_t nearest = sector_search(line, first > 0 ? from - BLOCK_SECTOR_SIZE : from, true) - line->offset;
    lines->run_count += nearest > end || nearest == LINE; /* it touches no other run */
    for (size_t sector = first / BLOCK_SECTOR_SIZE; sector < end / BLOCK_SECTOR_SIZE; sector++) {
        line->written[sector / WORD_BITS] |= UINT64_C(1) << sector % WORD_BITS;
    }
    *ret_run = (struct cache_run){.offset = from, .size = end - first, .data = line->data + first};
    return true;
}

bool cache_lines_find(const struct cache_lines *lines, uint64_t from, uint64_t until, struct cache_run *ret_run)
{
    const struct cache_line *line = &lines->lines[line_search(lines, from)], *behind = &lines->lines[lines->count];
    if (line < behind && sector_search(line, from, true) == line->offset + LINE) {
        line++; /* no line is empty */
    }
    uint64_t begin = line < behind ? sector_search(line, from, true) : until;
    if (begin >= until) {
        return false;
    }
    *ret_run = (struct cache_run){.offset = begin, .data = line->data + (begin - line->offset)};
    uint64_t end = sector_search(line, begin, false);
    for (; end < until && line + 1 < behind && line[1].offset == end && line[1].data == line->data + LINE; line++) {
        end = sector_search(line + 1, end, false);
    }
    ret_run->size = (end < until ? end : until) - begin;
    return true;
}

void cache_lines_clear(struct cache_lines *lines)
{
    lines->count = lines->run_count = 0;
}
