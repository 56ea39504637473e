/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/core/agent_peers.h"
#include "consensus/events/problem.h"
#include "consensus/state/cluster_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/host/agent_address.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/cluster/agent_membership.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/peers/address_book.h"
#include "node-agent/peers/beacon.h"
#include "node-agent/peers/peers.h"
#include "node-agent/peers/peers_slots.h"
#include "node-agent/peers/tls/tls_stream.h"

#define REFUSED_EACH_MS 60000u
#define REFUSED_LINES   20u
#define FAILED_MS       15000u /* so long a failed try counts, if the host calls here itself */
#define ASK_EACH_MS     5000u
#define UNHEARD_MS      8000u  /* a host that has just started is not reached for a moment */
#define SILENT_MAX      (2 * LIMIT_HOSTS)

struct agent_peers {
    const struct member_context *context;
    struct agent_raft *raft;
    const struct agent_peers_ops *ops;
    void *owner;
    struct peers *connections;   /* NULL: not started */
    uint64_t silent[SILENT_MAX]; /* hosts that were told to be out of reach; 0: unused */
    struct address_book book;
    struct beacon *beacon;
    uint64_t ask_ms; /* others are asked again then where the missing ones are */
    struct {
        uint64_t first_ms, last_ms; /* 0: never */
        char address[LIMIT_ADDRESS_SIZE], why[2 * ERROR_TEXT_SIZE];
        bool refused;
    } unheard; /* another host's word that it can't reach this one */
    struct agent_membership vouch;
    uint64_t refused_since_ms;   /* refused connections are logged sparingly */
    unsigned refused_count;
};

int agent_peers_create(const struct member_context *context, struct agent_raft *raft,
                       const struct agent_peers_ops *ops, void *owner,
                       struct agent_peers **ret_peers)
{
    struct agent_peers *peers = calloc(1, sizeof(*peers));
    if (peers == NULL) {
        return -ENOMEM;
    }
    *peers = (struct agent_peers){
        .context = context, .raft = raft, .ops = ops, .owner = owner};
    for (size_t i = 0; i < context->identity->n_hosts; i++) {
        const Drover__KnownHost *known = context->identity->hosts[i];
        if (known->reached[0] != '\0') {
            address_book_reach(&peers->book, known->host_id, known->reached);
        }
    }
    *ret_peers = peers;
    return 0;
}

void agent_peers_free(struct agent_peers *peers)
{
    if (peers != NULL) {
        peers_free(peers->connections);
        free(peers);
    }
}

/* ---- to this host itself ---- */

struct loopback {
    struct agent_deferred deferred;
    struct agent_peers *peers;
    Drover__PeerMessage *message;
};

static void run_loopback(struct agent_deferred *deferred)
{
    struct loopback *loopback = (struct loopback *)deferred;
    const struct agent_peers *peers = loopback->peers;
    if (peers->context->active) {
        peers->ops->received(peers->owner, peers->context->self.host_id,
                             loopback->message);
    }
    drover__peer_message__free_unpacked(loopback->message, NULL);
    free(loopback);
}

static Drover__PeerMessage *message_copy(const Drover__PeerMessage *message)
{
    size_t size = drover__peer_message__get_packed_size(message);
    uint8_t *packed = malloc(size + 1);
    if (packed == NULL) {
        return NULL;
    }
    CHECK(drover__peer_message__pack(message, packed) == size);
    Drover__PeerMessage *copy = drover__peer_message__unpack(NULL, size, packed);
    free(packed);
    return copy;
}

static int send_to_self(struct agent_peers *peers, const Drover__PeerMessage *message)
{
    struct loopback *loopback = calloc(1, sizeof(*loopback));
    if (loopback == NULL) {
        return -ENOMEM;
    }
    loopback->message = message_copy(message);
    if (loopback->message == NULL) {
        free(loopback);
        return -ENOMEM;
    }
    loopback->peers = peers;
    loopback->deferred.run = run_loopback;
    agent_turn_defer(peers->context->turn, &loopback->deferred);
    return 0;
}

