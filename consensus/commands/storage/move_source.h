/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Protects the source of a replica move until the new replica is verified, from cluster level 4 on.
 *
 * After a crash, DRBD resyncs whole extents. A resync from the new replica would therefore spread its faults to the source,
 * where no verification could find them any more. So the source takes a snapshot before its first resync. The snapshot is
 * deleted after the verification if the resync can only have carried the guest's writes; otherwise a user deletes it.
 *
 * Once the verification has found a difference, the source and the old replica are disputed: no automatic path discards them.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_MOVE_SOURCE_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_MOVE_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;

/* After so many failed snapshots the resync is stalled: an event says so, and the host tries less often. */
#define MOVE_SOURCE_ATTEMPTS 3u

/* At the switch of the disk's move. */
void move_source_begin(struct apply_step *step, Drover__DiskRecord *disk);
/* Whether the resync that the host is ready for must wait for the snapshot, which this requests if necessary. */
bool move_source_holds_resync(struct apply_step *step, Drover__DiskRecord *disk, const Drover__DiskReady *order);
bool move_source_is_stalled(const Drover__DiskRecord *disk);
/* A user lets a stalled resync proceed without the snapshot. -ENOMEM */
int move_source_waive(struct apply_step *step, uint64_t disk_id);
/* A difference was found (true), or a user has decided to repair it or to move on (false). */
void move_source_dispute(Drover__DiskRecord *disk, bool disputed);
/* After each change of the disk: a disputed replica becomes a kept one (lost_blocks.h) when it may be all that is left. */
void move_source_keep_disputed(Drover__DiskRecord *disk);
/* After a command that has changed the disk or a host. -ENOMEM */
int move_source_follow(struct apply_step *step, uint64_t disk_id);

#endif
