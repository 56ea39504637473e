/* SPDX-License-Identifier: Apache-2.0 */
/* Netlink requests and acknowledgements on top of libmnl, with bounds checks and negative errno values. Any thread. */
#ifndef DROVER_BASE_NETLINK_H
#define DROVER_BASE_NETLINK_H

#include <libmnl/libmnl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NETLINK_REQUEST_SIZE 1024u

struct netlink_request {
    union {
        struct nlmsghdr header;
        uint8_t bytes[NETLINK_REQUEST_SIZE];
    };
    bool overflow; /* something did not fit: sending fails with -EMSGSIZE */
};

/* Starts a request with the protocol's own header, such as a struct rtmsg. NLM_F_REQUEST is implied. */
void netlink_request_init(struct netlink_request *request, uint16_t type, uint16_t flags, const void *header,
                          size_t header_size);
void netlink_put(struct netlink_request *request, uint16_t type, const void *data, size_t size);
void netlink_put_u8(struct netlink_request *request, uint16_t type, uint8_t value);
void netlink_put_u32(struct netlink_request *request, uint16_t type, uint32_t value);
/* Includes the terminating NUL. */
void netlink_put_string(struct netlink_request *request, uint16_t type, const char *text);
/* The attributes between these two calls are nested in `type`. */
struct nlattr *netlink_nest_start(struct netlink_request *request, uint16_t type);
void netlink_nest_end(struct netlink_request *request, struct nlattr *nest);

int netlink_send(const struct mnl_socket *socket, const struct netlink_request *request);
/* Waits for one datagram, also across signals. Returns its size or -errno; `buffer` must be aligned for a header. */
int netlink_receive(const struct mnl_socket *socket, void *buffer, size_t size);
/* The result in an acknowledgement of `size` bytes: 0 or -errno. -EPROTO for any other message. */
int netlink_ack_result(const struct nlmsghdr *reply, int size);

/* Sends an rtnetlink(7) request on a socket of its own, and returns the kernel's result. */
int netlink_route_call(struct netlink_request *request);
/* Likewise for a request with NLM_F_DUMP on any bus. Calls `found` for each message, until it returns MNL_CB_STOP. */
int netlink_dump(int bus, const struct netlink_request *request, mnl_cb_t found, void *owner);

#endif
