/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/net/net_snoop.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <stdatomic.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "vmm/host/event_loop.h"
#include "vmm/host/net_samples.h"
#include "vmm/virtio/net/net_filter.h"

#define REST_NS     NS_PER_S
#define TYPE_OFFSET 12u
#define TAG_SIZE    4u

#define ARP_SENDER     (ETH_HLEN + 14u)
#define IPV6_SOURCE    (ETH_HLEN + 8u)
#define ICMP_TYPE      (ETH_HLEN + 40u)
#define ICMP_TARGET    (ICMP_TYPE + 8u)
#define ICMP_SOLICIT   135
#define ICMP_ADVERTISE 136

static void lock(struct net_snoop *snoop)
{
    CHECK(pthread_mutex_lock(&snoop->lock) == 0);
}

static void unlock(struct net_snoop *snoop)
{
    CHECK(pthread_mutex_unlock(&snoop->lock) == 0);
}

static bool all_zero(const uint8_t *at, size_t size)
{
    static const uint8_t zero[16];
    return memcmp(at, zero, size) == 0;
}

static bool parse_arp(const uint8_t *frame, size_t size, char *ret_text)
{
    static const uint8_t ethernet_ipv4[] = {0, 1, 8, 0, 6, 4};
    /* A probe (RFC 5227) asks whether somebody has the address. */
    return size >= NET_ARP_SIZE && memcmp(frame + ETH_HLEN, ethernet_ipv4, sizeof(ethernet_ipv4)) == 0 &&
           !all_zero(frame + ARP_SENDER, 4) &&
           inet_ntop(AF_INET, frame + ARP_SENDER, ret_text, NET_SNOOP_TEXT_SIZE) != NULL;
}

/* Who asks speaks from his own address, who answers tells it. Those of the link alone are of no
 * use to others. */
static bool parse_neighbour(const uint8_t *frame, size_t size, char *ret_text)
{
    if (size < NET_NEIGHBOUR_SIZE || frame[ETH_HLEN + 6] != IPPROTO_ICMPV6 ||
        (frame[ICMP_TYPE] != ICMP_SOLICIT && frame[ICMP_TYPE] != ICMP_ADVERTISE)) {
        return false;
    }
    const uint8_t *address = frame + (frame[ICMP_TYPE] == ICMP_ADVERTISE ? ICMP_TARGET : IPV6_SOURCE);
    bool link_local = address[0] == 0xfe && (address[1] & 0xc0) == 0x80;
    return !link_local && !all_zero(address, 16) && address[0] != 0xff &&
           inet_ntop(AF_INET6, address, ret_text, NET_SNOOP_TEXT_SIZE) != NULL;
}

bool net_snoop_parse(const uint8_t *frame, size_t size, char ret_text[NET_SNOOP_TEXT_SIZE])
{
    if (size < ETH_HLEN) {
        return false;
    }
    unsigned type = (unsigned)frame[12] << 8 | frame[13];
    return type == ETH_P_ARP    ? parse_arp(frame, size, ret_text)
           : type == ETH_P_IPV6 ? parse_neighbour(frame, size, ret_text)
                                : false;
}

/* Locked. The rest bounds the cost of a guest that changes its address all the time. */
static void publish_soon(struct net_snoop *snoop)
{
    if (!snoop->is_due && snoop->timer != NULL) {
        snoop->is_due = event_loop_timer_set(snoop->timer, snoop->rested_ns) == 0;
    }
}

/* Locked. */
static void address_note(struct net_snoop *snoop, const uint8_t *source, const uint8_t *frame, size_t size)
{
    char text[NET_SNOOP_TEXT_SIZE] = "";
    bool is_own = snoop->filter->any_mac || memcmp(source, snoop->filter->own, ETH_ALEN) == 0;
    if (!is_own || !net_snoop_parse(frame, size, text)) {
        return;
    }
    unsigned at = 0;
    while (at < snoop->heard_count && strcmp(snoop->heard[at], text) != 0) {
        at++;
    }
    if (at == snoop->heard_count) {
        snoop->has_news = true;
        at = at < NET_SNOOP_COUNT ? snoop->heard_count++ : NET_SNOOP_COUNT - 1;
    }
    memmove(snoop->heard + 1, snoop->heard, at * sizeof(text));
    memcpy(snoop->heard[0], text, sizeof(text));
    publish_soon(snoop);
}

/* Locked. A sender that was seen on both sides is forgotten, since a wrong announcement is worse than none. */
static void samples_take(struct net_snoop *snoop)
{
    struct net_samples *samples = snoop->samples;
    if (samples == NULL) {
        return;
    }
    for (unsigned i = 0; i < NET_SAMPLES_FRAMES; i++) {
        struct net_sample_frame *frame = &samples->frames[i];
        if (frame->size != 0) {
            address_note(snoop, frame->data + ETH_ALEN, frame->data, frame->size);
            frame->size = 0;
        }
    }
    for (unsigned i = 0; i < NET_SAMPLES_SLOTS(NET_SAMPLES_SENT_BITS); i++) {
        if (samples->sent[i] != 0) {
            net_senders_note(&snoop->senders, atomic_exchange(&samples->sent[i], 0), snoop->filter->own,
                             clock_now_ms());
        }
    }
    for (unsigned i = 0; i < NET_SAMPLES_SLOTS(NET_SAMPLES_RECEIVED_BITS); i++) {
        if (samples->received[i] != 0) {
            net_senders_forget(&snoop->senders, atomic_exchange(&samples->received[i], 0));
        }
    }
}

