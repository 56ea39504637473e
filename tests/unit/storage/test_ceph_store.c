/* SPDX-License-Identifier: Apache-2.0 */
/* storage/ceph against a real Ceph cluster. The scenario pool-ceph covers the kernel client. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/process_tool.h"
#include "storage/ceph/ceph_fence.h"
#include "storage/ceph/ceph_image.h"
#include "storage/ceph/ceph_objects.h"
#include "storage/ceph/ceph_point.h"
#include "storage/ceph/ceph_ranges.h"
#include "storage/ceph/ceph_snapshot.h"
#include "storage/ceph/ceph_stall.h"
#include "storage/ceph/ceph_store.h"
#include "storage/shared/shared_snapshot.h"
#include "tests/unit/support/unit.h"

#define MIB        (UINT64_C(1) << 20)
#define POOL_UID   "0123456789abcdef"
#define WORD       "ceph-" POOL_UID
#define UID_A      "000000000000000a"
#define UID_B      "000000000000000b"
#define IMAGE_A    "drover-" UID_A
#define IMAGE_B    "drover-" UID_B
#define TEXT(text) ((char *)(uintptr_t)(text))

struct fixture {
    char *monitor;
    Drover__CephPool ceph;
    Drover__PoolRecord pool;
    Drover__SharedPool shared;
    Drover__ClusterState record;
    struct store store;
    struct store_space space;
    struct ceph_client client;
    struct error err;
};

/* With the administrator's key. */
static void assert_prints(const char *command, const char *expected)
{
    const struct process_tool tool = {.arguments = (const char *const[]){"sh", "-ec", command, NULL},
                                      .limit_ms = 4 * UNIT_WAIT_MS,
                                      .variables = {"CEPH_CONF=/run/ceph.conf"}};
    char text[1024];
    struct error err = {0};
    (void)process_tool_run(&tool, text, sizeof(text), &err);
    assert_string_equal(err.text, "");
    assert_string_equal(text, expected);
}

static void change(const char *image, const char *calls)
{
    char command[512];
    (void)snprintf(command, sizeof(command),
                   "/usr/bin/python3 -c 'import rados, rbd\nwith rados.Rados(conffile=\"\") as c, "
                   "c.open_ioctx(\"vms\") as p, rbd.Image(p, \"%s\") as i: %s'",
                   image, calls);
    assert_prints(command, "");
}

/* `expected` is in KiB. */
static void assert_ranges(const struct fixture *f, const char *name, const char *base, const char *expected)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    struct storage_name text = {0};
    assert_int_equal(ceph_ranges_list(&f->client, name, base, &ranges), 0);
    for (size_t i = 0; i < ranges.count; i++) {
        text = name_format("%s%u+%u ", text.text, (unsigned)(ranges.at[i].begin >> 10),
                           (unsigned)((ranges.at[i].end - ranges.at[i].begin) >> 10));
    }
    assert_string_equal(text.text, expected);
}

/* The OSD trims the objects of removed snapshots in the background. */
static void assert_empty(void)
{
    assert_prints("while rados -p vms ls | grep -q ^rbd_data; do sleep 1; done", "");
    assert_prints("rados -p vms ls | grep '[.]'", "drover.pool-" POOL_UID "\n");
}

static int probe(struct fixture *f)
{
    return f->store.ops->probe(&f->store, &f->space, &f->err);
}

static void assert_probe_fails(struct fixture *f, const char *beginning)
{
    assert_int_not_equal(probe(f), 0);
    f->err.text[strlen(beginning)] = '\0';
    assert_string_equal(f->err.text, beginning);
}

static int set_up(void **state)
{
    struct fixture *f = *state = malloc(sizeof(*f));
    struct ceph_access access;
    *f = (struct fixture){
        .monitor = TEXT("127.0.0.1"),
        .ceph = DROVER__CEPH_POOL__INIT,
        .pool = DROVER__POOL_RECORD__INIT,
        .record = DROVER__CLUSTER_STATE__INIT,
        .store = {.ops = ceph_store_ops(), .record = &f->record, .state_directory = "/run", .pool = &f->pool}};
    f->ceph.monitors = &f->monitor;
    f->ceph.n_monitors = 1;
    f->ceph.pool = TEXT("vms");
    f->ceph.user = TEXT("drover");
    f->ceph.key = getenv("TEST_CEPH_KEY");
    f->pool.ceph = &f->ceph;
    f->pool.uid = TEXT(POOL_UID);
    (void)probe(f);
    assert_string_equal(f->err.text, "");
    assert_int_equal(ceph_access_load(WORD, &access, NULL), 0);
    assert_string_equal(access.addresses, "127.0.0.1:3300");
    drover__shared_pool__init(&f->shared);
    f->shared.fencing = DROVER__POOL_FENCING__POOL_FENCING_WORKS;
    f->pool.shared = &f->shared;
    return ceph_client_open(&f->client, &access, CEPH_SCOPE_IMAGES, NULL);
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    ceph_client_close(&f->client);
    free(f);
    return 0;
}

