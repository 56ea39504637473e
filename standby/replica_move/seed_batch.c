/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/replica_move/seed_batch.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "migration/wire/crc32c.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/compression.h"
#include "standby/transfer/piece_receiver.h"
#include "standby/transfer/piece_sender.h"
#include "standby/transfer/scan.h"
#include "standby/wan_link.h"

#define HUNG_MS     900000u /* for one read: a drive can take 30 s for each bad sector */
#define COMPARE_MS  10000u  /* a target without keep-alives waits 60 s for a batch */
#define CHUNK_BYTES 65536u  /* the chunk size of every thin pool is a multiple of this */

struct batch {
    const struct extents_disk *disk;
    const struct seed_batch_source *source; /* NULL on the target */
    struct scan_ranges ranges;
    bool crc32c;
    uint32_t wanted_crc;
    atomic_bool advanced;
    /* These belong to its thread until batch_wait(): */
    uint8_t *scratch;
    uint8_t *data; /* on the source as in struct piece_batch, like `blocks`; on the target, for the pieces */
    uint8_t blocks[SEED_BATCH_BYTES / EXTENTS_BLOCK];
    uint32_t crc;
    int error;
    bool unwritten; /* the error is one of the flush */
    bool patched;
    pthread_t thread;
    bool threaded;
};

static uint64_t end_of(const struct batch *batch)
{
    return batch->ranges.bounds[batch->ranges.count - 1];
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

bool seed_batch_has_crc32c(void)
{
    return crc32c_pick() != crc32c_portable;
}

static void sum_part(void *owner, uint64_t position, const uint8_t *data, size_t size)
{
    struct batch *batch = owner;
    batch->crc = batch->crc32c ? crc32c_pick()(batch->crc, data, size) : (uint32_t)crc32(batch->crc, data, (uInt)size);
}

static int out_of_memory(struct error *err)
{
    return error_set(err, -ENOMEM, "cannot allocate buffers for the transfer: free some memory on the host");
}

/* New huge pages can make the kernel compact memory, which the last round must not wait for. */
static uint8_t *buffer_get(uint8_t **kept, size_t size)
{
    *kept = *kept != NULL ? *kept : scan_buffer_create(size);
    return *kept;
}

static int interrupted(struct error *err)
{
    return error_set(err, DROVER_ECLOSED, "the connection was interrupted");
}

/* ---- source -------------------------------------------------------------------------- */

/* The part of a range that is on the disk, from `offset` on. False: there is none. */
static bool clip(const struct disk_sender_disk *disk, size_t index, uint64_t offset, struct byte_range *ret_range)
{
    const struct byte_range *range = &disk->ranges->at[index];
    uint64_t head = disk->now.head;
    ret_range->begin = range->begin > head + offset ? range->begin - head : offset;
    ret_range->end = range->end <= head ? 0 : range->end - head < disk->now.size ? range->end - head : disk->now.size;
    return ret_range->begin < ret_range->end;
}

uint64_t seed_batch_left(const struct disk_sender_disk *disk, uint64_t offset)
{
    uint64_t bytes = 0;
    struct byte_range range;
    for (size_t i = disk_sender_range_at(disk, offset); i < disk->ranges->count; i++) {
        bytes += clip(disk, i, offset, &range) ? range.end - range.begin : 0;
    }
    return bytes;
}

int seed_batch_refuse(struct channel *channel, const char *problem, bool fatal)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    sums.problem = (char *)(uintptr_t)problem; /* only packed from */
    sums.fatal = fatal;
    return channel_send(channel, &sums);
}

static void classify_part(void *owner, uint64_t position, const uint8_t *data, size_t size)
{
    struct batch *batch = owner;
    uint8_t zeros = batch->source->disk->base.fd >= 0 ? PIECE_BLOCK_ZEROS : PIECE_BLOCK_UNCHANGED;
    sum_part(batch, position, data, size);
    for (size_t at = 0; at < size; at += EXTENTS_BLOCK) {
        batch->blocks[(position + at) / EXTENTS_BLOCK] =
            file_is_zero(data + at, EXTENTS_BLOCK) ? zeros : PIECE_BLOCK_DATA;
    }
}

