/* SPDX-License-Identifier: Apache-2.0 */
/* /backups: where they go, which there are, and VMs that come back from them. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/formats/share.h"
#include "base/id.h"
#include "consensus/commands/vm/vm_gate.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/restore/restore_order.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/named_hosts.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/backup/api_excluded_disks.h"
#include "node-agent/api/backup/api_offsite.h"
#include "node-agent/api/backup/backup_handlers.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_list.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_secret.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_lost.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/api_disk.h"
#include "node-agent/api/vm/spec_copy_ip.h"
#include "node-agent/api/vm/vm_handlers.h"

#define SOME_PLACE "the backup target" /* for whoever sees some VMs only */

/* ---- shown ------------------------------------------------------------------------- */

static const char *state_text(const Drover__BackupRecord *backup)
{
    switch (backup->state) {
    case DROVER__BACKUP_STATE__BACKUP_STATE_WAITING:
        return "waiting";
    case DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING:
        return "running";
    case DROVER__BACKUP_STATE__BACKUP_STATE_DONE:
        return "done";
    default:
        return "failed";
    }
}

/* NULL: it was never tried. */
static json_t *proof_json(const struct api_call *call, const Drover__BackupRecord *backup)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    const Drover__BackupProof *proof = backup->proof;
    if (proof == NULL) {
        return NULL;
    }
    bool tried = backup_is_tried(record, backup), lost = !tried && proof->ended_unix_ms == 0;
    const char *state = tried ? "running" : lost || proof->problem[0] != '\0' ? "failed" : "done";
    return json_pack("{s:s, s:o, s:I, s:I, s:b}", "state", state, "reason",
                     json_text(lost ? "the host that ran the test failed, or its agent was restarted"
                                    : api_permissions_backup_text(call, proof->problem)),
                     "unix_ms", (json_int_t)proof->begun_unix_ms, "took_ms", (json_int_t)proof->took_ms,
                     "store_checked", proof->store_checked);
}

static json_t *backup_json(const struct api_call *call, const Drover__BackupRecord *backup)
{
    uint64_t size_bytes = 0;
    for (size_t i = 0; i < backup->n_disks; i++) {
        size_bytes += backup->disks[i]->size_bytes;
    }
    const char *host = backup->host_id != 0 ? json_host_name(api_state(call), backup->host_id) : NULL;
    const Drover__VmRecord *vm = backup->vm_id != 0 ? cluster_state_vm(api_state(call), backup->vm_id)
                                                    : cluster_state_vm_by_name(api_state(call), backup->spec->name);
    bool deleted = backup->vm_id != 0 && vm == NULL;
    bool cancelled = backup->cancel_wanted && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_FAILED;
    bool stalled = backup_is_held(cluster_state_view(api_state(call)), backup) &&
                   api_status_host_is_down(call, cluster_state_host(api_state(call), backup->host_id));
    const char *reason = stalled                 ? "its host is not responding"
                         : backup->cancel_wanted ? REASON_TEXT(backup, problem)
                                                 : api_permissions_backup_text(call, REASON_TEXT(backup, problem));
    json_t *object = json_pack("{s:I, s:s, s:I, s:b, s:I, s:s, s:b, s:o, s:I, s:I, s:s?, s:s, s:i, s:I, s:I, s:I, s:o?, s:o, s:o}", "id", (json_int_t)backup->backup_id,
                     "vm", backup->spec->name, "vm_id", (json_int_t)backup->vm_id, "vm_deleted", deleted, "removed_unix_ms", (json_int_t)backup->removed_unix_ms, "state", state_text(backup), "cancelled", cancelled, "reason", json_text(reason), "unix_ms",
                     (json_int_t)backup->unix_ms, "ended_unix_ms", (json_int_t)backup->ended_unix_ms, "host", host, "folder",
                     api_permissions_limited(call) ? SOME_PLACE : backup->folder, "percent", (int)(backup->permille / 10), "bytes", (json_int_t)size_bytes, "read_bytes",
                     (json_int_t)backup->read_bytes, "added_bytes", (json_int_t)backup->added_bytes, "proof", proof_json(call, backup),
                     "excluded_disks", api_excluded_disks_json(backup, vm), "excluded_since", api_excluded_disks_since_json(backup, vm));
    return json_lost_add_backup(object, backup);
}

