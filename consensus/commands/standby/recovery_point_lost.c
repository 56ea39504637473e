/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/standby/recovery_point_lost.h"

#include <string.h>

#include "base/cleanup.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/storage/lost_record.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/snapshot.h"

/* `version` may be NULL. */
static void add(struct apply_step *step, const Drover__StandbyVersion *version, uint32_t place,
                const Drover__LostBlocks *from)
{
    for (size_t i = 0; version != NULL && i < version->n_disks; i++) {
        Drover__BackupDisk *saved = version->disks[i];
        if (saved->place == place) {
            const struct lost_merge merge = {.size_bytes = saved->size_bytes,
                                             .ranges_max = RECOVERY_POINT_LOST_RANGES_MAX};
            lost_record_merge(step, &saved->lost, from, &merge);
        }
    }
}

static bool has_new_range(const struct apply_step *step, const Drover__LostBlocks *lost)
{
    bool found = false;
    for (size_t i = 0; lost != NULL && i < lost->n_ranges; i++) {
        found |= lost->ranges[i]->index == step->index;
    }
    return found;
}

void recovery_point_lost_collect(struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__Standby *before =
        disk->vm_id != 0 && lost_blocks_any(disk) ? standby_of_vm(step->record, disk->vm_id) : NULL;
    for (size_t i = 0; before != NULL && i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        const Drover__LostBlocks *from = snapshot_is_taking(snapshot) ? disk->lost : snapshot->lost;
        bool due = snapshot->standby && (snapshot->snapshot_id == step->index || has_new_range(step, from));
        const Drover__Standby *standby = due ? step_standby_edit(step, before) : NULL;
        if (standby != NULL) {
            add(step, standby_version_by_uid(standby, snapshot->uid), snapshot->place, from);
        }
    }
}

void recovery_point_lost_accept(struct apply_step *step, Drover__Standby *standby, Drover__StandbyVersion *offer)
{
    const Drover__StandbyVersion *latest = standby->incoming;
    if (latest == NULL && standby->n_versions > 0) {
        latest = standby->versions[standby->n_versions - 1];
    }
    for (size_t i = 0; i < offer->n_disks; i++) {
        Drover__BackupDisk *offered = offer->disks[i];
        Drover__LostBlocks *untrusted = TAKE(offered->lost);
        add(step, offer, offered->place, untrusted);
        record_free(untrusted);
        if (latest != NULL && latest->snapshot_id == 0 && strcmp(latest->id, offer->id) == 0) {
            add(step, latest, offered->place, offered->lost);
        }
    }
}

static void restore_from(struct apply_step *step, Drover__DiskRecord *disk, const Drover__StandbyVersion *version)
{
    for (size_t i = 0; i < version->n_disks; i++) {
        const Drover__BackupDisk *saved = version->disks[i];
        char name[SNAPSHOT_VOLUME_SIZE];
        if (saved->lost == NULL) {
            continue;
        }
        snapshot_volume(&(Drover__DiskSnapshot){.uid = version->uid, .place = saved->place}, name);
        if (strcmp(name, disk->made_from) == 0) {
            const struct lost_merge merge = {disk->size_bytes, LOST_BLOCKS_RANGES_MAX, step->index, version->unix_ms};
            lost_record_merge(step, &disk->lost, saved->lost, &merge);
        }
    }
}

void recovery_point_lost_restore(struct apply_step *step, Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < step->record->n_standbys; i++) {
        const Drover__Standby *standby = step->record->standbys[i];
        for (size_t k = 0; k < standby->n_versions; k++) {
            restore_from(step, disk, standby->versions[k]);
        }
    }
}
