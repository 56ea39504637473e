/* SPDX-License-Identifier: Apache-2.0 */
/* The one command that restores a VM from a backup, whether the VM is deleted, stopped or running. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_RESTORE_RESTORE_ORDER_H
#define DROVER_CONSENSUS_PLACEMENT_RESTORE_RESTORE_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/placement/restore/restore_pool.h"
#include "proto/peer.pb-c.h"

struct cluster_state;
struct error;

#define RESTORE_ORDER_DISKS (LIMIT_VM_DISKS + 1)

struct restore_request {
    const Drover__BackupRecord *backup;
    const char *name; /* of the restored VM */
    const char *pool; /* for all its disks; NULL or "": see restore_pool_choose() */
    bool start;
    bool restart; /* with `start`: a running VM is shut down first, instead of refused */
    bool skip_excluded;
    const Drover__PoolStatus *(*pool_observed)(void *owner, uint64_t host_id); /* NULL: free space is not known */
    void *owner;
};

/* Points into itself. The caller gives each of the disks a random uid and secret. */
struct restore_order {
    Drover__Command command;
    const Drover__VmRecord *vm; /* that is replaced; NULL: none */
    Drover__VmSpec *spec;
    Drover__DiskCreate disks[RESTORE_ORDER_DISKS], *list[RESTORE_ORDER_DISKS];
    size_t count;
    /* private */
    struct restore_target target;
    Drover__DiskBackup from[RESTORE_ORDER_DISKS];
    Drover__VmCreate create;
    Drover__VmUpdate update;
    Drover__VmRestart restart;
};

/* restore_order_done() follows in any case. */
int restore_order_make(const struct cluster_state *state, const struct restore_request *request,
                       struct restore_order *ret_order, struct error *err);
void restore_order_done(struct restore_order *order);

#endif