static void compare_part(void *owner, uint64_t position, const uint8_t *base, size_t size)
{
    struct batch *batch = owner;
    for (size_t at = 0; at < size; at += EXTENTS_BLOCK) {
        if (memcmp(batch->data + position + at, base + at, EXTENTS_BLOCK) == 0) {
            batch->blocks[(position + at) / EXTENTS_BLOCK] = PIECE_BLOCK_UNCHANGED;
        }
    }
}

static int patch_part(void *owner, uint64_t offset, size_t size)
{
    struct batch *batch = owner;
    int rv = batch->source->patch(batch->source->owner, offset, size);
    batch->patched |= rv == 0;
    return rv;
}

/* A pool zeroes a new chunk first unless one write covers it. A chunk with any data takes its space anyway. */
static void complete_chunks(struct batch *batch)
{
    uint8_t *blocks = batch->blocks;
    for (size_t i = 0; i < batch->ranges.count; i += 2) {
        for (uint64_t at = batch->ranges.bounds[i], end = batch->ranges.bounds[i + 1]; at < end;) {
            uint64_t next = at - at % CHUNK_BYTES + CHUNK_BYTES;
            size_t count = (size_t)((next < end ? next : end) - at) / EXTENTS_BLOCK;
            if (memchr(blocks, PIECE_BLOCK_DATA, count) != NULL) {
                memset(blocks, PIECE_BLOCK_DATA, count);
            }
            blocks += count;
            at = next;
        }
    }
}

static void *read_batch(void *argument)
{
    struct batch *batch = argument;
    const struct scan now = {.disk = batch->disk,
                             .ranges = &batch->ranges,
                             .buffer = batch->data,
                             .keeps = true,
                             .use = classify_part,
                             .patch = batch->source->patch != NULL ? patch_part : NULL,
                             .owner = batch,
                             .advanced = &batch->advanced};
    const struct scan base = {.disk = &batch->source->disk->base,
                              .ranges = &batch->ranges,
                              .buffer = batch->scratch,
                              .skips_errors = true,
                              .until_ms = batch->source->alive_ms == 0 ? clock_now_ms() + COMPARE_MS : 0,
                              .use = compare_part,
                              .owner = batch,
                              .advanced = &batch->advanced};
    batch->error = scan_run(&now);
    if (batch->error == 0 && base.disk->fd >= 0) {
        (void)scan_run(&base); /* a bad sector in the base only costs the saving */
    } else if (batch->error == 0) {
        complete_chunks(batch);
    }
    return NULL;
}

/* Starts reading the next ranges, up to `most_bytes` of them. */
static void begin_batch(const struct seed_batch_source *source, uint64_t offset, uint64_t most_bytes,
                        struct batch *batch)
{
    const struct disk_sender_disk *disk = source->disk;
    uint64_t most = most_bytes < SEED_BATCH_BYTES ? most_bytes : SEED_BATCH_BYTES;
    struct byte_range range;
    most = most < EXTENTS_SUMMED ? EXTENTS_SUMMED : most / EXTENTS_SUMMED * EXTENTS_SUMMED;
    *batch = (struct batch){
        .disk = &disk->now, .source = source, .crc32c = source->crc32c, .scratch = batch->scratch, .data = batch->data};
    for (size_t i = disk_sender_range_at(disk, offset);
         i < disk->ranges->count && batch->ranges.count < SCAN_BOUNDS_MAX && batch->ranges.bytes < most; i++) {
        if (clip(disk, i, offset, &range)) {
            uint64_t size = range.end - range.begin < most - batch->ranges.bytes ? range.end - range.begin
                                                                                 : most - batch->ranges.bytes;
            batch->ranges.bounds[batch->ranges.count++] = range.begin;
            batch->ranges.bounds[batch->ranges.count++] = range.begin + size;
            batch->ranges.bytes += size;
            batch->error = (range.begin | size) % EXTENTS_BLOCK != 0 ? -EINVAL : batch->error;
        }
    }
    if (batch->ranges.count > 0 && batch->error == 0) {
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
        if (batch->threaded && channel_send(source->channel, &alive) != 0) {
            break;
        }
        still_ms = atomic_exchange(&batch->advanced, false) ? 0 : still_ms + source->alive_ms;
    }
    batch_wait(batch);
}

