/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_move.h"

#include <string.h>

#include "consensus/state/storage/snapshot.h"

const Drover__TaskRecord *pool_move_of_vm(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; vm_id != 0 && i < record->n_tasks; i++) {
        if (record->tasks[i]->vm_id == vm_id && pool_move_is_active(record->tasks[i])) {
            return record->tasks[i];
        }
    }
    return NULL;
}

bool pool_move_bars_start(const Drover__ClusterState *record, uint64_t vm_id)
{
    const Drover__TaskRecord *task = pool_move_of_vm(record, vm_id);
    return task != NULL && task->pool_move->phase == POOL_MOVE_PHASE(CUTOVER);
}

long pool_move_position(const Drover__VmSpec *spec, const char *path)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (!spec->disks[i]->cdrom && !spec->disks[i]->leaves && strcmp(spec->disks[i]->path, path) == 0) {
            return (long)i;
        }
    }
    return -1;
}

unsigned pool_move_snapshot_count(const Drover__DiskRecord *disk, bool scheduled)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        bool internal =
            snapshot->standby || snapshot->temporary || snapshot->before_resync || snapshot_is_of_backup(snapshot);
        count += !internal && !snapshot_is_removed(snapshot) && (scheduled || !snapshot->automatic);
    }
    return count;
}
