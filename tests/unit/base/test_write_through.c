/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/write_through.h"

#define SECTOR 512u
#define CHUNK  65536u
#define SIZE   (4 * CHUNK)
#define OLD    0xee

/* A file that is used as a block device is: by AIO, in whole sectors. */
static int device_open(struct write_through *writer, uint8_t expected[SIZE])
{
    int fd = memfd_create("device", MFD_CLOEXEC);

    memset(expected, OLD, SIZE);
    assert_int_equal(pwrite(fd, expected, SIZE, 0), SIZE);
    write_through_init_known(writer, fd, SECTOR);
    return fd;
}

static void device_check_and_close(struct write_through *writer, int fd, const uint8_t expected[SIZE])
{
    static uint8_t found[SIZE + 1];

    assert_int_equal(pread(fd, found, sizeof(found), 0), SIZE);
    assert_memory_equal(found, expected, SIZE);
    write_through_done(writer);
    assert_int_equal(close(fd), 0);
}

static void test_unaligned_writes_keep_their_neighbours(void **state)
{
    static const unsigned sizes[] = {0, 1, SECTOR - 1, SECTOR, SECTOR + 1, 3 * SECTOR};
    static uint8_t expected[SIZE];
    uint8_t data[3 * SECTOR], back[3 * SECTOR];
    struct write_through writer;
    int fd = device_open(&writer, expected);
    size_t base = 0;

    (void)state;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        for (size_t j = 0; j < sizeof(sizes) / sizeof(sizes[0]); j++, base += 8 * SECTOR) {
            for (size_t k = 0; k < sizes[i]; k++) {
                expected[base + sizes[j] + k] = data[k] = (uint8_t)(k % 199);
            }
            assert_int_equal(write_through_write(&writer, data, sizes[i], base + sizes[j]), 0);
            assert_int_equal(write_through_read(&writer, back, sizes[i], base + sizes[j]), 0);
            assert_memory_equal(back, data, sizes[i]);
        }
    }
    device_check_and_close(&writer, fd, expected);
}

static void test_sparse_write_skips_only_chunks_of_zeros(void **state)
{
    static uint8_t expected[SIZE], data[SIZE];
    struct write_through writer;
    int fd = device_open(&writer, expected);

    (void)state;
    data[CHUNK - 1] = data[2 * CHUNK] = 1;
    assert_int_equal(write_through_sparse(&writer, data + 100, SIZE - 200, 100), 0);
    memcpy(expected + 100, data + 100, CHUNK - 100);
    memcpy(expected + 2 * CHUNK, data + 2 * CHUNK, CHUNK);
    device_check_and_close(&writer, fd, expected);
}

static void test_errors_are_returned(void **state)
{
    static uint8_t expected[SIZE];
    static const _Alignas(SECTOR) uint8_t sector[SECTOR];
    struct write_through writer, closed;
    int fd = device_open(&writer, expected);

    (void)state;
    assert_int_equal(write_through_write(&writer, "xy", 2, SIZE - 1), -ENOSPC);
    write_through_init_known(&closed, -1, SECTOR);
    assert_int_equal(write_through_write(&closed, sector, SECTOR, 0), -EBADF);
    write_through_done(&closed);
    device_check_and_close(&writer, fd, expected);
}

static void test_clearing_allocates_no_chunk_that_reads_as_zeros(void **state)
{
    static uint8_t expected[SIZE];
    struct write_through writer;
    int fd = device_open(&writer, expected);

    (void)state;
    assert_int_equal(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, CHUNK, CHUNK), 0);
    assert_int_equal(write_through_clear(&writer, SIZE - 200, 100), 0);
    assert_int_equal(lseek(fd, 0, SEEK_HOLE), CHUNK);
    assert_int_equal(lseek(fd, CHUNK, SEEK_DATA), 2 * CHUNK);
    memset(expected + 100, 0, SIZE - 200);
    device_check_and_close(&writer, fd, expected);
}

int __wrap_ioctl(int fd, unsigned long request, const uint64_t *range);

/* A power failure may undo a discard, which then exposes what the range holds at this point. */
int __wrap_ioctl(int fd, unsigned long request, const uint64_t *range)
{
    static const uint8_t zeros[SIZE];
    static uint8_t found[SIZE];

    assert_int_equal(request, BLKDISCARD);
    assert_int_equal(pread(fd, found, range[1], (off_t)range[0]), range[1]);
    assert_memory_equal(found, zeros, range[1]);
    return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)range[0], (off_t)range[1]);
}

static void test_discard_writes_zeros_first_and_frees_whole_chunks(void **state)
{
    static uint8_t expected[SIZE];
    struct write_through writer;
    int fd = device_open(&writer, expected);

    (void)state;
    assert_int_equal(write_through_discard(&writer, SIZE - 2 * SECTOR, SECTOR), 0);
    assert_int_equal(lseek(fd, 0, SEEK_HOLE), CHUNK);
    assert_int_equal(lseek(fd, CHUNK, SEEK_DATA), SIZE - CHUNK);
    memset(expected + SECTOR, 0, SIZE - 2 * SECTOR);
    device_check_and_close(&writer, fd, expected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unaligned_writes_keep_their_neighbours),
        cmocka_unit_test(test_sparse_write_skips_only_chunks_of_zeros),
        cmocka_unit_test(test_errors_are_returned),
        cmocka_unit_test(test_clearing_allocates_no_chunk_that_reads_as_zeros),
        cmocka_unit_test(test_discard_writes_zeros_first_and_frees_whole_chunks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
