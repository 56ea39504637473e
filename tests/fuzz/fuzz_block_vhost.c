/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of a disk behind a storage daemon, from both sides: a guest that drives
 * virtio-blk, and a back end of the fuzzer's own that says what the input wants, answers
 * requests late, wrongly or never, scribbles in the ring, hangs up, and is started again;
 * mixed with what the VM does: stop, start, a lease that ends, moves, saves, resets. The
 * first bytes say what disk it is; then orders follow, one byte each and its arguments.
 * What must hold: no crash, each error has its line, and once the back end is gone the
 * disk can be drained.
 * fuzz-sources: tests/fuzz/fuzz_clock.c tests/fuzz/fuzz_backend.c tests/fuzz/fuzz_block_guest.c
 */
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "tests/fuzz/fuzz_backend.h"
#include "tests/fuzz/fuzz_block_guest.h"
#include "tests/fuzz/fuzz_clock.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/unit/vmm/virtio/virtio_driver.h"
#include "vmm/device.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/block_vhost.h"
#include "vmm/virtio/block/virtio_block.h"

#define ORDERS_MAX 120

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct target {
    struct vm *vm;
    struct device *device;
    struct virtio_block *block;
    struct fuzz_block_guest guest;
    struct fuzz_backend *backend;
};

/* ---- waiting -------------------------------------------------------------- */

static bool settled(void *owner)
{
    struct target *target = owner;
    struct block_vhost *vhost = target->block->vhost;
    bool is;

    CHECK(pthread_mutex_lock(&target->block->virtio.lock) == 0);
    is = !vhost->busy && vhost->next_fd < 0 && !vhost->dead && !vhost->open_failed &&
         !vhost->down_asked;
    CHECK(pthread_mutex_unlock(&target->block->virtio.lock) == 0);
    return is;
}

/* The I/O loop runs, until the worker has nothing to do any more. */
static void settle(struct target *target)
{
    fake_vm_run_ms(target->vm, 0);
    fake_vm_run_ms(target->vm, 0);
    if (!settled(target)) {
        CHECK(fake_vm_run(target->vm, settled, target));
    }
    fuzz_backend_look(target->backend);
}

static bool drained(struct target *target)
{
    settle(target);
    return target->device->ops->io_drained(target->device);
}

/* A back end that does not answer holds the VM up; one that is gone does not. */
static void quiet(struct target *target)
{
    target->device->ops->io_stop(target->device);
    fuzz_backend_serve(target->backend, VHOST_RING_SIZE, BLOCK_STATUS_OK);
    if (!drained(target)) {
        fuzz_backend_hang_up(target->backend);
        CHECK(drained(target) || drained(target) || drained(target));
    }
}

/* ---- the VM --------------------------------------------------------------- */

static void save_and_load(struct target *target, struct input *input)
{
    const struct device_ops *ops = target->device->ops;
    struct buffer saved;
    struct error err = {0};
    unsigned changes = take(input, 1) % 4;

    quiet(target);
    if (target->block->disk.size_bytes == 0) {
        return; /* its guest has not arrived: nobody would save it */
    }
    buffer_init(&saved, 0);
    CHECK(ops->save(target->device, &saved) == 0);
    CHECK(ops->load(target->device, ops->version, saved.data, saved.size, &err) == 0);
    for (unsigned i = 0; i < changes; i++) {
        saved.data[take(input, 2) % saved.size] = (uint8_t)take(input, 1);
        if (ops->load(target->device, ops->version, saved.data, saved.size, &err) < 0) {
            CHECK(err.text[0] != '\0');
        }
    }
    buffer_done(&saved);
    ops->io_start(target->device);
}

/* The image is given up, and mostly had back. */
static void move(struct target *target, struct input *input)
{
    struct error err = {0};
    bool comes_back = take(input, 1) % 4 != 0;

    quiet(target);
    if (virtio_block_unlock(vm_devices(target->vm), &err) < 0) {
        CHECK(err.text[0] != '\0');
    }
    settle(target);
    err.text[0] = '\0';
    if (comes_back && virtio_block_lock(vm_devices(target->vm), &err) < 0) {
        CHECK(err.text[0] != '\0');
    }
    settle(target);
    target->device->ops->io_start(target->device);
}

static void lease(struct target *target, struct input *input)
{
    uint32_t ms = take(input, 2);

    target->vm->config.ha = ms != 0;
    target->vm->lease_deadline_ns = clock_now_ns() + ms % 2048 * NS_PER_MS;
}

static void machine_reset(struct target *target)
{
    quiet(target);
    target->device->ops->reset(target->device);
    target->device->ops->io_start(target->device);
    driver_init(&target->guest.driver, target->vm, 1);
}

