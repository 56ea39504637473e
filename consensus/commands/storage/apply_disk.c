/* SPDX-License-Identifier: Apache-2.0 */
/* Disks of the cluster's, as operators want them. */
#include "consensus/commands/storage/apply_disk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/backup/apply_backup.h"
#include "consensus/commands/backup/apply_backup_lost.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/image/apply_image.h"
#include "consensus/commands/pool/apply_grant.h"
#include "consensus/commands/standby/apply_standby_start.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/storage/apply_bin.h"
#include "consensus/commands/storage/apply_snapshot.h"
#include "consensus/commands/storage/disk_check.h"
#include "consensus/commands/storage/disk_container.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/events/reason.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/image/image.h"
#include "consensus/state/pool/pool_condition.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/storage/write_cache.h"

#define SIZE_BYTES_MAX       (UINT64_C(1) << 48)
#define REPLICATED_BYTES_MAX (UINT64_C(16) << 40) /* limited by the space for DRBD's metadata (storage/volume.h) */
#define NFS_BYTES_MAX        (UINT64_C(64) << 40) /* QCOW2_SIZE_MAX */
#define ACCEPT_LEVEL         4u
#define WHY_SIZE             240
#define HOSTS_TEXT_SIZE      (DISK_COPIES_MAX * (STEP_NAME_SIZE + 8))

int apply_disk_check_size(struct apply_step *step, const char *name, uint64_t size_bytes)
{
    if (size_bytes != 0 && size_bytes <= SIZE_BYTES_MAX && size_bytes % DISK_SIZE_STEP == 0) {
        return 0;
    }
    return step_refusal(step, REFUSAL(DISK_SIZE_INVALID), name, (unsigned long long)size_bytes);
}

/* Below POOL_LEVEL, the log must replay as in the releases without this check. */
static int check_pool_limit(struct apply_step *step, const Drover__PoolRecord *pool, const char *name,
                            uint64_t size_bytes)
{
    char limit[DISK_SIZE_TEXT_SIZE];
    uint64_t limit_bytes = !pool_is_shared(pool)          ? REPLICATED_BYTES_MAX
                           : pool->kind == POOL_KIND(NFS) ? NFS_BYTES_MAX
                                                          : SIZE_BYTES_MAX;
    if (size_bytes <= limit_bytes || step->record->level < POOL_LEVEL) {
        return 0;
    }
    return step_refuse_field(
        step, DROVER_EBADINPUT, "disk_size_invalid", "size,disks[].size",
        "disk '%s{disk}' is too large for pool '%s{pool}': specify at most %s, or use several disks", name, pool->name,
        disk_capacity_size_text(limit_bytes, limit));
}

static int check_cache(struct apply_step *step, const char *name, Drover__DiskCacheMode mode, bool possible)
{
    if (write_cache_mode_name((uint64_t)mode) == NULL) {
        return step_refuse_field(step, DROVER_EBADINPUT, "disk_cache_invalid", "cache,disks[].cache",
                                 "cache must be " WRITE_CACHE_MODE_NAMES);
    }
    if (mode == WRITE_CACHE_MODE(WRITEBACK) && !possible) {
        return step_refuse_field(step, DROVER_EBADINPUT, "disk_cache_unsupported", "cache,disks[].cache",
                                 "disk '%s{disk}' cannot cache writes, because it belongs to a container or holds UEFI "
                                 "variables: use writethrough",
                                 name);
    }
    return 0;
}

/* ---- new ones ---------------------------------------------------------------------- */

static int check_new(struct apply_step *step, const Drover__DiskCreate *order, const char *name)
{
    if (!id_name_valid(name)) {
        return step_refusal(step, REFUSAL(NAME_INVALID_2), name);
    }
    if (step_disk_named(step, name) != NULL) {
        return step_refusal(step, REFUSAL(DISK_EXISTS), name, name);
    }
    if (order->copies > DISK_COPIES_MAX || order->n_host_ids > DISK_COPIES_MAX ||
        (order->copies != 0 && order->n_host_ids > order->copies)) {
        return step_refusal(step, REFUSAL(REPLICA_COUNT_INVALID), name);
    }
    if (step->record->n_disks + step->disks.added >= LIMIT_DISKS) {
        return step_refusal(step, REFUSAL(DISK_LIMIT), LIMIT_DISKS);
    }
    return apply_disk_check_size(step, name, order->size_bytes);
}

