/* SPDX-License-Identifier: Apache-2.0 */
/* Chains, merges and crashes. A model has one byte for each block of the disk, which is filled with that byte. */
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/process.h"
#include "storage/nfs/nfs_orphans.h"
#include "storage/nfs/nfs_room.h"
#include "storage/volume.h"
#include "tests/unit/storage/bad_file.h"
#include "tests/unit/storage/nfs_rig.h"
#include "tests/unit/support/unit.h"

#define BLOCK_BYTES UINT64_C(32768) /* half a cluster */
#define BLOCKS      512u
#define CRASHES     20u
#define DIRECTORY   CHAIN_RUN "/" NFS_RIG_POOL "/drover-" NFS_RIG_POOL "/disks/" NFS_RIG_DISK
#define BASE        DIRECTORY "/00000000-base.qcow2"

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
    assert_int_equal(unlink(DIRECTORY "/00000001-after-snap-" NFS_RIG_POOL "-1.qcow2"), 0);
    assert_int_equal(nfs_chain_size(&chain, &bytes), 0);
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
    assert_int_equal(stat(BASE, &base), 0);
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

/* Kills the server during a merge under writes, when `await` returns. Returns its result. */
static bool crash(struct fixture *f, unsigned doomed, bool (*await)(pid_t server, unsigned point), unsigned point)
{
    pthread_t writer, merger;
    take(f, 1);
    scribble(f);
    take(f, 2);
    scribble(f);
    f->doomed = doomed;
    pid_t server = nfs_rig_server();
    assert_int_equal(ptrace(PTRACE_SEIZE, server, 0L, (long)PTRACE_O_TRACESYSGOOD), 0);
    assert_int_equal(ptrace(PTRACE_INTERRUPT, server, 0L, 0L), 0);
    assert_int_equal(waitpid(server, NULL, 0), server);
    assert_int_equal(pthread_create(&writer, NULL, write_on, f) | pthread_create(&merger, NULL, delete_doomed, f), 0);
    bool result = await(server, point);
    assert_int_equal(kill(server, SIGKILL), 0);
    assert_int_equal(pthread_join(writer, NULL) | pthread_join(merger, NULL), 0);
    nfs_rig_close(&f->rig);
    f->rig.shared_disk.generation++;
    assert_int_equal(f->rig.store.ops->fence(&f->rig.store, &f->rig.disk, NULL), 0);
    nfs_rig_open(&f->rig);
    assert_int_equal(put(f, f->pending_block, 1), 0); /* its last write was not acknowledged */
    (void)assert_disk(f, true);
    assert_int_equal(nfs_rig_delete(&f->rig, doomed), 0);
    assert_snapshot(f, 3 - doomed);
    assert_int_equal(nfs_rig_delete(&f->rig, 3 - doomed), 0);
    return result;
}

static bool await_time(pid_t server, unsigned point)
{
    return ptrace(PTRACE_DETACH, server, 0L, 0L) == 0 && usleep(point * 15000) == 0;
}

/* Odd rounds merge the layer that is being written. */
static void test_a_crash_during_a_merge_loses_nothing(void **state)
{
    for (unsigned round = 0; round < CRASHES; round++) {
        assert_true(crash(*state, 1 + round % 2, await_time, round));
    }
    assert_int_equal(assert_disk(*state, true), 1);
}

/* A step is a call that flushes, connects to or ends a daemon, or changes a file. False: the layer is gone by then. */
static bool await_step(pid_t server, unsigned point)
{
    for (bool unlinked = false;;) {
        struct __ptrace_syscall_info call = {0};
        assert_int_equal(ptrace(PTRACE_SYSCALL, server, 0L, 0L), 0);
        assert_int_equal(waitpid(server, NULL, 0), server);
        assert_true(ptrace(PTRACE_GET_SYSCALL_INFO, server, sizeof(call), &call) > 0);
        uint64_t number = call.op == PTRACE_SYSCALL_INFO_ENTRY ? call.entry.nr : UINT64_MAX;
        bool is_step = number == SYS_connect || number == SYS_kill || number == SYS_pwrite64 || number == SYS_fsync ||
                       number == SYS_fdatasync || number == SYS_unlinkat;
        if (is_step && (unlinked || point-- == 0)) {
            return !unlinked;
        }
        unlinked |= number == SYS_unlinkat;
    }
}

static void test_a_crash_at_each_step_of_a_merge_loses_nothing(void **state)
{
    for (unsigned doomed = 1; doomed <= 2; doomed++) {
        unsigned step = 0;
        while (crash(*state, doomed, await_step, step)) {
            step++;
        }
        assert_in_range(step, 7, 20);
    }
    assert_int_equal(assert_disk(*state, true), 1);
}

