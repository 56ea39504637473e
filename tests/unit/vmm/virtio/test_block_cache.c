/* SPDX-License-Identifier: Apache-2.0 */
/* The write cache with the real engines, on a file that counts as a replicated disk. test_block_cache_model.c covers the orderings. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/replica/lost_sector.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/virtio_block.h"

#define SECTOR    512u
#define PAYLOAD   BLOCK_DRIVER_PAYLOAD_GPA
#define WRITEBACK 32u /* in the configuration */

int __real_block_disk_open(struct block_disk *disk, const char *path, bool read_only, bool direct, struct error *err);
int __wrap_block_disk_open(struct block_disk *disk, const char *path, bool read_only, bool direct, struct error *err);

int __wrap_block_disk_open(struct block_disk *disk, const char *path, bool read_only, bool direct, struct error *err)
{
    int result = __real_block_disk_open(disk, path, read_only, direct, err);
    disk->ruled = direct;
    return result;
}

static uint8_t expected[BLOCK_DRIVER_DISK_BYTES];
static const uint8_t zeros[8 * SECTOR];

static struct virtio_block *disk_add(struct block_driver *f, struct block_disk *opened)
{
    const struct virtio_block_config config = {.disk = {.direct = true, .sector = SECTOR, .cache = (char *)"writeback"},
                                               .opened = opened};
    memset(expected, 0, sizeof(expected));
    block_driver_add_config(f, config, 1, BLOCK_FEATURE_FLUSH | BLOCK_FEATURE_CONFIG_WCE);
    return virtio_block_next(f->vm->devices, NULL);
}

static void write_sectors(struct block_driver *f, size_t first, size_t count)
{
    block_driver_pattern_fill(expected + first * SECTOR, count * SECTOR, (unsigned)first);
    driver_memory_write(&f->driver, PAYLOAD, expected + first * SECTOR, count * SECTOR);
    block_driver_request_run(f, BLOCK_DRIVER_OUT, first, PAYLOAD, (uint32_t)(count * SECTOR), BLOCK_DRIVER_OK);
}

static void assert_flush_writes_all(struct block_driver *f)
{
    block_driver_request_run(f, BLOCK_DRIVER_FLUSH, 0, 0, 0, BLOCK_DRIVER_OK);
    block_driver_assert_disk(f, 0, expected, sizeof(expected));
    assert_int_equal(block_cache_bytes(f->vm->devices), 0);
}

static bool is_drained(void *owner)
{
    return virtio_io_drained(owner);
}

/* These are more runs than the cache has requests. */
static void assert_scattered_writes_wait_for_the_flush(struct block_driver *f)
{
    write_sectors(f, 1, 1000);
    block_driver_assert_disk(f, 0, zeros, sizeof(zeros));
    for (size_t i = 0; i < 300; i++) {
        write_sectors(f, 1024 + 21 * i, 1 + i % 20);
    }
    assert_flush_writes_all(f);
}

static void test_writes_wait_for_the_flush(void **state)
{
    disk_add(*state, NULL);
    assert_scattered_writes_wait_for_the_flush(*state);
}

static void test_writes_to_a_hot_plugged_disk_wait_for_the_flush(void **state)
{
    struct block_driver *f = *state;
    struct block_disk disk;
    assert_int_equal(block_disk_open(&disk, f->path, false, true, NULL), 0);
    disk_add(f, &disk);
    assert_scattered_writes_wait_for_the_flush(f);
}

static void test_a_cached_write_hides_only_its_lost_sector(void **state)
{
    struct block_driver *f = *state;
    uint8_t marker[SECTOR];
    lost_sector_mark(marker, SECTOR);
    assert_int_equal(pwrite(f->fd, marker, SECTOR, SECTOR), SECTOR);
    disk_add(f, NULL);
    write_sectors(f, 0, 1);
    block_driver_request_run(f, BLOCK_DRIVER_IN, 0, PAYLOAD, sizeof(zeros), BLOCK_DRIVER_IOERR);
    write_sectors(f, 1, 1);
    block_driver_request_run(f, BLOCK_DRIVER_IN, 0, PAYLOAD, sizeof(zeros), BLOCK_DRIVER_OK);
}

static void test_a_failed_write_back_fails_the_flush_and_is_kept(void **state)
{
    struct block_driver *f = *state;
    int fd = disk_add(f, NULL)->disk.fd;
    CLEANUP(cleanup_fd) int good = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    CLEANUP(cleanup_fd) int bad = open(f->path, O_RDONLY | O_CLOEXEC);
    char trouble[ERROR_TEXT_SIZE];
    assert_int_equal(dup2(bad, fd), fd);
    write_sectors(f, 0, 8);
    block_driver_request_run(f, BLOCK_DRIVER_FLUSH, 0, 0, 0, BLOCK_DRIVER_IOERR);
    virtio_block_trouble(f->vm->devices, trouble, sizeof(trouble));
    assert_non_null(strstr(trouble, f->path));
    assert_int_equal(dup2(good, fd), fd);
    assert_flush_writes_all(f);
    virtio_block_trouble(f->vm->devices, trouble, sizeof(trouble));
    assert_string_equal(trouble, "");
}

