/* SPDX-License-Identifier: Apache-2.0 */
/* A guest on a disk in an NFS pool. A loop device with an offset stands for its device-mapper device. */
#include <fcntl.h>
#include <linux/loop.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "tests/unit/storage/nfs_rig.h"
#include "tests/unit/support/unit.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/virtio_block.h"

#define SECTOR  512u
#define PAYLOAD BLOCK_DRIVER_PAYLOAD_GPA

struct fixture {
    struct nfs_rig rig;
    struct block_driver guest;
    struct device *device;
    atomic_int result; /* of a thread; 1: it runs */
    unsigned writes;
    _Alignas(4096) uint8_t model[BLOCK_DRIVER_DISK_BYTES], seen[BLOCK_DRIVER_DISK_BYTES];
};

static bool is_apart(void *device)
{
    return ((struct device *)device)->ops->io_apart(device);
}

static bool is_drained(void *device)
{
    return virtio_io_drained(device);
}

static bool is_clean(void *device)
{
    return block_cache_bytes(device) == 0;
}

static int setup(void **state)
{
    struct fixture *f = *state = memset(aligned_alloc(4096, sizeof(*f)), 0, sizeof(*f));
    nfs_rig_init(&f->rig, BLOCK_DRIVER_DISK_BYTES);
    f->guest = (struct block_driver){.vm = fake_vm_create(DRIVER_MEMORY_BYTES), .path = "/run/drover-" NFS_RIG_DISK};
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    fake_vm_free(f->guest.vm);
    nfs_rig_done(&f->rig);
    (void)unlink(f->guest.path);
    free(f);
    return 0;
}

static struct fixture *start(void **state, uint64_t features)
{
    struct fixture *f = *state;
    const struct loop_info64 part = {
        .lo_offset = CHAIN_HEAD_BYTES, .lo_sizelimit = sizeof(f->model), .lo_flags = LO_FLAGS_AUTOCLEAR};
    struct block_disk disk;
    assert_int_equal(ioctl(f->rig.fd, LOOP_SET_STATUS64, &part), 0);
    assert_int_equal(symlink(name_format("/proc/self/fd/%d", f->rig.fd).text, f->guest.path), 0);
    assert_int_equal(block_disk_open(&disk, f->guest.path, false, true, NULL), 0);
    disk.ruled = true;
    assert_int_equal(block_disk_connect(&disk, NULL), 0);
    block_driver_add_config(
        &f->guest, (struct virtio_block_config){.disk.sector = SECTOR, .opened = &disk, .discards = true}, 1, features);
    f->device = f->guest.vm->devices;
    assert_true(nfs_rig_chain(&f->rig).owner == 0 || fake_vm_run(f->guest.vm, is_apart, f->device));
    return f;
}

static void write_begin(struct fixture *f)
{
    size_t sector = (size_t)++f->writes * 131 % 8000, size = (size_t)(1 + f->writes % 19) * SECTOR;
    block_driver_pattern_fill(f->model + sector * SECTOR, size, f->writes);
    driver_memory_write(&f->guest.driver, PAYLOAD, f->model + sector * SECTOR, size);
    block_driver_request_add(&f->guest, BLOCK_DRIVER_OUT, sector, PAYLOAD, (uint32_t)size);
    driver_kick(&f->guest.driver, 0);
}

static void request_end(struct fixture *f)
{
    uint16_t head;
    uint32_t written;
    assert_true(driver_wait(&f->guest.driver, 0, &head, &written));
    assert_int_equal(block_driver_status(&f->guest), BLOCK_DRIVER_OK);
}

static void write_next(struct fixture *f)
{
    write_begin(f);
    request_end(f);
}

static void assert_intact(struct fixture *f)
{
    assert_int_equal(pread(f->rig.fd, f->seen, sizeof(f->seen), 0), sizeof(f->seen));
    assert_int_equal(memcmp(f->seen, f->model, sizeof(f->seen)), 0);
    block_driver_request_run(&f->guest, BLOCK_DRIVER_IN, 0, PAYLOAD, 1u << 20, BLOCK_DRIVER_OK);
    driver_memory_read(&f->guest.driver, PAYLOAD, f->seen, 1u << 20);
    assert_int_equal(memcmp(f->seen, f->model, 1u << 20), 0);
    assert_int_equal(f->guest.vm->reset_count, 0);
}

static void assert_durable(struct fixture *f)
{
    assert_int_equal(kill(nfs_rig_daemon(), SIGKILL), 0);
    assert_intact(f);
}

static void test_the_device_shows_unflushed_writes_and_a_flush_keeps_them(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    write_next(f);
    assert_intact(f);
    assert_false(is_clean(f->device));
    block_driver_request_run(&f->guest, BLOCK_DRIVER_FLUSH, 0, 0, 0, BLOCK_DRIVER_OK);
    assert_durable(f);
}

static void test_zeros_and_discards_hide_the_data(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH | BLOCK_FEATURE_DISCARD | BLOCK_FEATURE_WRITE_ZEROES);
    const uint64_t ranges[][2] = {{132, 1}, {256, 128}};
    for (unsigned i = 0; i < 2; i++) {
        write_next(f);
        driver_memory_write(&f->guest.driver, PAYLOAD, ranges[i], sizeof(ranges[i]));
        block_driver_request_run(&f->guest, i == 0 ? BLOCK_DRIVER_ZEROES : BLOCK_DRIVER_DISCARD, 0, PAYLOAD,
                                 sizeof(ranges[i]), BLOCK_DRIVER_OK);
        memset(f->model + ranges[i][0] * SECTOR, 0, ranges[i][1] * SECTOR);
    }
    assert_intact(f);
}

