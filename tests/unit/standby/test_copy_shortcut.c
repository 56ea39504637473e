/* SPDX-License-Identifier: Apache-2.0 */
/* Copies between a file and a disk in an NFS pool. A loop device with an offset stands for the disk's own device. */
#include <linux/loop.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/write_through.h"
#include "standby/pool_move/copy_ranges.h"
#include "standby/pool_move/copy_shortcut.h"
#include "standby/pool_move/copy_source.h"
#include "tests/unit/storage/nfs_rig.h"
#include "tests/unit/support/unit.h"

#define CHUNK ((size_t)65536)
#define SIZE  (512 * CHUNK)

struct fixture {
    struct nfs_rig rig;
    struct copy_memory memory;
    struct copy_shortcut *shortcut;
    int file;
    pid_t victim; /* is killed after a piece; 0: none */
    _Alignas(4096) uint8_t model[SIZE], seen[SIZE];
};

static int on_progress(void *owner, uint64_t bytes, struct error *err)
{
    struct fixture *f = owner;
    pid_t victim = f->victim;
    f->victim = 0;
    return victim != 0 ? kill(victim, SIGKILL) : 0;
}

/* Every `gap`th chunk has only zeros. */
static int copy_in(struct fixture *f, unsigned gap, bool is_blank)
{
    struct copy_source source = {.fd = f->file, .size_bytes = SIZE};
    const struct copy_ranges copy = {&source, NULL, f->shortcut, f->memory.data, is_blank, on_progress, f};
    for (size_t i = 0; i < SIZE / CHUNK; i++) {
        memset(f->model + i * CHUNK, i % gap == 0 ? 0 : (int)(i * gap % 251 + 1), CHUNK);
    }
    assert_int_equal(file_write_at(f->file, f->model, SIZE, 0), 0);
    return copy_ranges_run(&copy, &(struct byte_range){0, SIZE}, 1, NULL);
}

static int copy_out(struct fixture *f, int device)
{
    struct copy_source source = {.fd = device, .size_bytes = SIZE, .shortcut = f->shortcut};
    struct write_through target;
    const struct copy_ranges copy = {&source, &target, NULL, f->memory.data, true, on_progress, f};
    write_through_init_known(&target, f->file, 0);
    assert_true(ftruncate(f->file, 0) == 0 && ftruncate(f->file, SIZE) == 0);
    return copy_ranges_run(&copy, &(struct byte_range){0, SIZE}, 1, NULL);
}

static void assert_holds(struct fixture *f, int fd)
{
    assert_int_equal(file_read_at(fd, f->seen, SIZE, 0), 0);
    assert_int_equal(memcmp(f->seen, f->model, SIZE), 0);
}

static int setup(void **state)
{
    struct fixture *f = *state = memset(aligned_alloc(4096, sizeof(*f)), 0, sizeof(*f));
    const struct loop_info64 part = {
        .lo_offset = CHAIN_HEAD_BYTES, .lo_sizelimit = SIZE, .lo_flags = LO_FLAGS_AUTOCLEAR};
    nfs_rig_init(&f->rig, SIZE);
    assert_int_equal(ioctl(f->rig.fd, LOOP_SET_STATUS64, &part), 0);
    assert_int_equal(copy_memory_init(&f->memory, COPY_RANGES_MEMORY_BYTES), 0);
    f->file = memfd_create("disk", MFD_CLOEXEC);
    f->shortcut = copy_shortcut_open(NFS_RIG_DISK, &f->memory);
    assert_non_null(f->shortcut);
    return copy_in(f, 3, true);
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    copy_shortcut_close(f->shortcut);
    copy_memory_done(&f->memory);
    cleanup_fd(&f->file);
    nfs_rig_done(&f->rig);
    free(f);
    return 0;
}

static void test_data_and_zeros_are_durable_after_each_round(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(copy_in(f, 5, false), 0);
    assert_int_equal(kill(nfs_rig_daemon(), SIGKILL), 0);
    assert_holds(f, f->rig.fd);
}

static void test_a_full_or_dead_target_fails_the_copy(void **state)
{
    struct fixture *f = *state;
    nfs_rig_fill(true);
    assert_int_equal(copy_in(f, 5, false), -EIO);
    nfs_rig_fill(false);
    f->victim = nfs_rig_daemon();
    assert_int_equal(copy_in(f, 7, false), DROVER_ECLOSED);
}

static void test_a_source_needs_its_device_only_after_the_daemon_has_ended(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(copy_out(f, -1), 0);
    assert_holds(f, f->file);
    f->victim = nfs_rig_daemon();
    assert_int_equal(copy_out(f, f->rig.fd), 0);
    assert_holds(f, f->file);
}

/* Its death would reset the guest. */
static void test_the_daemon_survives_copies_that_are_killed(void **state)
{
    struct fixture *f = *state;
    pid_t daemon = nfs_rig_daemon();
    copy_shortcut_close(TAKE(f->shortcut));
    for (unsigned i = 0; i < 20; i++) {
        int status = 0;
        pid_t copy = fork();
        if (copy == 0) {
            f->shortcut = copy_shortcut_open(NFS_RIG_DISK, &f->memory);
            f->victim = getpid();
            _exit(copy_out(f, -1));
        }
        assert_int_equal(waitpid(copy, &status, 0), copy);
        assert_int_equal(status, SIGKILL);
    }
    assert_holds(f, f->rig.fd);
    assert_int_equal(nfs_rig_daemon(), daemon);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_data_and_zeros_are_durable_after_each_round),
        TEST(test_a_full_or_dead_target_fails_the_copy),
        TEST(test_a_source_needs_its_device_only_after_the_daemon_has_ended),
        TEST(test_the_daemon_survives_copies_that_are_killed),
    };
    unit_end_at_failure();
    return nfs_rig_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : NFS_RIG_SKIP;
}
