/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One question after the other to another host's kernel (ICMP echo): whether it can be reached, and how fast, whatever runs there. Never
 * blocks; needs root, or CAP_NET_RAW. IPv4 and IPv6.
 */
#ifndef DROVER_NODE_AGENT_LINKS_ECHO_H
#define DROVER_NODE_AGENT_LINKS_ECHO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#define ECHO_SIZE 64u /* of a question, without IP's own head */

/* Private. */
struct echo {
    int fd; /* -1: closed */
    int family;
    uint64_t mark;    /* random: who has not seen the question can't answer it */
    uint64_t sent_ns; /* by the wall clock, as the kernel stamps what it receives */
};

/* `card`: it is asked by this one only; NULL: by the kernel's routes. -errno. */
int echo_open(struct echo *echo, const struct sockaddr *to, socklen_t to_size, const char *card);
void echo_close(struct echo *echo);
/* Asks; an answer to an earlier question counts no more. -errno: nothing could be sent. */
int echo_ask(struct echo *echo);
/* Whether the last question was answered; in microseconds, at least 1. */
bool echo_answered(struct echo *echo, uint32_t *ret_us);

/* Whether a packet, as the socket gives it, is the answer to the question with this mark. */
bool echo_is_answer(int family, const uint8_t *packet, size_t size, uint64_t mark);

#endif
