/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/check/pings.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"

#define PACKET_MAX    65535u
#define QUIET_NS      (300 * NS_PER_MS) /* so long after the last answer the others are lost */
#define RECEIVE_BYTES (8 << 20)
#define DAY_MS        INT64_C(86400000)
#define IPV6_HEAD     40u

/*
 * ICMP's head in both families; the time stamps follow in 13 and 14 (RFC 792):
 *
 *   0      1      2          4    6          8
 *   | type | code | checksum | id | sequence | ...
 */
#define HEAD_SIZE 8u

/* One conversation. The process has one thread, and its packet is large. */
struct talk {
    int fd, family;
    uint16_t id;
    uint8_t packet[PACKET_MAX];
};

static void put_u16(uint8_t *at, uint16_t value)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static uint16_t get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

/* RFC 1071; IPv6's kernel does it itself. */
static uint16_t checksum(const uint8_t *data, size_t size)
{
    uint32_t sum = size % 2 != 0 ? (uint32_t)data[size - 1] << 8 : 0;
    for (size_t i = 0; i + 1 < size; i += 2) {
        sum += get_u16(data + i);
        sum = (sum & UINT16_MAX) + (sum >> 16);
    }
    sum = (sum & UINT16_MAX) + (sum >> 16);
    return (uint16_t)~sum;
}

/* Its descriptor is to be closed also after a failure. */
static int open_talk(struct talk *talk, const struct sockaddr *to, socklen_t to_size)
{
    static const int whole = IP_PMTUDISC_PROBE, whole6 = IPV6_PMTUDISC_PROBE, room = RECEIVE_BYTES;
    talk->family = to->sa_family;
    talk->id = (uint16_t)getpid();
    bool v6 = talk->family == AF_INET6;
    talk->fd =
        socket(talk->family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, v6 ? (int)IPPROTO_ICMPV6 : (int)IPPROTO_ICMP);
    int rv = talk->fd < 0 ? -1
             : v6         ? setsockopt(talk->fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, &whole6, sizeof(whole6))
                          : setsockopt(talk->fd, IPPROTO_IP, IP_MTU_DISCOVER, &whole, sizeof(whole));
    rv = rv != 0 ? rv : connect(talk->fd, to, to_size); /* only what comes from there is received */
    (void)setsockopt(talk->fd, SOL_SOCKET, SO_RCVBUFFORCE, &room,
                     sizeof(room)); /* without, some answers may be lost here */
    return rv != 0 ? -errno : 0;
}

static void close_talk(struct talk *talk)
{
    if (talk->fd >= 0) {
        (void)close(talk->fd); /* nobody is left to tell */
        talk->fd = -1;
    }
}

/* `size`: with the head of ICMP. */
static int send_one(struct talk *talk, uint8_t type, uint16_t sequence, size_t size)
{
    talk->packet[0] = type;
    talk->packet[1] = 0;
    put_u16(talk->packet + 2, 0);
    put_u16(talk->packet + 4, talk->id);
    put_u16(talk->packet + 6, sequence);
    if (talk->family == AF_INET) {
        put_u16(talk->packet + 2, checksum(talk->packet, size));
    }
    return send(talk->fd, talk->packet, size, 0) == (ssize_t)size ? 0 : -errno;
}

/* The next answer of this kind, from HEAD_SIZE on in `rest`; false: none until `until_ns`. */
static bool receive(const struct talk *talk, uint8_t type, uint64_t until_ns, uint16_t *ret_sequence, uint8_t *rest,
                    size_t rest_size)
{
    uint8_t answer[128]; /* the rest of it is dropped */
    for (;;) {
        ssize_t got = recv(talk->fd, answer, sizeof(answer), 0);
        uint64_t now_ns = clock_now_ns();
        if (got < 0 && errno != EAGAIN && errno != EINTR && now_ns < until_ns) {
            continue; /* what a router says of a packet: it counts as lost */
        }
        if (got < 0) {
            struct pollfd wait = {.fd = talk->fd, .events = POLLIN};
            if (now_ns >= until_ns || poll(&wait, 1, (int)((until_ns - now_ns) / NS_PER_MS) + 1) < 1) {
                return false;
            }
            continue;
        }
        size_t skipped = talk->family == AF_INET ? (size_t)(answer[0] & 0xf) * 4 : 0; /* IPv4 shows its own head */
        if ((size_t)got >= skipped + HEAD_SIZE + rest_size && answer[skipped] == type &&
            get_u16(answer + skipped + 4) == talk->id) {
            *ret_sequence = get_u16(answer + skipped + 6);
            if (rest_size > 0) {
                memcpy(rest, answer + skipped + HEAD_SIZE, rest_size);
            }
            return true;
        }
    }
}

