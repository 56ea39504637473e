/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of a disk in an NFS pool. One thread plays the guest, the chain server, its daemon and the block device under a frozen
 * clock, so the input alone decides the order of events. What must hold:
 *
 *   - every request completes once and succeeds, and a read returns the last write;
 *   - earlier writes are durable when a flush completes, when the disk has drained, and when the VMM leaves the ring;
 *   - the guest is reset if the daemon dies with a write that the guest has seen complete;
 *   - without a lease, the daemon gets only flushes;
 *   - a move is sealed only if its copy equals the disk;
 *   - the disk drains once the daemon is gone. This also holds for a hostile guest or daemon.
 *
 * fuzz-sources: tests/fuzz/fuzz_clock.c tests/fuzz/fuzz_backend.c tests/fuzz/fuzz_block_guest.c
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "proto/disk/chain_wire.h"
#include "proto/disk/disk_changes.h"
#include "tests/fuzz/fuzz_backend.h"
#include "tests/fuzz/fuzz_block_guest.h"
#include "tests/fuzz/fuzz_clock.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_state.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/virtio/vhost_ring.h"

#define ACTIONS_MAX 100
#define ROUNDS_MAX  4096
#define QUEUES      2
#define SECTORS     160u /* that the guest uses: more than the daemon's ring has slots */
#define DESCRIPTORS 3    /* of a request */
#define STATUS_AT   32
#define DATA_AT     512
#define MOVE_ID     1
#define PATIENCE_MS 30000 /* longer than every retry and hold */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* make-seeds has the same list. */
enum action {
    READ,
    WRITE,
    FLUSH,
    ZEROES,
    DISCARD,
    BURST,
    DAEMON,
    DAEMON_ERROR,
    DEVICE,
    DEVICE_FULL,
    SERVE,
    READY,
    RECALL,
    KILL,
    SERVER_END,
    BAD_SLOT,
    STOP,
    START,
    MIGRATE,
    WAIT,
    LEASE,
    CACHE,
    BYPASS,
    FILLING,
    MOVE_BEGIN,
    MOVE_COPY,
    MOVE_SEAL,
    MOVE_END,
    SCRIBBLE,
    HOSTILE,
    ACTIONS,
};

/* Each write gives its sector a higher version. An even version is also the sector's content, an odd one stands for zeros. */
struct versions {
    uint32_t of[SECTORS];
};

/* The guest has at most one request for each sector. */
struct request {
    bool is_pending;
    uint32_t type;
    uint32_t version;
    struct versions earlier; /* that a flush must make durable */
};

struct target {
    struct vm *vm;
    struct virtio_block *block;
    bool is_hostile; /* the guest or the daemon has broken the protocol */
    bool flushes;

    struct fuzz_block_guest guest;
    struct request requests[SECTORS];
    struct versions acknowledged, zeroed;

    int server_fd;
    enum { OUT, JOINING, IN } state;
    struct fuzz_backend *daemon;
    struct fuzz_backend_request taken[VHOST_RING_SIZE];
    unsigned taken_count;
    struct versions current, flushing, durable, copied;
};

/* ---- the model of the disk ---- */

static bool is_guest_intact(const struct target *target)
{
    return !target->is_hostile && target->vm->reset_count == 0 && target->vm->end_count == 0;
}

static uint32_t content_of(uint32_t version)
{
    return version % 2 == 0 ? version : 0;
}

static void durable_check(const struct target *target, const struct versions *versions)
{
    for (unsigned i = 0; i < SECTORS && is_guest_intact(target); i++) {
        CHECK(target->durable.of[i] >= versions->of[i]);
    }
}

/* Only the first word of a sector is modelled. */
static void sector_transfer(struct target *target, uint64_t sector, uint32_t *data, bool writes)
{
    CHECK(sector < SECTORS);
    if (writes) {
        target->current.of[sector] = *data != 0 ? *data : target->zeroed.of[sector];
    } else {
        *data = content_of(target->current.of[sector]);
    }
}

/* ---- the guest ---- */

static uint64_t request_gpa(unsigned sector)
{
    return DRIVER_DATA_GPA + (uint64_t)sector * (DATA_AT + BLOCK_SECTOR_SIZE);
}

