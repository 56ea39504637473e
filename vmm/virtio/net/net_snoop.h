/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Learns a guest's IP addresses by snooping its ARP and neighbour discovery, also where the host's kernel moves its
 * packets (vhost), and its VLANs from its first frame on each. A filter in the kernel keeps everything else away.
 * Main thread.
 */
#ifndef DROVER_VMM_VIRTIO_NET_NET_SNOOP_H
#define DROVER_VMM_VIRTIO_NET_NET_SNOOP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct event_loop;
struct event_source;

#define NET_SNOOP_COUNT      4    /* addresses that are kept */
#define NET_SNOOP_TEXT_SIZE  46   /* INET6_ADDRSTRLEN */
#define NET_SNOOP_VLAN_WORDS 256u /* bit n of word w stands for VLAN 32 * w + n */

#define NET_SNOOP_8021AD 4096u /* added to a VLAN whose first frame had an 802.1ad tag */

struct net_snoop {
    int fd; /* -1: nothing is heard */
    unsigned count;
    char addresses[NET_SNOOP_COUNT][NET_SNOOP_TEXT_SIZE]; /* the last one first */
    atomic_uint_least32_t vlans[NET_SNOOP_VLAN_WORDS];    /* on which the guest has sent, here or on an earlier host */
    uint32_t vlans_filtered[NET_SNOOP_VLAN_WORDS];        /* their IDs, as far as the filter knows them */
    bool filter_is_stale;
    /* Of net_snoop_listen(). */
    struct event_source *source, *timer;
    const uint8_t *own;
    void (*changed)(void *owner);
    void *owner;
};

/* Listens at this tap. Needs the host's rights: before the jail. Without them nothing is heard. */
void net_snoop_open(struct net_snoop *speaker, const char *tap);
void net_snoop_close(struct net_snoop *speaker);
/* Has `changed(owner)` called each time that there is a new address. `own`: as below, borrowed. 0 or -errno. */
int net_snoop_listen(struct net_snoop *speaker, struct event_loop *loop, const uint8_t *own,
                     void (*changed)(void *owner), void *owner);
/* Takes what has come in, at most some frames; `own`: the only address that counts, NULL: any.
 * True if there is an address that was not known. */
bool net_snoop_read(struct net_snoop *speaker, const uint8_t *own);
/* The guest's lowest VLAN above `after`, or 0. Any thread, as the next two. */
unsigned net_snoop_next_vlan(const struct net_snoop *speaker, unsigned after);
/* For the saved state: returns the number of words, without zeros at the end. */
size_t net_snoop_vlans_save(const struct net_snoop *speaker, uint32_t ret_words[NET_SNOOP_VLAN_WORDS]);
/* Ignores surplus words. */
void net_snoop_vlans_load(struct net_snoop *speaker, const uint32_t *words, size_t count);
/* The address that the guest says is its own in this frame, as text; false: none. Pure. */
bool net_snoop_parse(const uint8_t *frame, size_t size, char ret_text[NET_SNOOP_TEXT_SIZE]);

#endif
