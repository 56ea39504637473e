/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers pings on all virtio-net and e1000e NICs: on every queue and VLAN, for any IP address, and also to broadcasts.
 * A NIC also answers for, and from, each MAC address xx:00:5e:00:xx:NN, where NN is its own last byte.
 * It polls on a timer, and never announces itself. It prints "ready", and "REFLECTED" if it receives a frame of its own.
 */
#include "guest.h"

#define ECAM         0xe0000000u
#define PORTS_MAX    8u
#define RING_SIZE    64u
#define BUFFER_BYTES 256u
#define HEADER_BYTES 12u
#define POLL_MS      5u

#define REG(type, address) (*(volatile type *)(uintptr_t)(address))

/* virtio 1.2, 4.1.4.3 */
enum { FEATURE_SELECT = 8, FEATURES = 12, STATUS = 20, QUEUE_SELECT = 22, QUEUE_SIZE = 24, QUEUE_ENABLE = 28 };
enum { QUEUE_NOTIFY = 30, QUEUE_DESCRIPTORS = 32, QUEUE_AVAILABLE = 40, QUEUE_USED = 48 };
enum { FEATURE_MAC = 1 << 5, FEATURE_MERGE = 1 << 15, FEATURE_CONTROL = 1 << 17, FEATURE_QUEUES = 1 << 22 };
enum { DESC_NEXT = 1, DESC_WRITE = 2 };
/* 82574, 10.2 */
enum {
    RCTL = 0x100,
    TCTL = 0x400,
    RECEIVE_RING = 0x2800,
    TRANSMIT_RING = 0x3800,
    RING_LENGTH = 8,
    RING_TAIL = 0x18,
    RAL = 0x5400
};
enum { RCTL_VALUE = 0x0403800a /* 256 bytes, promiscuous, no CRC */, TCTL_VALUE = 2, SEND_AND_REPORT = 0x0b000000 };

/* Both models have descriptors of this shape. An e1000e has its status in `flags`, and uses nothing else here. */
struct ring {
    volatile struct descriptor {
        uint64_t address;
        uint32_t size;
        uint16_t flags, next;
    } descriptors[RING_SIZE];
    volatile struct {
        uint16_t flags, index, ring[RING_SIZE];
    } available;
    volatile struct {
        uint16_t flags, index;
        struct {
            uint32_t head, size;
        } ring[RING_SIZE];
    } used __attribute__((aligned(64)));
    uint32_t doorbell __attribute__((aligned(64)));
    uint16_t number;
} __attribute__((aligned(128)));

/* A pair of queues. Both complete their buffers in order. */
static struct port {
    struct ring receive, transmit, control;
    uint8_t in[RING_SIZE][BUFFER_BYTES], out[RING_SIZE][BUFFER_BYTES];
    uint64_t mac;
    uint16_t received, sent;
    bool is_e1000e;
} ports[PORTS_MAX];
static unsigned port_count;

void guest_interrupt(void)
{
    apic_end_of_interrupt();
}

static void copy(void *to, const void *from, size_t size)
{
    __asm__ volatile("rep movsb" : "+D"(to), "+S"(from), "+c"(size) : : "memory");
}

static struct port *port_add(uint32_t mac_register)
{
    if (port_count == PORTS_MAX) {
        print("FAILED: too many queues\n");
        power_off();
    }
    struct port *port = &ports[port_count++];
    port->mac = REG(uint32_t, mac_register) | (uint64_t)(REG(uint32_t, mac_register + 4) & 0xffff) << 32;
    for (unsigned i = 0; i < RING_SIZE; i++) {
        port->receive.descriptors[i] = (struct descriptor){(uintptr_t)port->in[i], BUFFER_BYTES, DESC_WRITE, 0};
        port->transmit.descriptors[i].address = (uintptr_t)port->out[i];
    }
    return port;
}

