/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host's bandwidth budget, in bytes per second. Migrations and resyncs together get three quarters of what one
 * connection can use of a NIC; the rest remains for leases, DRBD's pings and guests. While both run on one NIC, resyncs
 * get a quarter of the budget; alone, they may use the whole NIC.
 * migration-bandwidth replaces the budget of outgoing migrations, but cannot raise it on a slower fallback network. Pure.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_HOST_MIGRATION_BUDGET_H
#define DROVER_NODE_AGENT_DECIDE_HOST_MIGRATION_BUDGET_H

#include <stddef.h>
#include <stdint.h>

#include "node-agent/decide/host/migration_route.h"

struct cluster_state;

#define MIGRATION_BUDGET_AUTO      UINT64_MAX          /* migration-bandwidth is not set */
#define MIGRATION_BUDGET_SHARE_MIN (UINT64_C(1) << 20) /* a migration that gets less never ends */

/* An outgoing migration that still sends. */
struct migration_flow {
    uint64_t vm_id, target_host_id;
    struct migration_route route;
    uint64_t share; /* 0: no limit */
    uint64_t cap;   /* private */
};

/* Sets the share of each flow of a host. What a slow target cannot take goes to the other flows. */
void migration_budget_share(const struct cluster_state *state, uint64_t host_id, uint64_t configured,
                            struct migration_flow *flows, size_t count);
/* What migrations leave for all resyncs of a host; 0: no limit, as no migration uses its storage NIC, or that NIC's speed is not known. */
uint64_t migration_budget_for_resyncs(const struct cluster_state *state, uint64_t host_id);

#endif
