/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads or writes the first virtio-blk disk for benchmarks: "count" requests of "bytes" each, "depth" of them at a time,
 * "write=1", "random=1" or one after the other, over "span" MiB from "start" MiB; "seed" selects other random places;
 * "flush=1" makes every second request a flush, and "sync=1" adds one at the end. "warm" requests come first, by default a tenth more.
 * Says "begin" and "end". Sleeps until its interrupt
 * comes; asks for one per request that comes back, as drivers do.
 */
#include "guest.h"
#include "virtio.h"

#define BLOCK          0x10421af4u
#define APIC_EOI       0xb0
#define EVENT_INDEX    (1u << 29)
#define FEATURE_FLUSH  (1u << 9) /* so that writes need not go through */
#define DEPTH_MAX      32u
#define BYTES_MAX      (256u << 10)
#define SECTOR         512u

struct header {
    uint32_t type, reserved;
    uint64_t sector;
};

static struct virtio_queue queue;
static struct header headers[DEPTH_MAX];
static volatile uint8_t statuses[DEPTH_MAX];
static uint8_t data[DEPTH_MAX][BYTES_MAX] __attribute__((aligned(4096)));
static uint16_t used_seen;
static uint64_t seed = 88172645463325252u;

void guest_interrupt(void)
{
    apic_write(APIC_EOI, 0);
}

static _Noreturn void fail(const char *why)
{
    print("FAILED: ");
    print(why);
    print("\n");
    power_off();
}

static uint64_t next_random(void)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return seed;
}

/* Without bytes it is a flush. */
static void request_add(unsigned index, bool write, uint64_t sector, uint32_t bytes)
{
    uint16_t first = (uint16_t)(3 * index);
    headers[index] = (struct header){.type = write ? 1 : 0, .sector = sector};
    if (bytes == 0) {
        headers[index] = (struct header){.type = 4};
    }
    if (write) { /* no two writes are equal */
        uint64_t now = tsc_read();
        __builtin_memcpy(data[index], &now, sizeof(now));
    }
    statuses[index] = 0xff;
    queue.descriptors[first].address = (uintptr_t)&headers[index];
    queue.descriptors[first].size = sizeof(struct header);
    queue.descriptors[first].flags = DESC_NEXT;
    queue.descriptors[first].next = (uint16_t)(first + (bytes == 0 ? 2 : 1));
    queue.descriptors[first + 1].address = (uintptr_t)data[index];
    queue.descriptors[first + 1].size = bytes;
    queue.descriptors[first + 1].flags = (uint16_t)(DESC_NEXT | (write ? 0 : DESC_WRITE));
    queue.descriptors[first + 1].next = (uint16_t)(first + 2);
    queue.descriptors[first + 2].address = (uintptr_t)&statuses[index];
    queue.descriptors[first + 2].size = 1;
    queue.descriptors[first + 2].flags = DESC_WRITE;
    queue.available.ring[queue.available.index % QUEUE_SIZE] = first;
    __atomic_store_n(&queue.available.index, (uint16_t)(queue.available.index + 1),
                     __ATOMIC_RELEASE);
}

/* Notifies if the device wants it, for what was added since `before`. */
static void device_notify(uint16_t before)
{
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
    uint16_t event = *(volatile uint16_t *)&queue.used.available_event;
    uint16_t now = queue.available.index;
    if ((uint16_t)(now - event - 1) < (uint16_t)(now - before)) {
        *queue.notify = 0;
    }
}

struct plan {
    uint64_t count, start, span, bytes;
    bool write, random, flush;
};

static void plan_run(const struct plan *plan, unsigned depth)
{
    uint64_t places = plan->span / plan->bytes;
    uint64_t begun = 0, back = 0;
    uint16_t free_slots[DEPTH_MAX];
    unsigned free_count = depth;
    for (unsigned i = 0; i < depth; i++) {
        free_slots[i] = (uint16_t)i;
    }
    while (back < plan->count) {
        uint16_t before = queue.available.index;
        while (free_count > 0 && begun < plan->count) {
            uint64_t place = (plan->random ? next_random() : begun) % places;
            request_add(free_slots[--free_count], plan->write,
                        (plan->start + place * plan->bytes) / SECTOR,
                        plan->flush && begun % 2 == 1 ? 0 : (uint32_t)plan->bytes);
            begun++;
        }
        if (before != queue.available.index) {
            device_notify(before);
        }
        virtio_wait(&queue, used_seen);
        while (__atomic_load_n(&queue.used.index, __ATOMIC_ACQUIRE) != used_seen) {
            unsigned index = queue.used.ring[used_seen % QUEUE_SIZE].head / 3;
            if (statuses[index] != 0) {
                fail("a request was not served");
            }
            free_slots[free_count++] = (uint16_t)index;
            used_seen++;
            back++;
        }
    }
}

static void disk_flush(void)
{
    uint16_t before = queue.available.index;
    request_add(0, false, 0, 0);
    device_notify(before);
    virtio_wait(&queue, used_seen++);
    if (statuses[0] != 0) {
        fail("the flush was not served");
    }
}

void guest_main(struct guest_start_info *info)
{
    struct plan plan = {
        .count = argument_number(info, "count", 10000),
        .bytes = argument_number(info, "bytes", 4096),
        .start = argument_number(info, "start", 0) << 20,
        .span = argument_number(info, "span", 64) << 20,
        .write = argument_number(info, "write", 0) != 0,
        .flush = argument_number(info, "flush", 0) != 0,
        .random = argument_number(info, "random", 0) != 0,
    };
    uint64_t depth = argument_number(info, "depth", 1);
    if (depth == 0 || depth > DEPTH_MAX || plan.bytes % SECTOR != 0 || plan.bytes == 0 ||
        plan.bytes > BYTES_MAX || plan.span < plan.bytes) {
        fail("arguments make no sense");
    }
    seed += argument_number(info, "seed", 0);
    interrupts_on();
    if (!virtio_start(BLOCK, EVENT_INDEX | FEATURE_FLUSH, &queue, 1)) {
        fail("no virtio-blk");
    }
    struct plan warm = plan;
    warm.count = argument_number(info, "warm", plan.count / 10);
    plan_run(&warm, (unsigned)depth);
    print("begin\n");
    plan_run(&plan, (unsigned)depth);
    if (argument_number(info, "sync", 0) != 0) {
        disk_flush();
    }
    print("end\n");
    for (;;) {
        __asm__ volatile("hlt");
    }
}
