/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/net/net_inbox.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "vmm/virtio/net/net_tap.h"

#define FLOODS      1024u /* slots; a collision lets a duplicate through */
#define SENDERS_MAX 256u

struct packet {
    struct packet *next;
    size_t size;
    uint8_t data[];
};

struct flood {
    uint32_t hash;
    int32_t balance; /* copies from the source, minus those from the tap */
};

struct net_inbox {
    atomic_bool is_active;
    pthread_mutex_t lock;      /* guards the rest */
    void (*wake)(void *owner); /* NULL: the NIC has left */
    void *owner;
    bool is_closed, is_released, tap_was_backed_up;
    uint64_t held_ns;
    size_t packet_count;
    unsigned queue_count;
    struct {
        struct packet *first, *last;
        unsigned tap_backlog; /* packets since the tap's queue was last empty */
    } queues[NET_PAIRS_MAX];
    unsigned sender_count;
    uint64_t senders[SENDERS_MAX]; /* of the guest's frames: see sender_of() */
    struct flood floods[FLOODS];
};

static void lock(struct net_inbox *inbox)
{
    CHECK(pthread_mutex_lock(&inbox->lock) == 0);
}

static void unlock(struct net_inbox *inbox)
{
    CHECK(pthread_mutex_unlock(&inbox->lock) == 0);
}

/* Locked. The NIC is also woken by the end, at which vhost can take over. */
static void changed(struct net_inbox *inbox)
{
    atomic_store(&inbox->is_active, !inbox->is_closed || inbox->packet_count > 0);
    if (inbox->wake != NULL) {
        inbox->wake(inbox->owner);
    }
}

static struct packet *pop(struct net_inbox *inbox, unsigned queue)
{
    struct packet *packet = inbox->queues[queue].first;
    if (packet != NULL) {
        inbox->queues[queue].first = packet->next;
        inbox->packet_count--;
    }
    return packet;
}

static void unlock_and_leave(struct net_inbox *inbox)
{
    bool is_last = inbox->is_closed && inbox->wake == NULL;
    unlock(inbox);
    if (!is_last) {
        return;
    }
    for (unsigned i = 0; i < inbox->queue_count; i++) {
        while (inbox->queues[i].first != NULL) {
            free(pop(inbox, i));
        }
    }
    CHECK(pthread_mutex_destroy(&inbox->lock) == 0);
    free(inbox);
}

/* The source address and the VLAN: a guest that bridges two VLANs sends on one what it receives on the other. */
static uint64_t sender_of(const uint8_t head[NET_INBOX_HEAD_SIZE])
{
    uint64_t sender = (head[12] << 8 | head[13]) == ETH_P_8021Q ? (head[14] & 0xfu) << 8 | head[15] : 0;
    for (unsigned i = 0; i < ETH_ALEN; i++) {
        sender = sender << 8 | head[ETH_ALEN + i];
    }
    return sender;
}

static bool has_sent(const struct net_inbox *inbox, uint64_t sender)
{
    for (unsigned i = 0; i < inbox->sender_count; i++) {
        if (inbox->senders[i] == sender) {
            return true;
        }
    }
    return false;
}

static bool is_echo(const struct net_inbox *inbox, const uint8_t *frame)
{
    /* With too many senders to tell, any broadcast or multicast may be the guest's. The tap gets the others too. */
    return has_sent(inbox, sender_of(frame)) || (inbox->sender_count == SENDERS_MAX && (frame[0] & 1) != 0);
}

/*
 * Counts a copy from the source (1) or the tap (-1). True if the other side has brought it first. Unicast frames are
 * rarely flooded, so two equal ones are taken for two frames.
 */
static bool is_second_copy(struct net_inbox *inbox, const uint8_t *frame, size_t size, int side)
{
    static const uint8_t padding[ETH_ZLEN]; /* only the copy that crossed a cable has it */
    if ((frame[0] & 1) == 0) {
        return false;
    }
    uint32_t hash = (uint32_t)crc32_z(crc32_z(0, frame, size), padding, size < ETH_ZLEN ? ETH_ZLEN - size : 0);
    struct flood *flood = &inbox->floods[hash % FLOODS];
    if (flood->hash != hash || flood->balance == -INT32_MAX) {
        *flood = (struct flood){.hash = hash};
    }
    flood->balance += side;
    return flood->balance * side <= 0;
}

