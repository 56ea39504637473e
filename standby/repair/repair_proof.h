/* SPDX-License-Identifier: Apache-2.0 */
/* A chunk that a volume still shares with a snapshot has not been written since. Without that proof, the administrator decides. */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_PROOF_H
#define DROVER_STANDBY_REPAIR_REPAIR_PROOF_H

#include <stdbool.h>
#include <stddef.h>

#include "standby/repair/repair_device.h"

/* Sets `same_snapshot_id` of each unreadable block that the view's proof shares. */
void repair_proof_add(const struct repair_device *device, Drover__BlockFinding *findings, size_t count);
/* Whether the proofs of the chunk's unmarked ranges still hold: a guest may have overwritten them, and the new data may have failed too. */
bool repair_proof_holds(const struct repair_device *device, const struct repair_chunk *chunk);
/* Makes those ranges count as new losses, for which there is no proof. */
void repair_proof_revoke(Drover__RepairView *view, const struct repair_chunk *chunk);

#endif
