/* SPDX-License-Identifier: Apache-2.0 */
#include "base/netlink.h"

#include <errno.h>
#include <stdalign.h>
#include <string.h>

#include "base/check.h"

#define DUMP_SIZE 32768 /* the most that the kernel puts into one datagram of a dump */

void netlink_request_init(struct netlink_request *request, uint16_t type, uint16_t flags, const void *header,
                          size_t header_size)
{
    CHECK(mnl_nlmsg_size(MNL_ALIGN(header_size)) <= sizeof(request->bytes));
    memset(request, 0, sizeof(*request)); /* libmnl 1.0.4 does not clear the padding of attributes */
    struct nlmsghdr *message = mnl_nlmsg_put_header(request->bytes);
    message->nlmsg_type = type;
    message->nlmsg_flags = NLM_F_REQUEST | flags;
    memcpy(mnl_nlmsg_put_extra_header(message, header_size), header, header_size);
}

void netlink_put(struct netlink_request *request, uint16_t type, const void *data, size_t size)
{
    request->overflow |= !mnl_attr_put_check(&request->header, sizeof(request->bytes), type, size, data);
}

void netlink_put_u8(struct netlink_request *request, uint16_t type, uint8_t value)
{
    netlink_put(request, type, &value, sizeof(value));
}

void netlink_put_u32(struct netlink_request *request, uint16_t type, uint32_t value)
{
    netlink_put(request, type, &value, sizeof(value));
}

void netlink_put_string(struct netlink_request *request, uint16_t type, const char *text)
{
    netlink_put(request, type, text, strlen(text) + 1);
}

struct nlattr *netlink_nest_start(struct netlink_request *request, uint16_t type)
{
    struct nlattr *nest = mnl_attr_nest_start_check(&request->header, sizeof(request->bytes), type);
    request->overflow |= nest == NULL;
    return nest;
}

void netlink_nest_end(struct netlink_request *request, struct nlattr *nest)
{
    if (nest != NULL) {
        mnl_attr_nest_end(&request->header, nest);
    }
}

int netlink_send(const struct mnl_socket *socket, const struct netlink_request *request)
{
    if (request->overflow) {
        return -EMSGSIZE;
    }
    return mnl_socket_sendto(socket, request->bytes, request->header.nlmsg_len) < 0 ? -errno : 0;
}

int netlink_receive(const struct mnl_socket *socket, void *buffer, size_t size)
{
    ssize_t received = mnl_socket_recvfrom(socket, buffer, size);
    while (received < 0 && errno == EINTR) {
        received = mnl_socket_recvfrom(socket, buffer, size);
    }
    return received < 0 ? -errno : (int)received;
}

int netlink_ack_result(const struct nlmsghdr *reply, int size)
{
    if (!mnl_nlmsg_ok(reply, size) || reply->nlmsg_type != NLMSG_ERROR ||
        mnl_nlmsg_get_payload_len(reply) < sizeof(struct nlmsgerr)) {
        return -EPROTO;
    }
    return ((const struct nlmsgerr *)mnl_nlmsg_get_payload(reply))->error;
}

int netlink_route_call(struct netlink_request *request)
{
    alignas(struct nlmsghdr) uint8_t reply[2 * NETLINK_REQUEST_SIZE]; /* an error quotes the request */
    /* The socket is bound by its first send: the seccomp filter of drover-vmm's launcher does not allow bind(2). */
    struct mnl_socket *socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
    if (socket == NULL) {
        return -errno;
    }
    request->header.nlmsg_flags |= NLM_F_ACK;
    int rv = netlink_send(socket, request);
    rv = rv != 0 ? rv : netlink_receive(socket, reply, sizeof(reply));
    (void)mnl_socket_close(socket); /* nothing is buffered */
    return rv < 0 ? rv : netlink_ack_result((const void *)reply, rv);
}

int netlink_dump(int bus, const struct netlink_request *request, mnl_cb_t found, void *owner)
{
    alignas(struct nlmsghdr) uint8_t reply[DUMP_SIZE];
    struct mnl_socket *socket = mnl_socket_open2(bus, SOCK_CLOEXEC);
    if (socket == NULL) {
        return -errno;
    }
    int rv = netlink_send(socket, request);
    for (int result = MNL_CB_OK; rv == 0 && result == MNL_CB_OK;) {
        rv = netlink_receive(socket, reply, sizeof(reply));
        if (rv >= 0) {
            result = mnl_cb_run(reply, (size_t)rv, 0, 0, found, owner);
            rv = result == MNL_CB_ERROR ? -errno : 0;
        }
    }
    (void)mnl_socket_close(socket); /* nothing is buffered */
    return rv;
}
