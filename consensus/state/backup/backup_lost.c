/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/backup/backup_lost.h"

#include "consensus/state/storage/lost_blocks.h"

uint64_t backup_lost_bytes(const Drover__BackupRecord *backup)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < backup->n_disks; i++) {
        bytes += lost_blocks_bytes(backup->disks[i]->lost);
    }
    return bytes;
}

bool backup_lost_is_last_intact(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    bool damaged = false;
    for (size_t i = record->n_backups; i > 0 && record->backups[i - 1]->backup_id > backup->backup_id; i--) {
        const Drover__BackupRecord *later = record->backups[i - 1];
        if (later->vm_id == backup->vm_id && later->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            bool intact = backup_lost_bytes(later) == 0;
            if (intact && later->removed_unix_ms == 0) {
                return false;
            }
            damaged |= !intact;
        }
    }
    return damaged && backup_lost_bytes(backup) == 0;
}

bool backup_lost_covers(const Drover__LostBlocks *lost, const Drover__LostRange *range)
{
    const Drover__LostRange *found = lost_blocks_find(lost, range->offset, range->bytes);
    return found != NULL && found->offset <= range->offset &&
           found->offset + found->bytes >= range->offset + range->bytes;
}

bool backup_lost_may_reuse(const Drover__BackupDisk *disk, const Drover__BackupDisk *earlier)
{
    for (size_t i = 0; earlier->lost != NULL && i < earlier->lost->n_ranges; i++) {
        if (!backup_lost_covers(disk->lost, earlier->lost->ranges[i])) {
            return false;
        }
    }
    return true;
}
