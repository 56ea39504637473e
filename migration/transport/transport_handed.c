/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connections that somebody else has made: the cluster's agents, which do the TLS handshake. A socket comes with its
 * traffic secrets, unless kTLS or the agent's relay encrypts it.
 */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "migration/transport/transport.h"

/* Handed over and not taken yet. */
#define WAITING_MAX 32

struct handed_listener {
    struct transport_listener listener;
    char uri[TRANSPORT_URI_SIZE];
    pthread_mutex_t lock;
    int event_fd; /* readable while one waits */
    unsigned count;
    struct transport_socket sockets[WAITING_MAX]; /* oldest first; under the lock */
};

static int handed_connect(const char *address, int cancel_fd, uint32_t wait_ms,
                          uint32_t idle_ms, struct transport_link **ret_link,
                          struct error *err)
{
    (void)cancel_fd;
    (void)wait_ms;
    (void)idle_ms;
    (void)ret_link;
    return error_set(err, DROVER_EBADINPUT,
                     "'handed:%s' needs connections passed with the command, which only droverd does; use "
                     "tcp:HOST:PORT",
                     address);
}

/* The one with this descriptor, or (-1) the oldest; false: it is not there any more. */
static bool take(struct handed_listener *listener, int wanted, struct transport_socket *ret_socket)
{
    bool found = false;
    (void)pthread_mutex_lock(&listener->lock); /* neither fails: a plain mutex of ours */
    for (unsigned i = 0; i < listener->count; i++) {
        if (found) {
            transport_socket_move(&listener->sockets[i - 1], &listener->sockets[i]);
        } else if (wanted < 0 || listener->sockets[i].fd == wanted) {
            transport_socket_move(ret_socket, &listener->sockets[i]);
            found = true;
        }
    }
    listener->count -= found;
    (void)pthread_mutex_unlock(&listener->lock);
    return found;
}

static int listener_accept(struct transport_listener *base, int cancel_fd,
                           uint32_t wait_ms, uint32_t idle_ms,
                           struct transport_link **ret_link)
{
    struct handed_listener *listener = (struct handed_listener *)base;
    uint64_t until_ms = clock_now_ms() + wait_ms;
    (void)idle_ms; /* who made the connection has seen to it */
    for (;;) {
        struct pollfd fds[2] = {{.fd = listener->event_fd, .events = POLLIN},
                                {.fd = cancel_fd, .events = POLLIN}};
        uint64_t now_ms = clock_now_ms();
        int left_ms = wait_ms == UINT32_MAX ? -1
                      : now_ms >= until_ms  ? 0
                                            : (int)(until_ms - now_ms);
        int rv = poll(fds, 2, left_ms);
        if (rv < 0 && errno != EINTR) {
            return -errno;
        }
        if (rv > 0 && fds[1].revents != 0) {
            return DROVER_ECANCELLED;
        }
        if (rv > 0) {
            eventfd_t value = 0;
            (void)eventfd_read(listener->event_fd, &value); /* a semaphore: one less */
            struct transport_socket socket;
            if (take(listener, -1, &socket)) {
                return transport_socket_adopt(&socket, cancel_fd, ret_link);
            }
        }
        if (rv == 0 && left_ms == 0) {
            return DROVER_ETIMEDOUT2;
        }
    }
}

