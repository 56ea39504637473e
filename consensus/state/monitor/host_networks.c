/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/host_networks.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

bool host_networks_ip_valid(const char *ip)
{
    struct in6_addr parsed;
    return strnlen(ip, INET6_ADDRSTRLEN) < INET6_ADDRSTRLEN &&
           (inet_pton(AF_INET, ip, &parsed) == 1 || inet_pton(AF_INET6, ip, &parsed) == 1);
}

bool host_networks_valid(Drover__HostNetwork *const *networks, size_t count)
{
    bool valid = count <= HOST_NETWORKS_MAX;
    for (size_t i = 0; valid && i < count; i++) {
        valid = host_networks_ip_valid(networks[i]->ip) ||
                (networks[i]->ip[0] == '\0' && networks[i]->kind == DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER);
    }
    return valid;
}

void host_networks_read(const Drover__HostRecord *host, struct host_networks *ret_networks)
{
    *ret_networks = (struct host_networks){0};
    for (size_t i = 0; host != NULL && i < host->n_networks && i < HOST_NETWORKS_MAX; i++) {
        struct host_network *network = &ret_networks->at[ret_networks->count++];
        network->kind = host->networks[i]->kind;
        network->mbits = host->networks[i]->mbits;
        network->nic = host->networks[i]->nic;
        (void)snprintf(network->ip, sizeof(network->ip), "%s", host->networks[i]->ip);
    }
}

bool host_networks_equal(const struct host_networks *one, const struct host_networks *other)
{
    bool equal = one->count == other->count;
    for (unsigned i = 0; equal && i < one->count; i++) {
        equal = one->at[i].kind == other->at[i].kind && one->at[i].mbits == other->at[i].mbits &&
                one->at[i].nic == other->at[i].nic && strcmp(one->at[i].ip, other->at[i].ip) == 0;
    }
    return equal;
}

const struct host_network *host_networks_by_kind(const struct host_networks *networks, Drover__NetworkKind kind)
{
    for (unsigned i = 0; i < networks->count; i++) {
        if (networks->at[i].kind == kind) {
            return &networks->at[i];
        }
    }
    return NULL;
}

const struct host_network *host_networks_by_ip(const struct host_networks *networks, const char *ip)
{
    for (unsigned i = 0; i < networks->count; i++) {
        if (strcmp(networks->at[i].ip, ip) == 0) {
            return &networks->at[i];
        }
    }
    return NULL;
}

bool host_networks_share_nic(const struct host_network *one, const struct host_network *other)
{
    return strcmp(one->ip, other->ip) == 0 || (one->nic != 0 && one->nic == other->nic);
}

struct host_network host_networks_rdma(const struct host_networks *networks)
{
    const struct host_network *found = host_networks_by_kind(networks, DROVER__NETWORK_KIND__NETWORK_KIND_RDMA);
    found = found != NULL ? found : host_networks_by_kind(networks, DROVER__NETWORK_KIND__NETWORK_KIND_MIGRATION);
    found = found != NULL ? found : host_networks_by_kind(networks, DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER);
    return found != NULL ? *found : (struct host_network){0};
}

const char *host_networks_kind_name(Drover__NetworkKind kind)
{
    static const char *const names[] = {"unknown", "cluster", "migration", "storage", "second", "rdma"}; /* by number */
    return names[(size_t)kind < sizeof(names) / sizeof(names[0]) ? kind : 0];
}
