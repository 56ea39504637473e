/* SPDX-License-Identifier: Apache-2.0 */
/* The pool below all disks, against a model of LVM's tools. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/cleanup.h"
#include "node-agent/storage/disk_engine.h"
#include "storage/disk/disk_snapshot.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/lvm_volume.h"
#include "storage/lvm/pool_exchange.h"
#include "storage/lvm/thin_check.h"
#include "storage/lvm/thin_snapshot.h"
#include "tests/unit/storage/lvm_model.h"
#include "tests/unit/storage/thin_trees.h"

/* ---- a volume's own device: what is given back of it ---- */

static struct {
    uint64_t ranges[8][2];
    size_t count;
} discarded;

int __real_open(const char *path, int flags, ...);
int __wrap_open(const char *path, int flags, ...);
int __wrap_open(const char *path, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    unsigned mode = (flags & O_CREAT) != 0 ? va_arg(more, unsigned) : 0;
    va_end(more);
    char own[LVM_MODEL_PATH_SIZE];
    if (strncmp(path, "/run/", 5) == 0) {
        return __real_open(lvm_model_path(path + 5, own), flags, mode);
    }
    if (strncmp(path, "/dev/dm-", 8) == 0 && (flags & O_DIRECT) != 0 && lvm_model_has("metadata")) {
        return __real_open(lvm_model_path("metadata", own), flags & ~O_DIRECT);
    }
    return __real_open(strncmp(path, "/dev/dm-", 8) == 0 ? "/dev/null" : path, flags, mode);
}

int __real_ioctl(int fd, unsigned long request, void *data);
int __wrap_ioctl(int fd, unsigned long request, void *data);
int __wrap_ioctl(int fd, unsigned long request, void *data)
{
    if (request != BLKDISCARD) {
        return __real_ioctl(fd, request, data);
    }
    assert_true(discarded.count < sizeof(discarded.ranges) / sizeof(discarded.ranges[0]));
    memcpy(discarded.ranges[discarded.count++], data, sizeof(discarded.ranges[0]));
    return 0;
}

struct pool {
    uv_loop_t loop;
    struct disk_engine *engine;
    bool closed;
};

static void on_changed(void *owner)
{
    (void)owner;
}

static void on_note(void *owner, const char *text)
{
    (void)owner;
    print_message("%s\n", text);
}

static void on_closed(void *owner)
{
    struct pool *pool = owner;
    pool->closed = true;
}

/* As droverd does when it starts. */
static void start(struct pool *pool)
{
    static const struct disk_engine_ops ops = {.changed = on_changed, .note = on_note};
    char folder[LVM_MODEL_PATH_SIZE];
    const struct disk_engine_config config = {.folder = lvm_model_path("disks", folder)};
    assert_int_equal(uv_loop_init(&pool->loop), 0);
    assert_int_equal(disk_engine_create(&pool->loop, &config, &ops, pool, &pool->engine), 0);
}

static void turn(struct pool *pool)
{
    (void)uv_run(&pool->loop, UV_RUN_NOWAIT);
    (void)usleep(1000);
}

static void stop(struct pool *pool)
{
    disk_engine_close(pool->engine, on_closed, pool);
    assert_soon(pool->closed, turn(pool));
    disk_engine_free(pool->engine);
    (void)uv_run(&pool->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&pool->loop), 0);
    pool->closed = false;
}

static struct disk_pool look(const struct pool *pool)
{
    struct disk_pool seen;
    disk_engine_pool(pool->engine, &seen);
    return seen;
}

static void make_pool(void)
{
    lvm_model_write("group", "/dev/sdb");
    lvm_model_write("pool", "64");
}

static int setup(void **state)
{
    static struct pool pool;
    pool = (struct pool){0};
    *state = &pool;
    lvm_model_create();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    lvm_model_free();
    return 0;
}