int agent_peers_send(struct agent_peers *peers, uint64_t host_id,
                     const Drover__PeerMessage *message)
{
    if (!peers->context->active) {
        return DROVER_ECLOSED;
    }
    if (host_id == peers->context->self.host_id) {
        return send_to_self(peers, message);
    }
    return peers_send(peers->connections, host_id, message);
}

int agent_peers_listen_also(struct agent_peers *peers, const char *address)
{
    return peers_listen_also(peers->connections, address);
}

void agent_peers_touch(struct agent_peers *peers, uint64_t host_id)
{
    peers_touch(peers->connections, host_id);
}

bool agent_peers_connected(const struct agent_peers *peers, uint64_t host_id)
{
    return peers_connected(peers->connections, host_id);
}

bool agent_peers_tried(const struct agent_peers *peers, uint64_t host_id)
{
    bool silent = false;
    for (unsigned i = 0; i < SILENT_MAX; i++) {
        silent = silent || peers->silent[i] == host_id;
    }
    return silent || agent_peers_connected(peers, host_id);
}

void agent_peers_drop(struct agent_peers *peers, uint64_t host_id)
{
    peers_drop(peers->connections, host_id);
}

/* ---- callbacks ---- */

/* As the log has it; until that is read, as it was when this host ended. NULL: not known. */
static const char *recorded_address(const struct agent_peers *peers, uint64_t host_id)
{
    const struct member_context *context = peers->context;
    const Drover__HostRecord *host = cluster_state_host(context->state, host_id);
    if (host != NULL) {
        return host->address;
    }
    for (size_t i = 0; i < context->identity->n_hosts; i++) {
        if (context->identity->hosts[i]->host_id == host_id) {
            return context->identity->hosts[i]->address;
        }
    }
    const char *address = NULL;
    return agent_raft_leader(peers->raft, &address) == host_id ? address : NULL;
}

static void note_address(struct agent_peers *peers, uint64_t host_id, const char *address)
{
    address_book_say(&peers->book, host_id, recorded_address(peers, host_id), address);
}

const char *agent_peers_address(const struct agent_peers *peers, uint64_t host_id)
{
    return address_book_pick(&peers->book, host_id, recorded_address(peers, host_id));
}

const struct address_book *agent_peers_book(const struct agent_peers *peers)
{
    return &peers->book;
}

const struct address_book_host *agent_peers_silent(const struct agent_peers *peers, uint64_t host_id)
{
    const struct address_book_host *host = address_book_find(&peers->book, host_id);
    bool silent = host != NULL && host->failing_ms != 0 &&
                  (!agent_peers_connected(peers, host_id) || clock_now_ms() - host->failed_ms < FAILED_MS);
    return silent ? host : NULL;
}

int agent_peers_place(struct agent_peers *peers, uint64_t host_id, const char *address, struct error *err)
{
    char host[LIMIT_ADDRESS_SIZE], place[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    int rv = config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, err);
    if (rv != 0) {
        return rv;
    }
    if (strspn(host, "0123456789.") == strlen(host) && !own_ips_is_ip(host)) {
        return error_set(err, DROVER_EBADINPUT, "address: %s is not an IP address", host);
    }
    rv = config_join_address(host, port, place, sizeof(place));
    if (rv != 0) {
        return error_set(err, rv, "address: is too long");
    }
    address_book_place(&peers->book, host_id, recorded_address(peers, host_id), place);
    agent_peers_touch(peers, host_id);
    return 0;
}

/* That host calls here, so it hears why it gets no answer: a firewall of its own, most likely. */
static void tell_unreached(struct agent_peers *peers, uint64_t host_id, const char *address, int error,
                           const char *text)
{
    Drover__PeerUnreached unreached = DROVER__PEER_UNREACHED__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    unreached.name = peers->context->identity->name;
    unreached.address = (char *)(uintptr_t)address; /* only packed from, as the text */
    unreached.why = (char *)(uintptr_t)text;
    unreached.why_code = error == -ECONNREFUSED ? PROBLEM(CONNECTION_REFUSED) : PROBLEM(OTHER);
    message.what_case = DROVER__PEER_MESSAGE__WHAT_UNREACHED;
    message.unreached = &unreached;
    (void)agent_peers_send(peers, host_id, &message); /* told again with the next try */
}