static void test_each_wrong_setting_is_named(void **state)
{
    struct fixture *f = *state;
    f->pool.uid = TEXT(UID_A);
    assert_probe_fails(f, "Ceph's pool 'vms' is not the one that was added");
    f->monitor = TEXT("127.0.0.1:6789");
    f->ceph.pool = TEXT("other");
    assert_probe_fails(f, "Ceph has no pool 'other'");
    assert_prints("ceph osd pool create other 1", "");
    assert_probe_fails(f, "cannot read from pool other in Ceph: its user needs the capabilities");
    f->ceph.key = TEXT("AQAAAAAAAAAAABAAAAAAAAAAAAAAAAAAAAAAAA==");
    assert_probe_fails(f, "Ceph rejects the key of user 'drover'");
    f->monitor = TEXT("127.0.0.1");
    assert_probe_fails(f, "Ceph rejects the key of user 'drover'");
    f->monitor = TEXT("127.0.0.1:1");
    assert_probe_fails(f, "no Ceph monitor answers at 127.0.0.1:1");
    f->ceph.key = TEXT("abcd");
    assert_probe_fails(f, "Ceph rejects the key of user 'drover'");
}

static void test_a_known_pool_needs_no_dns(void **state)
{
    struct fixture *f = *state;
    f->monitor = TEXT("mon.invalid,127.0.0.1");
    assert_int_equal(probe(f), 0);
    f->monitor = TEXT("mon.invalid");
    assert_probe_fails(f, "cannot resolve mon.invalid");
    assert_prints("echo 127.0.0.1 mon.invalid > /run/hosts; mount --bind /run/hosts /etc/hosts", "");
    assert_int_equal(probe(f), 0);
    assert_prints("umount /etc/hosts; rm /run/drover-" WORD ".key", "");
    assert_int_equal(probe(f), 0);
}

static void test_a_fence_lasts_and_blocks_only_one_client(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(ceph_fence_client(&f->client, "127.0.0.1:0/0", NULL), DROVER_EMALFORMED);
    assert_int_equal(ceph_fence_client(&f->client, "127.0.0.1:0/1\"", NULL), DROVER_EMALFORMED);
    assert_int_equal(ceph_fence_client(&f->client, "127.0.0.1:0/7", NULL), 0);
    assert_int_equal(ceph_fence_client(&f->client, "127.0.0.1:0/7", NULL), 0);
    assert_int_equal(ceph_fence_client(&f->client, "[::1]:0/4294967294", NULL), 0);
    assert_prints("ceph osd blocklist add 127.0.0.1:0/8", "");
    bool extends = ceph_fence_client(&f->client, "127.0.0.1:0/8", NULL) == 0; /* depends on Ceph's release */
    assert_prints("ceph osd blocklist ls | awk -v year=$(date +%Y) '$2 + 0 > year + 5' | wc -l",
                  extends ? "3\n" : "2\n");
}

static void test_clients_that_the_log_has_lost_are_fenced(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(ceph_image_create(&f->client, IMAGE_B, MIB, NULL), 0);
    assert_int_equal(ceph_fence_record(&f->client, IMAGE_B, 3, "127.0.0.1:0/93"), 0);
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_B, "snap-1"), 0);
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, "snap-1"), 0);
    assert_int_equal(ceph_fence_record(&f->client, IMAGE_A, 1, "127.0.0.1:0/91"), 0);
    assert_int_equal(ceph_fence_record(&f->client, IMAGE_A, 2, "127.0.0.1:0/92"), 0);
    assert_int_equal(ceph_fence_recorded(&f->client, IMAGE_A, NULL), 0);
    assert_prints("ceph osd blocklist ls | grep -o '/9. ' | sort", "/91 \n/92 \n");
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_B), 0);
}

static void test_a_growth_is_measured_exactly(void **state)
{
    struct fixture *f = *state;
    Drover__DiskRecord disk = DROVER__DISK_RECORD__INIT;
    uint64_t bytes = 1;
    disk.uid = TEXT(UID_A);
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, NULL), 0);
    assert_int_equal(f->store.ops->measure(&f->store, &disk, &bytes, NULL), 0);
    assert_int_equal(bytes, 0);
    for (disk.size_bytes = 6 * MIB; disk.size_bytes >= 5 * MIB; disk.size_bytes -= MIB) {
        assert_int_equal(f->store.ops->grow(&f->store, &disk, NULL), 0);
    }
    assert_int_equal(f->store.ops->measure(&f->store, &disk, &bytes, NULL), 0);
    assert_int_equal(bytes, 6 * MIB);
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
}

