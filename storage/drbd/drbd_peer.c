/* SPDX-License-Identifier: Apache-2.0 */
/*
 * If a wrong host has connected, this host logs its address, disconnects it, and records the real peer as out of
 * date. It then connects to the wrong host with a wrong secret, which ends that host's attempts, and fully resyncs
 * the real peer.
 */
#include "storage/drbd/drbd_peer.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_SIZE          256u
#define WORD_DIGITS        8u
#define CONNECTION_SOCKETS 2u /* data and acknowledgements; either side may have dialled either one */

struct tcp_socket {
    int family;
    uint32_t remote[sizeof(struct in6_addr) / sizeof(uint32_t)];
    unsigned long local_port, remote_port;
};

/* "3: 0B004D0A:4268 0C004D0A:9C41 01 ...": the kernel prints an address as 32-bit words in host byte order. */
static bool read_established(const char *line, struct tcp_socket *ret_socket)
{
    char local_port[5], remote[33], remote_port[5], state[3];
    if (sscanf(line, " %*[0-9]: %*[0-9A-F]:%4[0-9A-F] %32[0-9A-F]:%4[0-9A-F] %2[0-9A-F]", local_port, remote,
               remote_port, state) != 4 ||
        strtoul(state, NULL, 16) != TCP_ESTABLISHED) {
        return false;
    }
    size_t digits = strlen(remote);
    if (digits != 2 * sizeof(struct in_addr) && digits != 2 * sizeof(struct in6_addr)) {
        return false;
    }
    *ret_socket = (struct tcp_socket){
        .family = digits == WORD_DIGITS ? AF_INET : AF_INET6,
        .local_port = strtoul(local_port, NULL, 16),
        .remote_port = strtoul(remote_port, NULL, 16),
    };
    for (size_t i = 0; i < digits / WORD_DIGITS; i++) {
        char word[WORD_DIGITS + 1] = "";
        memcpy(word, remote + i * WORD_DIGITS, WORD_DIGITS);
        ret_socket->remote[i] = (uint32_t)strtoul(word, NULL, 16);
    }
    return true;
}

static bool leads_to(const struct tcp_socket *found, const char *address)
{
    struct in6_addr bytes = {0};
    return inet_pton(found->family, address, &bytes) == 1 && memcmp(&bytes, found->remote, sizeof(bytes)) == 0;
}

void drbd_peer_count(const char *line, struct drbd_peer *peers, size_t count)
{
    struct tcp_socket found;
    if (!read_established(line, &found)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        struct drbd_peer *peer = &peers[i];
        bool accepted = found.local_port == peer->port;
        if ((accepted || found.remote_port == peer->port) && leads_to(&found, peer->address)) {
            peer->socket_count++;
        } else if (accepted) {
            (void)inet_ntop(found.family, found.remote, peer->caller, sizeof(peer->caller)); /* any address fits */
        }
    }
}

void drbd_peer_check(struct drbd_peer *peers, size_t count)
{
    static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        char line[LINE_SIZE];
        FILE *table = fopen(tables[i], "re");
        if (table == NULL) {
            continue; /* a kernel without IPv6 */
        }
        while (fgets(line, sizeof(line), table) != NULL) {
            drbd_peer_count(line, peers, count);
        }
        (void)fclose(table); /* only read */
    }
}

bool drbd_peer_confirmed(const struct drbd_peer *peer)
{
    return peer->socket_count >= CONNECTION_SOCKETS;
}
