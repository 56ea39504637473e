/* SPDX-License-Identifier: Apache-2.0 */
/* The rules that hold for disks of the cluster's between any two commands
 * (cluster_state_valid.c). */
#include "consensus/commands/storage/disk_valid.h"

#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "base/replica/lost_sector.h"
#include "consensus/commands/storage/apply_snapshot.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/disk_container.h"
#include "consensus/commands/storage/lost_record.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/image/image.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"

#define BROKEN(...) (error_set(err, DROVER_EMALFORMED, __VA_ARGS__), false)
#define NAMES_SIZE  (4u * LIMIT_DISKS)

/* What disks have for themselves. */
struct seen {
    uint8_t slots[LIMIT_DISKS];
    uint16_t names[NAMES_SIZE]; /* by hash: a disk's position and 1 */
};

static bool name_take(struct seen *seen, const Drover__ClusterState *record, size_t at)
{
    const char *name = record->disks[at]->name;
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (const char *c = name; *c != '\0'; c++) {
        hash = (hash ^ (uint8_t)*c) * 16777619u;
    }
    size_t place = hash % NAMES_SIZE;
    while (seen->names[place] != 0) {
        if (strcmp(record->disks[seen->names[place] - 1u]->name, name) == 0) {
            return false;
        }
        place = (place + 1) % NAMES_SIZE;
    }
    seen->names[place] = (uint16_t)(at + 1);
    return true;
}

static bool copies_valid(const Drover__ClusterState *record,
                         const Drover__DiskRecord *disk, struct error *err)
{
    unsigned kept = 0, current = 0, restarted = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        bool goes = step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING);
        kept += !goes;
        current += step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT);
        restarted += copy->restarted;
        if (copy->state < DROVER__COPY_STATE__COPY_STATE_MAKING ||
            copy->state > DROVER__COPY_STATE__COPY_STATE_REMOVING ||
            copy->changed_index == 0 || copy->changed_index > record->applied_index) {
            return BROKEN("a replica of disk '%s' has no state", disk->name);
        }
        if (copy->given_up && !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT)) {
            return BROKEN("a replica of disk '%s' is abandoned, but no VM uses the disk", disk->name);
        }
        if (copy->reserved && (!goes || disk->move == NULL)) {
            return BROKEN("a replica of disk '%s' is reserved, but not by a move", disk->name);
        }
        if (copy->kept && (disk->removing || !(goes || step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_BEHIND)))) {
            return BROKEN("a replica of disk '%s' is kept, but is in use or deleted", disk->name);
        }
        if (record_host_position(record, copy->host_id) < 0 || disk_copy(disk, copy->host_id) != copy) {
            return BROKEN("the replicas of disk '%s' are not on different hosts", disk->name);
        }
        if (disk->removing && !goes) {
            return BROKEN("disk '%s' is removed, but its replicas are not", disk->name);
        }
    }
    if (kept > DISK_COPIES_MAX || (disk->removing && disk->n_copies == 0 && disk->n_snapshots == 0 && disk->shared == NULL)) {
        return BROKEN("disk '%s' has too many replicas, or none to remove", disk->name);
    }
    return restarted == 0 || current > 1
               ? true
               : BROKEN("disk '%s' has one in-sync replica, and waits for another",
                        disk->name);
}

static bool grants_valid(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__SharedDisk *shared = disk->shared;
    const Drover__PoolRecord *pool = pool_find(record, disk->pool_id);
    if (shared == NULL) {
        return disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_REPLICATED;
    }
    return pool != NULL && pool_is_shared(pool) && disk->n_copies == 0 && shared->stored_bytes <= disk->size_bytes &&
           (!shared->fenced || shared->holder != NULL) && (shared->incoming == NULL || shared->fenced);
}

static bool ranges_valid(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                         const Drover__LostBlocks *lost, uint64_t size_bytes)
{
    bool valid = lost == NULL || (lost->n_ranges > 0 && lost->n_ranges <= LOST_BLOCKS_RANGES_MAX);
    for (size_t i = 0; valid && lost != NULL && i < lost->n_ranges; i++) {
        const Drover__LostRange *range = lost->ranges[i];
        const Drover__DiskCopy *source = disk_copy(disk, range->source_host_id);
        valid = range->bytes != 0 && range->offset < size_bytes && range->bytes <= size_bytes - range->offset &&
                (range->offset | range->bytes) % LOST_SECTOR_BYTES == 0 && range->index <= record->applied_index &&
                lost_blocks_find(lost, range->offset, range->bytes) == range &&
                (range->source_host_id == 0 || range->source_host_id == LOST_RECORD_FORMER_SOURCE ||
                 (source != NULL && source->kept)) &&
                range->n_marked_host_ids + range->n_clear_host_ids <= record->n_hosts;
    }
    return valid;
}

static bool lost_valid(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct error *err)
{
    bool valid = ranges_valid(record, disk, disk->lost, disk->size_bytes);
    for (size_t i = 0; valid && i < disk->n_snapshots; i++) {
        valid = ranges_valid(record, disk, disk->snapshots[i]->lost, disk->snapshots[i]->size_bytes);
    }
    return valid ? true : BROKEN("the lost blocks of disk '%s' have an invalid range or source", disk->name);
}

