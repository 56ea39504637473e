/* SPDX-License-Identifier: Apache-2.0 */
/* What tells switches after a move where a guest's address is now. */
#ifndef DROVER_VMM_VIRTIO_NET_ANNOUNCE_H
#define DROVER_VMM_VIRTIO_NET_ANNOUNCE_H

#include <stdbool.h>
#include <stdint.h>

struct net_inbox;
struct net_nic;

/* I/O loop, or before it runs. 0 or -errno. */
int net_announce_attach(struct net_nic *nic);
/* Sends one announcement without a tag, and one on each of the first 63 VLANs. The caller checks the lease. Any thread. */
void net_announce_send(const struct net_nic *nic);
/* I/O loop: begins a series, because switches may be slow to listen, and frames get lost. */
void net_announce_begin(struct net_nic *nic);
/* I/O is allowed again: continues a series that a pause or freeze has interrupted. Any thread. */
void net_announce_resume(struct net_nic *nic);
/* Makes the guest report its multicast groups, from which snooping switches learn their new port. */
void net_announce_query_groups(struct net_inbox *inbox);
/* Whether this is the source address of those queries. */
bool net_announce_is_querier(const uint8_t *mac);

#endif