static int refuse_patched(struct channel *channel, struct error *err)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    (void)error_set(err, -EAGAIN, "the sending host has unreadable sectors, which it must repair first");
    sums.problem = err->text;
    sums.repairing = true;
    (void)channel_send(channel, &sums); /* else the target sees the connection end */
    return -EAGAIN;
}

static int send_batch(const struct seed_batch_source *source, struct piece_sender *pieces, struct batch *batch,
                      struct error *err)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    if (batch->error != 0) {
        (void)error_set(err, batch->error, "cannot read the replica that is copied: %s", err_text(batch->error));
        (void)seed_batch_refuse(source->channel, err->text, true); /* else the target sees the connection end */
        return batch->error;
    }
    sums.bounds = batch->ranges.bounds;
    sums.n_bounds = batch->ranges.count;
    sums.crc = batch->crc;
    sums.crc32c = batch->crc32c;
    int rv = channel_send(source->channel, &sums);
    if (rv == 0 && batch->ranges.count > 0) {
        rv = piece_sender_send(pieces, &(struct piece_batch){&batch->ranges, batch->data, batch->blocks});
    }
    return rv == -ENOMEM ? out_of_memory(err) : rv != 0 ? interrupted(err) : 0;
}

static uint64_t now_us(void)
{
    return clock_now_ns() / 1000;
}

static int send_batches(const struct seed_batch_source *source, struct piece_sender *pieces, struct batch batches[2],
                        uint64_t offset, struct error *err)
{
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
        if (batch->ranges.count == 0 && patched) {
            return refuse_patched(source->channel, err);
        }
        if (batch->ranges.count == 0) {
            return send_batch(source, pieces, batch, err);
        }
        uint64_t began_us = now_us();
        rv = source->pace(source->owner, sent_bytes, &most_bytes);
        if (rv != 0) {
            return rv;
        }
        sent_bytes = batch->ranges.bytes;
        struct compression_sample sample = {.bytes = sent_bytes,
                                            .limit_us = most_bytes != UINT64_MAX ? now_us() - began_us : 0};
        begin_batch(source, end_of(batch), most_bytes, next);
        rv = send_batch(source, pieces, batch, err);
        uint64_t sent_us = now_us();
        await_batch(source, next);
        sample.disk_us = now_us() - sent_us;
        sample.total_us = now_us() - began_us;
        sample.link_us = channel_take_link_wait_us(source->channel, sample.total_us);
        if (source->compression != NULL) {
            compression_observe(source->compression, &sample);
        }
    }
    return rv;
}

int seed_batch_send(const struct seed_batch_source *source, uint64_t offset, struct error *err)
{
    struct piece_sender *pieces = NULL;
    uint8_t *own = NULL;
    uint8_t *buffer =
        buffer_get(source->buffer != NULL ? source->buffer : &own, SCAN_SCRATCH_BYTES + 2 * (size_t)SEED_BATCH_BYTES);
    if (buffer == NULL || piece_sender_create(source->channel, source->compression, &pieces) != 0) {
        free(own);
        return out_of_memory(err);
    }
    struct batch batches[2] = {{.scratch = buffer, .data = buffer + SCAN_SCRATCH_BYTES},
                               {.scratch = buffer, .data = buffer + SCAN_SCRATCH_BYTES + SEED_BATCH_BYTES}};
    int rv = send_batches(source, pieces, batches, offset, err);
    piece_sender_free(pieces);
    free(own);
    return rv;
}

/* ---- target -------------------------------------------------------------------------- */