static void request_add(struct target *target, unsigned sector, uint32_t type)
{
    struct driver *driver = &target->guest.driver;
    struct request *request = &target->requests[sector];
    if (request->is_pending || target->is_hostile) {
        return;
    }
    uint32_t version = (target->acknowledged.of[sector] | 1) + (type == BLOCK_DRIVER_ZEROES ? 2 : 1);
    *request = (struct request){.is_pending = true, .type = type, .version = version, .earlier = target->acknowledged};
    if (type == BLOCK_DRIVER_ZEROES) {
        target->zeroed.of[sector] = version;
    }
    uint64_t gpa = request_gpa(sector);
    const uint64_t header[] = {type, sector, sector, type == BLOCK_DRIVER_DISCARD ? 16 : 1,
                               UINT8_MAX}; /* with range, status */
    struct driver_buffer buffers[] = {{gpa, 16}, {gpa + DATA_AT, BLOCK_SECTOR_SIZE}, {gpa + STATUS_AT, 1}};
    if (type != BLOCK_DRIVER_IN && type != BLOCK_DRIVER_OUT) {
        buffers[1] = (struct driver_buffer){gpa + 16, type == BLOCK_DRIVER_FLUSH ? 0 : 16};
    }
    unsigned readable = type == BLOCK_DRIVER_IN ? 1 : 2;
    driver_memory_write(driver, gpa, header, sizeof(header));
    driver_memory_write(driver, gpa + DATA_AT, &version, sizeof(version));
    driver->queues[sector % QUEUES].next_desc = (uint16_t)(sector / QUEUES * DESCRIPTORS);
    driver_add(driver, sector % QUEUES, buffers, readable, DESCRIPTORS - readable);
    driver_kick(driver, sector % QUEUES);
}

static void request_end(struct target *target, unsigned sector)
{
    struct request *request = &target->requests[sector];
    uint8_t status;
    uint32_t content;
    driver_memory_read(&target->guest.driver, request_gpa(sector) + STATUS_AT, &status, sizeof(status));
    driver_memory_read(&target->guest.driver, request_gpa(sector) + DATA_AT, &content, sizeof(content));
    CHECK(request->is_pending && status == BLOCK_DRIVER_OK);
    request->is_pending = false;
    if (request->type == BLOCK_DRIVER_IN) {
        CHECK(content == content_of(target->acknowledged.of[sector]) || !is_guest_intact(target));
    } else if (request->type == BLOCK_DRIVER_FLUSH) {
        durable_check(target, &request->earlier);
    } else if (request->type != BLOCK_DRIVER_DISCARD) {
        target->acknowledged.of[sector] = request->version;
    }
}

static void guest_poll(struct target *target)
{
    uint16_t head;
    uint32_t written;
    for (unsigned queue = 0; queue < QUEUES && !target->is_hostile; queue++) {
        while (driver_used(&target->guest.driver, queue, &head, &written)) {
            CHECK(head % DESCRIPTORS == 0 && head / DESCRIPTORS < SECTORS / QUEUES);
            request_end(target, head / DESCRIPTORS * QUEUES + queue);
        }
    }
    if (!target->flushes || virtio_io_drained(target->vm->devices) || block_cache_bytes(target->vm->devices) == 0) {
        durable_check(target, &target->acknowledged);
    }
}

/* ---- the chain server and its daemon ---- */

static void server_send(struct target *target, enum chain_kind kind, int result)
{
    const struct chain_message message = {.kind = kind, .result = result, .size_bytes = BLOCK_CHUNK_BYTES};
    CHECK(target->server_fd < 0 || chain_send(target->server_fd, &message, NULL) == 0);
    fake_vm_run_ms(target->vm, 0);
}

static void server_ready(struct target *target)
{
    if (target->state == JOINING) {
        target->state = IN;
        server_send(target, CHAIN_READY, 0);
    }
}

static void daemon_kill(struct target *target, int result)
{
    if (target->state != OUT) {
        fuzz_backend_hang_up(target->daemon);
        target->state = OUT;
        target->taken_count = 0;
        target->current = target->durable;
        server_send(target, CHAIN_GONE, result);
    }
}

static void server_end(struct target *target)
{
    cleanup_fd(&target->server_fd);
    target->server_fd = -1;
    daemon_kill(target, 0);
    fake_vm_run_ms(target->vm, 0);
    CHECK(target->vm->end_count == 1);
}

