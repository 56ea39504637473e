/* SPDX-License-Identifier: Apache-2.0 */
/* Announces a guest's address with reverse ARP requests (RFC 903), from whose source switches learn its new port. */
#include "vmm/virtio/net/net_announce.h"

#include <linux/if_ether.h>
#include <string.h>
#include <sys/uio.h>

#include "base/clock.h"
#include "vmm/host/event_loop.h"
#include "vmm/host/net_samples.h"
#include "vmm/virtio/net/net_filter.h"
#include "vmm/virtio/net/net_inbox.h"
#include "vmm/virtio/net/net_nic.h"
#include "vmm/virtio/net/net_snoop.h"
#include "vmm/virtio/net/net_tap.h"
#include "vmm/vm.h"

#define FRAME_SIZE     60u
#define ADDRESSES_SIZE 12u
#define TAG_SIZE       4u
#define SERIES_COUNT   5u
#define FIRST_MS       50u
#define STEP_MS        100u
/* The bridge floods each frame within the write, and switches limit bursts of broadcasts. */
#define BURST_FRAMES 64u
#define BURST_GAP_MS 20u
/* The queries wait in front of the forwarded frames, and the guest answers all at once. */
#define QUERY_VLANS_MAX 256u

/* General queries, to be answered within 100 ms. Their senders cannot win a querier election (RFC 4541, 2.1.1). */
static const uint8_t igmp_query[] =
    "\x01\x00\x5e\x00\x00\x01\x02\x64\x72\x76\x71\x6d\x08\x00" /* Ethernet */
    "\x46\xc0\x00\x24\x00\x00\x00\x00\x01\x02\x44\x13"         /* IPv4 */
    "\x00\x00\x00\x00\xe0\x00\x00\x01\x94\x04\x00\x00"         /* 0.0.0.0 to 224.0.0.1, router alert */
    "\x11\x01\xee\xfe\x00\x00\x00\x00\x00\x00\x00\x00";        /* RFC 3376, 4.1 */
static const uint8_t mld_query[] =
    "\x33\x33\x00\x00\x00\x01\x02\x64\x72\x76\x71\x6d\x86\xdd"         /* Ethernet */
    "\x60\x00\x00\x00\x00\x24\x00\x01"                                 /* IPv6 */
    "\xfe\x80\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff" /* the highest link-local address */
    "\xff\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01" /* all nodes */
    "\x3a\x00\x05\x02\x00\x00\x01\x00"                                 /* router alert */
    "\x82\x00\x7d\x43\x00\x64\x00\x00"                                 /* RFC 3810, 5.1 */
    "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" /* any group */
    "\x02\x7d\x00\x00";                                                /* default robustness and interval */

/* Returns the size of the tag, which VLAN 0 lacks. */
static size_t tag_make(unsigned vlan, uint8_t ret_tag[TAG_SIZE])
{
    unsigned type = (vlan & NET_VLAN_8021AD) != 0 ? ETH_P_8021AD : ETH_P_8021Q;
    const uint8_t tag[] = {(uint8_t)(type >> 8), (uint8_t)type, (uint8_t)(vlan >> 8 & 0xf), (uint8_t)vlan};
    memcpy(ret_tag, tag, TAG_SIZE);
    return vlan != 0 ? TAG_SIZE : 0;
}

static void query_put(struct net_inbox *inbox, unsigned vlan, const uint8_t *query, size_t size)
{
    uint8_t packet[NET_HEADER_SIZE + TAG_SIZE + sizeof(mld_query)] = {0};
    uint8_t *frame = packet + NET_HEADER_SIZE;
    size_t tag_size = tag_make(vlan, frame + ADDRESSES_SIZE);
    memcpy(frame, query, ADDRESSES_SIZE);
    memcpy(frame + ADDRESSES_SIZE + tag_size, query + ADDRESSES_SIZE, size - ADDRESSES_SIZE);
    size = tag_size + (size < FRAME_SIZE ? FRAME_SIZE : size);
    (void)net_inbox_put(inbox, 0, packet, NET_HEADER_SIZE + size); /* else the network's querier asks later */
}

