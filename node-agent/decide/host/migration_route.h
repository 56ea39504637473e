/* SPDX-License-Identifier: Apache-2.0 */
/* Which of the target's networks a migration takes, and with how many streams. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_HOST_MIGRATION_ROUTE_H
#define DROVER_NODE_AGENT_DECIDE_HOST_MIGRATION_ROUTE_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/state/monitor/host_networks.h"

/* The cluster network and two others: the target waits two leases, and each one that is silent costs up to 0.6. */
#define MIGRATION_ROUTES_MAX 3u

#define MIGRATION_ROUTE_TEXT_SIZE 160

struct migration_route {
    struct host_network from, to; /* `from` is zeroed if the source's NIC is none of its networks */
};

struct migration_route_view {
    struct host_networks source, target;
    /* For each network of the target: */
    char from_ip[HOST_NETWORKS_MAX][INET6_ADDRSTRLEN]; /* the source's address on the way there; "": no route */
    bool failed[HOST_NETWORKS_MAX];                    /* it has not worked lately */
};

/*
 * The routes in the order in which they are tried: migration-address, then by the speed of the slower end. The cluster
 * network is always among them, and wins a tie. Those that have failed come last. Returns how many there are.
 */
unsigned migration_route_rank(const struct migration_route_view *view,
                              struct migration_route ret_routes[MIGRATION_ROUTES_MAX]);
/* The first route between two hosts if each network reaches its like. For hosts that cannot ask the source's kernel. */
struct migration_route migration_route_guess(const Drover__HostRecord *source, const Drover__HostRecord *target);
/* For people: why `taken` is not the migration network, or not the fastest that both hosts have; "": it is. */
const char *migration_route_detour(const struct host_networks *source, const struct host_networks *target,
                                   const struct migration_route *taken, char ret_text[MIGRATION_ROUTE_TEXT_SIZE]);
/* The speed of the slower end; 0 unless both are known. */
uint32_t migration_route_mbits(const struct migration_route *route);

struct migration_route_hosts {
    uint32_t cpus;        /* of the host that has fewer */
    bool relayed;         /* a thread of an agent encrypts each stream, beside the VMM's */
    uint64_t limit_bytes; /* per second, for all migrations of the source; 0: none */
};

/* Each stream has a thread in both VMMs. */
unsigned migration_route_streams(const struct migration_route *route, const struct migration_route_hosts *hosts);

#endif
