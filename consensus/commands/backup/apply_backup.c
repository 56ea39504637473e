/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   BackupBegin          BackupWord (RUNNING)        BackupWord (DONE, FAILED)
 *   takes a snapshot ->  a host that has it      ->  the snapshot stays, and that of the backup before goes:
 *                        saves it                    the next backup reads what was written since
 */

#include "consensus/commands/backup/apply_backup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/formats/share.h"
#include "base/limits.h"
#include "consensus/commands/auth/apply_secrets.h"
#include "consensus/commands/backup/apply_backup_lost.h"
#include "consensus/commands/backup/apply_backup_policy.h"
#include "consensus/commands/backup/apply_backup_search.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_backup.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/vm/apply_vm_clock.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/text.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/backup_events.h"
#include "consensus/state/backup/backup_excluded.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/snapshot.h"

#define BROKEN(...)    (error_set(err, DROVER_EMALFORMED, __VA_ARGS__), false)
#define KEY_SIZE       129u
#define PASSWORD_MAX   127u
#define SSH_KEY_BEGINS "-----BEGIN "
#define SSH_KEY_MAX    8192u
#define HOST_KEY_MAX   1000u
#define PERMILLE_MAX   1000u
#define PACE_MS        3600000u /* measured for longer, it counts by half */

/* ---- in a step --------------------------------------------------------------------- */

/* ---- where they go ----------------------------------------------------------------- */

bool apply_backup_place_valid(const char *text)
{
    struct share share;
    return text_path_valid(text) ||
           (share_read(text, &share) && (share.s3 || strcmp(share.path, "/") == 0 || text_path_valid(share.path)));
}

/* One line, or of an SFTP server's user an SSH key. */
static bool is_password(const char *text, bool sftp)
{
    size_t length = strlen(text);
    bool key = sftp && strncmp(text, SSH_KEY_BEGINS, strlen(SSH_KEY_BEGINS)) == 0;
    for (size_t i = 0; i < length; i++) {
        if ((unsigned char)text[i] < ' ' && !(key && text[i] == '\n')) {
            return false;
        }
    }
    return length <= (key ? SSH_KEY_MAX : PASSWORD_MAX);
}

int apply_backup_check_login(struct apply_step *step, const char *folder, const char *password, const char *host_key,
                             bool known)
{
    struct share share = {0};
    bool named = share_read(folder, &share) && share.user[0] != '\0';
    if (!apply_secrets_has_taken(step, password) && !is_password(password, share.sftp)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "backup_password_invalid", "password",
                                 "the password of a share must be one line of at most %u bytes", PASSWORD_MAX);
    }
    if (share.s3 && step->record->level < 2) {
        return step_refuse(step, DROVER_EBADINPUT, "level_too_low",
                           "'%.200s' cannot be a backup target until all hosts are updated",
                           folder);
    }
    if (named && password[0] == '\0' && !known) {
        return step_refuse(step, DROVER_EBADINPUT, "backup_password_missing",
                           "%.200s requires the %s '%s' (drover backup target TARGET --password FILE)",
                           folder, share.s3 ? "secret of key" : "password of", share.user);
    }
    if (share.sftp ? host_key[0] == '\0' && !known : host_key[0] != '\0') {
        return step_refuse(step, DROVER_EBADINPUT, "backup_host_key_mismatch",
                           "a host key is required for an SFTP target, and not allowed for any other");
    }
    if (!text_line_valid(host_key) || strlen(host_key) > HOST_KEY_MAX) {
        return step_refuse_field(step, DROVER_EBADINPUT, "backup_host_key_invalid", "host_key", "invalid SSH host key");
    }
    return named || password[0] == '\0'
               ? 0
               : step_refuse(step, DROVER_EBADINPUT, "backup_user_missing",
                             "a password requires a user name: smb://USER@nas/backup");
}

/* Where the place names a user: that one's password, if need be as it was. */
static int check_password(struct apply_step *step, const Drover__BackupSet *order)
{
    const Drover__BackupTarget *before = step->record->backup_target;
    const Drover__BackupCopyPlace *copy = offsite_find(step->record, order->folder);
    bool known = (!order->search && before != NULL && strcmp(before->folder, order->folder) == 0 &&
                  before->password[0] != '\0') ||
                 (copy != NULL && copy->password[0] != '\0');
    return apply_backup_check_login(step, order->folder, order->password, order->host_key, known);
}

