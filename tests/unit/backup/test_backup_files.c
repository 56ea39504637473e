/* SPDX-License-Identifier: Apache-2.0 */
/* A disk as files whose times change with their content, and what restic and the pool say of it. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "backup/chunks.h"
#include "backup/repository/restic.h"
#include "base/err.h"
#include "storage/byte_ranges.h"

#define HEAD  (8 * CHUNK_BYTES)
#define BLOCK 65536u
#define RANGES(number, ...) (&(struct byte_ranges){.at = (struct byte_range[]){__VA_ARGS__}, .count = number})

/* Two disks, of which the first one's last file is half as long. */
static void make(struct chunks disks[2])
{
    assert_int_equal(chunks_init(&disks[0], 1, 300 * CHUNK_BYTES - CHUNK_BYTES / 2), 0);
    assert_int_equal(chunks_init(&disks[1], 2, CHUNK_BYTES), 0);
}

static void done(struct chunks disks[2])
{
    chunks_done(&disks[0]);
    chunks_done(&disks[1]);
}

static void list(struct chunks disks[2], const char *path, const char *time, uint64_t size)
{
    char line[256];
    (void)snprintf(line, sizeof(line), "{\"path\":\"%s\",\"type\":\"file\",\"size\":%llu,\"mtime\":\"%s\"}\n", path,
                   (unsigned long long)size, time);
    chunks_take_listed(disks, 2, line);
}

static void test_each_part_of_a_disk_has_one_path(void **state)
{
    struct chunks disks[2];
    size_t index = 0;
    (void)state;
    make(disks);
    assert_int_equal(disks[0].count, 300);
    assert_int_equal(chunks_folders(&disks[0]), 2);
    assert_int_equal(chunks_find(&disks[0], "/1/00001/043", &index), 1);
    assert_int_equal(index, 299);
    assert_int_equal(chunks_find(&disks[0], "/1/00000", &index), CHUNKS_A_FOLDER); /* as one file */
    assert_int_equal(index, 0);
    assert_int_equal(chunks_file_bytes(&disks[0], 299), CHUNK_BYTES / 2);
    assert_int_equal(chunks_find(&disks[0], "/1/00001/044", &index), 0);
    assert_int_equal(chunks_find(&disks[0], "/1/00000/256", &index), 0);
    assert_int_equal(chunks_find(&disks[0], "/1/00001", &index), 0); /* it is not whole */
    assert_int_equal(chunks_find(&disks[0], "/1/0/0", &index), 0);
    assert_int_equal(chunks_find(&disks[0], "/2/00000/000", &index), 0);
    assert_int_equal(chunks_find(&disks[0], "/1/00000/000/x", &index), 0);
    done(disks);
}

static void test_only_what_was_written_gets_a_new_time(void **state)
{
    struct chunks disks[2];
    (void)state;
    make(disks);
    for (unsigned i = 0; i < 299; i++) {
        char path[CHUNK_PATH_SIZE];
        (void)snprintf(path, sizeof(path), "/1/%05u/%03u", i / 256, i % 256);
        list(disks, path, "2026-12-20T02:00:00Z", CHUNK_BYTES);
    }
    list(disks, "/1/00001/043", "2026-12-20T02:00:00Z", CHUNK_BYTES); /* it was longer then */
    list(disks, "/2/00000/000", "2026-12-20T02:00:05.5Z", CHUNK_BYTES);
    /* The volume's head, and the border of its files 3 and 4. */
    const uint64_t border = HEAD + 4 * CHUNK_BYTES;
    chunks_take_changes(&disks[0], RANGES(2, {0, 3 * BLOCK}, {border - BLOCK, border + BLOCK}), HEAD);
    assert_int_equal(chunks_renew(disks, 2, 1797818400), 3);
    assert_int_equal(disks[0].times[2], 1797732000);
    assert_int_equal(disks[0].times[3], 1797818400);
    assert_int_equal(disks[0].times[4], 1797818400);
    assert_int_equal(disks[0].times[5], 1797732000);
    assert_int_equal(disks[0].times[299], 1797818400);
    assert_int_equal(disks[1].times[0], 1797732005);
    done(disks);
}

