/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of a raw disk that is copied while its guest writes: by copy-before-write for a backup, and by changed-block
 * tracking for DR replication. The guest's requests may be misaligned, overlap, or end beyond the disk.
 * What must hold: every request completes, a backup reads the disk as it was or learns that it cannot, and a copy of
 * the marked chunks equals the disk.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cbw_store.h"
#include "base/check.h"
#include "base/err.h"
#include "proto/disk/disk_changes.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/device.h"
#include "vmm/virtio/block/block_cbw.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/virtio_block.h"

#define ORDERS_MAX   64u
#define SECTOR_BYTES 512u
#define DISK_BYTES   (8u * CBW_STORE_PART_BYTES + SECTOR_BYTES) /* the last part and the last chunk are short */
#define SLOTS        8u                                         /* requests in flight */
#define SLOT_BYTES   0x21000u
#define BUSY_READS   528u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct target {
    struct block_driver disk;
    unsigned in_flight;
    struct block_cbw_state *backup;
    struct cbw_store_layout layout;
    int store_fd;
    bool is_tracked;
    uint8_t at_backup[DISK_BYTES], copy[DISK_BYTES], now[DISK_BYTES];
};

static void disk_read(const struct target *target, uint8_t *image, size_t at, size_t size)
{
    CHECK(pread(target->disk.fd, image + at, size, (off_t)at) == (ssize_t)size);
}

/* Copies the chunks that the VMM reports. */
static void track(struct target *target, bool restart, uint32_t most, uint32_t hold_ms)
{
    Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
    Drover__DiskChanges *reply = NULL;
    struct error err = {0};
    order.path = target->disk.path;
    order.restart = restart;
    order.take = most;
    order.hold_ms = hold_ms;
    if (block_changes_order(target->disk.vm, &order, &reply, &err) != 0) {
        CHECK(most > DISK_CHANGES_TAKE_MAX || hold_ms > DISK_CHANGES_HOLD_MAX_MS);
        return;
    }
    if (restart) {
        target->is_tracked = true;
        disk_read(target, target->copy, 0, DISK_BYTES);
    }
    for (size_t i = 0; i < reply->n_chunks; i++) {
        size_t at = (size_t)reply->chunks[i] * DISK_CHANGES_CHUNK_BYTES;
        CHECK(at < DISK_BYTES);
        size_t left = DISK_BYTES - at;
        disk_read(target, target->copy, at, left < DISK_CHANGES_CHUNK_BYTES ? left : DISK_CHANGES_CHUNK_BYTES);
    }
    free(reply);
}

static void drain(struct target *target)
{
    track(target, false, 0, 0); /* ends a hold */
    for (; target->in_flight > 0; target->in_flight--) {
        uint16_t head;
        uint32_t written;
        CHECK(driver_wait(&target->disk.driver, 0, &head, &written));
    }
}

static void request(struct target *target, struct input *input, uint8_t fill)
{
    static const uint32_t types[] = {BLOCK_DRIVER_OUT,   BLOCK_DRIVER_ZEROES, BLOCK_DRIVER_DISCARD,
                                     BLOCK_DRIVER_FLUSH, BLOCK_DRIVER_OUT,    BLOCK_DRIVER_IN};
    static uint8_t payload[SLOT_BYTES];
    if (target->in_flight == SLOTS) {
        drain(target);
    }
    struct driver *driver = &target->disk.driver;
    uint32_t shape = take(input, 1), type = types[shape % 6];
    uint32_t sector = take(input, 2) % (DISK_BYTES / SECTOR_BYTES + 8), sectors = take(input, 1) + 1;
    bool has_range = type == BLOCK_DRIVER_ZEROES || type == BLOCK_DRIVER_DISCARD;
    const uint32_t header[4] = {type, 0, has_range ? 0 : sector, 0}, range[4] = {sector, 0, sectors, shape >> 7};
    uint64_t header_gpa = BLOCK_DRIVER_HEADER_GPA + 64u * target->in_flight;
    uint64_t data_gpa = BLOCK_DRIVER_PAYLOAD_GPA + SLOT_BYTES * target->in_flight + ((shape & 0x40) != 0 ? 3 : 0);
    uint32_t size = has_range ? sizeof(range) : sectors * SECTOR_BYTES;
    const struct driver_buffer buffers[3] = {{header_gpa, sizeof(header)}, {data_gpa, size}, {header_gpa + 32, 1}};
    unsigned readable = type == BLOCK_DRIVER_IN ? 1 : 2;
    memset(payload, fill, size);
    driver_memory_write(driver, header_gpa, header, sizeof(header));
    driver_memory_write(driver, data_gpa, has_range ? (const void *)range : payload, size);
    driver_add(driver, 0, buffers, readable, 3 - readable);
    driver_kick(driver, 0);
    target->in_flight++;
}

