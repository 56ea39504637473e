/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries lost blocks from disks to their backups, and back. A backup records every range that was lost at any time while it
 * ran, because a repair may have come after the read. Each function sets the step's `no_memory` if it fails.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_BACKUP_APPLY_BACKUP_LOST_H
#define DROVER_CONSENSUS_COMMANDS_BACKUP_APPLY_BACKUP_LOST_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* Adds the ranges that are now lost in the volumes that the backup reads. */
void apply_backup_lost_collect(struct apply_step *step, Drover__BackupRecord *backup);
/* The same for the running backup, if any, of this disk's VM. */
void apply_backup_lost_follow(struct apply_step *step, const Drover__DiskRecord *disk);
/* Emits the event of a completed backup that has lost blocks. */
void apply_backup_lost_report(struct apply_step *step, const Drover__BackupRecord *backup);
/* At the end of a restore. Any earlier, hosts would find no markers yet, and forget the ranges. */
void apply_backup_lost_restore(struct apply_step *step, Drover__DiskRecord *disk);

#endif
