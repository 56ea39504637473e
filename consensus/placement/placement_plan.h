/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One plan for all VMs that need a host: starts, failovers, drains, returns after maintenance and repairs of affinity
 * rules. The caller adds the VMs, and placement_plan_solve() turns the cluster state into a problem of planner.h.
 *
 * VMs that are down get capacity first, then VMs that must leave their host, then those that may stay. Within each
 * group the HA priority decides. A VM that leaves or returns may get a host without a replica, at a cost that grows with
 * its data (placement_replicas.h).
 *
 * No replicated command uses a plan, so the planner may change between releases. Pure.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_PLAN_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;
struct placement_map;
struct placement_view;

enum placement_need {
    PLACEMENT_NEED_PROMISED, /* proposed and not yet committed: the VM counts for `host_id`, which stays as it is */
    PLACEMENT_NEED_START,    /* the VM does not run, or the host that it runs on is supposed to be lost */
    PLACEMENT_NEED_LEAVE,    /* the VM must migrate off its host */
    PLACEMENT_NEED_RETURN,   /* the VM may stay, or migrate to the host that it left for maintenance */
    PLACEMENT_NEED_REPAIR,   /* the VM may stay, or migrate to any host that breaks fewer rules */
};

struct placement_request {
    uint64_t vm_id;
    enum placement_need need;
    uint32_t excluded_hosts; /* bit i: the host at position i of the state is no target */
    uint64_t host_id;        /* the result; 0: no host can take the VM; its owner: it stays */
    bool deferred;           /* the VM gets only the capacity that all others leave */
    uint32_t rank;           /* private */
};

/* Zeroed memory is an empty plan. It names VMs by their ids, so it may outlive the state that it was made for. */
struct placement_plan {
    struct placement_request *requests; /* after placement_plan_solve(): the most important first */
    size_t count, capacity;
    bool any_hosts;     /* only whether the VMs get hosts matters, and not which */
    bool without_rules; /* affinity rules, which refuse no host, are left out to save time */
    bool no_memory;
};

/* From 1, the most important: the VM's ha_priority, else its start_order, else after all that have one. */
uint32_t placement_plan_priority(const Drover__VmSpec *spec);

/* Of several requests for one VM, the first one counts. A failed allocation makes placement_plan_solve() fail. */
void placement_plan_add(struct placement_plan *plan, struct placement_request request);
/* Whether the leader has to find a host for this VM. */
bool placement_plan_needs_start(const Drover__ClusterState *record, const Drover__VmRecord *vm);
/* Adds the VMs that are wanted and that no host owns. */
void placement_plan_add_starts(struct placement_plan *plan, const struct cluster_state *state);
/* Adds the VMs of a host that are not migrating yet, as VMs that must leave. */
void placement_plan_add_drain(struct placement_plan *plan, const struct cluster_state *state, uint64_t host_id);
/* Returns 0, or -ENOMEM with an empty plan. */
int placement_plan_solve(struct placement_plan *plan, const struct cluster_state *state,
                         const struct placement_view *view);
/* The same for a supposed cluster, whose used memory and VM locations are those of the map. Internal to placement/. */
int placement_plan_solve_map(struct placement_plan *plan, const struct placement_map *map);
/* NULL: the VM is not in the plan. */
const struct placement_request *placement_plan_find(const struct placement_plan *plan, uint64_t vm_id);
/* Says why the plan has no host for a VM that is to start or to leave. Returns the code in `err`. */
int placement_plan_explain(const struct cluster_state *state, const struct placement_view *view,
                           const Drover__VmRecord *vm, struct error *err);
/* Some hosts could take the VM, but all of them are among `excluded_hosts`. */
bool placement_plan_is_excluded(const struct cluster_state *state, const struct placement_view *view,
                                const Drover__VmRecord *vm, uint32_t excluded_hosts);
void placement_plan_done(struct placement_plan *plan);

#endif
