/* SPDX-License-Identifier: Apache-2.0 */
/* Chains, merges and crashes. A model has one byte for each block of the disk, which is filled with that byte. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/process.h"
#include "storage/volume.h"
#include "tests/unit/storage/nfs_rig.h"
#include "tests/unit/support/unit.h"

#define BLOCK_BYTES UINT64_C(32768) /* half a cluster */
#define BLOCKS      512u
#define CRASHES     20u

struct model {
    uint8_t blocks[BLOCKS];
};

struct fixture {
    struct nfs_rig rig;
    struct model disk, snapshots[5];
    unsigned short dice[3];
    unsigned pending_block, doomed;
    atomic_bool stop;
    atomic_uint writes;
};

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    nfs_rig_init(&f->rig, BLOCKS * BLOCK_BYTES);
    return 0;
}

static int teardown(void **state)
{
    nfs_rig_done(*state);
    free(*state);
    return 0;
}

static int put(struct fixture *f, unsigned block, uint8_t value)
{
    _Alignas(4096) uint8_t data[BLOCK_BYTES];
    int rv = file_write_at(f->rig.fd, memset(data, value, sizeof(data)), sizeof(data),
                           CHAIN_HEAD_BYTES + block * BLOCK_BYTES);
    if (rv == 0 && block < BLOCKS) {
        f->disk.blocks[block] = value;
    }
    return rv;
}

static int put_random(struct fixture *f)
{
    f->pending_block = (unsigned)nrand48(f->dice) % BLOCKS;
    return put(f, f->pending_block, (uint8_t)(1 + nrand48(f->dice) % 255));
}

static void discard(struct fixture *f, unsigned block, unsigned count)
{
    assert_int_equal(fallocate(f->rig.fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                               (off_t)(CHAIN_HEAD_BYTES + block * BLOCK_BYTES), (off_t)(count * BLOCK_BYTES)),
                     0);
    memset(f->disk.blocks + block, 0, count);
}

static void scribble(struct fixture *f)
{
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(put_random(f), 0);
    }
    discard(f, (unsigned)nrand48(f->dice) % (BLOCKS - 40), 40);
}

static void *write_on(void *owner)
{
    struct fixture *f = owner;
    while (!f->stop && put_random(f) == 0) {
        f->writes++;
    }
    return NULL;
}

static void take(struct fixture *f, unsigned number)
{
    assert_int_equal(nfs_rig_take(&f->rig, number), 0);
    f->snapshots[number] = f->disk;
}

static void assert_content(int fd, uint64_t offset, const struct model *model)
{
    CLEANUP(cleanup_free) uint8_t *data = aligned_alloc(4096, BLOCKS * BLOCK_BYTES);
    assert_int_equal(file_read_at(fd, data, BLOCKS * BLOCK_BYTES, offset), 0);
    for (unsigned i = 0; i < BLOCKS; i++) {
        assert_int_equal(data[i * BLOCK_BYTES], model->blocks[i]);
        assert_int_equal(memcmp(data + i * BLOCK_BYTES, data + i * BLOCK_BYTES + 1, BLOCK_BYTES - 1), 0);
    }
}

static struct volume open_snapshot(struct fixture *f, unsigned number)
{
    struct volume volume;
    assert_int_equal(volume_open(&f->rig.volumes, nfs_rig_snapshot(number).text, O_RDONLY | O_DIRECT, &volume, NULL),
                     0);
    return volume;
}

static void assert_snapshot(struct fixture *f, unsigned number)
{
    CLEANUP(volume_close) struct volume volume = open_snapshot(f, number);
    assert_content(volume.fd, CHAIN_HEAD_BYTES, &f->snapshots[number]);
}

static int run(const char *const *arguments)
{
    return process_run(&(struct process_command){.arguments = arguments, .fds[STDERR_FILENO] = PROCESS_INHERIT}, 0,
                       NULL, NULL);
}

