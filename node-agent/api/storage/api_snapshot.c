/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/NAME/snapshots and /disks/NAME/snapshots: how disks of the cluster's were at some moment; back to that, and new VMs
 * and disks that begin as that. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/formats/smbios_lines.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_condition.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/pool/api_rollback_room.h"
#include "node-agent/api/storage/api_disk.h"
#include "node-agent/api/storage/storage_handlers.h"
#include "node-agent/api/vm/api_describe.h"
#include "node-agent/api/vm/spec_copy_ip.h"
#include "node-agent/api/vm/vm_handlers.h"

#define DISKS_MAX     (LIMIT_VM_DISKS + 1)
#define SNAPSHOTS_MAX (DISKS_MAX * LIMIT_DISK_SNAPSHOTS)
/* Hosts refuse at this, too. */
#define FULL_PERMILLE 850u

/* What the path names: a VM's disks of the cluster's, or one disk. */
struct subject {
    const Drover__VmRecord *vm; /* NULL: a disk */
    const Drover__DiskRecord *disks[DISKS_MAX];
    size_t count;
};

static void add_disk(const struct api_call *call, struct subject *subject, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(cluster_state_view(api_state(call)), disk_id) : NULL;
    if (disk != NULL && subject->count < DISKS_MAX) {
        subject->disks[subject->count++] = disk;
    }
}

/* False: there is none, which was answered. */
static bool find_subject(struct api_call *call, struct subject *ret_subject)
{
    *ret_subject = (struct subject){0};
    if (strcmp(call->segments[0], "disks") == 0) {
        const Drover__DiskRecord *disk = disk_find_name(cluster_state_view(api_state(call)), call->segments[1]);
        if (disk == NULL) {
            api_refuse(call, DROVER_ENOTFOUND, "disk_not_found", "no such disk: see 'drover disk list'");
            return false;
        }
        ret_subject->disks[ret_subject->count++] = disk;
        return true;
    }
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return false;
    }
    ret_subject->vm = vm;
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        add_disk(call, ret_subject, vm->spec->disks[i]->disk_id);
    }
    add_disk(call, ret_subject, vm->spec->vars_disk_id);
    return true;
}

/* ---- shown ------------------------------------------------------------------------- */

static const char *state_text(const Drover__DiskSnapshot *snapshot)
{
    return snapshot_is_taking(snapshot)  ? "taking"
           : snapshot_is_taken(snapshot) ? "taken"
           : snapshot->why[0] != '\0'    ? "failed"
                                         : "removing";
}

static json_t *hosts_json(const struct api_call *call, const Drover__DiskSnapshot *snapshot)
{
    json_t *hosts = json_array();
    for (size_t i = 0; i < snapshot_host_count(snapshot); i++) {
        uint64_t host_id = snapshot_host_id(snapshot, i);
        if (!snapshot_is_leaving(snapshot, host_id)) {
            (void)json_array_append_new(hosts, json_string(json_host_name(api_state(call), host_id)));
        }
    }
    return hosts;
}

/* All disks of the subject that have it. */
static json_t *snapshot_json(const struct api_call *call, const struct subject *subject,
                             const Drover__DiskSnapshot *snapshot)
{
    char size[JSON_SIZE_TEXT_SIZE];
    uint64_t bytes = 0;
    json_t *disks = json_array();
    for (size_t i = 0; i < subject->count; i++) {
        const Drover__DiskSnapshot *found = snapshot_find(subject->disks[i], snapshot->snapshot_id);
        if (found != NULL) {
            bytes += found->size_bytes;
            (void)json_array_append_new(disks, json_string(subject->disks[i]->name));
        }
    }
    json_size_text(bytes, size);
    /* Snapshots that the cluster deletes, such as a backup's, do not preserve the current data. */
    bool still = subject->vm != NULL && !snapshot->automatic && !snapshot->standby && !snapshot->temporary &&
                 snapshot->still_epoch == subject->vm->epoch_high + 1 && !snapshot_is_of_backup(snapshot);
    return json_pack("{s:s, s:I, s:s, s:o, s:I, s:I, s:s, s:o, s:o, s:b, s:b, s:b, s:s, s:b, s:b}", "name",
                     snapshot->name, "id", (json_int_t)snapshot->snapshot_id, "state", state_text(snapshot), "reason",
                     json_text(REASON_TEXT(snapshot, why)), "asked_unix_ms", (json_int_t)snapshot->asked_unix_ms,
                     "taken_unix_ms", (json_int_t)snapshot->taken_unix_ms, "size", size, "disks", disks, "hosts",
                     hosts_json(call, snapshot), "present", still, "frozen", snapshot->frozen, "automatic",
                     snapshot->automatic, "uid", snapshot->uid, "tracked", snapshot->tracked, "before_rollback",
                     snapshot->before_rollback);
}

