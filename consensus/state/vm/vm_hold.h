/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A restarting VM keeps its place (VmRecord.hold), from cluster level 4. Until it runs again, its memory counts on the
 * host where it last ran, it may start there even in maintenance mode, and the disks and addresses of both its
 * specifications stay its own. cluster_state_host_vms() lists it for that host, whoever owns it. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_VM_VM_HOLD_H
#define DROVER_CONSENSUS_STATE_VM_VM_HOLD_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_vms;

#define VM_HOLD_LEVEL 4u

static inline bool vm_hold_is_on(const Drover__VmRecord *vm, uint64_t host_id)
{
    return vm->hold != NULL && host_id != 0 && vm->hold->host_id == host_id;
}

/* The VM was edited while it waited for a host. It holds no memory, and falls back only from a start that fails. */
static inline bool vm_hold_is_for_edit(const Drover__VmRecord *vm)
{
    return vm->hold != NULL && vm->hold->memory_bytes == 0;
}

/* The last working specification, while another one is being tried; else NULL. */
static inline Drover__VmSpec *vm_hold_previous(const Drover__VmRecord *vm)
{
    return vm->hold != NULL && vm->hold->previous != NULL ? vm->hold->previous->spec : NULL;
}

/* The VM waits for a start, and maintenance mode does not keep it from this host. */
bool vm_hold_admits(const Drover__VmRecord *vm, const Drover__HostRecord *host);
/* The VM waits for a start, and this host has kept all the memory that it needs. */
bool vm_hold_covers(const Drover__VmRecord *vm, uint64_t host_id);
/* The specification whose memory counts for a VM of this host's list: the VM's own, or a shallow copy in `buffer`. */
const Drover__VmSpec *vm_hold_footprint(const Drover__VmRecord *vm, uint64_t host_id, Drover__VmSpec *buffer);
/* The sum over the host's list, but for one VM. */
uint64_t vm_hold_memory_used(const struct cluster_vms *vms, uint64_t host_id, uint64_t except_vm_id);

/* The specification that starts if the current one cannot; NULL: there is no fallback. */
const Drover__VmSpec *vm_hold_fallback(const Drover__ClusterState *record, const Drover__VmRecord *vm);

/* What the disks of a VM with a hold still need, which ends by itself. */
enum vm_hold_wait {
    VM_HOLD_WAIT_NONE,
    VM_HOLD_WAIT_VOLUME, /* takes seconds */
    VM_HOLD_WAIT_DATA,   /* may take hours */
};
enum vm_hold_wait vm_hold_disk_wait(const Drover__ClusterState *record, const Drover__VmRecord *vm);

#endif