static void *rewrite_all(void *owner)
{
    struct fixture *f = owner;
    static _Alignas(4096) uint8_t data[BLOCKS * BLOCK_BYTES];
    for (uint8_t value = 1; !f->stop; value++) {
        memset(f->disk.blocks, value, BLOCKS);
        assert_int_equal(file_write_at(f->rig.fd, memset(data, value, sizeof(data)), sizeof(data), CHAIN_HEAD_BYTES),
                         0);
        f->writes++;
    }
    return NULL;
}

static void test_a_merge_ends_under_ceaseless_writes(void **state)
{
    struct fixture *f = *state;
    pthread_t writer;
    take(f, 1);
    assert_int_equal(pthread_create(&writer, NULL, rewrite_all, f), 0);
    assert_soon(f->writes > 0, (void)usleep(1000));
    assert_int_equal(nfs_rig_delete(&f->rig, 1), 0);
    f->stop = true;
    assert_int_equal(pthread_join(writer, NULL), 0);
    assert_int_equal(assert_disk(f, false), 1);
}

/* The merge of a top layer copies each new write down, until its next command. */
static void test_a_halted_merge_writes_nothing_and_can_resume(void **state)
{
    struct fixture *f = *state;
    struct chain_message message = {.kind = CHAIN_MERGE, .text = "snap-" NFS_RIG_POOL "-1"};
    CLEANUP(unix_files_done) struct unix_files files = {0};
    take(f, 1);
    scribble(f);
    CLEANUP(cleanup_fd) int fd = chain_connect(NFS_RIG_DISK);
    assert_int_equal(chain_send(fd, &message, NULL), 0);
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, UNIT_WAIT_MS), 1);
    assert_int_equal(chain_receive(fd, &message, &files), 0);
    assert_int_equal(message.result, -EINPROGRESS);
    assert_int_equal(f->rig.store.ops->halt(&f->rig.store, &f->rig.disk, NULL), 0);
    assert_int_equal(run((const char *[]){"cp", BASE, "/run/base", NULL}), 0);
    scribble(f);
    (void)usleep(300000);
    assert_int_equal(assert_disk(f, true), 2);
    assert_int_equal(run((const char *[]){"cmp", BASE, "/run/base", NULL}), 0);
    assert_int_equal(nfs_rig_delete(&f->rig, 1), 0);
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
    uint64_t bytes = 0;
    assert_int_equal(f->rig.store.ops->measure(&f->rig.store, &f->rig.disk, &bytes, NULL), 0);
    assert_int_equal(bytes, f->rig.disk.size_bytes);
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
    Drover__DiskSnapshot last = nfs_rig_record(2);
    f->rig.disk.snapshots = (Drover__DiskSnapshot *[]){&last};
    f->rig.record.disks = (Drover__DiskRecord *[]){&f->rig.disk};
    f->rig.disk.n_snapshots = f->rig.record.n_disks = 1;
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

static void test_a_restored_state_may_have_snapshots_that_were_merged(void **state)
{
    struct fixture *f = *state;
    const struct storage_name gone = nfs_rig_snapshot(1);
    take(f, 1);
    scribble(f);
    take(f, 2);
    assert_int_equal(nfs_rig_delete(&f->rig, 1), 0);
    state_set(1, true, 2, true);
    assert_int_equal(assert_disk(f, false), 2);
    assert_int_equal(nfs_room_check(NFS_RIG_POOL, &gone, 1), -ENOENT);
    assert_int_equal(nfs_rig_delete(&f->rig, 1), 0);
}

static void test_orphans_are_merged_but_a_new_snapshot_is_none(void **state)
{
    struct fixture *f = *state;
    const struct nfs_chain chain = nfs_rig_chain(&f->rig);
    Drover__DiskSnapshot old = nfs_rig_record(1), new = nfs_rig_record(4);
    struct chain_layers layers;
    int rv;
    for (unsigned number = 1; number <= 4; number++) {
        take(f, number);
        scribble(f);
    }
    CLEANUP(cleanup_fd) int directory = nfs_chain_list(&chain, &layers, NULL);
    assert_true(directory >= 0);
    f->rig.disk.snapshots = (Drover__DiskSnapshot *[]){&old, &new};
    f->rig.disk.n_snapshots = 1;
    assert_int_equal(nfs_orphans_note(&f->rig.disk, &layers), 0);
    f->rig.shared_disk.generation--;
    assert_int_equal(nfs_store_merge_orphans(&f->rig.store, &f->rig.disk, NULL), -EBUSY);
    f->rig.shared_disk.generation++;
    f->rig.disk.n_snapshots = 2;
    while ((rv = nfs_store_merge_orphans(&f->rig.store, &f->rig.disk, NULL)) == -EINPROGRESS) {
    }
    assert_int_equal(rv, 0);
    assert_false(nfs_orphans_noted(NFS_RIG_DISK));
    assert_int_equal(assert_disk(f, false), 3);
    assert_snapshot(f, 1);
    assert_snapshot(f, 4);
}

