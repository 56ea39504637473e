/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The listener of the peer port: which connections are accepted, and how many in one iteration of the loop.
 *
 * The limits on unauthenticated traffic at the cluster port:
 * - Accept: 16 connections per loop iteration.
 * - Connection slots: 16 per member address (recorded or last seen). Other sources share 32 slots evenly; an IPv6 /64
 *   is one source.
 * - TLS handshake: one thread serves members. A second serves all other sources, with at most a quarter of a CPU.
 * - First message: 4 KiB, within peer_idle_ms.
 * - Join: the 256-bit token is checked locally before anything is parsed, signed or logged. Every host gives the same
 *   refusal.
 * - UDP path probes (two addresses): 64 messages of 72 bytes per address and heartbeat; replies must echo a nonce.
 * - UDP discovery: open only while a host is missing; 16 messages per second, used only as address hints.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/peers_private.h"
#include "node-agent/peers/tls/tls_stream.h"

/* Members wait behind whoever knocked before them, so the kernel keeps many, and they are looked at quickly: most strangers
 * are only turned away. */
#define LISTEN_BACKLOG 1024
#define ACCEPTED_MAX   16 /* in one turn of the loop */

/* More than can wait: those that leave are still in the list for a moment. */
#define PLACES_MAX (PEERS_PENDING_MAX + PEERS_PENDING_MEMBER_MAX * PEERS_HOSTS_MAX)

static bool member_calls(const struct peers *peers, const struct peers_slot *place)
{
    const struct peers_config *config = &peers->config;
    for (unsigned i = 0; i < PEERS_HOSTS_MAX; i++) {
        const struct peer *peer = &peers->hosts[i];
        if (peer->host_id != 0 && peers_slot_same(&peer->seen, place) &&
            config->ops->admits(config->owner, peer->host_id, NULL)) {
            return true;
        }
    }
    return config->ops->expects != NULL && config->ops->expects(config->owner, place);
}

void peers_listener_learn(struct peers *peers, const struct peer_opened *opened)
{
    struct sockaddr_storage from = {0};
    socklen_t size = sizeof(from);
    struct peer *peer = peers_host_find(peers, opened->host_id);
    if (peer != NULL && getpeername(tls_stream_fd(opened->stream), (struct sockaddr *)&from, &size) == 0) {
        peers_slot_fill((const struct sockaddr *)&from, &peer->seen);
    }
}

/* Whether there is a place for it, perhaps another's. */
static bool take_place(struct peers *peers, const struct peers_slot *newcomer)
{
    struct peers_slot taken[PLACES_MAX];
    struct link *whose[PLACES_MAX];
    size_t count = 0;
    for (struct link *link = peers->links; link != NULL && count < PLACES_MAX; link = link->next) {
        if (link->channel != NULL && !link->dialled && !link->leaves) {
            taken[count] = link->place;
            whose[count++] = link;
        }
    }
    int place = peers_slots_judge(taken, count, newcomer);
    if (place >= 0) {
        whose[place]->leaves = true;
        peer_channel_cancel(whose[place]->channel);
    }
    return place != PEERS_SLOTS_FULL;
}

static void let_in(struct peers *peers, int fd, const struct sockaddr *from, bool migration_only)
{
    struct peers_slot place;
    peers_slot_fill(from, &place);
    place.member = member_calls(peers, &place);
    struct link *link = take_place(peers, &place) ? peers_link_create(peers, 0) : NULL;
    if (link == NULL) {
        (void)close(fd); /* nothing was said on it */
        return;
    }
    link->place = place;
    link->migration_only = migration_only;
    struct peer_channel_config config = peers_channel_config(peers, link);
    if (peer_channel_accept(&config, fd, !place.member, &link->channel, NULL) != 0) {
        peers_link_free(link);
    }
}