/* Those that are named first, then as disk_capacity_choose(). Returns how many, or the
 * refusal. */
static int choose_hosts(struct apply_step *step, uint64_t pool_id, const Drover__DiskCreate *order, const char *name,
                        uint64_t total_bytes, const Drover__VmSpec *spec, uint64_t ret_host_ids[DISK_COPIES_MAX])
{
    struct disk_capacity room;
    char why[WHY_SIZE], host_name[STEP_NAME_SIZE], size[DISK_SIZE_TEXT_SIZE];
    struct error err = {0};
    if (pool_condition_check_devices(step->record, pool_find(step->record, pool_id), &err) != 0) {
        return step_refuse_error(step, &err);
    }
    step_disk_room(step, &room);
    disk_capacity_weigh_pairs(&room);
    room.spec = spec;
    room.pool_id = pool_id;
    unsigned count = 0;
    for (size_t i = 0; i < order->n_host_ids; i++) {
        uint64_t host_id = order->host_ids[i];
        if (!disk_capacity_fits(&room, host_id, total_bytes, why, sizeof(why))) {
            return step_refusal(step, REFUSAL(HOST_UNFIT_FOR_DISK), name, disk_capacity_size_text(total_bytes, size),
                                step_host_name(step, host_id, host_name), why);
        }
        ret_host_ids[count++] = room.partner_id = host_id;
        disk_capacity_leave_out(&room, host_id);
    }
    unsigned wanted = order->copies == 0 ? DISK_COPIES_MAX : order->copies;
    count += disk_capacity_choose(&room, total_bytes, wanted - count, ret_host_ids + count);
    if (count == 0 || (order->copies != 0 && count < order->copies)) {
        disk_capacity_why(&room, total_bytes, why, sizeof(why));
        return step_refusal(step, REFUSAL(STORAGE_INSUFFICIENT),
                            count == 0 ? STEP_WORDING(step, STORAGE_INSUFFICIENT_PART)
                                       : STEP_WORDING(step, STORAGE_INSUFFICIENT_PART_2),
                            name, disk_capacity_size_text(total_bytes, size),
                            count == 0 ? "" : STEP_WORDING(step, STORAGE_INSUFFICIENT_PART_3), why);
    }
    return (int)count;
}

