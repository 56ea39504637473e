/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/resync_rate.h"

#include "tests/unit/support/unit.h"

static void test_the_rate_is_a_mean_without_the_start(void **state)
{
    static const struct {
        uint64_t now_s, behind_bytes, expected;
    } steps[] = {
        {1, 9000, 0},    /* it waits for the peer */
        {3, 9000, 0},    /* still */
        {5, 8990, 0},    /* it has just begun */
        {7, 8790, 0},    /* 100 a second */
        {9, 8190, 0},    /* 300 */
        {11, 7790, 200}, /* 200 */
        {12, 7790, 200}, /* too early for a sample */
        {13, 7790, 150}, /* it stalls */
        {15, 9000, 0},   /* another resync */
        {17, 8000, 0},   /* its first sample */
    };
    struct resync_rate rate = {0};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        assert_int_equal(resync_rate_update(&rate, steps[i].behind_bytes, steps[i].now_s * 1000), steps[i].expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_rate_is_a_mean_without_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