static void test_parts_that_were_never_written_are_empty(void **state)
{
    struct chunks disks[2];
    (void)state;
    make(disks);
    assert_int_equal(chunks_shown_bytes(&disks[0], 5), CHUNK_BYTES); /* while the holes are not known */
    assert_int_equal(chunks_take_filled(&disks[0], RANGES(2, {0, 513 * BLOCK}, {640 * BLOCK, 641 * BLOCK}), HEAD), 0);
    assert_int_equal(chunks_shown_bytes(&disks[0], 0), CHUNK_BYTES); /* by one block behind the volume's head */
    assert_int_equal(chunks_shown_bytes(&disks[0], 1), 0);
    assert_int_equal(chunks_shown_bytes(&disks[0], 2), CHUNK_BYTES);
    assert_int_equal(chunks_shown_bytes(&disks[0], 299), 0);
    /* Once it was written to it has a new time; the time of an empty one counts on. */
    list(disks, "/1/00000/001", "2026-12-20T02:00:00Z", 0);
    assert_int_equal(chunks_renew(disks, 2, 1797818400), 300);
    assert_int_equal(disks[0].times[1], 1797732000);
    done(disks);
}

static void test_a_large_hole_is_one_file(void **state)
{
    struct chunks disks[2];
    (void)state;
    make(disks);
    assert_false(chunks_is_hole(&disks[0], 0));
    assert_int_equal(chunks_take_filled(&disks[0], RANGES(1, {256 * CHUNK_BYTES, 256 * CHUNK_BYTES + BLOCK}), 0), 0);
    assert_true(chunks_is_hole(&disks[0], 0));
    assert_false(chunks_is_hole(&disks[0], 1)); /* it is not whole */
    list(disks, "/1/00000", "2026-12-20T02:00:00Z", 0);
    assert_int_equal(disks[0].times[0], 1797732000);
    assert_int_equal(disks[0].times[255], 1797732000);
    assert_int_equal(disks[0].times[256], 0);
    assert_int_equal(chunks_folder_time(&disks[0], 0), 1797732000);
    chunks_take_listed(disks, 2, "{\"path\":\"/1/00000\",\"type\":\"dir\",\"mtime\":\"2026-12-21T02:00:00Z\"}"); /* as it was before */
    assert_int_equal(disks[0].times[0], 1797732000);
    done(disks);
}

/* Else restic would take what has changed for what it has. */
static void test_a_clock_that_went_back_gives_no_old_time(void **state)
{
    struct chunks disks[2];
    (void)state;
    make(disks);
    list(disks, "/2/00000/000", "2026-12-20T02:00:00Z", CHUNK_BYTES);
    chunks_take_changes(&disks[1], RANGES(1, {0, CHUNK_BYTES}), 0);
    assert_int_equal(chunks_renew(disks, 2, 1797732000), 301);
    assert_int_equal(disks[1].times[0], 1797732001);
    done(disks);
}

static void test_what_restic_complains_about_becomes_a_sentence(void **state)
{
    struct error err = {0};
    (void)state;
    restic_explain("/srv/backup/web", "Fatal: wrong password or no key found\n", &err);
    assert_int_equal(err.code, DROVER_EBADINPUT);
    assert_non_null(strstr(err.text, "another key"));
    restic_explain("/srv/backup/web", "Save(<data/1>) returned error: write /srv: no space left on device\nFatal: x\n", &err);
    assert_int_equal(err.code, DROVER_ENOSPACE);
    restic_explain("/srv/backup/web", "Load(<data/06cf>, 8, 5) returned error, retrying: open /srv/06cf: no such file or directory\n", &err);
    assert_int_equal(err.code, DROVER_EMALFORMED);
    restic_explain("/srv/backup/web", "Fatal: config or key b340 is damaged: ciphertext verification failed\n", &err);
    assert_non_null(strstr(err.text, "rename the directory"));
    restic_explain("/srv/backup/web", "warning\nFatal: unable to do it: why\nmore", &err);
    assert_string_equal(err.text, "restic: unable to do it: why");
    restic_explain("/srv/backup/web", "{\"message_type\":\"exit_error\",\"code\":1,\"message\":\"Fatal: no \\\"x\\\" there\"}\n", &err);
    assert_string_equal(err.text, "restic: no \"x\" there");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_part_of_a_disk_has_one_path),
        cmocka_unit_test(test_only_what_was_written_gets_a_new_time),
        cmocka_unit_test(test_parts_that_were_never_written_are_empty),
        cmocka_unit_test(test_a_large_hole_is_one_file),
        cmocka_unit_test(test_a_clock_that_went_back_gives_no_old_time),
        cmocka_unit_test(test_what_restic_complains_about_becomes_a_sentence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
