/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/migration/agent_networks.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_networks.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_address.h"
#include "node-agent/config/config.h"
#include "node-agent/config/link_speed.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/config/own_name.h"

#define CHECK_MS 10000u
#define LEVEL    3u /* from which the cluster records networks, and the guests' port filter covers them */

struct agent_networks {
    const struct member_context *context;
    struct agent_peers *peers;
    struct host_networks known;
    struct host_networks next;       /* the worker's, while `working` */
    uint64_t check_ms;               /* 0: never checked */
    char named_ip[INET6_ADDRSTRLEN]; /* what this host's name means, if its address is one */
    struct own_name *name;           /* being resolved */
    bool recorded;                   /* the cluster had LEVEL at the last check */
    bool warned;
    bool working;
    uv_work_t work;
    void (*closed)(void *owner);
    void *closed_owner;
};

static bool ip_text(const struct sockaddr *at, char ret_ip[INET6_ADDRSTRLEN])
{
    return at != NULL && (at->sa_family == AF_INET || at->sa_family == AF_INET6) &&
           uv_ip_name(at, ret_ip, INET6_ADDRSTRLEN) == 0;
}

static bool ip_parse(const char *ip, struct sockaddr_storage *ret_at)
{
    return host_networks_ip_valid(ip) &&
           (uv_ip4_addr(ip, CONFIG_PEER_PORT_DEFAULT, (struct sockaddr_in *)ret_at) == 0 ||
            uv_ip6_addr(ip, CONFIG_PEER_PORT_DEFAULT, (struct sockaddr_in6 *)ret_at) == 0);
}

void agent_networks_source(const char *ip, char ret_ip[INET6_ADDRSTRLEN])
{
    struct sockaddr_storage at = {0};
    socklen_t size = sizeof(at);
    CLEANUP(cleanup_fd) int fd = ip_parse(ip, &at) ? socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0 || connect(fd, (const struct sockaddr *)&at, size) != 0 ||
        getsockname(fd, (struct sockaddr *)&at, &size) != 0 || !ip_text((const struct sockaddr *)&at, ret_ip)) {
        ret_ip[0] = '\0';
    }
}

/* ---- which networks there are ---- */

/* Whether other hosts can connect at `ip`. A configured `listen` admits no address that was not set for migrations. */
static bool listens(struct agent_networks *networks, Drover__NetworkKind kind, const char *ip)
{
    const struct member_context *context = networks->context;
    bool dedicated = kind == DROVER__NETWORK_KIND__NETWORK_KIND_MIGRATION;
    char address[LIMIT_ADDRESS_SIZE];
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    if (agent_address_listen(context->config->listen, context->identity->address, address, NULL) != 0 ||
        config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL) != 0) {
        return false;
    }
    if (strcmp(host, ip) == 0 || strcmp(host, "::") == 0 || (strcmp(host, "0.0.0.0") == 0 && strchr(ip, ':') == NULL)) {
        return true;
    }
    if (!networks->recorded || (context->config->listen[0] != '\0' && !dedicated)) {
        return false;
    }
    int rv = config_join_address(ip, port, address, sizeof(address));
    rv = rv != 0 ? rv : agent_peers_listen_also(networks->peers, address);
    if (rv != 0 && dedicated && !networks->warned) {
        networks->warned = true;
        log_warn(context->log,
                 "cannot listen for migrations, so they use another network: check migration-address address=%s err=%s",
                 address, err_text(rv));
    }
    return rv == 0;
}

/* Adds an address in the kernel's spelling, unless it is there already. */
static void add(struct agent_networks *networks, Drover__NetworkKind kind, const char *ip)
{
    struct host_networks *next = &networks->next;
    struct host_network network = {.kind = kind};
    struct sockaddr_storage at = {0};
    bool numeric = ip_parse(ip, &at) && ip_text((const struct sockaddr *)&at, network.ip);
    bool is_new = host_networks_by_ip(next, network.ip) == NULL;
    bool wanted = kind == DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER ||
                  (numeric && (kind == DROVER__NETWORK_KIND__NETWORK_KIND_RDMA ||
                               (is_new && listens(networks, kind, network.ip))));
    if (wanted && next->count < HOST_NETWORKS_MAX) {
        next->at[next->count++] = network;
    }
}

static void on_named(void *owner, const struct own_ips *named)
{
    struct agent_networks *networks = owner;
    struct own_ips nics;
    own_ips_read(&nics);
    (void)snprintf(networks->named_ip, sizeof(networks->named_ip), "%s", own_ips_choose(named, &nics, ""));
    networks->name = NULL;
}