/* The first one that has said something, if any. Those that have ended are dropped. */
static bool take_speaking(struct handed_listener *listener, const struct pollfd *fds,
                          unsigned count, struct transport_socket *ret_socket)
{
    for (unsigned i = 0; i < count; i++) {
        char byte;
        if (fds[i].revents == 0) {
            continue;
        }
        ssize_t size = recv(fds[i].fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
        if (size < 0 && (errno == EAGAIN || errno == EINTR)) {
            continue;
        }
        if (take(listener, fds[i].fd, ret_socket)) {
            if (size > 0) {
                return true;
            }
            transport_socket_close(ret_socket);
        }
    }
    return false;
}

int transport_handed_accept(struct transport_listener *base, int other_fd, int cancel_fd,
                            uint32_t wait_ms, struct transport_link **ret_link)
{
    struct handed_listener *listener = (struct handed_listener *)base;
    uint64_t until_ms = clock_now_ms() + wait_ms;
    for (;;) {
        struct pollfd fds[3 + WAITING_MAX] = {{.fd = listener->event_fd, .events = POLLIN},
                                              {.fd = cancel_fd, .events = POLLIN},
                                              {.fd = other_fd, .events = POLLIN}};
        (void)pthread_mutex_lock(&listener->lock);
        unsigned count = listener->count;
        for (unsigned i = 0; i < count; i++) {
            fds[3 + i] = (struct pollfd){.fd = listener->sockets[i].fd, .events = POLLIN};
        }
        (void)pthread_mutex_unlock(&listener->lock);
        uint64_t now_ms = clock_now_ms();
        int left_ms = wait_ms == UINT32_MAX ? -1
                      : now_ms >= until_ms  ? 0
                                            : (int)(until_ms - now_ms);
        int rv = poll(fds, 3 + count, left_ms);
        if (rv < 0 && errno != EINTR) {
            return -errno;
        }
        if (rv > 0 && fds[1].revents != 0) {
            return DROVER_ECANCELLED;
        }
        if (rv > 0 && fds[2].revents != 0) {
            return -EAGAIN;
        }
        if (rv > 0 && fds[0].revents != 0) {
            eventfd_t value = 0;
            (void)eventfd_read(listener->event_fd, &value); /* there are others now: look again */
        }
        struct transport_socket socket;
        if (rv > 0 && take_speaking(listener, fds + 3, count, &socket)) {
            return transport_socket_adopt(&socket, cancel_fd, ret_link);
        }
        if (rv == 0 && left_ms == 0) {
            return DROVER_ETIMEDOUT2;
        }
    }
}

static void listener_uri(struct transport_listener *base,
                         char ret_uri[TRANSPORT_URI_SIZE])
{
    struct handed_listener *listener = (struct handed_listener *)base;
    memcpy(ret_uri, listener->uri, TRANSPORT_URI_SIZE);
}

static int listener_give(struct transport_listener *base, struct transport_socket *socket)
{
    struct handed_listener *listener = (struct handed_listener *)base;
    (void)pthread_mutex_lock(&listener->lock);
    bool fits = listener->count < WAITING_MAX;
    if (fits) {
        transport_socket_move(&listener->sockets[listener->count++], socket);
    }
    (void)pthread_mutex_unlock(&listener->lock);
    if (!fits) {
        return DROVER_ELIMIT;
    }
    (void)eventfd_write(listener->event_fd, 1); /* counts to far more */
    return 0;
}

static void listener_close(struct transport_listener *base)
{
    struct handed_listener *listener = (struct handed_listener *)base;
    for (unsigned i = 0; i < listener->count; i++) {
        transport_socket_close(&listener->sockets[i]);
    }
    (void)pthread_mutex_destroy(&listener->lock);
    (void)close(listener->event_fd); /* an eventfd */
    free(listener);
}

static const struct transport_listener_ops listener_ops = {
    .accept = listener_accept,
    .uri = listener_uri,
    .give = listener_give,
    .close = listener_close,
};

/* `address` is only repeated: where those who hand connections over are to be found. */
static int handed_listen(const char *address, struct transport_listener **ret_listener,
                         struct error *err)
{
    struct handed_listener *listener = calloc(1, sizeof(*listener));
    if (listener == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    listener->listener.ops = &listener_ops;
    listener->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
    if (listener->event_fd < 0) {
        int rv = -errno;
        free(listener);
        return error_set(err, rv, "cannot create an eventfd: %s", err_text(rv));
    }
    CHECK(pthread_mutex_init(&listener->lock, NULL) == 0);
    (void)snprintf(listener->uri, sizeof(listener->uri), "handed:%s",
                   address); /* transport_find() judged its size */
    *ret_listener = &listener->listener;
    return 0;
}

static int handed_adopt(struct transport_socket *socket, const char *address, int cancel_fd, uint32_t wait_ms,
                        uint32_t idle_ms, struct transport_link **ret_link,
                        struct error *err)
{
    (void)address;
    (void)wait_ms;
    (void)idle_ms;
    int rv = transport_socket_adopt(socket, cancel_fd, ret_link);
    return rv != 0 ? error_set(err, rv, "cannot use the connection: %s", err_text(rv)) : 0;
}

const struct transport_ops *transport_handed(void)
{
    static const struct transport_ops ops = {
        .scheme = "handed",
        .connect = handed_connect,
        .adopt = handed_adopt,
        .listen = handed_listen,
    };
    return &ops;
}
