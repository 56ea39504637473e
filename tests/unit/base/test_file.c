/* SPDX-License-Identifier: Apache-2.0 */
/* A small file is the old or the new one, whichever step fails, and at whichever the host dies. The linker puts what is here before the
 * C library's functions. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"

#define STEPS_MAX 30u
#define NEVER     STEPS_MAX
#define OLD       "old content"
#define NEW       "new content, which is longer"

enum end { FAILS, HOST_DIES };

static char folder[] = "/tmp/drover-file-XXXXXX", path[64], fresh[64];
static char steps[STEPS_MAX + 1]; /* o(pen), m(ode), w(rite), s(ync), r(ename) */
static size_t step_count, fails_at = NEVER, piece_size = SIZE_MAX;
static enum end end;

int __real_open(const char *name, int flags, ...);
int __real_fchmod(int fd, mode_t mode);
ssize_t __real_write(int fd, const void *data, size_t size);
int __real_fsync(int fd);
int __real_rename(const char *from, const char *to);
int __wrap_open(const char *name, int flags, mode_t mode);
int __wrap_fchmod(int fd, mode_t mode);
ssize_t __wrap_write(int fd, const void *data, size_t size);
int __wrap_fsync(int fd);
int __wrap_rename(const char *from, const char *to);

static bool fails(char step)
{
    bool here = step_count == fails_at;
    if (here && end == HOST_DIES) {
        _exit(0);
    }
    if (step_count < STEPS_MAX) {
        steps[step_count++] = step;
    }
    errno = here ? EIO : errno;
    return here;
}

int __wrap_open(const char *name, int flags, mode_t mode)
{
    return fails('o') ? -1 : __real_open(name, flags, mode);
}

int __wrap_fchmod(int fd, mode_t mode)
{
    return fails('m') ? -1 : __real_fchmod(fd, mode);
}

ssize_t __wrap_write(int fd, const void *data, size_t size)
{
    return fails('w') ? -1 : __real_write(fd, data, size < piece_size ? size : piece_size);
}

int __wrap_fsync(int fd)
{
    return fails('s') ? -1 : __real_fsync(fd);
}

int __wrap_rename(const char *from, const char *to)
{
    return fails('r') ? -1 : __real_rename(from, to);
}

static int replace(const char *text, enum file_lasts lasts, size_t at, enum end how)
{
    (void)memset(steps, 0, sizeof(steps));
    step_count = 0;
    fails_at = at;
    end = how;
    int rv = file_replace(path, text, strlen(text), 0640, lasts);
    fails_at = NEVER;
    return rv;
}

static void assert_content(const char *wanted)
{
    char text[100] = "";
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    assert_int_equal(fread(text, 1, sizeof(text) - 1, file), strlen(wanted));
    (void)fclose(file);
    assert_string_equal(text, wanted);
}

static int setup(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/settings", folder);
    (void)snprintf(fresh, sizeof(fresh), "%s/settings.new", folder);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)unlink(fresh);
    (void)unlink(path);
    return rmdir(folder);
}

/* What is not on the disk when the next step needs it there would be lost with the power. */
static void test_the_content_is_on_the_disk_before_the_name_and_the_name_before_the_end(void **state)
{
    (void)state;
    assert_int_equal(replace(OLD, FILE_FOR_GOOD, NEVER, FAILS), 0);
    assert_string_equal(steps, "omwsros");
    assert_int_equal(replace(NEW, FILE_UNTIL_REBOOT, NEVER, FAILS), 0);
    assert_string_equal(steps, "omwr");
    assert_content(NEW);
}

static void test_a_step_that_fails_leaves_the_old_file_and_nothing_beside_it(void **state)
{
    (void)state;
    size_t at = 0;
    piece_size = 10; /* so there are several writes */
    assert_int_equal(replace(OLD, FILE_FOR_GOOD, NEVER, FAILS), 0);
    for (; replace(NEW, FILE_FOR_GOOD, at, FAILS) != 0; at++) {
        bool renamed =
            strchr(steps, 'r') != NULL && strchr(steps, 'r')[1] != '\0'; /* only the folder is not synchronized */
        assert_content(renamed ? NEW : OLD);
        assert_int_equal(access(fresh, F_OK), -1);
        assert_int_equal(replace(OLD, FILE_FOR_GOOD, NEVER, FAILS), 0);
    }
    piece_size = SIZE_MAX;
    assert_int_equal(at, strlen("omwwwsros"));
    assert_content(NEW);
}

