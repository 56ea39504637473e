/* SPDX-License-Identifier: Apache-2.0 */
/* ICMP requests and their replies, over IPv4 and IPv6. Never blocks. The socket needs CAP_NET_RAW. */
#ifndef DROVER_NODE_AGENT_NETWORK_ICMP_H
#define DROVER_NODE_AGENT_NETWORK_ICMP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/*
 *   0      1      2          4    6          8
 *   | type | code | checksum | id | sequence | payload
 */
#define ICMP_HEADER_SIZE 8u
#define ICMP_REPLY_SIZE  128u /* holds the longest IPv4 header, and 60 bytes of payload */

enum icmp_kind { ICMP_KIND_ECHO, ICMP_KIND_TIMESTAMP /* IPv4 only */ };

struct icmp_reply {
    uint16_t id, sequence;
    const uint8_t *payload; /* in the packet */
    size_t payload_size;
};

/* Returns a nonblocking socket that receives only such replies from `to`, or -errno. `nic`: NULL for any. */
int icmp_open(const struct sockaddr *to, socklen_t to_size, enum icmp_kind kind, const char *nic);
/* Writes the header of a request, whose payload is in `packet` already. */
void icmp_encode(int family, enum icmp_kind kind, uint16_t id, uint16_t sequence, uint8_t *packet, size_t size);
/* Whether a packet from the socket, which may be truncated, is a reply of this kind. */
bool icmp_decode(int family, enum icmp_kind kind, const uint8_t *packet, size_t size, struct icmp_reply *ret_reply);
/* RFC 1071. */
uint16_t icmp_checksum(const uint8_t *data, size_t size);

#endif
