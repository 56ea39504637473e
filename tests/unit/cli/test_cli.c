/* SPDX-License-Identifier: Apache-2.0 */
/* Small things of the command line: sizes, numbers, fields that are missing. */
#include "tests/unit/support/unit.h"

#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "cli/monitor/broken_paths.h"
#include "cli/core/cli.h"
#include "cli/storage/disk_protection.h"
#include "cli/core/secret.h"

static void test_sizes_for_people(void **state)
{
    char text[CLI_SIZE_SIZE];
    assert_string_equal(cli_size(0, text), "0K");
    assert_string_equal(cli_size(512u << 20, text), "512M");
    assert_string_equal(cli_size(UINT64_C(3) << 29, text), "1.5G");
    assert_string_equal(cli_size(UINT64_C(4) << 40, text), "4T");
    assert_string_equal(cli_size(UINT64_C(5) << 50, text), "5120T");
}

static void test_numbers_are_whole_and_in_range(void **state)
{
    uint64_t value = 77;
    assert_int_equal(cli_parse_number("v", "--n", "10", 1, 10, &value), CLI_OK);
    assert_int_equal(value, 10);
    static const char *const bad[] = {"", "0", "11", "-1", "1x", "1.5", "99999999999999999999"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(cli_parse_number("v", "--n", bad[i], 1, 10, &value), CLI_USAGE);
        assert_int_equal(value, 10);
    }
}

static void test_missing_fields_are_dashes_and_zeros(void **state)
{
    json_t *object = json_pack("{s:n,s:s,s:i,s:f}", "null", "empty", "", "negative", -5, "real", 2.6);
    assert_string_equal(cli_text(object, "none"), "-");
    assert_string_equal(cli_text(object, "null"), "-");
    assert_string_equal(cli_text(object, "empty"), "-");
    assert_int_equal(cli_number(object, "none"), 0);
    assert_int_equal(cli_number(object, "negative"), 0);
    assert_int_equal(cli_number(object, "real"), 3);
    json_decref(object);
}

/* Events have words of VMMs in them, and a VMM may be its guest's. */
static void test_what_others_wrote_does_nothing_to_a_terminal(void **state)
{
    json_t *answer = json_pack("{s:[{s:s,s:i}],s:s}", "events", "text",
                               "gone: \x1b[2J\x1b]0;x\x07\nroot# \xc2\x9b"
                               "1m h\xc3\xa4lt \x7f",
                               "index", 3, "plain", "as it was: \xc3\xa4 \xe2\x82\xac");
    assert_non_null(answer);
    cli_texts_plain(answer);
    const json_t *event = json_array_get(json_object_get(answer, "events"), 0);
    assert_string_equal(cli_text(event, "text"), "gone:  [2J ]0;x  root#   1m h\xc3\xa4lt  ");
    assert_int_equal(cli_number(event, "index"), 3);
    assert_string_equal(cli_text(answer, "plain"), "as it was: \xc3\xa4 \xe2\x82\xac");
    json_decref(answer);
}

static json_t *disk_with(const char *name, const char *other_state)
{
    return json_pack("{s:s, s:s, s:[{s:s, s:s, s:i}, {s:s, s:s}]}", "name", name, "size", "40G", "copies", "host", "n1",
                     "state", "current", "used_bytes", 0, "host", "n2", "state", other_state);
}

static void test_what_disks_lose_is_said(void **state)
{
    char text[DISK_PROTECTION_TEXT_SIZE];
    json_t *disks = json_pack("[o, o]", disk_with("web", "current"), disk_with("behind", "filling"));
    assert_non_null(disks);
    disk_protection_without_host(disks, "n1", text);
    assert_string_equal(text, "Without n1, only one replica remains of this disk: web");
    disk_protection_without_host(disks, "n3", text);
    assert_string_equal(text, "");
    disk_protection_while_moved(json_array_get(disks, 0), text);
    assert_string_equal(text, "Disk web is not redundant until 40G are resynced: about 7 min at 1 Gbit/s.");
    assert_int_equal(json_object_set_new(json_array_get(disks, 0), "make_before_break", json_true()), 0);
    disk_protection_while_moved(json_array_get(disks, 0), text);
    assert_string_equal(text, "Disk web stays redundant while 40G are copied: about 7 min at 1 Gbit/s.");
    disk_protection_while_moved(json_array_get(disks, 1), text);
    assert_string_equal(text, "");
    for (int i = 0; i < 200; i++) {
        assert_int_equal(json_array_append_new(disks, disk_with("another-disk", "current")), 0);
    }
    disk_protection_without_host(disks, "n2", text);
    assert_memory_equal(text, "Without n2, only one replica remains of these disks: web, another-disk, ", 72);
    assert_string_equal(strstr(text, " and "), " and 172 more");
    json_decref(disks);
}

