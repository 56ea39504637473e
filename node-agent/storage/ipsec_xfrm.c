/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/storage/ipsec_xfrm.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <linux/xfrm.h>
#include <stdalign.h>
#include <string.h>
#include <sys/socket.h>
#include <zlib.h>

#include "base/cleanup.h"
#include "base/netlink.h"
#include "consensus/state/storage/encryption.h"
#include "storage/disk/disk_task.h"

#define ANSWER_SIZE   32768u
#define CIPHER        "rfc4106(gcm(aes))"
#define TAG_BITS      128u
#define REPLAY_WINDOW 4096u /* packets: the kernel's maximum, as several CPUs encrypt and send at once */
#define PORT_END      (ENCRYPTION_PORT_LAST + 1)
#define SELECTORS_MAX 64u /* two for each aligned block of ports */
/* IKE daemons count their request ids from 1. */
#define REQUEST_ID_BASE 0x40000000u
#define REQUEST_ID_MASK 0x3ffffffeu

static_assert(ENCRYPTION_PORT_FIRST == DISK_PORT_FIRST, "the policies cover the ports of all disks");

bool ipsec_ends_read(const char *own, const char *peer, struct ipsec_ends *ret_ends)
{
    struct ipsec_ends ends = {.family = strchr(own, ':') != NULL ? AF_INET6 : AF_INET};
    if (inet_pton((int)ends.family, own, ends.own) != 1 || inet_pton((int)ends.family, peer, ends.peer) != 1 ||
        memcmp(ends.own, ends.peer, sizeof(ends.own)) == 0) {
        return false;
    }
    *ret_ends = ends;
    return true;
}

void ipsec_ends_text(const struct ipsec_ends *ends, char ret_own[INET6_ADDRSTRLEN], char ret_peer[INET6_ADDRSTRLEN])
{
    ret_own[0] = ret_peer[0] = '\0';
    (void)inet_ntop((int)ends->family, ends->own, ret_own, INET6_ADDRSTRLEN); /* they fit */
    (void)inet_ntop((int)ends->family, ends->peer, ret_peer, INET6_ADDRSTRLEN);
}

int ipsec_xfrm_open(struct ipsec_xfrm *xfrm, const char *cluster_id)
{
    uint32_t hash = (uint32_t)crc32(0, (const Bytef *)cluster_id, (uInt)strlen(cluster_id));
    xfrm->request_id = REQUEST_ID_BASE | (hash & REQUEST_ID_MASK);
    xfrm->socket = mnl_socket_open2(NETLINK_XFRM, SOCK_CLOEXEC);
    return xfrm->socket != NULL ? 0 : -errno;
}

void ipsec_xfrm_close(struct ipsec_xfrm *xfrm)
{
    if (xfrm->socket != NULL) {
        (void)mnl_socket_close(TAKE(xfrm->socket)); /* every request has been answered */
    }
}

/* ---- changes ---- */

/* Wipes the request, and the copy of it that a refusal contains. */
static int call(const struct ipsec_xfrm *xfrm, struct netlink_request *request)
{
    alignas(struct nlmsghdr) uint8_t answer[2 * NETLINK_REQUEST_SIZE];
    int rv = netlink_send(xfrm->socket, request);
    int size = rv != 0 ? rv : netlink_receive(xfrm->socket, answer, sizeof(answer));
    rv = size < 0 ? size : netlink_ack_result((const void *)answer, size);
    explicit_bzero(answer, sizeof(answer));
    explicit_bzero(request, sizeof(*request));
    return rv;
}

static void set_addresses(const struct ipsec_ends *ends, enum ipsec_direction direction, xfrm_address_t *ret_source,
                          xfrm_address_t *ret_destination)
{
    memcpy(ret_source, direction == IPSEC_OUT ? ends->own : ends->peer, sizeof(*ret_source));
    memcpy(ret_destination, direction == IPSEC_OUT ? ends->peer : ends->own, sizeof(*ret_destination));
}

static enum ipsec_direction direction_of(enum ipsec_rule rule)
{
    return rule == IPSEC_RULE_DEMAND ? IPSEC_IN : IPSEC_OUT;
}

