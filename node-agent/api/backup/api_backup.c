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
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/restore_plan.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/backup_excluded.h"
#include "consensus/state/backup/backup_policy.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "consensus/state/record.h"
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
#include "node-agent/api/vm/api_describe.h"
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

/* A disc that the cluster does not have (any more) keeps no VM from coming back. */
static int empty_drives(const Drover__ClusterState *record, Drover__VmSpec *spec)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        const char *path = spec->disks[i]->path;
        bool named = spec->disks[i]->cdrom && path[0] != '\0' && path[0] != '/';
        rv = named && image_find_name(record, path) == NULL ? record_set_string(&spec->disks[i]->path, "") : 0;
    }
    return rv;
}

/* The VM as it was described, with new disks in place of those that the backup has. */
static int describe(const Drover__BackupRecord *backup, const Drover__VmRecord *vm, const char *name, Drover__VmSpec *spec,
                    Drover__DiskBackup *from, struct api_new_disks *ret_new)
{
    struct backup_excluded_kept kept;
    backup_excluded_match(backup, vm != NULL ? vm->spec : NULL, &kept);
    bool other = strcmp(name, backup->spec->name) != 0;
    int rv = other ? record_set_string(&spec->name, name) : 0;
    rv = rv == 0 && other ? record_set_string(&spec->instance_id, "") : rv;
    rv = rv == 0 && other ? record_set_string(&spec->tpm_id, "") : rv;
    if (rv == 0 && (other || (spec->uuid[0] == '\0' && spec->firmware[0] != '\0' && backup->vm_id != 0))) {
        char uuid[ID_TEXT_SIZE] = "";
        if (!other) { /* of a VM that was made before descriptions had it */
            id_uuid_make_text(backup->spec->name, backup->vm_id, uuid);
        }
        rv = record_set_string(&spec->uuid, uuid);
    }
    rv = rv == 0 && other ? record_set_string(&spec->usb, "") : rv; /* the other one has them */
    for (size_t i = 0; rv == 0 && other && i < spec->n_nics; i++) {
        rv = record_set_string(&spec->nics[i]->mac, "");
    }
    rv = rv == 0 && other ? spec_copy_ip_apply(&(const struct spec_copy_ip){0}, spec, &(struct error){0}) : rv;
    spec->protected_ = spec->protected_ && !other;
    spec->vars_disk_id = 0;
    ret_new->count = 0;
    for (size_t i = 0; rv == 0 && i < backup->n_disks; i++) {
        const Drover__BackupDisk *disk = backup->disks[i];
        if (disk->vm_disk != 0 && disk->vm_disk <= LIMIT_VM_DISKS && kept.in_place[disk->vm_disk - 1] != NULL) {
            continue;
        }
        size_t at = ret_new->count++;
        Drover__DiskCreate *order = &ret_new->orders[at];
        rv = api_disk_order(order, &ret_new->names[at]);
        drover__disk_backup__init(&from[at]);
        from[at].backup_id = backup->backup_id;
        from[at].place = disk->place;
        order->backup = &from[at];
        order->size_bytes = disk->size_bytes;
        order->vm_disk = disk->vm_disk;
        ret_new->list[at] = order;
        if (rv == 0 && disk->vm_disk != 0 && disk->vm_disk <= spec->n_disks) {
            api_excluded_disks_detach(spec->disks[disk->vm_disk - 1]);
        }
    }
    return rv;
}

/* One command whatever the VM does now: nobody needs to wait for anything, and whoever asks may be lost. `start`: it runs then. */
static void propose(struct api_call *call, Drover__VmSpec *spec, struct api_new_disks *new_disks, bool start)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), spec->name);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__VmRestart restart = DROVER__VM_RESTART__INIT;
    if (vm == NULL) {
        create.spec = spec;
        create.wanted = start ? DROVER__VM_WANTED__VM_WANTED_RUNNING : DROVER__VM_WANTED__VM_WANTED_STOPPED;
        create.new_disks = new_disks->list;
        create.n_new_disks = new_disks->count;
        command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
        command.vm_create = &create;
        api_propose(call, &command, api_vm_created);
        return;
    }
    call->subject_id = vm->vm_id;
    spec->protected_ = vm->spec->protected_; /* as somebody has last said, whatever it was at the backup */
    if (vm->owner_host_id != 0) {
        restart.vm_id = vm->vm_id;
        restart.spec = spec;
        restart.new_disks = new_disks->list;
        restart.n_new_disks = new_disks->count;
        api_vm_restart_propose(call, &restart);
        return;
    }
    update.vm_id = vm->vm_id;
    update.start = start;
    update.spec = spec;
    update.new_disks = new_disks->list;
    update.n_new_disks = new_disks->count;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    api_propose(call, &command, api_vm_answer_200);
}

