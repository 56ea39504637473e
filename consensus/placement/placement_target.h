/* SPDX-License-Identifier: Apache-2.0 */
/* The target of a migration that a user has requested. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_TARGET_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_TARGET_H

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;
struct placement_choice;
struct placement_view;

/* Checks the host named `target`, or chooses the best one if that is empty. */
int placement_target_choose(const struct cluster_state *state, const struct placement_view *view,
                            const Drover__VmRecord *vm, const char *target, struct placement_choice *ret_choice,
                            struct error *err);

#endif
