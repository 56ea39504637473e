/* SPDX-License-Identifier: Apache-2.0 */
/* Counts round trips at the system calls. A file stands in for the device. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/replica/write_batch.h"

#define BLOCK 4096u
#define CHUNK ((size_t)65536)
#define SIZE  (3 * WRITE_BATCH_BYTES)

static struct {
    unsigned round_trips;
    bool submitting;
    long events_left; /* of fs.aio-max-nr */
    long flying, flying_max;
} kernel;
static _Alignas(BLOCK) uint8_t expected[SIZE];
static struct write_through writer;
static struct write_batch batch;
static int device;

long __real_syscall(long number, ...);
long __wrap_syscall(long number, long a, long b, long c, long d, long e);

long __wrap_syscall(long number, long a, long b, long c, long d, long e)
{
    long room = kernel.flying_max - kernel.flying;
    if ((number == SYS_io_setup && (kernel.events_left -= a) < 0) || (number == SYS_io_submit && room == 0)) {
        errno = EAGAIN;
        return -1;
    }
    long result = __real_syscall(number, a, number == SYS_io_submit && b > room ? room : b, c, d, e);
    if (result > 0 && (number == SYS_io_submit || number == SYS_io_getevents)) {
        kernel.round_trips += number == SYS_io_getevents && kernel.submitting;
        kernel.submitting = number == SYS_io_submit;
        kernel.flying += kernel.submitting ? result : -result;
    }
    return result;
}

static int setup(void **state)
{
    kernel.round_trips = 0;
    kernel.events_left = 8;
    kernel.flying_max = WRITE_THROUGH_EXTENTS_MAX;
    memset(expected, 0, SIZE);
    device = memfd_create("device", MFD_CLOEXEC);
    write_through_init_known(&writer, device, BLOCK);
    batch = (struct write_batch){.writer = &writer};
    return ftruncate(device, SIZE);
}

static int teardown(void **state)
{
    write_batch_done(&batch);
    write_through_done(&writer);
    return close(device);
}

static void assert_content(void)
{
    static uint8_t found[SIZE];
    assert_int_equal(pread(device, found, SIZE, 0), SIZE);
    assert_true(memcmp(found, expected, SIZE) == 0);
    assert_int_equal(kernel.flying, 0);
}

static void fill_chunks(size_t count, size_t stride)
{
    for (size_t i = 0; i < count; i++) {
        memset(expected + i * stride * CHUNK, (int)(i % 255 + 1), CHUNK);
    }
}

static void assert_round_trips(size_t piece, unsigned count)
{
    for (size_t at = 0; at < SIZE; at += piece) {
        assert_int_equal(write_batch_add_sparse(&batch, expected + at, piece, at), 0);
    }
    assert_int_equal(write_batch_sync(&batch), 0);
    assert_int_equal(kernel.round_trips, count);
    assert_content();
}

static void test_small_adjacent_writes_take_one_round_trip_per_batch(void **state)
{
    fill_chunks(SIZE / CHUNK, 1);
    assert_round_trips(1536, 3);
}

static void test_scattered_chunks_take_one_round_trip_and_leave_holes(void **state)
{
    fill_chunks(256, 3);
    assert_round_trips(1 << 20, 1);
    assert_int_equal(lseek(device, CHUNK, SEEK_DATA), 3 * CHUNK);
}

static void test_a_host_without_more_contexts_takes_more_round_trips(void **state)
{
    kernel.events_left = 1;
    kernel.flying_max = 50;
    fill_chunks(256, 3);
    assert_round_trips(1 << 20, 6);
}

static void test_sparse_writes_and_clearing_take_a_round_trip_per_256_runs(void **state)
{
    fill_chunks(300, 2);
    assert_int_equal(write_through_sparse(&writer, expected, SIZE, 0), 0);
    assert_int_equal(kernel.round_trips, 2);
    assert_content();
    assert_int_equal(write_through_clear(&writer, SIZE, 0), 0);
    assert_int_equal(kernel.round_trips, 4);
    memset(expected, 0, SIZE);
    assert_content();
}

static void test_the_last_of_overlapping_writes_wins(void **state)
{
    uint64_t random = 1;
    for (unsigned i = 0; i < 3000; i++) {
        random = random * UINT64_C(6364136223846793005) + 1442695040888963407u;
        size_t unit = i % 2 == 0 ? BLOCK : 1;
        size_t at = (random >> 40) % (64 * CHUNK) / unit * unit, size = (random >> 20) % (4 * BLOCK) / unit * unit;
        memset(expected + at, (int)i, size);
        assert_int_equal(write_batch_add(&batch, expected + at, size, at), 0);
    }
    assert_int_equal(write_batch_sync(&batch), 0);
    assert_content();
}

static void test_each_extent_has_its_own_result(void **state)
{
    struct write_through_extent extents[] = {{.data = expected, .size = BLOCK},
                                             {.data = expected, .size = BLOCK, .offset = UINT64_C(1) << 63},
                                             {.data = expected, .size = CHUNK, .offset = CHUNK}};
    assert_int_equal(write_through_many(&writer, extents, 3), -EINVAL);
    assert_int_equal(extents[0].result, BLOCK);
    assert_int_equal(extents[1].result, -EINVAL);
    assert_int_equal(extents[2].result, CHUNK);
}

static void test_a_failed_batch_is_not_forgotten(void **state)
{
    kernel.events_left = 0;
    assert_int_equal(write_batch_add(&batch, expected, BLOCK, 0), 0);
    assert_int_equal(write_batch_sync(&batch), -EAGAIN);
    kernel.events_left = 1;
    assert_int_equal(write_batch_add(&batch, expected, BLOCK, 0), -EAGAIN);
    assert_int_equal(write_batch_sync(&batch), -EAGAIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_small_adjacent_writes_take_one_round_trip_per_batch, setup, teardown),
        cmocka_unit_test_setup_teardown(test_scattered_chunks_take_one_round_trip_and_leave_holes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_host_without_more_contexts_takes_more_round_trips, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sparse_writes_and_clearing_take_a_round_trip_per_256_runs, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_last_of_overlapping_writes_wins, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_extent_has_its_own_result, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_failed_batch_is_not_forgotten, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