static void test_ranges_include_discards_growth_and_ancestors(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, 16 * MIB, NULL), 0);
    change(IMAGE_A, "i.write(b\"a\", 0); i.write(b\"a\", 8 << 20)");
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, NULL), 0);
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-1"), 0);
    assert_int_equal(ceph_image_grow(&f->client, IMAGE_A, 4104 * MIB), 0);
    change(IMAGE_A, "i.discard(8 << 20, 4 << 20); i.write(b\"b\", 4100 << 20)");
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-2"), 0);
    change(IMAGE_A, "i.write(b\"c\", 0)");
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-3"), 0);
    assert_ranges(f, "snap-1", NULL, "0+64 8192+64 ");
    assert_ranges(f, "snap-2", "snap-1", "8192+64 4198400+64 ");
    assert_ranges(f, "snap-1", "snap-2", "8192+64 4198400+64 ");
    assert_ranges(f, "snap-2", "snap-3", "0+64 ");
    assert_int_equal(ceph_image_create(&f->client, IMAGE_B, 16 * MIB, "snap-1"), 0);
    assert_ranges(f, IMAGE_B, "snap-2", "0+64 8192+64 4198400+64 ");
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_B, "snap-4"), 0);
    change(IMAGE_B, "i.write(b\"d\", 0)");
    assert_ranges(f, "snap-4", NULL, "0+64 8192+64 ");
    assert_ranges(f, IMAGE_B, "snap-4", "0+64 ");
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_B), 0);
    assert_empty();
}

static void test_objects_are_listed_only_if_they_have_all_data(void **state)
{
    struct fixture *f = *state;
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    const struct byte_range expected[] = {{0, 8 * MIB}, {104 * MIB, 108 * MIB}};
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, 105 * MIB, NULL), 0);
    change(IMAGE_A, "i.write(b\"ab\", (4 << 20) - 1); i.write(b\"c\", 104 << 20)");
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-1"), 0);
    assert_int_equal(ceph_image_create(&f->client, IMAGE_B, MIB, "snap-1"), 0);
    change(IMAGE_B, "[i.write(b\"d\", n << 22) for n in range(27)]");
    assert_int_equal(ceph_objects_list(&f->client, IMAGE_A, &ranges), 0);
    assert_int_equal(ceph_objects_list(&f->client, IMAGE_B, &ranges), -EOPNOTSUPP);
    assert_prints("ceph osd pool create second 1; rbd create -s 1 --image-feature layering vms/small;"
                  "rbd create -s 1 --image-feature layering --data-pool second vms/apart",
                  "");
    assert_int_equal(ceph_objects_list(&f->client, "small", &ranges), -E2BIG);
    assert_int_equal(ceph_objects_list(&f->client, "apart", &ranges), -EOPNOTSUPP);
    assert_prints("rbd rm vms/small; rbd rm vms/apart; ceph osd pool create tier 1; ceph osd tier add second tier", "");
    assert_int_equal(ceph_objects_list(&f->client, IMAGE_A, &ranges), -EOPNOTSUPP);
    assert_int_equal(ranges.count, 2);
    assert_memory_equal(ranges.at, expected, sizeof(expected));
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_B), 0);
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
}

static void test_chains_of_clones_stay_short(void **state)
{
    struct fixture *f = *state;
    struct storage_name image = {IMAGE_A};
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, NULL), 0);
    change(IMAGE_A, "i.write(b\"kept\", 0)");
    assert_prints("rbd create --size 1 vms/" IMAGE_A ".new-interrupted", "");
    for (unsigned i = 0; i <= CEPH_IMAGE_ANCESTORS_MAX; i++) {
        const struct storage_name clone = name_format("drover-%016x", i);
        assert_int_equal(ceph_snapshot_take(&f->client, image.text, "snap-1"), 0);
        assert_int_equal(ceph_image_create(&f->client, clone.text, MIB, "snap-1"), 0);
        assert_int_equal(ceph_image_remove(&f->client, image.text), 0);
        image = clone;
    }
    assert_prints("rbd trash ls --all vms", "");
    change(image.text, "assert i.read(0, 4) == b\"kept\"");
    assert_int_equal(ceph_image_remove(&f->client, image.text), 0);
    assert_int_equal(ceph_image_remove(&f->client, image.text), 0);
    assert_empty();
}

