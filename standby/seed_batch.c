/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/seed_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "standby/wan_link.h"

#define BOUNDS_MAX  1024u
#define READ_BYTES  (1u << 20)
#define HUNG_MS     900000u      /* for READ_BYTES: a drive can take 30 s for each read of a bad sector */
#define AHEAD_BYTES (128u << 10) /* the kernel cuts one request to read ahead to the device's limit */

struct batch {
    const struct extents_disk *disk, *base;
    const struct seed_batch_source *source; /* NULL on the target */
    uint64_t bounds[BOUNDS_MAX];            /* pairs of begin and end */
    size_t count;
    uint64_t bytes;
    uint32_t wanted_crc;
    atomic_bool advanced;
    /* These belong to its thread until batch_wait(): */
    uint32_t crc;
    int error;
    bool unwritten; /* the error is one of the flush */
    bool patched;
    pthread_t thread;
    bool threaded;
};

static uint64_t end_of(const struct batch *batch)
{
    return batch->bounds[batch->count - 1];
}

/* One at a time. */
static void batch_start(struct batch *batch, void *(*work)(void *))
{
    batch->threaded = pthread_create(&batch->thread, NULL, work, batch) == 0;
    if (!batch->threaded) {
        (void)work(batch);
    }
}

static void batch_wait(struct batch *batch)
{
    if (batch->threaded) {
        (void)pthread_join(batch->thread, NULL); /* cannot fail */
    }
    batch->threaded = false;
}

/* All ranges are requested at once, as small ones would each wait for the disk. */
static void read_ahead(const struct extents_disk *disk, const struct batch *batch)
{
    for (size_t i = 0; disk->fd >= 0 && i < batch->count; i += 2) {
        for (uint64_t at = batch->bounds[i]; at < batch->bounds[i + 1]; at += AHEAD_BYTES) {
            uint64_t size = batch->bounds[i + 1] - at < AHEAD_BYTES ? batch->bounds[i + 1] - at : AHEAD_BYTES;
            (void)posix_fadvise(disk->fd, (off_t)(disk->head + at), (off_t)size, POSIX_FADV_WILLNEED); /* a hint */
        }
    }
}

static void sum_ranges(struct batch *batch)
{
    static uint8_t data[READ_BYTES];
    uLong crc = 0;
    read_ahead(batch->disk, batch);
    for (size_t i = 0; i < batch->count; i += 2) {
        for (uint64_t at = batch->bounds[i]; batch->error == 0 && at < batch->bounds[i + 1]; at += READ_BYTES) {
            size_t size = batch->bounds[i + 1] - at < READ_BYTES ? (size_t)(batch->bounds[i + 1] - at) : READ_BYTES;
            batch->error = extents_read(batch->disk, at, data, size);
            if (batch->error != 0 && batch->source != NULL && batch->source->patch != NULL &&
                batch->source->patch(batch->source->owner, at, size) == 0) {
                batch->patched = true;
                batch->error = extents_read(batch->disk, at, data, size);
            }
            crc = crc32(crc, data, (uInt)size);
            atomic_store(&batch->advanced, true);
        }
    }
    batch->crc = (uint32_t)crc;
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

static void *read_batch(void *argument)
{
    struct batch *batch = argument;
    sum_ranges(batch);
    read_ahead(batch->base, batch);
    return NULL;
}

/* Starts reading the next ranges, up to `most_bytes` of them. */
static void begin_batch(const struct seed_batch_source *source, uint64_t offset, uint64_t most_bytes,
                        struct batch *batch)
{
    const struct disk_sender_disk *disk = source->disk;
    uint64_t most = most_bytes < SEED_BATCH_BYTES ? most_bytes : SEED_BATCH_BYTES;
    struct thin_range range;
    most = most < EXTENTS_SUMMED ? EXTENTS_SUMMED : most / EXTENTS_SUMMED * EXTENTS_SUMMED;
    *batch = (struct batch){.disk = &disk->now, .base = &disk->base, .source = source};
    for (size_t i = disk_sender_range_at(disk, offset);
         i < disk->ranges->count && batch->count < BOUNDS_MAX && batch->bytes < most; i++) {
        if (clip(disk, i, offset, &range)) {
            uint64_t size =
                range.end - range.begin < most - batch->bytes ? range.end - range.begin : most - batch->bytes;
            batch->bounds[batch->count++] = range.begin;
            batch->bounds[batch->count++] = range.begin + size;
            batch->bytes += size;
        }
    }
    if (batch->count > 0) {
        batch_start(batch, read_batch);
    }
}

/* The target gives up on a silent source, which is right only if the read hangs. */
static void await_batch(const struct seed_batch_source *source, struct batch *batch)
{
    Drover__SeedSums alive = DROVER__SEED_SUMS__INIT;
    alive.reading = true;
    for (uint32_t still_ms = 0; batch->threaded && source->alive_ms != 0 && still_ms < HUNG_MS;) {
        struct timespec until = {0};
        (void)clock_gettime(CLOCK_REALTIME, &until); /* cannot fail */
        long ms = until.tv_nsec / 1000000 + source->alive_ms;
        until = (struct timespec){until.tv_sec + ms / 1000, ms % 1000 * 1000000};
        batch->threaded = pthread_timedjoin_np(batch->thread, NULL, &until) != 0;
        if (batch->threaded && wan_link_send(source->line, &alive) != 0) {
            break;
        }
        still_ms = atomic_exchange(&batch->advanced, false) ? 0 : still_ms + source->alive_ms;
    }
    batch_wait(batch);
}

static int refuse_patched(int line, struct error *err)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    (void)error_set(err, -EAGAIN, "the sending host has unreadable sectors, which it must repair first");
    sums.problem = err->text;
    sums.repairing = true;
    (void)wan_link_send(line, &sums); /* else the target sees the connection end */
    return -EAGAIN;
}