static void take_unreached(struct agent_peers *peers, const Drover__PeerUnreached *unreached)
{
    uint64_t now_ms = clock_now_ms();
    if (now_ms - peers->unheard.last_ms > FAILED_MS) {
        peers->unheard.first_ms = now_ms;
    }
    peers->unheard.last_ms = now_ms;
    peers->unheard.refused = PROBLEM_IS(unreached, why, CONNECTION_REFUSED);
    bool is_copy = unreached->address[0] == '\0'; /* peers.c says why it refuses this host */
    (void)snprintf(peers->unheard.address, sizeof(peers->unheard.address), "%.100s", is_copy ? peers->context->identity->address : unreached->address);
    if (is_copy) {
        (void)snprintf(peers->unheard.why, sizeof(peers->unheard.why), "%.300s", unreached->why);
        return;
    }
    (void)snprintf(peers->unheard.why, sizeof(peers->unheard.why),
                   "%.63s cannot reach %.63s at %.100s: %.200s: check that the port is open there", unreached->name,
                   peers->context->identity->name, unreached->address, unreached->why);
}

bool agent_peers_unheard(const struct agent_peers *peers, struct agent_peers_unheard *ret_unheard)
{
    uint64_t now_ms = clock_now_ms();
    if (peers->unheard.last_ms == 0 || now_ms - peers->unheard.last_ms >= FAILED_MS || now_ms - peers->unheard.first_ms < UNHEARD_MS) {
        return false;
    }
    *ret_unheard = (struct agent_peers_unheard){.address = peers->unheard.address,
                                                .why = peers->unheard.why,
                                                .refused = peers->unheard.refused,
                                                .lasts_ms = now_ms - peers->unheard.first_ms};
    return true;
}

void agent_peers_reached(struct agent_peers *peers, uint64_t host_id, const char *place)
{
    address_book_reach(&peers->book, host_id, place);
}

void agent_peers_unreached(struct agent_peers *peers, uint64_t host_id, const char *address, int error,
                           const char *text)
{
    address_book_fail(&peers->book, host_id, recorded_address(peers, host_id), address, error, text, clock_now_ms());
    if (peers->context->active && agent_peers_connected(peers, host_id)) {
        tell_unreached(peers, host_id, address, error, text);
    }
}

static void on_reached(void *owner, uint64_t host_id, const char *place)
{
    agent_peers_reached(owner, host_id, place);
}

static void on_unreached(void *owner, uint64_t host_id, const char *address, int error, const char *text)
{
    agent_peers_unreached(owner, host_id, address, error, text);
}

static const char *on_address(void *owner, uint64_t host_id)
{
    return agent_peers_address(owner, host_id);
}

/* ---- who is a member ---- */

static struct agent_membership_seen seen_of(const struct agent_peers *peers)
{
    const struct member_context *context = peers->context;
    return (struct agent_membership_seen){.state = context->state, .known = context->known, .identity = context->identity};
}

static void ask_for_members(struct agent_peers *peers, uint64_t host_id)
{
    Drover__PeerMembers members = DROVER__PEER_MEMBERS__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    members.ask = true;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_MEMBERS;
    message.members = &members;
    (void)agent_peers_send(peers, host_id, &message); /* asked again with the next try */
}

/* Asks those who are known: the next try of that host succeeds if it is one. */
static void run_ask(struct agent_deferred *deferred)
{
    struct loopback *ask = (struct loopback *)deferred;
    struct agent_peers *peers = ask->peers;
    const Drover__HostIdentity *identity = peers->context->identity;
    for (size_t i = 0; peers->context->active && i < identity->n_hosts; i++) {
        ask_for_members(peers, identity->hosts[i]->host_id);
    }
    free(ask);
}

bool agent_peers_admits(struct agent_peers *peers, uint64_t host_id, const uint8_t *key_sha256)
{
    const struct agent_membership_seen seen = seen_of(peers);
    bool admits = agent_membership_admits(&peers->vouch, &seen, host_id, key_sha256);
    if (!admits && peers->context->active && agent_membership_ask(&peers->vouch, &seen, host_id, clock_now_ms())) {
        struct loopback *ask = calloc(1, sizeof(*ask));
        if (ask != NULL) {
            *ask = (struct loopback){.deferred.run = run_ask, .peers = peers};
            agent_turn_defer(peers->context->turn, &ask->deferred);
        }
    }
    return admits;
}