static bool is_listed(const Drover__DiskSnapshot *const *found, size_t count, uint64_t snapshot_id)
{
    for (size_t i = 0; i < count; i++) {
        if (found[i]->snapshot_id == snapshot_id) {
            return true;
        }
    }
    return false;
}

static int by_id(const void *left, const void *right)
{
    const Drover__DiskSnapshot *const *one = left;
    const Drover__DiskSnapshot *const *other = right;
    return (*one)->snapshot_id < (*other)->snapshot_id ? -1 : (*one)->snapshot_id > (*other)->snapshot_id;
}

/* Each once, oldest first; how many. */
static size_t list_all(const struct subject *subject, const Drover__DiskSnapshot *ret_found[SNAPSHOTS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < subject->count; i++) {
        for (size_t k = 0; k < subject->disks[i]->n_snapshots && count < SNAPSHOTS_MAX; k++) {
            const Drover__DiskSnapshot *snapshot = subject->disks[i]->snapshots[k];
            if (!is_listed(ret_found, count, snapshot->snapshot_id)) {
                ret_found[count++] = snapshot;
            }
        }
    }
    qsort(ret_found, count, sizeof(const Drover__DiskSnapshot *), by_id);
    return count;
}

void api_snapshot_list(struct api_call *call)
{
    struct subject subject;
    const Drover__DiskSnapshot *found[SNAPSHOTS_MAX];
    if (!find_subject(call, &subject)) {
        return;
    }
    size_t count = list_all(&subject, found);
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, snapshot_json(call, &subject, found[i]));
    }
    api_finish(call, 200, json_pack("{s:o, s:b}", "snapshots", list, "stale", !api_self_of(call).leads));
}

/* The latest of that name; NULL: there is none, which was answered. */
static const Drover__DiskSnapshot *find_named(struct api_call *call, const struct subject *subject, const char *name)
{
    const Drover__DiskSnapshot *found[SNAPSHOTS_MAX];
    for (size_t i = list_all(subject, found); i > 0; i--) {
        if (strcmp(found[i - 1]->name, name) == 0) {
            return found[i - 1];
        }
    }
    api_refuse(call, DROVER_ENOTFOUND, "snapshot_not_found",
               subject->vm != NULL
                   ? "VM '%.63s{vm}' has no snapshot '%.63s{snapshot}': see 'drover snapshot list %.63s'"
                   : "disk '%.63s{disk}' has no snapshot '%.63s{snapshot}': see 'drover disk snapshots %.63s'",
               call->segments[1], name, call->segments[1]);
    return NULL;
}

void api_snapshot_show(struct api_call *call)
{
    struct subject subject;
    const Drover__DiskSnapshot *snapshot =
        find_subject(call, &subject) ? find_named(call, &subject, call->segments[3]) : NULL;
    if (snapshot != NULL) {
        api_finish(call, 200, snapshot_json(call, &subject, snapshot));
    }
}

/* ---- taken, and deleted ------------------------------------------------------------ */

void api_snapshot_answer(struct api_call *call, uint64_t result_id)
{
    struct subject subject;
    if (!find_subject(call, &subject)) {
        return;
    }
    for (size_t i = 0; i < subject.count; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(subject.disks[i], result_id);
        if (snapshot != NULL) {
            api_finish(call, 202, snapshot_json(call, &subject, snapshot));
            return;
        }
    }
    api_refuse(call, DROVER_ENOTFOUND, "snapshot_not_found", "the snapshot has just been deleted");
}