static int send_batch(const struct seed_batch_source *source, struct batch *batch, struct error *err)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    Drover__StandbyRead read = DROVER__STANDBY_READ__INIT;
    if (batch->error != 0) {
        (void)error_set(err, batch->error, "cannot read the replica that is copied: %s", err_text(batch->error));
        (void)seed_batch_refuse(source->line, err->text, true); /* else the target sees the connection end */
        return batch->error;
    }
    sums.bounds = batch->bounds;
    sums.n_bounds = batch->count;
    sums.crc = batch->crc;
    int rv = wan_link_send(source->line, &sums);
    if (rv == 0 && batch->count > 0) {
        read.offset = batch->bounds[0];
        read.end = end_of(batch);
        rv = disk_sender_answer(source->line, source->disk, &read);
    }
    return rv != 0 ? interrupted(err) : 0;
}

int seed_batch_send(const struct seed_batch_source *source, uint64_t offset, struct error *err)
{
    struct batch batches[2];
    uint64_t most_bytes = 0, sent_bytes = 0;
    int rv = source->pace(source->owner, 0, &most_bytes);
    if (rv != 0) {
        return rv;
    }
    begin_batch(source, offset, most_bytes, &batches[0]);
    await_batch(source, &batches[0]);
    bool patched = false;
    for (unsigned at = 0; rv == 0; at ^= 1) {
        struct batch *batch = &batches[at], *next = &batches[at ^ 1];
        patched |= batch->patched;
        if (batch->count == 0 && patched) {
            return refuse_patched(source->line, err);
        }
        if (batch->count == 0) {
            return send_batch(source, batch, err);
        }
        rv = source->pace(source->owner, sent_bytes, &most_bytes);
        if (rv == 0) {
            begin_batch(source, end_of(batch), most_bytes, next);
            rv = send_batch(source, batch, err);
            await_batch(source, next);
        }
        sent_bytes = batch->bytes;
    }
    return rv;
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

static void drop_cache(const struct batch *batch)
{
    (void)posix_fadvise(batch->disk->fd, (off_t)(batch->disk->head + batch->bounds[0]),
                        (off_t)(end_of(batch) - batch->bounds[0]), POSIX_FADV_DONTNEED); /* a hint */
}

static void *read_back(void *argument)
{
    struct batch *batch = argument;
    batch->unwritten = fdatasync(batch->disk->fd) != 0;
    batch->error = batch->unwritten ? -errno : 0;
    drop_cache(batch);
    sum_ranges(batch);
    drop_cache(batch);
    return NULL;
}

static int write_failed(int error, struct error *err)
{
    return error_set(err, error, "cannot write the new replica: %s", err_text(error));
}

static int take_piece(const struct seed_batch_target *target, uint64_t *done, uint64_t end, struct error *err)
{
    static uint8_t data[EXTENTS_BYTES];
    CLEANUP(wan_link_free) Drover__StandbyPiece *piece = NULL;
    uint64_t unused = 0;
    if (wan_link_read(target->line, &drover__standby_piece__descriptor, EXTENTS_PIECE_BYTES, &piece) != 0) {
        return interrupted(err);
    }
    if (piece->problem[0] != '\0') {
        return error_set(err, DROVER_EPEER, "the sending host reports: %s", piece->problem);
    }
    size_t size = piece->data.len > 0 ? ZSTD_decompress(data, sizeof(data), piece->data.data, piece->data.len) : 0;
    int rv = ZSTD_isError(size) || piece->end < *done || piece->end > end
                 ? DROVER_EMALFORMED
                 : extents_write_direct(data, size, &target->disk, target->direct_fd, *done, piece->end, &unused);
    *done = piece->end;
    if (rv == DROVER_EMALFORMED) {
        return error_set(err, rv, "the sending host sent invalid data");
    }
    return rv != 0 ? write_failed(rv, err) : 0;
}

static int read_sums(const struct seed_batch_target *target, Drover__SeedSums **ret_sums)
{
    for (;;) {
        CLEANUP(wan_link_free) Drover__SeedSums *sums = NULL;
        int rv = wan_link_read(target->line, &drover__seed_sums__descriptor, WAN_LINK_SMALL_BYTES, &sums);
        if (rv != 0 || !sums->reading) {
            *ret_sums = TAKE(sums);
            return rv;
        }
        if (target->alive != NULL) {
            target->alive(target->owner);
        }
    }
}

/* Behind the last one it is empty. */
static int take_batch(struct seed_batch_target *target, uint64_t offset, struct batch *batch, struct error *err)
{
    CLEANUP(wan_link_free) Drover__SeedSums *sums = NULL;
    *batch = (struct batch){.disk = &target->disk};
    if (read_sums(target, &sums) != 0) {
        return interrupted(err);
    }
    if (sums->problem[0] != '\0') {
        target->fatal = sums->fatal;
        target->repairing = sums->repairing;
        return error_set(err, DROVER_EPEER, "%s", sums->problem);
    }
    batch->bytes = measure(sums, offset, target->disk.size);
    if (batch->bytes == 0) {
        return sums->n_bounds == 0 ? 0 : error_set(err, DROVER_EMALFORMED, "the sending host named invalid ranges");
    }
    batch->count = sums->n_bounds;
    batch->wanted_crc = sums->crc;
    memcpy(batch->bounds, sums->bounds, batch->count * sizeof(*batch->bounds));
    int rv = 0;
    for (uint64_t done = batch->bounds[0]; rv == 0 && done < end_of(batch);) {
        rv = take_piece(target, &done, end_of(batch), err);
    }
    return rv;
}

static int end_batch(struct seed_batch_target *target, struct batch *batch, struct error *err)
{
    batch_wait(batch);
    if (batch->unwritten) {
        return write_failed(batch->error, err);
    }
    if (batch->error != 0 || batch->crc != batch->wanted_crc) {
        target->fatal = true;
        return error_set(err, -EIO, "the new replica %s: check the disks and memory of both hosts",
                         batch->error != 0 ? "cannot be read back" : "differs from its source");
    }
    return batch->count > 0 ? target->verified(target->owner, end_of(batch), batch->bytes) : 0;
}

int seed_batch_receive(struct seed_batch_target *target, uint64_t offset, struct error *err)
{
    struct batch batches[2] = {0};
    for (unsigned at = 0;; at ^= 1) {
        struct batch *batch = &batches[at];
        int rv = take_batch(target, offset, batch, err);
        int ended = end_batch(target, &batches[at ^ 1], err);
        if (ended != 0 || rv != 0 || batch->count == 0) {
            return ended != 0 ? ended : rv;
        }
        offset = end_of(batch);
        batch_start(batch, read_back);
    }
}
