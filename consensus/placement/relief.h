/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Overload relief: which VMs should leave a host on which VMs have long been waiting for CPU, memory or I/O. Pure.
 *
 * A host's load is what its VMs demand, which is more than they get while they wait. Load above RELIEF_GOAL_PERCENT of
 * the capacity is the host's excess, and load above the capacity counts four times. A migration helps if it adds at most
 * half as much excess to the target as it takes from the source. A bounded search finds the set of such migrations that
 * leaves the least excess, and among those the cheapest. A set that does not end the overload, and a VM's second
 * migration in a day, must gain more than a little. VMs that together_with rules join migrate as one.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_RELIEF_H
#define DROVER_CONSENSUS_PLACEMENT_RELIEF_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/placement/placement.h"

#define RELIEF_GOAL_PERCENT 80u
#define RELIEF_MOVES_MAX    16u
#define RELIEF_WAITS        0.01       /* the pressure of a VM that waits; low, as PSI averages over CPUs */
#define RELIEF_NEVER        UINT64_MAX /* the cost of a VM that cannot migrate now */

struct placement_plan;

enum relief_resource { RELIEF_CPU, RELIEF_MEMORY, RELIEF_IO, RELIEF_RESOURCES };

/* The smoothed measurements of a VM. */
struct relief_vm {
    double cpus;                       /* that it gets */
    double unmet_cpus;                 /* that it would use in addition if it did not wait */
    double read_bytes, written_bytes;  /* per second */
    double pressure[RELIEF_RESOURCES]; /* the share of the time in which it waits, from 0 to 1 */
};

struct relief_host {
    bool known;        /* it has reported lately; otherwise the rest is zero */
    bool has_pressure; /* its kernel reports PSI; otherwise the pressure is a guess */
    bool smt;
    double cpus, other_cpus;                        /* that are busy, and that are busy with something other than VMs */
    uint64_t memory_used_bytes, memory_total_bytes; /* without its pool of huge pages */
    double pressure[RELIEF_RESOURCES];              /* of all its VMs together */
    bool contended[RELIEF_RESOURCES];               /* at its last report */
    bool sustained[RELIEF_RESOURCES];               /* and for minutes before */
};

struct relief_view {
    struct placement_view hosts;
    const struct placement_plan *pending; /* solved: the starts and migrations that come first */
    /* False: nothing is known of the VM. */
    bool (*measured)(const void *owner, uint64_t vm_id, struct relief_vm *ret_vm);
    /* The bytes that its migration would send, or RELIEF_NEVER. */
    uint64_t (*cost)(const void *owner, const Drover__VmRecord *vm);
    const void *owner;
    uint64_t now_unix_ms;
    uint32_t long_stuck; /* bit i: the overload of the host at position i has lasted long enough for a replica move */
};

struct relief_move {
    uint64_t vm_id, to_host_id;
    enum relief_resource resource;
    unsigned group_count; /* this move and so many less one after it must begin together; 0: it is one of those */
};

/* Arrays of hosts are by the position in the state. */
struct relief_advice {
    struct relief_host hosts[LIMIT_HOSTS];      /* the caller's input */
    enum relief_resource scarce[LIMIT_HOSTS];   /* what the host is overloaded on; RELIEF_RESOURCES: it is not */
    bool stuck[LIMIT_HOSTS];                    /* overloaded, and no migration is under way or would help */
    struct relief_move moves[RELIEF_MOVES_MAX]; /* the most urgent first */
    unsigned move_count;
};

/* "cpu", "memory" or "io". */
const char *relief_resource_name(enum relief_resource resource);
/* A VM that gets `cpus` is at its own quota, or it is pinned to CPUs: it would wait on any host. */
bool relief_is_limited(const Drover__VmSpec *spec, double cpus);
/* Completes `advice`, whose `hosts` are filled in. Returns 0 or -ENOMEM. */
int relief_advise(const struct cluster_state *state, const struct relief_view *view, struct relief_advice *advice);

#endif
