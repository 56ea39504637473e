/* SPDX-License-Identifier: Apache-2.0 */
/* What the small VM that reads a guest's files says becomes JSON, a file, or an archive that nobody is harmed by. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/files/file_reply.h"
#include "backup/files/tar_clean.h"
#include "base/buffer.h"
#include "base/err.h"

static struct buffer out;
static struct error err;

static int take(void *owner, const void *data, size_t size)
{
    (void)owner;
    return buffer_append(&out, data, size);
}

static void begin(struct file_reply *answer, const char *path)
{
    buffer_done(&out);
    err = (struct error){0};
    *answer = (struct file_reply){.write = take, .path = path};
    file_reply_init(answer);
}

/* The line of JSON at the beginning of what came out; `*ret_rest`: where the rest begins. */
static json_t *first_line(size_t *ret_rest)
{
    const char *end = memchr(out.data, '\n', out.size);
    assert_non_null(end);
    *ret_rest = (size_t)(end + 1 - (const char *)out.data);
    json_t *line = json_loadb((const char *)out.data, *ret_rest, 0, NULL);
    assert_non_null(line);
    return line;
}

static void test_a_file_comes_as_it_is(void **state)
{
    struct file_reply answer;
    size_t rest = 0;
    (void)state;
    begin(&answer, "/etc/fstab");
    assert_int_equal(file_reply_word(&answer, "[    0.1] a kernel's line", &err), 0);
    assert_int_equal(file_reply_word(&answer, "@ up", &err), 0);
    assert_int_equal(file_reply_word(&answer, "@ file 5 1797849772 644", &err), 0);
    assert_int_equal(file_reply_data(&answer, "hel", 3, &err), 0);
    assert_int_equal(file_reply_data(&answer, "lo\0\0\0", 5, &err), 0); /* filled up */
    assert_int_equal(file_reply_word(&answer, "@ over", &err), 0);
    assert_true(answer.over);
    assert_int_equal(file_reply_end(&answer, &err), 0);
    json_t *line = first_line(&rest);
    assert_string_equal(json_string_value(json_object_get(line, "kind")), "file");
    assert_int_equal(json_integer_value(json_object_get(line, "bytes")), 5);
    assert_int_equal(out.size - rest, 5);
    assert_memory_equal(out.data + rest, "hello", 5);
    json_decref(line);
    file_reply_done(&answer);
}

static void test_a_short_file_is_an_error(void **state)
{
    struct file_reply answer;
    (void)state;
    begin(&answer, "/etc/fstab");
    assert_int_equal(file_reply_word(&answer, "@ file 5 0 644", &err), 0);
    assert_int_equal(file_reply_data(&answer, "hel", 3, &err), 0);
    assert_int_equal(file_reply_word(&answer, "@ over", &err), 0);
    assert_int_not_equal(file_reply_end(&answer, &err), 0);
    assert_string_equal(err.text, "cannot read all of /etc/fstab");
    file_reply_done(&answer);
}

static void test_names_stay_names(void **state)
{
    static const char list[] = "l 777 3 1.0 Link\0/etc\0"
                               "f 644 12 1797849772.5 a b\n\033[31m\0\0"
                               "d 4755 4096 -5.0 \377\0\0";
    struct file_reply answer;
    size_t rest = 0;
    (void)state;
    begin(&answer, "/");
    assert_int_equal(file_reply_word(&answer, "@ list", &err), 0);
    assert_int_equal(file_reply_data(&answer, list, sizeof(list), &err), 0);
    assert_int_equal(file_reply_end(&answer, &err), 0);
    json_t *line = first_line(&rest), *entries = json_object_get(line, "entries");
    assert_int_equal(json_array_size(entries), 3);
    assert_string_equal(json_string_value(json_object_get(json_array_get(entries, 1), "name")), "a b\n\033[31m");
    assert_string_equal(json_string_value(json_object_get(json_array_get(entries, 2), "target")), "/etc");
    assert_string_equal(json_string_value(json_object_get(json_array_get(entries, 0), "name")), "?");
    assert_int_equal(json_integer_value(json_object_get(json_array_get(entries, 0), "modified")), -5);
    json_decref(line);
    file_reply_done(&answer);
}

static void test_what_is_wrong_is_told_in_a_sentence(void **state)
{
    static const struct {
        const char *word, *text;
    } cases[] = {
        {"@ none", "the backup has no /x"},
        {"@ none disk1 (xfs)", "the backup has no /x; these file systems cannot be read: disk1 (xfs)"},
        {"@ several disk1-part1 data\033[2J", "the path exists in several file systems of the VM (disk1-part1 data?[2J): specify one, such as "
                                              "disk1-part1:/x"},
        {"@ error no room", "/x: no room"},
        {"@ file -1", "unexpected reply from the file-restore VM: file -1"},
        {"@ ", "unexpected reply from the file-restore VM: "},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct file_reply answer;
        begin(&answer, "/x");
        assert_int_not_equal(file_reply_word(&answer, cases[i].word, &err), 0);
        assert_string_equal(err.text, cases[i].text);
        file_reply_done(&answer);
    }
}