/* LVM checks a large pool for hours: nothing ends that, and people are told what the host waits for. */
static void test_a_pool_that_is_checked_for_long_is_opened_in_the_end(void **state)
{
    struct pool *pool = *state;
    make_pool();
    lvm_model_write("thin_check", "until [ -e go ]; do sleep 0.1; done");
    start(pool);
    assert_soon(look(pool).problem[0] != '\0', turn(pool));
    assert_non_null(strstr(look(pool).problem, "LVM has been checking its pool since 20"));
    assert_true(look(pool).checking);
    assert_string_equal(look(pool).devices, "/dev/sdb");
    assert_true(disk_engine_opening(pool->engine));
    assert_false(disk_engine_ready(pool->engine));

    lvm_model_write("go", "");
    assert_soon(disk_engine_ready(pool->engine), turn(pool));
    assert_true(look(pool).ready);
    assert_string_equal(look(pool).problem, "");
    assert_false(look(pool).checking);
    stop(pool);

    lvm_model_write("disks/opened", "1450\n");
    lvm_model_remove("devices/drover-pool-tpool"); /* the host boots */
    lvm_model_remove("devices/drover-pool");
    lvm_model_remove("devices/drover-pool_tmeta");
    lvm_model_remove("devices/drover-pool_tdata");
    lvm_model_remove("go");
    start(pool);
    assert_soon(look(pool).problem[0] != '\0', turn(pool));
    assert_non_null(strstr(look(pool).problem, "which took 25 minutes at the last boot"));
    lvm_model_write("go", "");
    assert_soon(disk_engine_ready(pool->engine), turn(pool));
    stop(pool);
}

/* droverd is started anew, or was killed, while LVM checks the pool. */
static void test_what_a_killed_run_has_left_open_is_closed_first(void **state)
{
    struct pool *pool = *state;
    make_pool();
    lvm_model_write("devices/drover-pool_tmeta", "1"); /* its thin_check still runs */
    lvm_model_write("devices/drover-pool_tdata", "0");
    start(pool);
    assert_soon(!lvm_model_has("devices/drover-pool_tdata") || disk_engine_opening(pool->engine), turn(pool));
    assert_false(disk_engine_ready(pool->engine));
    lvm_model_write("devices/drover-pool_tmeta", "0");
    assert_soon(disk_engine_ready(pool->engine), turn(pool));
    assert_true(look(pool).ready);
    stop(pool);
}

static void look_once(struct pool *pool)
{
    start(pool);
    assert_soon(disk_engine_ready(pool->engine), turn(pool));
    assert_true(look(pool).ready);
    stop(pool);
}

/* LVM sees nothing of encrypted devices: a host that asked it would begin anew, or offer to give them up. */
static void test_locked_storage_is_not_taken_for_missing(void **state)
{
    static const char *const missing[] = {DISK_POOL_MISSING};
    struct pool *pool = *state;
    char folder[LVM_MODEL_PATH_SIZE];
    struct error err;
    lvm_model_write("disks/encrypted", "");
    start(pool);
    assert_soon(look(pool).locked, turn(pool));
    assert_non_null(strstr(look(pool).problem, "drover storage unlock"));
    assert_false(disk_engine_ready(pool->engine));
    assert_int_equal(
        disk_engine_pool_remove(pool->engine, &(struct disk_engine_change){.devices = missing, .count = 1}, NULL, NULL),
        -EBUSY);
    stop(pool);
    assert_int_equal(
        disk_pool_ensure(&(struct disk_work){.pool = pool_default(), .folder = lvm_model_path("disks", folder)}, &err),
        DROVER_EWRONGSTATE);
    assert_false(lvm_model_ran("vg") || lvm_model_ran("pvs"));
}

/* Somebody has deleted the note that says so. */
static void test_no_pool_is_made_over_an_encrypted_file(void **state)
{
    char folder[LVM_MODEL_PATH_SIZE];
    struct error err;
    (void)state;
    lvm_model_write("signs", "crypto_LUKS drover-0b7e1c52\n");
    assert_int_equal(
        disk_pool_ensure(&(struct disk_work){.pool = pool_default(), .folder = lvm_model_path("disks", folder)}, &err),
        DROVER_EINUSE);
    assert_false(lvm_model_ran("vgcreate"));
}

/* With its first volume LVM gives the pool's device another name. */
static void test_a_pool_that_lvm_makes_anew_is_there(void **state)
{
    struct pool_status found;
    make_pool();
    look_once(*state);
    lvm_model_absent = 5;
    lvm_volume_ops.space(pool_default(), &found);
    assert_int_equal(lvm_model_absent, 0);
    assert_string_equal(found.problem, "");
    assert_true(found.ready);
    lvm_model_absent = UINT32_MAX;
    lvm_volume_ops.space(pool_default(), &found);
    lvm_model_absent = 0;
    assert_non_null(strstr(found.problem, "not active"));
}

