/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out which host is at the other end of a DRBD connection. DRBD 8.4 accepts any caller that knows the secret, and
 * reports only the address that it was configured with, so the answer comes from the kernel's table of TCP sockets.
 */
#ifndef DROVER_STORAGE_DRBD_DRBD_PEER_H
#define DROVER_STORAGE_DRBD_DRBD_PEER_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One connection to check. The caller sets `port` and `address`, and zeroes the rest. */
struct drbd_peer {
    const char *address; /* the configured peer, IPv4 or IPv6 */
    uint16_t port;       /* on which both sides listen */
    unsigned socket_count;
    char caller[INET6_ADDRSTRLEN]; /* another address with a socket on that port; "": none */
};

/* Reads the socket tables once for all `peers`. An unreadable table confirms no peer. */
void drbd_peer_check(struct drbd_peer *peers, size_t count);
/* Counts one line of /proc/net/tcp or /proc/net/tcp6, and ignores any other text. */
void drbd_peer_count(const char *line, struct drbd_peer *peers, size_t count);
/* Whether both sockets of the connection lead to the configured peer. */
bool drbd_peer_confirmed(const struct drbd_peer *peer);

#endif
