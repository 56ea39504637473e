/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A migration to a host without a replica is pending while the VM's replicas move there. It has its epoch from the start,
 * so that it is one task; the leader then lets it begin, or ends it. Internal to commands/.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_MIGRATION_APPLY_MIGRATION_PENDING_H
#define DROVER_CONSENSUS_COMMANDS_MIGRATION_APPLY_MIGRATION_PENDING_H

#include "consensus/events/reason.h"
#include "proto/cluster.pb-c.h"

struct apply_step;

/* Starts the replica move, unless it is under way. All but the replicas was checked. */
int apply_migration_pending_begin(struct apply_step *step, Drover__VmRecord *vm, const Drover__MigrationBegin *order);
/* Ends it, and cancels the replica move that it has started. `reason` is empty for a cancellation. */
int apply_migration_pending_end(struct apply_step *step, Drover__VmRecord *vm, const struct reason *reason);
int apply_migration_pending_cancel(struct apply_step *step, const Drover__MigrationCancel *order);
/* Runs after each command: a VM that stops, restarts or fails over has no pending migration. Returns 0 or -ENOMEM. */
int apply_migration_pending_follow(struct apply_step *step);

#endif