/* One that begins as a snapshot is on hosts that have it, and shares its data there until either is written to. */
static int choose_among(struct apply_step *step, uint64_t pool_id, const char *name, uint64_t size_bytes, int count,
                        uint64_t host_ids[DISK_COPIES_MAX])
{
    struct disk_capacity room;
    char host_name[STEP_NAME_SIZE], size[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
    int kept = 0;
    if (count <= 0 || step->record->level < 2) {
        return count;
    }
    step_disk_room(step, &room);
    room.pool_id = pool_id;
    for (int i = 0; i < count; i++) {
        uint64_t host_id = host_ids[i];
        if (disk_capacity_left(&room, host_id) >= size_bytes) {
            host_ids[kept++] = host_id;
        }
    }
    return kept > 0 ? kept
                    : step_refuse(step, DROVER_ENOCAPACITY, "storage_insufficient",
                                  "disk '%s{disk}' (%s) must be created on host %s, which has %s of free storage: add "
                                  "storage there, or delete disks",
                                  name, disk_capacity_size_text(size_bytes, size),
                                  step_host_name(step, host_ids[0], host_name),
                                  disk_capacity_size_text(disk_capacity_left(&room, host_ids[0]), left));
}

/* Returns 0 hosts, or the refusal. The server's space is thin, so only a full pool refuses. */
static int admit_shared(struct apply_step *step, const Drover__PoolRecord *pool, const Drover__DiskCreate *order,
                        const char *name, bool container, char ret_from[SNAPSHOT_VOLUME_SIZE])
{
    uint64_t unused[DISK_COPIES_MAX];
    const char *problem = !shared_pool_takes_disks(pool)                       ? "has not passed its test"
                          : shared_pool_first_host(step->record, pool, 0) == 0 ? "is unreachable"
                          : shared_pool_is_full(step->record, pool)            ? "is full"
                                                                               : NULL;
    if (problem != NULL) {
        return step_refuse(step, DROVER_ENOCAPACITY, "pool_unavailable",
                           "cannot create disk '%s{disk}': pool '%s{pool}' %s; see 'drover pool show %s'", name,
                           pool->name, problem, pool->name);
    }
    bool inherits = order->from_disk_id != 0 || order->backup != NULL || order->import_place != 0;
    if (!inherits && (order->copies != 0 || order->n_host_ids != 0)) {
        return step_refuse(step, DROVER_EBADINPUT, "disk_not_replicated",
                           "disks in the shared pool '%s{pool}' have no replicas: omit their number and hosts, or "
                           "choose a replicated pool",
                           pool->name);
    }
    if (container && pool->kind == DROVER__POOL_KIND__POOL_KIND_NFS) {
        return step_refuse(step, DROVER_EBADINPUT, "pool_unsupported",
                           "the NFS pool '%s{pool}' cannot hold containers: choose a replicated or Ceph pool",
                           pool->name);
    }
    int rv = order->version_place != 0  ? apply_standby_start_hosts(step, order, unused, ret_from)
             : order->from_disk_id != 0 ? apply_snapshot_hosts_for(step, order, unused, ret_from)
                                        : 0;
    return rv < 0 ? rv : 0;
}

static void tell_made(struct apply_step *step, const Drover__DiskRecord *disk)
{
    if (disk->n_copies == 0) {
        step_disk_event(step, EVENT_DISK_CREATED_IN_POOL, disk, 0, .disk = disk->name, .bytes = disk->size_bytes,
                        .pool = pool_of_disk(step->record, disk)->name);
    } else if (disk->n_copies == 1) {
        step_disk_event(step, EVENT_DISK_CREATED_SINGLE, disk, disk->copies[0]->host_id, .disk = disk->name,
                        .bytes = disk->size_bytes, .host = step_host_name_of(step, disk->copies[0]->host_id),
                        .degraded = disk->copies_wanted != 1);
    } else {
        step_disk_event(step, EVENT_DISK_CREATED, disk, disk->copies[0]->host_id, .disk = disk->name,
                        .bytes = disk->size_bytes, .host = step_host_name_of(step, disk->copies[0]->host_id),
                        .peer = step_host_name_of(step, disk->copies[1]->host_id));
    }
}

int apply_disk_find_pool(struct apply_step *step, const Drover__DiskCreate *order, const Drover__VmSpec *spec,
                         const Drover__PoolRecord **ret_pool)
{
    struct error err = {0};
    if (pool_resolve(step->record,
                     order->version_place != 0 && order->pool[0] == '\0' ? POOL_BUILTIN_NAME : order->pool, ret_pool,
                     &err) != 0) {
        return step_refuse_error(step, &err);
    }
    const Drover__DiskRecord *model = order->from_disk_id != 0 ? step_disk(step, order->from_disk_id) : NULL;
    if (model != NULL && order->pool[0] != '\0' && model->pool_id != (*ret_pool)->pool_id) {
        return step_refuse(step, DROVER_EBADINPUT, "clone_pool_differs",
                           "a clone is created in the pool of disk '%s{disk}': omit the pool, and move the clone later",
                           model->name);
    }
    bool follows = spec != NULL && order->vm_disk == 0 && order->pool[0] == '\0' && order->version_place == 0;
    for (size_t i = 0; follows && model == NULL && i < spec->n_disks; i++) {
        model = spec->disks[i]->disk_id != 0 ? step_disk(step, spec->disks[i]->disk_id) : NULL;
    }
    *ret_pool = model != NULL ? pool_of_disk(step->record, model) : *ret_pool;
    return 0;
}

int apply_disk_make(struct apply_step *step, const Drover__DiskCreate *order, const char *name, uint64_t total_bytes,
                    const Drover__VmSpec *spec, Drover__DiskRecord **ret_disk)
{
    uint64_t host_ids[DISK_COPIES_MAX] = {0};
    uint32_t slot = 0;
    char from[SNAPSHOT_VOLUME_SIZE] = "";
    bool container = false;
    const Drover__PoolRecord *pool = NULL;
    int rv = check_new(step, order, name);
    rv = rv != 0 ? rv : apply_disk_find_pool(step, order, spec, &pool);
    rv = rv != 0 ? rv : check_pool_limit(step, pool, name, order->size_bytes);
    rv = rv != 0 ? rv : disk_container_check_new(step, order, spec, &container);
    bool can_cache = !container && (spec == NULL || order->vm_disk != 0);
    rv = rv != 0 ? rv : check_cache(step, name, order->cache, can_cache);
    rv = rv != 0 ? rv : disk_check_names(step, order, &slot);
    rv = rv != 0 ? rv : apply_backup_check_disk(step, order, name);
    if (rv != 0) {
        return rv;
    }
    int count =
        pool_is_shared(pool)        ? admit_shared(step, pool, order, name, container, from)
        : order->version_place != 0 ? choose_among(step, pool->pool_id, name, total_bytes,
                                                   apply_standby_start_hosts(step, order, host_ids, from), host_ids)
        : order->from_disk_id != 0  ? choose_among(step, pool->pool_id, name, total_bytes,
                                                   apply_snapshot_hosts_for(step, order, host_ids, from), host_ids)
                                    : choose_hosts(step, pool->pool_id, order, name, total_bytes, spec, host_ids);
    if (count < 0) {
        return count;
    }
    Drover__DiskRecord *disk = step_disk_new(step);
    if (disk == NULL) {
        return -ENOMEM;
    }
    step_set_string(step, &disk->name, name);
    step_set_string(step, &disk->uid, order->uid);
    step_set_string(step, &disk->secret, order->secret);
    step_set_string(step, &disk->made_from, from);
    disk->pool_id = pool->pool_id;
    disk->pool_kind = pool->kind;
    apply_grant_initialize(step, disk);
    disk->size_bytes = order->size_bytes;
    disk->image_id = order->image[0] != '\0' ? image_find_name(apply_image_list(step), order->image)->image_id : 0;
    disk->backup = order->backup != NULL ? record_copy(order->backup) : NULL;
    if (order->backup != NULL && disk->backup == NULL) {
        return -ENOMEM;
    }
    if (order->backup != NULL && step->record->level >= 2) {
        step_set_string(step, &disk->restored_uid, backup_find(step->record, order->backup->backup_id)->uid);
        step_task_begin(step, &disk->restore);
    }
    disk->container = container;
    disk->receiving = order->receive;
    disk->import_place = step->imports.changed != NULL ? order->import_place : 0;
    disk->importing = disk->import_place != 0;
    disk->copies_wanted = pool_is_shared(pool) ? 0 : order->copies == 0 ? DISK_COPIES_MAX : order->copies;
    disk->slot = slot;
    disk->created_unix_ms = step->command->at_unix_ms;
    for (int i = 0; i < count; i++) {
        if (step_disk_copy_add(step, disk, host_ids[i], NULL) != 0) {
            return -ENOMEM;
        }
    }
    disk->writeback = can_cache && write_cache_choose(step->record, disk, order->cache);
    *ret_disk = disk;
    tell_made(step, disk);
    return step->no_memory ? -ENOMEM : 0;
}

int apply_disk_create(struct apply_step *step, const Drover__DiskCreate *order)
{
    Drover__DiskRecord *disk = NULL;
    if (order->receive &&
        (step->record->level < 2 || order->image[0] != '\0' || order->backup != NULL || order->from_disk_id != 0)) {
        return step_refuse(step, DROVER_EWRONGSTATE, step->record->level < 2 ? "level_too_low" : "disk_not_empty",
                           step->record->level < 2
                               ? "the hosts are being updated: until that is done, create the disk from an image"
                               : "a disk that receives uploaded data must start empty");
    }
    int rv = apply_disk_make(step, order, order->name, order->size_bytes, NULL, &disk);
    step->result->result_id = disk != NULL ? disk->disk_id : 0;
    return rv;
}

/* ---- others ------------------------------------------------------------------------ */

/* NULL after a refusal (DROVER_ENOTFOUND). */
static const Drover__DiskRecord *find(struct apply_step *step, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = step_disk(step, disk_id);
    if (disk == NULL || disk->removing || disk->bin_id != 0) {
        (void)step_disk_refuse_unknown(step, disk_id);
        return NULL;
    }
    return disk;
}

/* Nobody has written to it yet. */
static bool holds_nothing(const Drover__DiskRecord *disk)
{
    bool made = disk->shared != NULL && disk->shared->stored_bytes != 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        made |= !step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_MAKING);
    }
    return !made || disk_is_unfilled(disk);
}

