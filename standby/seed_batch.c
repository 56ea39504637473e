/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/seed_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <zlib.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "standby/disk_receiver.h"
#include "standby/wan_link.h"

#define BOUNDS_MAX  1024u
#define READ_BYTES  (1u << 20)
#define AHEAD_BYTES (128u << 10) /* the kernel cuts one request to read ahead to the device's limit */

/* All ranges are requested at once, as small ones would each wait for the disk. */
static void read_ahead(const struct extents_disk *disk, const Drover__SeedSums *sums)
{
    for (size_t i = 0; disk->fd >= 0 && i < sums->n_bounds; i += 2) {
        for (uint64_t at = sums->bounds[i]; at < sums->bounds[i + 1]; at += AHEAD_BYTES) {
            uint64_t size = sums->bounds[i + 1] - at < AHEAD_BYTES ? sums->bounds[i + 1] - at : AHEAD_BYTES;
            (void)posix_fadvise(disk->fd, (off_t)(disk->head + at), (off_t)size, POSIX_FADV_WILLNEED); /* a hint */
        }
    }
}

static int sum_ranges(const struct extents_disk *disk, const Drover__SeedSums *sums, uint32_t *ret_crc)
{
    static uint8_t data[READ_BYTES];
    uLong crc = 0;
    read_ahead(disk, sums);
    for (size_t i = 0; i < sums->n_bounds; i += 2) {
        for (uint64_t at = sums->bounds[i]; at < sums->bounds[i + 1]; at += READ_BYTES) {
            size_t size = sums->bounds[i + 1] - at < READ_BYTES ? (size_t)(sums->bounds[i + 1] - at) : READ_BYTES;
            int rv = extents_read(disk, at, data, size);
            if (rv != 0) {
                return rv;
            }
            crc = crc32(crc, data, (uInt)size);
        }
    }
    *ret_crc = (uint32_t)crc;
    return 0;
}

static int interrupted(struct error *err)
{
    return error_set(err, DROVER_ECLOSED, "the connection was interrupted");
}

/* ---- source -------------------------------------------------------------------------- */

/* The part of a range that is on the disk, from `offset` on. False: there is none. */
static bool clip(const struct disk_sender_disk *disk, size_t index, uint64_t offset, struct thin_range *ret_range)
{
    const struct thin_range *range = &disk->ranges->at[index];
    uint64_t head = disk->now.head;
    ret_range->begin = range->begin > head + offset ? range->begin - head : offset;
    ret_range->end = range->end <= head ? 0 : range->end - head < disk->now.size ? range->end - head : disk->now.size;
    return ret_range->begin < ret_range->end;
}

uint64_t seed_batch_left(const struct disk_sender_disk *disk, uint64_t offset)
{
    uint64_t bytes = 0;
    struct thin_range range;
    for (size_t i = disk_sender_range_at(disk, offset); i < disk->ranges->count; i++) {
        bytes += clip(disk, i, offset, &range) ? range.end - range.begin : 0;
    }
    return bytes;
}

int seed_batch_refuse(int line, const char *problem, bool fatal)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    sums.problem = (char *)(uintptr_t)problem; /* only packed from */
    sums.fatal = fatal;
    return wan_link_send(line, &sums);
}

