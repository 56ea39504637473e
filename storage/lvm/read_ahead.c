/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/read_ahead.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"

struct batch {
    uint8_t (*blocks)[READ_AHEAD_BLOCK_BYTES]; /* allocated at its first use */
    uint64_t numbers[READ_AHEAD_BLOCKS];
    bool complete[READ_AHEAD_BLOCKS];
    size_t count;
};

struct read_ahead {
    int fd;
    aio_context_t context;
    bool broken; /* requests may still be in flight, so no buffer can be reused */
    size_t batch_count;
    struct batch batches[];
};

struct read_ahead *read_ahead_create(int fd, size_t batch_count)
{
    struct read_ahead *ahead = calloc(1, sizeof(*ahead) + batch_count * sizeof(struct batch));
    if (ahead == NULL || syscall(SYS_io_setup, (long)READ_AHEAD_BLOCKS, &ahead->context) != 0) {
        free(ahead);
        return NULL;
    }
    ahead->fd = fd;
    ahead->batch_count = batch_count;
    return ahead;
}

void read_ahead_free(struct read_ahead *ahead)
{
    if (ahead == NULL) {
        return;
    }
    (void)syscall(SYS_io_destroy, ahead->context); /* it is valid */
    for (size_t i = 0; i < ahead->batch_count; i++) {
        free(ahead->batches[i].blocks);
    }
    free(ahead);
}

static int compare_numbers(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static void read_batch(struct read_ahead *ahead, struct batch *batch)
{
    struct iocb requests[READ_AHEAD_BLOCKS], *list[READ_AHEAD_BLOCKS];
    struct io_event events[READ_AHEAD_BLOCKS];
    for (size_t i = 0; i < batch->count; i++) {
        requests[i] = (struct iocb){.aio_data = i,
                                    .aio_lio_opcode = IOCB_CMD_PREAD,
                                    .aio_fildes = (uint32_t)ahead->fd,
                                    .aio_buf = (uintptr_t)batch->blocks[i],
                                    .aio_nbytes = READ_AHEAD_BLOCK_BYTES,
                                    .aio_offset = (int64_t)(batch->numbers[i] * READ_AHEAD_BLOCK_BYTES)};
        list[i] = &requests[i];
    }
    long pending = syscall(SYS_io_submit, ahead->context, (long)batch->count, list);
    while (pending > 0 && !ahead->broken) {
        long got = TEMP_FAILURE_RETRY(syscall(SYS_io_getevents, ahead->context, pending, pending, events, NULL));
        ahead->broken = got < 0;
        for (long i = 0; i < got; i++, pending--) {
            batch->complete[events[i].data] = events[i].res == READ_AHEAD_BLOCK_BYTES;
        }
    }
}

void read_ahead_fill(struct read_ahead *ahead, size_t batch_index, uint64_t *numbers, size_t count)
{
    CHECK(batch_index < ahead->batch_count && count <= READ_AHEAD_BLOCKS);
    struct batch *batch = &ahead->batches[batch_index];
    if (batch->blocks == NULL) {
        batch->blocks = aligned_alloc(READ_AHEAD_BLOCK_BYTES, READ_AHEAD_BLOCKS * sizeof(*batch->blocks));
    }
    if (batch->blocks == NULL || ahead->broken) {
        return;
    }
    qsort(numbers, count, sizeof(*numbers), compare_numbers);
    for (batch->count = 0; batch->count < count; batch->count++) {
        batch->numbers[batch->count] = numbers[batch->count];
        batch->complete[batch->count] = false;
    }
    read_batch(ahead, batch);
}

const uint8_t *read_ahead_find(const struct read_ahead *ahead, size_t batch_index, uint64_t number)
{
    CHECK(batch_index < ahead->batch_count);
    const struct batch *batch = &ahead->batches[batch_index];
    const uint64_t *at = bsearch(&number, batch->numbers, batch->count, sizeof(number), compare_numbers);
    return at != NULL && batch->complete[at - batch->numbers] ? batch->blocks[at - batch->numbers] : NULL;
}