/* A selector matches ports by a mask, so the range is cut into aligned blocks. Either end may be the one that listens. */
static unsigned list_selectors(const struct ipsec_ends *ends, enum ipsec_rule rule,
                               struct xfrm_selector ret_list[SELECTORS_MAX])
{
    struct xfrm_selector base;
    unsigned count = 0;
    memset(&base, 0, sizeof(base)); /* the kernel compares the padding, too */
    base.family = (uint16_t)ends->family;
    base.prefixlen_s = base.prefixlen_d = ends->family == AF_INET ? 32 : 128;
    base.proto = rule == IPSEC_RULE_PROBE ? IPPROTO_UDP : IPPROTO_TCP;
    set_addresses(ends, direction_of(rule), &base.saddr, &base.daddr);
    unsigned end = rule == IPSEC_RULE_PROBE ? DISK_PORT_FIRST + 1 : PORT_END;
    for (unsigned port = DISK_PORT_FIRST, size; port < end; port += size) {
        for (size = port & -port; port + size > end;) {
            size /= 2;
        }
        memcpy(&ret_list[count], &base, sizeof(base));
        ret_list[count].dport = htons((uint16_t)port);
        ret_list[count++].dport_mask = htons((uint16_t)-size);
        if (rule != IPSEC_RULE_PROBE) {
            memcpy(&ret_list[count], &base, sizeof(base));
            ret_list[count].sport = htons((uint16_t)port);
            ret_list[count++].sport_mask = htons((uint16_t)-size);
        }
    }
    return count;
}

static void set_unlimited(struct xfrm_lifetime_cfg *lifetime)
{
    lifetime->soft_byte_limit = lifetime->hard_byte_limit = XFRM_INF;
    lifetime->soft_packet_limit = lifetime->hard_packet_limit = XFRM_INF;
}

static int add_policy(const struct ipsec_xfrm *xfrm, const struct xfrm_selector *selector,
                      enum ipsec_direction direction)
{
    struct netlink_request request;
    struct xfrm_userpolicy_info policy;
    struct xfrm_user_tmpl template;
    memset(&policy, 0, sizeof(policy));
    memcpy(&policy.sel, selector, sizeof(*selector));
    policy.dir = direction == IPSEC_OUT ? XFRM_POLICY_OUT : XFRM_POLICY_IN;
    policy.action = XFRM_POLICY_ALLOW;
    set_unlimited(&policy.lft);
    memset(&template, 0, sizeof(template));
    template.id.proto = IPPROTO_ESP;
    template.family = selector->family;
    template.reqid = xfrm->request_id + direction;
    template.mode = XFRM_MODE_TRANSPORT;
    template.aalgos = template.ealgos = template.calgos = UINT32_MAX;
    netlink_request_init(&request, XFRM_MSG_UPDPOLICY, NLM_F_ACK, &policy, sizeof(policy));
    netlink_put(&request, XFRMA_TMPL, &template, sizeof(template));
    return call(xfrm, &request);
}

static int drop_policy(const struct ipsec_xfrm *xfrm, const struct xfrm_selector *selector,
                       enum ipsec_direction direction)
{
    struct netlink_request request;
    struct xfrm_userpolicy_id id;
    memset(&id, 0, sizeof(id));
    memcpy(&id.sel, selector, sizeof(*selector));
    id.dir = direction == IPSEC_OUT ? XFRM_POLICY_OUT : XFRM_POLICY_IN;
    netlink_request_init(&request, XFRM_MSG_DELPOLICY, NLM_F_ACK, &id, sizeof(id));
    int rv = call(xfrm, &request);
    return rv == -ENOENT ? 0 : rv;
}

static int change_rule(const struct ipsec_xfrm *xfrm, const struct ipsec_ends *ends, const struct ipsec_action *action)
{
    struct xfrm_selector selectors[SELECTORS_MAX];
    unsigned count = list_selectors(ends, action->rule, selectors);
    int rv = 0;
    for (unsigned i = 0; i < count && rv == 0; i++) {
        rv = (action->kind == IPSEC_ADD_RULE ? add_policy : drop_policy)(xfrm, &selectors[i],
                                                                         direction_of(action->rule));
    }
    return rv;
}