int seed_batch_send(int line, const struct disk_sender_disk *disk, uint64_t most_bytes, struct seed_batch *batch,
                    struct error *err)
{
    uint64_t bounds[BOUNDS_MAX], most = most_bytes < SEED_BATCH_BYTES ? most_bytes : SEED_BATCH_BYTES;
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    struct thin_range range;
    most = most < EXTENTS_SUMMED ? EXTENTS_SUMMED : most / EXTENTS_SUMMED * EXTENTS_SUMMED;
    sums.bounds = bounds;
    batch->bytes = 0;
    for (size_t i = disk_sender_range_at(disk, batch->offset);
         i < disk->ranges->count && sums.n_bounds < BOUNDS_MAX && batch->bytes < most; i++) {
        if (clip(disk, i, batch->offset, &range)) {
            uint64_t size =
                range.end - range.begin < most - batch->bytes ? range.end - range.begin : most - batch->bytes;
            bounds[sums.n_bounds++] = range.begin;
            bounds[sums.n_bounds++] = range.begin + size;
            batch->bytes += size;
        }
    }
    int rv = sum_ranges(&disk->now, &sums, &sums.crc);
    if (rv != 0) {
        (void)error_set(err, rv, "cannot read the replica that is copied: %s", err_text(rv));
        (void)seed_batch_refuse(line, err->text, true); /* else the target sees the connection end */
        return rv;
    }
    read_ahead(&disk->base, &sums);
    if (wan_link_send(line, &sums) != 0) {
        return interrupted(err);
    }
    if (sums.n_bounds == 0) {
        return 0;
    }
    CLEANUP(wan_link_free) Drover__StandbyRead *read = NULL;
    rv = wan_link_read(line, &drover__standby_read__descriptor, WAN_LINK_SMALL_BYTES, &read);
    rv = rv != 0 ? rv : disk_sender_answer(line, disk, read);
    batch->offset = bounds[sums.n_bounds - 1];
    return rv != 0 ? interrupted(err) : 0;
}

/* ---- target -------------------------------------------------------------------------- */

/* The bytes of its ranges; 0: they are not valid. */
static uint64_t measure(const Drover__SeedSums *sums, uint64_t offset, uint64_t size)
{
    uint64_t bytes = 0;
    if (sums->n_bounds % 2 != 0 || sums->n_bounds > BOUNDS_MAX) {
        return 0;
    }
    for (size_t i = 0; i < sums->n_bounds; i += 2) {
        uint64_t begin = sums->bounds[i], end = sums->bounds[i + 1];
        if (begin < offset || end <= begin || end > size || (begin | end) % EXTENTS_BLOCK != 0) {
            return 0;
        }
        bytes += end - begin;
        offset = end;
    }
    return bytes <= SEED_BATCH_BYTES ? bytes : 0;
}

int seed_batch_receive(int line, const struct extents_disk *disk, struct seed_batch *batch, struct error *err)
{
    CLEANUP(wan_link_free) Drover__SeedSums *sums = NULL;
    if (wan_link_read(line, &drover__seed_sums__descriptor, WAN_LINK_SMALL_BYTES, &sums) != 0) {
        return interrupted(err);
    }
    if (sums->problem[0] != '\0') {
        batch->fatal = sums->fatal;
        return error_set(err, DROVER_EPEER, "%s", sums->problem);
    }
    batch->bytes = measure(sums, batch->offset, disk->size);
    if (batch->bytes == 0) {
        return sums->n_bounds == 0 ? 0 : error_set(err, DROVER_EMALFORMED, "the sending host named invalid ranges");
    }
    struct disk_receiver_order order = {
        .place = 1, .head = disk->head, .size = sums->bounds[sums->n_bounds - 1], .done = batch->offset};
    disk_receiver_run(line, disk->fd, &order); /* ends with a flush, and drops the page cache */
    if (order.done != order.size || order.problem[0] != '\0') {
        const char *cause = strrchr(order.problem, ':'); /* the rest speaks of sites and recovery points */
        return error_set(err, DROVER_EPEER, "the transfer failed%s", cause != NULL ? cause : "");
    }
    uint32_t crc = 0;
    int rv = sum_ranges(disk, sums, &crc);
    (void)posix_fadvise(disk->fd, 0, 0, POSIX_FADV_DONTNEED); /* a hint */
    if (rv != 0 || crc != sums->crc) {
        batch->fatal = true;
        return error_set(err, -EIO, "the new replica %s: check the disks and memory of both hosts",
                         rv != 0 ? "cannot be read back" : "differs from its source");
    }
    batch->offset = order.size;
    return 0;
}