int pings_send(const struct sockaddr *to, socklen_t to_size, size_t size, unsigned most, unsigned at_once,
               uint64_t limit_ns, struct pings *ret_pings)
{
    static struct talk talk;
    uint64_t sent_ns[PINGS_AT_ONCE_MAX] = {0};
    size_t head = to->sa_family == AF_INET ? sizeof(struct iphdr) : IPV6_HEAD;
    struct pings pings = {0};
    uint8_t reply = to->sa_family == AF_INET ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
    uint8_t request = to->sa_family == AF_INET ? ICMP_ECHO : ICMP6_ECHO_REQUEST;
    if (size < head + HEAD_SIZE || size > PACKET_MAX || at_once == 0 || at_once > PINGS_AT_ONCE_MAX) {
        return -EINVAL;
    }
    int rv = open_talk(&talk, to, to_size);
    uint64_t start_ns = clock_now_ns(), now_ns = start_ns, last_ns = start_ns;
    bool quiet = false;
    while (rv == 0 && !quiet && (pings.answered < pings.sent || (pings.sent < most && now_ns - start_ns < limit_ns))) {
        uint16_t sequence;
        while (rv == 0 && pings.sent < most && pings.sent - pings.answered < at_once && now_ns - start_ns < limit_ns) {
            sent_ns[pings.sent % PINGS_AT_ONCE_MAX] = clock_now_ns();
            rv = send_one(&talk, request, (uint16_t)pings.sent, size - head);
            pings.sent += rv == 0;
        }
        rv =
            rv == -ENOBUFS || rv == -EAGAIN ? 0 : rv; /* the card's queue is full: once there are answers, it goes on */
        quiet = !receive(&talk, reply, last_ns + QUIET_NS, &sequence, NULL, 0);
        now_ns = clock_now_ns();
        if (!quiet) {
            uint64_t took_ns = now_ns - sent_ns[sequence % PINGS_AT_ONCE_MAX];
            pings.fastest_ns = pings.fastest_ns == 0 || took_ns < pings.fastest_ns ? took_ns : pings.fastest_ns;
            pings.answered++;
            last_ns = now_ns;
        }
    }
    close_talk(&talk);
    /* Timed from the first request: replies that queued while this process was preempted are read in a burst. */
    if (last_ns > start_ns) {
        pings.mbits = (uint64_t)pings.answered * size * 8 * 1000 / (last_ns - start_ns);
    }
    *ret_pings = pings;
    return rv;
}

static int64_t day_ms(void)
{
    return (int64_t)(clock_wall_ms() % (uint64_t)DAY_MS);
}

static uint32_t get_u32(const uint8_t *at)
{
    return (uint32_t)get_u16(at) << 16 | get_u16(at + 2);
}

bool pings_clock(const struct sockaddr *to, socklen_t to_size, int64_t *ret_ms)
{
    static struct talk talk;
    uint8_t times[12] = {0}; /* when it was sent, received there, and sent back: ms since midnight, UTC */
    uint16_t sequence;
    if (to->sa_family != AF_INET || open_talk(&talk, to, to_size) != 0) {
        close_talk(&talk);
        return false;
    }
    memset(talk.packet + HEAD_SIZE, 0, sizeof(times));
    int64_t before_ms = day_ms();
    bool answered = send_one(&talk, ICMP_TIMESTAMP, 1, HEAD_SIZE + sizeof(times)) == 0 &&
                    receive(&talk, ICMP_TIMESTAMPREPLY, clock_now_ns() + QUIET_NS, &sequence, times, sizeof(times));
    int64_t after_ms = day_ms();
    close_talk(&talk);
    uint32_t there_ms = get_u32(times + 4);
    if (!answered || there_ms >= DAY_MS || after_ms < before_ms) {
        return false; /* the highest bit says that it has another meaning; or midnight has just passed */
    }
    int64_t ms = there_ms - (before_ms + after_ms) / 2;
    *ret_ms = ms > DAY_MS / 2 ? ms - DAY_MS : ms < -DAY_MS / 2 ? ms + DAY_MS : ms;
    return true;
}
