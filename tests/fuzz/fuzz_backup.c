/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The input of `drover-backup`: tar headers, and a pool's lists of ranges. What must hold: no crash,
 * and a head that was read has a name and a size that fit.
 *
 * usage: fuzz_backup [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_backup
 *
 * fuzz-sources: backup/chunks.c
 * fuzz-libraries: -ljansson
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/chunks.h"
#include "base/check.h"
#include "base/err.h"
#include "base/formats/tar_header.h"
#include "storage/byte_ranges.h"

#define COUNT_DEFAULT 20000
#define INPUT_MAX     1024u
#define DISK_BYTES    (10 * CHUNK_BYTES + 512)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_head(const uint8_t *data, size_t size)
{
    uint8_t head[TAR_BLOCK] = {0};
    struct tar_header entry = {.name = "?"};
    memcpy(head, data, size < sizeof(head) ? size : sizeof(head));
    int rv = tar_header_read(head, &entry);
    CHECK(rv == 0 || rv == 1 || rv == DROVER_EMALFORMED);
    CHECK(strnlen(entry.name, sizeof(entry.name)) < sizeof(entry.name));
}

static void read_changes(const uint8_t *data, size_t size)
{
    struct chunks chunks;
    struct byte_range range = {0};
    const struct byte_ranges ranges = {.at = &range, .count = 1};
    memcpy(&range, data, size < sizeof(range) ? size : sizeof(range));
    CHECK(chunks_init(&chunks, 1, DISK_BYTES) == 0);
    chunks_take_changes(&chunks, &ranges, CHUNK_BYTES);
    CHECK(chunks_take_filled(&chunks, &ranges, CHUNK_BYTES) == 0);
    for (size_t i = 0; i < chunks.count && range.begin < range.end; i++) {
        bool touched = range.begin < (i + 2) * CHUNK_BYTES && range.end > (i + 1) * CHUNK_BYTES;
        CHECK(touched == (chunks.times[i] != 0) && touched == (chunks_shown_bytes(&chunks, i) != 0));
    }
    chunks_done(&chunks);
}

/* The first byte says which of both. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0 && data[0] % 2 == 0) {
        read_head(data + 1, size - 1);
    } else if (size > 0) {
        read_changes(data + 1, size - 1);
    }
    return 0;
}

#ifndef LIBFUZZER
static uint64_t state;

static uint64_t next(uint64_t below)
{
    state ^= state >> 12;
    state ^= state << 25;
    state ^= state >> 27;
    return (state * UINT64_C(2685821657736338717) >> 33) % below;
}

/* A right one with a few changes; one in four heads has its checksum again. */
static size_t make_input(uint8_t data[INPUT_MAX])
{
    size_t size = 1 + TAR_BLOCK;
    memset(data, 0, INPUT_MAX);
    data[0] = (uint8_t)next(2);
    if (data[0] == 1) {
        const struct byte_range range = {next(30) * CHUNK_BYTES / 2, next(30) * CHUNK_BYTES / 2};
        size = 1 + sizeof(range);
        memcpy(data + 1, &range, sizeof(range));
    } else {
        memcpy(data + 1, "1/00000/003", 12);
        memcpy(data + 1 + 124, "00020000000 ", 12);
        data[1 + 156] = '0';
    }
    for (uint64_t i = next(4); i > 0; i--) {
        data[1 + next(size - 1)] = (uint8_t)next(256);
    }
    unsigned sum = 0;
    memset(data + 1 + 148, data[0] == 0 ? ' ' : data[1 + 148], data[0] == 0 ? 8 : 1);
    for (size_t i = 0; i < TAR_BLOCK; i++) {
        sum += data[1 + i];
    }
    if (data[0] == 0 && next(4) != 0) {
        char text[8];
        (void)snprintf(text, sizeof(text), "%06o", sum & 0777777u);
        memcpy(data + 1 + 148, text, sizeof(text));
    }
    return size;
}

int main(int argc, char **argv)
{
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    static uint8_t data[INPUT_MAX];
    state = argc > 2 ? strtoull(argv[2], NULL, 10) | 1u : 1;
    for (unsigned long i = 0; i < count; i++) {
        (void)LLVMFuzzerTestOneInput(data, make_input(data)); /* always 0 */
    }
    return 0;
}
#endif