/* A guest's write never waits because of a snapshot. */
static int check_room(const struct api_call *call, const struct subject *subject, struct error *err)
{
    const struct api_core *core = call->core;
    for (size_t i = 0; i < subject->count && api_self_of(call).leads && core->backend->pool_observed != NULL; i++) {
        for (size_t k = 0; k < disk_host_count(subject->disks[i]); k++) {
            uint64_t host_id = disk_host_id(subject->disks[i], k);
            const Drover__PoolStatus *pool =
                pool_condition_observed(core->backend->pool_observed(core->owner, host_id), subject->disks[i]->pool_id);
            uint64_t used = pool == NULL || pool->size_bytes == 0 ? 0 : pool->used_bytes * 1000u / pool->size_bytes;
            used = pool != NULL && pool->metadata_permille > used ? pool->metadata_permille : used;
            if (used > FULL_PERMILLE) {
                const Drover__ClusterState *record = cluster_state_view(api_state(call));
                const struct pool_phrases phrases = pool_phrases(record, subject->disks[i]->pool_id);
                char empty[sizeof(phrases.option) + 64];
                (void)snprintf(empty, sizeof(empty), ", and empty the recycle bin (drover recycle-bin empty%s)",
                               phrases.option);
                return error_refuse(
                    err, DROVER_ENOSPACE, "storage_insufficient",
                    "host '%s{host}' has %llu %% free storage%s, but snapshots need 15 %%: add storage there, "
                    "or delete disks or snapshots%s",
                    json_host_name(api_state(call), host_id),
                    (unsigned long long)(used < 1000u ? (1000u - used) / 10u : 0), phrases.in,
                    record->n_bin > 0 ? empty : "");
            }
        }
    }
    return 0;
}

/* "2026-12-20-140312": by the clock of who answers. */
static void name_by_time(char *ret_name, size_t size)
{
    time_t now = time(NULL);
    struct tm parts;
    if (localtime_r(&now, &parts) == NULL || strftime(ret_name, size, "%Y-%m-%d-%H%M%S", &parts) == 0) {
        (void)snprintf(ret_name, size, "snapshot");
    }
}

void api_snapshot_take(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct subject subject;
    struct api_disk_names names;
    Drover__DiskCreate unused;
    char name[LIMIT_NAME_SIZE];
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    name_by_time(name, sizeof(name));
    api_reader_init(&reader, call, &err);
    order.name = (char *)(uintptr_t)json_reader_text(&reader, "name", name);
    order.temporary = json_reader_bool(&reader, "temporary", false) &&
                      cluster_state_view(api_state(call))->level >= TASK_RECORD_LEVEL;
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (!find_subject(call, &subject)) {
        return;
    }
    if (check_room(call, &subject, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    int rv = api_disk_order(&unused, &names);
    if (rv != 0) {
        api_refuse(call, rv, "random_unavailable", "cannot generate random numbers");
        return;
    }
    order.uid = names.uid;
    order.vm_id = subject.vm != NULL ? subject.vm->vm_id : 0;
    order.disk_id = subject.vm != NULL ? 0 : subject.disks[0]->disk_id;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    api_propose(call, &command, api_snapshot_answer);
}

static void deleted(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:s, s:s}", "name", call->segments[3], "state", "deleted"));
}

/* A disk takes its snapshots along when it leaves its VM. */
static bool is_elsewhere_too(const struct api_call *call, const Drover__VmRecord *vm, uint64_t snapshot_id)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        if (disk->vm_id != vm->vm_id && !disk->removing && snapshot_find(disk, snapshot_id) != NULL) {
            return true;
        }
    }
    return false;
}

