/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/restore/restore_order.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/smbios_lines.h"
#include "base/id.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/restore/restore_plan.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/backup/backup_excluded.h"
#include "consensus/state/backup/backup_lost.h"
#include "consensus/state/backup/backup_policy.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/write_cache.h"

/* ---- checks ---- */

static int check_vm(const struct restore_request *request, const Drover__VmRecord *vm, struct error *err)
{
    if (request->backup->vm_id != 0 && vm->vm_id != request->backup->vm_id) {
        return error_refuse_field(err, DROVER_EWRONGSTATE, "vm_exists", "name",
                                  "another VM '%s{vm}' exists: restore under a new name (--as NAME)", vm->spec->name);
    }
    if (vm->owner_host_id != 0 && !(request->start && request->restart)) {
        return error_refuse(err, DROVER_EWRONGSTATE, "vm_running",
                            "VM '%s{vm}' is running: shut it down first, or restore under a new name (--as NAME)",
                            vm->spec->name);
    }
    if (vm->owner_host_id != 0 && vm->next_start == NULL && vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING &&
        vm->wanted != DROVER__VM_WANTED__VM_WANTED_PAUSED) {
        return error_refuse(err, DROVER_EWRONGSTATE, "vm_stopping",
                            "VM '%s{vm}' is shutting down: try again when it has stopped", vm->spec->name);
    }
    return 0;
}

