/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A connection to a host that has several addresses, perhaps of both families: to the one that answers first. They are
 * tried in their order; the next one as soon as one refuses, or does not answer for a moment. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_DIAL_H
#define DROVER_NODE_AGENT_DIAL_H

#include <uv.h>

struct addrinfo;
struct dial;

struct dial_ops {
    /* Once, later, unless it was cancelled: a connected socket, which is the owner's, or why there is none (-errno). */
    void (*connected)(void *owner, int fd);
    /* Once, after that, in any case: nothing of it is left. */
    void (*gone)(void *owner);
};

/*
 * The address for dial_start() if `host` is an IP address, else NULL. Try this before uv_getaddrinfo(): libuv runs two
 * lookups at a time, so an IP address would wait behind the names that a silent DNS server holds up.
 */
struct addrinfo *dial_ip_address(const char *host, const char *port);
/* Takes `addresses` (of uv_getaddrinfo()) if it succeeds; else -ENOMEM. */
int dial_start(uv_loop_t *loop, struct addrinfo *addresses, const struct dial_ops *ops, void *owner,
               struct dial **ret_dial);
/* Until `gone`. */
void dial_cancel(struct dial *dial);

#endif