static void gather(struct agent_networks *networks)
{
    const struct member_context *context = networks->context;
    const Drover__HostRecord *self = cluster_state_host(context->state, context->self.host_id);
    char host[LIMIT_ADDRESS_SIZE] = "";
    char *rest = NULL;
    unsigned port = 0;
    networks->next = (struct host_networks){0};
    (void)snprintf(host, sizeof(host), "%s", context->config->migration_address);
    for (const char *ip = strtok_r(host, " ", &rest); ip != NULL; ip = strtok_r(NULL, " ", &rest)) {
        add(networks, DROVER__NETWORK_KIND__NETWORK_KIND_MIGRATION, ip);
    }
    (void)config_split_address(context->identity->address, CONFIG_PEER_PORT_DEFAULT, host, &port,
                               NULL); /* it listens there */
    if (!own_ips_is_ip(host) && networks->named_ip[0] == '\0' && networks->name == NULL) {
        (void)own_name_find(context->loop, host, on_named, networks, &networks->name); /* again at the next check */
    }
    add(networks, DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER, own_ips_is_ip(host) ? host : networks->named_ip);
    const char *storage = context->config->disk_address;
    if (storage[0] != '\0' && !own_ips_is_ip(storage) && self != NULL && self->storage != NULL) {
        storage = self->storage->address; /* a name, which the disk storage has resolved */
    }
    add(networks, DROVER__NETWORK_KIND__NETWORK_KIND_STORAGE, storage);
    add(networks, DROVER__NETWORK_KIND__NETWORK_KIND_SECOND, context->identity->address2);
    add(networks, DROVER__NETWORK_KIND__NETWORK_KIND_RDMA, context->config->rdma_address);
}

/* ---- how fast they are ---- */

/* In a worker, because a NIC's driver may be slow to answer. */
static void measure(uv_work_t *work)
{
    struct host_networks *next = &((struct agent_networks *)work->data)->next;
    struct ifaddrs *list = NULL;
    if (getifaddrs(&list) != 0) {
        return;
    }
    for (const struct ifaddrs *at = list; at != NULL; at = at->ifa_next) {
        char ip[INET6_ADDRSTRLEN];
        for (unsigned i = 0; i < next->count && ip_text(at->ifa_addr, ip); i++) {
            if (next->at[i].mbits == 0 && strcmp(next->at[i].ip, ip) == 0) {
                next->at[i].mbits = (uint32_t)link_speed_flow_mbits(LINK_SPEED_DEVICES, at->ifa_name);
                next->at[i].nic = link_speed_nic(LINK_SPEED_DEVICES, at->ifa_name);
            }
        }
    }
    freeifaddrs(list);
}

/* A NIC without carrier keeps its last speed: a flapping link must not write to the cluster log each time. */
static void take(struct agent_networks *networks)
{
    struct host_networks *next = &networks->next;
    for (unsigned i = 0; i < next->count; i++) {
        const struct host_network *before = host_networks_by_ip(&networks->known, next->at[i].ip);
        next->at[i].mbits = next->at[i].mbits == 0 && before != NULL ? before->mbits : next->at[i].mbits;
    }
    for (unsigned i = 0; i < next->count && !host_networks_equal(next, &networks->known); i++) {
        log_info(networks->context->log, "network for migrations kind=%s address=%s mbits=%u",
                 host_networks_kind_name(next->at[i].kind), next->at[i].ip, next->at[i].mbits);
    }
    networks->known = *next;
}

static void on_measured(uv_work_t *work, int status)
{
    struct agent_networks *networks = work->data;
    (void)status; /* nobody cancels it */
    networks->working = false;
    if (networks->closed != NULL) {
        networks->closed(networks->closed_owner);
    } else {
        take(networks);
    }
}

const struct host_networks *agent_networks_tick(struct agent_networks *networks, uint64_t now_ms)
{
    const struct member_context *context = networks->context;
    bool recorded = cluster_state_view(context->known != NULL ? context->known : context->state)->level >= LEVEL;
    bool due = now_ms >= networks->check_ms || recorded != networks->recorded;
    if (networks->working || networks->closed != NULL || !due || context->identity->witness) {
        return &networks->known;
    }
    networks->recorded = recorded;
    bool first = networks->check_ms == 0;
    networks->check_ms = now_ms + CHECK_MS;
    gather(networks);
    if (first) { /* the host's first report has them, and no lease is held yet */
        measure(&networks->work);
        take(networks);
    } else {
        networks->working = uv_queue_work(context->loop, &networks->work, measure, on_measured) == 0;
    }
    return &networks->known;
}

const struct host_networks *agent_networks_known(const struct agent_networks *networks)
{
    return &networks->known;
}

int agent_networks_create(const struct member_context *context, struct agent_peers *peers,
                          struct agent_networks **ret_networks)
{
    struct agent_networks *networks = calloc(1, sizeof(*networks));
    if (networks == NULL) {
        return -ENOMEM;
    }
    networks->context = context;
    networks->peers = peers;
    networks->work.data = networks;
    *ret_networks = networks;
    return 0;
}

void agent_networks_close(struct agent_networks *networks, void (*closed)(void *owner), void *owner)
{
    own_name_cancel(networks->name);
    networks->name = NULL;
    networks->closed = closed;
    networks->closed_owner = owner;
    if (!networks->working) {
        closed(owner);
    }
}

void agent_networks_free(struct agent_networks *networks)
{
    free(networks);
}
