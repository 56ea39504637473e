/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the real virtio-blk device and its write cache with a reference disk. The seed chooses the guest's requests, when the
 * drive executes and completes each transfer, and all stops, freezes, errors and crashes. DROVER_SEEDS sets the number of seeds.
 *
 * Each write has a growing version, which it stamps on its sectors. Zeros read as version 0.
 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/clock.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/host/event_loop.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/cache_lines.h"
#include "vmm/virtio/block/virtio_block.h"

#define SECTOR       512u
#define UNIT_SECTORS 8u
#define SECTORS      (96u * 1024u) /* half as much again as the cache */
#define SLOTS        10u
#define SLOT_SECTORS 512u
#define STEPS        6000u
#define SEEDS        24u
#define TIMERS_MAX   8u
#define TURNS_MAX    100u /* of one second each, for whatever must end */

enum mutation {
    NO_MUTATION,
    FLUSH_ENDS_EARLY,
    READ_PASSES,
    DISCARD_PASSES,
    CACHE_STAYS_ON,
    UNITS_UNCLAIMED,
    LEASE_IGNORED,
    STOP_ENDS_EARLY,
    ERROR_IGNORED,
    NOBODY_WAKES,
    MUTATION_COUNT
};

struct slot {
    bool busy, through;
    uint32_t type, first, count, version;
    uint64_t gpa;
    uint32_t covered[SECTORS]; /* by a flush */
};

static struct world {
    enum mutation mutation;
    const char *violation;
    uint64_t seed, now_ns;
    struct block_driver guest;
    struct virtio_block *block;
    bool flushes, cache_off, bypassed, fails;
    uint32_t version, error_count, span, flush_odds;
    uint64_t most_bytes;
    struct timer {
        struct event_source *source;
        void (*handler)(void *owner);
        void *owner;
        uint64_t at_ns;
    } timers[TIMERS_MAX];
    unsigned timer_count, transfer_count;
    struct transfer {
        struct block_request *request;
        bool executed;
        int64_t result;
    } transfers[BLOCK_QUEUE_SIZE + BLOCK_WRITEBACKS];
    uint32_t drive[SECTORS];
    /* The reference: the last completed and flushed versions, and the last one that wrote zeros. */
    uint32_t completed[SECTORS], durable[SECTORS], zeroed[SECTORS];
    struct slot slots[SLOTS];
} world;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)(block_driver_random(&world.seed) % bound);
}

static void require(bool holds, const char *violation)
{
    world.violation = world.violation == NULL && !holds ? violation : world.violation;
}

/* Newer versions are of failed requests, or of those in flight. */
static bool is_at_least(uint32_t sector, uint32_t found, uint32_t version)
{
    return (found != 0 ? found : world.zeroed[sector]) >= version;
}

static void require_on_drive(const uint32_t *versions, uint32_t first, uint32_t count, const char *violation)
{
    for (uint32_t sector = first; sector < first + count; sector++) {
        require(is_at_least(sector, world.drive[sector], versions[sector]), violation);
    }
}

static void stamp(uint8_t *data, uint32_t sector, uint32_t version)
{
    uint32_t check = version != 0 ? version ^ sector : 0;
    memcpy(data, &version, sizeof(version));
    memcpy(data + SECTOR - sizeof(check), &check, sizeof(check));
}

static uint32_t read_stamp(const uint8_t *data, uint32_t sector)
{
    uint32_t version, check;
    memcpy(&version, data, sizeof(version));
    memcpy(&check, data + SECTOR - sizeof(check), sizeof(check));
    require(check == (version != 0 ? version ^ sector : 0), "a sector has another's data");
    return version;
}

/* ---- the clock, the drive's queue, and the mutations ---- */

#define WRAP(type, name, ...)                                                                                          \
    type __real_##name(__VA_ARGS__);                                                                                   \
    type __wrap_##name(__VA_ARGS__);                                                                                   \
    type __wrap_##name(__VA_ARGS__)