static void publish(void *owner)
{
    struct net_snoop *snoop = owner;
    lock(snoop);
    samples_take(snoop);
    bool has_news = snoop->has_news;
    snoop->count = snoop->heard_count;
    memcpy(snoop->addresses, snoop->heard, sizeof(snoop->addresses));
    snoop->is_due = snoop->has_news = false;
    snoop->rested_ns = clock_now_ns() + REST_NS;
    if (snoop->samples != NULL) {
        publish_soon(snoop);
    }
    unlock(snoop);
    if (has_news) {
        snoop->changed(snoop->owner);
    }
}

void net_snoop_init(struct net_snoop *snoop, const struct net_filter *filter)
{
    *snoop = (struct net_snoop){.filter = filter, .rested_ns = clock_now_ns()};
    CHECK(pthread_mutex_init(&snoop->lock, NULL) == 0);
}

void net_snoop_done(struct net_snoop *snoop)
{
    event_loop_remove(snoop->timer);
    CHECK(pthread_mutex_destroy(&snoop->lock) == 0);
}

int net_snoop_listen(struct net_snoop *snoop, struct event_loop *loop, void (*changed)(void *owner), void *owner)
{
    snoop->changed = changed;
    snoop->owner = owner;
    lock(snoop);
    int rv = event_loop_timer_create(loop, publish, snoop, &snoop->timer);
    if (snoop->has_news || snoop->samples != NULL) {
        publish_soon(snoop);
    }
    unlock(snoop);
    return rv;
}

void net_snoop_samples_set(struct net_snoop *snoop, struct net_samples *samples)
{
    lock(snoop);
    samples_take(snoop);
    snoop->samples = samples;
    unlock(snoop);
}

static uint64_t sender_of(const uint8_t *frame, size_t *ret_tag_size)
{
    unsigned type = (unsigned)frame[TYPE_OFFSET] << 8 | frame[TYPE_OFFSET + 1];
    uint64_t vlan = ((unsigned)frame[ETH_HLEN] << 8 | frame[ETH_HLEN + 1]) & NET_VLAN_MASK;
    uint64_t sender = (type == ETH_P_8021Q    ? vlan
                       : type == ETH_P_8021AD ? vlan + NET_VLAN_8021AD
                                              : 0)
                      << NET_SENDER_VLAN_SHIFT;
    memcpy(&sender, frame + ETH_ALEN, ETH_ALEN);
    *ret_tag_size = type == ETH_P_8021Q || type == ETH_P_8021AD ? TAG_SIZE : 0;
    return sender;
}

void net_snoop_sent(struct net_snoop *snoop, const uint8_t *head, size_t size)
{
    size_t tag_size;
    if (size >= ETH_HLEN + TAG_SIZE) {
        lock(snoop);
        net_senders_note(&snoop->senders, sender_of(head, &tag_size), snoop->filter->own, clock_now_ms());
        address_note(snoop, head + ETH_ALEN, head + tag_size, size - tag_size); /* the parser skips the MAC addresses */
        unlock(snoop);
    }
}

void net_snoop_received(struct net_snoop *snoop, const uint8_t *frame, size_t size)
{
    size_t tag_size;
    if (size >= ETH_HLEN + TAG_SIZE && (frame[0] & 1) != 0) {
        lock(snoop);
        net_senders_forget(&snoop->senders, sender_of(frame, &tag_size));
        unlock(snoop);
    }
}

unsigned net_snoop_next(struct net_snoop *snoop, unsigned after, struct net_sender *ret_sender)
{
    lock(snoop);
    unsigned position = net_senders_next(&snoop->senders, after, clock_now_ms(), ret_sender);
    unlock(snoop);
    return position;
}

size_t net_snoop_save(struct net_snoop *snoop, uint32_t ret_words[NET_SENDERS_WORDS])
{
    lock(snoop);
    samples_take(snoop);
    size_t count = net_senders_save(&snoop->senders, clock_now_ms(), ret_words);
    unlock(snoop);
    return count;
}

void net_snoop_load(struct net_snoop *snoop, const uint32_t *words, size_t count)
{
    lock(snoop);
    samples_take(snoop); /* they show the guest's broadcasts from the source as received */
    net_senders_load(&snoop->senders, words, count, clock_now_ms());
    unlock(snoop);
}

void net_snoop_forget_others(struct net_snoop *snoop)
{
    lock(snoop);
    snoop->senders.other_count = 0;
    unlock(snoop);
}