static void test_a_rolled_back_image_goes_with_its_last_snapshot(void **state)
{
    static struct shared_snapshot taking;
    static struct disk_snapshot_order order = {
        .uid = POOL_UID, .count = 1, .volumes = {{.disk_uid = UID_A, .pool = {WORD}, .place = 1, .shared = true}}};
    struct fixture *f = *state;
    Drover__DiskRecord old = DROVER__DISK_RECORD__INIT, disk = old;
    Drover__DiskSnapshot snapshot = DROVER__DISK_SNAPSHOT__INIT;
    old.uid = snapshot.disk_uid = TEXT(UID_A);
    snapshot.uid = order.uid;
    snapshot.place = 1;
    disk.uid = TEXT(UID_B);
    disk.made_from = TEXT(POOL_UID "-1");
    disk.snapshots = &(Drover__DiskSnapshot *){&snapshot};
    f->record.disks = &(Drover__DiskRecord *){&disk};
    f->record.n_disks = disk.n_snapshots = 1;
    assert_int_equal(f->store.ops->create(&f->store, &old, NULL), 0);
    assert_int_equal(shared_snapshot_prepare(&taking, &order, NULL), 0);
    assert_int_equal(shared_snapshot_take(&taking, NULL), 0);
    assert_int_equal(f->store.ops->remove(&f->store, &old, NULL), 0);
    assert_int_equal(f->store.ops->create(&f->store, &disk, NULL), 0);
    assert_prints("rbd ls vms", IMAGE_A "\n" IMAGE_B "\n");
    assert_int_equal(ceph_store_remove_snapshot(&f->store, &snapshot, NULL), 0);
    assert_int_equal(ceph_store_remove_snapshot(&f->store, &snapshot, NULL), 0);
    assert_prints("rbd ls vms", IMAGE_B "\n");
    f->record.n_disks = 0;
    assert_int_equal(f->store.ops->remove(&f->store, &disk, NULL), 0);
    assert_empty();
}

static void test_reads_of_a_removed_snapshot_are_not_confirmed(void **state)
{
    struct fixture *f = *state;
    const struct storage_pool pool = pool_open(WORD);
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, NULL), 0);
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-1"), 0);
    assert_int_equal(pool_confirm_reads(&pool, "snap-1", &f->err), 0);
    assert_int_equal(ceph_snapshot_remove(&f->client, IMAGE_A, "snap-1"), 0);
    assert_int_equal(ceph_snapshot_pin(&f->client, "snap-1"), -ENOENT);
    assert_int_equal(pool_confirm_reads(&pool, "snap-1", &f->err), POOL_ENOVOLUME);
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
    assert_empty();
}

static void begin_point(struct fixture *f, const char *name, const char *origin, const char *calls)
{
    struct storage_name image;
    assert_int_equal(ceph_point_begin(&f->client, name, MIB, origin), 0);
    assert_int_equal(ceph_point_find(&f->client, name, &image), 0);
    change(image.text, calls);
}

static void test_recovery_points_share_an_image_until_one_is_abandoned(void **state)
{
    struct fixture *f = *state;
    const struct storage_pool pool = pool_open(WORD);
    begin_point(f, "snap-1", NULL, "i.write(b\"a\", 0)");
    assert_int_equal(pool.ops->clone(&pool, "snap-2", "snap-1", SNAPSHOT_USE_ROUTINE, NULL), POOL_ENOVOLUME);
    assert_int_equal(pool.ops->snapshot_seal(&pool, "snap-1", NULL), 0);
    assert_int_equal(pool.ops->snapshot_seal(&pool, "snap-1", NULL), 0);
    begin_point(f, "snap-2", "snap-1", "i.write(b\"b\", 1)");
    assert_int_equal(ceph_point_remove(&f->client, "snap-1"), 0);
    assert_int_equal(ceph_point_seal(&f->client, "snap-2"), 0);
    begin_point(f, "snap-3", "snap-2", "i.write(b\"XXX\", 0)");
    assert_prints("rbd ls vms", "drover-point-snap-1\n");
    assert_int_equal(ceph_point_begin(&f->client, "snap-3", MIB, "snap-2"), -EEXIST);
    assert_int_equal(pool.ops->remove(&pool, "snap-3", "", NULL), 0);
    begin_point(f, "snap-3", "snap-2", "i.write(b\"c\", 2)");
    assert_int_equal(ceph_point_seal(&f->client, "snap-3"), 0);
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, "snap-3"), 0);
    assert_int_equal(ceph_point_remove(&f->client, "snap-2"), 0);
    assert_int_equal(ceph_point_remove(&f->client, "snap-3"), 0);
    assert_int_equal(pool.ops->remove(&pool, "snap-3", "", NULL), 0);
    assert_prints("rbd ls vms", IMAGE_A "\n");
    change(IMAGE_A, "assert i.read(0, 3) == b\"abc\"");
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
    assert_empty();
}