WRAP(uint64_t, clock_now_ns, void)
{
    return world.now_ns != 0 ? world.now_ns : __real_clock_now_ns();
}

WRAP(int, event_loop_timer_create, struct event_loop *loop, void (*handler)(void *owner), void *owner,
     struct event_source **ret_timer)
{
    int result = __real_event_loop_timer_create(loop, handler, owner, ret_timer);
    if (owner == world.block) {
        assert_true(world.timer_count < TIMERS_MAX);
        world.timers[world.timer_count++] = (struct timer){*ret_timer, handler, owner, 0};
    }
    return result;
}

WRAP(int, event_loop_timer_set, struct event_source *source, uint64_t at_ns)
{
    for (unsigned i = 0; world.now_ns != 0 && i < world.timer_count; i++) {
        world.timers[i].at_ns = world.timers[i].source == source ? at_ns : world.timers[i].at_ns;
    }
    return world.now_ns != 0 ? 0 : __real_event_loop_timer_set(source, at_ns);
}

WRAP(void, block_threads_give, struct virtio_block *block, struct block_request *request)
{
    require(block->virtio.vm->lease_deadline_ns != 0, "a frozen VM uses its disk");
    require(request->kind != BLOCK_FLUSH, "a flush reaches the replicated device");
    world.transfers[world.transfer_count++] = (struct transfer){.request = request};
}

WRAP(bool, block_threads_takes, struct virtio_block *block, struct block_request *request)
{
    request->submitted_bytes = request->size;
    __wrap_block_threads_give(block, request);
    return true;
}

WRAP(bool, block_cache_takes, struct virtio_block *block, struct block_request *request)
{
    block->cache_off = block->cache_off && world.mutation != CACHE_STAYS_ON;
    return !(world.mutation == FLUSH_ENDS_EARLY && request->kind == BLOCK_FLUSH) &&
           !(world.mutation == READ_PASSES && request->kind == BLOCK_READ) &&
           !(world.mutation == DISCARD_PASSES && request->kind == BLOCK_DISCARD) &&
           __real_block_cache_takes(block, request);
}

WRAP(bool, block_align_claim, struct virtio_block *block, struct block_request *request)
{
    return (world.mutation == UNITS_UNCLAIMED && request->writeback != NULL) ||
           __real_block_align_claim(block, request);
}

WRAP(uint64_t, vm_lease_deadline_ns, const struct vm *vm)
{
    return world.mutation == LEASE_IGNORED ? UINT64_MAX : __real_vm_lease_deadline_ns(vm);
}

WRAP(bool, block_cache_drained, struct virtio_block *block)
{
    return world.mutation == STOP_ENDS_EARLY || __real_block_cache_drained(block);
}

WRAP(void, block_cache_written, struct virtio_block *block, bool good)
{
    __real_block_cache_written(block, good || world.mutation == ERROR_IGNORED);
}

WRAP(void, block_io_wake, struct virtio_block *block)
{
    if (world.mutation != NOBODY_WAKES) {
        __real_block_io_wake(block);
    }
}

/* ---- the drive ---- */

static int64_t execute(const struct block_request *request)
{
    const struct block_transfer *transfer = &request->transfer;
    if (world.fails && below(4) == 0) {
        world.error_count++;
        return -EIO;
    }
    if (request->kind == BLOCK_DISCARD) {
        memset(&world.drive[request->offset / SECTOR], 0, request->size / SECTOR * sizeof(world.drive[0]));
        return 0;
    }
    uint32_t first = (uint32_t)(transfer->offset / SECTOR), sector = first;
    require(!transfer->writes || transfer->through, "a write lacks FUA");
    for (const struct iovec *vector = transfer->vectors; vector < transfer->vectors + transfer->count; vector++) {
        uint8_t *data = vector->iov_base;
        require((transfer->offset | vector->iov_len | (uintptr_t)data) % BLOCK_DISK_ALIGN_MAX == 0, "not aligned");
        for (size_t at = 0; at < vector->iov_len; at += SECTOR, sector++) {
            if (transfer->writes) {
                world.drive[sector] = read_stamp(data + at, sector);
            } else {
                stamp(data + at, sector, world.drive[sector]);
            }
        }
    }
    require_on_drive(world.durable, first, sector - first, "old data overwrites a flushed write");
    return (int64_t)(sector - first) * SECTOR;
}