/* Whether a task would write data to the disk that a user or a VM has made. */
static bool awaits_foreign_data(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__ImageRecord *image = image_find(record, disk->image_id);
    const Drover__BackupRecord *backup = disk->backup != NULL ? backup_find(record, disk->backup->backup_id) : NULL;
    return disk->receiving || disk->importing || disk->import_place != 0 ||
           (image != NULL && !disk_container_takes_image(image)) || (backup != NULL && !backup->spec->container);
}

static bool one_valid(const Drover__ClusterState *record, size_t at, struct seen *seen,
                       struct error *err)
{
    const Drover__DiskRecord *disk = record->disks[at];
    if (disk->disk_id == 0 || disk->disk_id >= record->next_disk_id ||
        (at > 0 && record->disks[at - 1]->disk_id >= disk->disk_id)) {
        return BROKEN("the disk IDs are not in order");
    }
    if (!id_name_valid(disk->name) || strlen(disk->uid) != 16 || disk->size_bytes == 0) {
        return BROKEN("disk %llu has no name, uid or size",
                      (unsigned long long)disk->disk_id);
    }
    if (!disk->removing && disk->bin_id == 0 && !name_take(seen, record, at)) {
        return BROKEN("two disks have the name '%s'", disk->name);
    }
    if (disk->slot >= LIMIT_DISKS || seen->slots[disk->slot]++ != 0) {
        return BROKEN("disk '%s' has the slot of another", disk->name);
    }
    if (disk->vm_id != 0 && record_vm_position(record, disk->vm_id) < 0) {
        return BROKEN("disk '%s' belongs to a VM that does not exist", disk->name);
    }
    if (disk->bin_id != 0 && !disk->removing && (disk->vm_id != 0 || bin_find(record, disk->bin_id) == NULL)) {
        return BROKEN("disk '%s' is not in the recycle bin, or still belongs to a VM", disk->name);
    }
    if (disk->container && awaits_foreign_data(record, disk)) {
        return BROKEN("disk '%s' is a container's, but its source is not", disk->name);
    }
    const Drover__DiskTask *task = disk->task;
    const Drover__DiskCopy *open = task != NULL ? disk_copy(disk, task->host_id) : NULL;
    if (task != NULL && disk->shared == NULL &&
        (open == NULL || !step_disk_copy_is(open, DROVER__COPY_STATE__COPY_STATE_CURRENT))) {
        return BROKEN("the task of disk '%s' has no in-sync replica", disk->name);
    }
    if (!grants_valid(record, disk)) {
        return BROKEN("the grants of disk '%s' are invalid", disk->name);
    }
    if (!replica_move_valid(record, disk)) {
        return BROKEN("the replica move of disk '%s' has an invalid phase", disk->name);
    }
    return copies_valid(record, disk, err) && apply_snapshots_valid(record, disk, err) && lost_valid(record, disk, err);
}

/* `runs`: by this description. */
static bool use_valid(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                      uint64_t disk_id, const char *path, bool runs, struct error *err)
{
    const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
    if (disk_id == 0) {
        return true;
    }
    if (disk != NULL && !disk->container != !vm->spec->container) {
        return BROKEN("VM '%s' has a disk that is for the other kind of guest", vm->spec->name);
    }
    if (disk == NULL || disk->vm_id != vm->vm_id ||
        strncmp(path, DISK_DEVICE_PREFIX, strlen(DISK_DEVICE_PREFIX)) != 0 ||
        strcmp(path + strlen(DISK_DEVICE_PREFIX), disk->uid) != 0) {
        return BROKEN("VM '%s' has a disk that is not its own", vm->spec->name);
    }
    const Drover__DiskCopy *copy = disk_copy(disk, vm->owner_host_id);
    bool restored = disk->task != NULL && disk->task->host_id == vm->owner_host_id && disk->backup != NULL && disk->backup->used;
    if (runs && disk->task != NULL && !restored) {
        return BROKEN("VM '%s' runs with disk '%s', which has a task", vm->spec->name,
                      disk->name);
    }
    return !runs || disk->shared != NULL ||
                   (copy != NULL && step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT))
               ? true
               : BROKEN("VM '%s' runs on an out-of-date replica of disk '%s'",
                        vm->spec->name, disk->name);
}

static bool spec_valid(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                       const Drover__VmSpec *spec, bool runs, struct error *err)
{
    if (!spec->container != !vm->spec->container) {
        return BROKEN("VM '%s' would become the other kind of guest at its next start", vm->spec->name);
    }
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        if (spec->container && disk->disk_id == 0) {
            return BROKEN("container '%s' has a disk that is no cluster disk", vm->spec->name);
        }
        bool has = runs && vm_affinity_counts(vm, disk, disk_find(record, disk->disk_id));
        if (!use_valid(record, vm, disk->disk_id, disk->path, has, err)) {
            return false;
        }
    }
    return use_valid(record, vm, spec->vars_disk_id, spec->vars, runs, err);
}

bool disk_valid(const Drover__ClusterState *record, struct error *err)
{
    struct seen seen = {0};
    if (record->n_disks > LIMIT_DISKS) {
        return BROKEN("too many disks");
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        if (!one_valid(record, i, &seen, err)) {
            return false;
        }
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        const Drover__VmSpec *next = vm->next_start != NULL ? vm->next_start->spec : NULL;
        if (!spec_valid(record, vm, vm->spec, vm->owner_host_id != 0, err) ||
            (next != NULL && !spec_valid(record, vm, next, false, err))) {
            return false;
        }
    }
    return true;
}
