/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What happens to a VM whose shared pool is unreachable or full. A probe can fail while open disks work, so it counts only
 * against VMs whose own requests stall. Pure; used by droverd and by the simulation.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SHARED_LOSS_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SHARED_LOSS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/control.pb-c.h"

struct cluster_state;

/* Without a completed request, before a VM pauses, and before it may restart elsewhere. */
#define SHARED_STALL_MS      5000u
#define SHARED_LONG_STALL_MS 30000u

struct shared_loss_view {
    const struct cluster_state *state;
    /* The last status of a VM on this host; NULL: none. */
    const Drover__VmStatus *(*status)(const void *owner, const Drover__VmRecord *vm);
    const void *owner;
};

/* The host reports a pool of the VM as unreachable or full. */
bool shared_loss_affects(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id);
/* `report` is that of the VM's host, or NULL. */
bool shared_loss_pauses(const Drover__PoolReach *report, const Drover__VmStatus *status);
/* Why the VM's migration must end; NULL: it need not. `status` is that of the source. */
const char *shared_loss_ends_migration(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                                       const Drover__VmStatus *status);
/* For a host that alone has lost the VM's pool: the VM needs a restart, and another host can safely do that. */
bool shared_loss_restarts(const struct shared_loss_view *view, const Drover__VmRecord *vm);
/* The VM has left the host, where its VMM may hang in I/O. Nothing may wait for that VMM to exit. */
bool shared_loss_strands_vmm(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id);

#endif