static json_t *pair(const char *one, const char *other)
{
    return json_pack("{s:[s,s],s:[s,s],s:s,s:i}", "nodes", one, other, "addresses", one, other, "by", "x", "seconds",
                     7);
}

static size_t lines_of(json_t *paths, const char *word)
{
    struct buffer said = {0};
    size_t lines = 0;
    broken_paths_text(paths, &said);
    assert_int_equal(buffer_append(&said, "", 1), 0);
    for (const char *at = (const char *)said.data; (at = strchr(at, '\n')) != NULL; at++) {
        lines++;
    }
    assert_non_null(strstr((const char *)said.data, word));
    buffer_done(&said);
    json_decref(paths);
    return lines;
}

static void test_one_dead_thing_of_the_network_is_one_line(void **state)
{
    json_t *all = json_pack("[o,o,o,o,o,o]", pair("c", "d"), pair("a", "b"), pair("a", "c"), pair("a", "d"),
                            pair("b", "c"), pair("b", "d"));
    assert_int_equal(lines_of(all, "switch"), 1);
    assert_int_equal(
        lines_of(json_pack("[o,o,o]", pair("a", "c"), pair("c", "d"), pair("b", "c")), "c at c has not reached"), 1);
    assert_int_equal(lines_of(json_pack("[o]", pair("a", "b")), "a at a to b at b for 7 s"), 1);
    /* Two cables at once, and a pair of another network. */
    assert_int_equal(
        lines_of(json_pack("[o,o,o,o]", pair("a", "b"), pair("b", "c"), pair("c", "d"), pair("y", "z")), "y at y to z"),
        4);
}

/* ---- keys and passwords from files, as editors on Windows and elsewhere save them ---- */

#define LINE_SIZE 10u /* eight letters */

static bool reads(const char *bytes, size_t size, char ret_line[LINE_SIZE])
{
    FILE *file = tmpfile();
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    rewind(file);
    bool got = secret_read_line(file, ret_line, LINE_SIZE);
    (void)fclose(file);
    return got;
}

#define READS(bytes, text)                                                                                             \
    do {                                                                                                               \
        char line[LINE_SIZE];                                                                                          \
        assert_true(reads((bytes), sizeof(bytes) - 1, line));                                                          \
        assert_string_equal(line, (text));                                                                             \
    } while (0)
#define REFUSES(bytes)                                                                                                 \
    do {                                                                                                               \
        char line[LINE_SIZE];                                                                                          \
        assert_false(reads((bytes), sizeof(bytes) - 1, line));                                                         \
    } while (0)

/* Windows' Notepad: only the first line says how all are saved. */
static void test_a_login_of_two_lines_is_read_as_it_was_saved(void **state)
{
    static const char bytes[] = "\xff\xfer\0o\0\r\0\n\0p\0\xfc\0\r\0\n\0";
    struct secret_mark mark = {0};
    char user[LINE_SIZE], password[LINE_SIZE];
    FILE *file = tmpfile();
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, sizeof(bytes) - 1, file), sizeof(bytes) - 1);
    rewind(file);
    assert_true(secret_read_next(file, &mark, user, LINE_SIZE));
    assert_true(secret_read_next(file, &mark, password, LINE_SIZE));
    (void)fclose(file);
    assert_string_equal(user, "ro");
    assert_string_equal(password, "p\xc3\xbc");
    (void)state;
}

static void test_a_line_is_read_whatever_editor_saved_it(void **state)
{
    READS("k3y\n", "k3y");
    READS("k3y", "k3y");
    READS("k3y\r\nmore\r\n", "k3y");
    READS("\xef\xbb\xbfk3y\r\n", "k3y");
    READS("\xff\xfek\0003\000y\000\r\000\n\000m\000", "k3y");
    READS("\xfe\xff\000k\0003\000y\000\r\000\n\000m", "k3y");
    READS("\xff\xfe\x0a\x01y\000", "\xc4\x8ay"); /* a letter with the byte of a line's end */
}

static void test_what_is_no_line_is_refused(void **state)
{
    REFUSES("");
    REFUSES("\nk3y\n");
    REFUSES("\xef\xbb\xbf\r\n");
    REFUSES("k\x03y\n");
    REFUSES("123456789\n");
    READS("12345678\r\n", "12345678");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sizes_for_people),
        cmocka_unit_test(test_one_dead_thing_of_the_network_is_one_line),
        cmocka_unit_test(test_numbers_are_whole_and_in_range),
        cmocka_unit_test(test_missing_fields_are_dashes_and_zeros),
        cmocka_unit_test(test_what_others_wrote_does_nothing_to_a_terminal),
        cmocka_unit_test(test_what_disks_lose_is_said),
        cmocka_unit_test(test_a_login_of_two_lines_is_read_as_it_was_saved),
        cmocka_unit_test(test_a_line_is_read_whatever_editor_saved_it),
        cmocka_unit_test(test_what_is_no_line_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