static int add_key(const struct ipsec_xfrm *xfrm, const struct ipsec_ends *ends, const struct ipsec_action *action)
{
    const struct xfrm_algo_aead cipher = {
        .alg_name = CIPHER, .alg_key_len = 8 * IPSEC_KEY_SIZE, .alg_icv_len = TAG_BITS};
    const struct xfrm_replay_state_esn replay = {.bmp_len = REPLAY_WINDOW / 32, .replay_window = REPLAY_WINDOW};
    uint8_t keyed_cipher[sizeof(cipher) + IPSEC_KEY_SIZE];
    struct netlink_request request;
    struct xfrm_usersa_info state;
    memset(&state, 0, sizeof(state));
    set_addresses(ends, action->direction, &state.saddr, &state.id.daddr);
    state.id.spi = htonl(action->key.spi);
    state.id.proto = IPPROTO_ESP;
    state.family = (uint16_t)ends->family;
    state.reqid = xfrm->request_id + action->direction;
    state.mode = XFRM_MODE_TRANSPORT;
    state.flags = XFRM_STATE_ESN;
    set_unlimited(&state.lft);
    memcpy(keyed_cipher, &cipher, sizeof(cipher));
    memcpy(keyed_cipher + sizeof(cipher), action->key.bytes, IPSEC_KEY_SIZE);
    netlink_request_init(&request, XFRM_MSG_NEWSA, NLM_F_ACK, &state, sizeof(state));
    netlink_put(&request, XFRMA_ALG_AEAD, keyed_cipher, sizeof(keyed_cipher));
    netlink_put(&request, XFRMA_REPLAY_ESN_VAL, &replay, sizeof(replay));
    explicit_bzero(keyed_cipher, sizeof(keyed_cipher));
    return call(xfrm, &request);
}

static int drop_key(const struct ipsec_xfrm *xfrm, const struct ipsec_ends *ends, const struct ipsec_action *action)
{
    struct netlink_request request;
    struct xfrm_usersa_id id;
    xfrm_address_t source;
    memset(&id, 0, sizeof(id));
    set_addresses(ends, action->direction, &source, &id.daddr);
    id.spi = htonl(action->key.spi);
    id.family = (uint16_t)ends->family;
    id.proto = IPPROTO_ESP;
    netlink_request_init(&request, XFRM_MSG_DELSA, NLM_F_ACK, &id, sizeof(id));
    int rv = call(xfrm, &request);
    return rv == -ESRCH ? 0 : rv;
}

union socket_address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

static union socket_address socket_address_of(uint32_t family, const uint8_t *ip, uint16_t port)
{
    union socket_address address = {.six = {.sin6_family = (sa_family_t)family, .sin6_port = htons(port)}};
    if (family == AF_INET) {
        memcpy(&address.four.sin_addr, ip, sizeof(address.four.sin_addr));
    } else {
        memcpy(&address.six.sin6_addr, ip, sizeof(address.six.sin6_addr));
    }
    return address;
}

/* Nothing listens for it: the other end's kernel counts it when it decrypts it. One that is not sent counts as lost. */
static void probe(const struct ipsec_ends *ends)
{
    const union socket_address own = socket_address_of(ends->family, ends->own, 0);
    const union socket_address peer = socket_address_of(ends->family, ends->peer, DISK_PORT_FIRST);
    CLEANUP(cleanup_fd) int fd = socket((int)ends->family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && bind(fd, &own.any, sizeof(own)) == 0) {
        (void)sendto(fd, "", 1, 0, &peer.any, sizeof(peer));
    }
}

int ipsec_xfrm_act(const struct ipsec_xfrm *xfrm, const struct ipsec_ends *ends, const struct ipsec_action *action)
{
    switch (action->kind) {
    case IPSEC_ADD_RULE:
    case IPSEC_DROP_RULE:
        return change_rule(xfrm, ends, action);
    case IPSEC_ADD_KEY:
        return add_key(xfrm, ends, action);
    case IPSEC_DROP_KEY:
        return drop_key(xfrm, ends, action);
    case IPSEC_PROBE:
        probe(ends);
        break;
    }
    return 0;
}

/* ---- what the kernel has ---- */

struct flow {
    uint32_t request_id;
    uint16_t family;
    const xfrm_address_t *source, *destination;
};

/* NULL: it is not this cluster's, or the table is full. */
static struct ipsec_found *find_path(const struct ipsec_xfrm *xfrm, struct ipsec_table *table, const struct flow *flow)
{
    uint32_t direction = flow->request_id - xfrm->request_id;
    struct ipsec_ends ends = {.family = flow->family};
    size_t size = flow->family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    if (direction >= IPSEC_DIRECTIONS) {
        return NULL;
    }
    memcpy(ends.own, direction == IPSEC_OUT ? flow->source : flow->destination, size);
    memcpy(ends.peer, direction == IPSEC_OUT ? flow->destination : flow->source, size);
    for (unsigned i = 0; i < table->count; i++) {
        if (memcmp(&table->at[i].ends, &ends, sizeof(ends)) == 0) {
            return &table->at[i];
        }
    }
    if (table->count == IPSEC_PATHS_MAX) {
        return NULL;
    }
    table->at[table->count] = (struct ipsec_found){.ends = ends};
    return &table->at[table->count++];
}

