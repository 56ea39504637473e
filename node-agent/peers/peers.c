/* SPDX-License-Identifier: Apache-2.0 */
/* The connections between this agent and those of the other hosts. */
#include "node-agent/peers/peers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/peers_private.h"
#include "node-agent/peers/tls/pki.h"
#include "node-agent/peers/tls/tls_stream.h"

#define REDIAL_MS_FIRST 100u

/* ---- opening ---- */

static void dial_failed(struct peers *peers, uint64_t host_id, const char *text);

static void tell_refused(struct peers *peers, const struct peer_opened *opened,
                         const char *why)
{
    char text[ERROR_TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "connection from %s, host %" PRIu64 " refused: %s",
                   tls_stream_peer_text(opened->stream), opened->host_id, why);
    peers->config.ops->refused(peers->config.owner, text);
}

/* Behind what it was sent before. */
static void tell_last(struct tls_stream *stream, const Drover__PeerMessage *message)
{
    struct buffer out = {0};
    int rv = peer_message_encode(message, PEER_CHANNEL_HELLO_BYTES_MAX, &out);
    rv = rv != 0 ? rv : tls_stream_write(stream, out.data, out.size);
    buffer_done(&out);
    if (rv == 0) {
        tls_stream_end(stream);
    } else {
        tls_stream_close(stream, rv, NULL);
    }
}

static void tell_removed(struct tls_stream *stream)
{
    Drover__PeerRemoved removed = DROVER__PEER_REMOVED__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_REMOVED;
    message.removed = &removed;
    tell_last(stream, &message);
}

/* Else the newest connection counts: the copy would take the place of the host, whose VMs lose their lease. */
static void refuse_copy(struct peers *peers, struct link *link, const struct peer_opened *opened)
{
    static char why[] = "another machine is using, or just used, this host's identity: if this one is a clone, remove "
                        "its state directory and join it as a new host";
    Drover__PeerUnreached unreached = DROVER__PEER_UNREACHED__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_UNREACHED;
    message.unreached = &unreached;
    unreached.why = why; /* all that is to be said */
    bool dialled = link->dialled;
    uint64_t host_id = opened->host_id;
    tell_refused(peers, opened, why);
    if (opened->kind == DROVER__PEER_CHANNEL__PEER_CHANNEL_AGENT) {
        tls_stream_set_limits(opened->stream, peers->config.idle_ms, peers->config.idle_ms);
        tell_last(opened->stream, &message);
    } else {
        tls_stream_close(opened->stream, DROVER_EPEER, why);
    }
    peers_link_free(link);
    if (dialled) {
        dial_failed(peers, host_id, why);
    }
}

/* Such a host may have been away when it was removed, and waits for a leader ever since:
 * it is told, where it listens for messages. */
static void refuse_removed(struct peers *peers, const struct peer_opened *opened)
{
    static const char why[] = "it is no longer a member of this cluster";
    tell_refused(peers, opened, why);
    if (opened->kind != DROVER__PEER_CHANNEL__PEER_CHANNEL_AGENT) {
        tls_stream_close(opened->stream, DROVER_EPEER, why);
        return;
    }
    tls_stream_set_limits(opened->stream, peers->config.idle_ms, peers->config.idle_ms);
    tell_removed(opened->stream);
}

static void on_channel_opened(void *owner, struct peer_channel *channel,
                              const struct peer_opened *opened)
{
    struct link *link = owner;
    struct peers *peers = link->peers;
    bool migrates = opened->kind == DROVER__PEER_CHANNEL__PEER_CHANNEL_MOVE;
    if (peers->closed != NULL || (link->migration_only && !migrates)) {
        tls_stream_close(opened->stream, DROVER_ECANCELLED, NULL);
        peers_link_free(link);
        return;
    }
    if (opened->kind == DROVER__PEER_CHANNEL__PEER_CHANNEL_JOIN) {
        peers_link_free(link);
        peers->config.ops->join_opened(peers->config.owner, opened);
        return;
    }
    struct pki_identity identity = {0};
    bool known = tls_stream_peer_identity(opened->stream, &identity) == 0;
    if (!peers->config.ops->admits(peers->config.owner, opened->host_id, NULL)) {
        refuse_removed(peers, opened);
        peers_link_free(link);
        return;
    }
    if (!known || !peers->config.ops->admits(peers->config.owner, opened->host_id,
                                             identity.key_sha256)) {
        static const char why[] = "its certificate does not belong to that host";
        tell_refused(peers, opened, why);
        tls_stream_close(opened->stream, DROVER_EPEER, why);
        peers_link_free(link);
        return;
    }
    if (peers_host_is_elsewhere(peers, opened)) {
        refuse_copy(peers, link, opened);
        return;
    }
    if (!migrates) { /* a migration may come from another address than the host's leases */
        peers_listener_learn(peers, opened);
    }
    if (opened->kind == DROVER__PEER_CHANNEL__PEER_CHANNEL_RAFT) {
        peers_link_free(link);
        peers->config.ops->raft_opened(peers->config.owner, opened);
        return;
    }
    if (migrates) {
        peers_link_free(link);
        peers->config.ops->move_opened(peers->config.owner, opened);
        return;
    }
    peers_link_open(link, opened);
}

static void dial_failed(struct peers *peers, uint64_t host_id, const char *text)
{
    struct peer *peer = peers_host_find(peers, host_id);
    if (peer != NULL) {
        uint32_t next = peer->redial_ms == 0 ? REDIAL_MS_FIRST : peer->redial_ms * 2;
        peer->redial_ms =
            next > peers->config.redial_ms_max ? peers->config.redial_ms_max : next;
        peer->redial_at_ms = clock_now_ms() + peer->redial_ms;
        buffer_consume(&peer->queue, peer->queue.size);
    }
    if (peers_link_find(peers, host_id) == NULL) {
        peers->config.ops->lost(peers->config.owner, host_id, true, text);
    }
}

