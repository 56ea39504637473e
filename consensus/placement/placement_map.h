/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who is where, and what that leaves: as the state has it, or as it would be after some hosts
 * were lost. Internal to placement/.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_MAP_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

struct cluster_state;
struct placement_change;
struct placement_choice;
struct placement_view;

struct placement_map {
    const struct cluster_state *state;
    const struct placement_view *view;
    uint64_t used_bytes[LIMIT_HOSTS]; /* by the host's position in the state */
    uint64_t huge_bytes[LIMIT_HOSTS]; /* the part of it in huge pages */
    uint64_t overhead_bytes[LIMIT_HOSTS]; /* of the same VMs (memory_budget.h) */
    /* Of each VM by its position: the host that it counts for; NULL: as the state has it. */
    const uint64_t *places;
    /* Positions of the VMs that a wish for company concerns; NULL: look at all. */
    const uint32_t *companions;
    size_t companion_count;
    const struct placement_change *change; /* of the copies of one VM's disks; NULL: none */
    uint32_t moved_replicas; /* bit i: the judged VM's replicas are supposed to be on the host at position i */
    bool reserves;           /* pending migrations count for their targets */
    bool needs_bridges;      /* a missing bridge refuses a host for a start, too, and not only for a migration */
};

void placement_map_init(struct placement_map *map, const struct cluster_state *state,
                        const struct placement_view *view);
/* Counts one more VM for the host at this position. */
void placement_map_add(struct placement_map *map, size_t at, const Drover__VmSpec *spec);
/* Count, or stop counting, only its guest's memory. */
void placement_map_take(struct placement_map *map, size_t at, const Drover__VmSpec *spec);
void placement_map_release(struct placement_map *map, size_t at, const Drover__VmSpec *spec);
/* Stops counting pending migrations. */
void placement_map_unreserve(struct placement_map *map);
/* A failover or a restart may take the memory that is reserved for pending migrations. */
bool placement_map_overrides(const Drover__VmRecord *vm);
/* As memory_budget_of_kind(). */
uint64_t placement_map_of_kind(const struct placement_map *map, size_t at, bool huge_pages);
/* The guest memory that the host's budget has left for a VM like this one; `spec` NULL: for any VM's total. */
uint64_t placement_map_spare(const struct placement_map *map, size_t at, const Drover__VmSpec *spec);
void placement_map_judge(const struct placement_map *map, const Drover__VmRecord *vm,
                         uint64_t except_host_id, struct placement_choice *ret_choice);
/* Where a VM is, or is about to be; 0: nowhere. */
uint64_t placement_place(const Drover__VmRecord *vm);

/* placement_rules.c: what a VM's description says about hosts and other VMs. */

/* Hosts that the VM may not use are refused, whatever else would speak for them. */
bool placement_rules_host_allowed(const Drover__VmSpec *spec, const char *host_name);
/* The host has the processors that the VM is bound to: else it can't start there. */
bool placement_rules_processors_there(const Drover__VmSpec *spec, const Drover__HostRecord *host);
/* Fills `unmet` and `unmet_vm_id`; the verdicts are in the order of the state's hosts. */
void placement_rules_company(const struct placement_map *map, const Drover__VmRecord *vm,
                       struct placement_choice *choice);
/* Whether the running VM could migrate to the host, but not away from it again (proto/old_vmm.h). */
bool placement_map_traps(const Drover__VmRecord *vm, const Drover__HostRecord *host);

#endif
