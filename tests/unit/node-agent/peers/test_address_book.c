/* SPDX-License-Identifier: Apache-2.0 */
/* Where hosts are looked for that are not where they were. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <string.h>

#include "node-agent/peers/address_book.h"

#define OLD   "10.1.0.2:7400"
#define NEW   "10.2.0.2:7400"
#define NAMED "n2.example.org:7400"

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct address_book));
    return *state == NULL ? -1 : 0;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

static void assert_pick(const struct address_book *book, const char *recorded, const char *place)
{
    const char *picked = address_book_pick(book, 2, recorded);
    assert_non_null(picked);
    assert_string_equal(picked, place);
}

static void test_the_log_says_where_unless_more_is_known(void **state)
{
    assert_pick(*state, OLD, OLD);
    assert_null(address_book_pick(*state, 2, NULL));
}

static void test_a_hosts_own_word_counts_until_the_log_has_a_newer_one(void **state)
{
    struct address_book *book = *state;
    address_book_say(book, 2, OLD, NEW);
    assert_pick(book, OLD, NEW);
    assert_pick(book, "10.3.0.2:7400", "10.3.0.2:7400");
    address_book_say(book, 2, NULL, NEW); /* nothing is read of the log yet */
    assert_pick(book, NULL, NEW);
}

static void test_each_place_has_its_turn(void **state)
{
    struct address_book *book = *state;
    address_book_hear(book, 2, NEW);
    assert_pick(book, OLD, OLD);
    address_book_fail(book, 2, OLD, OLD, -ECONNREFUSED, "connection refused", 1000);
    assert_pick(book, OLD, NEW);
    address_book_fail(book, 2, OLD, OLD, -ECONNREFUSED, "connection refused",
                      1001); /* raft's connection, begun before */
    assert_pick(book, OLD, NEW);
    address_book_fail(book, 2, OLD, NEW, -ETIMEDOUT, "no route", 1002);
    assert_pick(book, OLD, OLD);
}

static void test_a_silent_name_server_is_not_asked_first(void **state)
{
    struct address_book *book = *state;
    address_book_reach(book, 2, OLD);
    assert_pick(book, NAMED, OLD);
    address_book_fail(book, 2, NAMED, OLD, -ETIMEDOUT, "timed out", 1000); /* it has moved: now the name says where */
    assert_pick(book, NAMED, NAMED);
}

static void test_the_reason_stays_until_it_is_reached(void **state)
{
    struct address_book *book = *state;
    address_book_fail(book, 2, OLD, OLD, -ECONNREFUSED, "connection refused", 1000);
    address_book_fail(book, 2, OLD, OLD, -ETIMEDOUT, "timed out", 3000);
    const struct address_book_host *host = address_book_find(book, 2);
    assert_non_null(host);
    assert_int_equal(host->failing_ms, 1000);
    assert_int_equal(host->failed_ms, 3000);
    assert_string_equal(host->tried, OLD);
    assert_string_equal(host->why, "timed out");
    address_book_reach(book, 2, OLD);
    assert_int_equal(host->failing_ms, 0);
}

static void test_another_connection_goes_where_a_named_host_was_reached(void **state)
{
    struct address_book *book = *state;
    assert_string_equal(address_book_reached(book, 2, NAMED), NAMED);
    address_book_reach(book, 2, NEW);
    assert_string_equal(address_book_reached(book, 2, NAMED), NEW);
    assert_string_equal(address_book_reached(book, 2, OLD), OLD); /* it knows that by itself */
}

static void test_old_hosts_make_room(void **state)
{
    struct address_book *book = *state;
    for (uint64_t id = 2; id < 3 + ADDRESS_BOOK_HOSTS; id++) {
        address_book_hear(book, id, NEW);
    }
    assert_null(address_book_find(book, 2));
    assert_non_null(address_book_find(book, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_log_says_where_unless_more_is_known, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_hosts_own_word_counts_until_the_log_has_a_newer_one, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_place_has_its_turn, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_silent_name_server_is_not_asked_first, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_reason_stays_until_it_is_reached, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_connection_goes_where_a_named_host_was_reached, setup, teardown),
        cmocka_unit_test_setup_teardown(test_old_hosts_make_room, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