/* Disks may promise more than a host has. What a restore brings is there at once, and would stand still half-way. */
static int check_room(const struct cluster_state *state, const struct restore_request *request,
                      const struct restore_target *target, struct error *err)
{
    const Drover__BackupRecord *backup = request->backup;
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t host_ids[DISK_COPIES_MAX];
    bool known = backup->data_bytes != 0 && request->pool_observed != NULL;
    unsigned count = known ? restore_plan_hosts(target, host_ids) : 0;
    uint64_t data_bytes = restore_pool_data(target, POOL_BUILTIN_ID, restore_plan_data(backup));
    for (unsigned i = 0; i < count; i++) {
        char needs[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
        const Drover__PoolStatus *pool = request->pool_observed(request->owner, host_ids[i]);
        uint64_t free_bytes =
            pool != NULL && pool->size_bytes > pool->used_bytes ? pool->size_bytes - pool->used_bytes : 0;
        if (pool != NULL && pool->size_bytes != 0 && data_bytes > free_bytes) {
            const char *host = cluster_state_host(state, host_ids[i])->name;
            return error_refuse(
                err, DROVER_ENOSPACE, "storage_insufficient",
                "the backup has %s, but host '%s{host}' has %s of free storage: add a device there (drover "
                "storage add %s DEVICE)%s, or delete unattached disks (drover disk list)",
                disk_capacity_size_text(data_bytes, needs), host, disk_capacity_size_text(free_bytes, left), host,
                record->n_bin > 0 ? ", empty the recycle bin (drover recycle-bin empty)" : "");
        }
    }
    return backup->data_bytes != 0
               ? restore_pool_reserve(target, restore_plan_data(backup), (uint64_t[POOLS_MAX]){0}, err)
               : 0;
}

/* ---- the specification ---- */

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

/* Under another name, it is another VM. */
static int set_identity(const Drover__BackupRecord *backup, const char *name, Drover__VmSpec *spec)
{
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
    if (other) {
        smbios_lines_drop_identity(spec->smbios);
    }
    spec->protected_ = spec->protected_ && !other;
    spec->vars_disk_id = 0;
    return rv;
}

/* A restore undoes no later decision about the VM's permissions, backup policy or protection. */
static int keep_decisions(const Drover__ClusterState *record, const Drover__VmSpec *current, Drover__VmSpec *spec)
{
    char *tags = role_binding_tags_keep(record, current->tags, spec->tags);
    int rv = tags != NULL ? record_set_string(&spec->tags, tags) : -ENOMEM;
    free(tags);
    spec->protected_ = current->protected_;
    return rv != 0 ? rv : backup_policy_keep_tags(record, current->tags, spec);
}

/* ---- the disks ---- */

/* Clears what tied the disk to its former storage. */
static void detach(Drover__DiskSpec *disk)
{
    disk->disk_id = 0;
    record_clear_string(&disk->disk);
    record_clear_string(&disk->format);
    record_clear_string(&disk->key_file);
}

/* The disk keeps its options. Its boot order and PCI address yield to the backup's, which they might collide with. */
static int keep(const Drover__DiskSpec *current, Drover__DiskSpec **slot)
{
    Drover__DiskSpec *disk = record_copy(current);
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->since_epoch = 0;
    disk->boot = *slot != NULL ? (*slot)->boot : 0;
    disk->next_boot = *slot != NULL ? (*slot)->next_boot : 0;
    record_clear_string(&disk->place); /* it gets its present one again, if that is free */
    record_free(*slot);
    *slot = disk;
    return 0;
}

static int append(Drover__VmSpec *spec, const Drover__DiskSpec *current)
{
    Drover__DiskSpec **larger = reallocarray(spec->disks, spec->n_disks + 1, sizeof(Drover__DiskSpec *));
    if (larger == NULL) {
        return -ENOMEM;
    }
    spec->disks = larger;
    larger[spec->n_disks] = NULL;
    int rv = keep(current, &larger[spec->n_disks]);
    spec->n_disks += rv == 0;
    return rv;
}

/* `vm_disk` as in DiskCreate, and `saved_disk` as in BackupDisk. NULL: there are too many. */
static Drover__DiskCreate *add_disk(struct restore_order *order, uint32_t vm_disk, uint32_t saved_disk,
                                    uint64_t size_bytes)
{
    if (order->count == RESTORE_ORDER_DISKS) {
        return NULL;
    }
    Drover__DiskCreate *disk = &order->disks[order->count];
    order->list[order->count++] = disk;
    drover__disk_create__init(disk);
    disk->size_bytes = size_bytes;
    disk->vm_disk = vm_disk;
    if (order->target.record->n_pools > 0) {
        disk->pool = restore_pool_choose(&order->target, saved_disk)->name;
    }
    if (vm_disk != 0 && vm_disk <= order->spec->n_disks) {
        detach(order->spec->disks[vm_disk - 1]);
    }
    return disk;
}

static int add_saved(const Drover__BackupRecord *backup, const struct backup_excluded_kept *kept,
                     struct restore_order *order)
{
    for (size_t i = 0; i < backup->n_disks; i++) {
        const Drover__BackupDisk *saved = backup->disks[i];
        if (saved->vm_disk != 0 && saved->vm_disk <= LIMIT_VM_DISKS && kept->in_place[saved->vm_disk - 1] != NULL) {
            continue;
        }
        Drover__DiskCreate *disk = add_disk(order, saved->vm_disk, saved->vm_disk, saved->size_bytes);
        if (disk == NULL) {
            return DROVER_EMALFORMED;
        }
        disk->backup = &order->from[order->count - 1];
        drover__disk_backup__init(disk->backup);
        disk->backup->backup_id = backup->backup_id;
        disk->backup->place = saved->place;
    }
    return 0;
}

static void omit(Drover__VmSpec *spec, size_t position, struct restore_order *order)
{
    record_free(spec->disks[position]);
    spec->n_disks--;
    memmove(spec->disks + position, spec->disks + position + 1,
            (spec->n_disks - position) * sizeof(Drover__DiskSpec *));
    for (size_t i = 0; i < order->count; i++) {
        order->disks[i].vm_disk -= order->disks[i].vm_disk > position;
    }
}

/* The excluded disks that `vm` has stay attached. The others are created empty, or omitted. */
static int add_disks(const Drover__BackupRecord *backup, const Drover__VmRecord *vm, bool skip,
                     struct restore_order *order, struct error *err)
{
    struct backup_excluded_kept kept;
    Drover__VmSpec *spec = order->spec;
    backup_excluded_match(backup, vm != NULL ? vm->spec : NULL, &kept);
    int rv = spec->n_disks <= LIMIT_VM_DISKS ? add_saved(backup, &kept, order) : DROVER_EMALFORMED;
    if (rv != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    if (order->count == 0 || (order->count == 1 && order->disks[0].vm_disk == 0 && backup->n_disks > 1)) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "backup_all_disks_excluded",
            "all disks of this backup are excluded by now, and would stay unchanged: include one ('drover vm set "
            "%s{vm} --disk DISK,backup'), or restore under a new name (--as NAME)",
            spec->name);
    }
    for (size_t i = 0, at = 0; rv == 0 && i < backup->spec->n_disks; i++) {
        uint64_t size_bytes = skip ? 0 : backup_excluded_size(backup, i);
        if (kept.in_place[i] != NULL) {
            rv = keep(kept.in_place[i], &spec->disks[at++]);
        } else if (!backup->spec->disks[i]->no_backup) {
            at++;
        } else if (size_bytes != 0) {
            rv = add_disk(order, (uint32_t)++at, (uint32_t)i + 1, size_bytes) != NULL ? 0 : DROVER_EMALFORMED;
        } else {
            omit(spec, at, order);
        }
    }
    if (rv == 0 && spec->n_disks + kept.added_count > LIMIT_VM_DISKS) {
        return error_refuse(err, DROVER_ELIMIT, "restore_disk_limit",
                            "with its excluded disks, the restored VM would have more than %d: detach one first",
                            LIMIT_VM_DISKS);
    }
    for (size_t i = 0; rv == 0 && i < kept.added_count; i++) {
        rv = append(spec, kept.added[i]);
    }
    return rv == 0 ? 0 : error_set(err, rv, "%s", err_text(rv));
}

