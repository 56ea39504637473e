/* SPDX-License-Identifier: Apache-2.0 */
/* What tells switches after a move where a guest's address is now. */
#ifndef DROVER_VMM_VIRTIO_NET_ANNOUNCE_H
#define DROVER_VMM_VIRTIO_NET_ANNOUNCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct net_inbox;
struct net_nic;

/* I/O loop, or before it runs. 0 or -errno. */
int net_announce_attach(struct net_nic *nic);
/* Sends the first 64 announcements: untagged, on each VLAN, for other addresses. The caller checks the lease. Any thread. */
void net_announce_send(const struct net_nic *nic);
/* I/O loop: begins a series, because switches may be slow to listen, and frames get lost. */
void net_announce_begin(struct net_nic *nic);
/* I/O is allowed again: continues a series that a pause or freeze has interrupted. Any thread. */
void net_announce_resume(struct net_nic *nic);
/* Makes the guest report its multicast groups on each VLAN, from which snooping switches learn their new port. */
void net_announce_query_groups(const struct net_nic *nic, struct net_inbox *inbox);
/* Whether a frame, of at least an Ethernet header, is such a query or looks like an announcement. */
bool net_announce_is_own(const uint8_t *frame, size_t size);

#endif