/* `address` is "HOST:PORT"; one whose host is a name is known by its connections (peers.c). */
static bool is_at(const char *address, const struct peers_slot *from)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    union {
        struct sockaddr any;
        struct sockaddr_in in4;
        struct sockaddr_in6 in6;
    } at;
    struct peers_slot place;
    if (config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL) != 0 ||
        (uv_ip4_addr(host, 0, &at.in4) != 0 && uv_ip6_addr(host, 0, &at.in6) != 0)) {
        return false;
    }
    peers_slot_fill(&at.any, &place);
    return peers_slot_same(&place, from);
}

static bool migrates_from(const Drover__HostRecord *host, const struct peers_slot *from)
{
    char address[LIMIT_ADDRESS_SIZE];
    bool found = false;
    for (size_t i = 0; i < host->n_networks && !found; i++) {
        found = config_join_address(host->networks[i]->ip, CONFIG_PEER_PORT_DEFAULT, address, sizeof(address)) == 0 &&
                is_at(address, from);
    }
    return found;
}

static bool on_expects(void *owner, const struct peers_slot *from)
{
    const struct member_context *context = ((const struct agent_peers *)owner)->context;
    const Drover__ClusterState *view = cluster_state_view(context->state);
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (is_at(view->hosts[i]->address, from) || migrates_from(view->hosts[i], from)) {
            return true;
        }
    }
    for (size_t i = 0; view->version == 0 && i < context->identity->n_hosts; i++) { /* nothing is applied yet */
        if (is_at(context->identity->hosts[i]->address, from)) {
            return true;
        }
    }
    return false;
}

static bool on_admits(void *owner, uint64_t host_id, const uint8_t *key_sha256)
{
    return agent_peers_admits(owner, host_id, key_sha256);
}

/* Only a place to try, and only of a host that is known. */
static void on_heard(void *owner, uint64_t host_id, const char *place)
{
    struct agent_peers *peers = owner;
    const Drover__HostIdentity *identity = peers->context->identity;
    for (size_t i = 0; i < identity->n_hosts; i++) {
        if (identity->hosts[i]->host_id == host_id) {
            address_book_hear(&peers->book, host_id, place);
        }
    }
}

static void take_members(struct agent_peers *peers, uint64_t host_id, const Drover__PeerMembers *members)
{
    if (!members->ask) {
        agent_membership_note(&peers->vouch, members);
        for (size_t i = 0; i < members->n_hosts; i++) {
            const Drover__KnownHost *host = members->hosts[i];
            if (host->reached[0] != '\0') {
                on_heard(peers, host->host_id, host->reached);
            }
        }
        return;
    }
    Drover__KnownHost known[LIMIT_HOSTS], *hosts[LIMIT_HOSTS];
    Drover__PeerMembers answer = DROVER__PEER_MEMBERS__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    answer.n_hosts = agent_membership_answer(peers->context->state, known);
    for (size_t i = 0; i < answer.n_hosts; i++) {
        const struct address_book_host *host = address_book_find(&peers->book, known[i].host_id);
        known[i].reached = host != NULL && agent_peers_connected(peers, host->host_id) ? (char *)(uintptr_t)host->reached : known[i].reached; /* only packed from */
        hosts[i] = &known[i];
    }
    answer.hosts = hosts;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_MEMBERS;
    message.members = &answer;
    (void)agent_peers_send(peers, host_id, &message); /* it asks again */
}

static void on_received(void *owner, uint64_t host_id, const Drover__PeerMessage *message)
{
    struct agent_peers *peers = owner;
    if (peers->context->active && message->what_case == DROVER__PEER_MESSAGE__WHAT_MEMBERS) {
        take_members(peers, host_id, message->members);
    } else if (message->what_case == DROVER__PEER_MESSAGE__WHAT_UNREACHED) {
        take_unreached(peers, message->unreached);
    } else if (peers->context->active) {
        peers->ops->received(peers->owner, host_id, message);
    }
}

