/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A TCP echo server on the first virtio NIC, for machines whose KVM is too slow for Linux. It answers on every IPv4
 * address and port, but answers no ARP and no FIN.
 *
 * It keeps no state, so a client must wait for each reply. Only the reply acknowledges a request. Whichever of the two is
 * lost, the client therefore retransmits, and gets the same reply.
 *
 * Arguments: used=MIB that hold something, and hot=MIB of them, of which each request dirties a few pages.
 */
#include "guest.h"
#include "virtio.h"

#define NIC               0x10411af4u
#define FEATURE_MAC       (1u << 5)
#define USED_START        UINT64_C(0x1000000)
#define PAGE_BYTES        4096u
#define MIB_PAGES         256u
#define PAGES_PER_REQUEST 8u
#define IP_BYTES          20u
#define TCP_BYTES         20u
#define SWAP(a, b)                                                                                                     \
    do {                                                                                                               \
        __typeof__(a) kept = (a);                                                                                      \
        (a) = (b);                                                                                                     \
        (b) = kept;                                                                                                    \
    } while (0)

enum { RECEIVE, TRANSMIT, QUEUES };
enum { TYPE_IPV4 = 0x800, IPV4_NO_OPTIONS = 0x45, PROTOCOL_TCP = 6, TCP_SYN = 0x02, TCP_ACK = 0x10 };

struct mac {
    uint8_t bytes[6];
};

/* Numbers are in network byte order. */
struct __attribute__((packed)) frame {
    uint32_t virtio_header[3];
    struct mac to_mac, from_mac;
    uint16_t type;

    uint8_t version, service;
    uint16_t ip_bytes, id, fragment;
    uint8_t hops, protocol;
    uint16_t ip_checksum;
    uint32_t from_ip, to_ip;

    uint16_t from_port, to_port;
    uint32_t sequence, acknowledged;
    uint8_t data_offset, flags;
    uint16_t window, checksum, urgent;
    uint8_t data[1500];
};

static struct virtio_queue queues[QUEUES];
static struct frame frames[QUEUE_SIZE];

void guest_interrupt(void)
{
    apic_end_of_interrupt();
}

/* RFC 1071, of `size` bytes from `offset` on. */
static uint16_t checksum(const struct frame *frame, size_t offset, uint32_t size, uint32_t sum)
{
    const uint8_t *bytes = (const uint8_t *)frame + offset;
    for (uint32_t i = 0; i + 1 < size; i += 2) {
        sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
    }
    sum += size % 2 != 0 ? (uint32_t)bytes[size - 1] << 8 : 0;
    sum = (sum & 0xffff) + (sum >> 16);
    return __builtin_bswap16((uint16_t)~(sum + (sum >> 16)));
}

/* Turns a request into its reply, and returns the reply's size: 0 if there is none. */
static uint32_t reply_make(struct frame *frame)
{
    bool opens = (frame->flags & TCP_SYN) != 0;
    /* The reply to a SYN accepts no option, so later segments have none. */
    uint32_t data_bytes = opens ? 0 : __builtin_bswap16(frame->ip_bytes) - IP_BYTES - TCP_BYTES;
    if (frame->type != __builtin_bswap16(TYPE_IPV4) || frame->version != IPV4_NO_OPTIONS ||
        frame->protocol != PROTOCOL_TCP || data_bytes > sizeof(frame->data) || (!opens && data_bytes == 0)) {
        return 0;
    }
    SWAP(frame->from_mac, frame->to_mac);
    SWAP(frame->from_ip, frame->to_ip);
    SWAP(frame->from_port, frame->to_port);
    SWAP(frame->sequence, frame->acknowledged);
    frame->acknowledged = __builtin_bswap32(__builtin_bswap32(frame->acknowledged) + data_bytes + opens);
    frame->data_offset = TCP_BYTES / 4 << 4;
    frame->flags |= TCP_ACK;
    frame->virtio_header[0] = frame->virtio_header[2] = frame->ip_checksum = frame->checksum = 0;
    uint32_t tcp_bytes = TCP_BYTES + data_bytes;
    frame->ip_bytes = __builtin_bswap16((uint16_t)(IP_BYTES + tcp_bytes));
    frame->ip_checksum = checksum(frame, offsetof(struct frame, version), IP_BYTES, 0);
    frame->checksum = checksum(frame, offsetof(struct frame, from_ip), 2 * sizeof(frame->from_ip) + tcp_bytes,
                               PROTOCOL_TCP + tcp_bytes);
    return offsetof(struct frame, data) + data_bytes;
}

static void frame_offer(uint16_t direction, uint16_t index, uint32_t size)
{
    struct virtio_queue *queue = &queues[direction];
    queue->descriptors[index].address = (uintptr_t)&frames[index];
    queue->descriptors[index].size = size;
    queue->descriptors[index].flags = direction == RECEIVE ? DESC_WRITE : 0;
    queue->available.ring[queue->available.index % QUEUE_SIZE] = index;
    __atomic_store_n(&queue->available.index, (uint16_t)(queue->available.index + 1), __ATOMIC_SEQ_CST);
    *queue->notify = direction;
}

static void page_dirty(uint64_t page)
{
    *(volatile uint64_t *)(uintptr_t)(USED_START + page * PAGE_BYTES) += 1;
}

void guest_main(struct guest_start_info *info)
{
    uint64_t used = argument_number(info, "used", 1) * MIB_PAGES, hot = argument_number(info, "hot", 1) * MIB_PAGES;
    uint64_t dirtied = 0;
    interrupts_on();
    if (hot == 0 || hot > used || USED_START + used * PAGE_BYTES > memory_end(info) ||
        !virtio_start(NIC, FEATURE_MAC, queues, QUEUES)) {
        print("FAILED: it needs a virtio NIC, and 0 < hot <= used < memory\n");
        power_off();
    }
    for (uint64_t page = 0; page < used; page++) {
        page_dirty(page);
    }
    for (uint16_t i = 0; i < QUEUE_SIZE; i++) {
        frame_offer(RECEIVE, i, sizeof(struct frame));
    }
    for (uint16_t received = 0, sent = 0;; received++) {
        virtio_wait(&queues[RECEIVE], received);
        uint16_t index = (uint16_t)queues[RECEIVE].used.ring[received % QUEUE_SIZE].head;
        uint32_t size = reply_make(&frames[index]);
        if (size != 0) {
            frame_offer(TRANSMIT, index, size);
            for (unsigned i = 0; i < PAGES_PER_REQUEST; i++) {
                page_dirty(dirtied++ % hot);
            }
            virtio_wait(&queues[TRANSMIT], sent++);
        }
        frame_offer(RECEIVE, index, sizeof(struct frame));
    }
}
