/* SPDX-License-Identifier: Apache-2.0 */
/* Sizes as people type them: tests/sizes.txt, which the page's reader is tested with, too. */
#include "tests/unit/support/unit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/formats/size.h"

#define NONE 7u

/* "1536M", "0": as the table has them, not as people do. */
static uint64_t plain_size(const char *text)
{
    static const char units[] = "BKMGT";
    char *end = NULL;
    uint64_t number = strtoull(text, &end, 10);
    return *end == '\0' ? number : number << 10 * (strchr(units, *end) - units);
}

static void assert_reads(const char *typed, const char *wanted)
{
    uint64_t bytes = NONE;
    struct error err = {0};
    int rv = size_read(typed, 'G', &bytes, &err);
    bool two = strcmp(wanted, "two") == 0, refused = two || strcmp(wanted, "no") == 0;
    bool fine = refused ? rv == DROVER_EBADINPUT && bytes == NONE && (err.text[0] != '\0') == two
                        : rv == 0 && bytes == plain_size(wanted);
    if (!fine) {
        fail_msg("\"%s\" is read as %d, %" PRIu64 " bytes, '%s', not as %s", typed, rv, bytes, err.text, wanted);
    }
}

static void test_sizes_are_read_as_people_type_them(void **state)
{
    (void)state;
    char line[200], path[4096];
    unsigned count = 0;
    const char *sources = getenv("srcdir"); /* as automake tells it */
    (void)snprintf(path, sizeof(path), "%s/tests/sizes.txt", sources != NULL ? sources : ".");
    FILE *table = fopen(path, "re");
    assert_non_null(table);
    while (fgets(line, sizeof(line), table) != NULL) {
        char *end = strrchr(line, '"');
        if (line[0] == '"' && end > line) {
            *end = '\0';
            end[strcspn(end + 1, "\n") + 1] = '\0';
            assert_reads(line + 1, end + 2);
            count++;
        }
    }
    (void)fclose(table);
    assert_true(count > 50);
}

static void test_what_may_be_two_sizes_is_refused_with_both(void **state)
{
    (void)state;
    uint64_t bytes = NONE;
    struct error err = {0};
    assert_int_equal(size_read("1,500G", SIZE_OF_API, &bytes, &err), DROVER_EBADINPUT);
    assert_string_equal(err.text, "ambiguous number: 1500 or 1.500? Write it without the ','");
    assert_int_equal(size_read("1,500G", SIZE_OF_API, &bytes, NULL), DROVER_EBADINPUT);
    assert_int_equal(bytes, NONE);
}

static void test_the_api_wants_a_unit_and_has_points_only_before_fractions(void **state)
{
    (void)state;
    uint64_t bytes = NONE;
    assert_int_equal(size_read("512", SIZE_OF_API, &bytes, NULL), DROVER_EBADINPUT);
    assert_int_equal(size_read("1.500.000G", SIZE_OF_API, &bytes, NULL), DROVER_EBADINPUT);
    assert_int_equal(bytes, NONE);
    assert_int_equal(size_read("1.500G", SIZE_OF_API, &bytes, NULL), 0);
    assert_int_equal(bytes, UINT64_C(1536) << 20);
    assert_int_equal(size_read("1.125K", SIZE_OF_API, &bytes, NULL), 0);
    assert_int_equal(bytes, 1152);
}

static void test_a_number_without_a_unit_may_be_bytes(void **state)
{
    (void)state;
    uint64_t bytes = NONE;
    assert_int_equal(size_read("1.5", 'B', &bytes, NULL), DROVER_EBADINPUT);
    assert_int_equal(bytes, NONE);
    assert_int_equal(size_read("18446744073709551615", 'B', &bytes, NULL), 0);
    assert_int_equal(bytes, UINT64_MAX);
    assert_int_equal(size_read("16777215T", 'B', &bytes, NULL), 0);
    assert_int_equal(bytes, UINT64_C(16777215) << 40);
}

static void test_a_rate_is_in_bits_or_in_bytes(void **state)
{
    static const struct {
        const char *text;
        uint64_t bytes; /* NONE: refused */
    } cases[] = {{"500Mbit", 62500000},  {"500 Mb", 62500000},
                 {"500Mb/s", 62500000},  {"2,5 Gbps", 312500000},
                 {"20 mbit/s", 2500000}, {"800kbps", 100000},
                 {"100MB/s", 100 << 20}, {"100mb", 100 << 20},
                 {"100M", 100 << 20},    {"0", 0},
                 {"0Mbit", NONE},        {"1,500Mbit", NONE},
                 {"100MBps", NONE},      {"9999999Gbit", NONE},
                 {"B/s", NONE},          {"Mbit", NONE}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t bytes = NONE;
        int rv = size_read_rate(cases[i].text, 'B', &bytes, NULL);
        assert_int_equal(rv == 0 ? bytes : NONE, cases[i].bytes);
    }
}

static void test_a_rate_is_shown_as_it_was_typed(void **state)
{
    static const char *const cases[][2] = {
        {"100Mbit", "100 Mbit/s"}, {"100Mbit/s", "100 Mbit/s"}, {"100Mbps", "100 Mbit/s"}, {"2.5Gbit", "2.5 Gbit/s"},
        {"10MB/s", "10 MiB/s"},    {"10Mb", "10 MiB/s"},        {"12.5M/s", "12.5 MiB/s"}, {"64K", "64 KiB/s"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[SIZE_RATE_TEXT_SIZE];
        uint64_t bytes = 0;
        assert_int_equal(size_read_limit(cases[i][0], SIZE_OF_API, &bytes, NULL), 0);
        assert_string_equal(size_rate_text(bytes, strstr(cases[i][1], "bit") != NULL, text), cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sizes_are_read_as_people_type_them),
        cmocka_unit_test(test_what_may_be_two_sizes_is_refused_with_both),
        cmocka_unit_test(test_the_api_wants_a_unit_and_has_points_only_before_fractions),
        cmocka_unit_test(test_a_number_without_a_unit_may_be_bytes),
        cmocka_unit_test(test_a_rate_is_in_bits_or_in_bytes),
        cmocka_unit_test(test_a_rate_is_shown_as_it_was_typed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
