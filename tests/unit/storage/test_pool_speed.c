/* SPDX-License-Identifier: Apache-2.0 */
/* Where a pool is measured, and which result counts. The test takes LVM's place, and a file stands for the devices. */
#include "tests/unit/support/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "storage/lvm/pool_speed.h"
#include "storage/write_time.h"

#define MIB (UINT64_C(1) << 20)
/* Ten extents of 4 MiB, from 1 MiB to 41 MiB. */
#define WITH_TAIL(uuid, segment) "  " uuid "|/proc/self/fd/99|42995712|1048576|4194304|10|1|" segment "\n"
#define NO_TAIL(uuid, segment)   "  " uuid "|/proc/self/fd/99|42995200|1048576|4194304|10|1|" segment "\n"
#define DEVICE_FD                99
#define DATA                     "0|linear|[pool_tdata]"

/* The wrappers have no argument that could carry this. */
static struct host {
    char directory[32];
    const char *segments; /* NULL: no pool is active */
    uint32_t us;          /* 0: writes fail */
    unsigned count;
    uint64_t offset;
} host;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's --wrap sets these names */
bool __wrap_lvm_is_active(const struct storage_pool *pool);
bool __wrap_lvm_group_uuid(const struct storage_pool *pool, char *ret_uuid);
int __wrap_lvm_run(const struct storage_pool *pool, const char *const arguments[], uint32_t limit_ms, char *text,
                   size_t size, struct error *err);
int __wrap_write_time_measure(int fd, uint64_t offset, uint32_t *ret_us);
int __real_write_time_measure(int fd, uint64_t offset, uint32_t *ret_us);

bool __wrap_lvm_group_uuid(const struct storage_pool *pool, char *ret_uuid)
{
    ret_uuid[0] = '\0';
    return true;
}

bool __wrap_lvm_is_active(const struct storage_pool *pool)
{
    return host.segments != NULL;
}

int __wrap_lvm_run(const struct storage_pool *pool, const char *const arguments[], uint32_t limit_ms, char *text,
                   size_t size, struct error *err)
{
    (void)snprintf(text, size, "%s", host.segments);
    return 0;
}

int __wrap_write_time_measure(int fd, uint64_t offset, uint32_t *ret_us)
{
    host.count++;
    host.offset = offset;
    *ret_us = host.us;
    return host.us != 0 ? 0 : -EIO;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int setup(void **state)
{
    host = (struct host){.directory = "/tmp/drover-speed-XXXXXX"};
    assert_non_null(mkdtemp(host.directory));
    int fd = open(host.directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    assert_int_equal(dup2(fd, DEVICE_FD), DEVICE_FD);
    return close(fd);
}

/* Fails if a measurement has left another file. */
static int teardown(void **state)
{
    (void)unlink(name_format("%s/write-times", host.directory).text);
    return close(DEVICE_FD) | rmdir(host.directory);
}

static uint32_t measure(const char *segments, uint32_t us, bool exclusive)
{
    host.segments = segments;
    host.us = us;
    host.count = 0;
    pool_speed_measure(&(struct storage_pool){.name = "drover"}, host.directory, exclusive);
    return pool_speed_read(host.directory);
}

static void test_only_unused_blocks_are_written(void **state)
{
    static const struct {
        const char *segments;
        bool exclusive;
        uint64_t offset;
    } cases[] = {
        {WITH_TAIL("a", DATA) WITH_TAIL("a", "9|linear|[pool_tmeta]"), false, 41 * MIB},
        {NO_TAIL("a", DATA) NO_TAIL("a", "8|linear|[lvol0_pmspare]"), false, 33 * MIB},
        {NO_TAIL("a", DATA) NO_TAIL("a", "5|free|"), true, 21 * MIB},
        {NO_TAIL("a", DATA) NO_TAIL("a", "5|free|"), false, 0},
        {NO_TAIL("a", DATA) NO_TAIL("a", "9|linear|[pool_tmeta]"), true, 0},
        {"a|/proc/self/fd/99|44040192|1048576|4194304|10|2|" DATA "\n", true, 0},
        {"a|/proc/self/fd/99|47185920|1048576|4194304|10|1|" DATA "\n", true, 0},
        {"a|[unknown]|0|1048576|4194304|10|1|0|free|\n", true, 0},
        {"a|/proc/self/fd/99|42995712|1048576||10|1|0|free|\n", true, 0},
        {"a|/proc/self/fd/99|42995712|1048576|4194304|1", true, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        host.offset = 0;
        (void)measure(cases[i].segments, 100, cases[i].exclusive);
        assert_int_equal(host.count, cases[i].offset != 0);
        assert_int_equal(host.offset, cases[i].offset);
    }
}

static void test_the_slowest_device_counts_until_it_is_removed(void **state)
{
    assert_int_equal(measure(NO_TAIL("slow", "0|free|"), 8000, true), 8000);
    assert_int_equal(measure(NO_TAIL("slow", DATA) WITH_TAIL("fast", DATA), 60, false), 8000);
    assert_int_equal(measure(WITH_TAIL("fast", DATA), 60, false), 60);
}

static void test_one_busy_or_failed_measurement_changes_nothing(void **state)
{
    assert_int_equal(measure(WITH_TAIL("a", DATA), 60, false), 60);
    assert_int_equal(measure(WITH_TAIL("a", DATA), 0, false), 60);
    assert_int_equal(measure("", 900, false), 60);
    assert_int_equal(measure(WITH_TAIL("a", DATA), 900, false), 60);
    assert_int_equal(measure(WITH_TAIL("a", DATA), 950, false), 900);
    assert_int_equal(write_time_typical((uint32_t[]){9000, 61, 7000, 8000, 2, 60, 5000, 4000}, 8), 61);
}

static void test_the_directory_counts_only_before_the_first_pool(void **state)
{
    assert_int_equal(pool_speed_read(host.directory), 0);
    assert_true(measure(NULL, 60, false) > 0);
    assert_int_equal(measure(WITH_TAIL("a", DATA), 1, false), 1);
    assert_int_equal(measure(NULL, 60, false), 1);
}

static void test_a_measurement_changes_no_byte(void **state)
{
    uint8_t before[3 * WRITE_TIME_BYTES], after[sizeof(before) + 1];
    uint32_t us = 0;
    for (size_t i = 0; i < sizeof(before); i++) {
        before[i] = (uint8_t)(i % 251);
    }
    assert_int_equal(file_write_all(DEVICE_FD, before, sizeof(before)), 0);
    assert_int_equal(__real_write_time_measure(DEVICE_FD, WRITE_TIME_BYTES, &us), 0);
    assert_true(us > 0);
    assert_int_equal(__real_write_time_measure(DEVICE_FD, sizeof(before), &us), -ENODATA);
    assert_int_equal(file_read_most_at(DEVICE_FD, after, sizeof(after), 0), sizeof(before));
    assert_memory_equal(before, after, sizeof(before));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_unused_blocks_are_written, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_slowest_device_counts_until_it_is_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_busy_or_failed_measurement_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_directory_counts_only_before_the_first_pool, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_measurement_changes_no_byte, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
