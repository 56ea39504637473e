/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/host/migration_route.h"

#include <stdio.h>
#include <string.h>

#include "proto/move_link.h"
#include "proto/unix_files.h"

#define CLUSTER   DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER
#define DEDICATED DROVER__NETWORK_KIND__NETWORK_KIND_MIGRATION

/* One thread checksums, copies and encrypts an estimated 1 GB/s on a server of 2015. */
#define STREAM_MBITS 8000u
#define MBIT_BYTES   125000u

struct candidate {
    struct migration_route route;
    bool failed;
    bool configured;
};

uint32_t migration_route_mbits(const struct migration_route *route)
{
    return route->from.mbits < route->to.mbits ? route->from.mbits : route->to.mbits;
}

static bool is_dedicated(const struct host_networks *networks, const char *ip)
{
    bool found = false;
    for (unsigned i = 0; i < networks->count; i++) {
        found = found || (networks->at[i].kind == DEDICATED && strcmp(networks->at[i].ip, ip) == 0);
    }
    return found;
}

/* A source with migration-address reaches the far end of another host's direct cable only through a router, if at all. */
static bool is_configured(const struct migration_route_view *view, const char *from_ip, const char *to_ip)
{
    return is_dedicated(&view->target, to_ip) &&
           (is_dedicated(&view->source, from_ip) || host_networks_by_kind(&view->source, DEDICATED) == NULL);
}

static struct candidate candidate_of(const struct migration_route_view *view, unsigned index)
{
    const struct host_network *to = &view->target.at[index];
    const struct host_network *from = host_networks_by_ip(&view->source, view->from_ip[index]);
    if (from == NULL && to->kind == CLUSTER) {
        from = host_networks_by_kind(&view->source, CLUSTER);
    }
    return (struct candidate){.route = {.from = from != NULL ? *from : (struct host_network){0}, .to = *to},
                              .failed = view->failed[index] && to->kind != CLUSTER,
                              .configured = is_configured(view, view->from_ip[index], to->ip)};
}

static bool is_better(const struct candidate *one, const struct candidate *other)
{
    if (one->failed != other->failed) {
        return other->failed;
    }
    if (one->configured != other->configured) {
        return one->configured;
    }
    return migration_route_mbits(&one->route) > migration_route_mbits(&other->route);
}

unsigned migration_route_rank(const struct migration_route_view *view,
                              struct migration_route ret_routes[MIGRATION_ROUTES_MAX])
{
    struct candidate sorted[HOST_NETWORKS_MAX + 1] = {{.route.to.kind = CLUSTER}};
    const struct host_network *cluster = host_networks_by_kind(&view->target, CLUSTER);
    const struct host_network *own = host_networks_by_kind(&view->source, CLUSTER);
    if (cluster != NULL) {
        sorted[0] = candidate_of(view, (unsigned)(cluster - view->target.at));
    } else if (own != NULL) {
        sorted[0].route.from = *own;
    }
    unsigned count = 1;
    for (unsigned i = 0; i < view->target.count; i++) {
        const struct host_network *to = &view->target.at[i];
        if (to->kind == DROVER__NETWORK_KIND__NETWORK_KIND_RDMA || view->from_ip[i][0] == '\0' ||
            (cluster != NULL && strcmp(to->ip, cluster->ip) == 0)) {
            continue;
        }
        const struct candidate next = candidate_of(view, i);
        unsigned at = count++;
        for (; at > 0 && is_better(&next, &sorted[at - 1]); at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = next;
    }
    unsigned taken = 0;
    unsigned others = 0;
    for (unsigned i = 0; i < count; i++) {
        if (sorted[i].route.to.kind == CLUSTER || ++others < MIGRATION_ROUTES_MAX) {
            ret_routes[taken++] = sorted[i].route;
        }
    }
    return taken;
}

static struct migration_route guess(const struct host_networks *source, const struct host_networks *target)
{
    struct migration_route_view view = {.source = *source, .target = *target};
    struct migration_route routes[MIGRATION_ROUTES_MAX];
    for (unsigned i = 0; i < view.target.count; i++) {
        const struct host_network *like = host_networks_by_kind(&view.source, view.target.at[i].kind);
        (void)snprintf(view.from_ip[i], sizeof(view.from_ip[i]), "%s", like != NULL ? like->ip : "");
    }
    (void)migration_route_rank(&view, routes); /* at least one */
    return routes[0];
}

struct migration_route migration_route_guess(const Drover__HostRecord *source, const Drover__HostRecord *target)
{
    struct host_networks from, to;
    host_networks_read(source, &from);
    host_networks_read(target, &to);
    return guess(&from, &to);
}

const char *migration_route_detour(const struct host_networks *source, const struct host_networks *target,
                                   const struct migration_route *taken, char ret_text[MIGRATION_ROUTE_TEXT_SIZE])
{
    const struct migration_route best = guess(source, target);
    const char *kind = host_networks_kind_name(taken->to.kind);
    ret_text[0] = '\0';
    if (is_dedicated(target, taken->to.ip)) {
        return ret_text;
    }
    if (host_networks_by_kind(target, DEDICATED) != NULL) {
        (void)snprintf(ret_text, MIGRATION_ROUTE_TEXT_SIZE,
                       "over the %s network: the target is unreachable on the migration network", kind);
    } else if (host_networks_by_kind(source, DEDICATED) != NULL) {
        (void)snprintf(ret_text, MIGRATION_ROUTE_TEXT_SIZE,
                       "over the %s network: the target has no valid migration-address", kind);
    } else if (best.to.kind != taken->to.kind && migration_route_mbits(&best) > migration_route_mbits(taken)) {
        (void)snprintf(ret_text, MIGRATION_ROUTE_TEXT_SIZE,
                       "over the %s network: the target is unreachable on the faster %s network", kind,
                       host_networks_kind_name(best.to.kind));
    }
    return ret_text;
}

unsigned migration_route_streams(const struct migration_route *route, const struct migration_route_hosts *hosts)
{
    uint64_t mbits = migration_route_mbits(route);
    if (hosts->limit_bytes != 0 && hosts->limit_bytes / MBIT_BYTES < mbits) {
        mbits = hosts->limit_bytes / MBIT_BYTES;
    }
    uint64_t streams = (mbits + STREAM_MBITS - 1) / STREAM_MBITS;
    uint32_t affordable = hosts->cpus / (hosts->relayed ? 4 : 2); /* guests keep half of the CPUs */
    streams = streams < affordable ? streams : affordable;
    streams = streams < UNIX_FILES_MAX ? streams : UNIX_FILES_MAX;
    return streams > MOVE_LINK_STREAMS ? (unsigned)streams : MOVE_LINK_STREAMS;
}