static void drive_step(void)
{
    struct transfer *transfer = &world.transfers[below(world.transfer_count)], taken = *transfer;
    if (!taken.executed) {
        transfer->executed = true;
        transfer->result = execute(taken.request);
        return;
    }
    *transfer = world.transfers[--world.transfer_count];
    block_io_returned(world.block, taken.request, taken.result);
    block_io_continue(world.block);
}

/* ---- the guest ---- */

static uint8_t *data_of(const struct slot *slot, uint32_t sector)
{
    return guest_ram_pointer(world.guest.vm->ram, slot->gpa + (uint64_t)(sector - slot->first) * SECTOR, SECTOR);
}

static void request_completed(const struct slot *slot)
{
    for (uint32_t sector = slot->first; sector < slot->first + slot->count; sector++) {
        if (slot->type == BLOCK_DRIVER_IN) {
            require(is_at_least(sector, read_stamp(data_of(slot, sector), sector), world.completed[sector]),
                    "a read misses an earlier write");
        } else {
            world.completed[sector] = slot->version;
            world.durable[sector] = slot->through ? slot->version : world.durable[sector];
        }
    }
    require_on_drive(world.durable, slot->first, slot->count, "a write-through is not durable");
    if (slot->type == BLOCK_DRIVER_FLUSH) {
        for (uint32_t i = 0; i < world.span; i++) {
            world.durable[i] = slot->covered[i] > world.durable[i] ? slot->covered[i] : world.durable[i];
        }
        require_on_drive(world.durable, 0, world.span, "a flushed write is not durable");
    }
}

/* What the I/O loop and the guest's interrupt handler do. */
static void serve(void)
{
    eventfd_t count;
    uint16_t head;
    uint32_t written;
    for (struct timer *timer = world.timers; timer < world.timers + world.timer_count; timer++) {
        if (timer->at_ns != 0 && timer->at_ns <= world.now_ns) {
            timer->at_ns = 0;
            timer->handler(timer->owner);
        }
    }
    if (eventfd_read(world.block->virtio.queues[0].kick_fd, &count) == 0 && virtio_running(&world.block->virtio)) {
        block_io_run(world.block, 0);
    }
    if (eventfd_read(world.block->uring.done_fd, &count) == 0) {
        block_io_continue(world.block);
    }
    while (driver_used(&world.guest.driver, 0, &head, &written)) {
        struct slot *slot = &world.slots[head / 3];
        uint8_t status;
        driver_memory_read(&world.guest.driver, BLOCK_DRIVER_STATUS_GPA + head / 3, &status, 1);
        require(slot->busy && (status == BLOCK_DRIVER_OK || world.error_count > 0), "a request fails without cause");
        slot->busy = false;
        if (status == BLOCK_DRIVER_OK) {
            request_completed(slot);
        }
    }
    uint64_t bytes = block_cache_bytes(world.guest.vm->devices);
    world.most_bytes = bytes > world.most_bytes ? bytes : world.most_bytes;
}

