/* SPDX-License-Identifier: Apache-2.0 */
/* What tells switches after a move where a guest's address is now. */
#ifndef DROVER_VMM_VIRTIO_NET_ANNOUNCE_H
#define DROVER_VMM_VIRTIO_NET_ANNOUNCE_H

struct net_nic;

/* I/O loop, or before it runs. 0 or -errno. */
int net_announce_attach(struct net_nic *nic);
/* Sends one announcement without a tag, and one on each of the first 63 VLANs. The caller checks the lease. Any thread. */
void net_announce_send(const struct net_nic *nic);
/* I/O loop: begins a series, because switches may be slow to listen, and frames get lost. */
void net_announce_begin(struct net_nic *nic);
/* I/O is allowed again: continues a series that a pause or freeze has interrupted. Any thread. */
void net_announce_resume(struct net_nic *nic);

#endif
