/* SPDX-License-Identifier: Apache-2.0 */
/* Links are made: by connecting, or by accepting what somebody asks a listener for. */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "migration/transport/transport.h"
#include "migration/transport/transport_rdma_internal.h"
#include "migration/transport/transport_rdma_memory.h"
#include "migration/transport/transport_rdma_setup.h"

#define RETRIES    7 /* the most that there are */
#define HOST_BYTES 128
/* As rdma-core's rc_pingpong sets them. Only the first finds a lost last packet, which the pause would wait for. */
#define ACK_TIMEOUT   14 /* 4.096 us times two to the power of this: 67 ms */
#define MIN_RNR_TIMER 12 /* 0.64 ms; rdma_cm leaves it at 655 ms */
/* Soft-RoCE acknowledges from the peer's processors, which may be busy for longer than all retries would take. */
#define SOFT_VENDOR_ID   0xffffffu
#define SOFT_ACK_TIMEOUT 19 /* 2.1 s */

int rdma_resolve(const char *address, bool passive, struct addrinfo **ret_infos,
                 struct error *err)
{
    char host[HOST_BYTES];
    const char *colon = strrchr(address, ':');
    size_t size = colon == NULL ? 0 : (size_t)(colon - address);
    const char *start = address;
    if (size >= 2 && start[0] == '[' && start[size - 1] == ']') {
        start++;
        size -= 2;
    }
    if (size == 0 || size >= sizeof(host) || colon[1] == '\0') {
        return error_set(err, DROVER_EBADINPUT,
                         "'rdma:%s' is not a migration address: use rdma:HOST:PORT",
                         address);
    }
    memcpy(host, start, size);
    host[size] = '\0';
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags =
                                       AI_NUMERICSERV | (passive ? AI_PASSIVE : 0)};
    int failed = getaddrinfo(host, colon + 1, &hints, ret_infos);
    if (failed != 0) {
        return error_set(err, DROVER_EBADINPUT, "cannot resolve 'rdma:%s': %s", address,
                         gai_strerror(failed));
    }
    return 0;
}

/* ---- one link ---------------------------------------------------------------------- */

/* Takes `id`, also when it fails. */
static int link_create(struct transport_rdma *rdma, struct rdma_cm_id *id, bool passive,
                       int cancel_fd, struct rdma_link **ret_link)
{
    struct rdma_link *link = calloc(1, sizeof(*link));
    struct rdma_event_channel *channel = link == NULL ? NULL : rdma_channel_take(rdma);
    if (channel == NULL || rdma->library.manager.migrate_id(id, channel) != 0) {
        int rv = link == NULL ? -ENOMEM : channel == NULL ? -EMFILE : -errno;
        (void)rdma->library.manager.destroy_id(id); /* nobody knows it yet */
        if (channel != NULL) {
            rdma_channel_give(rdma, channel);
        }
        free(link);
        return rv;
    }
    *link = (struct rdma_link){
        .link.ops = rdma_link_ops(),
        .rdma = rdma,
        .library = &rdma->library,
        .memory = rdma->memory,
        .passive = passive,
        .cancel_fd = cancel_fd,
        .channel = channel,
        .id = id,
    };
    *ret_link = link;
    return 0;
}

static int event_error(const struct rdma_cm_event *event)
{
    switch (event->event) {
    case RDMA_CM_EVENT_REJECTED:
        return -ECONNREFUSED;
    case RDMA_CM_EVENT_ADDR_ERROR:
    case RDMA_CM_EVENT_ROUTE_ERROR:
    case RDMA_CM_EVENT_UNREACHABLE:
        return -EHOSTUNREACH;
    default:
        return DROVER_ECLOSED;
    }
}

/* The next step of a connection. `ret_hello` (may be NULL): what the peer said with it. */
static int event_wait(struct rdma_link *link, enum rdma_cm_event_type wanted,
                      uint64_t until_ms, struct rdma_hello *ret_hello)
{
    for (;;) {
        struct pollfd fds[] = {{.fd = link->channel->fd, .events = POLLIN},
                               {.fd = link->cancel_fd, .events = POLLIN}};
        uint64_t now_ms = clock_now_ms();
        int left_ms = now_ms >= until_ms ? 0 : (int)(until_ms - now_ms);
        int rv = poll(fds, 2, left_ms);
        if (rv < 0 && errno != EINTR) {
            return -errno;
        }
        if (rv > 0 && fds[1].revents != 0) {
            return DROVER_ECANCELLED;
        }
        struct rdma_cm_event *event = NULL;
        if (rv > 0 && link->library->manager.get_cm_event(link->channel, &event) == 0) {
            rv = event->event == wanted ? 0 : event_error(event);
            if (rv == 0 && ret_hello != NULL) {
                rv = rdma_hello_decode(event->param.conn.private_data,
                                       event->param.conn.private_data_len, ret_hello);
            }
            (void)link->library->manager.ack_cm_event(event); /* it can't fail */
            return rv;
        }
        if (rv == 0 && left_ms == 0) {
            return DROVER_ETIMEDOUT2;
        }
    }
}

/* Before the queue pair is connected. If this fails, rdma_cm has a longer one. */
static void ack_timeout_set(struct rdma_link *link)
{
    struct ibv_device_attr device = {0};
    bool is_soft =
        link->library->verbs.query_device(link->id->verbs, &device) == 0 && device.vendor_id == SOFT_VENDOR_ID;
    uint8_t exponent = is_soft ? SOFT_ACK_TIMEOUT : ACK_TIMEOUT;
    (void)link->library->manager.set_option(link->id, RDMA_OPTION_ID,
                                            RDMA_OPTION_ID_ACK_TIMEOUT, &exponent,
                                            sizeof(exponent));
}

