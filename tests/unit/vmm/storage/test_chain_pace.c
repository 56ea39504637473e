/* SPDX-License-Identifier: Apache-2.0 */
/* A merge that copies 10 MiB between polls, against guests of several speeds. */
#include "tests/unit/support/unit.h"
#include "vmm/chain/chain_pace.h"

#define LAYER_MIB 10000u
#define COPY_MIB  10u

/* Returns the number of polls that have slowed the guest. It gets its share, and the merge ends with a small rest. */
static unsigned merge(uint64_t guest_mib)
{
    struct chain_pace pace = {0};
    enum chain_merge verdict = chain_pace_judge(&pace, 0, 0);
    uint64_t done_mib = 0, total_mib = LAYER_MIB, waited = 0;
    unsigned slowed = 0;
    while (verdict != CHAIN_MERGE_READY && done_mib < total_mib) {
        done_mib += COPY_MIB;
        total_mib += verdict != CHAIN_MERGE_BEHIND ? guest_mib : 0;
        verdict = chain_pace_judge(&pace, done_mib << 20, total_mib << 20);
        slowed += verdict != CHAIN_MERGE_COPYING;
        waited = verdict == CHAIN_MERGE_BEHIND ? waited + 1 : 0;
        assert_true(waited <= 2 * guest_mib / COPY_MIB);
        assert_true(done_mib <= (4 + guest_mib) * LAYER_MIB);
    }
    assert_true(total_mib <= done_mib + 16);
    return slowed;
}

static void test_a_slow_guest_is_left_alone(void **state)
{
    assert_int_equal(merge(0) + merge(COPY_MIB / 2), 0);
}

static void test_no_guest_keeps_a_merge_from_ending(void **state)
{
    for (uint64_t guest_mib = COPY_MIB; guest_mib < 1000; guest_mib *= 3) {
        assert_int_not_equal(merge(guest_mib), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_slow_guest_is_left_alone),
        cmocka_unit_test(test_no_guest_keeps_a_merge_from_ending),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
