/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frames of the guest to the tap. A descriptor is 16 bytes (82574, 7.2.10):
 *
 *   legacy   address u64 | length u16 | sum at u8 | command u8 | status u8 | sum from u8 | tag u16
 *   context  IP from u8, sum at u8, end u16 | transport the same | length u20, type u4, command u8 | status, header u8, segment u16
 *   data     address u64 | length u20, type u4, command u8 | status u8 | options u8 | tag u16
 *
 * The frame is copied before it is judged. Checksums of TCP and UDP, and long TCP packets, are left to the host's kernel.
 */
#include <errno.h>
#include <linux/virtio_net.h>
#include <string.h>
#include <sys/uio.h>

#include "base/log.h"
#include "vmm/devices/e1000e_internal.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/vm.h"

#define DESC_BYTES       E1000E_DESC_BYTES
#define ADDRESSES        12u /* bytes of a frame before its type */
#define TAG_BYTES        4u
#define FRAME_MIN        60u
#define STATUS_DONE      1
#define TYPE_DATA        1u
#define OPTION_IP        1u
#define OPTION_TRANSPORT 2u

enum {
    COMMAND_END = 0x01,
    COMMAND_SUM = 0x04,      /* of a legacy one */
    COMMAND_SEGMENTS = 0x04, /* of the others */
    COMMAND_REPORT = 0x08,
    COMMAND_EXTENDED = 0x20,
    COMMAND_TAG = 0x40,
};
enum { CONTEXT_TCP = 0x01, CONTEXT_IPV4 = 0x02 };

struct descriptor {
    uint64_t address;
    uint32_t length, type;
    uint8_t command, options;
    uint16_t tag;
};

static uint16_t get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