/* False: the VMM has sent nothing. */
static bool server_receive(struct target *target)
{
    CLEANUP(unix_files_done) struct unix_files files = {0};
    struct chain_message message;
    int rv = target->server_fd < 0 ? -EAGAIN : chain_receive(target->server_fd, &message, &files);
    if (rv == -EAGAIN) {
        return false;
    }
    if (rv != 0) {
        CHECK(target->is_hostile);
        server_end(target);
    } else if (message.kind == CHAIN_JOIN) {
        CHECK(target->state == OUT && files.count == 4);
        fuzz_backend_adopt(target->daemon, files.fds[0], files.fds[3]);
        target->state = JOINING;
    } else {
        CHECK(message.kind == CHAIN_LEFT && (target->taken_count == 0 || target->is_hostile));
        durable_check(target, &target->current);
        daemon_kill(target, 0);
    }
    return true;
}

static void daemon_poll(struct target *target)
{
    struct fuzz_backend_request request;
    while (target->taken_count < VHOST_RING_SIZE && fuzz_backend_take(target->daemon, &request)) {
        target->taken[target->taken_count++] = request;
        if (request.type == BLOCK_DRIVER_FLUSH) {
            target->flushing = target->current;
        } else {
            CHECK(target->is_hostile || (target->state == IN && target->vm->io_allowed));
        }
    }
}

/* A discard keeps the data, as it may. */
static void daemon_execute(struct target *target, const struct fuzz_backend_request *request)
{
    if (request->type == BLOCK_DRIVER_FLUSH) {
        for (unsigned i = 0; i < SECTORS; i++) {
            if (target->flushing.of[i] > target->durable.of[i]) {
                target->durable.of[i] = target->flushing.of[i];
            }
        }
    } else if (request->type == BLOCK_DRIVER_ZEROES) {
        sector_transfer(target, request->sector, &(uint32_t){0}, true);
    } else if (request->type != BLOCK_DRIVER_DISCARD) {
        sector_transfer(target, request->sector, guest_ram_pointer(target->vm->ram, request->gpa, BLOCK_SECTOR_SIZE),
                        request->type == BLOCK_DRIVER_OUT);
    }
}

static bool daemon_complete(struct target *target, unsigned choice, enum block_status status)
{
    if (target->taken_count == 0) {
        return false;
    }
    struct fuzz_backend_request *request = &target->taken[choice % target->taken_count];
    if (status == BLOCK_STATUS_OK && !target->is_hostile) {
        daemon_execute(target, request);
    }
    fuzz_backend_complete(target->daemon, request->head, status);
    *request = target->taken[--target->taken_count];
    return true;
}

/* ---- the block device, which leads to the same daemon and writes through ---- */

static int device_transfer(struct target *target, const struct block_transfer *transfer)
{
    uint64_t sector = transfer->offset / BLOCK_SECTOR_SIZE;
    size_t size = 0;
    for (int i = 0; i < transfer->count; i++) {
        const struct iovec *vector = &transfer->vectors[i];
        for (size_t at = 0; at < vector->iov_len && !target->is_hostile; at += BLOCK_SECTOR_SIZE, sector++) {
            sector_transfer(target, sector, (uint32_t *)vector->iov_base + at / sizeof(uint32_t), transfer->writes);
            if (transfer->writes) {
                target->durable.of[sector] = target->current.of[sector];
            }
        }
        size += vector->iov_len;
    }
    return (int)size;
}

/* Does the work of one of the disk's threads. A write fails with `error`, unless that is 0. */
static bool device_complete(struct target *target, unsigned choice, int error)
{
    struct block_threads *threads = &target->block->threads;
    if (threads->wanted.first == NULL) {
        return false;
    }
    for (unsigned i = 0; i < choice % BLOCK_THREADS_MAX; i++) {
        block_list_add(&threads->wanted, block_list_take(&threads->wanted));
    }
    struct block_request *request = block_list_take(&threads->wanted);
    request->worked = request->kind == BLOCK_READ ? 0 : error;
    if (request->worked == 0 && block_request_transfers(target->block, request)) {
        request->worked = device_transfer(target, &request->transfer);
    }
    block_list_add(&threads->done, request);
    CHECK(eventfd_write(threads->done_fd, 1) == 0);
    return true;
}

