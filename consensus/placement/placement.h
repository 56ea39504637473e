/* SPDX-License-Identifier: Apache-2.0 */
/* Which host shall run a VM. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;

/*
 * The version that a VM has, or that it would be given now: the one that its description names,
 * or that its guest knows. For a new VM the newest that all hosts offer, whatever their state, so
 * that each of them can take the VM later. None that lacks what the description asks for.
 */
uint32_t placement_machine(const struct cluster_state *state, const Drover__VmRecord *vm);

/* How often the host could not start or receive the VM, as far as it counts now. */
uint32_t placement_failures(const Drover__VmRecord *vm, uint64_t host_id);

/* The leader's knowledge beside the replicated state: may `host_id` be given a VM now
 * (its lease is current)? */
struct placement_view {
    bool (*usable)(const void *owner, uint64_t host_id);
    const void *owner;
};

#define PLACEMENT_GROUP_MAX 4u /* VMs that migrate together */

/* Supposed of one VM: it migrates; or, with `from_host_id`, the copies of all its disks move. */
struct placement_change {
    uint64_t vm_id, from_host_id, to_host_id;
    uint64_t partner_ids[PLACEMENT_GROUP_MAX - 1]; /* VMs of the same host that migrate with it; 0: none */
    bool follows;                                  /* with `from_host_id`: the VM migrates there, too */
};

/* One host, judged for one VM. */
struct placement_verdict {
    uint64_t host_id;
    Drover__PlacementRefusal refusal; /* NONE: it could take the VM */
    uint64_t left_bytes;              /* of its memory, before that */
    uint32_t failures;                /* as placement_failures() */
    bool crowded;     /* it has fewer processors than the VM, or not those that the VM is bound to */
    bool unlike;      /* the VM can't migrate there while it runs: the processor lacks what its guest has */
    bool tight;       /* the VM would exceed its memory budget (memory_budget.h) */
    bool in_pool;     /* the VM has no huge pages, and fits only if those of the host are counted */
    Drover__HostGrade grade; /* as placement_health_grade() */
    uint32_t unmet;   /* wishes for company (apart_from, together_with) that it would not meet */
    uint64_t unmet_vm_id; /* whom one of them is about */
};

/* Nothing speaks against the host, as a migration needs that the cluster could do without. */
bool placement_is_flawless(const struct placement_verdict *verdict);
/* A user has sent the VM to its host by name, or nothing is known of how it got there. */
bool placement_is_by_hand(const Drover__VmRecord *vm);

struct placement_choice {
    uint64_t host_id; /* 0: none can */
    unsigned count;
    struct placement_verdict verdicts[LIMIT_HOSTS]; /* in the order of the hosts' ids */
};

/*
 * Judges every host, and chooses one that is up, usable, not draining, no witness, not `except_host_id`
 * (0: none), allowed by the VM's description, with memory for it and its machine. Of these, in this order: the one that
 * has failed least often with the VM, that has processors enough, that has the memory outside its pool of huge pages, that
 * is not graded evacuate, that meets most wishes
 * for company, that is not graded avoid, that the
 * VM can reach while it runs, that has most memory left, that has the lowest id.
 */
void placement_judge(const struct cluster_state *state, const struct placement_view *view,
                     const Drover__VmRecord *vm, uint64_t except_host_id,
                     struct placement_choice *ret_choice);
/* The same, as if the hosts of `moved_replicas` (a bit for each position) had the VM's replicas. */
void placement_judge_moved(const struct cluster_state *state, const struct placement_view *view,
                           const Drover__VmRecord *vm, uint32_t moved_replicas, struct placement_choice *ret_choice);
/* As placement_judge(); returns the host's id, or 0 with the reason in `err` (DROVER_ENOCAPACITY). */
uint64_t placement_choose(const struct cluster_state *state,
                          const struct placement_view *view, const Drover__VmRecord *vm,
                          uint64_t except_host_id, struct error *err);

/* A choice as a command carries it, for the VM's record. */
struct placement_record {
    Drover__Placement placement;
    Drover__PlacementVerdict *list[LIMIT_HOSTS];
    Drover__PlacementVerdict verdicts[LIMIT_HOSTS];
};
/* `ret_record` points into itself, and to `why`. */
void placement_record(const struct placement_choice *choice, const char *why,
                      struct placement_record *ret_record);

/* Whether a given host could take it; 0 or DROVER_ENOCAPACITY / DROVER_EWRONGSTATE
 * with the reason. */
int placement_check(const struct cluster_state *state, const struct placement_view *view,
                    const Drover__VmRecord *vm, uint64_t host_id, struct error *err);

/* The same for a host to which the VM's replicas are to move first. */
int placement_check_moved(const struct cluster_state *state, const struct placement_view *view,
                          const Drover__VmRecord *vm, uint64_t host_id, struct error *err);

/* Whether some host could start the VM with this specification once it has stopped; 0, or the reason in `err`. */
int placement_check_restart(const struct cluster_state *state, const struct placement_view *view,
                            const Drover__VmRecord *vm, const Drover__VmSpec *spec, struct error *err);

/* How the host to which something moves would be judged for the VM then. VM and host must be in the state. */
struct placement_verdict placement_suppose(const struct cluster_state *state, const struct placement_view *view,
                                           const struct placement_change *change);

/* For each host by its position: the memory that is left of its budget, or of its limit if it has no budget. */
void placement_spare(const struct cluster_state *state, uint64_t ret_bytes[LIMIT_HOSTS]);

/* The host with most memory left that could run its VM as well; 0: none. */
uint64_t placement_backup_host(const struct cluster_state *state, const Drover__BackupRecord *backup);

#endif