/* Enough short reads for the disk to get an I/O thread of its own, which then runs beside the orders. */
static void make_busy(struct target *target)
{
    static const uint8_t one_sector[] = {5, 0, 0, 0};
    if (target->disk.vm->config.disk_threads) {
        return;
    }
    target->disk.vm->config.disk_threads = true;
    for (unsigned i = 0; i < BUSY_READS; i++) {
        request(target, &(struct input){.data = one_sector, .size = sizeof(one_sector)}, 0);
    }
}

static void backup_end(struct target *target)
{
    if (target->backup != NULL) {
        block_cbw_state_end(target->backup);
        target->backup = NULL;
        CHECK(close(target->store_fd) == 0);
    }
}

static void backup_begin(struct target *target, uint64_t room_bytes)
{
    Drover__ControlKeepDisk disk = DROVER__CONTROL_KEEP_DISK__INIT, *disks[] = {&disk};
    Drover__ControlKeep order = DROVER__CONTROL_KEEP__INIT;
    struct error err = {0};
    backup_end(target);
    drain(target);
    disk.path = target->disk.path;
    disk.size_bytes = DISK_BYTES;
    order.disks = disks;
    order.n_disks = 1;
    order.room_bytes = room_bytes;
    target->store_fd = memfd_create("store", MFD_CLOEXEC);
    CHECK(target->store_fd >= 0 && cbw_store_layout_init(&target->layout, &disk.size_bytes, 1) == 0);
    CHECK(block_cbw_state_create(target->disk.vm, &order, dup(target->store_fd), &target->backup, &err) == 0);
    CHECK(block_cbw_state_begin(target->backup, &err) == 0);
    disk_read(target, target->at_backup, 0, DISK_BYTES);
}

/* Requests may be in flight. */
static void backup_verify(struct target *target)
{
    struct error err = {0};
    if (target->backup == NULL) {
        return;
    }
    disk_read(target, target->now, 0, DISK_BYTES);
    int rv = cbw_store_mend(&target->layout, target->store_fd, 0, target->now, DISK_BYTES, 0);
    int state = block_cbw_state_validate(target->backup, &err);
    CHECK(state == DROVER_ENOSPACE ||
          (state == 0 && rv == 0 && memcmp(target->now, target->at_backup, DISK_BYTES) == 0));
}

static void order_run(struct target *target, struct input *input)
{
    uint8_t order = (uint8_t)take(input, 1);
    if (order == UINT8_MAX) {
        make_busy(target);
        return;
    }
    switch (order % 12) {
    case 0:
        backup_begin(target, (uint64_t)(order / 12 + 1) * CBW_STORE_PART_BYTES);
        break;
    case 1:
        backup_verify(target);
        break;
    case 2:
        backup_end(target);
        break;
    case 3:
        track(target, true, 0, 0);
        break;
    case 4:
        track(target, false, order / 12, take(input, 1) * 100);
        break;
    case 5:
        fake_vm_run_ms(target->disk.vm, 0);
        break;
    case 6:
        drain(target);
        break;
    default:
        request(target, input, order);
        break;
    }
}

/* Half of the disk is a hole. */
static void disk_create(struct target *target, bool direct)
{
    struct block_driver *disk = &target->disk;
    struct error err = {0};
    *disk = (struct block_driver){.vm = fake_vm_create(DRIVER_MEMORY_BYTES), .path = "/var/tmp/fuzz-block-XXXXXX"};
    disk->fd = mkstemp(disk->path);
    for (size_t i = 0; i < DISK_BYTES / 2; i += SECTOR_BYTES) {
        memset(target->now + i, (int)(i / SECTOR_BYTES % 255 + 1), SECTOR_BYTES);
    }
    CHECK(disk->fd >= 0 && ftruncate(disk->fd, DISK_BYTES) == 0);
    CHECK(pwrite(disk->fd, target->now, DISK_BYTES / 2, 0) == DISK_BYTES / 2);
    const struct virtio_block_config config = {.disk.path = disk->path, .disk.direct = direct};
    CHECK(virtio_block_create(disk->vm, &config, &err) == 0 && unlink(disk->path) == 0);
    driver_init(&disk->driver, disk->vm, 1);
    CHECK(driver_start(&disk->driver, BLOCK_DRIVER_F_FLUSH, 1, 64));
    target->is_tracked = false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct target target;
    struct input input = {.data = data, .size = size};
    disk_create(&target, take(&input, 1) % 2 == 1);
    for (unsigned i = 0; i < ORDERS_MAX && input.size > 0; i++) {
        order_run(&target, &input);
    }
    drain(&target);
    backup_verify(&target);
    backup_end(&target);
    track(&target, false, DISK_CHANGES_TAKE_MAX, 0);
    disk_read(&target, target.now, 0, DISK_BYTES);
    CHECK(!target.is_tracked || memcmp(target.now, target.copy, DISK_BYTES) == 0);
    device_io_threads_end(vm_devices(target.disk.vm));
    fake_vm_free(target.disk.vm);
    CHECK(close(target.disk.fd) == 0);
    return 0;
}
