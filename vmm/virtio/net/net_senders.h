/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What switches have learned from a NIC, and must learn anew after a migration: its VLANs, and the other MAC addresses
 * from which it has recently sent (virtual routers, nested guests). Senders are encoded as in net_samples.h. Pure.
 */
#ifndef DROVER_VMM_VIRTIO_NET_NET_SENDERS_H
#define DROVER_VMM_VIRTIO_NET_NET_SENDERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NET_SENDERS_VLAN_WORDS 256u /* bit n of word w stands for VLAN 32 * w + n */
#define NET_SENDERS_OTHERS     256u /* then the longest silent one is replaced */
#define NET_SENDERS_WORDS      (NET_SENDERS_VLAN_WORDS + 3 * NET_SENDERS_OTHERS)

/* Switches forget an address after this time. */
#define NET_SENDERS_AGE_MS 300000
/* After three missed advertisements, another router has taken the address (RFC 9568, 6.1). */
#define NET_SENDERS_ROUTER_AGE_MS 3000

struct net_senders {
    uint32_t vlans[NET_SENDERS_VLAN_WORDS];
    unsigned other_count;
    struct net_other_sender {
        uint64_t sender;
        int64_t seen_ms; /* negative: on an earlier host, before this one booted */
    } others[NET_SENDERS_OTHERS];
};

struct net_sender {
    bool is_other; /* else it is the NIC's address, and `mac` is unset */
    uint8_t mac[6];
    unsigned vlan;
};

void net_senders_note(struct net_senders *senders, uint64_t sender, const uint8_t *own_mac, uint64_t now_ms);
/* It was seen elsewhere, so an announcement would take its traffic away. */
void net_senders_forget(struct net_senders *senders, uint64_t sender);
/* Finds what to announce after the position `after`, which starts at 0. Returns its position, or 0 after the last. */
unsigned net_senders_next(const struct net_senders *senders, unsigned after, uint64_t now_ms,
                          struct net_sender *ret_sender);
/* For the field `vlans` of the saved state, which released VMMs ignore. Returns the number of words. */
size_t net_senders_save(const struct net_senders *senders, uint64_t now_ms, uint32_t ret_words[NET_SENDERS_WORDS]);
/* Hostile input: ignores invalid senders and surplus words. */
void net_senders_load(struct net_senders *senders, const uint32_t *words, size_t count, uint64_t now_ms);

#endif
