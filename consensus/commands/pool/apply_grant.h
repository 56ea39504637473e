/* SPDX-License-Identifier: Apache-2.0 */
/* The grants of shared disks. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_POOL_APPLY_GRANT_H
#define DROVER_CONSENSUS_COMMANDS_POOL_APPLY_GRANT_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* For a new record, or one with a new UID. Does nothing in a replicated pool. */
void apply_grant_initialize(struct apply_step *step, Drover__DiskRecord *disk);
/* Derives the grants from the step's VMs, tasks and hosts. Nothing else gives or revokes one. */
int apply_grant_follow(struct apply_step *step);

#endif
