/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Learns a guest's IP addresses from its ARP and neighbour discovery, and its VLANs and other MAC addresses from all
 * of its frames. The device passes the frames in, and the kernel samples those of vhost. A packet socket would be
 * simpler, but could send on every interface of the host. Any thread, unless noted.
 */
#ifndef DROVER_VMM_VIRTIO_NET_NET_SNOOP_H
#define DROVER_VMM_VIRTIO_NET_NET_SNOOP_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "vmm/virtio/net/net_senders.h"

struct event_loop;
struct event_source;
struct net_filter;
struct net_samples;

#define NET_SNOOP_COUNT     4   /* addresses that are kept */
#define NET_SNOOP_TEXT_SIZE 46  /* INET6_ADDRSTRLEN */
#define NET_SNOOP_HEAD_SIZE 82u /* of a frame; nothing behind it counts */

struct net_snoop {
    /* main thread */
    unsigned count;
    char addresses[NET_SNOOP_COUNT][NET_SNOOP_TEXT_SIZE]; /* the last one first */
    /* private */
    const struct net_filter *filter;
    void (*changed)(void *owner);
    void *owner;
    pthread_mutex_t lock;       /* guards the rest */
    struct event_source *timer; /* publishes `heard` as `addresses` */
    uint64_t rested_ns;
    bool is_due, has_news;
    unsigned heard_count;
    char heard[NET_SNOOP_COUNT][NET_SNOOP_TEXT_SIZE];
    struct net_samples *samples;
    struct net_senders senders;
};

/* Main thread, as the next two. Borrows `filter`. */
void net_snoop_init(struct net_snoop *snoop, const struct net_filter *filter);
void net_snoop_done(struct net_snoop *snoop);
/* Has `changed(owner)` called when there is a new IP address, at most once a second. 0 or -errno. */
int net_snoop_listen(struct net_snoop *snoop, struct event_loop *loop, void (*changed)(void *owner), void *owner);
/* Before net_snoop_listen(): borrows `samples`, until it is called with NULL. */
void net_snoop_samples_set(struct net_snoop *snoop, struct net_samples *samples);
/* The guest sends a frame that begins like this. */
void net_snoop_sent(struct net_snoop *snoop, const uint8_t *head, size_t size);
/* The tap has a frame for the guest. */
void net_snoop_received(struct net_snoop *snoop, const uint8_t *frame, size_t size);
/* As the functions of net_senders.h, at the present time. */
unsigned net_snoop_next(struct net_snoop *snoop, unsigned after, struct net_sender *ret_sender);
size_t net_snoop_save(struct net_snoop *snoop, uint32_t ret_words[NET_SENDERS_WORDS]);
void net_snoop_load(struct net_snoop *snoop, const uint32_t *words, size_t count);
/* Keeps only the VLANs. */
void net_snoop_forget_others(struct net_snoop *snoop);
/* The address that the guest says is its own in this frame, as text; false: none. Pure. */
bool net_snoop_parse(const uint8_t *frame, size_t size, char ret_text[NET_SNOOP_TEXT_SIZE]);

#endif