int apply_disk_delete(struct apply_step *step, const Drover__DiskDelete *order)
{
    const Drover__DiskRecord *before = find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    const Drover__VmRecord *vm = before->vm_id != 0 ? step_vm(step, before->vm_id) : NULL;
    if (vm != NULL && vm->spec->protected_) {
        return step_refuse(
            step, DROVER_EINUSE, "vm_protected",
            "disk '%s{disk}' belongs to VM '%s{vm}', which is protected: run 'drover vm set %s --unprotected' first",
            before->name, vm->spec->name, vm->spec->name);
    }
    if (vm != NULL) {
        return step_refuse_field(step, DROVER_EINUSE, "disk_in_use", "disks[].path",
                                 "disk '%s{disk}' is attached to VM '%s{vm}': detach it first, or delete both ('drover "
                                 "vm delete %s --disks')",
                                 before->name, vm->spec->name, vm->spec->name);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    step->result->result_id = order->disk_id;
    if (disk == NULL || !apply_bin_is_used(step) || holds_nothing(disk)) {
        return disk == NULL ? -ENOMEM : apply_disk_remove(step, disk);
    }
    apply_bin_disk(step, disk);
    step_disk_event(step, EVENT_DISK_DELETED_TO_BIN, disk, 0, .disk = disk->name);
    return apply_bin_add(step, NULL);
}

int apply_disk_drop(struct apply_step *step, Drover__DiskRecord *disk)
{
    disk->removing = true;
    disk->leaving_host_id = 0;
    disk->vm_id = 0;
    record_free(disk->task);
    disk->task = NULL;
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (!step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
            step_disk_copy_set(step, disk->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING,
                               REASON(REPLICA_DISK_DELETED));
        }
    }
    apply_snapshots_remove(disk);
    return apply_image_release(step, disk->image_id, disk->disk_id);
}

