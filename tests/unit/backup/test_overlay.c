/* SPDX-License-Identifier: Apache-2.0 */
/* The disks that a file restore and a restore test read. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/chunks.h"
#include "backup/verify/overlay.h"
#include "base/err.h"
#include "base/replica/lost_sector.h"

#define PAGE 4096

static void test_a_lost_sector_fails_until_it_is_overwritten(void **state)
{
    static uint8_t data[4 * PAGE];
    const struct chunks disk = {.place = 1, .size_bytes = sizeof(data)};
    struct overlay *layer = NULL;
    struct error err = {0};
    if (access("/dev/fuse", W_OK) != 0 || unshare(CLONE_NEWNS) != 0) {
        print_message("needs root and FUSE\n");
        skip();
    }
    assert_int_equal(mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("none", "/tmp", "tmpfs", 0, NULL), 0);
    assert_true(mkdir("/tmp/disks", 0700) == 0 && mkdir("/tmp/1", 0700) == 0 && mkdir("/tmp/1/00000", 0700) == 0);
    int fd = open("/tmp/1/00000/000", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    lost_sector_mark(data + PAGE, PAGE);
    assert_true(write(fd, data, sizeof(data)) == sizeof(data) && close(fd) == 0);
    assert_int_equal(overlay_open("/tmp/disks", &disk, 1, "/tmp", "/tmp", &layer, &err), 0);

    /* An exit with the file open would wait for this process's own FUSE threads, so the checks follow the close. */
    fd = open("/tmp/disks/1", O_RDWR | O_CLOEXEC);
    bool neighbour_reads = pread(fd, data, PAGE, 0) == PAGE;
    bool fails = pread(fd, data, PAGE, PAGE) < 0 && errno == EIO;
    bool heals = pwrite(fd, data, PAGE, PAGE) == PAGE && posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0 &&
                 pread(fd, data, PAGE, PAGE) == PAGE;
    assert_int_equal(close(fd), 0);
    assert_true(neighbour_reads);
    assert_true(fails);
    assert_true(heals);
    assert_int_equal(overlay_failure(layer), 0); /* the repository is not damaged */
    assert_int_equal(overlay_explain(layer, 0, &err), 0);
    assert_int_equal(overlay_explain(layer, -EINVAL, &err), -EIO);
    assert_non_null(strstr(err.text, "disk 1 of the backup has a lost block at offset 4096"));
    overlay_close(layer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_lost_sector_fails_until_it_is_overwritten)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
