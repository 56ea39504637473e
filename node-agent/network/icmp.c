/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/icmp.h"

#include <errno.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"

static uint8_t reply_type(int family, enum icmp_kind kind)
{
    return family == AF_INET6 ? ICMP6_ECHO_REPLY : kind == ICMP_KIND_ECHO ? ICMP_ECHOREPLY : ICMP_TIMESTAMPREPLY;
}

static uint16_t get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

static int set_filter(int fd, int family, enum icmp_kind kind)
{
    struct icmp_filter four = {.data = ~(1u << reply_type(AF_INET, kind))};
    struct icmp6_filter six;
    ICMP6_FILTER_SETBLOCKALL(&six);
    ICMP6_FILTER_SETPASS(ICMP6_ECHO_REPLY, &six);
    return family == AF_INET6 ? setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &six, sizeof(six))
                              : setsockopt(fd, SOL_RAW, ICMP_FILTER, &four, sizeof(four));
}

int icmp_open(const struct sockaddr *to, socklen_t to_size, enum icmp_kind kind, const char *nic)
{
    int protocol = to->sa_family == AF_INET6 ? (int)IPPROTO_ICMPV6 : (int)IPPROTO_ICMP;
    CLEANUP(cleanup_fd) int fd = socket(to->sa_family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    if (fd < 0 || set_filter(fd, to->sa_family, kind) != 0 ||
        (nic != NULL && setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, nic, (socklen_t)strlen(nic)) != 0) ||
        connect(fd, to, to_size) != 0) {
        return -errno;
    }
    return take_fd(&fd);
}

void icmp_encode(int family, enum icmp_kind kind, uint16_t id, uint16_t sequence, uint8_t *packet, size_t size)
{
    uint8_t type = family == AF_INET6 ? ICMP6_ECHO_REQUEST : kind == ICMP_KIND_ECHO ? ICMP_ECHO : ICMP_TIMESTAMP;
    const uint8_t header[ICMP_HEADER_SIZE] = {type, 0, 0, 0, id >> 8, id & 0xff, sequence >> 8, sequence & 0xff};
    CHECK(size >= sizeof(header));
    memcpy(packet, header, sizeof(header));
    uint16_t sum = family == AF_INET6 ? 0 : icmp_checksum(packet, size); /* the kernel computes it for IPv6 */
    packet[2] = (uint8_t)(sum >> 8);
    packet[3] = (uint8_t)sum;
}

bool icmp_decode(int family, enum icmp_kind kind, const uint8_t *packet, size_t size, struct icmp_reply *ret_reply)
{
    /* Linux includes the IP header only for IPv4. */
    size_t start = size == 0 || family == AF_INET6 ? 0 : (size_t)(packet[0] & 0xf) * 4;
    if (size < start + ICMP_HEADER_SIZE || packet[start] != reply_type(family, kind)) {
        return false;
    }
    *ret_reply = (struct icmp_reply){.id = get_u16(packet + start + 4),
                                     .sequence = get_u16(packet + start + 6),
                                     .payload = packet + start + ICMP_HEADER_SIZE,
                                     .payload_size = size - start - ICMP_HEADER_SIZE};
    return true;
}

uint16_t icmp_checksum(const uint8_t *data, size_t size)
{
    uint32_t sum = size % 2 != 0 ? (uint32_t)data[size - 1] << 8 : 0;
    for (size_t i = 0; i + 1 < size; i += 2) {
        sum += get_u16(data + i);
        sum = (sum & UINT16_MAX) + (sum >> 16);
    }
    return (uint16_t)~sum;
}