static void test_file_systems_are_listed(void **state)
{
    struct file_reply answer;
    size_t rest = 0;
    (void)state;
    begin(&answer, "");
    assert_int_equal(file_reply_word(&answer, "@ volume 1048576 ext4 system disk1-part1", &err), 0);
    assert_int_equal(file_reply_word(&answer, "@ volume 2097152 ntfs windows disk2-part2", &err), 0);
    assert_int_equal(file_reply_word(&answer, "@ over", &err), 0);
    assert_int_equal(file_reply_end(&answer, &err), 0);
    json_t *line = first_line(&rest), *volumes = json_object_get(line, "volumes");
    assert_int_equal(json_array_size(volumes), 2);
    assert_string_equal(json_string_value(json_object_get(json_array_get(volumes, 1), "holds")), "windows");
    json_decref(line);
    file_reply_done(&answer);
}

/* ---- archives: tar itself makes them, and reads what comes out ---------------------- */

#define MAKE                                                                                                                       \
    "set -e; mkdir in; cd in; echo one > a; ln a hard; ln -s /etc/passwd soft; chmod 4755 a; mkfifo pipe; mkdir -p d/e; echo two > d/e/b; " \
    "n=$(printf '%0200d' 7); echo long > $n; ln -s $n d/longlink; cd ..; tar -C in --format=gnu --sort=name -cf in.tar ."

static void run(const char *command)
{
    if (system(command) != 0) {
        fail_msg("failed: %s", command);
    }
}

static void clean_file(const char *from, const char *to, size_t piece, struct tar_clean *clean)
{
    uint8_t data[1000];
    size_t got;
    FILE *in = fopen(from, "re"), *file = fopen(to, "we");
    assert_true(in != NULL && file != NULL);
    buffer_done(&out);
    *clean = (struct tar_clean){.write = take};
    while ((got = fread(data, 1, piece, in)) > 0) {
        assert_int_equal(tar_clean_feed(clean, data, got), 0);
    }
    assert_true(clean->over);
    /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): a failed assertion does not return */
    assert_int_equal(fwrite(out.data, 1, out.size, file), out.size);
    (void)fclose(in);
    assert_int_equal(fclose(file), 0);
}

static void test_an_archive_is_unpacked_as_it_was(void **state)
{
    static const size_t pieces[] = {1000, 512, 7};
    char folder[] = "/tmp/drover-test-XXXXXX", command[128];
    struct tar_clean clean;
    struct stat status;
    (void)state;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chdir(folder), 0);
    run(MAKE);
    for (size_t i = 0; i < sizeof(pieces) / sizeof(pieces[0]); i++) {
        clean_file("in.tar", "out.tar", pieces[i], &clean);
        assert_int_equal(clean.left_out, 1); /* the FIFO */
        run("rm -rf out && mkdir out && tar -C out -xpf out.tar && rm -f in/pipe && diff -r --no-dereference in out");
        assert_int_equal(stat("out/a", &status), 0);
        assert_int_equal(status.st_mode & 07777, 0755);
        assert_int_equal(status.st_nlink, 2);
    }
    assert_int_equal(chdir("/"), 0);
    (void)snprintf(command, sizeof(command), "rm -rf %s", folder);
    run(command);
}

static void test_no_name_leads_out_of_the_folder(void **state)
{
    char folder[] = "/tmp/drover-test-XXXXXX", command[128];
    struct tar_clean clean;
    (void)state;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chdir(folder), 0);
    run("mkdir in && cd in && echo x > x && ln x y && tar --format=gnu -P --transform='flags=rh;s,^x$,../x,' -cf ../up.tar x y && "
        "tar --format=gnu -P --transform='s,^,//etc/./,' -cf ../root.tar x");
    clean_file("up.tar", "out.tar", 512, &clean);
    assert_int_equal(clean.left_out, 2); /* by its own name, and by what it is a link to */
    clean_file("root.tar", "out.tar", 512, &clean);
    run("test \"$(tar -tPf out.tar)\" = etc/x");
    assert_int_equal(chdir("/"), 0);
    (void)snprintf(command, sizeof(command), "rm -rf %s", folder);
    run(command);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_comes_as_it_is),
        cmocka_unit_test(test_a_short_file_is_an_error),
        cmocka_unit_test(test_names_stay_names),
        cmocka_unit_test(test_what_is_wrong_is_told_in_a_sentence),
        cmocka_unit_test(test_file_systems_are_listed),
        cmocka_unit_test(test_an_archive_is_unpacked_as_it_was),
        cmocka_unit_test(test_no_name_leads_out_of_the_folder),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    buffer_done(&out);
    return failed;
}