/* A guest that sends no flushes may depend on its disks' mode. */
static void keep_cache_modes(const Drover__ClusterState *record, struct restore_order *order)
{
    for (size_t i = 0; i < order->count; i++) {
        uint32_t number = order->disks[i].vm_disk;
        bool listed = number != 0 && number <= order->spec->n_disks;
        const Drover__DiskSpec *replaced =
            listed ? restore_pool_replaced(order->vm->spec, order->spec, number - 1) : NULL;
        const Drover__DiskRecord *disk = replaced != NULL ? disk_find(record, replaced->disk_id) : NULL;
        order->disks[i].cache = disk != NULL ? write_cache_mode_of(disk) : WRITE_CACHE_MODE(AUTO);
    }
}

/* ---- the command ---- */

static void set_command(struct restore_order *order, bool start)
{
    Drover__Command *command = &order->command;
    drover__command__init(command);
    if (order->vm == NULL) {
        drover__vm_create__init(&order->create);
        order->create.wanted = start ? DROVER__VM_WANTED__VM_WANTED_RUNNING : DROVER__VM_WANTED__VM_WANTED_STOPPED;
        order->create.spec = order->spec;
        order->create.new_disks = order->list;
        order->create.n_new_disks = order->count;
        command->what_case = DROVER__COMMAND__WHAT_VM_CREATE;
        command->vm_create = &order->create;
    } else if (order->vm->owner_host_id == 0) {
        drover__vm_update__init(&order->update);
        order->update.vm_id = order->vm->vm_id;
        order->update.start = start;
        order->update.spec = order->spec;
        order->update.new_disks = order->list;
        order->update.n_new_disks = order->count;
        command->what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
        command->vm_update = &order->update;
    } else {
        drover__vm_restart__init(&order->restart);
        order->restart.vm_id = order->vm->vm_id;
        order->restart.spec = order->spec;
        order->restart.new_disks = order->list;
        order->restart.n_new_disks = order->count;
        command->what_case = DROVER__COMMAND__WHAT_VM_RESTART;
        command->vm_restart = &order->restart;
    }
}

int restore_order_make(const struct cluster_state *state, const struct restore_request *request,
                       struct restore_order *ret_order, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__BackupRecord *backup = request->backup;
    const Drover__VmRecord *vm = cluster_state_vm_by_name(state, request->name);
    *ret_order = (struct restore_order){.vm = vm, .target = {record, backup, vm, NULL}};
    if (backup->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE || backup->n_disks > RESTORE_ORDER_DISKS) {
        return error_refuse(err, DROVER_EWRONGSTATE, "backup_not_done",
                            "this backup is not complete: choose another ('drover backup status')");
    }
    int rv = vm != NULL ? check_vm(request, vm, err) : 0;
    if (rv == 0 && request->pool != NULL && request->pool[0] != '\0') {
        rv = pool_resolve(record, request->pool, &ret_order->target.pool, err);
    }
    const Drover__PoolRecord *pool = ret_order->target.pool;
    if (rv == 0 && pool != NULL && pool_is_shared(pool) && backup_lost_bytes(backup) != 0) {
        return error_refuse(err, DROVER_EBADINPUT, "pool_unsupported",
                            "this backup has lost blocks, which pool '%s{pool}' cannot repair: choose a replicated "
                            "pool, or an earlier backup",
                            pool->name);
    }
    rv = rv != 0 ? rv : check_room(state, request, &ret_order->target, err);
    if (rv != 0) {
        return rv;
    }
    Drover__VmSpec *spec = ret_order->spec = record_copy(backup->spec);
    if (spec == NULL || empty_drives(record, spec) != 0 || set_identity(backup, request->name, spec) != 0 ||
        (vm != NULL && keep_decisions(record, vm->spec, spec) != 0)) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    rv = add_disks(backup, vm, request->skip_excluded, ret_order, err);
    if (rv == 0 && vm != NULL && !spec->container && record->level >= WRITE_CACHE_LEVEL) {
        keep_cache_modes(record, ret_order);
    }
    set_command(ret_order, request->start);
    return rv;
}

void restore_order_done(struct restore_order *order)
{
    record_free(TAKE(order->spec));
}