/* The disk has the model's content, also for qemu-img. Returns the number of layers. */
static unsigned assert_disk(struct fixture *f, bool may_leak)
{
    const struct nfs_chain chain = nfs_rig_chain(&f->rig);
    struct chain_layers layers;
    struct storage_name top = {0};
    assert_content(f->rig.fd, CHAIN_HEAD_BYTES, &f->disk);
    CLEANUP(cleanup_fd) int directory = nfs_chain_list(&chain, &layers, NULL);
    assert_true(directory >= 0);
    for (unsigned i = 0; i < layers.count; i++) {
        top = name_format("%s/%s", nfs_chain_path(&chain).text, layers.names[i]);
        int status = run((const char *[]){"qemu-img", "check", top.text, NULL});
        assert_true(status == 0 || (may_leak && status == 3));
    }
    assert_int_equal(run((const char *[]){"qemu-img", "convert", top.text, "/run/raw", NULL}), 0);
    CLEANUP(cleanup_fd) int raw = open("/run/raw", O_RDONLY | O_CLOEXEC);
    assert_content(raw, 0, &f->disk);
    return layers.count;
}

static void state_set(unsigned older, bool older_taken, unsigned newer, bool newer_taken)
{
    const struct storage_name lines =
        name_format(CHAIN_LIST_LINE CHAIN_LIST_LINE, NFS_RIG_DISK, nfs_rig_snapshot(older).text, older_taken,
                    NFS_RIG_DISK, nfs_rig_snapshot(newer).text, newer_taken);
    assert_int_equal(file_replace(CHAIN_LIST, lines.text, strlen(lines.text), 0600, FILE_UNTIL_REBOOT), 0);
}

static void test_files_that_contradict_the_state_are_refused(void **state)
{
    struct fixture *f = *state;
    const struct nfs_chain chain = nfs_rig_chain(&f->rig);
    struct volume volume;
    uint64_t bytes;
    take(f, 1);
    take(f, 2);
    state_set(2, true, 1, true);
    assert_int_equal(nfs_chain_size(&chain, &bytes), DROVER_EMALFORMED);
    state_set(1, false, 2, true);
    assert_int_equal(nfs_rig_delete(&f->rig, 1) | nfs_chain_size(&chain, &bytes), 0);
    state_set(1, true, 2, true);
    assert_int_equal(nfs_chain_size(&chain, &bytes), DROVER_EMALFORMED);
    assert_int_equal(volume_open(&f->rig.volumes, nfs_rig_snapshot(2).text, O_RDONLY, &volume, NULL),
                     DROVER_EMALFORMED);
    state_set(8, false, 9, false);
    assert_int_equal(unlink(nfs_link_path(NFS_RIG_POOL, nfs_rig_snapshot(2).text, "").text), 0);
    assert_int_equal(nfs_chain_size(&chain, &bytes), DROVER_EMALFORMED);
}

static void test_a_merge_allocates_no_discarded_space(void **state)
{
    struct fixture *f = *state;
    struct stat base;
    take(f, 1);
    discard(f, 0, BLOCKS);
    take(f, 2);
    assert_int_equal(nfs_rig_delete(&f->rig, 1), 0);
    assert_int_equal(stat(nfs_pool_path(NFS_RIG_POOL, "disks/" NFS_RIG_DISK "/00000000-base.qcow2").text, &base), 0);
    assert_true(base.st_size < 1 << 20);
}

static void test_merges_keep_the_disk_and_the_other_snapshots(void **state)
{
    struct fixture *f = *state;
    static const unsigned order[] = {2, 4, 1, 3};
    for (unsigned number = 1; number <= 4; number++) {
        scribble(f);
        take(f, number);
    }
    for (unsigned i = 0; i < 4; i++) {
        scribble(f);
        assert_int_equal(nfs_rig_delete(&f->rig, order[i]), 0);
        assert_int_equal(assert_disk(f, false), 4 - i);
        for (unsigned k = i + 1; k < 4; k++) {
            assert_snapshot(f, order[k]);
        }
    }
}

