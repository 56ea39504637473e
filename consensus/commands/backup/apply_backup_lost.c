/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/backup/apply_backup_lost.h"

#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/lost_record.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/backup_lost.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/lost_blocks.h"

/* NULL: it is a path, or was deleted. */
static const Drover__DiskRecord *origin_of(const struct apply_step *step, const Drover__BackupRecord *backup,
                                           const Drover__BackupDisk *saved)
{
    uint64_t disk_id =
        saved->vm_disk != 0 ? backup->spec->disks[saved->vm_disk - 1]->disk_id : backup->spec->vars_disk_id;
    return disk_id != 0 ? step_disk(step, disk_id) : NULL;
}

void apply_backup_lost_collect(struct apply_step *step, Drover__BackupRecord *backup)
{
    static const struct lost_merge merge = {.size_bytes = UINT64_MAX, .ranges_max = LOST_BLOCKS_RANGES_MAX};
    uint64_t snapshot_id = backup_is_direct(backup) ? 0 : backup->backup_id;
    for (size_t i = 0; i < backup->n_disks; i++) {
        const Drover__DiskRecord *disk = origin_of(step, backup, backup->disks[i]);
        lost_record_merge(step, &backup->disks[i]->lost, disk != NULL ? lost_blocks_of(disk, snapshot_id) : NULL,
                          &merge);
    }
}

void apply_backup_lost_follow(struct apply_step *step, const Drover__DiskRecord *disk)
{
    for (size_t i = step->record->n_backups; i-- > 0;) {
        const Drover__BackupRecord *backup = step->record->backups[i];
        if (backup->vm_id == disk->vm_id && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING) {
            step->backups.changed = record_copy(backup);
            step->no_memory |= step->backups.changed == NULL;
            if (step->backups.changed != NULL) {
                apply_backup_lost_collect(step, step->backups.changed);
            }
            return;
        }
    }
}

void apply_backup_lost_report(struct apply_step *step, const Drover__BackupRecord *backup)
{
    for (size_t i = 0; !step->no_memory && i < backup->n_disks; i++) {
        const Drover__BackupDisk *saved = backup->disks[i];
        if (saved->lost != NULL) {
            const Drover__DiskRecord *disk = origin_of(step, backup, saved);
            step_event(step, EVENT_BACKUP_HAS_LOST_BLOCKS,
                       STEP_SUBJECT(.host_id = backup->host_id, .vm_id = backup->vm_id), .vm = backup->spec->name,
                       .bytes = backup_lost_bytes(backup), .offset = saved->lost->ranges[0]->offset,
                       .disk = disk != NULL ? disk->name : NULL);
            return;
        }
    }
}

void apply_backup_lost_restore(struct apply_step *step, Drover__DiskRecord *disk)
{
    const Drover__BackupRecord *backup =
        disk->backup != NULL ? backup_find(step->record, disk->backup->backup_id) : NULL;
    const Drover__BackupDisk *saved = backup != NULL ? backup_disk(backup, disk->backup->place) : NULL;
    if (saved != NULL && step->record->level >= LOST_BLOCKS_LEVEL) {
        const struct lost_merge merge = {disk->size_bytes, LOST_BLOCKS_RANGES_MAX, step->index, backup->unix_ms};
        lost_record_merge(step, &disk->lost, saved->lost, &merge);
    }
}