/* After it is connected. Credits keep a peer from finding no buffer, so a device that refuses this loses little. */
static void rnr_timer_set(struct rdma_link *link)
{
    struct ibv_qp_attr attributes = {.min_rnr_timer = MIN_RNR_TIMER};
    (void)link->library->verbs.modify_qp(link->id->qp, &attributes, IBV_QP_MIN_RNR_TIMER);
}

static struct rdma_conn_param parameters(uint8_t hello[RDMA_HELLO_SIZE], const char *key)
{
    rdma_hello_encode(hello, key);
    return (struct rdma_conn_param){.private_data = hello,
                                    .private_data_len = RDMA_HELLO_SIZE,
                                    .retry_count = RETRIES,
                                    .rnr_retry_count = RETRIES};
}

/* ---- connecting -------------------------------------------------------------------- */

static int link_connect(struct rdma_link *link, struct sockaddr *to, const char *key,
                        uint32_t wait_ms)
{
    uint8_t hello[RDMA_HELLO_SIZE];
    struct rdma_hello theirs;
    const struct rdma_library *library = link->library;
    uint64_t until_ms = clock_now_ms() + wait_ms;
    if (library->manager.resolve_addr(link->id, NULL, to, (int)wait_ms) != 0) {
        return -errno;
    }
    int rv = event_wait(link, RDMA_CM_EVENT_ADDR_RESOLVED, until_ms, NULL);
    if (rv != 0) {
        return rv;
    }
    ack_timeout_set(link);
    if (library->manager.resolve_route(link->id, (int)wait_ms) != 0) {
        return -errno;
    }
    rv = event_wait(link, RDMA_CM_EVENT_ROUTE_RESOLVED, until_ms, NULL);
    rv = rv != 0 ? rv : rdma_link_open(link);
    if (rv != 0) {
        return rv;
    }
    struct rdma_conn_param param = parameters(hello, key);
    if (library->manager.connect(link->id, &param) != 0) {
        return -errno;
    }
    rv = event_wait(link, RDMA_CM_EVENT_ESTABLISHED, until_ms, &theirs);
    if (rv == 0) {
        rnr_timer_set(link);
    }
    return rv;
}

/* "HOST:PORT#KEY" in two; the key stays out of all texts. */
static int key_cut(const char *address, char ret_plain[TRANSPORT_URI_SIZE],
                   char ret_key[RDMA_KEY_TEXT + 1], struct error *err)
{
    size_t size = strcspn(address, "#");
    const char *key = address[size] == '#' ? address + size + 1 : "";
    if (size >= TRANSPORT_URI_SIZE || strlen(key) > RDMA_KEY_TEXT) {
        return error_set(err, DROVER_EBADINPUT, "the RDMA address is too long");
    }
    memcpy(ret_plain, address, size);
    ret_plain[size] = '\0';
    memcpy(ret_key, key, strlen(key) + 1);
    return 0;
}

int transport_rdma_connect(struct transport_rdma *rdma, const char *address,
                           int cancel_fd, uint32_t wait_ms,
                           struct transport_link **ret_link, struct error *err)
{
    struct addrinfo *infos = NULL;
    struct rdma_link *link = NULL;
    char plain[TRANSPORT_URI_SIZE];
    char key[RDMA_KEY_TEXT + 1];
    int rv = key_cut(address, plain, key, err);
    rv = rv != 0 ? rv : rdma_resolve(plain, false, &infos, err);
    if (rv != 0) {
        return rv;
    }
    struct rdma_cm_id *id = rdma_id_take(rdma);
    rv = id == NULL ? DROVER_ELIMIT : link_create(rdma, id, false, cancel_fd, &link);
    rv = rv != 0 ? rv : link_connect(link, infos->ai_addr, key, wait_ms);
    freeaddrinfo(infos);
    if (rv == 0) {
        *ret_link = &link->link;
        return 0;
    }
    rdma_link_free(link);
    return error_set(err, rv, "cannot connect to rdma:%s: %s", plain,
                     rv == DROVER_ELIMIT
                         ? "this VM has used all of its prepared RDMA connections"
                         : err_text(rv));
}

/* ---- accepting --------------------------------------------------------------------- */

static int link_answer(struct rdma_link *link, uint32_t idle_ms)
{
    uint8_t hello[RDMA_HELLO_SIZE];
    ack_timeout_set(link);
    int rv = rdma_link_open(link);
    if (rv != 0) {
        return rv;
    }
    struct rdma_conn_param param = parameters(hello, "");
    if (link->library->manager.accept(link->id, &param) != 0) {
        return -errno;
    }
    rnr_timer_set(link);
    return event_wait(link, RDMA_CM_EVENT_ESTABLISHED, clock_now_ms() + idle_ms, NULL);
}

int rdma_link_accept(struct transport_rdma *rdma, struct rdma_cm_id *id, int cancel_fd,
                     uint32_t idle_ms, struct rdma_link **ret_link)
{
    struct rdma_link *link = NULL;
    int rv = link_create(rdma, id, true, cancel_fd, &link);
    rv = rv != 0 ? rv : link_answer(link, idle_ms);
    if (rv != 0) {
        rdma_link_free(link);
        return rv;
    }
    *ret_link = link;
    return 0;
}
