/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/host/migration_budget.h"

#include <stdbool.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk_health.h"

#define MBIT_BYTES  UINT64_C(125000)
#define UNLIMITED   UINT64_MAX
#define RESYNC_PART 4u

static uint64_t budget_of(uint32_t mbits)
{
    return mbits * MBIT_BYTES * 3 / 4;
}

static bool is_on_storage_nic(const Drover__HostRecord *host, const struct host_network *network)
{
    if (host == NULL || host->storage == NULL || network->ip[0] == '\0') {
        return false;
    }
    struct host_networks networks;
    host_networks_read(host, &networks);
    const struct host_network *storage = host_networks_by_ip(&networks, host->storage->address);
    return storage != NULL && host_networks_share_nic(storage, network);
}

static bool resyncs(const Drover__ClusterState *view, uint64_t host_id)
{
    for (size_t i = 0; i < view->n_disks; i++) {
        if (disk_health_resyncs_on(view->disks[i], host_id)) {
            return true;
        }
    }
    return false;
}

/* For all migrations over one NIC of a host. */
static uint64_t nic_budget(const struct cluster_state *state, uint64_t host_id, const struct host_network *network)
{
    uint64_t budget = budget_of(network->mbits);
    if (budget == 0) {
        return UNLIMITED;
    }
    bool shared =
        is_on_storage_nic(cluster_state_host(state, host_id), network) && resyncs(cluster_state_view(state), host_id);
    return shared ? budget - budget / RESYNC_PART : budget;
}

static bool is_ready(const Drover__Migration *migration)
{
    return migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY;
}

/* The migrations from this host and from others that share the NIC of a flow's target. */
static unsigned arrivals(const struct cluster_state *state, uint64_t host_id, const struct migration_flow *flows,
                         size_t count, const struct migration_flow *flow)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    unsigned found = 1;
    for (size_t i = 0; i < count; i++) {
        found += &flows[i] != flow && flows[i].target_host_id == flow->target_host_id &&
                 host_networks_share_nic(&flows[i].route.to, &flow->route.to);
    }
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__Migration *other = vms->at[i]->migration;
        found += other->source_host_id != host_id && other->target_host_id == flow->target_host_id && is_ready(other) &&
                 !vms->at[i]->spec->container;
    }
    return found;
}

static bool compete(const struct migration_flow *one, const struct migration_flow *other, uint64_t configured)
{
    return configured != MIGRATION_BUDGET_AUTO || host_networks_share_nic(&one->route.from, &other->route.from);
}

/* The max-min fair share of `total` among the flows that compete with `flow`. */
static uint64_t fair_share(const struct migration_flow *flows, size_t count, const struct migration_flow *flow,
                           uint64_t configured, uint64_t total)
{
    uint64_t level = 0;
    for (size_t pass = 0; pass < count; pass++) { /* each pass that changes the level settles another flow */
        uint64_t left = total;
        unsigned open = 0;
        for (size_t i = 0; i < count; i++) {
            if (compete(&flows[i], flow, configured)) {
                left -= flows[i].cap < level ? flows[i].cap : 0;
                open += flows[i].cap >= level;
            }
        }
        if (open == 0 || left / open == level) {
            break;
        }
        level = left / open;
    }
    return flow->cap < level ? flow->cap : level;
}

/* migration-bandwidth is meant for the preferred network. On a slower one, it could starve leases and replication. */
static uint64_t fallback_cap(const struct cluster_state *state, uint64_t host_id, const struct migration_flow *flows,
                             size_t count, const struct migration_flow *flow)
{
    const struct migration_route best =
        migration_route_guess(cluster_state_host(state, host_id), cluster_state_host(state, flow->target_host_id));
    uint32_t mbits = migration_route_mbits(&flow->route);
    if (mbits == 0 || mbits >= migration_route_mbits(&best) || flow->route.to.kind == best.to.kind) {
        return UNLIMITED;
    }
    unsigned sharing = 1;
    for (size_t i = 0; i < count; i++) {
        sharing += &flows[i] != flow && compete(&flows[i], flow, MIGRATION_BUDGET_AUTO);
    }
    uint64_t output = nic_budget(state, host_id, &flow->route.from) / sharing;
    uint64_t intake =
        nic_budget(state, flow->target_host_id, &flow->route.to) / arrivals(state, host_id, flows, count, flow);
    return output < intake ? output : intake;
}

void migration_budget_share(const struct cluster_state *state, uint64_t host_id, uint64_t configured,
                            struct migration_flow *flows, size_t count)
{
    bool automatic = configured == MIGRATION_BUDGET_AUTO;
    for (size_t i = 0; i < count; i++) {
        struct migration_flow *flow = &flows[i];
        uint64_t intake =
            automatic ? nic_budget(state, flow->target_host_id, &flow->route.to) : flow->route.to.mbits * MBIT_BYTES;
        bool limited = configured != 0 && flow->route.to.mbits != 0;
        flow->cap = limited ? intake / arrivals(state, host_id, flows, count, flow) : UNLIMITED;
        uint64_t fallback = automatic ? UNLIMITED : fallback_cap(state, host_id, flows, count, flow);
        flow->cap = fallback < flow->cap ? fallback : flow->cap;
    }
    for (size_t i = 0; i < count; i++) {
        struct migration_flow *flow = &flows[i];
        uint64_t total = automatic ? nic_budget(state, host_id, &flow->route.from) : configured;
        uint64_t share =
            total == 0 || total == UNLIMITED ? flow->cap : fair_share(flows, count, flow, configured, total);
        flow->share = share == UNLIMITED ? 0 : share > MIGRATION_BUDGET_SHARE_MIN ? share : MIGRATION_BUDGET_SHARE_MIN;
    }
}

uint64_t migration_budget_for_resyncs(const struct cluster_state *state, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(state, host_id);
    struct host_networks networks;
    host_networks_read(host, &networks);
    const struct host_network *storage =
        host != NULL && host->storage != NULL ? host_networks_by_ip(&networks, host->storage->address) : NULL;
    uint64_t budget = storage != NULL ? budget_of(storage->mbits) : 0;
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__Migration *migration = vms->at[i]->migration;
        if (vms->at[i]->spec->container ||
            (migration->source_host_id != host_id && migration->target_host_id != host_id)) {
            continue;
        }
        const struct migration_route route = migration_route_guess(
            cluster_state_host(state, migration->source_host_id), cluster_state_host(state, migration->target_host_id));
        if (is_on_storage_nic(host, migration->source_host_id == host_id ? &route.from : &route.to)) {
            return budget / RESYNC_PART;
        }
    }
    return 0;
}