int apply_backup_set(struct apply_step *step, const Drover__BackupSet *order)
{
    const Drover__BackupTarget *before = step->record->backup_target;
    if (!apply_backup_place_valid(order->folder)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "backup_target_invalid", "to",
            "invalid backup target '%.200s': specify a share (nfs://nas/backup, smb://USER@nas/backup) "
            "or a directory that all hosts can access, such as /srv/backup",
            order->folder);
    }
    if (order->key[0] == '\0' ? before == NULL
                              : !text_word_valid(order->key, KEY_SIZE) && !apply_secrets_has_taken(step, order->key)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "backup_key_invalid", "key",
                                 "a backup key must have 1 to %u letters, digits, '.', '_' and '-'", KEY_SIZE - 1);
    }
    int rv = check_password(step, order);
    if (rv != 0 || order->search) {
        return rv != 0 ? rv : apply_backup_search(step, order);
    }
    Drover__BackupTarget *target = step_backup_target(step);
    if (target == NULL) {
        return -ENOMEM;
    }
    const Drover__BackupCopyPlace *copy = offsite_find(step->record, order->folder);
    bool same = before != NULL && strcmp(before->folder, order->folder) == 0;
    if (!same) {
        target->restored_bytes = target->restored_ms = target->restored_unix_ms =
            0; /* another place has another speed */
        target->checked_bytes = target->checked_ms = 0;
        target->set_unix_ms = step->command->at_unix_ms;
        target->state_index = target->state_unix_ms = 0;
        target->state_shared = false;
        step_set_string(step, &target->state_problem, "");
    } else if (step->record->level >= 2 && order->key[0] == '\0') { /* who names it again says that it is the right one, though it is empty */
        target->state_index = 0;
        target->state_shared = false;
        step_set_string(step, &target->state_problem, "");
    }
    target->changed_index = step->index;
    step->backups.search_ends = true; /* of one that failed */
    step_set_string(step, &target->folder, order->folder);
    step_set_string(step, &target->key, order->key[0] != '\0' ? order->key : target->key);
    if (!same || order->password[0] != '\0') {
        bool as_copied = copy != NULL && order->password[0] == '\0';
        step_set_string(step, &target->password, as_copied ? copy->password : order->password);
        step_set_string(step, &target->host_key,
                        copy != NULL && order->host_key[0] == '\0' ? copy->host_key : order->host_key);
    }
    if (copy != NULL) { /* the first place is gone: nothing is copied onto itself */
        step->backups.copy_gone = target->folder; /* which stays in the state */
    }
    step_event(step, EVENT_BACKUP_TARGET_SET, STEP_CLUSTER, .location = target->folder);
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- begun ------------------------------------------------------------------------- */

static bool excludes_all(const Drover__VmSpec *spec)
{
    bool excluded = false, included = false;
    for (size_t i = 0; i < spec->n_disks; i++) {
        excluded |= spec->disks[i]->no_backup;
        included |= backup_includes(spec->disks[i]);
    }
    return excluded && !included;
}

/* What would be missing in it. */
static int check_disks(struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__DiskSpec *disk = backup_unread_disk(vm->spec, step->record->level);
    if (excludes_all(vm->spec)) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "backup_all_disks_excluded",
            "all writable disks of VM '%s{vm}' are excluded from backups: include one ('drover vm set %s "
            "--disk DISK,backup')",
            vm->spec->name, vm->spec->name);
    }
    if (backup_reads_disks(vm->spec) && step->record->level == 0) {
        return step_refuse(step, DROVER_EWRONGSTATE, "level_too_low",
                           "backing up disks that are specified by path requires the new release on all hosts");
    }
    if (disk != NULL && strcmp(disk->format, "auto") == 0) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "disk_format_unknown",
            "the format of disk %.200s is unknown until VM '%s{vm}' has started once: start it, or specify format=",
            disk->path, vm->spec->name);
    }
    if (disk != NULL && step->record->level >= 3) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_backed_up",
                           "cannot back up disk %.120s, which is %s: exclude it ('drover vm set %s{vm} --disk "
                           "PATH,no-backup'), or import it ('drover disk import')",
                           disk->path, disk->path[0] == '/' ? "encrypted" : "an NBD export", vm->spec->name);
    }
    if (disk != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_backed_up",
                           "cannot back up disk %.200s of VM '%s{vm}': only raw disks and cluster disks are supported; "
                           "import it ('drover disk import')",
                           disk->path, vm->spec->name);
    }
    if (vm->owner_host_id == 0 && !backup_reads_disks(vm->spec) && backup_must_run(step->record, vm->spec)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "backup_needs_running_vm",
                           "cannot back up VM '%s{vm}' while it is stopped, because its pool takes no snapshots: start it first",
                           vm->spec->name);
    }
    return vm->owner_host_id != 0 || !backup_must_run(step->record, vm->spec)
               ? 0
               : step_refuse(
                     step, DROVER_EWRONGSTATE, "backup_needs_running_vm",
                     "cannot back up VM '%s{vm}' while it is stopped, because it has both cluster disks and other "
                     "disks: start it first",
                     vm->spec->name);
}