int apply_disk_remove(struct apply_step *step, Drover__DiskRecord *disk)
{
    int rv = apply_disk_drop(step, disk);
    step_disk_event(step, EVENT_DISK_DELETED, disk, 0, .disk = disk->name);
    return rv;
}

int apply_disk_grow(struct apply_step *step, const Drover__DiskGrow *order)
{
    const Drover__DiskRecord *before = find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    int rv = apply_disk_check_size(step, before->name, order->size_bytes);
    if (rv != 0 || order->size_bytes == before->size_bytes) {
        return rv;
    }
    char now[DISK_SIZE_TEXT_SIZE], text[DISK_SIZE_TEXT_SIZE], name[STEP_NAME_SIZE];
    (void)disk_capacity_size_text(before->size_bytes, now);
    if (order->size_bytes < before->size_bytes) {
        return step_refuse_field(step, DROVER_EBADINPUT, "disk_cannot_shrink", "size",
                                 "disk '%s{disk}' has %s and cannot shrink: specify a larger size", before->name, now);
    }
    rv = check_pool_limit(step, pool_of_disk(step->record, before), before->name, order->size_bytes);
    if (rv != 0) {
        return rv;
    }
    struct disk_capacity room;
    step_disk_room(step, &room);
    room.pool_id = before->pool_id;
    for (size_t i = 0; i < before->n_copies; i++) {
        uint64_t host_id = before->copies[i]->host_id;
        uint64_t left = disk_capacity_left(&room, host_id);
        if (!step_disk_copy_is(before->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING) &&
            left < order->size_bytes - before->size_bytes) {
            return step_refuse(
                step, DROVER_ENOCAPACITY, "storage_insufficient",
                "cannot resize disk '%s{disk}': host %s has %s of free storage; add storage there, or move the disk",
                before->name, step_host_name(step, host_id, name), disk_capacity_size_text(left, text));
        }
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    step->result->result_id = order->disk_id;
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->size_bytes = order->size_bytes;
    step_disk_event(step, EVENT_DISK_GROWN, disk, 0, .disk = disk->name, .previous_bytes = before->size_bytes,
                    .bytes = disk->size_bytes);
    return 0;
}

int apply_disk_set(struct apply_step *step, const Drover__DiskSet *order)
{
    const Drover__DiskRecord *before = find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    bool possible = write_cache_is_possible(step->record, before);
    int rv = check_cache(step, before->name, order->cache, possible);
    if (rv != 0) {
        return rv;
    }
    bool writeback = possible && write_cache_choose(step->record, before, order->cache);
    step->result->result_id = order->disk_id;
    if (writeback == !!before->writeback) {
        return 0;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->writeback = writeback;
    step_disk_event(step, EVENT_DISK_CACHE_SET, disk, 0, .disk = disk->name, .enabled = writeback);
    return 0;
}

/* ---- other hosts ------------------------------------------------------------------- */

static unsigned count_copies(const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += !step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING);
    }
    return count;
}