/* NULL: none. */
static json_t *search_json(const Drover__BackupSearch *search)
{
    return search != NULL ? json_pack("{s:s, s:s?}", "to", search->folder, "reason",
                                      search->problem[0] != '\0' ? search->problem : NULL)
                          : NULL;
}

static json_t *list_entry(const struct api_call *call, uint64_t backup_id)
{
    const Drover__BackupRecord *backup = backup_find(cluster_state_view(api_state(call)), backup_id);
    char deleted[8];
    bool shown = backup != NULL && api_permissions_sees(call, backup->vm_id) &&
                 (backup->removed_unix_ms == 0 || api_query_get(call, "deleted", deleted, sizeof(deleted)));
    json_t *object = shown ? backup_json(call, backup) : NULL;
    if (object != NULL && !api_query_fits(call, object)) {
        json_decref(object);
        return NULL;
    }
    return object;
}

static json_t *list_rest(const struct api_call *call, bool more, bool stale)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    const Drover__BackupTarget *target = record->backup_target;
    (void)more;
    (void)stale;
    if (api_permissions_limited(call)) {
        return json_pack("{s:s?, s:i, s:b, s:n, s:n, s:[]}", "to", target != NULL ? SOME_PLACE : NULL, "state_unix_ms", 0, "state_behind", false,
                         "state_reason", "search", "copies");
    }
    return json_pack("{s:s?, s:I, s:b, s:o?, s:o?, s:o}", "to", target != NULL ? target->folder : NULL, "state_unix_ms",
                     (json_int_t)(target != NULL ? target->state_unix_ms : 0), "state_behind",
                     target != NULL && target->changed_index > target->state_index, "state_reason",
                     target != NULL ? json_text(target->state_problem) : NULL, "search", search_json(record->backup_search), "copies",
                     api_offsite_list(call));
}

void api_backup_list(struct api_call *call)
{
    static const struct api_list_kind kind = {.name = "backups", .entry = list_entry, .rest = list_rest};
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    char last[8];
    if (api_query_get(call, "last", last, sizeof(last))) {
        size_t count = 0;
        uint64_t *found = backup_last_of_each(record, &count);
        api_list_answer(call, &kind, found, count, 0);
        return;
    }
    uint64_t *ids = malloc((record->n_backups + 1) * sizeof(*ids));
    for (size_t i = 0; ids != NULL && i < record->n_backups; i++) {
        ids[i] = record->backups[i]->backup_id;
    }
    api_list_answer(call, &kind, ids, record->n_backups, 0);
}

/* NULL: there is none, which was answered. */
static const Drover__BackupRecord *find_named(struct api_call *call)
{
    const Drover__BackupRecord *backup =
        backup_find(cluster_state_view(api_state(call)), strtoull(call->segments[1], NULL, 10));
    if (backup == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "backup_not_found", "no such backup: see 'drover backup status'");
    }
    return backup;
}

void api_backup_show(struct api_call *call)
{
    const Drover__BackupRecord *backup = find_named(call);
    if (backup != NULL) {
        api_finish(call, 200, backup_json(call, backup));
    }
}

/* ---- for root on a host alone --------------------------------------------------------- */

/* The key, and the backups themselves, are what an attacker wants who has an administrator's password. */
static bool is_on_host(struct api_call *call, const char *command)
{
    struct error err = {0};
    if (call->who.name[0] == '\0') {
        return true;
    }
    (void)error_refuse(&err, API_EROLE, "root_required", "this operation requires root on a host: run `%s` there",
                       command);
    api_fail_err(call, &err);
    return false;
}

