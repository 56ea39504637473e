/* SPDX-License-Identifier: Apache-2.0 */
/* Stalled block devices, by the text of their sysfs file `stat`. */
#include "storage/io_stall.h"
#include "tests/unit/support/unit.h"

#define IDLE                                                                                                           \
    "     120        0     9600       31       40        0      320       12        0       44       43 0 0 0 0 7 1\n"
#define WAITING                                                                                                        \
    "     120        0     9600       31       40        0      320       12        3      944      943 0 0 0 0 7 1\n"

static void test_requests_without_a_completion_are_a_stall(void **state)
{
    struct io_stall stall = {0};
    assert_int_equal(io_stall_sample(&stall, IDLE, 1000), 0);
    assert_int_equal(io_stall_sample(&stall, IDLE, 90000), 0);
    assert_int_equal(io_stall_sample(&stall, WAITING, 100000), 0);
    assert_int_equal(io_stall_sample(&stall, WAITING, 130000), 30000);
    assert_int_equal(io_stall_sample(&stall, IDLE, 140000), 0);
}

static void test_any_completion_ends_a_stall(void **state)
{
    static const char *const busy[] = {
        "121 0 9600 31 40 0 320 12 3 944 943 0 0 0 0 7 1", /* a read */
        "120 0 9600 31 41 0 320 12 3 944 943 0 0 0 0 7 1", /* a write */
        "120 0 9600 31 40 0 320 12 3 944 943 1 0 0 0 7 1", /* a discard */
        "120 0 9600 31 40 0 320 12 3 944 943 0 0 0 0 8 1", /* a flush */
    };
    for (size_t i = 0; i < sizeof(busy) / sizeof(busy[0]); i++) {
        struct io_stall stall = {0};
        assert_int_equal(io_stall_sample(&stall, WAITING, 1000), 0);
        assert_int_equal(io_stall_sample(&stall, busy[i], 31000), 0);
        assert_int_equal(io_stall_sample(&stall, busy[i], 32000), 1000);
    }
}

static void test_a_missing_device_is_idle(void **state)
{
    struct io_stall stall = {0};
    assert_int_equal(io_stall_sample(&stall, WAITING, 1000), 0);
    assert_int_equal(io_stall_sample(&stall, "no numbers", 31000), 0);
    assert_int_equal(io_stall_sample(&stall, WAITING, 32000), 0);
    assert_int_equal(io_stall_disk(&stall, "no-such-disk", 62000), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_requests_without_a_completion_are_a_stall),
        cmocka_unit_test(test_any_completion_ends_a_stall),
        cmocka_unit_test(test_a_missing_device_is_idle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