void net_announce_query_groups(const struct net_nic *nic, struct net_inbox *inbox)
{
    struct net_sender sender = {0};
    unsigned position = 0, count = 0;
    do {
        query_put(inbox, sender.vlan, igmp_query, sizeof(igmp_query) - 1);
        query_put(inbox, sender.vlan, mld_query, sizeof(mld_query) - 1);
        position = net_snoop_next(nic->snoop, position, &sender);
    } while (position != 0 && !sender.is_other && count++ < QUERY_VLANS_MAX);
}

bool net_announce_is_own(const uint8_t *frame, size_t size)
{
    unsigned type = (unsigned)frame[12] << 8 | frame[13];
    if ((type == ETH_P_8021Q || type == ETH_P_8021AD) && size >= FRAME_SIZE) {
        type = (unsigned)frame[16] << 8 | frame[17];
    }
    return (type == ETH_P_RARP && frame[0] == 0xff) ||
           memcmp(frame + NET_MAC_SIZE, igmp_query + NET_MAC_SIZE, NET_MAC_SIZE) == 0;
}

static void frame_send(const struct net_nic *nic, const uint8_t *mac, unsigned vlan)
{
    uint8_t header[NET_HEADER_SIZE] = {0}, tag[TAG_SIZE];
    uint8_t frame[FRAME_SIZE] = {
        [12] = 0x80, [13] = 0x35, /* RARP */
        [15] = 1,                 /* Ethernet */
        [16] = 8,                 /* IPv4 */
        [18] = 6,    [19] = 4,    /* sizes of the addresses */
        [21] = 3,                 /* request */
    };
    memset(frame, 0xff, NET_MAC_SIZE);
    memcpy(frame + 6, mac, NET_MAC_SIZE);
    memcpy(frame + 22, mac, NET_MAC_SIZE);
    memcpy(frame + 32, mac, NET_MAC_SIZE);
    const struct iovec parts[] = {{header, sizeof(header)},
                                  {frame, ADDRESSES_SIZE},
                                  {tag, tag_make(vlan, tag)},
                                  {frame + ADDRESSES_SIZE, FRAME_SIZE - ADDRESSES_SIZE}};
    (void)!writev(nic->tap->fds[0], parts, sizeof(parts) / sizeof(parts[0])); /* others follow */
}

/* Continues after `position`. Returns the last position that it has sent, or 0 at the end of the round. */
static unsigned burst_send(const struct net_nic *nic, unsigned position)
{
    struct net_sender sender;
    unsigned count = 0;
    if (position == 0) {
        frame_send(nic, nic->mac, 0);
        count++;
    }
    for (; count < BURST_FRAMES && (position = net_snoop_next(nic->snoop, position, &sender)) != 0; count++) {
        if (!sender.is_other) {
            frame_send(nic, nic->mac, sender.vlan);
        } else if (net_filter_may_send(nic->filter, sender.mac) && memcmp(sender.mac, nic->mac, NET_MAC_SIZE) != 0) {
            frame_send(nic, sender.mac, sender.vlan);
        }
    }
    return position;
}

void net_announce_send(const struct net_nic *nic)
{
    (void)burst_send(nic, 0); /* the series covers the rest */
}

static void repeat(void *owner)
{
    struct net_nic *nic = owner;
    if (nic->announce_left == 0 || !vm_io_allowed(nic->vm)) {
        return;
    }
    nic->announced = burst_send(nic, nic->announced);
    uint64_t delay_ms = nic->announced != 0 ? BURST_GAP_MS : FIRST_MS + (SERIES_COUNT - nic->announce_left) * STEP_MS;
    if (nic->announced != 0 || --nic->announce_left > 0) {
        (void)event_loop_timer_set(nic->announce_timer, clock_now_ns() + delay_ms * NS_PER_MS); /* one was sent */
    }
}

int net_announce_attach(struct net_nic *nic)
{
    return event_loop_timer_create(vm_io_loop(nic->vm), repeat, nic, &nic->announce_timer);
}

void net_announce_begin(struct net_nic *nic)
{
    nic->announce_left = nic->announce_timer != NULL ? SERIES_COUNT : 0;
    repeat(nic);
}

void net_announce_resume(struct net_nic *nic)
{
    if (nic->announce_left > 0) {
        (void)event_loop_timer_set(nic->announce_timer,
                                   clock_now_ns()); /* else the guest's own frames teach the switches */
    }
}
