/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/pool_move/copy_ranges.h"

#include <inttypes.h>
#include <pthread.h>

#include "base/err.h"
#include "base/file.h"
#include "base/write_through.h"
#include "proto/disk/disk_changes.h"
#include "standby/pool_move/copy_shortcut.h"
#include "standby/pool_move/copy_source.h"

#define CHUNK DISK_CHANGES_CHUNK_BYTES

struct run {
    const struct copy_ranges *copy;
    pthread_mutex_t lock; /* of the rest */
    const struct byte_range *next, *end;
    uint64_t taken_bytes; /* of `next` */
    unsigned thread_count;
    struct error error;
};

static int write_by_shortcut(const struct copy_ranges *copy, const uint8_t *data, size_t size, uint64_t offset)
{
    int rv = 0;
    for (size_t at = 0, end = 0; rv == 0 && at < size; at = end) {
        bool is_zero = file_is_zero(data + at, CHUNK);
        for (end = at + CHUNK; end < size && file_is_zero(data + end, CHUNK) == is_zero; end += CHUNK) {
        }
        if (!is_zero || !copy->is_blank) {
            rv =
                copy_shortcut_run(copy->shortcut, is_zero ? COPY_ZEROES : COPY_WRITE, data + at, end - at, offset + at);
        }
    }
    return rv;
}

static int write_piece(const struct copy_ranges *copy, const uint8_t *data, size_t size, uint64_t offset)
{
    if (copy->shortcut != NULL) {
        return write_by_shortcut(copy, data, size, offset);
    }
    int rv = write_through_sparse(copy->target, data, size, offset);
    for (size_t at = 0, end = 0; rv == 0 && !copy->is_blank && at < size; at = end + CHUNK) {
        for (end = at; end < size && file_is_zero(data + end, CHUNK); end += CHUNK) {
        }
        rv = end > at ? write_through_discard(copy->target, end - at, offset + at) : 0;
    }
    return rv;
}

static struct byte_range take_piece(struct run *run)
{
    struct byte_range piece = {run->next->begin + run->taken_bytes, run->next->end};
    if (piece.end - piece.begin > COPY_RANGES_PIECE_BYTES) {
        piece.end = piece.begin + COPY_RANGES_PIECE_BYTES;
        run->taken_bytes += COPY_RANGES_PIECE_BYTES;
    } else {
        run->next++;
        run->taken_bytes = 0;
    }
    return piece;
}

static int refuse_write(int code, struct error *err)
{
    return error_set(err, code, "cannot write to the new disk: %s; check its pool with 'drover pool list'",
                     err_text(code));
}

static void *work(void *argument)
{
    struct run *run = argument;
    const struct copy_ranges *copy = run->copy;
    pthread_mutex_lock(&run->lock);
    uint8_t *data = copy->memory + run->thread_count++ * COPY_RANGES_PIECE_BYTES;
    while (run->error.code == 0 && run->next < run->end) {
        const struct byte_range piece = take_piece(run);
        size_t size = (size_t)(piece.end - piece.begin);
        pthread_mutex_unlock(&run->lock);
        int read_error = copy_source_read(copy->source, data, size, piece.begin);
        int rv = read_error != 0 ? read_error : write_piece(copy, data, size, piece.begin);
        pthread_mutex_lock(&run->lock);
        if (run->error.code == 0) {
            run->error.code = rv == 0 ? copy->progress(copy->owner, size, &run->error)
                              : read_error == 0
                                  ? refuse_write(rv, &run->error)
                                  : error_set(&run->error, rv, "cannot read the old disk at offset %" PRIu64 ": %s",
                                              piece.begin, err_text(rv));
        }
    }
    pthread_mutex_unlock(&run->lock);
    return NULL;
}

int copy_ranges_run(const struct copy_ranges *copy, const struct byte_range *ranges, size_t count, struct error *err)
{
    if (count == 0) {
        return 0;
    }
    struct run run = {.copy = copy, .lock = PTHREAD_MUTEX_INITIALIZER, .next = ranges, .end = ranges + count};
    pthread_t threads[COPY_RANGES_THREADS - 1];
    size_t started = 0;
    while (started < COPY_RANGES_THREADS - 1 && pthread_create(&threads[started], NULL, work, &run) == 0) {
        started++;
    }
    (void)work(&run);
    while (started > 0) {
        (void)pthread_join(threads[--started], NULL); /* it is joinable */
    }
    if (run.error.code != 0) {
        return error_set(err, run.error.code, "%s", run.error.text);
    }
    int rv = copy->shortcut != NULL ? copy_shortcut_run(copy->shortcut, COPY_FLUSH, NULL, 0, 0) : 0;
    return rv == 0 ? 0 : refuse_write(rv, err);
}