/* Checks every 10 s, and returns the last result. */
static int watch_stalls(struct fixture *f, uint64_t *now_ms, uint64_t span_ms)
{
    int rv = 0;
    for (uint64_t end_ms = *now_ms + span_ms; *now_ms < end_ms;) {
        rv = ceph_stall_check(&f->client, WORD, *now_ms += 10000, &f->err);
    }
    return rv;
}

static void test_a_stalled_disk_counts_only_while_ceph_serves(void **state)
{
    struct fixture *f = *state;
    uint64_t now_ms = 0;
    assert_prints("mount -t tmpfs tmpfs /sys/block; mkdir -p /sys/block/rbd0 /sys/bus/rbd/devices/0; "
                  "cd /sys/bus/rbd/devices/0; echo ,key=" WORD ", > config_info; echo - > current_snap; "
                  "echo " IMAGE_A " > name; echo 127.0.0.1:0/5 > client_addr; "
                  "echo 1 0 0 0 0 0 0 0 1 > /sys/block/rbd0/stat",
                  "");
    assert_soon(watch_stalls(f, &now_ms, CEPH_STALL_MS) == -ETIMEDOUT, (void)sleep(1));
    assert_non_null(strstr(f->err.text, IMAGE_A));
    assert_prints("echo 2 0 0 0 0 0 0 0 1 > /sys/block/rbd0/stat", "");
    assert_int_equal(watch_stalls(f, &now_ms, CEPH_STALL_MS), 0);
    assert_int_equal(watch_stalls(f, &now_ms, 1), -ETIMEDOUT);
    now_ms += CEPH_STALL_MS; /* of failed probes */
    assert_int_equal(watch_stalls(f, &now_ms, CEPH_STALL_MS), 0);
    assert_prints("ceph osd pool create inactive 1 --size 3", "");
    assert_soon(watch_stalls(f, &now_ms, 2 * (uint64_t)CEPH_STALL_MS) == 0, (void)sleep(1));
    assert_prints("umount /sys/block; rm -r /sys/bus/rbd/devices", "");
}

static void test_a_full_pool_is_reported_and_can_be_emptied(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, 4 * MIB, NULL), 0);
    change(IMAGE_A, "i.write(b\"a\" * (4 << 20), 0)");
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-1"), 0);
    assert_prints("ceph osd pool set-quota vms max_bytes 1M", "");
    assert_soon(probe(f) == 0 && f->space.full, (void)sleep(1));
    assert_int_equal(f->space.size_bytes, MIB);
    assert_int_equal(ceph_image_remove(&f->client, IMAGE_A), 0);
    assert_soon(probe(f) == 0 && !f->space.full, (void)sleep(1));
    assert_empty();
}

static void test_a_snapshot_that_is_being_read_stays(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(ceph_image_create(&f->client, IMAGE_A, MIB, NULL), 0);
    assert_int_equal(ceph_snapshot_take(&f->client, IMAGE_A, "snap-1"), 0);
    assert_int_equal(ceph_snapshot_pin(&f->client, "snap-1"), 0);
    assert_int_equal(ceph_snapshot_pin(&f->client, "snap-1"), 0);
    assert_int_equal(ceph_snapshot_remove(&f->client, IMAGE_A, "snap-1"), -EBUSY);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_wrong_setting_is_named, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_known_pool_needs_no_dns, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_fence_lasts_and_blocks_only_one_client, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_clients_that_the_log_has_lost_are_fenced, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_growth_is_measured_exactly, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_ranges_include_discards_growth_and_ancestors, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_objects_are_listed_only_if_they_have_all_data, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_chains_of_clones_stay_short, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_rolled_back_image_goes_with_its_last_snapshot, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_reads_of_a_removed_snapshot_are_not_confirmed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_recovery_points_share_an_image_until_one_is_abandoned, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_stalled_disk_counts_only_while_ceph_serves, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_full_pool_is_reported_and_can_be_emptied, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_snapshot_that_is_being_read_stays, set_up, tear_down),
    };
    if (getenv("TEST_CEPH_KEY") == NULL) {
        (void)execl("/bin/sh", "sh", "-c", "exec \"${srcdir:-.}/tests/unit/storage/with-ceph\" \"$0\"", argv[0], NULL);
        return 1;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
