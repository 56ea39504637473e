/* SPDX-License-Identifier: Apache-2.0 */
/* What the network between this server and another one does to packets, by the kernels' own answers to ICMP: nothing has to run there.
 * IPv4 and IPv6. Blocks; needs root. */
#ifndef DROVER_NODE_AGENT_PINGS_H
#define DROVER_NODE_AGENT_PINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#define PINGS_AT_ONCE_MAX 256u

struct pings {
    unsigned sent, answered;
    uint64_t fastest_ns; /* round trip; 0: no answer */
    uint64_t mbits;      /* each way, while `sent` packets were under way one behind the other */
};

/*
 * Sends packets of `size` bytes, IP's own head included, which no router may cut: `most` in all, at most `at_once` of them without an
 * answer, for `limit_ns`. -errno where nothing can be sent; -EMSGSIZE: `size` is more than this server's card takes.
 */
int pings_send(const struct sockaddr *to, socklen_t to_size, size_t size, unsigned most, unsigned at_once,
               uint64_t limit_ns, struct pings *ret_pings);
/* Whether a host name or address answers such a packet, within three tries and some seconds. */
bool pings_answered(const char *address, size_t size);
/* The other server's clock less this one's, within half a round trip. IPv4 alone can ask; false: no answer. */
bool pings_clock(const struct sockaddr *to, socklen_t to_size, int64_t *ret_ms);

#endif
