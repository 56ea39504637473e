/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/disk_sender.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/replica/lost_sector.h"
#include "standby/wan_link.h"

#define READ_BYTES (1u << 20)
#define LEVEL      3
#define SIGN_MS    10000u /* a piece goes at least so often: who asks sees that there is work */

struct sending {
    int line;
    const struct disk_sender_disk *disk;
    const Drover__StandbyRead *read;
    struct error *err; /* may stay empty after a failure */
    ZSTD_CCtx *packer;
    uint64_t sent_ms;
    struct extents runs;
    uint8_t now[READ_BYTES], base[READ_BYTES], packed[ZSTD_COMPRESSBOUND(EXTENTS_BYTES)];
};

int disk_sender_refuse(int line, bool no_base, const char *format, ...)
{
    char text[ERROR_TEXT_SIZE];
    Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
    va_list values;
    va_start(values, format);
    (void)vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    piece.problem = text;
    piece.no_base = no_base;
    return wan_link_send(line, &piece);
}

static int flush(struct sending *sending, uint64_t end)
{
    Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
    const struct disk_sender_disk *disk = sending->disk;
    if (disk->confirm_reads != NULL && disk->confirm_reads(disk->owner, sending->err) != 0) {
        return -EIO;
    }
    piece.end = end;
    piece.data.data = sending->packed;
    if (sending->runs.size > 0) {
        piece.data.len = ZSTD_compress2(sending->packer, sending->packed, sizeof(sending->packed), sending->runs.data,
                                        sending->runs.size);
    }
    sending->runs.size = 0;
    int rv = ZSTD_isError(piece.data.len) ? -ENOMEM : wan_link_send(sending->line, &piece);
    sending->sent_ms = clock_now_ms();
    return rv;
}

static int add_block(struct sending *sending, uint64_t offset, const uint8_t *data, size_t size)
{
    const struct disk_sender_disk *disk = sending->disk;
    for (size_t at = 0; disk->may_send_marker != NULL && at + LOST_SECTOR_BYTES <= size; at += LOST_SECTOR_BYTES) {
        if (lost_sector_is_marked(data + at, offset + at) &&
            !disk->may_send_marker(disk->owner, sending->read, offset + at)) {
            return DROVER_ECONFLICT;
        }
    }
    const uint8_t *bytes = file_is_zero(data, size) ? NULL : data;
    if (extents_add(&sending->runs, offset, bytes, (uint32_t)size)) {
        return 0;
    }
    int rv = flush(sending, offset);
    (void)extents_add(&sending->runs, offset, bytes, (uint32_t)size); /* it is empty now */
    return rv;
}

/* What the guests of this host have in its cache stays there. */
static int read_once(const struct extents_disk *disk, uint64_t offset, uint8_t *ret_data, size_t size)
{
    int rv = extents_read(disk, offset, ret_data, size);
    (void)posix_fadvise(disk->fd, (off_t)(disk->head + offset), (off_t)size, POSIX_FADV_DONTNEED);
    return rv;
}

static int read_now(struct sending *sending, uint64_t offset, size_t size)
{
    const struct disk_sender_disk *disk = sending->disk;
    int rv = read_once(&disk->now, offset, sending->now, size);
    if (rv != 0 && disk->on_unreadable != NULL) {
        disk->on_unreadable(disk->owner, sending->read, offset);
    }
    return rv;
}

static int compare_range(struct sending *sending, uint64_t begin, uint64_t end)
{
    int rv = 0;
    for (uint64_t offset = begin; rv == 0 && offset < end; offset += READ_BYTES) {
        size_t size = end - offset < READ_BYTES ? (size_t)(end - offset) : READ_BYTES;
        rv = read_now(sending, offset, size);
        /* A bad sector in the base only costs the saving. */
        bool has_base = rv == 0 && read_once(&sending->disk->base, offset, sending->base, size) == 0;
        for (size_t at = 0; rv == 0 && at < size; at += EXTENTS_BLOCK) {
            size_t part = size - at < EXTENTS_BLOCK ? size - at : EXTENTS_BLOCK;
            rv = !has_base || memcmp(sending->now + at, sending->base + at, part) != 0
                     ? add_block(sending, offset + at, sending->now + at, part)
                     : 0;
        }
        rv = rv == 0 && offset + size < end && clock_now_ms() - sending->sent_ms > SIGN_MS
                 ? flush(sending, offset + size)
                 : rv;
    }
    return rv;
}

