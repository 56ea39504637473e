/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/raft/raft_segment.h"

#include <string.h>

#include "base/file.h"

#define FORMAT              1u
#define WORD                8u
#define SECTOR              512u /* a disk writes at least so much at once, or nothing of it */
#define BATCH_PREAMBLE      16u /* checksums, count */
#define ENTRY_HEADER        16u
#define ENTRIES_MAX         (8u * 1024u * 1024u / 32u) /* libraft's limit */
#define CHECKSUM_POLYNOMIAL 0x04c11db7u

/*
 * A segment; all numbers little endian:
 *
 *      0        8
 *      +--------+-------+-------+-----
 *      | format | batch | batch | ...
 *      +--------+-------+-------+-----
 *
 * A batch, of one or more entries. `header` is the checksum of count and entry headers,
 * `data` that of the rest:
 *
 *      0        4      8       16
 *      +--------+------+-------+---------------+-----+------+-----
 *      | header | data | count | entry header  | ... | data | ...
 *      +--------+------+-------+---------------+-----+------+-----
 *                              | term, 8 bytes; type; 3 unused; size, 4 bytes |
 */

static uint64_t number_at(const uint8_t *at, unsigned size)
{
    uint64_t number = 0;
    for (unsigned i = size; i > 0; i--) {
        number = number << 8 | at[i - 1];
    }
    return number;
}

uint32_t raft_segment_checksum(const void *data, size_t size)
{
    uint32_t table[256];
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t value = i << 24;
        for (unsigned bit = 0; bit < 8; bit++) {
            value = value << 1 ^ ((value >> 31) != 0 ? CHECKSUM_POLYNOMIAL : 0);
        }
        table[i] = value;
    }
    const uint8_t *at = data;
    uint32_t checksum = 0;
    for (size_t i = 0; i < size; i++) {
        checksum = checksum << 8 ^ table[checksum >> 24 ^ at[i]];
    }
    return checksum;
}

/* A batch that does not check out, and how far it would reach. */
struct bad_batch {
    size_t end;
    const char *fault;
};

/* The size of the whole batch at the front, or 0 with what is wrong. */
static size_t read_batch(const uint8_t *at, size_t left, uint64_t *ret_entries,
                         struct bad_batch *bad)
{
    *bad = (struct bad_batch){.end = BATCH_PREAMBLE, .fault = "it ends inside an entry"};
    if (left < BATCH_PREAMBLE) {
        return 0;
    }
    uint64_t count = number_at(at + WORD, WORD);
    if (count == 0 || count > ENTRIES_MAX) {
        bad->fault = "an entry count is wrong";
        return 0;
    }
    size_t header = BATCH_PREAMBLE + (size_t)count * ENTRY_HEADER;
    bad->end = header;
    if (header > left) {
        return 0;
    }
    if (number_at(at, 4) != raft_segment_checksum(at + WORD, header - WORD)) {
        bad->fault = "the checksum of an entry's header is wrong";
        return 0;
    }
    uint64_t data = 0;
    for (size_t i = 0; i < count; i++) {
        data += number_at(at + BATCH_PREAMBLE + i * ENTRY_HEADER + 12, 4);
    }
    bad->end = data > left - header ? left : header + (size_t)data;
    if (data > left - header) {
        return 0;
    }
    if (number_at(at + 4, 4) != raft_segment_checksum(at + header, (size_t)data)) {
        bad->fault = "the checksum of an entry is wrong";
        return 0;
    }
    *ret_entries = count;
    return header + (size_t)data;
}

/*
 * What a crash leaves of a write: some of its sectors are as they were before, which is
 * zeros from `begin` on. Damage leaves bytes in all of them.
 */
static bool sector_missing(const uint8_t *data, size_t size, size_t begin, size_t end)
{
    for (size_t at = begin; at < end && at < size;) {
        size_t next = (at / SECTOR + 1) * SECTOR;
        next = next < size ? next : size;
        if (file_is_zero(data + at, next - at)) {
            return true;
        }
        at = next;
    }
    return false;
}

void raft_segment_read(const void *bytes, size_t size, bool open,
                       struct raft_segment *ret_segment)
{
    const uint8_t *data = bytes;
    struct raft_segment segment = {.end = RAFT_SEGMENT_WHOLE};
    struct bad_batch bad = {.end = WORD, .fault = "its format is unknown"};
    bool good = size >= WORD && number_at(data, WORD) == FORMAT;
    segment.size = good ? WORD : 0;
    while (good && segment.size < size) {
        uint64_t entries = 0;
        size_t batch =
            read_batch(data + segment.size, size - segment.size, &entries, &bad);
        good = batch != 0;
        segment.size += batch;
        segment.entry_count += entries;
    }
    if (!good && !(open && file_is_zero(data + segment.size, size - segment.size))) {
        bool torn =
            open && sector_missing(data, size, segment.size, segment.size + bad.end);
        segment.end = torn ? RAFT_SEGMENT_TORN : RAFT_SEGMENT_DAMAGED;
        segment.fault = torn ? NULL : bad.fault;
    } else if (!open && segment.entry_count == 0) {
        segment.end = RAFT_SEGMENT_DAMAGED;
        segment.fault = "it is empty";
    }
    *ret_segment = segment;
}
