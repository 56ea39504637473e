/* SPDX-License-Identifier: Apache-2.0 */
/* Error texts, and messages of one line. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"

static void test_every_code_has_its_text(void **state)
{
#define X(name, number, text) assert_string_equal(err_text(DROVER_##name), text);
    DROVER_ERRORS(X)
#undef X
    assert_string_equal(err_text(0), "no error");
    assert_string_equal(err_text(-ENOENT), "No such file or directory");
    assert_string_equal(err_text(-99999), "unknown error");
}

static void test_codes_are_apart_from_errno(void **state)
{
#define X(name, number, text) assert_true((number) > 4095);
    DROVER_ERRORS(X)
#undef X
}

static void test_set_gives_one_line_and_the_code(void **state)
{
    struct error err = {0};
    assert_int_equal(error_set(&err, -ENOENT, "no %s:\nmake one\r", "disk"), -ENOENT);
    assert_int_equal(err.code, -ENOENT);
    assert_string_equal(err.text, "no disk: make one ");
    assert_int_equal(error_set(NULL, DROVER_ELIMIT, "nobody reads this"), DROVER_ELIMIT);
}

static void test_long_text_is_cut(void **state)
{
    char text[2 * ERROR_TEXT_SIZE];
    memset(text, 'x', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    struct error err = {0};
    (void)error_set(&err, -EIO, "%s", text);
    assert_int_equal(strlen(err.text), ERROR_TEXT_SIZE - 1);
}

static void assert_next(const struct error *err, struct error_argument *argument, const char *name, const char *value)
{
    assert_true(error_argument_next(&err->detail, argument));
    assert_string_equal(argument->name, name);
    assert_string_equal(argument->value, value);
}

static void test_conversions_become_arguments(void **state)
{
    struct error err = {0};
    struct error_argument argument = {0};
    char text[ERROR_TEXT_SIZE];
    (void)error_set(&err, -EIO, "%.*s{vm} %%{a} %04zx%s %.1f{rate} {b}", 3, "website", (size_t)255, "%s{vm}", 1.5);
    assert_string_equal(err.text, "web %{a} 00ff%s{vm} 1.5 {b}");
    assert_next(&err, &argument, "vm", "web");
    assert_next(&err, &argument, "", "00ff");
    assert_next(&err, &argument, "", "%s{vm}");
    assert_next(&err, &argument, "rate", "1.5");
    assert_false(error_argument_next(&err.detail, &argument));
    assert_false(err.detail.incomplete);
    assert_string_equal(error_render("%s/%u/%s/%s/%s.", &err.detail, text), "web/00ff/%s{vm}/1.5/.");
}

static void test_a_quoted_error_passes_on_its_guests(void **state)
{
    struct error cause = {0}, err = {0};
    struct error_argument argument = {0};
    (void)error_set(&cause, -EIO, "%s{host} %s{vm}", "n1", "db");
    (void)error_inherit(&err, error_set(&err, -EIO, "%s", cause.text), &cause);
    assert_next(&err, &argument, "", "n1 db");
    assert_next(&err, &argument, "vm", "db");
    (void)error_set(&cause, -EIO, "%400s %s{vm}", "", "db");
    (void)error_inherit(&err, -EIO, &cause);
    assert_true(err.detail.incomplete);
}

static void test_damaged_arguments_are_not_read(void **state)
{
    struct error_detail detail = {0};
    memset(detail.arguments + 1, 'x', sizeof(detail.arguments) - 1);
    for (detail.arguments_size = 0; detail.arguments_size < 2 * ERROR_ARGUMENTS_SIZE; detail.arguments_size++) {
        assert_false(error_argument_next(&detail, &(struct error_argument){0}));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_code_has_its_text),
        cmocka_unit_test(test_codes_are_apart_from_errno),
        cmocka_unit_test(test_set_gives_one_line_and_the_code),
        cmocka_unit_test(test_long_text_is_cut),
        cmocka_unit_test(test_conversions_become_arguments),
        cmocka_unit_test(test_a_quoted_error_passes_on_its_guests),
        cmocka_unit_test(test_damaged_arguments_are_not_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
