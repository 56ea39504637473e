/* SPDX-License-Identifier: Apache-2.0 */
/* Moments as people read and type them, also in the hour that comes twice. */
#include "tests/unit/support/unit.h"

#include <stdlib.h>
#include <time.h>

#include "cli/core/time_text.h"

#define SECOND_HALF_PAST_TWO UINT64_C(1792891845123) /* 2026-10-25 01:30:45.123 UTC: summer time has ended in Berlin */
#define HOUR_MS              UINT64_C(3600000)

static void live_in(const char *zone)
{
    assert_int_equal(setenv("TZ", zone, 1), 0);
    tzset();
}

static void test_times_say_their_zone(void **state)
{
    char text[TIME_TEXT_SIZE];
    (void)state;
    live_in("Europe/Berlin");
    assert_string_equal(time_text(SECOND_HALF_PAST_TWO, text), "2026-10-25 02:30:45.123+01:00");
    assert_string_equal(time_text_seconds(SECOND_HALF_PAST_TWO - HOUR_MS, text), "2026-10-25 02:30:45+02:00");
    live_in("America/St_Johns");
    assert_string_equal(time_text_seconds(SECOND_HALF_PAST_TWO, text), "2026-10-24 23:00:45-02:30");
}

static void test_what_is_shown_can_be_typed(void **state)
{
    char text[TIME_TEXT_SIZE];
    (void)state;
    const char *const zones[] = {"Europe/Berlin", "America/St_Johns", "Asia/Kathmandu", "UTC"};
    for (unsigned i = 0; i < 4; i++) {
        live_in(zones[i]);
        for (unsigned hour = 0; hour < 30; hour++) {
            uint64_t unix_ms = SECOND_HALF_PAST_TWO + hour * HOUR_MS - 15 * HOUR_MS;
            assert_int_equal(time_text_read(time_text(unix_ms, text)) / 1000, unix_ms / 1000);
            assert_int_equal(time_text_read(time_text_seconds(unix_ms, text)) / 1000, unix_ms / 1000);
        }
    }
}

static void test_a_minute_is_meant_to_its_end(void **state)
{
    (void)state;
    live_in("Europe/Berlin");
    assert_int_equal(time_text_read("2026-12-20 14:00"), UINT64_C(1797771659999));
    assert_int_equal(time_text_read("2026-12-20 14:00:05"), UINT64_C(1797771605999));
    assert_true(time_text_read("14:00") != 0);
    const char *const spans[] = {"120 minutes ago", "120min ago", "2h ago", "2 Hours ago"};
    for (size_t i = 0; i < sizeof(spans) / sizeof(spans[0]); i++) {
        uint64_t first_ms = time_text_read("now"), then_ms = time_text_read(spans[i]);
        assert_in_range(then_ms + 7200000, first_ms, time_text_read("now"));
    }
}

static void test_iso_times_and_starts(void **state)
{
    const char *const same[] = {"2026-12-20T13:00:05Z",      "2026-12-20T13:00:05.123Z",
                                "2026-12-20T14:00:05",       "2026-12-20T14:00:05.123456+0100",
                                "2026-12-20 08:00:05-05:00", "2026-12-20 13:00:05 UTC"};
    live_in("Europe/Berlin");
    for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
        assert_int_equal(time_text_read_start(same[i]), UINT64_C(1797771605000));
        assert_int_equal(time_text_read(same[i]), UINT64_C(1797771605999));
    }
    assert_int_equal(time_text_read_start("2026-12-20T08:00-05:00"), UINT64_C(1797771600000));
    assert_int_equal(time_text_read("2026-10-25") + 1 - time_text_read_start("2026-10-25"), 25 * HOUR_MS);
    uint64_t first_ms = time_text_read("now") - 999, then_ms = time_text_read_start("2h ago");
    assert_in_range(then_ms + 2 * HOUR_MS, first_ms, time_text_read("now"));
}

static void test_what_is_no_time_is_refused(void **state)
{
    const char *const wrong[] = {"",
                                 "tomorrow",
                                 "2 months ago",
                                 "2h ago!",
                                 "2026-02-30 12:00",
                                 "25:00",
                                 "fr 18:00",
                                 "friday18:00",
                                 "2026-12-20T14:00x",
                                 "yesterday 25:00",
                                 "12:60",
                                 "2026-12-20 14:00:99",
                                 "2026-12-20 14:00x",
                                 "14:00+01:00"};
    (void)state;
    live_in("Europe/Berlin");
    for (unsigned i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_int_equal(time_text_read(wrong[i]), 0);
    }
}

/* The day's own number, and its time, whatever today is. */
static struct tm parts_of(const char *text)
{
    struct tm parts = {0};
    time_t at = (time_t)(time_text_read(text) / 1000);
    assert_true(at > 0 && at <= time(NULL) + 59 + 24 * 3600);
    assert_non_null(localtime_r(&at, &parts));
    return parts;
}

static void test_days_have_names(void **state)
{
    static const char *const days[] = {"sun 18:00", "Monday 18:00", "tue 18:00",     "wednesday 18:00",
                                       "thu 18:00", "friday 18:00", "Saturday 18:00"};
    time_t now = time(NULL);
    (void)state;
    live_in("Europe/Berlin");
    for (int day = 0; day < 7; day++) {
        struct tm parts = parts_of(days[day]);
        uint64_t unix_ms = time_text_read(days[day]);
        assert_int_equal(parts.tm_wday, day);
        assert_int_equal(parts.tm_hour, 18);
        assert_true(unix_ms / 1000 <= (uint64_t)now + 60 && unix_ms / 1000 + 7 * 24 * 3600 + 3700 >= (uint64_t)now);
    }
    assert_int_equal(time_text_read("yesterday") + 1, time_text_read("today 00:00:00") - 999);
    assert_in_range(time_text_read("now") / 1000, now, now + 3600);
    assert_int_equal(parts_of("yesterday 09:30").tm_min, 30);
    assert_int_equal(time_text_read("2026-12-18"), time_text_read("2026-12-18 23:59"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times_say_their_zone),         cmocka_unit_test(test_what_is_shown_can_be_typed),
        cmocka_unit_test(test_a_minute_is_meant_to_its_end), cmocka_unit_test(test_days_have_names),
        cmocka_unit_test(test_iso_times_and_starts),         cmocka_unit_test(test_what_is_no_time_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
