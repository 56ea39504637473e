/* SPDX-License-Identifier: Apache-2.0 */
/* Hosts that are shut down on purpose. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_HOST_APPLY_LEAVE_H
#define DROVER_CONSENSUS_COMMANDS_HOST_APPLY_LEAVE_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* Refuses an unknown value. */
int apply_leave_check(struct apply_step *step, Drover__HostLeaving leaving);
/* Begins, advances or (NO) ends a host's shutdown. */
int apply_leave_set(struct apply_step *step, uint64_t host_id, Drover__HostLeaving leaving);
/* The same for a user, who takes over from a UPS. */
int apply_leave_for_user(struct apply_step *step, uint64_t host_id, Drover__HostLeaving leaving);
/* A UPS begins or advances a host's shutdown. NO ends only one that a UPS began. */
int apply_leave_for_ups(struct apply_step *step, uint64_t host_id, Drover__HostLeaving leaving);
/* A host reports up: whether that ends its shutdown. */
void apply_leave_over(const Drover__HostRecord *before, const Drover__HostUp *order, Drover__HostRecord *host);

#endif