static void test_a_frozen_vm_keeps_its_cache_until_it_quits(void **state)
{
    struct block_driver *f = *state;
    struct device *device = &disk_add(f, NULL)->virtio.device;
    CLEANUP(buffer_done) struct buffer saved = {0};
    write_sectors(f, 0, 8);
    f->vm->config.ha = true;
    device->ops->io_stop(device);
    fake_vm_run_ms(f->vm, 100);
    assert_false(is_drained(device));
    f->vm->quit_wanted = true;
    assert_true(is_drained(device));
    assert_int_equal(device->ops->save(device, &saved), -EIO);
    f->vm->lease_deadline_ns = UINT64_MAX;
    fake_vm_run_ms(f->vm, 100);
    block_driver_assert_disk(f, 0, zeros, sizeof(zeros));
}

static void test_a_recovery_point_waits_for_the_cache_and_has_its_marks(void **state)
{
    struct block_driver *f = *state;
    struct device *device = &disk_add(f, NULL)->virtio.device;
    Drover__ControlChanges order = {.path = f->path, .label = (char *)"", .restart = true, .hold_ms = 1000};
    Drover__DiskChanges *reply = NULL;
    write_sectors(f, 120, 16);
    assert_int_equal(block_changes_order(f->vm, &order, &reply, NULL), 0);
    assert_true(reply->busy);
    free(reply);
    assert_true(fake_vm_run(f->vm, is_drained, device));
    order.restart = false;
    assert_int_equal(block_changes_order(f->vm, &order, &reply, NULL), 0);
    assert_false(reply->busy);
    assert_int_equal(reply->marked_count, 2);
    assert_int_equal(reply->written_bytes, 16 * SECTOR);
    free(reply);
}

static void test_the_guests_switch_and_a_waiting_write_migrate(void **state)
{
    struct block_driver *f = *state;
    struct device *device = &disk_add(f, NULL)->virtio.device;
    CLEANUP(buffer_done) struct buffer saved = {0};
    uint16_t head;
    uint32_t written;
    write_sectors(f, 0, 8);
    assert_int_equal(driver_read(&f->driver, f->driver.config + WRITEBACK, 1), 1);
    driver_write(&f->driver, f->driver.config + WRITEBACK, 0, 1);
    block_cache_settle(device, UINT64_MAX);
    block_driver_request_add(f, BLOCK_DRIVER_OUT, 8, PAYLOAD, sizeof(zeros));
    fake_vm_run_ms(f->vm, 20);
    device->ops->io_stop(device);
    assert_true(fake_vm_run(f->vm, is_drained, device));
    block_driver_assert_disk(f, 0, expected, sizeof(expected));
    assert_int_equal(device->ops->save(device, &saved), 0);

    device->ops->reset(device);
    block_cache_settle(device, 0);
    assert_int_equal(device->ops->load(device, device->ops->version, saved.data, saved.size, NULL), 0);
    device->ops->io_start(device);
    assert_int_equal(driver_read(&f->driver, f->driver.config + WRITEBACK, 1), 0);
    assert_true(driver_wait(&f->driver, 0, &head, &written));
    block_driver_assert_disk(f, sizeof(zeros), expected, sizeof(zeros));
}

static void test_machine_4_has_no_switch(void **state)
{
    struct block_driver *f = *state;
    f->vm->config.machine = 4;
    block_driver_add(f, false, true);
    assert_int_equal(driver_features(&f->driver) & BLOCK_FEATURE_CONFIG_WCE, 0);
    assert_int_equal(driver_read(&f->driver, f->driver.config + WRITEBACK, 1), 0);
}

static void test_only_a_replicated_disk_takes_the_option(void **state)
{
    struct block_driver *f = *state;
    const struct virtio_block_config config = {.disk = {.path = f->path, .cache = (char *)"writethrough"}};
    assert_int_equal(virtio_block_create(f->vm, &config, NULL), DROVER_EBADINPUT);
}

#define BLOCK_TEST(name) cmocka_unit_test_setup_teardown(name, block_driver_setup, block_driver_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BLOCK_TEST(test_writes_wait_for_the_flush),
        BLOCK_TEST(test_writes_to_a_hot_plugged_disk_wait_for_the_flush),
        BLOCK_TEST(test_a_cached_write_hides_only_its_lost_sector),
        BLOCK_TEST(test_a_failed_write_back_fails_the_flush_and_is_kept),
        BLOCK_TEST(test_a_frozen_vm_keeps_its_cache_until_it_quits),
        BLOCK_TEST(test_a_recovery_point_waits_for_the_cache_and_has_its_marks),
        BLOCK_TEST(test_the_guests_switch_and_a_waiting_write_migrate),
        BLOCK_TEST(test_machine_4_has_no_switch),
        BLOCK_TEST(test_only_a_replicated_disk_takes_the_option),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
