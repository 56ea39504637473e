/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out whether DRBD has detached a local replica (consensus/state/storage/replica_detach.h). It reads the kernel's state
 * and the notes of storage/disk/disk_task.h anew each time, so the answer does not depend on the pool or on a pending command.
 */
#ifndef DROVER_NODE_AGENT_STORAGE_DETACH_EVIDENCE_H
#define DROVER_NODE_AGENT_STORAGE_DETACH_EVIDENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/state/storage/replica_detach.h"

#define DETACH_EVIDENCE_STATES "/proc/drbd"

/* `folder` has the notes, and the file `states` has DRBD's devices. */
enum replica_detach detach_evidence_find(const char *folder, const char *states, uint32_t slot);
/* No drive error can have detached the replica before the log knew (storage/disk/error_trap.h). */
bool detach_evidence_was_trapped(const char *folder, uint32_t slot);
/* Clears each slot whose replica is attached. */
void detach_evidence_skip_attached(const char *states, bool slots[LIMIT_DISKS]);
/* Removes the evidence of REPLICA_DETACH_IN_USE. If a power failure undoes that, the replica counts as out of date. */
void detach_evidence_clear(const char *folder, uint32_t slot);

#endif