static void test_a_host_that_dies_leaves_one_of_both_and_the_next_write_succeeds(void **state)
{
    (void)state;
    for (size_t at = 0; at < strlen("omwsros"); at++) {
        assert_int_equal(replace(OLD, FILE_FOR_GOOD, NEVER, FAILS), 0);
        pid_t child = fork();
        if (child == 0) {
            (void)replace(NEW, FILE_FOR_GOOD, at, HOST_DIES);
            _exit(1); /* it should have ended before */
        }
        int status = 0;
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
        assert_content(at <= strlen("omws") ? OLD : NEW);
        assert_int_equal(replace("next", FILE_FOR_GOOD, NEVER, FAILS), 0);
        assert_content("next");
    }
}

static void test_the_mode_is_what_was_asked_for(void **state)
{
    (void)state;
    struct stat file;
    char elsewhere[80];
    (void)snprintf(elsewhere, sizeof(elsewhere), "%s/elsewhere", folder);
    assert_int_equal(symlink(elsewhere, fresh), 0); /* nobody's file is written through it */
    mode_t mask = umask(0777);
    assert_int_equal(replace(NEW, FILE_FOR_GOOD, NEVER, FAILS), 0);
    (void)umask(mask);
    assert_int_equal(stat(path, &file), 0);
    assert_int_equal(file.st_mode & 07777, 0640);
    assert_int_equal(access(elsewhere, F_OK), -1);
}

/* Each read of this socket returns one message. */
static void test_short_reads_are_resumed_until_the_end(void **state)
{
    char data[8] = "";
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    for (const char *at = "abc"; *at != '\0'; at++) {
        assert_int_equal(send(ends[1], at, 1, 0), 1);
    }
    assert_int_equal(close(ends[1]), 0);
    assert_int_equal(file_read_all(ends[0], data, 2), 0);
    assert_int_equal(file_read_most(ends[0], data + 2, 5), 1);
    assert_string_equal(data, "abc");
    assert_int_equal(file_read_all(ends[0], data, 1), -ENODATA);
    assert_int_equal(close(ends[0]), 0);
}

static void test_offsets_reach_beyond_8_tib_and_buffers_keep_their_limit(void **state)
{
    const uint64_t far = UINT64_C(1) << 43;
    CLEANUP(cleanup_fd) int fd = file_in_memory("a", 1);
    CLEANUP(buffer_done) struct buffer all = {.limit_bytes = 10000};
    char data[4];
    assert_int_equal(file_write_at(fd, "z", 1, far + 3), 0);
    assert_int_equal(file_read_at(fd, data, 4, far), 0);
    assert_true(file_is_zero(data, 3) && !file_is_zero(data, 4) && !file_is_zero("aa", 2) && file_is_zero(NULL, 0));
    assert_int_equal(file_read_at(fd, data, 4, far + 1), -ENODATA);
    assert_int_equal(file_read_rest(fd, &all), DROVER_ELIMIT);
    assert_int_equal(all.data[0], 'a');
}

static void test_text_is_always_terminated(void **state)
{
    char text[8];
    assert_int_equal(replace("one \nand two\n", FILE_UNTIL_REBOOT, NEVER, FAILS), 0);
    assert_int_equal(file_read_text(path, text, sizeof(text)), 7);
    assert_string_equal(text, "one \nan");
    assert_true(file_read_line(path, text, sizeof(text)));
    assert_string_equal(text, "one");
    assert_int_equal(file_write_text(fresh, "1"), -ENOENT);
    assert_false(file_read_line(fresh, text, sizeof(text)));
    assert_string_equal(text, "");
}

static void test_a_second_cleanup_spares_the_next_owner_of_the_number(void **state)
{
    int first = file_in_memory("a", 1);
    const int number = first;
    cleanup_fd(&first);
    CLEANUP(cleanup_fd) int second = file_in_memory("b", 1);
    char data;
    assert_int_equal(second, number);
    cleanup_fd(&first);
    assert_int_equal(file_read_at(second, &data, 1, 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_content_is_on_the_disk_before_the_name_and_the_name_before_the_end),
        cmocka_unit_test(test_a_step_that_fails_leaves_the_old_file_and_nothing_beside_it),
        cmocka_unit_test(test_a_host_that_dies_leaves_one_of_both_and_the_next_write_succeeds),
        cmocka_unit_test(test_the_mode_is_what_was_asked_for),
        cmocka_unit_test(test_short_reads_are_resumed_until_the_end),
        cmocka_unit_test(test_offsets_reach_beyond_8_tib_and_buffers_keep_their_limit),
        cmocka_unit_test(test_text_is_always_terminated),
        cmocka_unit_test(test_a_second_cleanup_spares_the_next_owner_of_the_number),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