/* False: it overlaps a request in flight, which would leave the result undefined. */
static bool request_choose(struct slot *slot)
{
    static const uint32_t types[] = {BLOCK_DRIVER_IN,  BLOCK_DRIVER_IN,  BLOCK_DRIVER_OUT,    BLOCK_DRIVER_OUT,
                                     BLOCK_DRIVER_OUT, BLOCK_DRIVER_OUT, BLOCK_DRIVER_ZEROES, BLOCK_DRIVER_DISCARD};
    slot->type = below(world.flush_odds) == 0 ? BLOCK_DRIVER_FLUSH : types[below(below(4) == 0 ? 8 : 6)];
    uint32_t grain = slot->type == BLOCK_DRIVER_DISCARD ? DISK_CACHE_LINE_BYTES / SECTOR
                     : below(2) == 0                    ? UNIT_SECTORS
                                                        : 1;
    uint32_t most = slot->type == BLOCK_DRIVER_ZEROES && below(16) == 0 ? world.span
                    : grain > UNIT_SECTORS || below(4) == 0             ? SLOT_SECTORS - UNIT_SECTORS
                                                                        : UNIT_SECTORS;
    slot->count = slot->type == BLOCK_DRIVER_FLUSH ? 0 : (below(most / grain) + 1) * grain;
    slot->first = below(world.span - slot->count + 1) / grain * grain;
    for (const struct slot *other = world.slots; other < world.slots + SLOTS; other++) {
        if (other->busy && other->first < slot->first + slot->count && slot->first < other->first + other->count) {
            return false;
        }
    }
    return true;
}

static void request_issue(unsigned index)
{
    struct slot *slot = &world.slots[index];
    if (slot->busy || !request_choose(slot)) {
        return;
    }
    bool has_data = slot->type == BLOCK_DRIVER_IN || slot->type == BLOCK_DRIVER_OUT;
    slot->busy = true;
    slot->through = !world.flushes || world.cache_off;
    slot->version = ++world.version;
    slot->gpa = BLOCK_DRIVER_PAYLOAD_GPA + (uint64_t)(index * SLOT_SECTORS + below(2)) * SECTOR;
    for (uint32_t sector = slot->first; sector < slot->first + slot->count; sector++) {
        if (has_data) {
            stamp(data_of(slot, sector), slot->type == BLOCK_DRIVER_OUT ? sector : ~sector, slot->version);
        } else {
            world.zeroed[sector] = slot->version;
        }
    }
    if (slot->type == BLOCK_DRIVER_FLUSH) {
        memcpy(slot->covered, world.completed, world.span * sizeof(slot->covered[0]));
    }
    uint64_t header_gpa = BLOCK_DRIVER_HEADER_GPA + 64u * index;
    const uint32_t header[] = {slot->type, 0, slot->first, 0, slot->first, 0, slot->count, 0};
    const struct driver_buffer buffers[] = {
        {header_gpa, 16},
        {has_data ? slot->gpa : header_gpa + 16, has_data ? slot->count * SECTOR : 16},
        {BLOCK_DRIVER_STATUS_GPA + index, 1}};
    unsigned readable = slot->type == BLOCK_DRIVER_IN ? 1 : 2;
    driver_memory_write(&world.guest.driver, header_gpa, header, sizeof(header));
    world.guest.driver.queues[0].next_desc = (uint16_t)(3 * index);
    driver_add(&world.guest.driver, 0, buffers, readable, 3 - readable);
    driver_kick(&world.guest.driver, 0);
}

static void driver_load(void)
{
    world.flushes = below(8) != 0;
    world.cache_off = false;
    assert_true(
        driver_start(&world.guest.driver, BLOCK_FEATURE_CONFIG_WCE | (world.flushes ? BLOCK_FEATURE_FLUSH : 0), 1, 64));
}

/* ---- the host ---- */

static void lease_set(bool valid)
{
    world.guest.vm->lease_deadline_ns = valid ? UINT64_MAX : 0;
    world.guest.vm->io_allowed = valid;
}