/* Told once, not at each try to reach it. Returns whether it is news. */
static bool note_silent(struct agent_peers *peers, uint64_t host_id, bool silent)
{
    uint64_t *unused = NULL;
    for (unsigned i = 0; i < SILENT_MAX; i++) {
        if (peers->silent[i] == host_id) {
            peers->silent[i] = silent ? host_id : 0;
            return !silent;
        }
        unused = peers->silent[i] == 0 ? &peers->silent[i] : unused;
    }
    if (silent && unused != NULL) {
        *unused = host_id;
    }
    return silent;
}

static void on_met(void *owner, uint64_t host_id, const char *address, uint64_t generation)
{
    struct agent_peers *peers = owner;
    const struct member_context *context = peers->context;
    note_address(peers, host_id, address);
    if (generation > context->self.generation && context->active) {
        log_notice(context->log,
                   "host=%" PRIu64 " reports that the cluster was recovered without this host",
                   host_id);
        context->outdated(context->owner, generation);
    }
}

static const char *name_of(const struct agent_peers *peers, uint64_t host_id)
{
    const struct cluster_state *state = peers->context->state;
    const Drover__HostRecord *host = state != NULL ? cluster_state_host(state, host_id) : NULL;
    return host != NULL ? host->name : "unknown";
}

static void on_connected(void *owner, uint64_t host_id)
{
    struct agent_peers *peers = owner;
    address_book_forgive(&peers->book, host_id);
    if (note_silent(peers, host_id, false)) {
        log_info(peers->context->log, "reconnected host=%" PRIu64 " name=%s", host_id, name_of(peers, host_id));
    }
    agent_turn_wake(peers->context->turn);
}

static void on_lost(void *owner, uint64_t host_id, bool unsent, const char *text)
{
    struct agent_peers *peers = owner;
    const struct log *log = peers->context->log;
    if (!unsent) {
        log_debug(log, "connection lost host=%" PRIu64 " err=%s", host_id, text);
    } else if (note_silent(peers, host_id, true)) {
        log_warn(log, "unreachable host=%" PRIu64 " name=%s err=%s", host_id, name_of(peers, host_id), text);
    }
    if (peers->context->active) {
        peers->ops->lost(peers->owner, host_id, unsent);
    }
    agent_turn_wake(peers->context->turn);
}

static void on_raft_opened(void *owner, const struct peer_opened *opened)
{
    struct agent_peers *peers = owner;
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    /* raft answers to this address, so it must be right also while this host's log tells
     * nothing yet. */
    if (config_split_address(opened->address, CONFIG_PEER_PORT_DEFAULT, host, &port,
                             NULL) != 0) {
        log_info(peers->context->log,
                 "refused a Raft connection without an address host=%" PRIu64,
                 opened->host_id);
        tls_stream_close(opened->stream, DROVER_EMALFORMED, NULL);
        return;
    }
    note_address(peers, opened->host_id, opened->address);
    agent_raft_accept(peers->raft, opened);
}

static void on_join_opened(void *owner, const struct peer_opened *opened)
{
    const struct agent_peers *peers = owner;
    peers->ops->join_opened(peers->owner, opened);
}

static void on_move_opened(void *owner, const struct peer_opened *opened)
{
    const struct agent_peers *peers = owner;
    peers->ops->move_opened(peers->owner, opened);
}

void agent_peers_refused(struct agent_peers *peers, const char *text)
{
    const struct log *log = peers->context->log;
    uint64_t now_ms = clock_now_ms();
    if (now_ms - peers->refused_since_ms >= REFUSED_EACH_MS) {
        if (peers->refused_count > REFUSED_LINES) {
            log_info(log, "more connections were refused count=%u",
                     peers->refused_count - REFUSED_LINES);
        }
        peers->refused_since_ms = now_ms;
        peers->refused_count = 0;
    }
    if (++peers->refused_count <= REFUSED_LINES) {
        log_info(log, "%s", text);
    }
}

static void on_refused(void *owner, const char *text)
{
    agent_peers_refused(owner, text);
}

/* ---- hosts that are not where they were ---- */