static int check_begin(struct apply_step *step, const Drover__BackupBegin *order)
{
    const Drover__ClusterState *record = step->record;
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    if (vm == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "vm_not_found",
                           "no VM has the ID %" PRIu64 ": see 'drover vm list'",
                           order->vm_id);
    }
    if (record->backup_target == NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "backup_target_not_set",
                           "no backup target is configured: set one with 'drover backup target TARGET'");
    }
    for (size_t i = 0; i < record->n_backups; i++) {
        if (record->backups[i]->vm_id == order->vm_id && backup_is_open(record->backups[i])) {
            return step_refuse(step, DROVER_EINUSE, "backup_in_progress",
                               "a backup of VM '%s{vm}' is already running: see 'drover backup status'",
                               vm->spec->name);
        }
    }
    return record->n_backups < LIMIT_BACKUPS
               ? check_disks(step, vm)
               : step_refuse(step, DROVER_ELIMIT, "backup_limit",
                             "the cluster has reached its limit of %d backups", LIMIT_BACKUPS);
}

static int add_disk(Drover__BackupRecord *backup, uint32_t place, uint32_t vm_disk, uint64_t size_bytes)
{
    Drover__BackupDisk *entry = malloc(sizeof(*entry));
    if (entry == NULL) {
        return -ENOMEM;
    }
    drover__backup_disk__init(entry);
    entry->place = place;
    entry->vm_disk = vm_disk;
    entry->size_bytes = size_bytes;
    backup->disks[backup->n_disks++] = entry;
    return 0;
}

/* Those that it writes to; their sizes come with the end. */
static int add_own_disks(Drover__BackupRecord *backup)
{
    const Drover__VmSpec *spec = backup->spec;
    int rv = 0;
    backup->disks = calloc(spec->n_disks + 1, sizeof(Drover__BackupDisk *));
    for (uint32_t i = 0; backup->disks != NULL && rv == 0 && i < spec->n_disks; i++) {
        rv = backup_includes(spec->disks[i]) ? add_disk(backup, i + 1, i + 1, 0) : 0;
    }
    rv = backup->disks != NULL && rv == 0 && spec->vars[0] != '\0' ? add_disk(backup, (uint32_t)spec->n_disks + 1, 0, 0)
                                                                   : rv;
    return backup->disks != NULL ? rv : -ENOMEM;
}

/* Which disks the snapshot has that this step takes. */
static int add_disks(struct apply_step *step, Drover__BackupRecord *backup)
{
    const Drover__VmSpec *spec = backup->spec;
    backup->disks = calloc(spec->n_disks + 1, sizeof(Drover__BackupDisk *));
    for (size_t i = 0; backup->disks != NULL && i <= spec->n_disks; i++) {
        uint64_t disk_id = i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? step_disk(step, disk_id) : NULL;
        const Drover__DiskSnapshot *snapshot = disk != NULL ? snapshot_find(disk, step->index) : NULL;
        if (snapshot != NULL && (i == spec->n_disks || !spec->disks[i]->no_backup) &&
            add_disk(backup, snapshot->place, i < spec->n_disks ? (uint32_t)i + 1 : 0, snapshot->size_bytes) != 0) {
            return -ENOMEM;
        }
    }
    return backup->disks != NULL ? 0 : -ENOMEM;
}

static int add_excluded(const struct apply_step *step, const Drover__VmRecord *vm, Drover__BackupRecord *backup)
{
    for (uint32_t i = 0; i < vm->spec->n_disks; i++) {
        Drover__BackupDisk entry = DROVER__BACKUP_DISK__INIT;
        if (!vm->spec->disks[i]->no_backup) {
            continue;
        }
        entry.vm_disk = i + 1;
        entry.size_bytes = backup_excluded_measure(step->record, vm, vm->spec->disks[i]);
        entry.size_bytes = (entry.size_bytes + DISK_SIZE_STEP - 1) / DISK_SIZE_STEP * DISK_SIZE_STEP;
        if (backup->excluded == NULL) {
            backup->excluded = calloc(vm->spec->n_disks, sizeof(Drover__BackupDisk *));
        }
        if (backup->excluded == NULL || (backup->excluded[backup->n_excluded] = record_copy(&entry)) == NULL) {
            return -ENOMEM;
        }
        backup->n_excluded++;
    }
    return 0;
}

