/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds VMs by what they claim (name, files, MAC addresses, disks) and users' requests by
 * their ids, and keeps lists of the VMs that somebody has to look at. So no command and
 * no decision goes through all records. It follows from them, and is never stored.
 * Internal to state/.
 */
#ifndef DROVER_CONSENSUS_STATE_STATE_INDEX_H
#define DROVER_CONSENSUS_STATE_STATE_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consensus/state/cluster_state.h"
#include "proto/cluster.pb-c.h"

struct state_index;

enum state_claim {
    STATE_CLAIM_NAME,
    STATE_CLAIM_MAC,
    STATE_CLAIM_WRITES, /* a disk's path */
    STATE_CLAIM_READS,
    STATE_CLAIM_DISK_WRITES, /* a disk's identity, as its VMM has found it */
    STATE_CLAIM_DISK_READS,
    STATE_CLAIM_REQUEST, /* by no VM: the id of a user's request that is remembered */
};

int state_index_create(struct state_index **ret_index);
void state_index_free(struct state_index *index);

/* Room for these records, beside `vm_count` in all, and for a request; 0 or -ENOMEM. What
 * follows can't fail. */
int state_index_reserve(struct state_index *index, Drover__VmRecord *const *vms,
                        size_t count, size_t vm_count);
/* `before` is not there any more, `now` is; either may be NULL. Borrows `now` until then.
 */
void state_index_replace(struct state_index *index, const Drover__VmRecord *before,
                         const Drover__VmRecord *now);

/* The request is remembered from now on, or forgotten. */
void state_index_request_add(struct state_index *index, const char *request_id);
void state_index_request_drop(struct state_index *index, const char *request_id);

/* How many may claim that at most, without the VM `own` (NULL: none). */
size_t state_index_claims(const struct state_index *index, enum state_claim claim,
                          const char *text, const Drover__VmRecord *own);
/* Whether another VM may stand against this description: by name, disks or addresses.
 * False is certain. */
bool state_index_conflicts(const struct state_index *index, const Drover__VmSpec *spec,
                           const Drover__VmRecord *own);
/* The only VM that may have this name; 0: none. UINT64_MAX: several may. */
uint64_t state_index_named(const struct state_index *index, const char *name);

const struct cluster_vms *state_index_group(const struct state_index *index,
                                            enum cluster_vm_group group);
const struct cluster_vms *state_index_host(const struct state_index *index,
                                           uint64_t host_id);
/* The VMs with a hold (vm_hold.h). */
const struct cluster_vms *state_index_held(const struct state_index *index);

/* It says what the records say. */
bool state_index_matches(const struct state_index *index,
                         const Drover__ClusterState *record);

#endif