static void vm_order(struct target *target, struct input *input, unsigned order)
{
    const struct device_ops *ops = target->device->ops;
    char text[ERROR_TEXT_SIZE];

    switch (order) {
    case 0:
        save_and_load(target, input);
        break;
    case 1:
        move(target, input);
        break;
    case 2:
        lease(target, input);
        break;
    case 3:
        target->vm->io_allowed = !target->vm->io_allowed;
        break;
    case 4:
        ops->io_stop(target->device);
        (void)ops->io_drained(target->device);
        break;
    case 5:
        ops->io_start(target->device);
        break;
    case 6:
        machine_reset(target);
        break;
    default:
        virtio_block_trouble(vm_devices(target->vm), text, sizeof(text));
        fuzz_clock_skip_ms(take(input, 2));
        break;
    }
}

/* ---- the back end --------------------------------------------------------- */

static void backend_order(struct target *target, struct input *input, unsigned order)
{
    struct fuzz_backend *backend = target->backend;
    uint32_t offset;
    uint8_t conduct[FUZZ_BACKEND_CONDUCT];

    switch (order) {
    case 0:
    case 1:
        fuzz_backend_serve(backend, 1 + take(input, 1) % VHOST_RING_SIZE,
                           (uint8_t)(order == 0 ? 0 : take(input, 1)));
        break;
    case 2:
        fuzz_backend_hang_up(backend);
        break;
    case 3:
        for (unsigned i = 0; i < sizeof(conduct); i++) {
            conduct[i] = (uint8_t)take(input, 1);
        }
        fuzz_backend_conduct_set(backend, conduct);
        break;
    case 4:
        offset = take(input, 2);
        fuzz_backend_scribble(backend, offset, (uint8_t)take(input, 1));
        break;
    case 5:
        fuzz_backend_say(backend, (uint8_t)take(input, 1));
        break;
    default:
        fuzz_backend_call(backend);
        break;
    }
}

static void order_run(struct target *target, struct input *input)
{
    uint8_t order = (uint8_t)take(input, 1);

    switch (order >> 6) {
    case 0:
    case 1:
        fuzz_block_guest_act(&target->guest, input, order % 8);
        break;
    case 2:
        backend_order(target, input, order % 8);
        break;
    default:
        vm_order(target, input, order % 8);
        break;
    }
    if ((order & 0x20) == 0) {
        settle(target);
    }
}

/* ---- one input ------------------------------------------------------------ */

static int disk_add(struct target *target, struct input *input)
{
    uint8_t shape = (uint8_t)take(input, 1);
    uint8_t conduct[FUZZ_BACKEND_CONDUCT];
    struct error err = {0};
    struct virtio_block_config config = {
        .disk.path = (char *)"image",
        .format = (shape & 1) != 0 ? STORAGE_FORMAT_QCOW2 : STORAGE_FORMAT_LUKS,
        .storage = &fuzz_backend_ops,
        .storage_owner = target->backend,
        .disk.queues = 1 + (shape >> 1 & 1),
        .disk.readonly = (shape & 0x1c) == 0x1c,
        .unlocked = (shape & 0x60) == 0x60,
        .disk.bandwidth = (shape & 0x80) != 0 ? 1 << 20 : 0,
        .disk.serial = (shape & 0x80) != 0 ? (char *)"serial" : NULL,
    };

    for (unsigned i = 0; i < sizeof(conduct); i++) {
        conduct[i] = (uint8_t)take(input, 1);
    }
    fuzz_backend_conduct_set(target->backend, conduct);
    if (virtio_block_create(target->vm, &config, &err) < 0) {
        CHECK(err.text[0] != '\0');
        return -1;
    }
    target->device = vm_devices(target->vm);
    target->block = (struct virtio_block *)target->device;
    target->guest.queue_count = config.disk.queues;
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {data, size};
    struct target target = {.vm = fake_vm_create(DRIVER_MEMORY_BYTES),
                            .backend = fuzz_backend_create()};

    target.vm->log.fd = -1;
    CHECK(guest_ram_track_dirty(target.vm->ram, true) == 0);
    if (disk_add(&target, &input) == 0) {
        settle(&target);
        driver_init(&target.guest.driver, target.vm, 1);
        for (unsigned i = 0; i < ORDERS_MAX && input.size > 0; i++) {
            order_run(&target, &input);
        }
        target.vm->config.ha = false;
        quiet(&target);
    }
    fake_vm_free(target.vm);
    fuzz_backend_free(target.backend);
    return 0;
}
