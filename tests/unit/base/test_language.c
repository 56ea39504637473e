/* SPDX-License-Identifier: Apache-2.0 */
/* What the code expects of the compiler, with the flags that configure chose. */
#include "tests/unit/support/unit.h"

#include <string.h>

union short_first {
    uint8_t first;
    uint8_t whole[64];
};

static void test_language_is_c23(void **state)
{
    assert_true(__STDC_VERSION__ > 201710L);
}

/* Unoptimized and unsanitized, so that both calls use the same stack slot. */
#pragma GCC optimize("O0")
[[gnu::no_sanitize_address]] static void copy_new_union(union short_first *ret_copy)
{
    union short_first made = {0};
    memcpy(ret_copy, &made, sizeof(made));
    memset(&made, 0xff, sizeof(made));
}

static void test_zero_initializer_clears_a_whole_union(void **state)
{
    static const union short_first zeros;
    union short_first copy;
    copy_new_union(&copy);
    copy_new_union(&copy);
    assert_memory_equal(&copy, &zeros, sizeof(copy));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_language_is_c23),
        cmocka_unit_test(test_zero_initializer_clears_a_whole_union),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
