/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Second places for backups:
 *
 *   BackupCopySet              BackupCopyWord, one for each VM          BackupCopyWord (whole)
 *   there is such a place  ->  a host has copied what was missing   ->  nothing is missing there
 */
#include "consensus/commands/backup/apply_offsite.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/formats/disk_label.h"
#include "base/formats/share.h"
#include "base/id.h"
#include "consensus/commands/backup/apply_backup.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/text.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/record.h"

#define LIMIT_KIB_MAX (1024u * 1024)
#define TOLD_MS       (UINT64_C(12) * 3600 * 1000)

/* ---- set --------------------------------------------------------------------------- */

static bool is_place(const char *text)
{
    const char *label = disk_label_of(text);
    return label != NULL ? disk_label_valid(label) : apply_backup_place_valid(text);
}

static int check_new(struct apply_step *step, const Drover__BackupCopySet *order)
{
    const Drover__ClusterState *record = step->record;
    if (record->backup_target == NULL) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "backup_target_not_set",
            "no backup target is configured: run 'drover backup target TARGET' before adding an offsite target");
    }
    if (!is_place(order->folder)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "offsite_target_invalid", "to",
            "invalid offsite target '%.200s': specify sftp://USER@HOST/DIR, a share (nfs://nas2/backup, "
            "smb://USER@nas2/backup), a directory that all hosts can access, or usb:LABEL",
            order->folder);
    }
    if (strcmp(record->backup_target->folder, order->folder) == 0) {
        return step_refuse_field(step, DROVER_EBADINPUT, "offsite_target_is_primary", "to",
                                 "%.200s is the primary backup target: choose another location for the offsite copy",
                                 order->folder);
    }
    return record->n_backup_copies < OFFSITE_PLACES_MAX
               ? 0
               : step_refuse(step, DROVER_ELIMIT, "offsite_target_limit",
                             "the limit of %u offsite targets is reached: remove one with 'drover backup offsite "
                             "remove TARGET'",
                             OFFSITE_PLACES_MAX);
}

static int check(struct apply_step *step, const Drover__BackupCopySet *order, const Drover__BackupCopyPlace *before)
{
    if (order->days > OFFSITE_DAYS_MAX || order->limit_kib > LIMIT_KIB_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "offsite_settings_invalid",
                           "an offsite copy must become overdue after 1 to %u days, and its bandwidth limit must be at "
                           "most %uM per second",
                           OFFSITE_DAYS_MAX, LIMIT_KIB_MAX / 1024);
    }
    if (before == NULL && (order->gone || order->ask)) {
        return step_refuse(step, DROVER_ENOTFOUND, "offsite_target_not_found",
                           "%.200s is not an offsite target: see 'drover backup status'", order->folder);
    }
    if (order->gone || order->ask) {
        return 0;
    }
    int rv = before == NULL ? check_new(step, order) : 0;
    return rv != 0 ? rv
                   : apply_backup_check_login(step, order->folder, order->password, order->host_key,
                                              before != NULL && before->password[0] != '\0');
}

