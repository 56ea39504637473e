/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/backup/backup.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/state/backup/offsite.h"
#include "consensus/state/import/import.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "consensus/state/storage/snapshot.h"

#define DAY_MS  (UINT64_C(24) * 3600 * 1000)
#define LATE_MS (UINT64_C(30) * 3600 * 1000) /* a night takes five hours */

struct backup_rules backup_rules(const Drover__ClusterState *record)
{
    return (struct backup_rules){.days = record->backup_days != 0 ? record->backup_days : 7,
                                 .weeks = record->backup_weeks != 0 ? record->backup_weeks : 4,
                                 .months = record->backup_months != 0 ? record->backup_months : 12};
}

const Drover__BackupRecord *backup_find(const Drover__ClusterState *record, uint64_t backup_id)
{
    for (size_t i = 0; i < record->n_backups; i++) {
        if (record->backups[i]->backup_id == backup_id) {
            return record->backups[i];
        }
    }
    return NULL;
}

bool backup_includes(const Drover__DiskSpec *disk)
{
    return !disk->cdrom && !disk->readonly && !disk->no_backup;
}

bool backup_reads_disks(const Drover__VmSpec *spec)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (backup_includes(spec->disks[i]) && spec->disks[i]->disk_id == 0) {
            return true;
        }
    }
    return false;
}

bool backup_is_direct(const Drover__BackupRecord *backup)
{
    return backup->no_snapshot || backup_reads_disks(backup->spec);
}

bool backup_is_image(const Drover__DiskSpec *disk)
{
    return disk->format[0] != '\0' && strcmp(disk->format, "raw") != 0;
}

const Drover__DiskSpec *backup_unread_disk(const Drover__VmSpec *spec, uint32_t level)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        /* A restore would write an encrypted image in plain text. */
        bool plain_image = level >= 3 && strcmp(disk->format, "auto") != 0 && disk->key_file[0] == '\0';
        bool readable = disk->path[0] == '/' && (!backup_is_image(disk) || plain_image);
        if (backup_includes(disk) && disk->disk_id == 0 && !readable) {
            return disk;
        }
    }
    return NULL;
}

bool backup_must_run(const Drover__ClusterState *record, const Drover__VmSpec *spec)
{
    bool own = spec->vars_disk_id != 0;
    for (size_t i = 0; i < spec->n_disks; i++) {
        own |= backup_includes(spec->disks[i]) && spec->disks[i]->disk_id != 0;
    }
    return own && (backup_reads_disks(spec) || pool_snapshot_is_impossible(record, spec));
}

bool backup_is_wanted(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__ImportRecord *import = import_find(record, vm->vm_id);
    bool written = false;
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        written |= backup_includes(vm->spec->disks[i]);
    }
    return written && !vm->spec->no_backup && (import == NULL || !import_guards(import)) &&
           (!backup_reads_disks(vm->spec) || (record->level >= 1 && backup_unread_disk(vm->spec, record->level) == NULL));
}

bool backup_is_since(uint64_t unix_ms, uint64_t since_ms, uint64_t now_unix_ms)
{
    return unix_ms >= since_ms && unix_ms < now_unix_ms + DAY_MS;
}

static bool is_new(uint64_t unix_ms, uint64_t now_unix_ms)
{
    return backup_is_since(unix_ms, now_unix_ms > LATE_MS ? now_unix_ms - LATE_MS : 0, now_unix_ms);
}

bool backup_is_late(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t now_unix_ms)
{
    const Drover__BackupTarget *target = record->backup_target;
    if (target == NULL || !backup_is_wanted(record, vm) || is_new(target->set_unix_ms, now_unix_ms)) {
        return false;
    }
    for (size_t i = record->n_backups; i > 0;
         i--) { /* the last one counts: a clock may have been a year ahead a year ago */
        const Drover__BackupRecord *backup = record->backups[i - 1];
        if (backup->vm_id == vm->vm_id && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            return !is_new(backup->unix_ms, now_unix_ms);
        }
    }
    return true;
}

/* A backup that is done, by its VM. */
struct done {
    uint64_t vm_id, backup_id;
    bool is_new;
};

static int compare_done(const void *left, const void *right)
{
    const struct done *one = left, *other = right;
    return one->vm_id != other->vm_id ? (one->vm_id > other->vm_id) - (one->vm_id < other->vm_id)
                                      : (one->backup_id > other->backup_id) - (one->backup_id < other->backup_id);
}

static int compare_vm(const void *left, const void *right)
{
    const struct done *one = left, *other = right;
    return (one->vm_id > other->vm_id) - (one->vm_id < other->vm_id);
}

/* The last one of each VM, if it is new; in the order of the VMs. How many. */
static size_t keep_last_new(struct done *list, size_t count)
{
    size_t kept = 0;
    if (count > 0) {
        qsort(list, count, sizeof(*list), compare_done);
    }
    for (size_t i = 0; i < count; i++) {
        if (list[i].is_new && (i + 1 == count || list[i + 1].vm_id != list[i].vm_id)) {
            list[kept++] = list[i];
        }
    }
    return kept;
}