static void e1000e_set_up(uint32_t base)
{
    struct port *port = port_add(base + RAL);
    port->is_e1000e = true;
    port->receive.doorbell = base + RECEIVE_RING + RING_TAIL;
    port->transmit.doorbell = base + TRANSMIT_RING + RING_TAIL;
    for (unsigned i = 0; i < RING_SIZE; i++) {
        port->transmit.descriptors[i].flags = 1;
    }
    REG(uint32_t, base + RECEIVE_RING) = (uint32_t)(uintptr_t)&port->receive;
    REG(uint32_t, base + TRANSMIT_RING) = (uint32_t)(uintptr_t)&port->transmit;
    REG(uint32_t, base + RECEIVE_RING + RING_LENGTH) = sizeof(port->receive.descriptors);
    REG(uint32_t, base + TRANSMIT_RING + RING_LENGTH) = sizeof(port->transmit.descriptors);
    REG(uint32_t, base + TCTL) = TCTL_VALUE;
    REG(uint32_t, base + RCTL) = RCTL_VALUE;
    REG(uint32_t, port->receive.doorbell) = RING_SIZE - 1;
}

struct virtio {
    uint32_t common, notify, notify_step, config;
};

static void queue_set_up(const struct virtio *nic, struct ring *ring, unsigned number, uint16_t offered)
{
    for (uint16_t i = 0; i < RING_SIZE; i++) {
        ring->available.ring[i] = i;
    }
    ring->available.flags = 1; /* no interrupts */
    ring->available.index = offered;
    ring->number = (uint16_t)number;
    REG(uint16_t, nic->common + QUEUE_SELECT) = ring->number;
    REG(uint16_t, nic->common + QUEUE_SIZE) = RING_SIZE;
    REG(uint32_t, nic->common + QUEUE_DESCRIPTORS) = (uint32_t)(uintptr_t)ring;
    REG(uint32_t, nic->common + QUEUE_AVAILABLE) = (uint32_t)(uintptr_t)&ring->available;
    REG(uint32_t, nic->common + QUEUE_USED) = (uint32_t)(uintptr_t)&ring->used;
    REG(uint16_t, nic->common + QUEUE_ENABLE) = 1;
    ring->doorbell = nic->notify + nic->notify_step * REG(uint16_t, nic->common + QUEUE_NOTIFY);
}

static struct virtio virtio_find(uint32_t space)
{
    struct virtio nic = {0};
    for (uint32_t at = space + REG(uint8_t, space + 0x34); at != space; at = space + REG(uint8_t, at + 1)) {
        unsigned kind = REG(uint8_t, at) == 9 ? REG(uint8_t, at + 3) : 0;
        uint32_t where = (REG(uint32_t, space + 0x10 + 4u * REG(uint8_t, at + 4)) & ~0xfu) + REG(uint32_t, at + 8);
        if (kind == 1) {
            nic.common = where;
        } else if (kind == 2) {
            nic.notify = where;
            nic.notify_step = REG(uint32_t, at + 16);
        } else if (kind == 4) {
            nic.config = where;
        }
    }
    if (nic.common == 0 || nic.config == 0) {
        print("FAILED: a capability is missing\n");
        power_off();
    }
    return nic;
}

/* Uses two pairs at most, so that a NIC with more has unused ones. */
static void virtio_set_up(struct virtio nic)
{
    static uint8_t use_two_pairs[] = {4, 0, 2, 0}, result;
    unsigned pairs = REG(uint16_t, nic.config + 8);
    REG(uint8_t, nic.common + STATUS) = 3;
    REG(uint32_t, nic.common + FEATURES) =
        FEATURE_MAC | FEATURE_MERGE | (pairs > 1 ? FEATURE_CONTROL | FEATURE_QUEUES : 0);
    REG(uint32_t, nic.common + FEATURE_SELECT) = 1;
    REG(uint32_t, nic.common + FEATURES) = 1; /* VERSION_1 */
    REG(uint8_t, nic.common + STATUS) = 3 | 8;
    for (unsigned pair = 0; pair < pairs && pair < 2; pair++) {
        struct port *port = port_add(nic.config);
        queue_set_up(&nic, &port->receive, 2 * pair, RING_SIZE);
        queue_set_up(&nic, &port->transmit, 2 * pair + 1, 0);
        if (pair == 1) {
            port->control.descriptors[0] =
                (struct descriptor){(uintptr_t)use_two_pairs, sizeof(use_two_pairs), DESC_NEXT, 1};
            port->control.descriptors[1] = (struct descriptor){(uintptr_t)&result, 1, DESC_WRITE, 0};
            queue_set_up(&nic, &port->control, 2 * pairs, 1);
        }
    }
    REG(uint8_t, nic.common + STATUS) = 3 | 8 | 4;
}