static void *delete_doomed(void *owner)
{
    struct fixture *f = owner;
    (void)nfs_rig_delete(&f->rig, f->doomed); /* its server may be killed */
    return NULL;
}

/* The server dies at ever later points of a merge, under writes. Odd rounds merge the layer that is being written. */
static void test_a_crash_during_a_merge_loses_nothing(void **state)
{
    struct fixture *f = *state;
    for (unsigned round = 0; round < CRASHES; round++) {
        pthread_t writer, merger;
        take(f, 1);
        scribble(f);
        take(f, 2);
        f->doomed = 1 + round % 2;
        pid_t server = nfs_rig_server();
        assert_int_equal(pthread_create(&writer, NULL, write_on, f) | pthread_create(&merger, NULL, delete_doomed, f),
                         0);
        (void)usleep(round * 15000);
        assert_int_equal(kill(server, SIGKILL), 0);
        assert_int_equal(pthread_join(writer, NULL) | pthread_join(merger, NULL), 0);
        nfs_rig_close(&f->rig);
        f->rig.shared_disk.generation++;
        assert_int_equal(f->rig.store.ops->fence(&f->rig.store, &f->rig.disk, NULL), 0);
        nfs_rig_open(&f->rig);
        assert_int_equal(put(f, f->pending_block, 1), 0); /* its last write was not acknowledged */
        (void)assert_disk(f, true);
        assert_int_equal(nfs_rig_delete(&f->rig, f->doomed), 0);
        assert_snapshot(f, 3 - f->doomed);
        assert_int_equal(nfs_rig_delete(&f->rig, 3 - f->doomed), 0);
    }
    assert_int_equal(assert_disk(f, true), 1);
}

/* That is the state after a crash between the last two steps. */
static void test_a_merged_layer_may_still_be_there(void **state)
{
    struct fixture *f = *state;
    const struct storage_name kept = nfs_pool_path(NFS_RIG_POOL, "kept");
    for (unsigned number = 1; number <= 2; number++) {
        scribble(f);
        take(f, number);
    }
    for (unsigned number = 1; number <= 2; number++) {
        const struct storage_name layer = nfs_pool_path(
            NFS_RIG_POOL,
            name_format("disks/" NFS_RIG_DISK "/%08u-after-%s.qcow2", number, nfs_rig_snapshot(number).text).text);
        scribble(f);
        assert_int_equal(link(layer.text, kept.text), 0);
        assert_int_equal(nfs_rig_delete(&f->rig, number), 0);
        assert_int_equal(rename(kept.text, layer.text), 0);
        state_set(number, false, 9, false);
        scribble(f);
        assert_int_equal(assert_disk(f, false), 4 - number);
        assert_int_equal(nfs_rig_delete(&f->rig, number), 0);
        assert_int_equal(assert_disk(f, false), 3 - number);
    }
}

static void test_writes_outlast_a_dead_daemon_and_a_full_server(void **state)
{
    struct fixture *f = *state;
    pthread_t writer;
    assert_int_equal(pthread_create(&writer, NULL, write_on, f), 0);
    assert_soon(f->writes > 5, (void)usleep(1000));
    assert_int_equal(kill(nfs_rig_daemon(), SIGKILL), 0);
    unsigned writes = f->writes;
    assert_soon(f->writes > writes + 5, (void)usleep(1000));
    nfs_rig_fill(true);
    writes = f->writes;
    (void)usleep(1500000);
    assert_in_range(f->writes, writes, writes + 1);
    nfs_rig_fill(false);
    assert_soon(f->writes > writes + 5, (void)usleep(1000));
    f->stop = true;
    assert_int_equal(pthread_join(writer, NULL), 0);
    (void)assert_disk(f, true);
}

