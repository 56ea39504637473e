/* SPDX-License-Identifier: Apache-2.0 */
/* Mount tables and device stacks, in a directory that stands for the host's root. */
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "tests/unit/support/unit.h"
#include "vmm/host/write_route.h"

#define LATE(cause) DROVER__LATE_CAUSE__LATE_##cause
#define LOCAL_ROOT  "/dev/sda1 / ext4 rw 0 0\n"

static void put(const char *name, const char *text)
{
    char parent[128] = "";
    for (const char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        memcpy(parent, name, (size_t)(slash - name));
        (void)mkdir(parent, 0700); /* it may exist */
    }
    assert_int_equal(file_replace(name, text, strlen(text), 0600, FILE_UNTIL_REBOOT), 0);
}

static void test_mounts_are_judged_by_type_options_and_writer(void **state)
{
    static const struct {
        const char *mounts;
        Drover__LateCause direct, daemon, cached;
    } cases[] = {
        {LOCAL_ROOT "nas:/ /us nfs4 rw,soft 0 0\nnas:/ /usr/bin2 nfs4 rw,soft 0 0", LATE(NONE), LATE(NONE), LATE(NONE)},
        {"nas:/ /usr nfs4 rw,vers=4.1,hard,softreval 0 0\n" LOCAL_ROOT, LATE(NONE), LATE(NONE), LATE(FILE_SYSTEM)},
        {"nas:/ /usr nfs4 rw,vers=4.2,hard 0 0", LATE(NONE), LATE(NFS_IMAGE), LATE(FILE_SYSTEM)},
        {"s /usr autofs rw 0 0\nnas:/ /usr nfs rw,soft 0 0", LATE(SOFT_NFS), LATE(SOFT_NFS), LATE(FILE_SYSTEM)},
        {LOCAL_ROOT "nas:/ /usr/bin/below nfs rw,softerr 0 0", LATE(SOFT_NFS), LATE(SOFT_NFS), LATE(FILE_SYSTEM)},
        {"nas:/ /usr nfs ro,soft 0 0", LATE(NONE), LATE(NONE), LATE(NONE)},
        {"//nas/s /usr cifs rw,hard 0 0", LATE(FILE_SYSTEM), LATE(FILE_SYSTEM), LATE(FILE_SYSTEM)},
        {"nas:/ /usr fuse.glusterfs rw 0 0", LATE(FILE_SYSTEM), LATE(FILE_SYSTEM), LATE(FILE_SYSTEM)},
        {"/dev/sdb /usr ocfs2 rw,errors=remount-ro 0 0", LATE(NONE), LATE(NONE), LATE(FILE_SYSTEM)},
    };
    assert_int_equal(write_route_judge(".", "/usr/bin", WRITE_ROUTE_DIRECT), LATE(FILE_SYSTEM)); /* no table */
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        put("proc/self/mounts", cases[i].mounts);
        assert_int_equal(write_route_judge(".", "/usr/bin", WRITE_ROUTE_DIRECT), cases[i].direct);
        assert_int_equal(write_route_judge(".", "/usr/bin", WRITE_ROUTE_DAEMON), cases[i].daemon);
        assert_int_equal(write_route_judge(".", "/etc/../usr/bin", WRITE_ROUTE_CACHED), cases[i].cached);
    }
}

static void test_a_device_is_judged_by_all_its_layers(void **state)
{
    put("proc/self/mounts", LOCAL_ROOT "nas:/ /nas nfs4 rw,hard 0 0\n");
    put("sys/dev/block/254:0/slaves/sdb/size", "8\n");
    put("sys/dev/block/254:0/slaves/loop0/loop/backing_file", "/srv/disk\n");
    assert_int_equal(write_route_judge_device(".", makedev(254, 0)), LATE(NONE));
    put("sys/dev/block/254:0/slaves/loop0/loop/backing_file", "/nas/disk\n");
    assert_int_equal(write_route_judge_device(".", makedev(254, 0)), LATE(DEVICE));
    put("sys/dev/block/254:1/slaves/md0/slaves/nbd0/size", "8\n");
    assert_int_equal(write_route_judge_device(".", makedev(254, 1)), LATE(DEVICE));
    put("sys/dev/block/254:1/dm/uuid", "DROVER-1234\n");
    assert_int_equal(write_route_judge_device(".", makedev(254, 1)), LATE(NONE));
}

static void test_a_share_of_fstab_must_be_mounted(void **state)
{
    put("etc/fstab", LOCAL_ROOT "/swap none swap sw\n# nas:/ /etc nfs rw\nnas:/ /usr/ nfs nofail 0 0\n");
    put("proc/self/mounts", LOCAL_ROOT "systemd /usr autofs rw 0 0\n");
    assert_true(write_route_lacks_share(".", "/usr"));
    assert_true(write_route_lacks_share(".", "/usr/bin"));
    assert_true(write_route_lacks_share(".", "/usr/only-on-the-share"));
    assert_false(write_route_lacks_share(".", "/etc"));
    put("proc/self/mounts", LOCAL_ROOT "nas:/ /usr nfs4 rw 0 0\n");
    assert_false(write_route_lacks_share(".", "/usr/bin"));
}

static void test_a_share_below_the_path_or_bound_to_it_must_be_mounted(void **state)
{
    put("proc/self/mounts", LOCAL_ROOT "/dev/sda1 /etc ext4 rw 0 0\n");
    put("etc/fstab", "nas:/ /usr/bin nfs noauto\nnas:/ /usr/lib nfs x-systemd.automount\n/etc /etc none bind\n");
    assert_false(write_route_lacks_share(".", "/usr"));
    assert_false(write_route_lacks_share(".", "/etc"));
    put("etc/fstab", "nas:/ /usr/bin nfs nofail\n/usr/bin /etc none bind\n");
    assert_true(write_route_lacks_share(".", "/usr"));
    assert_true(write_route_lacks_share(".", "/etc"));
    put("proc/self/mounts", LOCAL_ROOT "nas:/ /usr/bin nfs rw 0 0\nnas:/ /etc nfs rw 0 0\n");
    assert_false(write_route_lacks_share(".", "/usr"));
    assert_false(write_route_lacks_share(".", "/etc"));
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    return remove(path);
}

int main(void)
{
    char root[] = "/tmp/write-route-XXXXXX";
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mounts_are_judged_by_type_options_and_writer),
        cmocka_unit_test(test_a_device_is_judged_by_all_its_layers),
        cmocka_unit_test(test_a_share_of_fstab_must_be_mounted),
        cmocka_unit_test(test_a_share_below_the_path_or_bound_to_it_must_be_mounted),
    };
    if (mkdtemp(root) == NULL || chdir(root) != 0) {
        return 1;
    }
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0 || failed != 0;
}