/* Disks may promise more than a host has. What a restore brings is there at once, and would stand still half-way. */
static int check_room(const struct api_call *call, const Drover__BackupRecord *backup, const Drover__VmRecord *vm,
                      struct error *err)
{
    const struct api_core *core = call->core;
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    uint64_t host_ids[DISK_COPIES_MAX];
    bool known = backup->data_bytes != 0 && api_self_of(call).leads && core->backend->pool_observed != NULL;
    unsigned count = known ? restore_plan_hosts(record, backup, vm, host_ids) : 0;
    for (unsigned i = 0; i < count; i++) {
        char needs[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
        const Drover__PoolStatus *pool = core->backend->pool_observed(core->owner, host_ids[i]);
        uint64_t free_bytes =
            pool != NULL && pool->size_bytes > pool->used_bytes ? pool->size_bytes - pool->used_bytes : 0;
        if (pool != NULL && pool->size_bytes != 0 && restore_plan_data(backup) > free_bytes) {
            return error_refuse(
                err, DROVER_ENOSPACE, "storage_insufficient",
                "the backup has %s, but host '%s{host}' has %s of free storage: add a device there (drover "
                "storage add %s DEVICE)%s, or delete unattached disks (drover disk list)",
                disk_capacity_size_text(restore_plan_data(backup), needs), json_host_name(api_state(call), host_ids[i]),
                disk_capacity_size_text(free_bytes, left), json_host_name(api_state(call), host_ids[i]),
                record->n_bin > 0 ? ", empty the recycle bin (drover recycle-bin empty)" : "");
        }
    }
    return 0;
}

void api_backup_restore(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct api_new_disks new_disks;
    Drover__DiskBackup from[LIMIT_VM_DISKS + 1];
    api_reader_init(&reader, call, &err);
    const char *name = json_reader_text(&reader, "name", "");
    bool start = json_reader_bool(&reader, "start", false);
    bool skip_excluded = json_reader_bool(&reader, "skip_excluded", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__BackupRecord *backup = find_named(call);
    if (backup == NULL) {
        return;
    }
    if (backup->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE || backup->n_disks > LIMIT_VM_DISKS + 1) {
        api_refuse(call, DROVER_EWRONGSTATE, "backup_not_done",
                   "this backup is not complete: choose another ('drover backup status')");
        return;
    }
    name = name[0] != '\0' ? name : backup->spec->name;
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), name);
    bool other = vm != NULL && backup->vm_id != 0 && vm->vm_id != backup->vm_id;
    if (vm != NULL && (other || (vm->owner_host_id != 0 && !start))) {
        (void)error_refuse_field(
            &err, DROVER_EWRONGSTATE, other ? "vm_exists" : "vm_running", other ? "name" : "",
            other ? "another VM '%s{vm}' exists: restore under a new name (--as NAME)"
                  : "VM '%s{vm}' is running: shut it down first, or restore under a new name (--as NAME)",
            vm->spec->name);
        api_fail_err(call, &err);
        return;
    }
    if (vm != NULL && vm->owner_host_id != 0 && vm->next_start == NULL && vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING &&
        vm->wanted != DROVER__VM_WANTED__VM_WANTED_PAUSED) {
        (void)error_refuse(&err, DROVER_EWRONGSTATE, "vm_stopping",
                           "VM '%s{vm}' is shutting down: try again when it has stopped", vm->spec->name);
        api_fail_err(call, &err);
        return;
    }
    if (check_room(call, backup, vm, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    Drover__VmSpec *spec = api_spec_copy(backup->spec);
    int rv = spec != NULL ? empty_drives(cluster_state_view(api_state(call)), spec) : -ENOMEM;
    if (rv == 0 && cluster_state_view(api_state(call))->level < VM_GATE_LEVEL) {
        rv = named_hosts_drop_unavailable(cluster_state_view(api_state(call)), vm != NULL ? vm->vm_id : 0, spec);
    }
    rv = rv != 0 || vm == NULL ? rv : api_describe_keep_rights(call, vm->spec->tags, spec); /* who has lost the VM since does not get it back */
    rv = rv != 0 || vm == NULL ? rv : backup_policy_keep_tags(cluster_state_view(api_state(call)), vm->spec->tags, spec);
    rv = rv != 0 ? rv : describe(backup, vm, name, spec, from, &new_disks);
    if (rv != 0) {
        api_fail(call, rv, err_text(rv));
    } else if (api_excluded_disks_restore(backup, vm, skip_excluded, spec, &new_disks, &err) != 0) {
        api_fail_err(call, &err);
    } else {
        propose(call, spec, &new_disks, start);
    }
    json_vm_spec_free(spec);
}
