/* SPDX-License-Identifier: Apache-2.0 */
/* The VM's place on the host's NUMA nodes: the memory's policy, and where vCPU threads run. */
#ifndef DROVER_VMM_VM_NUMA_H
#define DROVER_VMM_VM_NUMA_H

#include <sched.h>
#include <stdbool.h>

#include "vmm/memory/numa_plan.h"

struct event_source;
struct numa_host_view;
struct vm;

/* Private to vm_numa.c, but `plan` to vm.c while it creates the VM. */
struct vm_numa_state {
    struct numa_plan plan;       /* under vm_lock() once there are threads */
    struct numa_host_view *view; /* NULL: the host has one node */
    cpu_set_t allowed;           /* the processors of the process */
    struct event_source *timer;  /* main thread, as the next */
    bool is_narrowed;
};

/* Sets the configuration's numa_nodes, and makes the plan. Before memory and vCPUs are created. */
void vm_numa_init(struct vm *vm);
/* Once the vCPU threads are started. 0 or -errno. */
int vm_numa_start(struct vm *vm);
void vm_numa_done(struct vm *vm);

#endif
