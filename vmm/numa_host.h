/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The host's NUMA nodes as sysfs shows them, and the memory that VMs claim on them. A guest takes its memory only when
 * it touches it, so free memory alone would send all VMs that start together to the same node. One thread at a time.
 */
#ifndef DROVER_VMM_NUMA_HOST_H
#define DROVER_VMM_NUMA_HOST_H

#include <sched.h>
#include <stdbool.h>
#include <stdint.h>

#include "vmm/memory/numa_plan.h"

#define NUMA_HOST_DIRECTORY "/sys/devices/system/node"

struct numa_host_request {
    const char *directory; /* NUMA_HOST_DIRECTORY */
    cpu_set_t cpus;        /* that the vCPUs may use */
    uint64_t memory_nodes; /* a bit for each node whose memory the process may use */
    bool huge_pages;
};

struct numa_host_view {
    struct numa_host host;
    cpu_set_t cpus[NUMA_HOST_NODES_MAX]; /* of each node, among those of the request */
    bool huge_pages;                     /* private, as the rest */
    int claims_fd;
    struct numa_claim {
        unsigned slot;
        uint64_t mib; /* 0: there is none */
    } claims[NUMA_HOST_NODES_MAX];
};

/*
 * Reads the host, or returns NULL if it has one node or cannot be read. Other VMs wait here until this one has called
 * numa_host_unlock(), for a second at most. Before the jail.
 */
struct numa_host_view *numa_host_open(const struct numa_host_request *request);
/* Replaces this VM's claims: `untouched_bytes`, in equal parts for the guest's nodes. Works in the jail too. */
void numa_host_claim(struct numa_host_view *view, const struct numa_plan *plan, uint64_t untouched_bytes);
void numa_host_unlock(struct numa_host_view *view);
/* Gives up the claims, as the end of the process does. NULL is fine. */
void numa_host_close(struct numa_host_view *view);

#endif
