/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/backup/backup_plan.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/snapshot.h"

#include <stdio.h>
#include <string.h>

#include "consensus/state/backup/backup_lost.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "node-agent/decide/backup/backup_schedule.h"
#include "node-agent/decide/backup/repository_check.h"
#include "node-agent/decide/cluster/daily_schedule.h"

/* The disk whose snapshot of this backup has that place; NULL: it is gone. */
static const Drover__DiskRecord *find_disk(const Drover__ClusterState *record, const Drover__BackupRecord *backup,
                                           uint32_t place, const Drover__DiskSnapshot **ret_snapshot)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], backup->backup_id);
        if (snapshot != NULL && snapshot->place == place) {
            *ret_snapshot = snapshot;
            return record->disks[i];
        }
    }
    return NULL;
}

/* All of its disks, or none: which of them that host has. */
static bool fill_order(const Drover__ClusterState *record, const Drover__BackupRecord *backup, uint64_t host_id,
                       struct disk_snapshot_order *ret_order)
{
    *ret_order = (struct disk_snapshot_order){0};
    (void)snprintf(ret_order->uid, sizeof(ret_order->uid), "%s", backup->uid);
    for (size_t i = 0; i < backup->n_disks && ret_order->count < DISK_SNAPSHOT_VOLUMES; i++) {
        const Drover__DiskSnapshot *snapshot = NULL;
        const Drover__DiskRecord *disk = find_disk(record, backup, backup->disks[i]->place, &snapshot);
        if (disk == NULL || !pool_snapshot_is_readable(record, disk, snapshot, host_id)) {
            return false;
        }
        struct disk_snapshot_volume *volume = &ret_order->volumes[ret_order->count++];
        *volume = (struct disk_snapshot_volume){.place = snapshot->place, .size_bytes = snapshot->size_bytes};
        (void)snprintf(volume->disk_uid, sizeof(volume->disk_uid), "%s", disk->uid);
        volume->pool = pool_word(record, disk->pool_id);
    }
    return ret_order->count > 0;
}

/* The last one of the same VM that is done, in the same folder. */
static const Drover__BackupRecord *before(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    const Drover__BackupRecord *found = NULL;
    for (size_t i = 0; i < record->n_backups; i++) {
        const Drover__BackupRecord *other = record->backups[i];
        if (other->vm_id == backup->vm_id && other->backup_id < backup->backup_id &&
            other->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && strcmp(other->folder, backup->folder) == 0) {
            found = other;
        }
    }
    return found;
}

/* A file of the backup before is compared with one of the same path: only disks at the same place count. */
static void fill_then(const Drover__ClusterState *record, const Drover__BackupRecord *backup, uint64_t host_id,
                      struct backup_task *task)
{
    const Drover__BackupRecord *last = before(record, backup);
    struct disk_snapshot_order all;
    if (last == NULL || !fill_order(record, last, host_id, &all)) {
        return;
    }
    task->then = all;
    task->then.count = 0;
    for (size_t i = 0; i < all.count; i++) {
        for (size_t k = 0; k < task->now.count; k++) {
            if (all.volumes[i].place == task->now.volumes[k].place &&
                strcmp(all.volumes[i].disk_uid, task->now.volumes[k].disk_uid) == 0 &&
                backup_lost_may_reuse(backup->disks[k], last->disks[i])) {
                task->then.volumes[task->then.count++] = all.volumes[i];
            }
        }
    }
}

static bool is_known(const Drover__ClusterState *record, const char *folder)
{
    for (size_t i = 0; i < record->n_backups; i++) {
        if (record->backups[i]->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE &&
            strcmp(record->backups[i]->folder, folder) == 0) {
            return true;
        }
    }
    return false;
}

/* Who has the snapshot of the backup before reads less; who does not run the VM disturbs it less. 0: nobody. */
static uint64_t choose(const struct cluster_state *state, const Drover__BackupRecord *backup)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__BackupRecord *last = before(record, backup);
    const Drover__VmRecord *vm = cluster_state_vm(state, backup->vm_id);
    struct disk_snapshot_order unused;
    uint64_t chosen = 0;
    int most = -1;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->state != DROVER__HOST_STATE__HOST_STATE_UP || !fill_order(record, backup, host->host_id, &unused)) {
            continue;
        }
        int points = (last != NULL && fill_order(record, last, host->host_id, &unused) ? 2 : 0) +
                     (vm == NULL || vm->owner_host_id != host->host_id ? 1 : 0);
        chosen = points > most ? host->host_id : chosen;
        most = points > most ? points : most;
    }
    return chosen;
}

/* Where nobody can save it, the first host that is up says so. */
static bool speaks(const Drover__ClusterState *record, uint64_t host_id)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (record->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP && !record->hosts[i]->witness) {
            return record->hosts[i]->host_id == host_id;
        }
    }
    return false;
}

static void fill_problem(const Drover__ClusterState *record, const Drover__BackupRecord *backup, struct backup_task *task)
{
    (void)snprintf(task->problem, sizeof(task->problem), "no online host has its snapshot");
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], backup->backup_id);
        if (snapshot != NULL && snapshot->why[0] != '\0') {
            (void)snprintf(task->problem, sizeof(task->problem), "its snapshot failed: %.290s",
                           REASON_TEXT(snapshot, why));
        }
    }
}

