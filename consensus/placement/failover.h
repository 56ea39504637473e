/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The forecast of failovers. It makes the plan that the leader would make (placement_plan.h) once some hosts are
 * fenced, and reads from it which VMs stay down. Quorum and fencing are the caller's to judge. Pure.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_FAILOVER_H
#define DROVER_CONSENSUS_PLACEMENT_FAILOVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/placement/ha.h"

struct cluster_state;
struct placement_change;
struct placement_plan;
struct placement_view;

/* More failures at once are not simulated: each one multiplies the work. */
#define FAILOVER_LOSSES_MAX 3u

struct failover_stranded {
    uint64_t vm_id;
    uint64_t host_id; /* the host that `cause` is about; 0: none */
    enum ha_cause cause;
};

struct failover_forecast {
    unsigned losses; /* so many hosts may fail at once, whichever they are */
    /* The first case found in which one more is too many. All 0: `losses` is as high as was asked or is simulated. */
    struct failover_stranded limit;
    uint64_t limit_host_ids[FAILOVER_LOSSES_MAX]; /* 0: none */
    size_t stranded_count;
    struct failover_stranded stranded[LIMIT_VMS]; /* by ID: the VMs that stay down if their own host fails */
};

/* Tries single failures in any case, and up to `most` at once. Returns 0 or -ENOMEM. */
int failover_forecast(const struct cluster_state *state, const struct placement_view *view, unsigned most,
                      struct failover_forecast *ret_forecast);
/* NULL: the VM would fail over, or is not meant to. */
const struct failover_stranded *failover_find(const struct failover_forecast *forecast, uint64_t vm_id);

/* Whether the failure of any one host would leave no more VMs down after the change than now. False without memory. */
bool failover_allows(const struct cluster_state *state, const struct placement_view *view,
                     const struct placement_change *change);

/*
 * Hosts that fail together are fenced one by one. Adds the VMs of a host that is about to be fenced as deferred starts,
 * so that the plan for the earlier ones leaves room for them if it can.
 */
void failover_expect(struct placement_plan *plan, const struct cluster_state *state, uint64_t host_id);

#endif