static void test_changes_include_discards_and_survive_a_merge(void **state)
{
    struct fixture *f = *state;
    CLEANUP(byte_ranges_done) struct byte_ranges changed = {0}, used = {0};
    assert_int_equal(put(f, 0, 1) | put(f, 10, 2), 0);
    take(f, 1);
    discard(f, 10, 2);
    take(f, 2);
    assert_int_equal(put(f, 21, 3), 0);
    take(f, 3);
    assert_int_equal(put(f, 30, 4) | nfs_rig_delete(&f->rig, 2), 0);
    CLEANUP(volume_close) struct volume base = open_snapshot(f, 1), volume = open_snapshot(f, 3);
    const struct storage_pool *pool = &f->rig.volumes;
    assert_int_equal(pool->ops->changed(pool, volume.id, base.id, &changed), 0);
    assert_int_equal(pool->ops->allocated(pool, volume.id, POOL_PRECISION_EXACT, &used), 0);
    assert_true(changed.count == 2 && used.count == 2);
    assert_int_equal(changed.at[0].begin, CHAIN_HEAD_BYTES + 10 * BLOCK_BYTES);
    assert_int_equal(changed.at[1].end, CHAIN_HEAD_BYTES + 22 * BLOCK_BYTES);
    assert_int_equal(used.at[0].end, CHAIN_HEAD_BYTES + 2 * BLOCK_BYTES);
    assert_int_equal(used.at[1].begin, CHAIN_HEAD_BYTES + 20 * BLOCK_BYTES);
    assert_int_equal(pool->ops->changed(pool, base.id, volume.id, &changed), -ENOENT);
}

static void test_a_reader_gets_errors_only_once_its_own_snapshot_is_deleted(void **state)
{
    struct fixture *f = *state;
    _Alignas(4096) uint8_t data[4096];
    take(f, 1);
    scribble(f);
    take(f, 2);
    CLEANUP(volume_close) struct volume volume = open_snapshot(f, 2);
    assert_int_equal(file_read_at(volume.fd, data, sizeof(data), CHAIN_HEAD_BYTES) | nfs_rig_delete(&f->rig, 1), 0);
    assert_content(volume.fd, CHAIN_HEAD_BYTES, &f->snapshots[2]);
    assert_int_equal(nfs_rig_delete(&f->rig, 2), 0);
    assert_int_equal(file_read_at(volume.fd, data, sizeof(data), CHAIN_HEAD_BYTES), -EIO);
}

static void test_a_grown_disk_merges_into_its_smaller_base(void **state)
{
    struct fixture *f = *state;
    _Alignas(4096) uint8_t data[4096];
    scribble(f);
    take(f, 1);
    assert_int_equal(put(f, 70 * BLOCKS, 7), -EIO);
    f->rig.disk.size_bytes *= 80;
    assert_int_equal(f->rig.store.ops->grow(&f->rig.store, &f->rig.disk, NULL), 0);
    assert_int_equal(put(f, 70 * BLOCKS, 7), 0);
    take(f, 2);
    assert_int_equal(nfs_rig_delete(&f->rig, 1) | nfs_rig_delete(&f->rig, 2), 0);
    assert_int_equal(file_read_at(f->rig.fd, data, sizeof(data), CHAIN_HEAD_BYTES + BLOCK_BYTES * 70 * BLOCKS), 0);
    assert_int_equal(data[0], 7);
    assert_int_equal(assert_disk(f, false), 1);
}