/* A restore returns each disk to its pool. */
static int add_pools(struct apply_step *step, Drover__BackupRecord *backup)
{
    for (size_t i = 0; step->record->n_pools > 0 && i < backup->n_disks + backup->n_excluded; i++) {
        Drover__BackupDisk *entry = i < backup->n_disks ? backup->disks[i] : backup->excluded[i - backup->n_disks];
        CHECK(entry != NULL);
        uint64_t disk_id = entry->vm_disk != 0 ? backup->spec->disks[entry->vm_disk - 1]->disk_id : 0;
        const Drover__DiskRecord *disk = disk_id != 0 ? step_disk(step, disk_id) : NULL;
        if (disk != NULL) {
            step_set_string(step, &entry->pool, pool_of_disk(step->record, disk)->name);
        }
    }
    return step->no_memory ? -ENOMEM : 0;
}

/* Of those that failed the last one is enough, and none of a VM that is gone. */
static void drop_failed(struct apply_step *step, uint64_t vm_id)
{
    struct step_backups *backups = &step->backups;
    for (size_t i = 0; i < step->record->n_backups && backups->gone_count < STEP_BACKUPS_GONE_MAX; i++) {
        const Drover__BackupRecord *backup = step->record->backups[i];
        bool over = backup->vm_id == vm_id || (step->record->level >= 2 && step_vm(step, backup->vm_id) == NULL);
        if (over && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_FAILED) {
            backups->gone_ids[backups->gone_count++] = backup->backup_id;
        }
    }
}

/* A VM stays with its repository, whatever it is called by now. So whoever has got its old name needs another one. */
static void choose_store(struct apply_step *step, Drover__BackupRecord *backup)
{
    const char *name = backup->spec->name;
    char own[LIMIT_NAME_SIZE] = "";
    for (size_t i = step->record->n_backups; i > 0; i--) {
        const Drover__BackupRecord *other = step->record->backups[i - 1];
        if (other->vm_id == backup->vm_id && strcmp(other->folder, backup->folder) == 0) {
            step_set_string(step, &backup->store, other->store);
            return;
        }
        if (other->vm_id != backup->vm_id && strcmp(other->store, name) == 0) {
            (void)snprintf(own, sizeof(own), "%.40s-vm%" PRIu64, name, backup->vm_id);
        }
    }
    step_set_string(step, &backup->store, own);
}

int apply_backup_begin(struct apply_step *step, const Drover__BackupBegin *order)
{
    char name[LIMIT_NAME_SIZE];
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    int rv = check_begin(step, order);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(name, sizeof(name), "backup-%" PRIu64, step->index);
    take.vm_id = order->vm_id;
    take.name = name;
    take.uid = order->uid;
    bool no_snapshot = pool_snapshot_is_impossible(step->record, step_vm(step, order->vm_id)->spec);
    bool own = no_snapshot || backup_reads_disks(step_vm(step, order->vm_id)->spec);
    rv = own ? 0 : apply_snapshot_take(step, &take);
    Drover__BackupRecord *backup = rv == 0 ? malloc(sizeof(*backup)) : NULL;
    if (backup == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    drover__backup_record__init(backup);
    step->backups.changed = backup;
    backup->backup_id = step->index;
    backup->vm_id = order->vm_id;
    backup->no_snapshot = no_snapshot;
    backup->spec = record_copy(step_vm(step, order->vm_id)->spec);
    apply_vm_clock_set(step, &backup->clock, step_vm(step, order->vm_id)->clock);
    backup->state = DROVER__BACKUP_STATE__BACKUP_STATE_WAITING;
    backup->unix_ms = step->command->at_unix_ms;
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    backup->stopped = step->record->level >= 2 && vm->next_start == NULL &&
                      vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING &&
                      vm->wanted != DROVER__VM_WANTED__VM_WANTED_PAUSED;
    step_task_begin(step, &backup->run);
    step_set_string(step, &backup->uid, order->uid);
    step_set_string(step, &backup->folder, step->record->backup_target->folder);
    step_set_string(step, &backup->key, step->record->backup_target->key);
    step_set_string(step, &backup->password, step->record->backup_target->password);
    step_set_string(step, &backup->host_key, step->record->backup_target->host_key);
    if (backup->spec != NULL) {
        choose_store(step, backup);
    }
    drop_failed(step, order->vm_id);
    step->result->result_id = step->index;
    rv = backup->spec == NULL || step->no_memory ? -ENOMEM : own ? add_own_disks(backup) : add_disks(step, backup);
    rv = rv != 0 ? rv : add_excluded(step, vm, backup);
    rv = rv != 0 ? rv : add_pools(step, backup);
    return rv != 0 ? rv : apply_backup_policy_record(step, vm, backup);
}

/* ---- its host's words -------------------------------------------------------------- */

/* Where there still is one. 0, or -ENOMEM */
static int drop_snapshot(struct apply_step *step, uint64_t snapshot_id)
{
    Drover__SnapshotDelete order = DROVER__SNAPSHOT_DELETE__INIT;
    order.snapshot_id = snapshot_id;
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(step->record->disks[i], snapshot_id);
        if (snapshot != NULL && !snapshot_is_removed(snapshot)) {
            return apply_snapshot_delete(step, &order);
        }
    }
    return 0;
}