/* A dead device was exchanged, and answers again after a power cycle. */
static void test_an_old_pool_that_comes_back_is_put_aside(void **state)
{
    struct pool *pool = *state;
    make_pool();
    look_once(pool); /* it knows its pool from then on */
    lvm_model_write("twin", "Rn6crc-kWl6-G0qQ-lqVO-u92K-8O9j-a0X2eO");
    look_once(pool);
    assert_true(lvm_model_ran("vgrename -q Rn6crc-kWl6-G0qQ-lqVO-u92K-8O9j-a0X2eO drover-before-Rn6crc"));

    lvm_model_write("twin", "Anothr-kWl6-G0qQ-lqVO-u92K-8O9j-a0X2eO"); /* while the pool is in use */
    struct error err;
    assert_int_equal(lvm_volume_ops.create(pool_default(), "drover-0123456789abcdef", 1 << 20, &err), 0);
    assert_false(lvm_model_has("twin"));
}

static int ensure(struct error *ret_err)
{
    char folder[LVM_MODEL_PATH_SIZE];
    const struct disk_work work = {.pool = pool_default(), .folder = lvm_model_path("disks", folder)};
    *ret_err = (struct error){0};
    return disk_pool_ensure(&work, ret_err);
}

static void test_a_large_pool_has_larger_chunks(void **state)
{
    static const struct {
        unsigned tib;
        uint32_t chunk_kib;
    } sizes[] = {{1, 64}, {7, 64}, {12, 128}, {20, 256}, {100, 1024}};
    (void)state;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        char text[32];
        struct error err;
        struct pool_status pool;
        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)sizes[i].tib << 40);
        lvm_model_write("free", text);
        assert_int_equal(ensure(&err), 0);
        assert_int_equal(lvm_volume_ops.chunk_bytes(pool_default()), sizes[i].chunk_kib * 1024u);
        lvm_volume_ops.space(pool_default(), &pool);
        assert_int_equal(pool.size_bytes, 1000ull * sizes[i].chunk_kib * 1024u); /* the model's pool has 1000 */
        lvm_model_free();
        lvm_model_create();
    }
    assert_int_equal(lvm_volume_ops.chunk_bytes(pool_default()), 65536); /* there is none yet */
}

static void test_devices_on_which_no_pool_can_be_made_are_given_back(void **state)
{
    struct error err;
    (void)state;
    lvm_model_write("free", "1125899906842624000"); /* 1000 PiB */
    assert_int_not_equal(ensure(&err), 0);
    assert_non_null(strstr(err.text, "cannot address more"));
    assert_false(lvm_model_has("group"));
    assert_true(lvm_model_ran("pvremove"));
}

/* It may be the host's pool, with everything on it, which is only not open. */
static void test_a_group_that_was_there_is_never_given_back(void **state)
{
    struct error err;
    (void)state;
    make_pool();
    lvm_model_write("thin_check",
                    "echo '  Check of pool drover/pool failed (status:1). Manual repair required!' >&2; exit 5");
    assert_int_not_equal(ensure(&err), 0);
    assert_non_null(strstr(err.text, "Manual repair required"));
    assert_true(lvm_model_has("group") && lvm_model_has("pool"));
    assert_false(lvm_model_ran("vgremove"));
    assert_false(lvm_model_ran("thin_check_executable"));
}

#define COUNT(kind, expected, stored)                                                                                  \
    "Bad reference count for " kind " block 70.  Expected " expected ", but space map " stored "."
#define SURPLUS COUNT("data", "1", "contains 2") "\n"
#define ENDED   "data space map: Fatal errors in data space map\n"

static bool is_harmless(const char *findings)
{
    char path[LVM_MODEL_PATH_SIZE];
    lvm_model_write("findings", findings);
    return thin_check_finds_only_surplus("cat", lvm_model_path("findings", path), 60000);
}

