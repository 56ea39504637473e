/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of disks that had lost blocks (base/replica/lost_sector.h). Pure. */
#ifndef DROVER_CONSENSUS_STATE_BACKUP_BACKUP_LOST_H
#define DROVER_CONSENSUS_STATE_BACKUP_BACKUP_LOST_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* Of all its disks. */
uint64_t backup_lost_bytes(const Drover__BackupRecord *backup);
/* The backup has no lost blocks, but the VM's later backups do. Retention does not remove it. */
bool backup_lost_is_last_intact(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* One range of `lost`, which may be NULL, includes all of `range`. */
bool backup_lost_covers(const Drover__LostBlocks *lost, const Drover__LostRange *range);
/* An incremental backup of `disk` may reuse the chunks of `earlier`: it records all markers that they may hold. */
bool backup_lost_may_reuse(const Drover__BackupDisk *disk, const Drover__BackupDisk *earlier);

#endif
