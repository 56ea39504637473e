/* SPDX-License-Identifier: Apache-2.0 */
/* A guest with 512-byte sectors on a loop device with 4096-byte sectors, which rejects every unaligned request. */
#include "tests/unit/support/unit.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/replica/lost_sector.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/virtio_block.h"

#define SECTOR     512u
#define UNIT       4096u
#define SIZE       (1u << 20) /* of the part that the tests use */
#define AT_ONCE    20u
#define LOOP_TRIES 100u

/* Returns a descriptor that keeps the device, and replaces the fixture's path. */
static int loop_attach(struct block_driver *f)
{
    const struct loop_config config = {.fd = (uint32_t)f->fd, .block_size = UNIT, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
    CLEANUP(cleanup_fd) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    char path[sizeof(f->path)];

    if (control < 0) {
        print_message("loop devices need root\n");
        skip();
    }
    for (unsigned i = 0; i < LOOP_TRIES; i++) {
        (void)snprintf(path, sizeof(path), "/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
        CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CLOEXEC);
        if (ioctl(fd, LOOP_CONFIGURE, &config) == 0) {
            assert_int_equal(unlink(f->path), 0);
            assert_int_equal(symlink(path, f->path), 0);
            return take_fd(&fd);
        }
    }
    fail_msg("no loop device is free");
    return -1;
}

static void coarse_add(struct block_driver *f)
{
    CLEANUP(cleanup_fd) int loop = loop_attach(f);

    block_driver_add_config(f, (struct virtio_block_config){.disk.sector = SECTOR}, 1, BLOCK_DRIVER_F_FLUSH);
}

/* As a hot-plugged disk, which uses threads. */
static void replicated_add(struct block_driver *f)
{
    struct block_disk disk;

    assert_int_equal(block_disk_open(&disk, f->path, false, true, NULL), 0);
    disk.ruled = true;
    block_driver_add_config(f, (struct virtio_block_config){.disk.sector = SECTOR, .opened = &disk, .discards = true},
                            1, BLOCK_DRIVER_F_FLUSH);
}

/* Queues a request without a notification. The data of a write is at `gpa`. */
static void request_queue(struct block_driver *f, unsigned slot, uint32_t type, uint32_t offset, uint32_t size,
                          uint64_t gpa)
{
    uint64_t header_gpa = BLOCK_DRIVER_HEADER_GPA + 64u * slot;
    const uint32_t header[] = {type, 0, offset / SECTOR, 0, offset / SECTOR, 0, size / SECTOR, 0};
    struct driver_buffer buffers[] = {{header_gpa, 16}, {gpa, size}, {BLOCK_DRIVER_STATUS_GPA + slot, 1}};

    if (type != BLOCK_DRIVER_OUT) {
        buffers[1] = (struct driver_buffer){header_gpa + 16, 16};
    }
    driver_memory_write(&f->driver, header_gpa, header, sizeof(header));
    driver_add(&f->driver, 0, buffers, 2, 1);
}

static void requests_finish(struct block_driver *f, unsigned count)
{
    uint8_t statuses[AT_ONCE], good[AT_ONCE] = {BLOCK_DRIVER_OK};
    uint16_t head;
    uint32_t written;

    driver_kick(&f->driver, 0);
    for (unsigned i = 0; i < count; i++) {
        assert_true(driver_wait(&f->driver, 0, &head, &written));
    }
    driver_memory_read(&f->driver, BLOCK_DRIVER_STATUS_GPA, statuses, count);
    assert_memory_equal(statuses, good, count);
}

/* Each round has adjacent or nearby writes in flight together, of which one may exceed a bounce buffer. */
static void assert_neighbours_survive(struct block_driver *f)
{
    static uint8_t expected[SIZE], found[SIZE];
    uint64_t seed = 0x5eed;

    assert_int_equal(driver_read(&f->driver, f->driver.config + 20, 4), SECTOR);
    memset(expected, 0, SIZE);
    for (unsigned round = 0; round < 40; round++) {
        uint32_t first = (uint32_t)(block_driver_random(&seed) % 16) * SECTOR, at = first;

        for (unsigned slot = 0; slot < AT_ONCE; slot++) {
            uint32_t most = slot == round ? 1200 : round % 2 == 0 ? 3 : 24;
            uint32_t size = (uint32_t)(block_driver_random(&seed) % most + 1) * SECTOR;
            bool zeroes = block_driver_random(&seed) % 4 == 0;

            block_driver_pattern_fill(expected + at, size, round * AT_ONCE + slot);
            driver_memory_write(&f->driver, BLOCK_DRIVER_PAYLOAD_GPA + at, expected + at, size);
            memset(expected + at, 0, zeroes ? size : 0);
            request_queue(f, slot, zeroes ? BLOCK_DRIVER_ZEROES : BLOCK_DRIVER_OUT, at, size,
                          BLOCK_DRIVER_PAYLOAD_GPA + at);
            at += size + (uint32_t)(block_driver_random(&seed) % 2) * SECTOR;
        }
        requests_finish(f, AT_ONCE);
        block_driver_assert_disk(f, 0, expected, SIZE);
        block_driver_request_run(f, BLOCK_DRIVER_IN, first / SECTOR, BLOCK_DRIVER_PAYLOAD_GPA, at, BLOCK_DRIVER_OK);
        driver_memory_read(&f->driver, BLOCK_DRIVER_PAYLOAD_GPA, found, at);
        assert_memory_equal(found, expected + first, at);
    }
}

static void test_writes_to_one_unit_keep_each_other(void **state)
{
    coarse_add(*state);
    assert_neighbours_survive(*state);
}

static void test_writes_to_one_unit_keep_each_other_without_a_ring(void **state)
{
    CLEANUP(cleanup_fd) int loop = loop_attach(*state);

    replicated_add(*state);
    assert_neighbours_survive(*state);
}

static void test_partial_write_does_not_undo_a_whole_write(void **state)
{
    struct block_driver *f = *state;
    uint8_t data[UNIT];

    coarse_add(f);
    for (unsigned partial_slot = 0; partial_slot < 2; partial_slot++) {
        block_driver_pattern_fill(data, UNIT, partial_slot);
        driver_memory_write(&f->driver, BLOCK_DRIVER_PAYLOAD_GPA, data, UNIT);
        for (unsigned slot = 0; slot < 2; slot++) {
            request_queue(f, slot, BLOCK_DRIVER_OUT, 0, slot == partial_slot ? SECTOR : UNIT, BLOCK_DRIVER_PAYLOAD_GPA);
        }
        requests_finish(f, 2);
        block_driver_assert_disk(f, 0, data, UNIT);
    }
}

static void test_discard_spares_partial_units(void **state)
{
    struct block_driver *f = *state;
    uint8_t data[4 * UNIT];

    coarse_add(f);
    block_driver_write_and_read(f, BLOCK_DRIVER_PAYLOAD_GPA, sizeof(data), 0);
    request_queue(f, 0, BLOCK_DRIVER_DISCARD, SECTOR, 2 * UNIT, 0);
    request_queue(f, 1, BLOCK_DRIVER_DISCARD, 3 * UNIT + SECTOR, SECTOR, 0);
    requests_finish(f, 2);
    block_driver_pattern_fill(data, sizeof(data), 0);
    memset(data + UNIT, 0, UNIT);
    block_driver_assert_disk(f, 0, data, sizeof(data));
}

/* The file takes single sectors, but a peer may not. The agent compares this count with the kernel's. */
static void test_replicated_disk_gets_whole_blocks_and_tracks_them(void **state)
{
    struct block_driver *f = *state;
    Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
    Drover__DiskChanges *reply = NULL;

    replicated_add(f);
    order.path = f->path;
    order.restart = true;
    assert_int_equal(block_changes_order(f->vm, &order, &reply, NULL), 0);
    free(reply);
    block_driver_write_and_read(f, BLOCK_DRIVER_PAYLOAD_GPA, 2 * SECTOR, 127);
    order.restart = false;
    assert_int_equal(block_changes_order(f->vm, &order, &reply, NULL), 0);
    assert_int_equal(reply->written_bytes, 2 * UNIT);
    assert_int_equal(reply->marked_count, 2);
    free(reply);
}

static void test_failed_read_of_an_edge_writes_nothing_and_frees_the_unit(void **state)
{
    struct block_driver *f = *state;

    replicated_add(f);
    assert_int_equal(ftruncate(f->fd, 0), 0);
    block_driver_request_run(f, BLOCK_DRIVER_OUT, 1, BLOCK_DRIVER_PAYLOAD_GPA, SECTOR, BLOCK_DRIVER_IOERR);
    assert_int_equal(lseek(f->fd, 0, SEEK_END), 0);
    block_driver_write_and_read(f, BLOCK_DRIVER_PAYLOAD_GPA, UNIT, 0);
}

static void test_read_is_right_if_only_its_first_piece_is_misaligned(void **state)
{
    static uint8_t data[BLOCK_BOUNCE_SIZE + UNIT];
    struct block_driver *f = *state;
    const struct driver_buffer buffers[] = {{BLOCK_DRIVER_HEADER_GPA, 16},
                                            {BLOCK_DRIVER_PAYLOAD_GPA + UNIT + 1, BLOCK_BOUNCE_SIZE},
                                            {BLOCK_DRIVER_PAYLOAD_GPA, UNIT},
                                            {BLOCK_DRIVER_STATUS_GPA, 1}};
    uint8_t found[UNIT];

    block_driver_pattern_fill(data, sizeof(data), 1);
    assert_int_equal(pwrite(f->fd, data, sizeof(data), 0), sizeof(data));
    block_driver_add(f, false, true);
    block_driver_header_write(f, BLOCK_DRIVER_IN, 0);
    driver_add(&f->driver, 0, buffers, 1, 3);
    requests_finish(f, 1);
    driver_memory_read(&f->driver, BLOCK_DRIVER_PAYLOAD_GPA, found, UNIT);
    assert_memory_equal(found, data + BLOCK_BOUNCE_SIZE, UNIT);
}

static void test_lost_sector_fails_its_reads_until_it_is_overwritten(void **state)
{
    struct block_driver *f = *state;
    const uint64_t gpa = BLOCK_DRIVER_PAYLOAD_GPA, lost = BLOCK_BOUNCE_SIZE / SECTOR + 3;
    uint8_t marker[SECTOR];

    lost_sector_mark(marker, lost * SECTOR);
    assert_int_equal(pwrite(f->fd, marker, SECTOR, (off_t)(lost * SECTOR)), SECTOR);
    assert_int_equal(pwrite(f->fd, marker, SECTOR, 0), SECTOR); /* elsewhere it is ordinary data */
    CLEANUP(cleanup_fd) int loop = loop_attach(f);
    replicated_add(f);
    block_driver_write_and_read(f, gpa, SECTOR, lost - 1);
    block_driver_write_and_read(f, gpa, SECTOR, lost + 1);
    block_driver_request_run(f, BLOCK_DRIVER_IN, lost, gpa, SECTOR, BLOCK_DRIVER_IOERR);
    block_driver_request_run(f, BLOCK_DRIVER_IN, 0, gpa, 2 * BLOCK_BOUNCE_SIZE, BLOCK_DRIVER_IOERR);
    block_driver_request_run(f, BLOCK_DRIVER_IN, 1, gpa, 2 * BLOCK_BOUNCE_SIZE, BLOCK_DRIVER_IOERR);
    block_driver_write_and_read(f, gpa, SECTOR, lost);
    block_driver_request_run(f, BLOCK_DRIVER_IN, 0, gpa, 2 * BLOCK_BOUNCE_SIZE, BLOCK_DRIVER_OK);
}

#define BLOCK_TEST(name) cmocka_unit_test_setup_teardown(name, block_driver_setup, block_driver_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BLOCK_TEST(test_writes_to_one_unit_keep_each_other),
        BLOCK_TEST(test_writes_to_one_unit_keep_each_other_without_a_ring),
        BLOCK_TEST(test_partial_write_does_not_undo_a_whole_write),
        BLOCK_TEST(test_discard_spares_partial_units),
        BLOCK_TEST(test_replicated_disk_gets_whole_blocks_and_tracks_them),
        BLOCK_TEST(test_failed_read_of_an_edge_writes_nothing_and_frees_the_unit),
        BLOCK_TEST(test_read_is_right_if_only_its_first_piece_is_misaligned),
        BLOCK_TEST(test_lost_sector_fails_its_reads_until_it_is_overwritten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
