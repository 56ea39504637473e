/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How many hosts may be lost until a VM that is set for HA has no place to restart. Each loss
 * is played through with the code that places VMs. Pure.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_LOSS_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_LOSS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;
struct placement_change;
struct placement_view;

/* More are not played through: each one more multiplies the work. */
#define PLACEMENT_LOSS_MAX 3u

struct placement_loss {
    unsigned count; /* so many hosts may be lost at once, whichever they are */
    /* Then one more is too many, in the first of the cases that were found. All 0: `count` is as high as was asked. */
    uint64_t vm_id;                             /* which has no place then */
    uint64_t lost_host_ids[PLACEMENT_LOSS_MAX]; /* 0: none */
};

/* Whether its death could be proven, so that its VMs would be started elsewhere. */
bool placement_loss_provable(const Drover__HostRecord *host);

/* Of the VMs that a host owns now. Looks at `most` losses at once at most (PLACEMENT_LOSS_MAX). 0 or -ENOMEM. */
int placement_loss(const struct cluster_state *state, const struct placement_view *view,
                   unsigned most, struct placement_loss *ret_loss);

/* The VMs that would have no place if their own host were lost, in the order of their ids. `ret_ids` has room for all VMs. */
int placement_loss_stranded(const struct cluster_state *state, const struct placement_view *view, uint64_t *ret_ids,
                            size_t *ret_count);

/* Whether the loss of any one host would leave no more VMs without a place after that change than now. False without memory, too. */
bool placement_loss_allows(const struct cluster_state *state, const struct placement_view *view,
                           const struct placement_change *change);

/*
 * Whether a VM that is about to be started (described so, and owned by nobody) could be restarted after the loss of any one
 * host, and takes that from no other. 0, -ENOMEM, or DROVER_ENOCAPACITY with the reason. `vm` need not be in the state.
 */
int placement_loss_admit(const struct cluster_state *state, const Drover__VmRecord *vm,
                    struct error *err);
/* The same for a changed copy of a running VM's record. A shortage that `admitted` (may be NULL) has too is accepted. */
int placement_loss_admit_change(const struct cluster_state *state, const Drover__VmRecord *admitted,
                                const Drover__VmRecord *vm, struct error *err);

#endif