static void test_a_rollback_keeps_the_old_files_until_their_last_snapshot_goes(void **state)
{
    struct fixture *f = *state;
    const struct store *store = &f->rig.store;
    const struct nfs_chain former = nfs_rig_chain(&f->rig);
    for (unsigned number = 1; number <= 2; number++) {
        scribble(f);
        take(f, number);
    }
    nfs_rig_close(&f->rig);
    assert_int_equal(store->ops->remove(store, &f->rig.disk, NULL), 0);
    f->rig.disk.uid = (char *)"00000000000000d2";
    f->rig.disk.made_from = (char *)NFS_RIG_POOL "-1";
    f->rig.shared_disk.generation = 9;
    assert_int_equal(store->ops->create(store, &f->rig.disk, NULL), 0);
    nfs_rig_open(&f->rig);
    f->disk = f->snapshots[1];
    assert_int_equal(nfs_rig_delete(&f->rig, 1), 0);
    assert_snapshot(f, 2);
    assert_int_equal(nfs_rig_delete(&f->rig, 2), 0);
    assert_int_equal(access(nfs_chain_path(&former).text, F_OK), -1);
    assert_int_equal(assert_disk(f, false), 1);
    f->rig.shared_disk.generation = 8;
    assert_int_equal(store->ops->create(store, &f->rig.disk, NULL), DROVER_EINUSE);
}

/* The second server stands for a migration's source. */
static void test_a_migrations_target_keeps_nothing_that_it_has_read_early(void **state)
{
    struct fixture *f = *state;
    const struct nfs_chain chain = nfs_rig_chain(&f->rig);
    const struct storage_name flag = name_format(CHAIN_ARRIVING, chain.disk);
    nfs_rig_close(&f->rig);
    assert_int_equal(file_replace(flag.text, "", 0, 0600, FILE_UNTIL_REBOOT), 0);
    nfs_rig_open(&f->rig);
    int target = f->rig.fd, source = f->rig.fd = nfs_chain_open(&chain, f->rig.disk.size_bytes, -1, NULL);
    for (unsigned i = 0; i < 2; i++) {
        scribble(f);
        assert_content(target, CHAIN_HEAD_BYTES, &f->disk);
    }
    f->rig.fd = target;
    scribble(f);
    assert_int_equal(close(source) | unlink(flag.text), 0);
    nfs_rig_close(&f->rig);
    nfs_rig_open(&f->rig);
    (void)assert_disk(f, false);
}

static void test_a_header_does_not_choose_the_backing_file(void **state)
{
    struct fixture *f = *state;
    const struct storage_name top =
        nfs_pool_path(NFS_RIG_POOL, "disks/" NFS_RIG_DISK "/00000001-after-snap-" NFS_RIG_POOL "-1.qcow2");
    struct stat status;
    scribble(f);
    take(f, 1);
    assert_int_equal(run((const char *[]){"qemu-img", "rebase", "-u", "-F", "raw", "-b", "other.raw", top.text, NULL}),
                     0);
    assert_content(f->rig.fd, CHAIN_HEAD_BYTES, &f->disk);
    assert_int_equal(stat(name_format("/proc/%d", nfs_rig_daemon()).text, &status), 0);
    assert_int_equal(status.st_uid, nfs_owner(1));
}

static void test_the_fence_test_fails_where_open_files_stay_writable(void **state)
{
    const struct store *store = &((struct fixture *)*state)->rig.store;
    assert_int_equal(store->ops->test_fence(store, NULL), STORE_ENOFENCE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_files_that_contradict_the_state_are_refused),
        TEST(test_a_merge_allocates_no_discarded_space),
        TEST(test_merges_keep_the_disk_and_the_other_snapshots),
        TEST(test_a_crash_during_a_merge_loses_nothing),
        TEST(test_a_merged_layer_may_still_be_there),
        TEST(test_writes_outlast_a_dead_daemon_and_a_full_server),
        TEST(test_changes_include_discards_and_survive_a_merge),
        TEST(test_a_reader_gets_errors_only_once_its_own_snapshot_is_deleted),
        TEST(test_a_grown_disk_merges_into_its_smaller_base),
        TEST(test_a_rollback_keeps_the_old_files_until_their_last_snapshot_goes),
        TEST(test_a_migrations_target_keeps_nothing_that_it_has_read_early),
        TEST(test_a_header_does_not_choose_the_backing_file),
        TEST(test_the_fence_test_fails_where_open_files_stay_writable),
    };
    unit_end_at_failure();
    return nfs_rig_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : NFS_RIG_SKIP;
}
