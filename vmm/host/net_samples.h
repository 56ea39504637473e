/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the kernel notes about a tap's frames, for a VMM that does not see them (vhost). The programs of net_guard.c
 * fill free slots, and net_snoop.c frees them by storing 0. A sample that finds no free slot is lost.
 */
#ifndef DROVER_VMM_HOST_NET_SAMPLES_H
#define DROVER_VMM_HOST_NET_SAMPLES_H

#include <stdint.h>

/* A sender is a source MAC address in the six low bytes, as it stands in the frame, and its VLAN above them. */
#define NET_SENDER_VLAN_SHIFT 48
#define NET_VLAN_MASK         0xfffu
#define NET_VLAN_8021AD       4096u /* added to the VLAN of an 802.1ad tag */

#define NET_ARP_SIZE       42u /* RFC 826, for Ethernet and IPv4 */
#define NET_NEIGHBOUR_SIZE 78u /* RFC 4861, 4.3 and 4.4 */

#define NET_SAMPLES_FRAMES        8u
#define NET_SAMPLES_SENT_BITS     8
#define NET_SAMPLES_RECEIVED_BITS 7
#define NET_SAMPLES_PROBES        8u /* slots that a sender can take, from its hash on */
#define NET_SAMPLES_SLOTS(bits)   ((1u << (bits)) + NET_SAMPLES_PROBES)

struct net_samples {
    /* The guest's ARP and neighbour discovery, without tags. */
    struct net_sample_frame {
        uint8_t data[NET_NEIGHBOUR_SIZE];
        _Atomic(uint16_t) size;
    } frames[NET_SAMPLES_FRAMES];
    uint64_t frame_count;
    _Atomic(uint64_t) sent[NET_SAMPLES_SLOTS(NET_SAMPLES_SENT_BITS)];         /* senders of the guest's frames */
    _Atomic(uint64_t) received[NET_SAMPLES_SLOTS(NET_SAMPLES_RECEIVED_BITS)]; /* of broadcasts and multicasts to it */
};

#endif
