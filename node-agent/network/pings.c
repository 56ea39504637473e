/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/pings.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "node-agent/network/icmp.h"

#define PACKET_MAX    65535u
#define QUIET_NS      (300 * NS_PER_MS) /* so long after the last answer the others are lost */
#define RECEIVE_BYTES (8 << 20)
#define DAY_MS        INT64_C(86400000)
#define IPV6_HEAD     40u
#define TRIES         3
#define TRY_NS        (700 * NS_PER_MS)

struct talk {
    int fd, family;
    enum icmp_kind kind;
    uint16_t id;
    size_t size; /* of a request, without the IP header */
    uint8_t packet[PACKET_MAX];
};

static bool forbid_fragments(int fd, int family)
{
    static const int four = IP_PMTUDISC_PROBE, six = IPV6_PMTUDISC_PROBE, on = 1;
    return family == AF_INET ? setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &four, sizeof(four)) == 0
                             : setsockopt(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, &six, sizeof(six)) == 0 &&
                                   setsockopt(fd, IPPROTO_IPV6, IPV6_DONTFRAG, &on, sizeof(on)) == 0;
}

/* `size` includes the IP header. */
static int open_talk(struct talk *talk, const struct sockaddr *to, socklen_t to_size, size_t size)
{
    static const int space = RECEIVE_BYTES;
    size_t head = to->sa_family == AF_INET ? sizeof(struct iphdr) : IPV6_HEAD;
    talk->family = to->sa_family;
    talk->id = (uint16_t)getpid();
    talk->size = size - head;
    talk->fd = size < head + ICMP_HEADER_SIZE || size > PACKET_MAX ? -EINVAL : icmp_open(to, to_size, talk->kind, NULL);
    if (talk->fd < 0) {
        return talk->fd;
    }
    (void)setsockopt(talk->fd, SOL_SOCKET, SO_RCVBUFFORCE, &space, sizeof(space)); /* else replies may be lost here */
    return forbid_fragments(talk->fd, talk->family) ? 0 : -errno;
}

static void close_talk(struct talk *talk)
{
    cleanup_fd(&talk->fd);
}

static int send_one(struct talk *talk, uint16_t sequence)
{
    icmp_encode(talk->family, talk->kind, talk->id, sequence, talk->packet, talk->size);
    return send(talk->fd, talk->packet, talk->size, 0) == (ssize_t)talk->size ? 0 : -errno;
}

/* The next reply, with the start of its payload in `rest`; false: none until `until_ns`. */
static bool receive(const struct talk *talk, uint64_t until_ns, uint16_t *ret_sequence, void *rest, size_t rest_size)
{
    uint8_t answer[ICMP_REPLY_SIZE]; /* the rest of it is dropped */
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
        struct icmp_reply reply;
        if (icmp_decode(talk->family, talk->kind, answer, (size_t)got, &reply) && reply.id == talk->id &&
            reply.payload_size >= rest_size) {
            *ret_sequence = reply.sequence;
            if (rest_size > 0) {
                memcpy(rest, reply.payload, rest_size);
            }
            return true;
        }
    }
}

int pings_send(const struct sockaddr *to, socklen_t to_size, size_t size, unsigned most, unsigned at_once,
               uint64_t limit_ns, struct pings *ret_pings)
{
    CLEANUP(close_talk) struct talk talk = {.fd = -1, .kind = ICMP_KIND_ECHO};
    uint64_t sent_ns[PINGS_AT_ONCE_MAX] = {0};
    struct pings pings = {0};
    if (at_once == 0 || at_once > PINGS_AT_ONCE_MAX) {
        return -EINVAL;
    }
    int rv = open_talk(&talk, to, to_size, size);
    uint64_t start_ns = clock_now_ns(), now_ns = start_ns, last_ns = start_ns;
    bool quiet = false;
    while (rv == 0 && !quiet && (pings.answered < pings.sent || (pings.sent < most && now_ns - start_ns < limit_ns))) {
        uint16_t sequence;
        while (rv == 0 && pings.sent < most && pings.sent - pings.answered < at_once && now_ns - start_ns < limit_ns) {
            sent_ns[pings.sent % PINGS_AT_ONCE_MAX] = clock_now_ns();
            rv = send_one(&talk, (uint16_t)pings.sent);
            pings.sent += rv == 0;
        }
        rv =
            rv == -ENOBUFS || rv == -EAGAIN ? 0 : rv; /* the card's queue is full: once there are answers, it goes on */
        quiet = !receive(&talk, last_ns + QUIET_NS, &sequence, NULL, 0);
        now_ns = clock_now_ns();
        if (!quiet) {
            uint64_t took_ns = now_ns - sent_ns[sequence % PINGS_AT_ONCE_MAX];
            pings.fastest_ns = pings.fastest_ns == 0 || took_ns < pings.fastest_ns ? took_ns : pings.fastest_ns;
            pings.answered++;
            last_ns = now_ns;
        }
    }
    /* Timed from the first request: replies that queued while this process was preempted are read in a burst. */
    if (last_ns > start_ns) {
        pings.mbits = (uint64_t)pings.answered * size * 8 * 1000 / (last_ns - start_ns);
    }
    *ret_pings = pings;
    return rv;
}

bool pings_answered(const char *address, size_t size)
{
    CLEANUP(close_talk) struct talk talk = {.fd = -1, .kind = ICMP_KIND_ECHO};
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM}, *found = NULL;
    if (getaddrinfo(address, NULL, &hints, &found) != 0) {
        return false;
    }
    int rv = open_talk(&talk, found->ai_addr, found->ai_addrlen, size);
    freeaddrinfo(found);
    for (uint16_t i = 0, sequence; rv == 0 && i < TRIES; i++) {
        if (send_one(&talk, i) == 0 && receive(&talk, clock_now_ns() + TRY_NS, &sequence, NULL, 0)) {
            return true;
        }
    }
    return false;
}

static int64_t day_ms(void)
{
    return (int64_t)(clock_wall_ms() % (uint64_t)DAY_MS);
}

bool pings_clock(const struct sockaddr *to, socklen_t to_size, int64_t *ret_ms)
{
    CLEANUP(close_talk) struct talk talk = {.fd = -1, .kind = ICMP_KIND_TIMESTAMP};
    uint32_t times[3] = {0}; /* when it was sent, received there, and sent back: ms since midnight, UTC */
    uint16_t sequence;
    if (to->sa_family != AF_INET ||
        open_talk(&talk, to, to_size, sizeof(struct iphdr) + ICMP_HEADER_SIZE + sizeof(times)) != 0) {
        return false;
    }
    int64_t before_ms = day_ms();
    bool answered =
        send_one(&talk, 1) == 0 && receive(&talk, clock_now_ns() + QUIET_NS, &sequence, times, sizeof(times));
    int64_t after_ms = day_ms();
    uint32_t there_ms = ntohl(times[1]);
    if (!answered || there_ms >= DAY_MS || after_ms < before_ms) {
        return false; /* the highest bit says that it has another meaning; or midnight has just passed */
    }
    int64_t ms = there_ms - (before_ms + after_ms) / 2;
    *ret_ms = ms > DAY_MS / 2 ? ms - DAY_MS : ms < -DAY_MS / 2 ? ms + DAY_MS : ms;
    return true;
}