static void on_channel_failed(void *owner, struct peer_channel *channel, int error,
                              const char *text)
{
    struct link *link = owner;
    struct peers *peers = link->peers;
    bool dialled = link->dialled;
    uint64_t host_id = link->host_id;
    if (peers->closed == NULL && dialled && peers->config.ops->unreached != NULL) {
        peers->config.ops->unreached(peers->config.owner, host_id, link->address, error, text);
    }
    link->channel = NULL;
    link->dialled = false;
    if (peers->closed == NULL && dialled) {
        dial_failed(peers, host_id, text);
    } else if (peers->closed == NULL && error != DROVER_ECLOSED && !link->leaves) {
        char line[ERROR_TEXT_SIZE];
        (void)snprintf(line, sizeof(line), "a connection was refused: %s", text);
        peers->config.ops->refused(peers->config.owner, line);
    }
    peers_link_free(link);
}

static const struct peer_channel_ops channel_ops = {
    .opened = on_channel_opened,
    .failed = on_channel_failed,
};

struct peer_channel_config peers_channel_config(struct peers *peers, struct link *link)
{
    return (struct peer_channel_config){.loop = peers->config.loop,
                                        .context = peers->config.context,
                                        .self = peers->config.self,
                                        .open_ms = peers->config.open_ms,
                                        .ops = &channel_ops,
                                        .owner = link};
}

static int dial(struct peers *peers, struct peer *peer)
{
    if (peers_dialling(peers, peer->host_id)) {
        return 0;
    }
    if (clock_now_ms() < peer->redial_at_ms) {
        return DROVER_ECLOSED;
    }
    const char *address = peers->config.ops->address(peers->config.owner, peer->host_id);
    if (address == NULL || address[0] == '\0') {
        return DROVER_ENOTFOUND;
    }
    struct link *link = peers_link_create(peers, peer->host_id);
    if (link == NULL) {
        return -ENOMEM;
    }
    (void)snprintf(link->address, sizeof(link->address), "%s", address);
    struct peer_channel_config config = peers_channel_config(peers, link);
    int rv =
        peer_channel_dial(&config, address, peer->host_id,
                          DROVER__PEER_CHANNEL__PEER_CHANNEL_AGENT, &link->channel, NULL);
    if (rv != 0) {
        peers_link_free(link);
    }
    return rv;
}

int peers_create(const struct peers_config *config, struct peers **ret_peers,
                 struct error *err)
{
    struct peers *peers = calloc(1, sizeof(*peers));
    if (peers == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    peers->config = *config;
    int rv = peers_listener_open(peers, err);
    if (rv != 0) {
        free(peers);
        return rv;
    }
    *ret_peers = peers;
    return 0;
}

/* ---- use ---- */

int peers_send(struct peers *peers, uint64_t host_id, const Drover__PeerMessage *message)
{
    CHECK(host_id != 0 && host_id != peers->config.self->host_id);
    if (peers->closed != NULL) {
        return DROVER_ECLOSED;
    }
    struct peer *peer = peers_host_find(peers, host_id);
    if (peer == NULL) {
        return DROVER_ELIMIT;
    }
    struct link *link = peers_link_find(peers, host_id);
    if (link != NULL) {
        struct buffer out = {0};
        int rv = peer_message_encode(message, LIMIT_FRAME_BYTES, &out);
        rv = rv != 0 ? rv : tls_stream_write(link->stream, out.data, out.size);
        buffer_done(&out);
        return rv;
    }
    int rv = dial(peers, peer);
    return rv != 0 ? rv : peer_message_encode(message, LIMIT_FRAME_BYTES, &peer->queue);
}

void peers_touch(struct peers *peers, uint64_t host_id)
{
    struct peer *peer = peers->closed != NULL ? NULL : peers_host_find(peers, host_id);
    if (peer != NULL && peers_link_find(peers, host_id) == NULL) {
        (void)dial(peers, peer); /* it is asked for again */
    }
}

bool peers_connected(const struct peers *peers, uint64_t host_id)
{
    return peers_link_find(peers, host_id) != NULL;
}

void peers_drop(struct peers *peers, uint64_t host_id)
{
    for (struct link *link = peers->links; link != NULL; link = link->next) {
        if (link->host_id == host_id && link->stream != NULL) {
            tell_removed(link->stream);
        } else if (link->host_id == host_id && link->channel != NULL) {
            peer_channel_cancel(link->channel);
        }
    }
}

void peers_close(struct peers *peers, void (*closed)(void *owner), void *owner)
{
    CHECK(peers->closed == NULL);
    peers->closed = closed;
    peers->closed_owner = owner;
    peers_listener_close(peers);
    for (struct link *link = peers->links; link != NULL; link = link->next) {
        if (link->stream != NULL) {
            tls_stream_close(link->stream, DROVER_ECANCELLED, NULL);
        } else if (link->channel != NULL) {
            peer_channel_cancel(link->channel);
        }
    }
}

void peers_free(struct peers *peers)
{
    if (peers == NULL) {
        return;
    }
    CHECK(peers->links == NULL && peers->door.closed);
    for (unsigned i = 0; i < PEERS_HOSTS_MAX; i++) {
        buffer_done(&peers->hosts[i].queue);
    }
    free(peers);
}
