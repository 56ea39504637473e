/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The packets that a migration's source has forwarded to one NIC, until the guest takes them. A packet is a frame behind
 * its virtio-net header. The migration's thread and the NIC share the inbox, and the second one to leave frees it. Its
 * lock is never held while guest memory is touched.
 */
#ifndef DROVER_VMM_VIRTIO_NET_NET_INBOX_H
#define DROVER_VMM_VIRTIO_NET_NET_INBOX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct net_inbox;

/* How long packets from the local tap wait for the older ones from the source. */
#define NET_INBOX_HOLD_MS 20u
/* The addresses of a frame and its VLAN tag, if it has one. */
#define NET_INBOX_HEAD_SIZE 16u

/* A tap also counts what the guest's filter rejects as dropped. Its queues hold at least 1,000 packets by default, so
 * one that yields fewer than this in a row was not full. */
#define NET_BACKLOG_PACKETS 900u

/* `wake(owner)` makes the NIC read again. It is called on either thread, and must not block. 0 or -ENOMEM. */
int net_inbox_create(unsigned queue_count, void (*wake)(void *owner), void *owner, struct net_inbox **ret_inbox);

/* ---- the migration's side ---- */

/* Copies the packet. -EALREADY for a duplicate or an echo, DROVER_EMALFORMED or -ENOMEM. */
int net_inbox_put(struct net_inbox *inbox, unsigned queue, const uint8_t *packet, size_t size);
/* Packets from the local tap need not wait any longer. */
void net_inbox_release(struct net_inbox *inbox);
/* Whether a queue of the local tap may have been full. */
bool net_inbox_tap_was_backed_up(struct net_inbox *inbox);
/* Leaves. The NIC can still take what was put. NULL is fine. */
void net_inbox_close(struct net_inbox *inbox);

/* ---- the NIC's side ---- */

/* False for good once it is closed and empty. Takes no lock. NULL is fine. */
bool net_inbox_active(struct net_inbox *inbox);
/* Returns the size of the next packet, or 0. Like a tap, it truncates a packet that exceeds `room`. */
size_t net_inbox_take(struct net_inbox *inbox, unsigned queue, uint8_t *ret_packet, size_t room);
/* Until when the tap must not be read; 0: it may be. The wait begins with the first call. */
uint64_t net_inbox_held_ns(struct net_inbox *inbox, uint64_t now_ns);
/* Notes each attempt to read the tap. */
void net_inbox_tap_read(struct net_inbox *inbox, unsigned queue, bool had_packet);
/* Notes a packet from the tap. True: it was flooded to both hosts, and has been put already. */
bool net_inbox_is_duplicate(struct net_inbox *inbox, const uint8_t *packet, size_t size);
/* Notes a frame before the guest sends it, because switches may flood it to the source. */
void net_inbox_sent(struct net_inbox *inbox, const uint8_t head[NET_INBOX_HEAD_SIZE]);
/* Leaves; `wake` is not called any more. NULL is fine. */
void net_inbox_detach(struct net_inbox *inbox);

#endif