/* Older ones of the same VM that its host has removed. */
static void drop_gone(struct apply_step *step, const Drover__BackupRecord *backup, const Drover__BackupWord *order)
{
    struct step_backups *backups = &step->backups;
    for (size_t i = 0; i < order->n_gone_ids && backups->gone_count < STEP_BACKUPS_GONE_MAX; i++) {
        const Drover__BackupRecord *gone = backup_find(step->record, order->gone_ids[i]);
        if (gone != NULL && gone->vm_id == backup->vm_id && gone->backup_id != backup->backup_id &&
            !backup_is_open(gone)) {
            backups->gone_ids[backups->gone_count++] = gone->backup_id;
        }
    }
}

static int end_done(struct apply_step *step, Drover__BackupRecord *backup, const Drover__BackupWord *order)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step->record->n_backups; i++) {
        const Drover__BackupRecord *older = step->record->backups[i];
        rv = older->vm_id == backup->vm_id && older->backup_id < backup->backup_id
                 ? drop_snapshot(step, older->backup_id)
                 : 0;
    }
    Drover__BackupTarget *target = step_backup_target(step);
    if (target == NULL) {
        return -ENOMEM;
    }
    target->changed_index = step->index;
    apply_backup_policy_count_day(step, target, backup);
    drop_gone(step, backup, order);
    if (step->record->level < 2 ||
        backup_events_failure(step->record, backup->vm_id) != NULL) { /* else the list of backups has it */
        step_event(step, EVENT_BACKUP_DONE, STEP_SUBJECT(.host_id = backup->host_id, .vm_id = backup->vm_id),
                   .vm = backup->spec->name, .location = backup->folder);
    }
    apply_backup_lost_report(step, backup);
    return rv;
}

/* The record goes with the VM's next backup, so the event has what the task list needs. */
static void tell_end(struct apply_step *step, enum event_message message, const Drover__BackupRecord *backup,
                     const struct reason *reason)
{
    const Drover__TaskRun *run = backup->run;
    step_event(step, message, STEP_SUBJECT(.host_id = backup->host_id, .vm_id = backup->vm_id),
               .vm = backup->spec->name, .why = reason, .index = run != NULL ? run->index : 0,
               .unix_ms = run != NULL ? run->begun_unix_ms : 0, .user = run != NULL ? run->by : NULL);
}

/* It is tried again each hour: a NAS that is away for a week must not push out all other events. */
static void tell_failure(struct apply_step *step, const Drover__BackupRecord *backup)
{
    const Drover__Event *last = step->record->level >= 2 ? backup_events_failure(step->record, backup->vm_id) : NULL;
    if (last == NULL || !event_has_reason(last, backup->problem)) {
        tell_end(step, EVENT_BACKUP_FAILED, backup, REASON_OF(backup, problem));
    }
}

/* `cleaned`: its host has removed what it had written. */
static int end_cancelled(struct apply_step *step, Drover__BackupRecord *backup, bool cleaned)
{
    bool remains = !cleaned && backup_find(step->record, backup->backup_id)->host_id != 0; /* else no host began it */
    backup->state = DROVER__BACKUP_STATE__BACKUP_STATE_FAILED;
    backup->ended_unix_ms = step->command->at_unix_ms;
    STEP_SET_REASON(step, backup, problem, remains ? REASON(BACKUP_CANCELLED_WITH_DATA) : REASON(BACKUP_CANCELLED));
    tell_end(step, EVENT_BACKUP_CANCELLED, backup, remains ? REASON(BACKUP_DATA_REMAINS) : NULL);
    return drop_snapshot(step, backup->backup_id);
}

static int end_failed(struct apply_step *step, Drover__BackupRecord *backup, const Drover__BackupWord *order)
{
    if (step->record->level >= 2) { /* for lack of room it failed all the same */
        drop_gone(step, backup, order);
    }
    if (backup->cancel_wanted) {
        return end_cancelled(step, backup, order->problem[0] == '\0');
    }
    STEP_SET_REASON(step, backup, problem, REASON_REPORTED(order->problem));
    tell_failure(step, backup);
    return drop_snapshot(step, backup->backup_id);
}