uint64_t *backup_last_of_each(const Drover__ClusterState *record, size_t *ret_count)
{
    struct done *list = malloc((record->n_backups + 1) * sizeof(*list));
    uint64_t *ids = list != NULL ? malloc((record->n_backups + 1) * sizeof(*ids)) : NULL;
    size_t count = 0;
    for (size_t i = 0; ids != NULL && i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        if (backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && backup->removed_unix_ms == 0 && backup->vm_id != 0) {
            list[count++] = (struct done){backup->vm_id, backup->backup_id, true};
        }
    }
    *ret_count = keep_last_new(list, count);
    for (size_t i = 0; i < *ret_count; i++) {
        ids[i] = list[i].backup_id;
    }
    free(list);
    return ids;
}

size_t backup_count_late(const Drover__ClusterState *record, uint64_t now_unix_ms, const Drover__VmRecord **ret_first)
{
    const Drover__BackupTarget *target = record->backup_target;
    *ret_first = NULL;
    if (target == NULL || is_new(target->set_unix_ms, now_unix_ms)) {
        return 0;
    }
    struct done *list = malloc((record->n_backups + 1) * sizeof(*list));
    size_t count = 0, late = 0;
    for (size_t i = 0; list != NULL && i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        if (backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            list[count++] = (struct done){backup->vm_id, backup->backup_id, is_new(backup->unix_ms, now_unix_ms)};
        }
    }
    count = list != NULL ? keep_last_new(list, count) : 0;
    for (size_t i = 0; list != NULL && i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        const struct done wanted = {.vm_id = vm->vm_id};
        if (backup_is_wanted(record, vm) &&
            (count == 0 || bsearch(&wanted, list, count, sizeof(*list), compare_vm) == NULL)) {
            *ret_first = late == 0 ? vm : *ret_first;
            late++;
        }
    }
    free(list);
    return late;
}

bool backup_is_open(const Drover__BackupRecord *backup)
{
    return backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_WAITING ||
           backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING;
}

/* The host is up, with that run of its agent. */
static bool goes_on(const Drover__ClusterState *record, uint64_t host_id, const char *incarnation)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->host_id == host_id) {
            return host->state == DROVER__HOST_STATE__HOST_STATE_UP && strcmp(host->incarnation, incarnation) == 0;
        }
    }
    return false;
}

bool backup_awaits_snapshot(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], backup->backup_id);
        if (snapshot != NULL && snapshot_is_taking(snapshot)) {
            return true;
        }
    }
    return false;
}

bool backup_is_held(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    return backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING && goes_on(record, backup->host_id, backup->incarnation);
}

bool backup_is_tried(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    const Drover__BackupProof *proof = backup->proof;
    return proof != NULL && proof->ended_unix_ms == 0 && goes_on(record, proof->host_id, proof->incarnation);
}

const char *backup_key(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    return backup->key[0] != '\0' || record->backup_target == NULL ? backup->key : record->backup_target->key;
}

const char *backup_password(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    const Drover__BackupTarget *target = record->backup_target;
    return target != NULL && strcmp(target->folder, backup->folder) == 0 ? target->password : backup->password;
}

struct backup_login backup_login(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    const Drover__BackupTarget *target = record->backup_target;
    bool there = target != NULL && strcmp(target->folder, backup->folder) == 0;
    struct backup_login login = {.key = backup_key(record, backup),
                                 .password = backup_password(record, backup),
                                 .host_key = there ? target->host_key : backup->host_key};
    bool second = target != NULL && !there && strcmp(login.key, target->key) == 0;
    login.second = second ? target->folder : backup->folder;
    login.second_password = second ? target->password : login.password;
    login.second_host_key = second ? target->host_key : login.host_key;
    return login;
}

struct backup_login backup_login_to_read(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    struct backup_login login = backup_login(record, backup);
    for (size_t i = 0; strcmp(login.second, backup->folder) == 0 && i < record->n_backup_copies; i++) {
        const Drover__BackupCopyPlace *place = record->backup_copies[i];
        if (!offsite_is_disk(place) && strcmp(place->key, login.key) == 0 && offsite_has(offsite_store(place, backup_store_name(backup)), backup->uid)) {
            login.second = place->folder;
            login.second_password = place->password;
            login.second_host_key = place->host_key;
        }
    }
    return login;
}

const Drover__BackupDisk *backup_disk(const Drover__BackupRecord *backup, uint32_t place)
{
    for (size_t i = 0; i < backup->n_disks; i++) {
        if (backup->disks[i]->place == place) {
            return backup->disks[i];
        }
    }
    return NULL;
}

const char *backup_store_name(const Drover__BackupRecord *backup)
{
    return backup->store[0] != '\0' ? backup->store : backup->spec->name;
}

const Drover__BackupStore *backup_store(const Drover__ClusterState *record, const char *folder, const char *vm_name)
{
    for (size_t i = 0; i < record->n_backup_stores; i++) {
        const Drover__BackupStore *store = record->backup_stores[i];
        if (strcmp(store->folder, folder) == 0 && strcmp(store->vm_name, vm_name) == 0) {
            return store;
        }
    }
    return NULL;
}
