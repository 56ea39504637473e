/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/restore/restore_plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/restore/restore_pool.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"

/* A deleted VM whose last backup is so much older than that of others was deleted before. */
#define OLD_MS          (UINT64_C(2) * 24 * 3600 * MS_PER_S)
#define MEASURED_MS_MIN 1000u

/* ---- which backup ------------------------------------------------------------------ */

/* `backup` has the higher id. By date, where a time was named; else by what was made last, as cli/backup/backup_last.h has it. */
static bool is_later(const Drover__BackupRecord *backup, const Drover__BackupRecord *other, bool timed)
{
    bool foreign = backup->vm_id == 0, together = other->vm_id == 0 && strcmp(backup->folder, other->folder) == 0;
    return (!timed && (!foreign || together)) || backup->unix_ms >= other->unix_ms;
}

static bool is_usable(const Drover__BackupRecord *backup, const Drover__VmRecord *vm, uint64_t at_unix_ms)
{
    return backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && backup->removed_unix_ms == 0 &&
           backup->n_disks > 0 && backup->n_disks <= LIMIT_VM_DISKS + 1 &&
           (at_unix_ms == 0 || backup->unix_ms <= at_unix_ms) &&
           (vm == NULL || backup->vm_id == 0 || backup->vm_id == vm->vm_id);
}

static int compare_names(const void *a, const void *b)
{
    const Drover__BackupRecord *one = *(const Drover__BackupRecord *const *)a,
                               *other = *(const Drover__BackupRecord *const *)b;
    int names = strcmp(one->spec->name, other->spec->name);
    return names != 0 ? names : one->backup_id < other->backup_id ? -1 : 1;
}

/* VMs that are there come first in the plan, in the state's order, then those that are gone. */
static int choose(struct restore_plan *plan, const struct cluster_state *state, uint64_t at_unix_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__BackupRecord **usable = calloc(record->n_backups + 1, sizeof(const Drover__BackupRecord *));
    size_t count = 0;
    if (usable == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        plan->vms[plan->count++] = (struct restore_plan_vm){.vm = record->vms[i]};
    }
    for (size_t i = 0; i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        if (is_usable(backup, cluster_state_vm_by_name(state, backup->spec->name), at_unix_ms)) {
            usable[count++] = backup;
        }
    }
    qsort(usable, count, sizeof(const Drover__BackupRecord *), compare_names);
    struct restore_plan_vm *entry = NULL;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || strcmp(usable[i - 1]->spec->name, usable[i]->spec->name) != 0) {
            const Drover__VmRecord *vm = cluster_state_vm_by_name(state, usable[i]->spec->name);
            entry = &plan->vms[vm != NULL ? (size_t)record_vm_position(record, vm->vm_id) : plan->count++];
        }
        if (entry->backup == NULL || is_later(usable[i], entry->backup, at_unix_ms != 0)) {
            entry->backup = usable[i];
        }
    }
    free(usable);
    return 0;
}

/* ---- what happens to each ---------------------------------------------------------- */

/* Whether its disks began as that backup, and none of them has failed to. */
static bool is_back(const Drover__ClusterState *record, const Drover__VmRecord *vm, const Drover__BackupRecord *backup,
                    bool *ret_failed)
{
    const Drover__VmSpec *spec =
        vm->next_start != NULL && vm->next_start->spec != NULL ? vm->next_start->spec : vm->spec;
    bool any = false;
    *ret_failed = false;
    for (size_t i = 0; i <= spec->n_disks; i++) {
        uint64_t disk_id = i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
        any |= disk != NULL && backup != NULL && strcmp(disk->restored_uid, backup->uid) == 0;
        *ret_failed |= disk != NULL && disk->restored_uid[0] != '\0' && disk->fault[0] != '\0';
    }
    return any && !*ret_failed;
}

static void judge(struct restore_plan *plan, const Drover__ClusterState *record, uint64_t at_unix_ms)
{
    uint64_t newest_ms = 0;
    for (size_t i = 0; i < plan->count; i++) {
        const Drover__BackupRecord *backup = plan->vms[i].backup;
        newest_ms = backup != NULL && backup->unix_ms > newest_ms ? backup->unix_ms : newest_ms;
    }
    for (size_t i = 0; i < plan->count; i++) {
        struct restore_plan_vm *entry = &plan->vms[i];
        bool failed = false, back = entry->vm != NULL && is_back(record, entry->vm, entry->backup, &failed);
        if (entry->backup == NULL) {
            entry->what = at_unix_ms == 0 ? RESTORE_PLAN_STAYS : RESTORE_PLAN_NONE;
        } else if (entry->vm == NULL) {
            entry->what = entry->backup->unix_ms + OLD_MS < newest_ms ? RESTORE_PLAN_OLD : RESTORE_PLAN_COMES;
        } else {
            entry->what = back                         ? RESTORE_PLAN_IS_BACK
                          : at_unix_ms == 0 && !failed ? RESTORE_PLAN_STAYS
                                                       : RESTORE_PLAN_COMES;
        }
        plan->comes += entry->what == RESTORE_PLAN_COMES;
        if (entry->backup != NULL && entry->what != RESTORE_PLAN_OLD) {
            plan->all++;
            plan->all_bytes += restore_plan_data(entry->backup);
        }
    }
}

static const char *name_of(const struct restore_plan_vm *entry)
{
    return entry->backup != NULL ? entry->backup->spec->name : entry->vm->spec->name;
}