static uint64_t moment_of(const struct apply_step *step, const Drover__BackupRecord *backup)
{
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(step->record->disks[i], backup->backup_id);
        if (snapshot != NULL && snapshot->taken_unix_ms != 0) {
            return snapshot->taken_unix_ms;
        }
    }
    return backup->unix_ms;
}

static int check_word(struct apply_step *step, const Drover__BackupWord *order, const Drover__BackupRecord *before)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (before == NULL || !backup_is_open(before)) {
        return step_refuse(step, DROVER_ENOTFOUND, "backup_not_running",
                           "backup %" PRIu64 " is not running", order->backup_id);
    }
    const Drover__VmRecord *vm = step_vm(step, before->vm_id);
    bool reads = backup_is_direct(before);
    /* Only the host that runs the VM can read its own disks: when the VM has moved, the backup follows. */
    bool follows = reads && vm != NULL && vm->owner_host_id == order->host_id &&
                   order->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING;
    bool held = backup_is_held(step->record, before) && !follows;
    bool own = held && before->host_id == order->host_id;
    if (order->still_epoch != 0 && vm != NULL && vm->epoch_high + 1 != order->still_epoch) {
        return step_refuse(step, DROVER_ECONFLICT, "backup_vm_started",
                           "VM '%s{vm}' was started during the backup, which starts over", vm->spec->name);
    }
    if (order->state != DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING &&
        order->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE &&
        order->state != DROVER__BACKUP_STATE__BACKUP_STATE_FAILED) {
        return step_refuse(step, DROVER_EBADINPUT, "backup_state_invalid",
                           "the state of a backup must be saved, done or failed");
    }
    /* Where no host has it any more, any may say that it failed. */
    return (held && !own) || (order->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && !own)
               ? step_refuse(step, DROVER_ECONFLICT, "backup_other_host", "another host is running this backup")
               : 0;
}

/* A VM that was never started has no variables of its firmware yet. */
static void take_sizes(Drover__BackupRecord *backup, const Drover__BackupWord *order)
{
    size_t kept = 0;
    for (size_t i = 0; i < backup->n_disks; i++) {
        Drover__BackupDisk *disk = backup->disks[i];
        for (size_t k = 0; k < order->n_disks; k++) {
            disk->size_bytes = order->disks[k]->place == disk->place ? order->disks[k]->size_bytes : disk->size_bytes;
        }
        if (disk->size_bytes != 0 || disk->vm_disk != 0) {
            backup->disks[kept++] = disk;
        } else {
            record_free(disk);
        }
    }
    backup->n_disks = kept;
}

/* The remaining time of its task follows from these. Only a backup of level 3 has a run. */
static void take_progress(const struct apply_step *step, Drover__BackupRecord *backup,
                          const Drover__BackupRecord *before)
{
    bool running = backup->run != NULL && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING;
    bool anew = !backup_is_held(step->record, before) || before->host_id != backup->host_id ||
                backup->permille < before->permille;
    backup->progress_unix_ms = running ? step->command->at_unix_ms : 0;
    backup->started_unix_ms = running && !anew ? before->started_unix_ms : backup->progress_unix_ms;
}

int apply_backup_word(struct apply_step *step, const Drover__BackupWord *order)
{
    const Drover__BackupRecord *before = backup_find(step->record, order->backup_id);
    int rv = check_word(step, order, before);
    if (rv != 0) {
        return rv;
    }
    Drover__BackupRecord *backup = record_copy(before);
    if (backup == NULL) {
        return -ENOMEM;
    }
    step->backups.changed = backup;
    step->result->result_id = backup->backup_id;
    backup->state = order->state;
    backup->host_id = order->host_id;
    backup->permille = order->permille <= PERMILLE_MAX ? order->permille : PERMILLE_MAX;
    step_set_string(step, &backup->incarnation, order->incarnation);
    take_progress(step, backup, before);
    apply_backup_lost_collect(step, backup);
    if (order->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING) {
        backup->unix_ms = moment_of(step, backup);
        return step->no_memory ? -ENOMEM : 0;
    }
    backup->ended_unix_ms = step->command->at_unix_ms;
    backup->read_bytes = order->read_bytes;
    backup->added_bytes = order->added_bytes;
    backup->data_bytes = order->data_bytes;
    backup->unix_ms = order->unix_ms != 0 ? order->unix_ms : backup->unix_ms;
    if (order->n_disks > 0) {
        take_sizes(backup, order);
    }
    rv = order->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE ? end_done(step, backup, order)
                                                                 : end_failed(step, backup, order);
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}

