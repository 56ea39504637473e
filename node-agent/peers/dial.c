/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/peers/dial.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/check.h"

#define ATTEMPTS_MAX  8u
#define HEAD_START_MS 250u /* RFC 8305, section 8 */

struct attempt {
    struct dial *dial;
    uv_tcp_t tcp;
    uv_connect_t request;
};

struct dial {
    uv_loop_t *loop;
    const struct dial_ops *ops;
    void *owner;
    struct addrinfo *addresses;
    const struct addrinfo *next; /* to be tried */
    struct attempt attempts[ATTEMPTS_MAX];
    unsigned count, failed; /* of the attempts: begun, and failed since */
    uv_timer_t timer;       /* starts the next one */
    unsigned open_handles;
    int error; /* of the last one that failed */
    bool over;
};

static void start_next(struct dial *dial);

static void on_handle_closed(uv_handle_t *handle)
{
    struct dial *dial = handle->data;
    CHECK(dial->open_handles > 0);
    if (--dial->open_handles == 0) {
        dial->ops->gone(dial->owner);
        uv_freeaddrinfo(dial->addresses);
        free(dial);
    }
}

static void close_handle(uv_handle_t *handle)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, on_handle_closed);
    }
}

void dial_cancel(struct dial *dial)
{
    dial->over = true;
    close_handle((uv_handle_t *)&dial->timer);
    for (unsigned i = 0; i < dial->count; i++) {
        close_handle((uv_handle_t *)&dial->attempts[i].tcp);
    }
}

/* -errno, or a socket. */
static void finish(struct dial *dial, int fd)
{
    dial_cancel(dial);
    dial->ops->connected(dial->owner, fd);
}

static void note_failure(struct dial *dial, struct attempt *attempt, int error)
{
    dial->error = error;
    dial->failed++;
    close_handle((uv_handle_t *)&attempt->tcp);
}

static void on_connected(uv_connect_t *request, int status)
{
    struct attempt *attempt = request->data;
    struct dial *dial = attempt->dial;
    if (dial->over) {
        return;
    }
    if (status < 0) {
        note_failure(dial, attempt, status);
        start_next(dial);
        return;
    }
    uv_os_fd_t fd = -1;
    int rv = uv_fileno((uv_handle_t *)&attempt->tcp, &fd);
    int own = rv == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : rv;
    finish(dial, own >= 0 ? own : rv != 0 ? rv : -errno);
}

static void on_timer(uv_timer_t *timer)
{
    start_next(timer->data);
}

static void start_next(struct dial *dial)
{
    while (dial->next != NULL && dial->count < ATTEMPTS_MAX) {
        struct attempt *attempt = &dial->attempts[dial->count++];
        const struct addrinfo *address = dial->next;
        dial->next = address->ai_next;
        CHECK(uv_tcp_init(dial->loop, &attempt->tcp) == 0); /* it has no socket yet */
        dial->open_handles++;
        attempt->dial = dial;
        attempt->tcp.data = dial;
        attempt->request.data = attempt;
        int rv = uv_tcp_connect(&attempt->request, &attempt->tcp, address->ai_addr, on_connected);
        if (rv == 0) {
            CHECK(uv_timer_start(&dial->timer, on_timer, HEAD_START_MS, 0) == 0);
            return;
        }
        note_failure(dial, attempt, rv); /* no route, or no such family on this host */
    }
    if (dial->failed == dial->count) {
        finish(dial, dial->error);
    }
}

struct addrinfo *dial_ip_address(const char *host, const char *port)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct addrinfo *addresses = NULL;
    return getaddrinfo(host, port, &hints, &addresses) == 0 ? addresses : NULL;
}

int dial_start(uv_loop_t *loop, struct addrinfo *addresses, const struct dial_ops *ops, void *owner,
               struct dial **ret_dial)
{
    struct dial *dial = calloc(1, sizeof(*dial));
    if (dial == NULL) {
        return -ENOMEM;
    }
    *dial = (struct dial){.loop = loop,
                          .ops = ops,
                          .owner = owner,
                          .addresses = addresses,
                          .next = addresses,
                          .open_handles = 1,
                          .error = -EADDRNOTAVAIL};
    CHECK(uv_timer_init(loop, &dial->timer) == 0);
    dial->timer.data = dial;
    CHECK(uv_timer_start(&dial->timer, on_timer, 0, 0) == 0); /* no answer inside this call */
    *ret_dial = dial;
    return 0;
}