static void put_u16(uint8_t *at, uint32_t value)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static uint16_t fold(uint64_t sum)
{
    while (sum >> 16 != 0) {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    return (uint16_t)sum;
}

static uint16_t sum_of(const uint8_t *data, size_t size)
{
    uint64_t sum = 0;
    for (size_t i = 0; i + 1 < size; i += 2) {
        sum += get_u16(data + i);
    }
    return fold(sum + (size % 2 != 0 ? (uint64_t)data[size - 1] << 8 : 0));
}

/* ---- a whole frame ---------------------------------------------------------------- */

/* As the guest's system expects of the card: from `ip_start` to `ip_end`, both inclusive; 0: to the frame's end. */
static bool ip_sum(struct e1000e_frame *frame)
{
    const struct e1000e_context *context = &frame->context;
    size_t end = context->ip_end != 0 ? (size_t)context->ip_end + 1 : frame->size;
    if (end > frame->size || context->ip_start >= end || context->ip_sum + 2u > end) {
        return false;
    }
    put_u16(frame->data + context->ip_sum, (uint16_t)~sum_of(frame->data + context->ip_start, end - context->ip_start));
    return true;
}

/*
 * The system leaves lengths out of what the card cuts: of the IP header, and of the pseudo header's sum in TCP's. The host's
 * kernel wants to see them, of the whole packet.
 */
static bool lengths_fill(struct e1000e_frame *frame)
{
    const struct e1000e_context *context = &frame->context;
    bool is_v4 = (context->command & CONTEXT_IPV4) != 0;
    uint8_t *ip = frame->data + context->ip_start;
    size_t header = is_v4 ? 20 : 40;
    if ((context->command & CONTEXT_TCP) == 0 || context->segment_bytes == 0 ||
        context->ip_start + header > context->transport_start || context->transport_start + 20u > frame->size ||
        context->transport_sum + 2u > frame->size || context->transport_sum < context->transport_start ||
        frame->size - context->ip_start > UINT16_MAX) {
        return false;
    }
    if (is_v4) {
        put_u16(ip + 2, frame->size - context->ip_start);
        put_u16(ip + 10, 0);
        put_u16(ip + 10, (uint16_t)~sum_of(ip, (size_t)context->transport_start - context->ip_start));
    } else {
        put_u16(ip + 4, frame->size - context->ip_start - 40);
    }
    uint8_t *sum = frame->data + context->transport_sum;
    put_u16(sum, fold((uint64_t)get_u16(sum) + frame->size - context->transport_start));
    return true;
}

/* The tap's header. False: the frame makes no sense. */
static bool header_make(struct e1000e_frame *frame, struct virtio_net_hdr_v1 *ret_header)
{
    const struct e1000e_context *context = &frame->context;
    struct virtio_net_hdr_v1 header = {0};
    unsigned shift = frame->tagged ? TAG_BYTES : 0; /* it is not in the frame yet */
    if (frame->segments) {
        if (!lengths_fill(frame)) {
            return false;
        }
        header.gso_type = (context->command & CONTEXT_IPV4) != 0 ? VIRTIO_NET_HDR_GSO_TCPV4 : VIRTIO_NET_HDR_GSO_TCPV6;
        header.gso_size = context->segment_bytes;
        header.hdr_len = (uint16_t)(context->header_bytes + shift);
    } else if (frame->sums_ip && !ip_sum(frame)) {
        return false;
    }
    if (frame->sums_transport || frame->segments) {
        if (frame->sum_at < frame->sum_start || frame->sum_at + 2u > frame->size) {
            return false;
        }
        header.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM;
        header.csum_start = (uint16_t)(frame->sum_start + shift);
        header.csum_offset = (uint16_t)(frame->sum_at - frame->sum_start);
    }
    *ret_header = header;
    return true;
}

static void spoofed(struct e1000e *card, const uint8_t *source)
{
    if (!card->spoof_logged) {
        card->spoof_logged = true;
        log_warn(vm_log(card->vm),
                 "tap %s: the guest sends from %02x:%02x:%02x:%02x:%02x:%02x, which is not its address; these frames "
                 "are dropped (any-mac allows them)",
                 card->tap.name, source[0], source[1], source[2], source[3], source[4], source[5]);
    }
}

static void frame_send(struct e1000e *card, struct e1000e_frame *frame)
{
    struct virtio_net_hdr_v1 header;
    uint8_t tag[TAG_BYTES];
    if (frame->too_long || frame->size < NET_ETHERNET_SIZE || !header_make(frame, &header)) {
        return;
    }
    if (!net_filter_may_send(&card->filter, frame->data + NET_MAC_SIZE)) {
        spoofed(card, frame->data + NET_MAC_SIZE);
        return;
    }
    if (frame->size < FRAME_MIN) {
        memset(frame->data + frame->size, 0, FRAME_MIN - frame->size);
        frame->size = FRAME_MIN;
    }
    put_u16(tag, *e1000e_reg(card, E1000E_VET));
    put_u16(tag + 2, frame->tag);
    uint8_t head[NET_SNOOP_HEAD_SIZE];
    size_t rest_at = ADDRESSES + (frame->tagged ? TAG_BYTES : 0), rest_size = frame->size - ADDRESSES;
    rest_size = rest_size < sizeof(head) - rest_at ? rest_size : sizeof(head) - rest_at;
    memcpy(head, frame->data, ADDRESSES);
    memcpy(head + ADDRESSES, tag, TAG_BYTES);
    memcpy(head + rest_at, frame->data + ADDRESSES, rest_size);
    net_nic_sent(&card->nic, head, rest_at + rest_size);
    const struct iovec parts[] = {{&header, sizeof(header)},
                                  {frame->data, ADDRESSES},
                                  {tag, frame->tagged ? TAG_BYTES : 0},
                                  {frame->data + ADDRESSES, frame->size - ADDRESSES}};
    /* A full queue or a malformed packet: dropped, as on a wire. */
    (void)!writev(card->tap.fds[0], parts, sizeof(parts) / sizeof(parts[0]));
    e1000e_count(card, true, frame->data, frame->size);
    atomic_fetch_add_explicit(&card->transmitted, 1, memory_order_relaxed);
}

/* ---- descriptors ------------------------------------------------------------------ */

void e1000e_context_take(struct e1000e_frame *frame, const uint8_t raw[E1000E_DESC_BYTES])
{
    memcpy(frame->raw_context, raw, E1000E_DESC_BYTES);
    frame->context = (struct e1000e_context){
        .ip_start = raw[0],
        .ip_sum = raw[1],
        .ip_end = (uint16_t)(raw[2] | raw[3] << 8),
        .transport_start = raw[4],
        .transport_sum = raw[5],
        .command = raw[11],
        .header_bytes = raw[13],
        .segment_bytes = (uint16_t)(raw[14] | raw[15] << 8),
    };
}

static void frame_begin(struct e1000e *card, struct e1000e_frame *frame, const struct descriptor *desc,
                        const uint8_t raw[DESC_BYTES])
{
    bool is_extended = (desc->command & COMMAND_EXTENDED) != 0;
    frame->begun = true;
    frame->too_long = false;
    frame->size = 0;
    frame->segments = is_extended && (desc->command & COMMAND_SEGMENTS) != 0;
    frame->sums_ip = is_extended && (desc->options & OPTION_IP) != 0;
    frame->sums_transport = is_extended && (desc->options & OPTION_TRANSPORT) != 0;
    frame->sum_start = is_extended ? frame->context.transport_start : raw[13];
    frame->sum_at = is_extended ? frame->context.transport_sum : raw[10];
    frame->sums_transport = frame->sums_transport || (!is_extended && (desc->command & COMMAND_SUM) != 0);
    frame->tagged = (desc->command & COMMAND_TAG) != 0 && (*e1000e_reg(card, E1000E_CTRL) & E1000E_CTRL_VLAN) != 0;
    frame->tag = desc->tag;
}

/* False: the guest's memory is not there. */
static bool data_take(struct e1000e *card, struct e1000e_frame *frame, const struct descriptor *desc)
{
    if (desc->length > sizeof(frame->data) - frame->size) {
        frame->too_long = true;
        return true;
    }
    if (desc->length > 0 &&
        guest_ram_read(vm_ram(card->vm), desc->address, frame->data + frame->size, desc->length) != 0) {
        return false;
    }
    frame->size += desc->length;
    return true;
}

/* One descriptor of a queue. False: its ring is not in memory. `*ret_end`: a frame was sent. */
static bool descriptor_run(struct e1000e *card, struct e1000e_frame *frame, uint64_t gpa, bool *ret_end)
{
    uint8_t raw[DESC_BYTES], status = STATUS_DONE;
    if (guest_ram_read(vm_ram(card->vm), gpa, raw, sizeof(raw)) != 0) {
        return false;
    }
    struct descriptor desc = {.command = raw[11], .options = raw[13], .tag = (uint16_t)(raw[14] | raw[15] << 8)};
    bool is_extended = (desc.command & COMMAND_EXTENDED) != 0;
    memcpy(&desc.address, raw, sizeof(desc.address));
    desc.length = (uint32_t)raw[8] | (uint32_t)raw[9] << 8 | (is_extended ? (raw[10] & 0xfu) << 16 : 0);
    desc.type = is_extended ? raw[10] >> 4 : TYPE_DATA;
    *ret_end = false;
    if (desc.type != TYPE_DATA) {
        e1000e_context_take(frame, raw);
    } else {
        if (!frame->begun) {
            frame_begin(card, frame, &desc, raw);
        }
        if (!data_take(card, frame, &desc)) {
            return false;
        }
        if ((desc.command & COMMAND_END) != 0) {
            frame_send(card, frame);
            frame->begun = false;
            *ret_end = true;
        }
    }
    return (desc.command & COMMAND_REPORT) == 0 || guest_ram_write(vm_ram(card->vm), gpa + 12, &status, 1) == 0;
}

/* True if it is empty, or can't go on now; false: there is more. */
static bool queue_run(struct e1000e *card, unsigned queue, bool *ret_sent)
{
    unsigned at = queue * E1000E_QUEUE_STEP;
    uint64_t base = *e1000e_reg(card, E1000E_TDBAL + at) | (uint64_t)*e1000e_reg(card, E1000E_TDBAH + at) << 32;
    uint32_t count = (*e1000e_reg(card, E1000E_TDLEN + at) & 0xfff80) / DESC_BYTES;
    uint32_t *head = e1000e_reg(card, E1000E_TDH + at);
    uint32_t tail = *e1000e_reg(card, E1000E_TDT + at) & 0xffff;
    struct e1000e_frame *frame = &card->frames[queue];
    for (unsigned frames = 0; frames < E1000E_RUN_FRAMES;) {
        bool ended = false;
        if (*head == tail || tail >= count || *head >= count) {
            return true;
        }
        if (!frame->begun && (!e1000e_io_allowed(card) || !e1000e_limit_allows(card, &card->transmit_limit))) {
            return true;
        }
        frame->first = frame->begun ? frame->first : *head;
        if (!descriptor_run(card, frame, (base & ~UINT64_C(15)) + (uint64_t)*head * DESC_BYTES, &ended)) {
            e1000e_broken(card, "a descriptor or its data is outside of memory");
            *head = tail; /* the guest's watchdog resets the card */
            return true;
        }
        *head = (*head + 1) % count;
        *ret_sent = true;
        frames += ended;
        if (ended) {
            rate_limit_take(&card->transmit_limit, frame->size);
        }
    }
    return false;
}

void e1000e_transmit(struct e1000e *card)
{
    bool sent = false, empty = true;
    if ((*e1000e_reg(card, E1000E_TCTL) & E1000E_ENABLE) == 0) {
        return;
    }
    for (unsigned i = 0; i < E1000E_TRANSMIT_QUEUES; i++) {
        empty = queue_run(card, i, &sent) && empty;
    }
    if (sent) {
        e1000e_interrupt(card, E1000E_CAUSE_SENT);
    }
    if (!empty) {
        e1000e_kick(card);
    }
}