static int check_drop(struct apply_step *step, const Drover__DiskRecord *disk, uint64_t host_id, bool moves)
{
    char name[STEP_NAME_SIZE];
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    (void)step_host_name(step, host_id, name);
    if (copy == NULL || step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
        return step_refuse(step, DROVER_ENOTFOUND, "replica_not_found",
                           "disk '%s{disk}' has no replica on host %s: see 'drover disk show %s'", disk->name, name,
                           disk->name);
    }
    if (moves && count_copies(disk) == 1) {
        return 0; /* it stays until the new one is current */
    }
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    if (vm != NULL &&
        (vm->owner_host_id == host_id || (vm->migration != NULL && vm->migration->target_host_id == host_id))) {
        return step_refuse(
            step, DROVER_EINUSE, "replica_in_use",
            "VM '%s{vm}' is using the replica of disk '%s{disk}' on host %s: migrate it first ('drover vm migrate %s')",
            vm->spec->name, disk->name, name, vm->spec->name);
    }
    if (disk->task != NULL && disk->task->host_id == host_id) {
        return disk_check_no_task(step, disk);
    }
    if (!step_disk_goes_on_without(disk, host_id)) {
        return step_refuse(
            step, DROVER_EINUSE, "last_current_replica",
            "host %s has the only in-sync replica of disk '%s{disk}': wait until another replica is in sync "
            "(see 'drover disk show %s')",
            name, disk->name, disk->name);
    }
    return 0;
}

static int check_add(struct apply_step *step, const Drover__DiskRecord *disk, uint64_t host_id, unsigned count)
{
    char name[STEP_NAME_SIZE], why[WHY_SIZE], size[DISK_SIZE_TEXT_SIZE];
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    (void)step_host_name(step, host_id, name);
    if (copy != NULL && copy->kept) {
        return step_refuse(
            step, DROVER_EEXISTS, "replica_kept",
            "host %s has a kept replica of disk '%s{disk}': choose another host, or see 'drover disk show %s'", name,
            disk->name, disk->name);
    }
    if (copy != NULL) {
        bool goes = step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING);
        return step_refuse(step, DROVER_EEXISTS, "replica_exists", "host %s %s disk '%s{disk}'%s", name,
                           goes ? "is still removing an old replica of" : "already has a replica of", disk->name,
                           goes ? ": try again later" : ": choose another host");
    }
    if (disk->made_from[0] != '\0') { /* all of its first copies are alike */
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_ready",
                           "disk '%s{disk}' is being created from a snapshot: try again when it is ready", disk->name);
    }
    if (count > DISK_COPIES_MAX) {
        return step_refuse(
            step, DROVER_ELIMIT, "replica_limit",
            "disk '%s{disk}' already has the maximum of two replicas: specify which one to move ('drover disk "
            "move %s --from NODE --to NODE')",
            disk->name, disk->name);
    }
    struct disk_capacity room;
    step_disk_room(step, &room);
    room.pool_id = disk->pool_id;
    if (!disk_capacity_fits(&room, host_id, disk->size_bytes, why, sizeof(why))) {
        return step_refuse(step, DROVER_ENOCAPACITY, "host_unfit_for_disk",
                           "cannot place disk '%s{disk}' (%s) on host %s, which %s: choose another host", disk->name,
                           disk_capacity_size_text(disk->size_bytes, size), name, why);
    }
    struct error err = {0};
    return replica_space_check_resync(step->record, disk, host_id, &err) != 0 ? step_refuse_error(step, &err) : 0;
}

