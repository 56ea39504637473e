/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A listener takes RDMA, and plain TCP at the same address for a source whose host has no
 * RDMA; or, in a cluster, connections that are handed to it.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "migration/transport/transport.h"
#include "migration/transport/transport_rdma_internal.h"
#include "migration/transport/transport_rdma_setup.h"

#define BACKLOG    16
#define HOST_BYTES 128

struct rdma_listener {
    struct transport_listener listener; /* first */
    struct transport_rdma *rdma;
    struct transport_listener *tcp;    /* either this, */
    struct transport_listener *handed; /* or this */
    struct rdma_cm_id *id; /* has a channel of its own once it is settled */
    bool listens;          /* else TCP only, as yet or for good */
    struct addrinfo *where;
    char key[ID_TEXT_SIZE]; /* who connects must know it; "": nobody must */
    char address[TRANSPORT_URI_SIZE]; /* once it listens: by number, with the real port */
};

/* -EAGAIN: it was nobody. */
static int request_take(struct rdma_listener *self, int cancel_fd, uint32_t idle_ms,
                        struct transport_link **ret_link)
{
    const struct rdma_library *library = &self->rdma->library;
    struct rdma_cm_event *event = NULL;
    if (library->manager.get_cm_event(self->id->channel, &event) != 0) {
        return -EAGAIN;
    }
    struct rdma_hello hello;
    struct rdma_cm_id *id = event->id;
    bool is_request = event->event == RDMA_CM_EVENT_CONNECT_REQUEST;
    bool is_ours =
        is_request && rdma_hello_decode(event->param.conn.private_data,
                                        event->param.conn.private_data_len, &hello) == 0;
    (void)library->manager.ack_cm_event(event); /* it can't fail with an event */
    if (!is_ours || strcmp(hello.key, self->key) != 0) {
        if (is_request) {
            (void)library->manager.reject(id, NULL, 0); /* it will notice anyway */
            (void)library->manager.destroy_id(id);
        }
        return -EAGAIN;
    }
    struct rdma_link *link = NULL;
    int rv = rdma_link_accept(self->rdma, id, cancel_fd, idle_ms, &link);
    if (rv != 0) {
        return rv == DROVER_ECANCELLED ? rv : -EAGAIN;
    }
    *ret_link = &link->link;
    return 0;
}

static int listener_accept(struct transport_listener *base, int cancel_fd,
                           uint32_t wait_ms, uint32_t idle_ms,
                           struct transport_link **ret_link)
{
    struct rdma_listener *self = (struct rdma_listener *)base;
    uint64_t until_ms = clock_now_ms() + wait_ms;
    for (;;) {
        int channel_fd = self->listens ? self->id->channel->fd : -1;
        struct pollfd fds[] = {
            {.fd = channel_fd, .events = POLLIN},
            {.fd = transport_tcp_listener_fd(self->tcp), .events = POLLIN},
            {.fd = cancel_fd, .events = POLLIN}};
        uint64_t now_ms = clock_now_ms();
        int left_ms = wait_ms == UINT32_MAX ? -1
                      : now_ms >= until_ms  ? 0
                                            : (int)(until_ms - now_ms);
        int rv = poll(fds, 3, left_ms);
        if (rv < 0 && errno != EINTR) {
            return -errno;
        }
        if (rv == 0 && left_ms == 0) {
            return DROVER_ETIMEDOUT2;
        }
        if (rv > 0 && fds[2].revents != 0) {
            return DROVER_ECANCELLED;
        }
        int taken = -EAGAIN;
        if (rv > 0 && fds[0].revents != 0) {
            taken = request_take(self, cancel_fd, idle_ms, ret_link);
        } else if (rv > 0 && fds[1].revents != 0) {
            taken = self->tcp->ops->accept(self->tcp, cancel_fd, 0, idle_ms, ret_link);
            taken = taken == DROVER_ETIMEDOUT2 ? -EAGAIN : taken;
        }
        if (taken != -EAGAIN) {
            return taken;
        }
    }
}

/* The same with connections that are handed over. */
static int handed_accept(struct transport_listener *base, int cancel_fd, uint32_t wait_ms,
                         uint32_t idle_ms, struct transport_link **ret_link)
{
    struct rdma_listener *self = (struct rdma_listener *)base;
    uint64_t until_ms = clock_now_ms() + wait_ms;
    for (;;) {
        uint64_t now_ms = clock_now_ms();
        uint32_t left_ms = wait_ms == UINT32_MAX ? UINT32_MAX
                           : now_ms >= until_ms  ? 0
                                                 : (uint32_t)(until_ms - now_ms);
        int rv = transport_handed_accept(self->handed,
                                         self->listens ? self->id->channel->fd : -1,
                                         cancel_fd, left_ms, ret_link);
        if (rv == -EAGAIN) {
            rv = request_take(self, cancel_fd, idle_ms, ret_link);
        }
        if (rv != -EAGAIN) {
            return rv;
        }
    }
}

static void handed_uri(struct transport_listener *base, char ret_uri[TRANSPORT_URI_SIZE])
{
    struct rdma_listener *self = (struct rdma_listener *)base;
    self->handed->ops->uri(self->handed, ret_uri);
}

static int handed_give(struct transport_listener *base, struct transport_socket *socket)
{
    struct rdma_listener *self = (struct rdma_listener *)base;
    return self->handed->ops->give(self->handed, socket);
}