static void guest_start(void)
{
    struct block_disk disk = {.fd = -1,
                              .lock_fd = -1,
                              .direct = true,
                              .ruled = true,
                              .size_bytes = (uint64_t)SECTORS * SECTOR,
                              .offset_align = SECTOR};
    const struct virtio_block_config config = {
        .disk = {.sector = SECTOR, .cache = (char *)"writeback"}, .opened = &disk, .discards = true};
    world.now_ns = world.timer_count = 0;
    world.guest.vm = fake_vm_create(DRIVER_MEMORY_BYTES);
    world.guest.vm->config.ha = true;
    lease_set(true);
    block_driver_add_config(&world.guest, config, 1, BLOCK_DRIVER_F_FLUSH);
    world.block = virtio_block_next(world.guest.vm->devices, NULL);
    fake_vm_run_ms(world.guest.vm, 1);
    world.now_ns = NS_PER_S;
    driver_load();
}

/* Only what the drive has executed survives. */
static void guest_crash(void)
{
    require_on_drive(world.durable, 0, world.span, "a crash loses a flushed write");
    fake_vm_free(world.guest.vm);
    world.transfer_count = 0;
    memcpy(world.completed, world.drive, sizeof(world.drive));
    memcpy(world.durable, world.drive, sizeof(world.drive));
    memset(world.zeroed, 0, sizeof(world.zeroed));
    for (unsigned i = 0; i < SLOTS; i++) {
        world.slots[i].busy = false;
    }
}

static bool guest_is_idle(void)
{
    bool idle = true;
    for (unsigned i = 0; i < SLOTS; i++) {
        idle = idle && !world.slots[i].busy;
    }
    return idle;
}

static bool device_is_drained(void)
{
    return virtio_io_drained(&world.block->virtio.device);
}

static bool cache_is_empty(void)
{
    return block_cache_bytes(world.guest.vm->devices) == 0;
}

/* The drive works, and time passes only when nothing else can happen. */
static void run_until(bool (*done)(void), const char *violation)
{
    world.fails = false;
    lease_set(true);
    for (unsigned turns = 0; world.violation == NULL && !done(); serve()) {
        if (world.transfer_count > 0) {
            drive_step();
        } else {
            require(++turns < TURNS_MAX, violation);
            world.now_ns += turns > 1 ? NS_PER_S : 0;
        }
    }
}

static void cache_switch(bool off)
{
    world.cache_off = off;
    driver_write(&world.guest.driver, world.guest.driver.config + 32, !off, 1);
    for (unsigned i = 0; !off && i < SLOTS; i++) {
        world.slots[i].through = !world.flushes;
    }
}

static void disturb(void)
{
    struct device *device = &world.block->virtio.device;
    switch (below(10)) {
    case 0:
        device->ops->io_stop(device);
        run_until(device_is_drained, "a stop never ends");
        require_on_drive(world.completed, 0, world.span, "a stop misses a completed write");
        device->ops->io_start(device);
        break;
    case 1:
        block_cache_bypass(device, true);
        run_until(cache_is_empty, "a bypass never drains");
        require_on_drive(world.completed, 0, world.span, "a snapshot misses a completed write");
        world.bypassed = true;
        break;
    case 2:
        run_until(guest_is_idle, "a request never ends");
        if (world.violation == NULL) {
            driver_load(); /* at once, though write-backs are in flight */
        }
        break;
    case 3:
        guest_crash();
        guest_start();
        world.bypassed = false;
        break;
    case 4:
        lease_set(false);
        break;
    case 5:
        world.fails = true;
        break;
    case 6:
        cache_switch(true);
        break;
    case 7:
        block_cache_settle(device, world.now_ns + below(10) * NS_PER_S);
        break;
    case 8:
        block_cache_enable(device, NULL, 0);
        break;
    default:
        world.now_ns += below(7000) * NS_PER_MS;
    }
}

static void recover(void)
{
    struct device *device = &world.block->virtio.device;
    world.fails = world.bypassed = false;
    lease_set(true);
    cache_switch(false);
    block_cache_bypass(device, false);
    block_cache_settle(device, 0);
    block_cache_enable(device, &world.block->path, 1);
}