static void test_only_reference_counts_that_are_too_high_are_harmless(void **state)
{
    (void)state;
    assert_true(is_harmless(SURPLUS COUNT("data", "2", "says it's >= 3") "\n4 data blocks have leaked.\n" ENDED));
    assert_true(is_harmless("data space map: value error: " COUNT("data", "9", "contains 10") "\n"));
    assert_false(is_harmless(SURPLUS COUNT("data", "1", "contains 0") "\n" ENDED));
    assert_false(is_harmless("data space map: " COUNT("data", "10", "contains 9") SURPLUS));
    assert_false(is_harmless(COUNT("metadata", "1", "contains 2") "\nmetadata space map: Fatal errors\n"));
    assert_false(is_harmless(SURPLUS "Index entry points to block (5) that isn't a bitmap\n" ENDED));
    assert_false(is_harmless(SURPLUS)); /* it was killed */
    assert_false(is_harmless(ENDED));
    assert_false(is_harmless(""));
}

static void test_a_group_that_appears_late_keeps_its_volumes(void **state)
{
    struct error err;
    (void)state;
    lvm_model_write("late", "/dev/sdb");
    lvm_model_write("pool", "64");
    assert_int_not_equal(ensure(&err), 0);
    assert_true(lvm_model_ran("vgremove"));
    assert_true(lvm_model_has("group") && lvm_model_has("pool"));
}

/* Its loop device gives back what disks discard, and somebody else could take it. */
static void test_a_pool_in_a_file_keeps_its_room(void **state)
{
    struct pool *pool = *state;
    char path[LVM_MODEL_PATH_SIZE];
    struct stat file = {0};
    const off_t size = 256 << 20;
    make_pool();
    assert_int_equal(truncate(lvm_model_path("disks/pool", path), size), 0);
    start(pool);
    assert_soon(disk_engine_ready(pool->engine), turn(pool));
    assert_int_equal(stat(path, &file), 0);
    assert_true((off_t)file.st_blocks * 512 >= size);
    assert_int_equal(file.st_size, size);
    assert_true(lvm_model_ran("lvchange -q --discards nopassdown drover/pool"));
    stop(pool);
}

static void test_a_pool_on_devices_passes_discards_on(void **state)
{
    char path[LVM_MODEL_PATH_SIZE];
    make_pool();
    assert_int_equal(unlink(lvm_model_path("disks/pool", path)), 0);
    look_once(*state);
    assert_false(lvm_model_ran("lvchange -q --discards"));
}