static bool misses(const struct agent_peers *peers)
{
    for (size_t i = 0; i < peers->context->identity->n_hosts; i++) {
        uint64_t host_id = peers->context->identity->hosts[i]->host_id;
        const struct address_book_host *host = address_book_find(&peers->book, host_id);
        if (host != NULL && host->failing_ms != 0 && !agent_peers_connected(peers, host_id)) {
            return true;
        }
    }
    return false;
}

/* Those that are reached may know where the others are. */
static bool on_look(void *owner)
{
    struct agent_peers *peers = owner;
    const Drover__HostIdentity *identity = peers->context->identity;
    if (!peers->context->active || !misses(peers)) {
        return false;
    }
    uint64_t now_ms = clock_now_ms();
    bool asks = now_ms >= peers->ask_ms;
    peers->ask_ms = asks ? now_ms + ASK_EACH_MS : peers->ask_ms;
    for (size_t i = 0; i < identity->n_hosts && asks; i++) {
        if (agent_peers_connected(peers, identity->hosts[i]->host_id)) {
            ask_for_members(peers, identity->hosts[i]->host_id);
        }
    }
    return true;
}

/* A host with a name listens at all of its addresses. */
static bool on_place(void *owner, char ret_place[LIMIT_ADDRESS_SIZE])
{
    const struct agent_peers *peers = owner;
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    struct own_ips cards;
    if (config_split_address(peers->context->self.address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL) != 0) {
        return false;
    }
    own_ips_read(&cards);
    const char *ip = own_ips_is_ip(host) ? host : cards.count > 0 ? cards.ips[0] : "";
    return ip[0] != '\0' && config_join_address(ip, port, ret_place, LIMIT_ADDRESS_SIZE) == 0;
}

/* ---- start and end ---- */

/* Where to listen was configured: else another address would have been chosen. */
static int explain_address(const char *key, const char *listen, struct error *err)
{
    struct own_ips cards;
    own_ips_read(&cards);
    const char *ip = own_ips_best(&cards);
    if (cards.count == 0) {
        return error_set(err, -EADDRNOTAVAIL, "cannot listen on %s: this host has no network address yet", listen);
    }
    return error_set(err, -EADDRNOTAVAIL,
                     "cannot listen on %s: this host's address is %s. Set %s = %s in /etc/drover/droverd.conf, then "
                     "run 'systemctl restart droverd'",
                     listen, ip, key, ip);
}

int agent_peers_start(struct agent_peers *peers, struct error *err)
{
    static const struct peers_ops ops = {
        .address = on_address,
        .expects = on_expects,
        .admits = on_admits,
        .received = on_received,
        .met = on_met,
        .reached = on_reached,
        .unreached = on_unreached,
        .connected = on_connected,
        .lost = on_lost,
        .raft_opened = on_raft_opened,
        .join_opened = on_join_opened,
        .move_opened = on_move_opened,
        .refused = on_refused,
    };
    const struct member_context *context = peers->context;
    char listen[LIMIT_ADDRESS_SIZE];
    int rv = agent_address_listen(context->config->listen, context->identity->address,
                                  listen, err);
    if (rv != 0) {
        return rv;
    }
    const struct peers_config config = {
        .loop = context->loop,
        .context = context->tls,
        .self = &context->self,
        .listen = listen,
        .open_ms = context->timing.peer_idle_ms,
        .idle_ms = context->timing.peer_idle_ms,
        .redial_ms_max = context->timing.renew_ms,
        .ops = &ops,
        .owner = peers,
    };
    rv = peers_create(&config, &peers->connections, err);
    if (rv != 0) {
        return rv == -EADDRNOTAVAIL ? explain_address(context->config->listen[0] != '\0' ? "listen" : "address", listen, err) : rv;
    }
    static const struct beacon_ops beacon = {.look = on_look, .place = on_place, .heard = on_heard};
    rv = beacon_open(context->loop, context->self.cluster_id, context->self.host_id, &beacon, peers, &peers->beacon);
    return rv == 0 ? 0 : error_set(err, rv, "out of memory");
}

void agent_peers_close(struct agent_peers *peers, void (*closed)(void *owner),
                       void *owner)
{
    beacon_close(peers->beacon);
    peers->beacon = NULL;
    if (peers->connections != NULL) {
        peers_close(peers->connections, closed, owner);
    } else {
        closed(owner);
    }
}
