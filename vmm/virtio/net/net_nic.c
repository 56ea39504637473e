/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/net/net_nic.h"

#include <unistd.h>

#include "base/clock.h"
#include "vmm/host/event_loop.h"
#include "vmm/virtio/net/net_inbox.h"
#include "vmm/virtio/net/net_snoop.h"
#include "vmm/virtio/net/net_tap.h"

#define STALE_PACKETS 4096u /* of each queue */

enum net_read net_nic_read(struct net_nic *nic, unsigned queue, struct event_source *retry, struct net_packet *packet)
{
    struct net_inbox *inbox = net_inbox_active(nic->inbox) ? nic->inbox : NULL;
    /* Asked first: packets that were put before the release must not be overtaken. */
    uint64_t held_ns = inbox != NULL && retry != NULL ? net_inbox_held_ns(inbox, clock_now_ns()) : 0;
    packet->size = inbox != NULL ? net_inbox_take(inbox, queue, packet->data, packet->room) : 0;
    if (packet->size > 0) {
        return NET_READ_PACKET;
    }
    if (held_ns != 0 && event_loop_timer_set(retry, held_ns) == 0) {
        return NET_READ_HELD;
    }
    ssize_t size = read(nic->tap->fds[queue], packet->data, packet->room);
    if (inbox != NULL) {
        net_inbox_tap_read(inbox, queue, size > 0);
    }
    if (size <= 0) {
        return NET_READ_EMPTY;
    }
    /* While frames are forwarded, the guest's own broadcasts from the source may still be on their way. */
    if (inbox == NULL && size > NET_HEADER_SIZE) {
        net_snoop_received(nic->snoop, packet->data + NET_HEADER_SIZE, (size_t)size - NET_HEADER_SIZE);
    }
    if (inbox == NULL || !net_inbox_is_duplicate(inbox, packet->data, (size_t)size)) {
        packet->size = (size_t)size;
    }
    return NET_READ_PACKET;
}

void net_nic_sent(struct net_nic *nic, const uint8_t *head, size_t size)
{
    if (net_inbox_active(nic->inbox) && size >= NET_INBOX_HEAD_SIZE) {
        net_inbox_sent(nic->inbox, head);
    }
    net_snoop_sent(nic->snoop, head, size);
}

void net_nic_yield(struct net_nic *nic)
{
    if (net_inbox_active(nic->inbox)) {
        nic->wake(nic->owner); /* unlike the tap, the inbox is not polled */
    }
}

void net_nic_drop_stale(const struct net_nic *nic)
{
    uint8_t head[64]; /* the tap discards the rest */
    for (unsigned queue = 0; queue < nic->tap->count; queue++) {
        for (unsigned i = 0; i < STALE_PACKETS && read(nic->tap->fds[queue], head, sizeof(head)) > 0; i++) {
        }
    }
}

void net_nic_done(struct net_nic *nic)
{
    net_inbox_detach(nic->inbox);
    event_loop_remove(nic->announce_timer);
}