/* ---- the VM ---- */

static void settle(struct target *target)
{
    do {
        fake_vm_run_ms(target->vm, 0);
        fake_vm_run_ms(target->vm, 0);
        daemon_poll(target);
    } while (server_receive(target));
    guest_poll(target);
}

/* The storage works until it has no request left. */
static void serve(struct target *target)
{
    bool is_busy = true;
    for (unsigned round = 0; is_busy; round++) {
        CHECK(round < ROUNDS_MAX || target->is_hostile);
        settle(target);
        is_busy = target->state == JOINING;
        server_ready(target);
        while (round < ROUNDS_MAX && (daemon_complete(target, 0, BLOCK_STATUS_OK) || device_complete(target, 0, 0))) {
            is_busy = true;
        }
    }
}

static void drain(struct target *target)
{
    struct device *device = target->vm->devices;
    device->ops->io_stop(device);
    if (target->is_hostile) {
        daemon_kill(target, -EIO);
    }
    fuzz_clock_skip_ms(PATIENCE_MS);
    serve(target);
    CHECK(device->ops->io_drained(device));
}

static void migrate(struct target *target)
{
    struct fuzz_state state = {0};
    drain(target);
    fuzz_state_keep(&state, target->vm);
    fuzz_state_restore(&state);
    fuzz_state_done(&state);
    virtio_io_start(target->vm->devices);
}

static void move_copy(struct target *target, uint32_t hold_ms)
{
    const Drover__ControlChanges command = {
        .path = target->block->path, .label = (char *)"", .move_id = MOVE_ID, .take = 1, .hold_ms = hold_ms};
    Drover__DiskChanges *changes = NULL;
    if (block_changes_order(target->vm, &command, &changes, NULL) == 0 && changes->n_chunks == 1) {
        for (unsigned i = 0; i < SECTORS; i++) {
            if (i * BLOCK_SECTOR_SIZE / DISK_CHANGES_CHUNK_BYTES == changes->chunks[0]) {
                target->copied.of[i] = target->current.of[i];
            }
        }
    }
    free(changes);
}

static void move_act(struct target *target, enum action action, uint8_t value)
{
    if (action == MOVE_COPY) {
        move_copy(target, value);
    } else if (action == MOVE_SEAL) {
        bool is_sealed = block_changes_move_seal(target->vm, NULL) == 0;
        for (unsigned i = 0; i < SECTORS && is_sealed && !target->is_hostile; i++) {
            CHECK(content_of(target->copied.of[i]) == content_of(target->durable.of[i]));
        }
    } else {
        block_changes_move_end(target->vm);
    }
    if (action == MOVE_BEGIN) {
        CHECK(block_changes_move_begin(target->vm, target->block->path, MOVE_ID, NULL) == 0);
        target->copied = target->current;
    }
}

static void vm_act(struct target *target, enum action action, uint8_t value)
{
    struct device *device = target->vm->devices;
    bool on = value % 2 != 0;
    switch (action) {
    case STOP:
        device->ops->io_stop(device);
        break;
    case START:
        device->ops->io_start(device);
        break;
    case MIGRATE:
        migrate(target);
        break;
    case WAIT:
        fuzz_clock_skip_ms(100u * value);
        break;
    case LEASE:
        target->vm->io_allowed = on;
        break;
    case CACHE:
        block_cache_enable(device, &target->block->path, on);
        break;
    case BYPASS:
        block_cache_bypass(device, on);
        break;
    case FILLING:
        guest_ram_filling_set(target->vm->ram, on);
        break;
    default:
        move_act(target, action, value);
        break;
    }
}

/* ---- one input ---- */