static const char *run_seed(unsigned seed, enum mutation mutation)
{
    static const uint32_t spans[] = {SLOT_SECTORS * 2, SECTORS / 8, SECTORS};
    memset(&world, 0, sizeof(world));
    world.mutation = mutation;
    world.seed = (seed + 1) * UINT64_C(0x9e3779b97f4a7c15);
    world.span = spans[seed % 3];
    world.flush_odds = seed % 2 == 0 ? 20 : 2000;
    guest_start();
    for (unsigned step = 0; step < STEPS && world.violation == NULL; step++) {
        if (below(seed % 4 == 3 ? 2000 : 120) == 0) {
            disturb();
        } else if (below(60) == 0) {
            recover();
        }
        request_issue(below(SLOTS));
        world.now_ns += NS_PER_MS;
        serve();
        for (unsigned count = below(4 + world.transfer_count / 16); count > 0 && world.transfer_count > 0; count--) {
            drive_step();
            serve();
        }
        require(!world.bypassed || cache_is_empty(), "a bypassed cache fills again");
    }
    run_until(guest_is_idle, "a request never ends");
    run_until(cache_is_empty, "old writes stay in the cache");
    require_on_drive(world.completed, 0, world.span, "a completed write is lost");
    guest_crash();
    return world.violation;
}

static void test_the_disk_equals_the_reference(void **state)
{
    const char *wanted = getenv("DROVER_SEEDS");
    unsigned long seeds = wanted != NULL ? strtoul(wanted, NULL, 10) : SEEDS;
    uint64_t most_bytes = 0;
    for (unsigned seed = 0; seed < seeds; seed++) {
        if (run_seed(seed, NO_MUTATION) != NULL) {
            fail_msg("seed %u: %s", seed, world.violation);
        }
        most_bytes = world.most_bytes > most_bytes ? world.most_bytes : most_bytes;
    }
    assert_int_equal(most_bytes, DISK_CACHE_BYTES);
}

static void test_each_mutation_is_found(void **state)
{
    for (unsigned mutation = NO_MUTATION + 1; mutation < MUTATION_COUNT; mutation++) {
        unsigned seed = 0;
        while (seed < SEEDS && run_seed(seed, mutation) == NULL) {
            seed++;
        }
        if (seed == SEEDS) {
            fail_msg("mutation %u passes", mutation);
        }
        print_message("mutation %u, seed %u: %s\n", mutation, seed, world.violation);
    }
}

/* Returns whether it was cached, after the cache has aged. */
static bool write_and_wait(void)
{
    uint16_t head;
    uint32_t written;
    block_driver_request_add(&world.guest, BLOCK_DRIVER_OUT, 0, BLOCK_DRIVER_PAYLOAD_GPA, BLOCK_DISK_ALIGN_MAX);
    block_io_run(world.block, 0);
    bool cached = !cache_is_empty();
    while (!driver_used(&world.guest.driver, 0, &head, &written)) {
        drive_step();
    }
    run_until(cache_is_empty, "old writes stay in the cache");
    world.now_ns += 60 * NS_PER_S;
    return cached;
}

static void test_a_guest_that_never_flushes_is_written_through(void **state)
{
    uint16_t head;
    uint32_t written;
    memset(&world, 0, sizeof(world));
    world.seed = 1;
    guest_start();
    assert_true(driver_start(&world.guest.driver, BLOCK_FEATURE_FLUSH, 1, 64));
    assert_true(write_and_wait());
    assert_true(write_and_wait());
    assert_false(write_and_wait());
    block_driver_request_add(&world.guest, BLOCK_DRIVER_FLUSH, 0, 0, 0);
    block_io_run(world.block, 0);
    assert_true(driver_used(&world.guest.driver, 0, &head, &written));
    for (unsigned i = 0; i < 3; i++) {
        assert_true(write_and_wait());
    }
    guest_crash();
    assert_null(world.violation);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_disk_equals_the_reference),
        cmocka_unit_test(test_each_mutation_is_found),
        cmocka_unit_test(test_a_guest_that_never_flushes_is_written_through),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
