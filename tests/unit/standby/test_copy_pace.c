/* SPDX-License-Identifier: Apache-2.0 */
/* Convergence against a guest that changes chunks at a fixed rate while it is not held. */
#include "base/clock.h"
#include "standby/pool_move/copy_pace.h"
#include "tests/unit/support/unit.h"

#define CHUNK_NS    NS_PER_MS
#define DISK_CHUNKS 1000000u

/* `percent`: the guest's rate, of the copy's. */
static enum copy_verdict race(uint64_t percent, struct copy_pace *pace)
{
    uint64_t marked = DISK_CHUNKS;
    enum copy_verdict verdict;
    for (unsigned round = 0; (verdict = copy_pace_judge(pace, marked)) == COPY_AGAIN; round++) {
        copy_pace_measure(pace, marked, marked * CHUNK_NS);
        uint64_t batch = copy_pace_batch(pace);
        uint64_t guest_ns = pace->throttle == 0 ? marked * CHUNK_NS
                                                : (marked / batch + 1) * copy_pace_window_ns(pace, batch * CHUNK_NS);
        marked = guest_ns / CHUNK_NS * percent / 100;
        marked = marked < DISK_CHUNKS ? marked : DISK_CHUNKS;
        assert_true(round < 100);
    }
    assert_true(verdict == COPY_DIVERGED || marked * CHUNK_NS < NS_PER_S);
    return verdict;
}

static void test_a_slow_guest_is_not_throttled(void **state)
{
    struct copy_pace pace = {0};
    assert_int_equal(race(50, &pace), COPY_CONVERGED);
    assert_int_equal(pace.throttle, 0);
}

static void test_a_fast_guest_is_throttled_as_far_as_necessary(void **state)
{
    struct copy_pace pace = {0};
    assert_int_equal(race(1000, &pace), COPY_CONVERGED);
    assert_in_range(pace.throttle, 5, 6);
}

static void test_a_hopeless_copy_ends(void **state)
{
    struct copy_pace pace = {0};
    assert_int_equal(race(100000, &pace), COPY_DIVERGED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_slow_guest_is_not_throttled),
        cmocka_unit_test(test_a_fast_guest_is_throttled_as_far_as_necessary),
        cmocka_unit_test(test_a_hopeless_copy_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