static bool has_address(const struct port *port, uint64_t mac)
{
    return mac == port->mac || ((mac & 0xffffff01) == 0x005e0000 && mac >> 40 == port->mac >> 40);
}

/* False: `in` is no ping for this port. */
static bool reply_make(const struct port *port, const uint8_t *in, uint8_t *out, size_t size)
{
    uint64_t destination = 0, source = 0;
    copy(&destination, in, 6);
    copy(&source, in + 6, 6);
    if (has_address(port, source)) {
        print("REFLECTED\n");
    }
    unsigned ip = in[12] == 0x81 ? 18 : 14, icmp = ip + 20;
    if ((!has_address(port, destination) && in[0] != 0xff) || in[ip - 2] != 8 || in[ip - 1] != 0 || in[ip + 9] != 1 ||
        in[icmp] != 8) {
        return false;
    }
    copy(out, in, size);
    copy(out, &source, 6);
    copy(out + 6, in[0] == 0xff ? &port->mac : &destination, 6);
    copy(out + ip + 12, in + ip + 16, 4);
    copy(out + ip + 16, in + ip + 12, 4);
    unsigned sum = (unsigned)(in[icmp + 2] << 8 | in[icmp + 3]) + 0x800;
    sum += sum >> 16;
    out[icmp] = 0;
    out[icmp + 2] = (uint8_t)(sum >> 8);
    out[icmp + 3] = (uint8_t)sum;
    return true;
}

static void virtio_serve(struct port *port)
{
    uint16_t before = port->received;
    for (; port->received != port->receive.used.index && (uint16_t)(port->sent - port->transmit.used.index) < RING_SIZE;
         port->received++) {
        unsigned in = port->received % RING_SIZE, out = port->sent % RING_SIZE;
        uint32_t size = port->receive.used.ring[in].size;
        if (size > HEADER_BYTES &&
            reply_make(port, port->in[in] + HEADER_BYTES, port->out[out] + HEADER_BYTES, size - HEADER_BYTES)) {
            port->transmit.descriptors[out].size = size;
            port->sent++;
        }
    }
    if (port->received != before) {
        __atomic_signal_fence(__ATOMIC_SEQ_CST);
        port->transmit.available.index = port->sent;
        port->receive.available.index = (uint16_t)(port->received + RING_SIZE);
        REG(uint16_t, port->transmit.doorbell) = port->transmit.number;
        REG(uint16_t, port->receive.doorbell) = port->receive.number;
    }
}

static void e1000e_serve(struct port *port)
{
    uint16_t before = port->received;
    for (;; port->received++) {
        unsigned in = port->received % RING_SIZE, out = port->sent % RING_SIZE;
        if ((port->receive.descriptors[in].flags & port->transmit.descriptors[(out + 1) % RING_SIZE].flags & 1) == 0) {
            break;
        }
        uint32_t size = port->receive.descriptors[in].size & 0xffff;
        if (reply_make(port, port->in[in], port->out[out], size)) {
            port->transmit.descriptors[out].size = size | SEND_AND_REPORT;
            port->transmit.descriptors[out].flags = 0;
            port->sent++;
        }
        port->receive.descriptors[in].flags = 0;
    }
    if (port->received != before) {
        __atomic_signal_fence(__ATOMIC_SEQ_CST);
        REG(uint32_t, port->transmit.doorbell) = port->sent % RING_SIZE;
        REG(uint32_t, port->receive.doorbell) = (port->received + RING_SIZE - 1) % RING_SIZE;
    }
}

void guest_main(struct guest_start_info *info)
{
    (void)info;
    for (uint32_t space = ECAM; space < ECAM + (32u << 15); space += 1u << 15) {
        uint32_t id = REG(uint32_t, space);
        if (id == 0x10411af4) {
            REG(uint16_t, space + 4) = 6; /* memory and bus mastering */
            virtio_set_up(virtio_find(space));
        } else if (id == 0x10d38086) {
            REG(uint16_t, space + 4) = 6;
            e1000e_set_up(REG(uint32_t, space + 0x10) & ~0xfu);
        }
    }
    print("ready\n");
    interrupts_each_ms(POLL_MS);
    for (;;) {
        for (unsigned i = 0; i < port_count; i++) {
            (ports[i].is_e1000e ? e1000e_serve : virtio_serve)(&ports[i]);
        }
        __asm__ volatile("sti; hlt" : : : "memory");
    }
}