size_t disk_sender_range_at(const struct disk_sender_disk *disk, uint64_t offset)
{
    size_t low = 0, high = disk->ranges->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (disk->ranges->at[middle].end <= disk->now.head + offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* In whole blocks, wherever the ranges begin and end: a disk may have grown from any size. */
static int by_base(struct sending *sending, const Drover__StandbyRead *read)
{
    const struct disk_sender_disk *disk = sending->disk;
    uint64_t head = disk->now.head, done = read->offset;
    int rv = 0;
    for (size_t i = disk_sender_range_at(disk, read->offset);
         rv == 0 && i < disk->ranges->count && disk->ranges->at[i].begin < head + read->end; i++) {
        const struct byte_range *range = &disk->ranges->at[i];
        uint64_t begin = range->begin > head + done ? (range->begin - head) / EXTENTS_BLOCK * EXTENTS_BLOCK : done;
        done = (range->end - head + EXTENTS_BLOCK - 1) / EXTENTS_BLOCK * EXTENTS_BLOCK;
        done = done < read->end ? done : read->end;
        rv = begin < done && clock_now_ms() - sending->sent_ms > SIGN_MS ? flush(sending, begin) : 0;
        rv = rv != 0 ? rv : compare_range(sending, begin, done);
    }
    return rv;
}

static int by_sums(struct sending *sending, const Drover__StandbyRead *read)
{
    const struct disk_sender_disk *disk = sending->disk;
    const uint8_t *theirs = read->sums.data;
    int rv = 0;
    for (uint64_t offset = read->offset; rv == 0 && offset < read->end;
         offset += EXTENTS_SUMMED, theirs += EXTENTS_SUM_SIZE) {
        uint8_t sum[EXTENTS_SUM_SIZE];
        size_t at = disk_sender_range_at(disk, offset);
        bool written =
            at < disk->ranges->count && disk->ranges->at[at].begin < disk->now.head + offset + EXTENTS_SUMMED;
        if (!written && file_is_zero(theirs, EXTENTS_SUM_SIZE)) {
            continue;
        }
        rv = read_now(sending, offset, EXTENTS_SUMMED);
        extents_sum(sending->now, sum);
        for (size_t k = 0;
             rv == 0 && k < EXTENTS_SUMMED && offset + k < read->end && memcmp(sum, theirs, EXTENTS_SUM_SIZE) != 0;
             k += EXTENTS_BLOCK) {
            rv = add_block(sending, offset + k, sending->now + k,
                           read->end - offset - k < EXTENTS_BLOCK ? (size_t)(read->end - offset - k) : EXTENTS_BLOCK);
        }
    }
    return rv;
}

int disk_sender_answer(int line, const struct disk_sender_disk *disk, const Drover__StandbyRead *read)
{
    if (read->offset >= read->end || read->end > disk->now.size || read->offset % EXTENTS_BLOCK != 0 ||
        (read->sums.len != 0 &&
         (disk->base.fd >= 0 ||
          read->sums.len != (read->end - read->offset + EXTENTS_SUMMED - 1) / EXTENTS_SUMMED * EXTENTS_SUM_SIZE))) {
        return disk_sender_refuse(line, false, "the requested range is outside the disk");
    }
    struct error err = {0};
    struct sending *sending = malloc(sizeof(*sending));
    ZSTD_CCtx *packer = ZSTD_createCCtx();
    int rv = sending != NULL && packer != NULL ? 0 : -ENOMEM;
    if (rv == 0) {
        sending->line = line;
        sending->disk = disk;
        sending->read = read;
        sending->err = &err;
        sending->packer = packer;
        sending->sent_ms = clock_now_ms();
        sending->runs.size = 0;
        (void)ZSTD_CCtx_setParameter(packer, ZSTD_c_compressionLevel, LEVEL);
        (void)ZSTD_CCtx_setParameter(packer, ZSTD_c_checksumFlag, 1);
        rv = read->sums.len != 0 ? by_sums(sending, read) : by_base(sending, read);
        rv = rv != 0 ? rv : flush(sending, read->end);
    }
    ZSTD_freeCCtx(packer);
    free(sending);
    if (rv == DROVER_ECONFLICT) {
        return disk_sender_refuse(line, false, "a block was lost during the transfer, which must be retried");
    }
    return rv == 0 || rv == DROVER_ECLOSED
               ? rv
               : disk_sender_refuse(line, false, "cannot read the disk: %s", err.code != 0 ? err.text : err_text(rv));
}