/* Of a VM's own disks. Where it runs they are read there; else where it could run. */
static uint64_t choose_reader(const struct cluster_state *state, const Drover__BackupRecord *backup, bool held)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, backup->vm_id);
    if (vm == NULL || (vm->owner_host_id == 0 && backup_must_run(cluster_state_view(state), backup->spec))) {
        return 0;
    }
    return vm->owner_host_id != 0 ? vm->owner_host_id : held ? backup->host_id : placement_backup_host(state, backup);
}

static void plan_own_disks(const struct cluster_state *state, const Drover__BackupRecord *backup, uint64_t host_id,
                           struct backup_task *task)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__VmRecord *vm = cluster_state_vm(state, backup->vm_id);
    bool held = backup_is_held(record, backup);
    uint64_t chosen = choose_reader(state, backup, held);
    task->backup_id = backup->backup_id;
    if (chosen == 0 && (held ? backup->host_id == host_id : speaks(record, host_id))) {
        task->step = BACKUP_STEP_GIVE_UP;
        (void)snprintf(task->problem, sizeof(task->problem), "%s",
                       vm == NULL ? "the VM was deleted" : "the VM is stopped, and no host can read its disks");
    } else if (chosen == host_id && (!held || backup->host_id != host_id)) {
        task->step = BACKUP_STEP_TAKE_UP;
    } else if (chosen == host_id) {
        task->step = BACKUP_STEP_SAVE;
        task->known = is_known(record, backup->folder);
        task->own_disks = true;
        task->vm_id = vm->vm_id;
        task->epoch = vm->owner_host_id != 0 ? vm->epoch : 0;
        task->still_epoch = vm->owner_host_id != 0 ? 0 : vm->epoch_high + 1;
    }
}

void backup_plan_next(const struct cluster_state *state, uint64_t host_id, const char *incarnation,
                      struct backup_task *ret_task)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostRecord *host = cluster_state_host(state, host_id);
    *ret_task = (struct backup_task){0};
    if (host == NULL || strcmp(host->incarnation, incarnation) != 0) {
        return; /* the log here may be an old one */
    }
    for (size_t i = 0; i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        bool held = backup_is_held(record, backup);
        if (backup_is_open(backup) && backup->cancel_wanted) {
            if (held ? backup->host_id != host_id : backup_awaits_snapshot(record, backup)) {
                continue;
            }
            *ret_task = (struct backup_task){.step = BACKUP_STEP_GIVE_UP, .backup_id = backup->backup_id, .problem = "cancelled"};
            return;
        }
        if (backup_is_open(backup) && backup_is_direct(backup)) {
            plan_own_disks(state, backup, host_id, ret_task);
            if (ret_task->step != BACKUP_STEP_NONE) {
                return;
            }
            continue;
        }
        if (!backup_is_open(backup) || (held && backup->host_id != host_id) || backup_awaits_snapshot(record, backup)) {
            continue;
        }
        uint64_t chosen = held ? host_id : choose(state, backup);
        ret_task->backup_id = backup->backup_id;
        if (held && fill_order(record, backup, host_id, &ret_task->now)) {
            ret_task->step = BACKUP_STEP_SAVE;
            ret_task->known = is_known(record, backup->folder);
            ret_task->volumes = pool_snapshot_elsewhere(record, backup->backup_id, 0) != NULL;
            fill_then(record, backup, host_id, ret_task);
            return;
        }
        if (held || (chosen == 0 && speaks(record, host_id))) {
            ret_task->step = BACKUP_STEP_GIVE_UP;
            fill_problem(record, backup, ret_task);
            return;
        }
        if (chosen == host_id) {
            ret_task->step = BACKUP_STEP_TAKE_UP;
            return;
        }
    }
}

enum backup_own_step backup_plan_own(const struct cluster_state *state, uint64_t host_id, const char *incarnation, uint64_t after_id,
                                     const struct daily_schedule_clock *clock)
{
    uint64_t unused[BACKUP_GONE_MAX];
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__BackupTarget *target = record->backup_target;
    const Drover__HostRecord *host = cluster_state_host(state, host_id);
    if (host == NULL || strcmp(host->incarnation, incarnation) != 0 || !speaks(record, host_id)) {
        return BACKUP_OWN_NONE;
    }
    if (record->backup_search != NULL && record->backup_search->problem[0] == '\0') {
        return BACKUP_OWN_SEARCH;
    }
    for (size_t i = 0; i < record->n_backups; i++) {
        if (backup_is_open(record->backups[i])) {
            return BACKUP_OWN_NONE; /* once for all that are done together */
        }
    }
    return target != NULL && target->changed_index > target->state_index ? BACKUP_OWN_KEEP
           : backup_schedule_over(record, after_id, clock->now_unix_ms, unused) > 0 ? BACKUP_OWN_FORGET
           : repository_check_next(record, clock) != NULL                            ? BACKUP_OWN_READ
                                                                                : BACKUP_OWN_NONE;
}