static void read_key(const struct ipsec_xfrm *xfrm, const struct nlmsghdr *message, struct ipsec_table *table)
{
    struct xfrm_usersa_info state;
    if (mnl_nlmsg_get_payload_len(message) < sizeof(state)) {
        return;
    }
    memcpy(&state, mnl_nlmsg_get_payload(message), sizeof(state));
    const struct flow flow = {state.reqid, state.family, &state.saddr, &state.id.daddr};
    /* Without an SPI it is the kernel's note that it has asked an IKE daemon for a key. */
    struct ipsec_found *found = state.id.spi != 0 ? find_path(xfrm, table, &flow) : NULL;
    uint32_t direction = state.reqid - xfrm->request_id;
    if (found != NULL && found->kernel.key_count[direction] < IPSEC_KEYS_MAX) {
        found->kernel.keys[direction][found->kernel.key_count[direction]++] =
            (struct ipsec_key_seen){.spi = ntohl(state.id.spi), .packets = state.curlft.packets};
    }
}

static void read_policy(const struct ipsec_xfrm *xfrm, const struct nlmsghdr *message, struct ipsec_table *table)
{
    struct xfrm_userpolicy_info policy;
    struct xfrm_user_tmpl template = {0};
    const struct nlattr *attribute;
    if (mnl_nlmsg_get_payload_len(message) < sizeof(policy)) {
        return;
    }
    memcpy(&policy, mnl_nlmsg_get_payload(message), sizeof(policy));
    mnl_attr_for_each(attribute, message, sizeof(policy))
    {
        if (mnl_attr_get_type(attribute) == XFRMA_TMPL && mnl_attr_get_payload_len(attribute) == sizeof(template)) {
            memcpy(&template, mnl_attr_get_payload(attribute), sizeof(template));
        }
    }
    const struct flow flow = {template.reqid, policy.sel.family, &policy.sel.saddr, &policy.sel.daddr};
    struct ipsec_found *found = find_path(xfrm, table, &flow);
    if (found != NULL) {
        enum ipsec_rule outbound = policy.sel.proto == IPPROTO_UDP ? IPSEC_RULE_PROBE : IPSEC_RULE_SEND;
        found->policy_count[policy.dir == XFRM_POLICY_IN ? IPSEC_RULE_DEMAND : outbound]++;
    }
}

/* 1: the dump goes on. */
static int read_messages(const struct ipsec_xfrm *xfrm, const struct nlmsghdr *message, int left,
                         struct ipsec_table *table)
{
    for (; mnl_nlmsg_ok(message, left); message = mnl_nlmsg_next(message, &left)) {
        if (message->nlmsg_type == NLMSG_DONE) {
            return 0;
        }
        if (message->nlmsg_type == NLMSG_ERROR) {
            return netlink_ack_result(message, left);
        }
        if (message->nlmsg_type == XFRM_MSG_NEWSA) {
            read_key(xfrm, message, table);
        } else if (message->nlmsg_type == XFRM_MSG_NEWPOLICY) {
            read_policy(xfrm, message, table);
        }
    }
    return 1;
}

static int dump(const struct ipsec_xfrm *xfrm, uint16_t type, struct ipsec_table *table)
{
    struct netlink_request request;
    alignas(struct nlmsghdr) uint8_t answer[ANSWER_SIZE];
    netlink_request_init(&request, type, NLM_F_DUMP, "", 0);
    int rv = netlink_send(xfrm->socket, &request);
    for (rv = rv != 0 ? rv : 1; rv > 0;) {
        int size = netlink_receive(xfrm->socket, answer, sizeof(answer));
        rv = size < 0 ? size : read_messages(xfrm, (const void *)answer, size, table);
    }
    explicit_bzero(answer, sizeof(answer)); /* the kernel includes the keys */
    return rv;
}

int ipsec_xfrm_read(const struct ipsec_xfrm *xfrm, struct ipsec_table *table)
{
    struct xfrm_selector selectors[SELECTORS_MAX];
    table->count = 0;
    int rv = dump(xfrm, XFRM_MSG_GETSA, table);
    rv = rv != 0 ? rv : dump(xfrm, XFRM_MSG_GETPOLICY, table);
    for (unsigned i = 0; i < table->count; i++) {
        struct ipsec_found *found = &table->at[i];
        for (enum ipsec_rule rule = 0; rule < IPSEC_RULES; rule++) {
            bool complete = found->policy_count[rule] >= list_selectors(&found->ends, rule, selectors);
            found->kernel.rules[rule] = complete                        ? IPSEC_COMPLETE
                                        : found->policy_count[rule] > 0 ? IPSEC_PARTIAL
                                                                        : IPSEC_ABSENT;
        }
    }
    return rv;
}