void api_backup_key(struct api_call *call)
{
    const Drover__BackupTarget *target = cluster_state_view(api_state(call))->backup_target;
    CLEANUP(buffer_done) struct buffer open = {0};
    if (!is_on_host(call, "drover backup key")) {
        return;
    }
    if (target == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "backup_target_not_set",
                   "no backup key exists yet, because no backup target is configured");
        return;
    }
    const char *key = api_secret_open(call, "backup-key", target->key, strlen(target->key), &open);
    if (key == NULL) {
        api_refuse(call, -EIO, "secret_unavailable", "this host cannot decrypt the key: use another host");
        return;
    }
    api_finish(call, 200, json_pack("{s:s, s:s}", "to", target->folder, "key", key));
}

static void remove_or_keep(struct api_call *call, bool back, bool now)
{
    Drover__BackupRemove order = DROVER__BACKUP_REMOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    const Drover__BackupRecord *backup = find_named(call);
    if (backup == NULL) {
        return;
    }
    order.backup_id = backup->backup_id;
    order.back = back;
    order.now = now;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_REMOVE;
    command.backup_remove = &order;
    api_propose(call, &command, api_backup_begun);
}

void api_backup_delete(struct api_call *call)
{
    char now[8];
    if (is_on_host(call, "drover backup delete")) {
        remove_or_keep(call, false, api_query_get(call, "now", now, sizeof(now)));
    }
}

void api_backup_undelete(struct api_call *call)
{
    remove_or_keep(call, true, false);
}

/* ---- set --------------------------------------------------------------------------- */

/* call->context: the new key, which is told once, or NULL. */
static void set(struct api_call *call, uint64_t result_id)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    const Drover__BackupTarget *target = record->backup_target;
    json_t *search = result_id != 0 ? search_json(record->backup_search) : NULL;
    api_finish(call, search != NULL ? 202 : 200,
               json_pack("{s:s?, s:s?, s:o?, s:o?}", "to", target != NULL ? target->folder : NULL, "key",
                         (const char *)call->context, "search", search, "host_key",
                         target != NULL ? api_offsite_host_key(target->host_key) : NULL));
}

void api_backup_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    char key[ID_TEXT_SIZE] = "", place[LIMIT_PATH_SIZE], any[] = OFFSITE_ANY_KEY;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "to");
    const char *to = json_reader_text(&reader, "to", "");
    share_tidy(to, place, sizeof(place));
    order.folder = strlen(to) + 1 < sizeof(place) ? place : (char *)(uintptr_t)to; /* that is refused */
    order.password = (char *)(uintptr_t)json_reader_text(&reader, "password", "");
    order.key = (char *)(uintptr_t)json_reader_text(&reader, "key", "");
    order.host_key = json_reader_bool(&reader, "new_host_key", false) ? any : order.host_key;
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__BackupTarget *target = cluster_state_view(api_state(call))->backup_target;
    CLEANUP(buffer_done) struct buffer open = {0};
    const char *known = target == NULL ? NULL : api_secret_open(call, "backup-key", target->key, strlen(target->key), &open);
    order.search = order.key[0] != '\0' && (known == NULL || strcmp(known, order.key) != 0); /* another cluster's */
    if (order.key[0] == '\0' && target == NULL) {
        if (id_random_text(key) != 0) {
            api_refuse(call, -EIO, "random_unavailable", "cannot generate random numbers");
            return;
        }
        order.key = key;
        char *kept = api_context(call, sizeof(key), NULL);
        if (kept == NULL) {
            return;
        }
        memcpy(kept, key, sizeof(key));
    }
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &order;
    api_propose(call, &command, set);
}

/* ---- begun ------------------------------------------------------------------------- */

