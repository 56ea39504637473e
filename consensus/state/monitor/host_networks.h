/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses at which a host receives migrations, and the speeds of their NICs. Pure. */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_HOST_NETWORKS_H
#define DROVER_CONSENSUS_STATE_MONITOR_HOST_NETWORKS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define HOST_NETWORKS_DEDICATED_MAX 3u /* in migration-address: one for each direct cable */
#define HOST_NETWORKS_MAX           (HOST_NETWORKS_DEDICATED_MAX + 4u)

/* As HostNetwork. */
struct host_network {
    Drover__NetworkKind kind;
    char ip[INET6_ADDRSTRLEN];
    uint32_t mbits;
    uint32_t nic;
};

struct host_networks {
    unsigned count;
    struct host_network at[HOST_NETWORKS_MAX];
};

bool host_networks_ip_valid(const char *ip);
bool host_networks_valid(Drover__HostNetwork *const *networks, size_t count);
/* `host` may be NULL. A host of a cluster below level 3 has none. */
void host_networks_read(const Drover__HostRecord *host, struct host_networks *ret_networks);
bool host_networks_equal(const struct host_networks *one, const struct host_networks *other);
/* NULL: there is none. */
const struct host_network *host_networks_by_kind(const struct host_networks *networks, Drover__NetworkKind kind);
const struct host_network *host_networks_by_ip(const struct host_networks *networks, const char *ip);
/* Whether two networks of one host compete for bandwidth. */
bool host_networks_share_nic(const struct host_network *one, const struct host_network *other);
/* The network of rdma-address, by default the first migration network, or else the cluster network; zeroed: not known. */
struct host_network host_networks_rdma(const struct host_networks *networks);
/* "cluster", "migration", "storage", "second", "rdma" or "unknown". */
const char *host_networks_kind_name(Drover__NetworkKind kind);

#endif