/* While nothing was written, all copies are made together: they are told apart from those
 * before. */
static void renew(struct apply_step *step, Drover__DiskRecord *disk)
{
    for (size_t i = 0; !step_disk_has_current(disk) && i < disk->n_copies; i++) {
        if (step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_MAKING)) {
            disk->copies[i]->changed_index = step->index;
        }
    }
}

/* Nothing has shown yet that the source of its replacement can read every block. */
static void drop_replica(struct apply_step *step, Drover__DiskCopy *copy, bool replaced)
{
    bool half_filled = copy->half_filled;
    copy->kept |= replaced && step->record->level >= LOST_BLOCKS_LEVEL &&
                  !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_MAKING);
    step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_REMOVING, REASON(REPLICA_DROPPED));
    copy->half_filled = copy->kept && half_filled;
}

static int place(struct apply_step *step, Drover__DiskRecord *disk, const Drover__DiskPlace *order)
{
    char from[STEP_NAME_SIZE];
    (void)step_host_name(step, order->drop_host_id, from);
    bool waits = order->add_host_id != 0 && order->drop_host_id != 0 && count_copies(disk) == 1;
    if (waits) {
        disk->leaving_host_id = order->drop_host_id;
    } else if (order->drop_host_id != 0) {
        drop_replica(step, step_disk_copy_edit(disk, order->drop_host_id), order->add_host_id != 0);
    }
    if (order->add_host_id != 0 && step_disk_copy_add(step, disk, order->add_host_id, REASON(REPLICA_NEW)) != 0) {
        return -ENOMEM;
    }
    unsigned count = count_copies(disk);
    if (order->add_host_id == 0) {
        disk->copies_wanted = count;
    } else if (order->drop_host_id == 0 && count > disk->copies_wanted) {
        disk->copies_wanted = count;
    }
    renew(step, disk);
    step_disk_settle(step, disk);
    if (order->add_host_id == 0) {
        step_disk_event(step, EVENT_REPLICA_DROPPED, disk, order->drop_host_id, .disk = disk->name,
                        .host = step_host_name_of(step, order->drop_host_id));
    } else {
        step_disk_event(step, EVENT_REPLICA_ADDED, disk, order->add_host_id, .disk = disk->name,
                        .host = step_host_name_of(step, order->add_host_id),
                        .previous = step_host_name_of(step, order->drop_host_id));
    }
    return 0;
}

int apply_disk_place(struct apply_step *step, const Drover__DiskPlace *order)
{
    /* Also what is in the bin gets a new copy when a host is lost. */
    const Drover__DiskRecord *record = step_disk(step, order->disk_id);
    const Drover__DiskRecord *before =
        record != NULL && record->bin_id != 0 && !record->removing ? record : find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    int rv = disk_check_replicated(step, before);
    if (rv == 0 && order->add_host_id == 0 && order->drop_host_id == 0) {
        rv = step_refuse(step, DROVER_EBADINPUT, "replica_host_missing",
                         "specify the host for a replica of disk '%s{disk}'", before->name);
    }
    if (rv == 0 && order->drop_host_id != 0) {
        rv = check_drop(step, before, order->drop_host_id, order->add_host_id != 0);
    }
    if (rv == 0 && order->add_host_id != 0) {
        bool goes = order->drop_host_id != 0 && count_copies(before) > 1;
        rv = check_add(step, before, order->add_host_id, count_copies(before) + 1 - (goes ? 1 : 0));
    }
    if (rv != 0) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    step->result->result_id = order->disk_id;
    return disk == NULL ? -ENOMEM : place(step, disk, order);
}

/* ---- an operator's choice ---------------------------------------------------------- */

/* It is no longer one of the pair, but still has its data. */
static bool is_retired(const Drover__DiskRecord *disk, const Drover__DiskCopy *copy)
{
    return replica_move_retains(disk, copy->host_id) ||
           (copy->kept && step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING));
}

/* A failed disk may be complete: a cluster restore marks each fill in its backup as failed. */
static bool awaits_acceptance(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    return step->record->level >= ACCEPT_LEVEL && disk->task == NULL && disk->fault[0] != '\0';
}