/* The bytes of its ranges; 0: they are not valid. */
static uint64_t measure(const Drover__SeedSums *sums, uint64_t offset, uint64_t size)
{
    uint64_t bytes = 0;
    if (sums->n_bounds % 2 != 0 || sums->n_bounds > SCAN_BOUNDS_MAX) {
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

static void *read_back(void *argument)
{
    struct batch *batch = argument;
    batch->unwritten = fdatasync(batch->disk->fd) != 0;
    batch->error = batch->unwritten ? -errno : 0;
    const struct scan scan = {.disk = batch->disk,
                              .ranges = &batch->ranges,
                              .buffer = batch->scratch,
                              .use = sum_part,
                              .owner = batch,
                              .advanced = &batch->advanced};
    scan_drop_cache(batch->disk, &batch->ranges);
    batch->error = batch->unwritten ? batch->error : scan_run(&scan);
    return NULL;
}

static int write_failed(int error, struct error *err)
{
    return error_set(err, error, "cannot write the new replica: %s", err_text(error));
}

static int take_pieces(const struct seed_batch_target *target, const struct batch *batch, struct error *err)
{
    const struct piece_receiver receiver = {target->channel, &target->disk, target->direct_fd, batch->data};
    int rv = piece_receiver_run(&receiver, &batch->ranges, err);
    if (rv == DROVER_ECLOSED) {
        return interrupted(err);
    }
    if (rv == DROVER_EMALFORMED) {
        return error_set(err, rv, "the sending host sent invalid data");
    }
    return rv == 0 || rv == DROVER_EPEER ? rv : write_failed(rv, err);
}

static int read_sums(const struct seed_batch_target *target, Drover__SeedSums **ret_sums)
{
    for (;;) {
        CLEANUP(wan_link_free) Drover__SeedSums *sums = NULL;
        int rv = channel_read(target->channel, &drover__seed_sums__descriptor, WAN_LINK_SMALL_BYTES, &sums);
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
    *batch = (struct batch){.disk = &target->disk, .scratch = batch->scratch, .data = batch->data};
    if (read_sums(target, &sums) != 0) {
        return interrupted(err);
    }
    if (sums->problem[0] != '\0') {
        target->fatal = sums->fatal;
        target->repairing = sums->repairing;
        return error_set(err, DROVER_EPEER, "%s", sums->problem);
    }
    batch->ranges.bytes = measure(sums, offset, target->disk.size);
    if (batch->ranges.bytes == 0) {
        return sums->n_bounds == 0 ? 0 : error_set(err, DROVER_EMALFORMED, "the sending host named invalid ranges");
    }
    batch->ranges.count = sums->n_bounds;
    batch->wanted_crc = sums->crc;
    memcpy(batch->ranges.bounds, sums->bounds, batch->ranges.count * sizeof(*batch->ranges.bounds));
    batch->crc32c = sums->crc32c;
    return take_pieces(target, batch, err);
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
    return batch->ranges.count > 0 ? target->verified(target->owner, end_of(batch), batch->ranges.bytes) : 0;
}

int seed_batch_receive(struct seed_batch_target *target, uint64_t offset, struct error *err)
{
    uint8_t *own = NULL;
    uint8_t *buffer =
        buffer_get(target->buffer != NULL ? target->buffer : &own, SCAN_SCRATCH_BYTES + PIECE_RECEIVER_BUFFER_BYTES);
    if (buffer == NULL) {
        return out_of_memory(err);
    }
    struct batch batches[2] = {{.scratch = buffer, .data = buffer + SCAN_SCRATCH_BYTES},
                               {.scratch = buffer, .data = buffer + SCAN_SCRATCH_BYTES}};
    for (unsigned at = 0;; at ^= 1) {
        struct batch *batch = &batches[at];
        int rv = take_batch(target, offset, batch, err);
        int ended = end_batch(target, &batches[at ^ 1], err);
        if (ended != 0 || rv != 0 || batch->ranges.count == 0) {
            free(own);
            return ended != 0 ? ended : rv;
        }
        offset = end_of(batch);
        batch_start(batch, read_back);
    }
}