/* Those without a start order last; among equals what is small is back soon. */
static int compare(const void *a, const void *b)
{
    const struct restore_plan_vm *one = a, *other = b;
    uint32_t order = one->backup != NULL ? one->backup->spec->start_order - 1 : UINT32_MAX;
    uint32_t other_order = other->backup != NULL ? other->backup->spec->start_order - 1 : UINT32_MAX;
    uint64_t bytes = one->backup != NULL ? restore_plan_data(one->backup) : 0;
    uint64_t other_bytes = other->backup != NULL ? restore_plan_data(other->backup) : 0;
    return order != other_order   ? (order < other_order ? -1 : 1)
           : bytes != other_bytes ? (bytes < other_bytes ? -1 : 1)
                                  : strcmp(name_of(one), name_of(other));
}

/* ---- room -------------------------------------------------------------------------- */

/* As the cluster will choose them: all disks of a VM together, two copies where that is possible. */
static unsigned choose_hosts(struct disk_capacity *room, const Drover__BackupRecord *backup, uint64_t size_bytes,
                             uint64_t ret_host_ids[DISK_COPIES_MAX])
{
    room->spec = backup->vm_id != 0 ? backup->spec : NULL; /* another cluster's hosts had other names */
    return disk_capacity_choose(room, size_bytes, DISK_COPIES_MAX, ret_host_ids);
}

unsigned restore_plan_hosts(const struct restore_target *target, uint64_t ret_host_ids[DISK_COPIES_MAX])
{
    struct disk_capacity room;
    disk_capacity_init(&room, target->record);
    disk_capacity_weigh_pairs(&room);
    return choose_hosts(&room, target->backup, restore_pool_size(target, POOL_BUILTIN_ID), ret_host_ids);
}

static void place(struct restore_plan *plan, struct disk_capacity *room, uint64_t taken_bytes[POOLS_MAX],
                  struct restore_plan_vm *entry)
{
    const struct restore_target target = {room->record, entry->backup, entry->vm, NULL};
    struct error err = {0};
    uint64_t host_ids[DISK_COPIES_MAX], data_bytes = restore_plan_data(entry->backup);
    uint64_t size_bytes = restore_pool_size(&target, POOL_BUILTIN_ID);
    bool elsewhere = size_bytes == 0 && room->record->n_pools > 0;
    unsigned count = elsewhere ? 0 : choose_hosts(room, entry->backup, size_bytes, host_ids);
    if (count == 0 && !elsewhere) {
        disk_capacity_why(room, size_bytes, entry->why, sizeof(entry->why));
        return;
    }
    entry->fits = entry->backup->data_bytes == 0 || restore_pool_reserve(&target, data_bytes, taken_bytes, &err) == 0;
    if (!entry->fits) {
        memcpy(entry->why, err.text, sizeof(entry->why));
        return;
    }
    plan->data_bytes += data_bytes;
    plan->guessed |= entry->backup->data_bytes == 0;
    for (unsigned i = 0; i < count; i++) {
        long at = record_host_position(room->record, host_ids[i]);
        plan->host_bytes[at] += restore_pool_data(&target, POOL_BUILTIN_ID, data_bytes);
        room->used_bytes[pool_slot(room->record, room->pool_id)][at] += size_bytes;
    }
    if (count == DISK_COPIES_MAX) {
        disk_capacity_add_pair(room, host_ids[0], host_ids[1], entry->backup->spec->memory_bytes);
    }
}

int restore_plan_make(const struct cluster_state *state, uint64_t at_unix_ms, struct restore_plan *ret_plan)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct disk_capacity room;
    uint64_t taken_bytes[POOLS_MAX] = {0};
    *ret_plan = (struct restore_plan){.vms = calloc(record->n_vms + record->n_backups + 1, sizeof(*ret_plan->vms))};
    if (ret_plan->vms == NULL) {
        return -ENOMEM;
    }
    if (choose(ret_plan, state, at_unix_ms) != 0) {
        restore_plan_done(ret_plan);
        return -ENOMEM;
    }
    judge(ret_plan, record, at_unix_ms);
    qsort(ret_plan->vms, ret_plan->count, sizeof(*ret_plan->vms), compare);
    disk_capacity_init(&room, record);
    disk_capacity_weigh_pairs(&room);
    for (size_t i = 0; i < ret_plan->count; i++) {
        if (ret_plan->vms[i].what == RESTORE_PLAN_COMES) {
            place(ret_plan, &room, taken_bytes, &ret_plan->vms[i]);
        }
    }
    return 0;
}

void restore_plan_done(struct restore_plan *plan)
{
    free(plan->vms);
    *plan = (struct restore_plan){0};
}

/* ---- how long ---------------------------------------------------------------------- */

uint64_t restore_plan_data(const Drover__BackupRecord *backup)
{
    uint64_t size_bytes = 0;
    for (size_t i = 0; i < backup->n_disks; i++) {
        size_bytes += backup->disks[i]->size_bytes;
    }
    return backup->data_bytes != 0 && backup->data_bytes < size_bytes ? backup->data_bytes : size_bytes;
}

uint64_t restore_plan_ms(const Drover__ClusterState *record, uint64_t data_bytes, bool *ret_read)
{
    const Drover__BackupTarget *target = record->backup_target;
    *ret_read = target != NULL && (target->restored_ms < MEASURED_MS_MIN || target->restored_bytes == 0);
    uint64_t bytes = target == NULL ? 0 : *ret_read ? target->checked_bytes : target->restored_bytes;
    uint64_t took_ms = target == NULL ? 0 : *ret_read ? target->checked_ms : target->restored_ms;
    return bytes == 0 || took_ms < MEASURED_MS_MIN
               ? 0
               : (uint64_t)((double)data_bytes / (double)bytes * (double)took_ms) + 1;
}
