/* SPDX-License-Identifier: Apache-2.0 */
/* Names that are names, and identities that differ. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/id.h"

static void test_names_are_rfc1123_labels(void **state)
{
    static const char *const good[] = {
        "a", "web",  "web-1",
        "0", "a--b", "a23456789012345678901234567890123456789012345678901234567890bcd"};
    static const char *const bad[] = {
        "",    "-a",
        "a-",  "A",
        "a.b", "a b",
        "a/b", "\xc3\xa4",
        "a\n", "a23456789012345678901234567890123456789012345678901234567890bcde"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        assert_true(id_name_valid(good[i]));
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_false(id_name_valid(bad[i]));
    }
}

static void test_random_texts_differ(void **state)
{
    char one[ID_TEXT_SIZE], two[ID_TEXT_SIZE];
    assert_int_equal(id_random_text(one), 0);
    assert_int_equal(id_random_text(two), 0);
    assert_int_equal(strlen(one), 32);
    assert_int_equal(strspn(one, "0123456789abcdef"), 32);
    assert_string_not_equal(one, two);
}

/* As in a container on a NAS with Linux 3.10. */
static void test_random_texts_need_no_new_kernel(void **state)
{
    (void)state;
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_getrandom, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = {.len = sizeof(filter) / sizeof(filter[0]), .filter = filter};
    pid_t pid = fork();
    if (pid == 0) {
        char one[ID_TEXT_SIZE], two[ID_TEXT_SIZE];
        bool old = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0 &&
                   syscall(SYS_getrandom, one, 1, 0) < 0 && errno == ENOSYS;
        _exit(old && id_random_text(one) == 0 && id_random_text(two) == 0 && strcmp(one, two) != 0 ? 0 : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void test_boot_id_stays_within_a_boot(void **state)
{
    char one[ID_TEXT_SIZE], two[ID_TEXT_SIZE];
    assert_int_equal(id_boot_text(one), 0);
    assert_int_equal(id_boot_text(two), 0);
    assert_true(strlen(one) >= 32);
    assert_string_equal(one, two);
}

static void test_uuids_are_told_apart_and_read(void **state)
{
    (void)state;
    uint8_t one[ID_UUID_SIZE];
    uint8_t two[ID_UUID_SIZE];
    id_uuid_make("web", 1, one);
    id_uuid_make("web", 1, two);
    assert_memory_equal(one, two, 16);
    id_uuid_make("web", 2, two);
    assert_memory_not_equal(one, two, 16);
    assert_int_equal(id_uuid_parse("00112233-4455-6677-8899-AABBccddeeff", one), 0);
    assert_int_equal(one[0], 0);
    assert_int_equal(one[10], 0xaa);
    assert_int_equal(one[15], 0xff);
    char text[ID_TEXT_SIZE];
    id_uuid_text(one, text);
    assert_string_equal(text, "00112233-4455-6677-8899-aabbccddeeff");
    assert_true(id_uuid_parse("00112233-4455-6677-8899-aabbccddeef", one) < 0);
    assert_true(id_uuid_parse("00112233x4455-6677-8899-aabbccddeeff", one) < 0);
    assert_true(id_uuid_parse("g0112233-4455-6677-8899-aabbccddeeff", one) < 0);
}

static void test_names_are_understood_as_people_type_them(void **state)
{
    char name[] = "Web-1", wrong[] = "Web_1", tidy[LIMIT_NAME_SIZE + 1];
    (void)state;
    assert_true(id_name_typed(name));
    assert_string_equal(name, "web-1");
    assert_false(id_name_typed(wrong)); /* there may be a web-1, and this is not sure to mean it */
    assert_false(id_name_typed((char[]){"web\ndb"}));
    assert_false(id_name_typed((char[]){"web\xc3"}));
    char spelled[] = "Große Übung (Café)";
    assert_true(id_name_typed(spelled));
    assert_string_equal(spelled, "grosse-uebung-cafe");
    id_name_tidy(" Anna.Schmidt ", tidy);
    assert_string_equal(tidy, "anna-schmidt");
    id_name_tidy("anna-schmidt", tidy);
    assert_string_equal(tidy, "anna-schmidt");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_are_understood_as_people_type_them),
        cmocka_unit_test(test_names_are_rfc1123_labels),
        cmocka_unit_test(test_random_texts_differ),
        cmocka_unit_test(test_random_texts_need_no_new_kernel),
        cmocka_unit_test(test_boot_id_stays_within_a_boot),
        cmocka_unit_test(test_uuids_are_told_apart_and_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