void api_snapshot_delete(struct api_call *call)
{
    struct subject subject;
    const Drover__DiskSnapshot *snapshot =
        find_subject(call, &subject) ? find_named(call, &subject, call->segments[3]) : NULL;
    if (snapshot == NULL) {
        return;
    }
    if (api_permissions_needed(call) && subject.vm != NULL &&
        is_elsewhere_too(call, subject.vm, snapshot->snapshot_id)) {
        api_refuse(call, API_EROLE, "role_insufficient",
                   "this snapshot includes a disk that no longer belongs to the VM: deleting it requires the role "
                   "operator for the whole cluster");
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotDelete order = DROVER__SNAPSHOT_DELETE__INIT;
    order.snapshot_id = snapshot->snapshot_id;
    order.disk_id = subject.vm != NULL ? 0 : subject.disks[0]->disk_id;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
    command.snapshot_delete = &order;
    api_propose(call, &command, deleted);
}

/* ---- used -------------------------------------------------------------------------- */

/* New disks for all of the subject's that have it. */
static int add_new(const struct subject *subject, uint64_t snapshot_id, struct api_new_disks *ret_new)
{
    int rv = 0;
    ret_new->count = 0;
    for (size_t i = 0; rv == 0 && i < subject->count; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(subject->disks[i], snapshot_id);
        if (snapshot == NULL || !snapshot_is_taken(snapshot)) {
            continue;
        }
        size_t at = ret_new->count++;
        Drover__DiskCreate *order = &ret_new->orders[at];
        rv = api_disk_order(order, &ret_new->names[at]);
        order->size_bytes = snapshot->size_bytes;
        order->from_disk_id = subject->disks[i]->disk_id;
        order->from_snapshot_id = snapshot_id;
        ret_new->list[at] = order;
    }
    return rv;
}

/* The cluster sees to all of it, whatever becomes of who asked. */
static void propose_task(struct api_call *call, Drover__VmBack *back, bool restart)
{
    char name[LIMIT_NAME_SIZE];
    Drover__DiskCreate unused;
    struct api_disk_names names;
    Drover__SnapshotTake keep = DROVER__SNAPSHOT_TAKE__INIT;
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    int rv = api_disk_order(&unused, &names);
    if (rv != 0) {
        api_refuse(call, rv, "random_unavailable", "cannot generate random numbers");
        return;
    }
    name_by_time(name, sizeof(name));
    keep.vm_id = order.vm_id = back->vm_id;
    keep.name = name;
    keep.uid = names.uid;
    order.back = back;
    order.keep = &keep;
    if (restart) {
        api_vm_restart_propose(call, &order);
        return;
    }
    Drover__VmRollback rollback = DROVER__VM_ROLLBACK__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    rollback.snapshot_id = back->snapshot_id;
    rollback.keep = &keep;
    command.what_case = DROVER__COMMAND__WHAT_VM_ROLLBACK;
    command.vm_rollback = &rollback;
    api_propose(call, &command, api_vm_answer_200);
}

void api_vm_back(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct subject subject;
    struct api_new_disks new_disks;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "to");
    const char *to = json_reader_text(&reader, "to", "");
    bool restart = json_reader_bool(&reader, "restart", false);
    bool save = json_reader_bool(&reader, "save", false) || restart;
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__DiskSnapshot *snapshot = find_subject(call, &subject) ? find_named(call, &subject, to) : NULL;
    if (snapshot == NULL || !api_rollback_room_check(call, snapshot->snapshot_id)) {
        return;
    }
    if (save && check_room(call, &subject, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    int rv = add_new(&subject, snapshot->snapshot_id, &new_disks);
    if (rv != 0) {
        api_refuse(call, rv, "random_unavailable", "cannot generate random numbers");
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmBack order = DROVER__VM_BACK__INIT;
    call->subject_id = subject.vm->vm_id;
    order.vm_id = subject.vm->vm_id;
    order.snapshot_id = snapshot->snapshot_id;
    order.new_disks = new_disks.list;
    order.n_new_disks = new_disks.count;
    command.what_case = DROVER__COMMAND__WHAT_VM_BACK;
    command.vm_back = &order;
    if (save) {
        propose_task(call, &order, restart);
    } else {
        api_propose(call, &command, api_vm_answer_200);
    }
}

/* ---- another VM, or disk ------------------------------------------------------------ */

/* What it is to be. */
struct clone {
    const char *name;
    uint64_t memory_bytes; /* 0: as the VM's; so `cpus` */
    uint32_t cpus;
    bool start;
    struct spec_copy_ip ip;
};

Drover__VmSpec *api_spec_copy(const Drover__VmSpec *spec)
{
    size_t size = drover__vm_spec__get_packed_size(spec);
    uint8_t *packed = malloc(size + 1);
    Drover__VmSpec *copy = NULL;
    if (packed != NULL) {
        (void)drover__vm_spec__pack(spec, packed); /* fills `size` */
        copy = drover__vm_spec__unpack(NULL, size, packed);
    }
    free(packed);
    return copy;
}

/* Which disk of the description that is, from 1; 0: its firmware's variables. */
static uint32_t place_in(const Drover__VmSpec *spec, uint64_t disk_id)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->disk_id == disk_id) {
            return (uint32_t)i + 1;
        }
    }
    return 0;
}