static void listener_uri(struct transport_listener *base,
                         char ret_uri[TRANSPORT_URI_SIZE])
{
    struct rdma_listener *self = (struct rdma_listener *)base;
    char tcp[TRANSPORT_URI_SIZE];
    self->tcp->ops->uri(self->tcp, tcp);
    CHECK(strncmp(tcp, "tcp:", 4) == 0);
    int size = snprintf(ret_uri, TRANSPORT_URI_SIZE, "rdma:%.*s",
                        TRANSPORT_URI_SIZE - 6, tcp + 4);
    CHECK(size > 0 && size < TRANSPORT_URI_SIZE);
}

static void listener_close(struct transport_listener *base)
{
    struct rdma_listener *self = (struct rdma_listener *)base;
    transport_listener_close(self->tcp);
    transport_listener_close(self->handed);
    if (self->id != NULL) {
        struct rdma_event_channel *channel = self->id->channel;
        (void)self->rdma->library.manager.destroy_id(self->id); /* nobody is left to tell */
        if (channel != self->rdma->nursery) {
            rdma_channel_give(self->rdma, channel);
        }
    }
    if (self->where != NULL) {
        freeaddrinfo(self->where);
    }
    self->rdma->listener = NULL;
    free(self);
}

static const struct transport_listener_ops listener_ops = {
    .accept = listener_accept,
    .uri = listener_uri,
    .close = listener_close,
};

static const struct transport_listener_ops handed_ops = {
    .accept = handed_accept,
    .give = handed_give,
    .uri = handed_uri,
    .close = listener_close,
};

/* With what it takes beside RDMA: at `handed`, or as TCP. */
static int listen_beside(struct rdma_listener *self, const char *handed,
                         const char *address, struct error *err)
{
    if (handed != NULL) {
        self->listener.ops = &handed_ops;
        int rv = id_random_text(self->key);
        if (rv != 0) {
            return error_set(err, rv, "cannot get random numbers: %s", err_text(rv));
        }
        return transport_handed()->listen(handed, &self->handed, err);
    }
    int rv = transport_tcp()->listen(address, &self->tcp, err);
    return rv != 0 ? rv : transport_tcp_listener_defer(self->tcp, err);
}

int transport_rdma_listen(struct transport_rdma *rdma, const char *address,
                          const char *handed, struct transport_listener **ret_listener,
                          struct error *err)
{
    CHECK(!rdma->settled && rdma->listener == NULL);
    struct rdma_listener *self = calloc(1, sizeof(*self));
    if (self == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    self->listener.ops = &listener_ops;
    self->rdma = rdma;
    rdma->listener = self;
    int rv = rdma_resolve(address, true, &self->where, err);
    rv = rv != 0 ? rv : listen_beside(self, handed, address, err);
    if (rv == 0 && rdma->library.manager.create_id(rdma->nursery, &self->id, NULL,
                                                   RDMA_PS_TCP) != 0) {
        self->id = NULL;
        rv = error_set(err, -errno, "cannot listen on rdma:%s: %s", address,
                       err_text(-errno));
    }
    if (rv != 0) {
        listener_close(&self->listener);
        return rv;
    }
    *ret_listener = &self->listener;
    return 0;
}

int rdma_listener_move(struct transport_rdma *rdma)
{
    struct rdma_event_channel *channel = rdma_channel_take(rdma);
    CHECK(channel != NULL); /* nobody took one yet */
    if (rdma->library.manager.migrate_id(rdma->listener->id, channel) != 0) {
        int rv = -errno;
        rdma_channel_give(rdma, channel);
        return rv;
    }
    return 0;
}

static uint16_t *port_of(struct sockaddr *where)
{
    return where->sa_family == AF_INET6 ? &((struct sockaddr_in6 *)where)->sin6_port
                                        : &((struct sockaddr_in *)where)->sin_port;
}

static void where_text(const struct rdma_listener *self, char ret_text[TRANSPORT_URI_SIZE])
{
    const struct sockaddr *where = self->where->ai_addr;
    char host[HOST_BYTES] = "?";
    char port[16] = "0";
    (void)getnameinfo(where, self->where->ai_addrlen, host, sizeof(host), port, sizeof(port),
                      NI_NUMERICHOST | NI_NUMERICSERV); /* of numbers: both fit */
    (void)snprintf(ret_text, TRANSPORT_URI_SIZE,
                   where->sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port); /* fits */
}

/* At the same address and port as its TCP, if it has that. */
int rdma_listener_begin(struct transport_rdma *rdma, struct error *err)
{
    struct rdma_listener *self = rdma->listener;
    struct sockaddr *where = self->where->ai_addr;
    char text[TRANSPORT_URI_SIZE];
    if (self->tcp != NULL) {
        self->tcp->ops->uri(self->tcp, text);
        *port_of(where) = htons((uint16_t)strtoul(strrchr(text, ':') + 1, NULL, 10));
    }
    if (rdma->library.manager.bind_addr(self->id, where) != 0 ||
        rdma->library.manager.listen(self->id, BACKLOG) != 0) {
        int rv = -errno;
        where_text(self, text);
        return error_set(err, rv,
                         "cannot listen for RDMA at %s: %s; check that an RDMA device has this address",
                         text, err_text(rv));
    }
    *port_of(where) = rdma->library.manager.get_src_port(self->id);
    where_text(self, text); /* now: in a jail nothing is looked up any more */
    int size = snprintf(self->address, sizeof(self->address), "%s%s%s", text,
                        self->key[0] != '\0' ? "#" : "", self->key);
    CHECK(size > 0 && (size_t)size < sizeof(self->address)); /* numbers are short */
    self->listens = true;
    return 0;
}

void transport_rdma_listener_address(const struct transport_listener *listener,
                                     char ret_address[TRANSPORT_URI_SIZE])
{
    const struct rdma_listener *self = (const struct rdma_listener *)listener;
    memcpy(ret_address, self->address, TRANSPORT_URI_SIZE);
}