static int accept_data(struct apply_step *step, const Drover__DiskRecord *before, bool half_filled)
{
    if (!half_filled) {
        return step_refuse(step, DROVER_EWRONGSTATE, "replica_incomplete",
                           "disk '%s{disk}' is marked as failed, and may be incomplete: "
                           "add --half-filled to accept its data",
                           before->name);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    uint64_t image_id = disk->image_id;
    step->result->result_id = disk->disk_id;
    STEP_CLEAR_REASON(disk, fault);
    disk->image_id = 0;
    disk->receiving = false;
    disk->importing = false;
    apply_backup_lost_restore(step, disk);
    record_free(disk->backup);
    disk->backup = NULL;
    return apply_image_release(step, image_id, disk->disk_id);
}

static int check_use(struct apply_step *step, const Drover__DiskRecord *disk, uint64_t host_id, bool half_filled)
{
    char name[STEP_NAME_SIZE];
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    (void)step_host_name(step, host_id, name);
    if (copy == NULL || (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING) && !is_retired(disk, copy)) ||
        step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_MAKING)) {
        return step_refuse(step, DROVER_ENOTFOUND, "replica_has_no_data",
                           "host %s has no data of disk '%s{disk}': see 'drover disk show %s'", name, disk->name,
                           disk->name);
    }
    if (vm != NULL) {
        char owner[STEP_NAME_SIZE];
        return step_refuse_field(
            step, DROVER_EINUSE, "disk_in_use", "disks[].path",
            "VM '%s{vm}' is using disk '%s{disk}' on host %s: shut it down first ('drover vm shutdown %s')",
            vm->spec->name, disk->name, step_host_name(step, vm->owner_host_id, owner), vm->spec->name);
    }
    if (copy->half_filled && !half_filled) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "replica_incomplete",
            "the replica of disk '%s{disk}' on host %s is inconsistent: the other replica failed during its resync. "
            "Use a "
            "snapshot ('drover disk snapshots %s') or a backup, or add --half-filled to salvage the data",
            disk->name, name, disk->name);
    }
    return awaits_acceptance(step, disk) ? 0 : disk_check_no_task(step, disk);
}

int apply_disk_use(struct apply_step *step, const Drover__DiskUse *order)
{
    const Drover__DiskRecord *before = find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    bool accepts = awaits_acceptance(step, before);
    if (accepts && before->shared != NULL) {
        return accept_data(step, before, order->half_filled);
    }
    int rv = disk_check_replicated(step, before);
    rv = rv != 0 ? rv : check_use(step, before, order->host_id, order->half_filled);
    rv = rv == 0 && accepts ? accept_data(step, before, order->half_filled) : rv;
    if (rv != 0) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    step->result->result_id = order->disk_id;
    if (disk == NULL) {
        return -ENOMEM;
    }
    bool retained = is_retired(disk, disk_copy(disk, order->host_id));
    if (retained) {
        step_disk_new_pair(step, disk);
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        if (retained && copy->host_id != order->host_id) { /* their bitmaps are about each other, not about this one */
            step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_REMOVING, REASON(REPLICA_NOT_CHOSEN));
        } else if (copy->host_id == order->host_id) {
            bool half_filled = copy->half_filled;
            step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_CURRENT, REASON(REPLICA_CHOSEN));
            copy->half_filled = half_filled; /* its host must know */
        } else if (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT) ||
                   step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_FILLING)) {
            step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_BEHIND, REASON(REPLICA_NOT_CHOSEN));
        }
    }
    if (disk->vm_id != 0 && step_vm(step, disk->vm_id) != NULL) {
        Drover__VmRecord *vm = step_edit_vm(step, disk->vm_id);
        if (vm == NULL) {
            return -ENOMEM;
        }
        vm_hardware_renew_generation(step, vm); /* this copy may be older than what its guest has seen */
    }
    disk->writer_host_id = order->host_id;
    disk->leaving_host_id = 0;
    step_disk_event(step, EVENT_REPLICA_CHOSEN, disk, order->host_id, .disk = disk->name,
                    .host = step_host_name_of(step, order->host_id));
    step_disk_settle(step, disk);
    return 0;
}
