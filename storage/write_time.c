/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/write_time.h"

#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/write_through.h"

#define SAMPLES_MIN 4u
#define SAMPLES_MAX 64u
#define BUDGET_NS   (250 * NS_PER_MS)

static int compare(const void *left, const void *right)
{
    uint32_t one = *(const uint32_t *)left, other = *(const uint32_t *)right;
    return (one > other) - (one < other);
}

uint32_t write_time_typical(uint32_t *samples_us, size_t count)
{
    qsort(samples_us, count, sizeof(*samples_us), compare);
    return samples_us[count / 4] != 0 ? samples_us[count / 4] : 1;
}

int write_time_measure(int fd, uint64_t offset, uint32_t *ret_us)
{
    alignas(WRITE_TIME_BYTES) uint8_t block[WRITE_TIME_BYTES];
    uint32_t samples_us[SAMPLES_MAX];
    size_t count = 0;
    CLEANUP(write_through_done) struct write_through writer = {0};
    int error = write_through_init(&writer, fd);
    error = error != 0 ? error : write_through_read(&writer, block, sizeof(block), offset);
    uint64_t until_ns = clock_now_ns() + BUDGET_NS;
    while (error == 0 && count < SAMPLES_MAX && (count < SAMPLES_MIN || clock_now_ns() < until_ns)) {
        uint64_t began_ns = clock_now_ns();
        error = file_write_at(fd, block, sizeof(block), offset);
        /* Not FUA: a thin pool's commit flushes, which may be slow where FUA is not. */
        error = error != 0 || fdatasync(fd) == 0 ? error : -errno;
        samples_us[count++] = (uint32_t)((clock_now_ns() - began_ns) / 1000);
    }
    if (error == 0) {
        *ret_us = write_time_typical(samples_us, count);
    }
    return error;
}

int write_time_measure_directory(const char *directory, uint32_t *ret_us)
{
    uint8_t block[WRITE_TIME_BYTES];
    memset(block, 'd', sizeof(block));
    CLEANUP(cleanup_fd) int fd = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    int error = fd < 0 ? -errno : file_write_all(fd, block, sizeof(block));
    return error != 0 ? error : write_time_measure(fd, 0, ret_us);
}