/* The file ends with the only cluster of data. */
static void test_a_partly_failed_read_returns_no_zeros(void **state)
{
    struct fixture *f = *state;
    struct stat base;
    assert_int_equal(put(f, 0, 1) | put(f, 1, 2), 0);
    nfs_rig_close(&f->rig);
    assert_int_equal(stat(BASE, &base), 0);
    struct bad_file file = {.offset = (uint64_t)base.st_size - 4096, .failures = 1};
    bad_file_cover(&file, BASE);
    nfs_rig_open(&f->rig);
    assert_content(f->rig.fd, CHAIN_HEAD_BYTES, &f->disk);
    assert_int_equal(file.failures, 0);
    nfs_rig_close(&f->rig);
    bad_file_done(&file);
}

static bool may_write(int directory, uint64_t generation)
{
    (void)setfsgid(nfs_owner(generation));
    (void)setfsuid(nfs_owner(generation));
    CLEANUP(cleanup_fd) int fd = openat(directory, strrchr(BASE, '/') + 1, O_RDWR | O_CLOEXEC);
    (void)setfsuid(0);
    (void)setfsgid(0);
    return fd >= 0;
}

/* Generation 3 overtakes the fence of 2: as a whole, before its second change, and before its first. */
static void test_a_late_fence_leaves_the_holder_its_access(void **state)
{
    struct fixture *f = *state;
    const struct store *store = &f->rig.store;
    CLEANUP(cleanup_fd) int directory = open(DIRECTORY, O_RDONLY | O_CLOEXEC);
    nfs_rig_close(&f->rig);
    f->rig.shared_disk.generation = 3;
    assert_int_equal(store->ops->fence(store, &f->rig.disk, NULL), 0);
    nfs_rig_open(&f->rig);
    f->rig.shared_disk.generation = 2;
    assert_int_equal(store->ops->fence(store, &f->rig.disk, NULL), DROVER_EINUSE);
    assert_int_equal(chain_layers_set_group(directory, nfs_owner(2), "."), -EACCES);
    assert_int_equal(chown(DIRECTORY, nfs_owner(2), (gid_t)-1) | chown(BASE, nfs_owner(2), (gid_t)-1), 0);
    assert_true(may_write(directory, 3) && !may_write(directory, 1));
    take(f, 1);
    f->rig.shared_disk.problem = (char *)"it is the holder after a cluster restore";
    assert_int_equal(store->ops->fence(store, &f->rig.disk, NULL), 0);
    assert_true(may_write(directory, 2) && !may_write(directory, 3));
}

/* The pool's top directory, whose free space counts, becomes a file system of 3 MiB. */
static void test_only_the_data_of_snapshots_must_fit(void **state)
{
    struct fixture *f = *state;
    const struct storage_name twice[] = {nfs_rig_snapshot(1), nfs_rig_snapshot(1)};
    static const char *const directories[] = {"disks", "snapshots"};
    for (unsigned block = 0; block < 64; block += 2) {
        assert_int_equal(put(f, block, 1), 0);
    }
    take(f, 1);
    assert_int_equal(mount("small", nfs_pool_path(NFS_RIG_POOL, "").text, "tmpfs", 0, "size=3m"), 0);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(symlink(name_format("%s/drover-" NFS_RIG_POOL "/%s", f->rig.directory, directories[i]).text,
                                 nfs_pool_path(NFS_RIG_POOL, directories[i]).text),
                         0);
    }
    assert_int_equal(nfs_room_check(NFS_RIG_POOL, twice, 1), 0);
    assert_int_equal(nfs_room_check(NFS_RIG_POOL, twice, 2), -ENOSPC);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_files_that_contradict_the_state_are_refused),
        TEST(test_a_restored_state_may_have_snapshots_that_were_merged),
        TEST(test_orphans_are_merged_but_a_new_snapshot_is_none),
        TEST(test_a_crash_at_each_step_of_a_merge_loses_nothing),
        TEST(test_a_merge_ends_under_ceaseless_writes),
        TEST(test_a_halted_merge_writes_nothing_and_can_resume),
        TEST(test_a_partly_failed_read_returns_no_zeros),
        TEST(test_a_late_fence_leaves_the_holder_its_access),
        TEST(test_only_the_data_of_snapshots_must_fit),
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
