/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replicated cluster state. Pure: applying the same commands in the same order gives
 * the same state, byte for byte, on every host; no clock, no random, no I/O. Records are
 * the generated protobuf-c structs, owned by the state: pointers are valid until the next
 * apply or load. Loop thread.
 */
#ifndef DROVER_CONSENSUS_STATE_CLUSTER_STATE_H
#define DROVER_CONSENSUS_STATE_CLUSTER_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "proto/cluster.pb-c.h"

struct buffer;
struct cluster_state;

int cluster_state_create(struct cluster_state **ret_state);
void cluster_state_free(struct cluster_state *state);

/* The whole state as one frame (FRAME_KIND_FILE) of ClusterState; commands/cluster_state_load.h reads it. */
int cluster_state_save(const struct cluster_state *state, struct buffer *out);

/* Everything, read-only; version 0 before ClusterInit was applied. */
const Drover__ClusterState *cluster_state_view(const struct cluster_state *state);
uint64_t cluster_state_applied_index(const struct cluster_state *state);
/* A member by which no post-copy may be ordered in this cluster; NULL: all know it. */
const Drover__HostRecord *
cluster_state_postcopy_unaware(const struct cluster_state *state);
const Drover__HostRecord *cluster_state_host(const struct cluster_state *state,
                                             uint64_t host_id);
/* Its VMs shall leave it, and it is given no new ones: drained, or to be shut down. */
bool cluster_state_host_empties(const Drover__HostRecord *host);
/* It was shut down on purpose, with no VM left. */
bool cluster_state_host_left(const Drover__HostRecord *host);
const Drover__HostRecord *cluster_state_host_by_name(const struct cluster_state *state,
                                                     const char *name);
const Drover__VmRecord *cluster_state_vm(const struct cluster_state *state,
                                         uint64_t vm_id);
const Drover__VmRecord *cluster_state_vm_by_name(const struct cluster_state *state,
                                                 const char *name);

/* Some VMs, in the order of their ids. The list itself is there until the next load, and what is
 * in it changes with each apply: read it anew for each VM. */
struct cluster_vms {
    const Drover__VmRecord **at;
    size_t count;
};

/* Those that somebody has to look at: nobody goes through all VMs because one has changed. */
enum cluster_vm_group {
    CLUSTER_VMS_STARTING, /* wanted, and without a host, or not started there yet */
    CLUSTER_VMS_MOVING,   /* in a migration */
    CLUSTER_VMS_PENDING,  /* their migration waits for a replica move */
    CLUSTER_VMS_AWAY,     /* their record names a home */
    CLUSTER_VMS_WISHFUL,  /* they shall run with other VMs, or apart from them */
    CLUSTER_VMS_AWAITED,  /* they run, and others start only once their systems answer */
};
const struct cluster_vms *cluster_state_vms(const struct cluster_state *state,
                                            enum cluster_vm_group group);
/* Those that the host owns, is to receive, still has memory of, or holds memory for (vm/vm_hold.h). */
const struct cluster_vms *cluster_state_host_vms(const struct cluster_state *state,
                                                 uint64_t host_id);

/* Whether a VM may be described so, beside the others: `vm_id` is its own, 0 for a new one. */
int cluster_state_check_spec(const struct cluster_state *state, uint64_t vm_id,
                             const Drover__VmSpec *spec, struct error *err);
/* A user's request that was carried out not long ago; NULL: it is not remembered. */
bool cluster_state_request_id_valid(const char *request_id);
const Drover__RequestRecord *cluster_state_request(const struct cluster_state *state,
                                                   const char *request_id);

/* Whether a host that shows a certificate with this key is a member. A good certificate alone says nothing: whoever was a member
 * once knew the CA's key. NULL: whether it may be one, perhaps newer than this state. Before level 2, members can't vouch for
 * newer ones (node-agent/agent/cluster/agent_membership.h), so their certificates count. */
bool cluster_state_admits(const struct cluster_state *state, uint64_t host_id,
                          const uint8_t *key_sha256);

#endif
