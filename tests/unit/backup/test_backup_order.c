/* SPDX-License-Identifier: Apache-2.0 */
/* What `drover-backup` is told: the disks, and where their repository is. */
#include "tests/unit/support/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/disks.h"
#include "backup/repository/repository.h"
#include "base/err.h"

#define MIB (UINT64_C(1) << 20)

static char folder[32];

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/drover-order-XXXXXX");
    return mkdtemp(folder) != NULL ? 0 : -1;
}

static int teardown(void **state)
{
    char command[64];
    (void)state;
    (void)snprintf(command, sizeof(command), "rm -rf %s", folder);
    return system(command); /* it is this test's own */
}

static void assert_bad(const char *word)
{
    struct disks disks = {0};
    if (disks_read(&disks, word) != DROVER_EBADINPUT) {
        fail_msg("%s was taken", word);
    }
    disks_done(&disks);
}

static void test_disks_of_a_snapshot_are_read(void **state)
{
    struct disks disks = {0};
    (void)state;
    assert_int_equal(disks_read(&disks, "1,/dev/a,10485760"), 0);
    assert_int_equal(disks_read(&disks, "3,/dev/b,4194304,7,5,1048576"), 0);
    assert_int_equal(disks.count, 2);
    assert_string_equal(disks.list[0].device, "/dev/a");
    assert_int_equal(disks.list[0].pair.now, 0);
    assert_int_equal(disks.list[1].place, 3);
    assert_int_equal(disks.list[1].size_bytes, 4 * MIB);
    assert_int_equal(disks.list[1].pair.now, 7);
    assert_int_equal(disks.list[1].pair.then, 5);
    assert_int_equal(disks.list[1].pair.head_bytes, MIB);
    assert_int_equal(disks.chunks[1].size_bytes, 4 * MIB);
    assert_false(disks.own);
    disks_done(&disks);
    assert_bad("");
    assert_bad("web");
    assert_bad("1");
    assert_bad("1,/dev/a");
    assert_bad("1,/dev/a,4194304,7");
}

/* They come back as the cluster's, whose sizes have steps of 1 MiB. */
static void test_own_disks_are_measured_and_their_variables_are_last(void **state)
{
    char path[64], word[80];
    struct disks disks = {0};
    (void)state;
    (void)snprintf(path, sizeof(path), "%s/web.img", folder);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0 && ftruncate(fd, (off_t)MIB + 1) == 0 && close(fd) == 0);
    (void)snprintf(word, sizeof(word), "1:%s", path);
    assert_int_equal(disks_read(&disks, word), 0);
    assert_int_equal(disks_read(&disks, "2=/no/such/file"), 0); /* the VM was never started */
    assert_int_equal(disks.count, 1);
    assert_true(disks.own && !disks.vars);
    assert_int_equal(disks.list[0].size_bytes, MIB + 1);
    assert_int_equal(disks.chunks[0].size_bytes, 2 * MIB);
    word[1] = '=';
    assert_int_equal(disks_read(&disks, word), 0);
    assert_true(disks.vars);
    assert_int_equal(disks_read(&disks, word), DROVER_EBADINPUT); /* nothing follows them */
    disks_done(&disks);
}

static void test_a_repository_is_looked_for_in_the_second_place(void **state)
{
    char first[64], second[64], path[80];
    struct error err = {0};
    (void)state;
    (void)snprintf(first, sizeof(first), "%s/first", folder);
    (void)snprintf(second, sizeof(second), "%s/second", folder);
    (void)snprintf(path, sizeof(path), "%s/web", second);
    assert_int_equal(mkdir(first, 0700) | mkdir(second, 0700), 0);
    struct repository repository = {.target = first, .second = second, .vm = "web"};
    assert_int_equal(repository_open(&repository, &err), 0);
    assert_string_equal(repository.folder, first); /* it is in neither: a new one begins here */
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(repository_open(&repository, &err), 0);
    assert_string_equal(repository.path, path);
    assert_string_equal(repository.restic.repository, path);
}

static void test_a_share_that_is_not_mounted_is_not_filled(void **state)
{
    char place[64], missing[64];
    struct error err = {0};
    (void)state;
    (void)snprintf(place, sizeof(place), "%s/place", folder);
    (void)snprintf(missing, sizeof(missing), "%s/missing", folder);
    assert_int_equal(mkdir(place, 0700), 0);
    struct repository repository = {.target = place, .vm = "web"};
    assert_int_equal(repository_open(&repository, &err), 0);
    assert_int_equal(repository_check(&repository, true, &err), DROVER_ENOTFOUND); /* others have backups there */
    assert_non_null(strstr(err.text, "drover backup target"));
    assert_int_equal(repository_check(&repository, false, &err), 0);
    assert_int_equal(repository_check(&repository, true, &err), 0);
    repository.target = missing;
    assert_int_equal(repository_open(&repository, &err), 0);
    assert_int_equal(repository_check(&repository, false, &err), DROVER_ENOTFOUND);
}

static void test_volumes_of_pools_are_read(void **state)
{
    struct disks disks = {0};
    (void)state;
    assert_int_equal(disks_read(&disks, "1@,snap-b-1,4194304"), 0);
    assert_int_equal(disks_read(&disks, "2@ceph-0a,snap-b-2,4194304,snap-a-2"), 0);
    assert_int_equal(disks_read(&disks, "3,/dev/a,4194304"), DROVER_EBADINPUT);
    assert_true(disks.volumes && disks.list[0].pool[0] == '\0' && disks.list[0].base[0] == '\0');
    assert_string_equal(disks.list[1].pool, "ceph-0a");
    assert_string_equal(disks.list[1].base, "snap-a-2");
    disks_done(&disks);
    assert_bad("1@");
    assert_bad("1@ceph-0a,,4194304");
    assert_bad("1@ceph-0a,snap-b-1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_volumes_of_pools_are_read),
        cmocka_unit_test(test_disks_of_a_snapshot_are_read),
        cmocka_unit_test(test_own_disks_are_measured_and_their_variables_are_last),
        cmocka_unit_test(test_a_repository_is_looked_for_in_the_second_place),
        cmocka_unit_test(test_a_share_that_is_not_mounted_is_not_filled),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