static int spare_open(void)
{
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

/* Without a descriptor for it, who knocks would be told of again and again: it is turned away. */
static void shed(struct peers_door *door, int listener)
{
    cleanup_fd(&door->spare_fd);
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    cleanup_fd(&fd);
    door->spare_fd = spare_open();
}

static void accept_some(struct peers *peers, int listener)
{
    for (unsigned i = 0; i < ACCEPTED_MAX && peers->closed == NULL; i++) {
        struct sockaddr_storage from = {0};
        socklen_t size = sizeof(from);
        int fd = accept4(listener, (struct sockaddr *)&from, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd >= 0) {
            let_in(peers, fd, (const struct sockaddr *)&from, listener != peers->door.fd);
        } else if (errno == EMFILE || errno == ENFILE) {
            shed(&peers->door, listener);
            return;
        } else if (errno != EINTR && errno != ECONNABORTED) {
            return; /* nobody is left */
        }
    }
}

static void on_knock(uv_poll_t *poll, int status, int events)
{
    struct peers *peers = poll->data;
    (void)status;
    (void)events;
    accept_some(peers, peers->door.fd);
}

static void on_extra_knock(uv_poll_t *poll, int status, int events)
{
    struct peers_extra *extra = poll->data;
    (void)status;
    (void)events;
    accept_some(extra->peers, extra->fd);
}

static void on_extra_closed(uv_handle_t *handle)
{
    struct peers_extra *extra = handle->data;
    struct peers *peers = extra->peers;
    struct peers_extra **at = &peers->extras;
    while (*at != extra) {
        at = &(*at)->next;
    }
    *at = extra->next;
    free(extra);
    peers_finish_close(peers);
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct peers *peers = handle->data;
    peers->door.closed = true;
    peers_finish_close(peers);
}

void peers_listener_close(struct peers *peers)
{
    struct peers_door *door = &peers->door;
    uv_close((uv_handle_t *)&door->poll, on_poll_closed);
    cleanup_fd(&door->fd); /* libuv has let go of it */
    cleanup_fd(&door->spare_fd);
    for (struct peers_extra *extra = peers->extras; extra != NULL; extra = extra->next) {
        uv_close((uv_handle_t *)&extra->poll, on_extra_closed);
        cleanup_fd(&extra->fd);
    }
}

static int listen_at(const struct sockaddr *address, socklen_t size, int *ret_fd)
{
    const int yes = 1;
    CLEANUP(cleanup_fd) int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) != 0 || bind(fd, address, size) != 0 ||
        listen(fd, LISTEN_BACKLOG) != 0) {
        return -errno;
    }
    *ret_fd = take_fd(&fd);
    return 0;
}

static int listen_at_text(const char *text, int *ret_fd, struct error *err)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    int rv = config_split_address(text, CONFIG_PEER_PORT_DEFAULT, host, &port, err);
    if (rv != 0) {
        return rv;
    }
    struct sockaddr_in in4;
    struct sockaddr_in6 in6;
    if (uv_ip4_addr(host, (int)port, &in4) == 0) {
        rv = listen_at((const struct sockaddr *)&in4, sizeof(in4), ret_fd);
    } else if (uv_ip6_addr(host, (int)port, &in6) == 0) {
        rv = listen_at((const struct sockaddr *)&in6, sizeof(in6), ret_fd);
    } else {
        return error_set(err, DROVER_EBADINPUT, "cannot listen on '%s': specify an IP address with --listen", text);
    }
    if (rv == -EADDRINUSE) {
        return error_set(err, rv, "cannot listen on %s: the port is in use, possibly by another droverd", text);
    }
    if (rv != 0) {
        return error_set(err, rv, "cannot listen on %s: %s: check that it is an address of this host", text,
                         strerror(-rv));
    }
    return 0;
}

int peers_listen_also(struct peers *peers, const char *address)
{
    for (const struct peers_extra *extra = peers->extras; extra != NULL; extra = extra->next) {
        if (strcmp(extra->address, address) == 0) {
            return 0;
        }
    }
    CLEANUP(cleanup_fd) int fd = -1;
    int rv = peers->closed != NULL ? DROVER_ECLOSED : listen_at_text(address, &fd, NULL);
    struct peers_extra *extra = rv == 0 ? calloc(1, sizeof(*extra)) : NULL;
    if (extra == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    *extra = (struct peers_extra){.next = peers->extras, .peers = peers, .fd = take_fd(&fd)};
    (void)snprintf(extra->address, sizeof(extra->address), "%s", address);
    peers->extras = extra;
    CHECK(uv_poll_init(peers->config.loop, &extra->poll, extra->fd) == 0);
    extra->poll.data = extra;
    CHECK(uv_poll_start(&extra->poll, UV_READABLE, on_extra_knock) == 0);
    return 0;
}

int peers_listener_open(struct peers *peers, struct error *err)
{
    int rv = listen_at_text(peers->config.listen, &peers->door.fd, err);
    if (rv != 0) {
        return rv;
    }
    peers->door.spare_fd = spare_open();
    peers->door.poll.data = peers;
    CHECK(uv_poll_init(peers->config.loop, &peers->door.poll, peers->door.fd) == 0); /* a socket that polls */
    CHECK(uv_poll_start(&peers->door.poll, UV_READABLE, on_knock) == 0);
    return 0;
}