/* What the other VM must have for itself: the cluster makes it anew where it is empty. */
static int make_own(const struct subject *subject, Drover__VmSpec *spec, struct api_new_disks *new_disks,
                    struct error *err)
{
    int rv = record_set_string(&spec->instance_id, "");
    rv = rv == 0 ? record_set_string(&spec->tpm_id, "") : rv;
    rv = rv == 0 ? record_set_string(&spec->uuid, "") : rv;
    rv = rv == 0 ? record_set_string(&spec->usb, "") : rv; /* the other one has them */
    for (size_t i = 0; rv == 0 && i < spec->n_nics; i++) {
        rv = record_set_string(&spec->nics[i]->mac, "");
    }
    for (size_t i = 0; i < new_disks->count; i++) {
        new_disks->orders[i].vm_disk = place_in(subject->vm->spec, new_disks->orders[i].from_disk_id);
    }
    smbios_lines_drop_identity(spec->smbios);
    spec->protected_ = false;
    spec->vars_disk_id = 0;
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        Drover__DiskSpec *disk = spec->disks[i];
        bool made = false;
        for (size_t k = 0; k < new_disks->count; k++) {
            made |= new_disks->orders[k].vm_disk == i + 1;
        }
        if (made) {
            disk->disk_id = 0;
            rv = record_set_string(&disk->disk, "");
        } else if (!disk->readonly && !disk->cdrom) {
            return error_refuse(err, DROVER_EWRONGSTATE, "snapshot_disk_mismatch",
                                "disk '%.200s{disk}' of VM '%s{vm}' is not in the snapshot: choose another snapshot, "
                                "or detach that disk",
                                disk->disk[0] != '\0' ? disk->disk : disk->path, subject->vm->spec->name);
        }
    }
    return rv != 0 ? error_set(err, rv, "%s", err_text(rv)) : 0;
}

static void propose_clone(struct api_call *call, const struct subject *subject, uint64_t snapshot_id,
                          Drover__VmSpec *spec, bool start)
{
    struct error err = {0};
    struct api_new_disks new_disks;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    int rv = add_new(subject, snapshot_id, &new_disks);
    rv = rv != 0 ? error_refuse(&err, rv, "random_unavailable", "cannot generate random numbers")
                 : make_own(subject, spec, &new_disks, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    order.spec = spec;
    order.wanted = start ? DROVER__VM_WANTED__VM_WANTED_RUNNING : DROVER__VM_WANTED__VM_WANTED_STOPPED;
    order.new_disks = new_disks.list;
    order.n_new_disks = new_disks.count;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &order;
    api_propose(call, &command, api_vm_created);
}

static void clone_vm(struct api_call *call, const struct subject *subject, uint64_t snapshot_id,
                     const struct clone *clone)
{
    Drover__VmSpec *spec = api_spec_copy(subject->vm->spec);
    struct error err = {0};
    bool by_admin = call->who.role == DROVER__USER_ROLE__USER_ROLE_ADMIN;
    if (spec == NULL || record_set_string(&spec->name, clone->name) != 0 ||
        (!by_admin && api_describe_keep_rights(call, "", spec) != 0)) {
        api_fail(call, -ENOMEM, "out of memory");
    } else if (spec_copy_ip_apply(&clone->ip, spec, &err) != 0) {
        api_fail_err(call, &err);
    } else {
        spec->memory_bytes = clone->memory_bytes != 0 ? clone->memory_bytes : spec->memory_bytes;
        spec->cpus = clone->cpus != 0 ? clone->cpus : spec->cpus;
        propose_clone(call, subject, snapshot_id, spec, clone->start);
    }
    json_vm_spec_free(spec);
}

static void clone_disk(struct api_call *call, const struct subject *subject, uint64_t snapshot_id,
                       const struct clone *clone)
{
    struct api_new_disks new_disks;
    int rv = add_new(subject, snapshot_id, &new_disks);
    if (rv != 0 || new_disks.count == 0) {
        api_refuse(call, rv != 0 ? rv : DROVER_EWRONGSTATE, rv != 0 ? "random_unavailable" : "snapshot_in_progress",
                   rv != 0 ? "cannot generate random numbers"
                           : "the snapshot is still being created: wait until it is ready");
        return;
    }
    new_disks.orders[0].name = (char *)(uintptr_t)clone->name; /* only packed from */
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &new_disks.orders[0];
    api_propose(call, &command, api_disk_created);
}

void api_clone(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct subject subject;
    struct clone clone = {0};
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    json_reader_require(&reader, "snapshot");
    clone.name = json_reader_text(&reader, "name", "");
    const char *from = json_reader_text(&reader, "snapshot", "");
    if (strcmp(call->segments[0], "vms") == 0) {
        clone.memory_bytes = json_reader_size(&reader, "memory", true);
        clone.cpus = (uint32_t)json_reader_number(&reader, "cpus", 0, LIMIT_VCPUS, 0);
        clone.start = json_reader_bool(&reader, "start", true);
        spec_copy_ip_read(&reader, &clone.ip);
    }
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__DiskSnapshot *snapshot = find_subject(call, &subject) ? find_named(call, &subject, from) : NULL;
    if (snapshot == NULL) {
        return;
    }
    if (subject.vm != NULL) {
        clone_vm(call, &subject, snapshot->snapshot_id, &clone);
    } else {
        clone_disk(call, &subject, snapshot->snapshot_id, &clone);
    }
}