static void act(struct target *target, struct input *input)
{
    static const uint32_t types[] = {BLOCK_DRIVER_IN, BLOCK_DRIVER_OUT, BLOCK_DRIVER_FLUSH, BLOCK_DRIVER_ZEROES,
                                     BLOCK_DRIVER_DISCARD};
    enum action action = take(input, 1) % ACTIONS;
    uint8_t value = (uint8_t)take(input, 1);
    switch (action) {
    case READ ... DISCARD:
        request_add(target, value % SECTORS, types[action]);
        break;
    case BURST:
        for (unsigned i = 0; i < value && i < SECTORS; i++) {
            request_add(target, i, i % 7 == 0 ? BLOCK_DRIVER_OUT : BLOCK_DRIVER_IN);
        }
        break;
    case DAEMON:
    case DAEMON_ERROR:
        daemon_complete(target, value, action == DAEMON ? BLOCK_STATUS_OK : BLOCK_STATUS_IOERR);
        break;
    case DEVICE:
    case DEVICE_FULL:
        device_complete(target, value, action == DEVICE ? 0 : -ENOSPC);
        break;
    case SERVE:
        serve(target);
        break;
    case READY:
        server_ready(target);
        break;
    case RECALL:
        server_send(target, CHAIN_LEAVE, 0);
        break;
    case KILL:
        daemon_kill(target, value % 2 == 0 ? 0 : -EIO);
        break;
    case SERVER_END:
        server_end(target);
        break;
    case BAD_SLOT:
        target->is_hostile = true;
        target->taken[0].head = VHOST_RING_SIZE - value;
        daemon_complete(target, 0, BLOCK_STATUS_OK);
        break;
    case SCRIBBLE:
        target->is_hostile = true;
        fuzz_backend_scribble(target->daemon, take(input, 2), value);
        break;
    case HOSTILE:
        target->is_hostile = true;
        fuzz_block_guest_act(&target->guest, input, value % 8);
        break;
    default:
        vm_act(target, action, value);
        break;
    }
}

static void disk_add(struct target *target)
{
    int pair[2];
    CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == 0);
    struct block_disk disk = {.fd = -1,
                              .lock_fd = -1,
                              .chain_fd = pair[1],
                              .direct = true,
                              .ruled = true,
                              .locked = true,
                              .size_bytes = (uint64_t)BLOCK_DRIVER_DISK_BYTES,
                              .offset_align = BLOCK_DISK_ALIGN_MAX};
    const struct virtio_block_config config = {
        .disk = {.path = (char *)"disk", .queues = QUEUES, .sector = BLOCK_SECTOR_SIZE}, .opened = &disk};
    CHECK(virtio_block_create(target->vm, &config, NULL) == 0);
    target->server_fd = pair[0];
    target->block = virtio_block_next(target->vm->devices, NULL);

    /* device_complete() replaces the threads. */
    block_threads_done(target->block);
    target->block->threads = (struct block_threads){.done_fd = target->block->uring.done_fd};
    block_threads_init(target->block);

    CLEANUP(vhost_ring_done) struct vhost_ring ring;
    CHECK(vhost_ring_init(&ring) == 0);
    const struct unix_files files = {.count = 1, .fds = {ring.fd}};
    CHECK(chain_send(target->server_fd, &(struct chain_message){.kind = CHAIN_WELCOME}, &files) == 0);
}

/* With working storage and nothing that holds the VM, no request stays pending. */
static void finish(struct target *target)
{
    block_changes_move_end(target->vm);
    target->vm->io_allowed = true;
    virtio_io_start(target->vm->devices);
    fuzz_clock_skip_ms(PATIENCE_MS);
    serve(target);
    for (unsigned i = 0; i < SECTORS && !target->is_hostile; i++) {
        CHECK(!target->requests[i].is_pending);
    }
    drain(target);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {data, size};
    fuzz_clock_freeze();
    struct target target = {.vm = fake_vm_create(DRIVER_MEMORY_BYTES),
                            .flushes = take(&input, 1) % 4 != 0,
                            .guest.queue_count = QUEUES,
                            .daemon = fuzz_backend_create()};
    struct driver *driver = &target.guest.driver;
    uint64_t features = BLOCK_FEATURE_MQ | BLOCK_FEATURE_DISCARD | BLOCK_FEATURE_WRITE_ZEROES;
    disk_add(&target);
    driver_init(driver, target.vm, 1);
    CHECK(driver_start(driver, features | (target.flushes ? BLOCK_FEATURE_FLUSH : 0), QUEUES, BLOCK_QUEUE_SIZE));
    settle(&target);
    for (unsigned i = 0; i < ACTIONS_MAX && input.size > 0; i++) {
        act(&target, &input);
        settle(&target);
    }
    finish(&target);
    fake_vm_free(target.vm);
    fuzz_backend_free(target.daemon);
    cleanup_fd(&target.server_fd);
    return 0;
}
