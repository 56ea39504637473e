/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Searches for the migrations that leave the least waiting in a week whose load is known in advance. The schedule is one
 * that the cluster could carry out: it starts from the same placement, and keeps to the VMs' permitted hosts, the hosts'
 * memory, and relief's limits on migrations. A migration takes a minute, and a CPU and the VM's memory on both hosts.
 * The search is a heuristic, so a better schedule may exist.
 */
#ifndef DROVER_TESTS_BENCH_PLANNING_HINDSIGHT_H
#define DROVER_TESTS_BENCH_PLANNING_HINDSIGHT_H

#include <stdint.h>

#define HINDSIGHT_DAY_MINUTES 1440u
#define HINDSIGHT_MINUTES     (7 * HINDSIGHT_DAY_MINUTES)

struct hindsight_vm {
    unsigned first_host; /* from 0 */
    uint32_t hosts;      /* bit i: it can run on host i */
    int64_t memory_bytes;
    double demand[HINDSIGHT_MINUTES]; /* in CPUs */
};

struct hindsight_problem {
    unsigned host_count, cpus, vm_count;
    int64_t memory_bytes; /* of each host, for VMs */
    const struct hindsight_vm *vms;
};

struct hindsight_result {
    double waited_minutes; /* of CPU time */
    unsigned migrations;
};

/* The result is replayed and checked against the rules, and is the same at each call. */
struct hindsight_result hindsight_solve(const struct hindsight_problem *problem);

#endif