int apply_offsite_set(struct apply_step *step, const Drover__BackupCopySet *order)
{
    const Drover__BackupCopyPlace *before = offsite_find(step->record, order->folder);
    int rv = check(step, order, before);
    if (rv != 0) {
        return rv;
    }
    if (order->gone) {
        step->backups.copy_gone = order->folder;
        step_event(step, EVENT_OFFSITE_TARGET_REMOVED, STEP_CLUSTER, .location = order->folder);
        return 0;
    }
    Drover__BackupCopyPlace *place = before != NULL ? record_copy(before) : malloc(sizeof(*place));
    if (place == NULL) {
        return -ENOMEM;
    }
    step->backups.copy = place;
    if (before == NULL) {
        drover__backup_copy_place__init(place);
        place->set_unix_ms = step->command->at_unix_ms;
        step_set_string(step, &place->folder, order->folder);
        step_set_string(step, &place->key, step->record->backup_target->key);
        step_event(step, EVENT_OFFSITE_TARGET_ADDED, STEP_CLUSTER, .location = place->folder);
    }
    if (order->ask) {
        place->asked_unix_ms = step->command->at_unix_ms;
        return step->no_memory ? -ENOMEM : 0;
    }
    if (order->password[0] != '\0') {
        step_set_string(step, &place->password, order->password);
    }
    if (order->host_key[0] != '\0') {
        step_set_string(step, &place->host_key, order->host_key);
    }
    place->limit_kib = order->limits ? order->limit_kib : place->limit_kib;
    place->days = order->days != 0 ? order->days : place->days;
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- a host's words ------------------------------------------------------------------ */

/* NULL: no memory. */
static Drover__BackupCopyStore *edit_store(struct apply_step *step, Drover__BackupCopyPlace *place, const char *vm_name)
{
    for (size_t i = 0; i < place->n_stores; i++) {
        if (strcmp(place->stores[i]->vm_name, vm_name) == 0) {
            return place->stores[i];
        }
    }
    Drover__BackupCopyStore **larger =
        realloc(place->stores, (place->n_stores + 1) * sizeof(Drover__BackupCopyStore *));
    place->stores = larger != NULL ? larger : place->stores;
    Drover__BackupCopyStore *store = larger != NULL ? malloc(sizeof(*store)) : NULL;
    if (store != NULL) {
        drover__backup_copy_store__init(store);
        place->stores[place->n_stores++] = store;
        step_set_string(step, &store->vm_name, vm_name);
    }
    return store;
}

static void take_removed(Drover__BackupCopyStore *store, const Drover__BackupCopyWord *order)
{
    size_t kept = 0;
    for (size_t i = 0; i < store->n_uids; i++) {
        bool removed = false;
        for (size_t k = 0; k < order->n_removed; k++) {
            removed |= strcmp(order->removed[k], store->uids[i]) == 0;
        }
        if (removed) {
            free(store->uids[i]);
        } else {
            store->uids[kept++] = store->uids[i];
        }
    }
    store->n_uids = kept;
}

static int take_there(Drover__BackupCopyStore *store, const Drover__BackupCopyWord *order)
{
    char **larger = realloc(store->uids, (store->n_uids + order->n_there + 1) * sizeof(char *));
    if (larger == NULL) {
        return -ENOMEM;
    }
    store->uids = larger;
    for (size_t i = 0; i < order->n_there; i++) {
        char *uid = offsite_has(store, order->there[i]) ? NULL : strdup(order->there[i]);
        if (uid != NULL) { /* else it is copied once more, which is quick */
            store->uids[store->n_uids++] = uid;
        }
    }
    return 0;
}

static int take_store(struct apply_step *step, Drover__BackupCopyPlace *place, const Drover__BackupCopyWord *order)
{
    Drover__BackupCopyStore *store = edit_store(step, place, order->vm_name);
    if (store == NULL || take_there(store, order) != 0) {
        return -ENOMEM;
    }
    take_removed(store, order);
    if (order->problem[0] != '\0') {
        if (strcmp(offsite_problem(place), order->problem) != 0) {
            step_event(step, EVENT_OFFSITE_COPY_FAILED, STEP_SUBJECT(.host_id = order->host_id), .vm = order->vm_name,
                       .location = place->folder, .reason = order->problem);
        }
        store->failed_unix_ms = step->command->at_unix_ms;
    } else {
        step_set_string(step, &place->problem, "");
        store->failed_unix_ms = 0;
        store->copied_unix_ms = step->command->at_unix_ms;
        store->state_index = order->state_index != 0 ? order->state_index : store->state_index;
    }
    step_set_text(step, &store->problem, order->problem);
    return 0;
}

static bool is_sound(const Drover__BackupCopyWord *order)
{
    bool sound =
        order->vm_name[0] == '\0' || strcmp(order->vm_name, OFFSITE_STATE_NAME) == 0 || id_name_valid(order->vm_name);
    for (size_t i = 0; i < order->n_there; i++) {
        sound &= text_word_valid(order->there[i], LIMIT_NAME_SIZE);
    }
    return sound;
}

int apply_offsite_word(struct apply_step *step, const Drover__BackupCopyWord *order)
{
    const Drover__BackupCopyPlace *before = offsite_find(step->record, order->folder);
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (before == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "offsite_target_not_found", "%.200s is no longer an offsite target",
                           order->folder);
    }
    if (!is_sound(order)) {
        return step_refuse(step, DROVER_EBADINPUT, "offsite_report_invalid", "invalid offsite copy report");
    }
    Drover__BackupCopyPlace *place = record_copy(before);
    if (place == NULL) {
        return -ENOMEM;
    }
    step->backups.copy = place;
    if (order->vm_name[0] != '\0') {
        rv = take_store(step, place, order);
    } else {
        step_set_text(step, &place->problem, order->problem);
    }
    if (order->tried) {
        place->tried_unix_ms = step->command->at_unix_ms;
        place->held = order->held;
    }
    if (order->plugged || (order->unplugged && place->host_id == order->host_id)) {
        place->host_id = order->plugged ? order->host_id : 0;
        place->seen_unix_ms = step->command->at_unix_ms;
    }
    if (order->whole) {
        uint64_t last_ms = place->whole_unix_ms; /* it catches up after each backup of the night */
        place->whole_unix_ms = step->command->at_unix_ms;
        if (last_ms == 0 || place->whole_unix_ms > last_ms + TOLD_MS || place->whole_unix_ms < last_ms) {
            step_event(step, EVENT_OFFSITE_COPY_COMPLETE, STEP_SUBJECT(.host_id = order->host_id),
                       .location = place->folder);
        }
    }
    return rv != 0 || step->no_memory ? -ENOMEM : 0;
}

/* ---- between two commands ---------------------------------------------------------- */

bool apply_offsite_valid(const Drover__ClusterState *record, struct error *err)
{
    for (size_t i = 0; i < record->n_backup_copies; i++) {
        const Drover__BackupCopyPlace *place = record->backup_copies[i];
        if (!is_place(place->folder) || place->key[0] == '\0' || offsite_find(record, place->folder) != place) {
            (void)error_set(err, DROVER_EMALFORMED, "an offsite target is empty or listed twice");
            return false;
        }
    }
    return true;
}
