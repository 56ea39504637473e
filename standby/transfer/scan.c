/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/transfer/scan.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "standby/transfer/pipeline.h"

#define THREADS      2u
#define PART_BYTES   (SCAN_SCRATCH_BYTES / THREADS)
#define CACHED_BYTES (1u << 20)   /* of one read through the page cache, and of one patch */
#define DIRECT_BYTES (1u << 20)   /* the least average size of ranges that are read directly */
#define AHEAD_BYTES  (128u << 10) /* the kernel cuts one request to read ahead to the device's limit */
#define HUGE_BYTES   (2u << 20)

struct part {
    uint64_t position;
    uint8_t *data;
    size_t size;
    int error;
};

struct reader {
    const struct scan *scan;
    struct extents_disk direct;
    size_t bound; /* the index of the next part's range */
    uint64_t offset, position;
    struct part parts[THREADS];
};

static size_t at_most(uint64_t size, size_t limit)
{
    return size < limit ? (size_t)size : limit;
}

uint8_t *scan_buffer_create(size_t size)
{
    void *buffer = NULL;
    if (posix_memalign(&buffer, HUGE_BYTES, size) != 0) {
        return NULL;
    }
    (void)madvise(buffer, size, MADV_HUGEPAGE); /* a hint: direct I/O pins each page */
    return buffer;
}

void scan_drop_cache(const struct extents_disk *disk, const struct scan_ranges *ranges)
{
    (void)posix_fadvise(disk->fd, (off_t)(disk->head + ranges->bounds[0]),
                        (off_t)(ranges->bounds[ranges->count - 1] - ranges->bounds[0]),
                        POSIX_FADV_DONTNEED); /* a hint */
}

/* All ranges are requested at once, as small ones would each wait for the disk. */
static void read_ahead(const struct extents_disk *disk, const struct scan_ranges *ranges)
{
    for (size_t i = 0; i < ranges->count; i += 2) {
        for (uint64_t at = ranges->bounds[i]; at < ranges->bounds[i + 1]; at += AHEAD_BYTES) {
            size_t size = at_most(ranges->bounds[i + 1] - at, AHEAD_BYTES);
            (void)posix_fadvise(disk->fd, (off_t)(disk->head + at), (off_t)size, POSIX_FADV_WILLNEED); /* a hint */
        }
    }
}

static int read_cached(const struct scan *scan, uint64_t offset, const struct part *part)
{
    int rv = 0;
    for (size_t at = 0; rv == 0 && at < part->size; at += CACHED_BYTES) {
        size_t size = at_most(part->size - at, CACHED_BYTES);
        rv = extents_read(scan->disk, offset + at, part->data + at, size);
        if (rv != 0 && scan->patch != NULL && scan->patch(scan->owner, offset + at, size) == 0) {
            rv = extents_read(scan->disk, offset + at, part->data + at, size);
        }
        atomic_store(scan->advanced, true);
    }
    return rv;
}

static bool is_late(const struct scan *scan)
{
    return scan->until_ms != 0 && clock_now_ms() >= scan->until_ms;
}

static int read_part(void *owner, unsigned thread, bool *ret_last)
{
    struct reader *reader = owner;
    const struct scan *scan = reader->scan;
    if (is_late(scan)) {
        return -ETIMEDOUT;
    }
    const uint64_t *range = &scan->ranges->bounds[reader->bound];
    uint64_t offset = reader->offset > range[0] ? reader->offset : range[0];
    struct part *part = &reader->parts[thread];
    *part = (struct part){.position = reader->position,
                          .data = scan->buffer + (scan->keeps ? reader->position : (size_t)thread * PART_BYTES),
                          .size = at_most(range[1] - offset, PART_BYTES)};
    int rv = reader->direct.fd >= 0 ? extents_read(&reader->direct, offset, part->data, part->size) : -EINVAL;
    atomic_store(scan->advanced, true);
    bool needs_cache = rv == -EINVAL || (rv != 0 && !scan->skips_errors);
    part->error = needs_cache ? read_cached(scan, offset, part) : rv;
    reader->offset = offset + part->size;
    reader->position += part->size;
    reader->bound += reader->offset == range[1] ? 2 : 0;
    *ret_last = reader->bound == scan->ranges->count;
    return scan->skips_errors ? 0 : part->error;
}

static int use_part(void *owner, unsigned thread)
{
    const struct reader *reader = owner;
    const struct part *part = &reader->parts[thread];
    if (part->error == 0) {
        reader->scan->use(reader->scan->owner, part->position, part->data, part->size);
    }
    return 0;
}

int scan_run(const struct scan *scan)
{
    static const struct pipeline_ops ops = {.input = read_part, .output = use_part};
    bool is_long = scan->ranges->bytes >= scan->ranges->count / 2 * DIRECT_BYTES;
    CLEANUP(cleanup_fd) int direct_fd = is_long ? extents_reopen_direct(scan->disk->fd, O_RDONLY) : -1;
    struct reader reader = {.scan = scan, .direct = {direct_fd, scan->disk->head, scan->disk->size}};
    if (direct_fd < 0 && !is_late(scan)) {
        read_ahead(scan->disk, scan->ranges);
    }
    int rv = pipeline_run(&ops, &reader, pipeline_threads(is_long ? THREADS : 1));
    scan_drop_cache(scan->disk, scan->ranges);
    return rv;
}