static void test_a_guest_without_flushes_writes_through(void **state)
{
    struct fixture *f = start(state, 0);
    write_next(f);
    assert_durable(f);
}

static void test_lost_writes_reset_the_guest(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    write_next(f);
    assert_int_equal(kill(nfs_rig_daemon(), SIGKILL), 0);
    assert_soon(f->guest.vm->reset_count == 1, fake_vm_run_ms(f->guest.vm, 5));
}

static void test_a_dead_server_ends_the_vm(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    assert_int_equal(kill(nfs_rig_server(), SIGKILL), 0);
    assert_soon(f->guest.vm->end_count == 1, fake_vm_run_ms(f->guest.vm, 5));
}

static void test_a_freeze_with_a_hung_server_is_harmless_and_drains_later(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    write_next(f);
    pid_t daemon = nfs_rig_daemon();
    assert_int_equal(kill(daemon, SIGSTOP), 0);
    f->guest.vm->config.ha = true;
    f->device->ops->io_stop(f->device);
    fake_vm_run_ms(f->guest.vm, 500);
    assert_true(!is_drained(f->device) && is_apart(f->device));
    assert_int_equal(kill(daemon, SIGCONT), 0);
    assert_true(fake_vm_run(f->guest.vm, is_drained, f->device));
    f->guest.vm->lease_deadline_ns = UINT64_MAX;
    f->device->ops->io_start(f->device);
    assert_durable(f);
}

static void test_a_bypass_and_missing_memory_close_the_shortcut(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    guest_ram_filling_set(f->guest.vm->ram, true);
    write_next(f);
    assert_false(guest_ram_is_shared(f->guest.vm->ram));
    guest_ram_filling_set(f->guest.vm->ram, false);
    write_next(f);
    assert_false(is_clean(f->device));
    block_cache_bypass(f->device, true);
    assert_true(fake_vm_run(f->guest.vm, is_clean, f->device));
    write_next(f);
    assert_true(is_clean(f->device));
    assert_durable(f);
}

static void *take_and_merge(void *owner)
{
    struct fixture *f = owner;
    int rv = 0;
    for (unsigned i = 0; rv == 0 && i < 16; i++) {
        rv = (i % 4 < 2 ? nfs_rig_take : nfs_rig_delete)(&f->rig, 1 + i % 2);
        (void)usleep(50000);
    }
    f->result = rv;
    return NULL;
}

static void test_the_chain_changes_under_a_writing_guest(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    pthread_t thread;
    f->result = 1;
    assert_int_equal(pthread_create(&thread, NULL, take_and_merge, f), 0);
    while (f->result == 1) {
        write_next(f);
        fake_vm_run_ms(f->guest.vm, 5); /* so that later writes do not cover a lost one */
    }
    assert_int_equal(pthread_join(thread, NULL) | f->result, 0);
    assert_soon(!is_clean(f->device), write_next(f));
    assert_intact(f);
}

static void test_writes_and_flushes_wait_for_free_space(void **state)
{
    struct fixture *f = start(state, BLOCK_FEATURE_FLUSH);
    for (unsigned i = 0; i < 2; i++) {
        write_next(f);
        nfs_rig_fill(true);
        if (i == 0) {
            write_begin(f);
        } else {
            block_driver_request_add(&f->guest, BLOCK_DRIVER_FLUSH, 0, 0, 0);
            driver_kick(&f->guest.driver, 0);
        }
        fake_vm_run_ms(f->guest.vm, 300);
        assert_true(block_driver_status(&f->guest) > BLOCK_DRIVER_UNSUPP);
        nfs_rig_fill(false);
        request_end(f);
    }
    assert_durable(f);
}

static void test_without_a_fence_pending_requests_are_not_harmless(void **state)
{
    struct fixture *f = *state;
    nfs_rig_close(&f->rig);
    f->rig.shared_pool.fencing = DROVER__POOL_FENCING__POOL_FENCING_FAILS;
    nfs_rig_open(&f->rig);
    write_next(start(state, BLOCK_FEATURE_FLUSH));
    assert_durable(f);
    assert_false(is_apart(f->device));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_device_shows_unflushed_writes_and_a_flush_keeps_them),
        TEST(test_zeros_and_discards_hide_the_data),
        TEST(test_a_guest_without_flushes_writes_through),
        TEST(test_lost_writes_reset_the_guest),
        TEST(test_a_dead_server_ends_the_vm),
        TEST(test_a_freeze_with_a_hung_server_is_harmless_and_drains_later),
        TEST(test_a_bypass_and_missing_memory_close_the_shortcut),
        TEST(test_the_chain_changes_under_a_writing_guest),
        TEST(test_writes_and_flushes_wait_for_free_space),
        TEST(test_without_a_fence_pending_requests_are_not_harmless),
    };
    unit_end_at_failure();
    return nfs_rig_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : NFS_RIG_SKIP;
}