int apply_backup_cancel(struct apply_step *step, const Drover__BackupCancel *order)
{
    const Drover__BackupRecord *before = backup_find(step->record, order->backup_id);
    if (before == NULL || !backup_is_open(before)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "backup_not_running", "backup %" PRIu64 " is not running",
                           order->backup_id);
    }
    Drover__BackupRecord *backup = record_copy(before);
    if (backup == NULL) {
        return -ENOMEM;
    }
    step->backups.changed = backup;
    step->result->result_id = backup->backup_id;
    backup->cancel_wanted = true;
    if (!before->cancel_wanted) {
        step_event(step, EVENT_BACKUP_CANCEL_WANTED, STEP_SUBJECT(.host_id = backup->host_id, .vm_id = backup->vm_id),
                   .vm = backup->spec->name);
    }
    bool in_use = backup_is_held(step->record, before) || backup_awaits_snapshot(step->record, before);
    int rv = in_use ? 0 : end_cancelled(step, backup, false);
    return rv == 0 && step->no_memory ? -ENOMEM : rv;
}

int apply_backups_gone(struct apply_step *step, const Drover__BackupsGone *order)
{
    struct step_backups *backups = &step->backups;
    for (size_t i = 0; i < order->n_backup_ids && backups->gone_count < STEP_BACKUPS_GONE_MAX; i++) {
        const Drover__BackupRecord *gone = backup_find(step->record, order->backup_ids[i]);
        if (gone != NULL && !backup_is_open(gone)) {
            backups->gone_ids[backups->gone_count++] = gone->backup_id;
        }
    }
    return 0;
}

/* ---- removed by somebody ------------------------------------------------------------- */

/* Whoever has taken over an administrator's place begins with the backups: the VM's last good one stays. */
static bool is_last_good(const struct apply_step *step, const Drover__BackupRecord *backup)
{
    bool other = step_vm(step, backup->vm_id) == NULL && bin_find_vm(step->record, backup->vm_id) == NULL;
    for (size_t i = 0; !other && i < step->record->n_backups; i++) {
        const Drover__BackupRecord *good = step->record->backups[i];
        other = good->vm_id == backup->vm_id && good != backup &&
                good->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && good->removed_unix_ms == 0;
    }
    return !other;
}

int apply_backup_remove(struct apply_step *step, const Drover__BackupRemove *order)
{
    const Drover__BackupRecord *before = backup_find(step->record, order->backup_id);
    if (before == NULL || before->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
        return step_refuse(step, DROVER_ENOTFOUND, "backup_not_found",
                           "the backup does not exist: see 'drover backup status'");
    }
    if (!order->back && is_last_good(step, before)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "backup_last_good",
                           "cannot delete the last good backup of VM '%s{vm}': run another backup first",
                           before->spec->name);
    }
    Drover__BackupRecord *backup = record_copy(before);
    step->backups.changed = backup;
    if (backup == NULL) {
        return -ENOMEM;
    }
    backup->removed_unix_ms = order->back ? 0 : order->now ? 1 : step->command->at_unix_ms;
    step->result->result_id = backup->backup_id;
    step_event(step,
               order->back  ? EVENT_BACKUP_UNDELETED
               : order->now ? EVENT_BACKUP_PURGED
                            : EVENT_BACKUP_DELETED,
               STEP_SUBJECT(.vm_id = backup->vm_id), .vm = backup->spec->name);
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- used -------------------------------------------------------------------------- */

int apply_backup_check_disk(struct apply_step *step, const Drover__DiskCreate *order, const char *name)
{
    if (order->backup == NULL) {
        return 0;
    }
    const Drover__BackupRecord *backup = backup_find(step->record, order->backup->backup_id);
    const Drover__BackupDisk *disk = backup != NULL ? backup_disk(backup, order->backup->place) : NULL;
    if (disk == NULL || backup->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
        return step_refuse(step, DROVER_ENOTFOUND, "backup_not_found",
                           "the backup from which to restore disk '%s{disk}' does not exist", name);
    }
    return order->size_bytes == disk->size_bytes && order->image[0] == '\0' && order->from_disk_id == 0
               ? 0
               : step_refuse(step, DROVER_EBADINPUT, "restore_disk_mismatch",
                             "disk '%s{disk}' must have the size that it has in the backup, and no other source", name);
}

void apply_backup_adopt(struct apply_step *step, const Drover__VmCreate *order, uint64_t vm_id)
{
    for (size_t i = 0; i < order->n_new_disks; i++) {
        const Drover__DiskBackup *from = order->new_disks[i]->backup;
        const Drover__BackupRecord *backup = from != NULL ? backup_find(step->record, from->backup_id) : NULL;
        /* What another cluster has saved stays as it is: that one may still use it. */
        if (backup != NULL && backup->vm_id != 0 && strcmp(backup->spec->name, order->spec->name) == 0 &&
            step_vm(step, backup->vm_id) == NULL) {
            step->backups.lost_vm_id = backup->vm_id;
            step->backups.heir_vm_id = vm_id;
            *step->packed_most = 0; /* its number may be longer */
        }
    }
}

