/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/links/echo.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "node-agent/network/icmp.h"

#define READ_MAX 64u /* in one look */

static uint64_t wall_ns(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec;
}

bool echo_is_answer(int family, const uint8_t *packet, size_t size, uint64_t mark)
{
    struct icmp_reply reply;
    return mark != 0 && icmp_decode(family, ICMP_KIND_ECHO, packet, size, &reply) &&
           reply.payload_size >= sizeof(mark) && memcmp(reply.payload, &mark, sizeof(mark)) == 0;
}

int echo_open(struct echo *echo, const struct sockaddr *to, socklen_t to_size, const char *card)
{
    const int yes = 1;
    CLEANUP(cleanup_fd) int fd = icmp_open(to, to_size, ICMP_KIND_ECHO, card);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &yes, sizeof(yes)) != 0) {
        return fd < 0 ? fd : -errno;
    }
    *echo = (struct echo){.fd = take_fd(&fd), .family = to->sa_family};
    return 0;
}

void echo_close(struct echo *echo)
{
    CLEANUP(cleanup_fd) int fd = take_fd(&echo->fd);
    (void)fd;
}

int echo_ask(struct echo *echo)
{
    uint8_t packet[ECHO_SIZE] = {0};
    echo->mark = 0;
    if (getrandom(&echo->mark, sizeof(echo->mark), GRND_NONBLOCK) != (ssize_t)sizeof(echo->mark)) {
        return -EAGAIN;
    }
    memcpy(packet + ICMP_HEADER_SIZE, &echo->mark, sizeof(echo->mark));
    icmp_encode(echo->family, ICMP_KIND_ECHO, (uint16_t)echo->mark, (uint16_t)(echo->mark >> 16), packet,
                sizeof(packet));
    echo->sent_ns = wall_ns();
    return send(echo->fd, packet, sizeof(packet), 0) == (ssize_t)sizeof(packet) ? 0 : -errno;
}

/* 0: the kernel has not said when it came. */
static uint64_t stamp_of(struct msghdr *message)
{
    struct timespec at = {0};
    for (struct cmsghdr *part = CMSG_FIRSTHDR(message); part != NULL; part = CMSG_NXTHDR(message, part)) {
        if (part->cmsg_level == SOL_SOCKET && part->cmsg_type == SCM_TIMESTAMPNS &&
            part->cmsg_len >= CMSG_LEN(sizeof(at))) {
            memcpy(&at, CMSG_DATA(part), sizeof(at));
        }
    }
    return (uint64_t)at.tv_sec * NS_PER_S + (uint64_t)at.tv_nsec;
}

bool echo_answered(struct echo *echo, uint32_t *ret_us)
{
    for (unsigned i = 0; i < READ_MAX; i++) {
        uint8_t packet[ICMP_REPLY_SIZE];
        union {
            struct cmsghdr head; /* for its alignment */
            char room[CMSG_SPACE(sizeof(struct timespec))];
        } extra = {0};
        struct iovec part = {packet, sizeof(packet)};
        struct msghdr message = {
            .msg_iov = &part, .msg_iovlen = 1, .msg_control = &extra, .msg_controllen = sizeof(extra)};
        ssize_t got = recvmsg(echo->fd, &message, 0);
        if (got < 0 && errno == EAGAIN) {
            return false;
        }
        if (got > 0 && echo_is_answer(echo->family, packet, (size_t)got, echo->mark)) {
            uint64_t came_ns = stamp_of(&message),
                     took_us = came_ns > echo->sent_ns ? (came_ns - echo->sent_ns) / 1000 : 0;
            *ret_us = took_us == 0 ? 1 : took_us < UINT32_MAX ? (uint32_t)took_us : UINT32_MAX;
            return true;
        }
    }
    return false;
}
