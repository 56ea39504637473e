/* SPDX-License-Identifier: Apache-2.0 */
/* Restore tests: a host is assigned to boot a backup, and reports the result. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/backup/apply_backup.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/record.h"

/* The copy that this step changes; NULL: no memory. */
static Drover__BackupRecord *edit(struct apply_step *step, const Drover__BackupRecord *backup)
{
    step->backups.changed = record_copy(backup);
    step->no_memory |= step->backups.changed == NULL;
    return step->backups.changed;
}

/* A part of that repository was read: the next one is another. */
static int take_read(struct apply_step *step, const char *folder, const char *vm_name, const char *problem)
{
    const Drover__BackupStore *before = backup_store(step->record, folder, vm_name);
    Drover__BackupStore *store = before != NULL ? record_copy(before) : malloc(sizeof(*store));
    if (store == NULL) {
        return -ENOMEM;
    }
    if (before == NULL) {
        drover__backup_store__init(store);
        step_set_string(step, &store->folder, folder);
        step_set_string(step, &store->vm_name, vm_name);
    }
    step->backups.store = store;
    store->read_unix_ms = step->command->at_unix_ms;
    store->part = (store->part + 1) % BACKUP_STORE_PARTS;
    step_set_text(step, &store->problem, problem);
    return step->no_memory ? -ENOMEM : 0;
}

int apply_backup_verify_store(struct apply_step *step, const Drover__BackupStoreRead *order)
{
    const Drover__BackupRecord *last = NULL;
    for (size_t i = step->record->n_backups; last == NULL && i > 0; i--) {
        const Drover__BackupRecord *backup = step->record->backups[i - 1];
        last = strcmp(backup->folder, order->folder) == 0 && strcmp(backup_store_name(backup), order->vm_name) == 0 ? backup : NULL;
    }
    if (last == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "repository_not_found",
                           "no backups of VM '%.64s{vm}' were found in %.200s", order->vm_name, order->folder);
    }
    int rv = take_read(step, order->folder, order->vm_name, order->problem);
    rv = rv == 0 && order->problem[0] == '\0' ? apply_backup_pace_read(step, order->folder, order->bytes, order->took_ms) : rv;
    if (rv == 0 && order->problem[0] != '\0') {
        step_event(step, EVENT_BACKUP_UNREADABLE, STEP_SUBJECT(.vm_id = last->vm_id), .vm = last->spec->name,
                   .reason = step->backups.store->problem);
    }
    return rv;
}

int apply_backup_verify(struct apply_step *step, const Drover__BackupProve *order)
{
    const Drover__BackupRecord *before = backup_find(step->record, order->backup_id);
    const Drover__HostRecord *host = step_host(step, order->host_id);
    if (before == NULL || before->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
        return step_refuse(step, DROVER_ENOTFOUND, "backup_not_found",
                           "the backup does not exist: see 'drover backup status'");
    }
    if (backup_is_tried(step->record, before)) {
        return step_refuse(step, DROVER_EINUSE, "restore_test_in_progress",
                           "a restore test of this backup of VM '%s{vm}' is already running: wait for it to finish",
                           before->spec->name);
    }
    if (host == NULL || host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return step_refuse(step, DROVER_EWRONGSTATE, "host_not_up",
                           "the host chosen for the restore test is not online: try again");
    }
    Drover__BackupRecord *backup = edit(step, before);
    Drover__BackupProof *proof = backup != NULL ? malloc(sizeof(*proof)) : NULL;
    if (proof == NULL) {
        return -ENOMEM;
    }
    drover__backup_proof__init(proof);
    record_free(backup->proof);
    backup->proof = proof;
    proof->host_id = order->host_id;
    proof->begun_unix_ms = step->command->at_unix_ms;
    step_set_string(step, &proof->incarnation, host->incarnation);
    step->result->result_id = backup->backup_id;
    if (step->record->level >= 2 && step_vm(step, backup->vm_id) != NULL) {
        Drover__VmRecord *vm = step_edit_vm(step, backup->vm_id);
        if (vm != NULL) {
            vm->tried_unix_ms = step->command->at_unix_ms;
        }
    }
    return step->no_memory ? -ENOMEM : 0;
}

int apply_backup_verify_result(struct apply_step *step, const Drover__BackupProven *order)
{
    const Drover__BackupRecord *before = backup_find(step->record, order->backup_id);
    if (before == NULL || !backup_is_tried(step->record, before) || before->proof->host_id != order->host_id) {
        return step_refuse(step, DROVER_ENOTFOUND, "restore_test_not_running",
                           "no restore test of this backup is running");
    }
    Drover__BackupRecord *backup = edit(step, before);
    if (backup == NULL) {
        return -ENOMEM;
    }
    backup->proof->ended_unix_ms = step->command->at_unix_ms;
    backup->proof->took_ms = order->took_ms;
    backup->proof->store_checked = order->store_checked;
    step_set_text(step, &backup->proof->problem, order->problem);
    if (order->problem[0] != '\0') {
        step_event(step, EVENT_RESTORE_TEST_FAILED, STEP_SUBJECT(.host_id = order->host_id, .vm_id = backup->vm_id),
                   .vm = backup->spec->name, .reason = backup->proof->problem);
    } else {
        step_event(step, EVENT_RESTORE_TEST_PASSED, STEP_SUBJECT(.host_id = order->host_id, .vm_id = backup->vm_id),
                   .vm = backup->spec->name);
    }
    if (step->record->level >= 2 && order->store_checked) {
        return take_read(step, backup->folder, backup_store_name(backup), "");
    }
    return step->no_memory ? -ENOMEM : 0;
}
