/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where VMs would migrate, and which would lose HA, if a host entered maintenance mode. The drain is carried out on a
 * copy of the state, which is then judged as the real one is. Pure.
 */
#ifndef DROVER_NODE_AGENT_STATUS_DRAIN_PREVIEW_H
#define DROVER_NODE_AGENT_STATUS_DRAIN_PREVIEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "node-agent/status/protection.h"

#define DRAIN_PREVIEW_LISTED 32u /* finding a host for a VM's replicas takes a pass over all disks */

struct drain_preview {
    size_t inactive_count; /* VMs that lack HA anyway */
    size_t blocked_count;  /* the first VMs that no other host can take */
    uint64_t blocked_ids[DRAIN_PREVIEW_LISTED];
    bool power_off_ends_ha; /* without the host, too few are left for a failover's quorum */
    bool replicas_movable;  /* the host has a replica for which a further host with storage exists */
    size_t count, listed;   /* VMs that lose HA */
    struct drain_preview_vm {
        uint64_t vm_id;
        struct protection protection; /* after the drain */
        bool replica_move_helps;      /* the VM keeps HA if the host's replicas move away */
    } vms[DRAIN_PREVIEW_LISTED];
    size_t migration_count;
    struct drain_preview_migration {
        uint64_t vm_id, target_id;
        bool moves_replicas;
    } migrations[LIMIT_VMS];
};

/* `forecast` is that of the present state. Returns 0 or -ENOMEM. */
int drain_preview_make(const struct cluster_state *state, const struct status_view *view,
                       const struct protection_forecast *forecast, uint64_t host_id, struct drain_preview *ret_preview);

#endif
