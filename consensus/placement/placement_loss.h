/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Strict admission. It is a replicated rule, so it places VMs one by one, and not by the planner, which may change
 * between releases. Pure.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_LOSS_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_LOSS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;

/* Whether its death could be proven, so that its VMs would be started elsewhere. */
bool placement_loss_provable(const Drover__HostRecord *host);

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
