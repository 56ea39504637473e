/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The placement planner: assigns hosts to a set of VMs at once. It knows only sizes, priorities, costs and affinity
 * rules; placement_plan.h derives these from the cluster state. Pure and deterministic.
 *
 * One plan is better than another if it places more VMs of the most important priority in which the two differ. Among
 * plans that place equally many, the one with the lower total cost is better. Beyond that, the planner spreads VMs over
 * the hosts with the most free memory.
 *
 * This is bin packing, so the work is bounded: greedy passes come first, then a branch-and-bound search if the problem
 * has at most PLANNER_SEARCH_VMS_MAX VMs. The result is optimal whenever that search ends within its limit of steps.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLANNER_H
#define DROVER_CONSENSUS_PLACEMENT_PLANNER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

#define PLANNER_NEVER          UINT32_MAX          /* the cost of a host that cannot take the VM */
#define PLANNER_RULE_COST      (UINT32_C(1) << 16) /* of each broken rule */
#define PLANNER_NO_HOST        (-1)
#define PLANNER_SEARCH_VMS_MAX 64u

/* A kind of memory that a VM needs, besides the host's free memory as a whole. */
enum planner_pool { PLANNER_POOL_NONE, PLANNER_POOL_ORDINARY, PLANNER_POOL_HUGE, PLANNER_POOLS };

struct planner_vm {
    uint64_t memory_bytes;
    uint64_t unpooled_bytes; /* the part of memory_bytes that does not come from the pool */
    enum planner_pool pool;
    uint32_t priority; /* lower is more important */
    /*
     * The host on which the VM may stay, or PLANNER_NO_HOST. Staying needs no free memory. Leaving frees none, because
     * the migration ends later than the other steps of the plan begin.
     */
    int current;
    uint32_t cost[LIMIT_HOSTS];
    int host; /* the result; PLANNER_NO_HOST: the VM has to wait */
};

/* A rule between two different VMs of the problem. It counts only if both get a host. */
struct planner_rule {
    uint32_t vm, other;
    bool together; /* false: apart */
};

struct planner_problem {
    unsigned host_count;
    uint64_t free_bytes[LIMIT_HOSTS];
    uint64_t pool_bytes[PLANNER_POOLS][LIMIT_HOSTS]; /* that are free; not used of PLANNER_POOL_NONE */
    struct planner_vm *vms;
    size_t vm_count;
    const struct planner_rule *rules;
    size_t rule_count;
    uint32_t good_cost; /* a plan that gives each VM a host of a lower cost is not improved; 0: find the best one */
};

/* Sets `host` of every VM. Returns 0 or -ENOMEM. */
int planner_solve(const struct planner_problem *problem);

#endif