void api_backup_begun(struct api_call *call, uint64_t result_id)
{
    const Drover__BackupRecord *backup = backup_find(cluster_state_view(api_state(call)), result_id);
    if (backup == NULL || !api_permissions_sees(call, backup->vm_id)) {
        api_refuse(call, DROVER_ENOTFOUND, "backup_not_found", "the backup has already been deleted");
        return;
    }
    api_finish(call, 202, backup_json(call, backup));
}

void api_vm_backup(struct api_call *call)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    struct api_disk_names names;
    Drover__DiskCreate unused;
    Drover__BackupBegin order = DROVER__BACKUP_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    if (api_disk_order(&unused, &names) != 0) {
        api_refuse(call, -EIO, "random_unavailable", "cannot generate random numbers");
        return;
    }
    order.vm_id = vm->vm_id;
    order.uid = names.uid;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_BEGIN;
    command.backup_begin = &order;
    api_propose(call, &command, api_backup_begun);
}

void api_backup_try(struct api_call *call)
{
    struct error err = {0};
    Drover__BackupProve order = DROVER__BACKUP_PROVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    const Drover__BackupRecord *backup = find_named(call);
    if (backup == NULL) {
        return;
    }
    order.backup_id = backup->backup_id;
    order.host_id = placement_backup_host(api_state(call), backup);
    if (order.host_id == 0) {
        (void)error_refuse(&err, DROVER_ENOCAPACITY, "host_memory_insufficient",
                           "no host has the %" PRIu64 " MiB of free memory that VM '%s{vm}' needs",
                           backup->spec->memory_bytes >> 20, backup->spec->name);
        api_fail_err(call, &err);
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_PROVE;
    command.backup_prove = &order;
    api_propose(call, &command, api_backup_begun);
}

/* ---- restored ---------------------------------------------------------------------- */

/* Adds what only the API knows. */
static int complete(const struct api_call *call, const struct restore_request *request, struct restore_order *order,
                    struct api_disk_names names[RESTORE_ORDER_DISKS])
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    int rv = record->level < VM_GATE_LEVEL
                 ? named_hosts_drop_unavailable(record, order->vm != NULL ? order->vm->vm_id : 0, order->spec)
                 : 0;
    if (rv == 0 && strcmp(request->name, request->backup->spec->name) != 0) {
        rv = spec_copy_ip_apply(&(const struct spec_copy_ip){0}, order->spec, &(struct error){0});
    }
    for (size_t i = 0; rv == 0 && i < order->count; i++) {
        Drover__DiskCreate unused;
        rv = api_disk_order(&unused, &names[i]);
        order->disks[i].uid = names[i].uid;
        order->disks[i].secret = names[i].secret;
    }
    return rv;
}

void api_backup_restore(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct api_disk_names names[RESTORE_ORDER_DISKS];
    struct restore_request request = {.owner = call->core->owner};
    api_reader_init(&reader, call, &err);
    request.name = json_reader_text(&reader, "name", "");
    request.pool = json_reader_text(&reader, "pool", "");
    request.start = json_reader_bool(&reader, "start", false);
    request.restart = json_reader_bool(&reader, "restart", true);
    request.skip_excluded = json_reader_bool(&reader, "skip_excluded", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    request.backup = find_named(call);
    if (request.backup == NULL) {
        return;
    }
    request.name = request.name[0] != '\0' ? request.name : request.backup->spec->name;
    request.pool_observed = api_self_of(call).leads ? call->core->backend->pool_observed : NULL;
    CLEANUP(restore_order_done) struct restore_order order = {0};
    if (restore_order_make(api_state(call), &request, &order, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    int rv = complete(call, &request, &order, names);
    if (rv != 0) {
        api_fail(call, rv, err_text(rv));
    } else if (order.vm == NULL) {
        api_propose(call, &order.command, api_vm_created);
    } else if (order.command.what_case == DROVER__COMMAND__WHAT_VM_RESTART) {
        api_vm_restart_propose(call, order.command.vm_restart);
    } else {
        call->subject_id = order.vm->vm_id;
        api_propose(call, &order.command, api_vm_answer_200);
    }
}