/* Older ones count less and less. */
static void add_pace(uint64_t *bytes, uint64_t *ms, uint64_t more_bytes, uint64_t more_ms)
{
    if (*ms > PACE_MS) {
        *bytes /= 2;
        *ms /= 2;
    }
    *bytes += more_bytes;
    *ms += more_ms;
}

int apply_backup_pace(struct apply_step *step, const char *folder, uint64_t begun_unix_ms, uint64_t data_bytes)
{
    const Drover__BackupTarget *before = step->record->backup_target;
    uint64_t now_unix_ms = step->command->at_unix_ms;
    if (step->record->level < 2 || before == NULL || strcmp(before->folder, folder) != 0 || data_bytes == 0 ||
        begun_unix_ms >= now_unix_ms) {
        return 0;
    }
    Drover__BackupTarget *target = step_backup_target(step);
    if (target == NULL) {
        return -ENOMEM;
    }
    /* Several at once share the way: the time in which any of them was under way counts once. */
    uint64_t since_ms = target->restored_unix_ms > begun_unix_ms ? target->restored_unix_ms : begun_unix_ms;
    add_pace(&target->restored_bytes, &target->restored_ms, data_bytes,
             since_ms < now_unix_ms ? now_unix_ms - since_ms : 0);
    target->restored_unix_ms = now_unix_ms;
    return 0;
}

int apply_backup_pace_read(struct apply_step *step, const char *folder, uint64_t bytes, uint64_t took_ms)
{
    const Drover__BackupTarget *before = step->record->backup_target;
    if (before == NULL || strcmp(before->folder, folder) != 0 || bytes == 0 || took_ms == 0) {
        return 0;
    }
    Drover__BackupTarget *target = step_backup_target(step);
    if (target == NULL) {
        return -ENOMEM;
    }
    add_pace(&target->checked_bytes, &target->checked_ms, bytes, took_ms);
    return 0;
}

/* ---- between two commands ---------------------------------------------------------- */

int apply_backup_state_kept(struct apply_step *step, const Drover__BackupStateKept *order)
{
    const Drover__BackupTarget *before = step->record->backup_target;
    if (before == NULL || strcmp(before->folder, order->folder) != 0 || order->index < before->state_index) {
        return step_refuse(step, DROVER_ENOTFOUND, "state_backup_stale",
                           "the backup target has changed, or holds a newer cluster state");
    }
    Drover__BackupTarget *target = step_backup_target(step);
    if (target == NULL) {
        return -ENOMEM;
    }
    if (order->problem[0] == '\0' || order->shared) {
        target->state_index = order->index;
        target->state_unix_ms = step->command->at_unix_ms;
    }
    if (order->problem[0] != '\0' && strcmp(before->state_problem, order->problem) != 0) {
        step_event(step, order->shared ? EVENT_BACKUP_TARGET_SHARED : EVENT_STATE_BACKUP_FAILED, STEP_CLUSTER,
                   .reason = order->problem);
    }
    target->state_shared = order->shared && step->record->level >= 3;
    step_set_text(step, &target->state_problem, order->problem);
    return step->no_memory ? -ENOMEM : 0;
}

bool apply_backups_valid(const Drover__ClusterState *record, struct error *err)
{
    if (record->n_backups > LIMIT_BACKUPS) {
        return BROKEN("too many backups");
    }
    if (record->backup_target != NULL &&
        (record->backup_target->key[0] == '\0' || !apply_backup_place_valid(record->backup_target->folder))) {
        return BROKEN("the backup target lacks a location or a key");
    }
    bool placed = record->backup_target != NULL || record->backup_search != NULL;
    if (record->backup_search != NULL &&
        (record->backup_search->key[0] == '\0' || !apply_backup_place_valid(record->backup_search->folder))) {
        return BROKEN("the backup search lacks a location or a key");
    }
    for (size_t i = 0; i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        if (backup->backup_id == 0 || backup->backup_id > record->applied_index ||
            (i > 0 && record->backups[i - 1]->backup_id >= backup->backup_id)) {
            return BROKEN("the backup IDs are not in order");
        }
        if (backup->spec == NULL || backup->n_disks == 0 || backup->uid[0] == '\0' || !placed) {
            return BROKEN("backup %" PRIu64 " lacks a VM, a disk or a target", backup->backup_id);
        }
    }
    return apply_backup_policy_valid(record, err);
}