int net_inbox_create(unsigned queue_count, void (*wake)(void *owner), void *owner, struct net_inbox **ret_inbox)
{
    CHECK(queue_count >= 1 && queue_count <= NET_PAIRS_MAX && wake != NULL);
    struct net_inbox *inbox = calloc(1, sizeof(*inbox));
    if (inbox == NULL) {
        return -ENOMEM;
    }
    CHECK(pthread_mutex_init(&inbox->lock, NULL) == 0);
    atomic_init(&inbox->is_active, true);
    inbox->queue_count = queue_count;
    inbox->wake = wake;
    inbox->owner = owner;
    *ret_inbox = inbox;
    return 0;
}

int net_inbox_put(struct net_inbox *inbox, unsigned queue, const uint8_t *packet, size_t size)
{
    if (queue >= inbox->queue_count || size < NET_HEADER_SIZE + NET_INBOX_HEAD_SIZE) {
        return DROVER_EMALFORMED;
    }
    struct packet *copy = malloc(sizeof(*copy) + size);
    if (copy == NULL) {
        return -ENOMEM;
    }
    *copy = (struct packet){.size = size};
    memcpy(copy->data, packet, size);
    const uint8_t *frame = packet + NET_HEADER_SIZE;
    lock(inbox);
    if (is_echo(inbox, frame) || is_second_copy(inbox, frame, size - NET_HEADER_SIZE, 1)) {
        unlock(inbox);
        free(copy);
        return -EALREADY;
    }
    inbox->packet_count++;
    if (inbox->queues[queue].first == NULL) {
        inbox->queues[queue].first = copy;
        changed(inbox);
    } else {
        inbox->queues[queue].last->next = copy;
    }
    inbox->queues[queue].last = copy;
    unlock(inbox);
    return 0;
}

void net_inbox_release(struct net_inbox *inbox)
{
    lock(inbox);
    if (!inbox->is_released) {
        inbox->is_released = true;
        changed(inbox);
    }
    unlock(inbox);
}

bool net_inbox_tap_was_backed_up(struct net_inbox *inbox)
{
    lock(inbox);
    bool was_backed_up = inbox->tap_was_backed_up;
    unlock(inbox);
    return was_backed_up;
}

void net_inbox_close(struct net_inbox *inbox)
{
    if (inbox != NULL) {
        lock(inbox);
        inbox->is_closed = inbox->is_released = true;
        changed(inbox);
        unlock_and_leave(inbox);
    }
}

bool net_inbox_active(struct net_inbox *inbox)
{
    return inbox != NULL && atomic_load(&inbox->is_active);
}

size_t net_inbox_take(struct net_inbox *inbox, unsigned queue, uint8_t *ret_packet, size_t room)
{
    CHECK(queue < inbox->queue_count);
    size_t size = 0;
    lock(inbox);
    struct packet *packet = pop(inbox, queue);
    if (packet != NULL && inbox->is_closed && inbox->packet_count == 0) {
        changed(inbox);
    }
    unlock(inbox);
    if (packet != NULL) {
        size = packet->size < room ? packet->size : room;
        memcpy(ret_packet, packet->data, size);
        free(packet);
    }
    return size;
}

uint64_t net_inbox_held_ns(struct net_inbox *inbox, uint64_t now_ns)
{
    lock(inbox);
    if (inbox->held_ns == 0) {
        inbox->held_ns = now_ns + NET_INBOX_HOLD_MS * NS_PER_MS;
    }
    uint64_t held_ns = inbox->is_released || now_ns >= inbox->held_ns ? 0 : inbox->held_ns;
    unlock(inbox);
    return held_ns;
}

void net_inbox_tap_read(struct net_inbox *inbox, unsigned queue, bool had_packet)
{
    lock(inbox);
    inbox->queues[queue].tap_backlog = had_packet ? inbox->queues[queue].tap_backlog + 1 : 0;
    inbox->tap_was_backed_up |= inbox->queues[queue].tap_backlog >= NET_BACKLOG_PACKETS;
    unlock(inbox);
}

bool net_inbox_is_duplicate(struct net_inbox *inbox, const uint8_t *packet, size_t size)
{
    lock(inbox);
    bool is_duplicate =
        size > NET_HEADER_SIZE && is_second_copy(inbox, packet + NET_HEADER_SIZE, size - NET_HEADER_SIZE, -1);
    unlock(inbox);
    return is_duplicate;
}

void net_inbox_sent(struct net_inbox *inbox, const uint8_t head[NET_INBOX_HEAD_SIZE])
{
    uint64_t sender = sender_of(head);
    lock(inbox);
    if (inbox->sender_count < SENDERS_MAX && !has_sent(inbox, sender)) {
        inbox->senders[inbox->sender_count++] = sender;
    }
    unlock(inbox);
}

void net_inbox_detach(struct net_inbox *inbox)
{
    if (inbox != NULL) {
        lock(inbox);
        inbox->wake = NULL;
        unlock_and_leave(inbox);
    }
}