static int make_pool_metadata(void)
{
    char path[LVM_MODEL_PATH_SIZE];
    make_pool();
    lvm_model_write("devices/drover-pool-tpool", "0");
    lvm_model_write("devices/drover-pool_tmeta", "0");
    return open(lvm_model_path("metadata", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

/* The model's volumes have 1 GiB: 64 parts of 256 chunks. A backup holds the lock, and a copy that lacks both volumes. */
static void test_only_what_a_snapshot_does_not_share_is_given_back(void **state)
{
    static const uint64_t expected[][2] = {{16u << 20, 32u << 20}, {64u << 20, 16u << 20}};
    struct error err;
    (void)state;
    CLEANUP(cleanup_fd) int fd = make_pool_metadata();
    CLEANUP(cleanup_fd) int lock = open("/run/drover-backup.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    struct thin_trees trees = thin_trees_format(fd);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    thin_trees_hold(&trees);
    thin_trees_name(&trees, 7, thin_trees_build(&trees, 16384, 126));
    uint64_t root = thin_trees_put(&trees, thin_trees_snapshot(&trees, 7), 511, 20000);
    root = thin_trees_put(&trees, root, 767, 20001);
    thin_trees_name(&trees, 9, thin_trees_put(&trees, root, 1024, THIN_TREES_HOLE));
    lvm_model_write("devices/drover-snap--a--1", "0");

    assert_int_equal(lvm_volume_ops.remove(pool_default(), "snap-a-1", "snap-b-1", &err), 0);

    assert_int_equal(discarded.count, 2);
    assert_memory_equal(discarded.ranges, expected, sizeof(expected));
    assert_true(lvm_model_ran("lvremove -q --yes drover/snap-a-1"));
    assert_false(lvm_model_ran("metadata_snap"));

    /* A held copy serves if the live tree cannot be read. */
    assert_int_equal(flock(lock, LOCK_UN), 0);
    thin_trees_hold(&trees);
    thin_trees_name(&trees, 9, trees.free + 100);
    discarded.count = 0;
    assert_int_equal(lvm_volume_ops.remove(pool_default(), "snap-a-1", "snap-b-1", &err), 0);
    assert_int_equal(discarded.count, 2);
    assert_true(lvm_model_ran("reserve_metadata_snap"));

    assert_int_equal(ftruncate(fd, 0), 0);
    discarded.count = 0;
    assert_int_equal(lvm_volume_ops.remove(pool_default(), "snap-a-1", "snap-b-1", &err), 0);
    assert_int_equal(discarded.count, 1);
    assert_int_equal(discarded.ranges[0][1], 1u << 30);
}

struct changed {
    bool done;
    int error;
    char text[ERROR_TEXT_SIZE];
};

static void on_pool(void *owner, int error, const char *text)
{
    struct changed *changed = owner;
    *changed = (struct changed){.done = true, .error = error};
    (void)snprintf(changed->text, sizeof(changed->text), "%s", text);
}

/* The host's only device has died below the open pool: LVM does not know the group any more, the kernel still has it. */
static void start_dead(struct pool *pool)
{
    make_pool();
    start(pool);
    assert_soon(disk_engine_ready(pool->engine), turn(pool));
    lvm_model_write("devices/drover-drover--0123456789abcdef", "0");
    lvm_model_remove("group");
    lvm_model_remove("pool");
}

static struct changed give_up(struct pool *pool, const struct disk_here *here)
{
    static const char *const missing[] = {DISK_POOL_MISSING};
    const struct disk_engine_change change = {.devices = missing, .count = 1, .here = here, .here_count = 1};
    struct changed changed = {0};
    assert_int_equal(disk_engine_pool_remove(pool->engine, &change, on_pool, &changed), 0);
    assert_soon(changed.done, turn(pool));
    return changed;
}

static void test_a_dead_device_with_the_only_good_copy_is_not_given_up(void **state)
{
    struct pool *pool = *state;
    const struct disk_here web = {
        .uid = "0123456789abcdef", .name = "web", .only = "disk 'web' has its only good copy there"};
    start_dead(pool);
    struct changed changed = give_up(pool, &web);
    assert_int_equal(changed.error, DROVER_EWRONGSTATE);
    assert_string_equal(changed.text, web.only);
    assert_true(lvm_model_has("devices/drover-pool-tpool"));
    stop(pool);
}

static void test_a_disk_that_is_in_use_is_not_given_up(void **state)
{
    struct pool *pool = *state;
    const struct disk_here web = {.uid = "0123456789abcdef", .name = "web"};
    start_dead(pool);
    lvm_model_write("devices/drover-0123456789abcdef", "1");
    struct changed changed = give_up(pool, &web);
    assert_int_equal(changed.error, DROVER_EINUSE);
    assert_non_null(strstr(changed.text, "'web' is in use on this host"));
    assert_true(lvm_model_has("devices/drover-pool-tpool"));
    stop(pool);
}

/* A run that was killed while a device was exchanged has left this. LVM knows volume 7. */
static void test_the_pool_forgets_lost_volumes_that_lvm_does_not_know(void **state)
{
    make_pool();
    lvm_model_write("disks/lost", "7\n8\n");
    look_once(*state);
    assert_true(lvm_model_ran("message to drover-pool-tpool: delete 8"));
    assert_false(lvm_model_ran("message to drover-pool-tpool: delete 7"));
    assert_false(lvm_model_has("disks/lost"));
}

/* As LVM 2.03.16 writes it. */
#define VOLUME(name, id)                                                                                               \
    "\n\t\t" name " {\n\t\t\tsegment1 {\n\t\t\t\ttype = \"thin\"\n\t\t\t\tdevice_id = " id "\n\t\t\t}\n\t\t}\n"
#define GROUP_TEXT(id, flags, volumes)                                                                                 \
    "drover {\n\tid = \"Hn6jdN-nhu8-qLf9-9Zbh-ZpCA-jSOi-vGC2P3\"\n\tflags = [\"WRITE_LOCKED\"]\n"                      \
    "\textent_size = 8192\t\t# 4 Megabytes\n\tphysical_volumes {\n\t\tpv0 {\n"                                         \
    "\t\t\tid = \"G6dFML-KfRZ-4raq-b7fQ-ZWrE-dPQ0-yh1kAi\"\n\t\t\tflags = []\n\t\t\tpe_start = 34816\n"                \
    "\t\t\tpe_count = 45\t# 180 Megabytes\n\t\t}\n\n\t\tpv1 {\n\t\t\tid = \"" id "\"\n"                                \
    "\t\t\tdevice = \"[unknown]\"\t# Hint only\n\t\t\tflags = " flags                                                  \
    "\n\t\t\tpe_start = 34816\n\t\t\tpe_count = 50\t# 200 Megabytes\n\t\t}\n\t}\n\n\tlogical_volumes {\n" volumes      \
    "\t}\n}\n"
#define OLD "35QKoq-WU0X-UrVJ-QaAg-WXML-6tdG-1DEKG0"
#define NEW "AbcDef-0123-4567-89ab-cdef-0123-456789"

static void test_a_new_device_takes_the_missing_ones_place(void **state)
{
    uint64_t sectors = 0;
    uint32_t lost[] = {7, 8};
    const struct thin_ids loss = {.ids = lost, .count = 2};
    (void)state;
    char *text = pool_exchange_text(GROUP_TEXT(OLD, "[\"MISSING\"]",
                                               VOLUME("drover-a", "1") VOLUME("drover-b", "7") VOLUME("snap-b", "8")
                                                   VOLUME("drover-c", "77")),
                                    NEW, &loss, &sectors);
    assert_non_null(text);
    assert_string_equal(text, GROUP_TEXT(NEW, "[]", VOLUME("drover-a", "1") VOLUME("drover-c", "77")));
    assert_int_equal(sectors, 34816 + 50 * 8192);
    free(text);
    assert_null(pool_exchange_text(GROUP_TEXT(OLD, "[]", ""), NEW, &loss, &sectors)); /* none is missing */
}

static void assert_snapshots(int routine, int recovery)
{
    struct error err;
    lvm_model_write("log", "");
    assert_int_equal(lvm_volume_ops.clone(pool_default(), "snap-b-1", "snap-a-1", SNAPSHOT_USE_ROUTINE, &err), routine);
    assert_int_equal(lvm_volume_ops.snapshot_prepare(pool_default(), 9, SNAPSHOT_USE_ROUTINE, &err), routine);
    assert_int_equal(lvm_model_ran("--snapshot") || lvm_model_ran("delete 9"), routine == 0);
    assert_int_equal(
        lvm_volume_ops.clone(pool_default(), "drover-0123456789abcdef", "snap-a-1", SNAPSHOT_USE_RECOVERY, &err),
        recovery);
    assert_int_equal(lvm_volume_ops.clone(pool_default(), "snap-c-1", "snap-a-1", SNAPSHOT_USE_RECOVERY, &err),
                     recovery);
    assert_int_equal(lvm_volume_ops.snapshot_prepare(pool_default(), 9, SNAPSHOT_USE_RECOVERY, &err), recovery);
    assert_int_equal(lvm_model_ran("--snapshot") || lvm_model_ran("delete 9"), recovery == 0);
}

static void test_snapshots_end_before_a_counter_overflows(void **state)
{
    const uint32_t refused_from = 15938356;
    (void)state;
    CLEANUP(cleanup_fd) int fd = make_pool_metadata();
    assert_snapshots(DROVER_EMALFORMED, DROVER_EMALFORMED);
    struct thin_trees trees = thin_trees_format(fd);
    thin_trees_age(&trees, refused_from - 1, refused_from - 1);
    assert_snapshots(0, 0);
    thin_trees_age(&trees, refused_from, 1);
    assert_snapshots(DROVER_ELIMIT, 0);
    thin_trees_age(&trees, 1, refused_from);
    assert_snapshots(DROVER_ELIMIT, 0);
    thin_trees_age(&trees, THIN_SNAPSHOT_COUNTER_END - 1000, 1);
    assert_snapshots(DROVER_ELIMIT, DROVER_ELIMIT);
    thin_trees_age(&trees, UINT32_MAX, 1);
    assert_snapshots(DROVER_ELIMIT, DROVER_ELIMIT);
}

static void test_a_nearly_full_and_worn_pool_admits_the_snapshot_before_a_resync(void **state)
{
    static struct disk_work_result result;
    struct disk_work work = {.pool = pool_default(), .snapshot.step = DISK_SNAPSHOT_PREPARE};
    (void)state;
    CLEANUP(cleanup_fd) int fd = make_pool_metadata();
    struct thin_trees trees = thin_trees_format(fd);
    thin_trees_age(&trees, THIN_SNAPSHOT_COUNTER_END / 100 * 99, 1);
    lvm_model_write("nearly-full", "");
    assert_int_equal(disk_snapshot_run(&work, &result), DROVER_ENOSPACE);
    work.snapshot.recovery = true;
    assert_int_equal(disk_snapshot_run(&work, &result), 0);
}

static void test_only_an_empty_pool_is_recreated(void **state)
{
    char folder[LVM_MODEL_PATH_SIZE];
    struct error err;
    const struct disk_here web = {.name = "web"};
    struct disk_work work = {
        .pool = pool_default(), .folder = lvm_model_path("disks", folder), .here = &web, .here_count = 1};
    (void)state;
    make_pool();
    lvm_model_write("log", "");
    assert_int_equal(disk_pool_recreate(&work, &err), DROVER_EINUSE);
    work.here_count = 0;
    lvm_model_write("volumes", "snap-a-1");
    assert_int_equal(disk_pool_recreate(&work, &err), DROVER_EINUSE);
    assert_false(lvm_model_ran("lvremove"));
    lvm_model_remove("volumes");
    assert_int_equal(disk_pool_recreate(&work, &err), 0);
    assert_true(lvm_model_ran("lvremove -q --select lv_name=pool"));
    assert_true(lvm_model_has("pool"));
}

/* A second pool must never touch the first one's volumes, devices or lock. */
static void test_all_names_follow_the_pools_name(void **state)
{
    const struct storage_pool pool = {.ops = &lvm_volume_ops, .name = "slow-hdd"};
    const char *replica = "drover-0123456789abcdef";
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    CLEANUP(cleanup_fd) int fd = make_pool_metadata();
    CLEANUP(cleanup_fd) int lock = pool_lock_ranges(&pool);
    struct thin_trees trees = thin_trees_format(fd);
    struct error err;
    thin_trees_name(&trees, 7, thin_trees_build(&trees, 10, 126));
    thin_trees_age(&trees, 1, 7);
    thin_trees_hold(&trees);
    lvm_model_write("devices/slow--hdd-pool-tpool", "0");
    lvm_model_write("devices/slow--hdd-pool_tmeta", "0");
    lvm_model_write("devices/slow--hdd-drover--0123456789abcdef", "0");

    assert_int_equal(pool.ops->create(&pool, replica, 512, &err), 0);
    assert_int_equal(pool.ops->grow(&pool, replica, 1024, &err), 0);
    assert_int_equal(pool.ops->clone(&pool, "snap-a-1", replica, SNAPSHOT_USE_ROUTINE, &err), 0);
    assert_int_equal(pool.ops->relocate(&pool, 7, name_replica_uid(replica), &err), 0);
    assert_int_equal(pool.ops->allocated(&pool, 7, POOL_PRECISION_COARSE, &ranges), 0);
    assert_int_equal(pool.ops->next_allocated(&pool, 7, 1, &(struct byte_range){0, 1}), -EBUSY);
    assert_int_equal(pool.ops->remove(&pool, "snap-a-1", "", &err), 0);
    assert_int_equal(disk_pool_close(&pool, &err), 0);

    assert_true(lvm_model_ran("--virtualsize 512b --name drover-0123456789abcdef --thin slow-hdd/pool"));
    assert_true(lvm_model_ran("lvextend -q --size 1024b slow-hdd/drover-0123456789abcdef"));
    assert_true(lvm_model_ran("--setactivationskip y --name snap-a-1 slow-hdd/drover-0123456789abcdef"));
    assert_true(lvm_model_ran("slow--hdd-pool-tpool: create_snap 0 7"));
    assert_true(lock >= 0 && lvm_model_has("slow-hdd-backup.lock") && lvm_model_has("slow-hdd-pool-counter"));
    assert_false(lvm_model_ran("drover/") || lvm_model_ran("drover-pool") || lvm_model_has("drover-backup.lock"));
    assert_true(lvm_model_has("devices/drover-pool-tpool") && !lvm_model_has("devices/slow--hdd-pool-tpool"));
}

/* Backups and transfers of release 0.2.0 may still be running after an update. */
static void test_the_default_pool_keeps_its_lock_file(void **state)
{
    CLEANUP(cleanup_fd) int lock = pool_lock_ranges(pool_default());
    CLEANUP(cleanup_fd) int released = open("/run/drover-backup.lock", O_RDWR | O_CLOEXEC);
    assert_true(lock >= 0 && released >= 0);
    assert_int_equal(flock(released, LOCK_EX | LOCK_NB), -1);
}

/* The missing device held the data chunks 100 to 199. */
static void test_only_volumes_on_the_missing_device_are_lost(void **state)
{
    CLEANUP(cleanup_fd) int fd = make_pool_metadata();
    CLEANUP(thin_ids_done) struct thin_ids lost = {0};
    struct thin_trees trees = thin_trees_format(fd);
    struct error err;
    lvm_model_write("segments", "  [pool_tdata]|0|12800|/dev/sdb(4)\n  [pool_tdata]|12800|12800|[unknown](0)\n");
    thin_trees_name(&trees, 1, thin_trees_put(&trees, thin_trees_build(&trees, 100, 10), 100, 200));
    thin_trees_name(&trees, 2, thin_trees_put(&trees, thin_trees_snapshot(&trees, 1), 5, 100));
    thin_trees_name(&trees, 3, thin_trees_put(&trees, thin_trees_snapshot(&trees, 1), 5, 199));
    thin_trees_name(&trees, 4, thin_trees_put(&trees, thin_trees_snapshot(&trees, 3), 50, 201));
    assert_int_equal(pool_exchange_find(pool_default(), false, &lost, &err), 0);
    assert_int_equal(lost.count, 3);
    assert_false(thin_ids_has(&lost, 1));
    assert_true(lvm_model_ran("--activate y drover/pool_tmeta") && lvm_model_ran("--activate n drover/pool_tmeta"));

    thin_ids_done(&lost);
    thin_trees_name(&trees, 5, trees.free + 100);
    assert_int_equal(pool_exchange_find(pool_default(), true, &lost, &err), -EIO);
}

static void test_a_missing_volume_has_its_own_code(void **state)
{
    struct volume volume;
    struct error err;
    assert_int_equal(volume_open(pool_default(), "snap-gone-1", O_RDONLY, &volume, &err), POOL_ENOVOLUME);
    assert_int_equal(lvm_volume_ops.find(pool_default(), "snap-gone-1", &volume.id, &err), POOL_ENOVOLUME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_pool_that_is_checked_for_long_is_opened_in_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_a_killed_run_has_left_open_is_closed_first, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_pool_that_lvm_makes_anew_is_there, setup, teardown),
        cmocka_unit_test_setup_teardown(test_locked_storage_is_not_taken_for_missing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_pool_is_made_over_an_encrypted_file, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_old_pool_that_comes_back_is_put_aside, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_large_pool_has_larger_chunks, setup, teardown),
        cmocka_unit_test_setup_teardown(test_devices_on_which_no_pool_can_be_made_are_given_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_group_that_was_there_is_never_given_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_reference_counts_that_are_too_high_are_harmless, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_what_a_snapshot_does_not_share_is_given_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_pool_in_a_file_keeps_its_room, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_pool_on_devices_passes_discards_on, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_dead_device_with_the_only_good_copy_is_not_given_up, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_that_is_in_use_is_not_given_up, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_pool_forgets_lost_volumes_that_lvm_does_not_know, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_group_that_appears_late_keeps_its_volumes, setup, teardown),
        cmocka_unit_test(test_a_new_device_takes_the_missing_ones_place),
        cmocka_unit_test_setup_teardown(test_snapshots_end_before_a_counter_overflows, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_nearly_full_and_worn_pool_admits_the_snapshot_before_a_resync, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_only_an_empty_pool_is_recreated, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_names_follow_the_pools_name, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_default_pool_keeps_its_lock_file, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_volumes_on_the_missing_device_are_lost, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_missing_volume_has_its_own_code, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
