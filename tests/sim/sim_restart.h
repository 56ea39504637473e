/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Users reboot, reset and change VMs, some to a specification that no host can start. Invariant 14: until the VM runs
 * again, its host has the memory for it, and the outcome of the task says which specification runs.
 */
#ifndef DROVER_TESTS_SIM_SIM_RESTART_H
#define DROVER_TESTS_SIM_SIM_RESTART_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct sim;

/* What the checks remember of one VM, independently of the record's hold. */
struct sim_restart {
    uint64_t host_id, memory_bytes; /* where it last ran, and with how much; 0: it has no claim there */
    uint64_t task_id;               /* of a change that is under way; 0: none */
    uint32_t change;                /* the cpu_weight by which that change is recognised */
};

/* False: the user does something else. */
bool sim_restart_request(struct sim *sim, unsigned host, const Drover__VmRecord *vm);
bool sim_restart_is_unbootable(const Drover__VmRecord *vm);
/* After each accepted command. */
void sim_restart_check(struct sim *sim, const Drover__Command *command);

#endif
