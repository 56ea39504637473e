/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/restore/restore_pool.h"

#include <string.h>
#include <sys/param.h>

#include "base/err.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/backup/backup_excluded.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/storage/disk.h"

const Drover__DiskSpec *restore_pool_replaced(const Drover__VmSpec *current, const Drover__VmSpec *spec,
                                              size_t position)
{
    const Drover__DiskSpec *restored = spec->disks[position], *in_slot = NULL;
    for (size_t i = 0; i < current->n_disks; i++) {
        const Drover__DiskSpec *disk = current->disks[i];
        if (strcmp(disk->path, restored->path) == 0) {
            return disk;
        }
        bool same_slot = restored->place[0] != '\0' ? strcmp(disk->place, restored->place) == 0 : i == position;
        in_slot = same_slot ? disk : in_slot;
    }
    return in_slot;
}

static const Drover__BackupDisk *entry_at(const Drover__BackupRecord *backup, size_t index)
{
    return index < backup->n_disks ? backup->disks[index] : backup->excluded[index - backup->n_disks];
}

static uint64_t left_of(uint64_t size_bytes, uint64_t used_bytes)
{
    return size_bytes > used_bytes ? size_bytes - used_bytes : 0;
}

struct free_space {
    bool exists;                  /* the pool has storage */
    uint64_t vm_bytes, all_bytes; /* upper bounds for the data of one VM, and of all */
};

static struct free_space free_space_of(const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    if (pool_is_shared(pool)) {
        uint64_t bytes = pool_usage_spare_bytes(record, pool);
        return (struct free_space){true, bytes, bytes};
    }
    uint64_t most = 0, second = 0, sum = 0, count = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostStorage *part = pool_on_host(record->hosts[i], pool->pool_id);
        uint64_t bytes = part != NULL ? left_of(part->pool_bytes, part->used_bytes) : 0;
        count += part != NULL && part->pool_bytes != 0;
        second = MAX(second, MIN(most, bytes));
        most = MAX(most, bytes);
        sum += bytes;
    }
    /* The two replicas are on different hosts. */
    return count > 1 ? (struct free_space){true, second, MIN(sum / 2, sum - most)}
                     : (struct free_space){count > 0, most, most};
}

/* A cluster with only the built-in pool records no names. */
static const Drover__PoolRecord *saved_pool(const struct restore_target *target, const Drover__BackupDisk *entry)
{
    const Drover__VmSpec *spec = target->backup->spec;
    bool managed =
        entry->vm_disk != 0 && entry->vm_disk <= spec->n_disks && spec->disks[entry->vm_disk - 1]->disk_id != 0;
    return pool_find_name(target->record, managed && entry->pool[0] == '\0' ? POOL_BUILTIN_NAME : entry->pool);
}

static const Drover__PoolRecord *preferred_pool(const struct restore_target *target, uint32_t vm_disk)
{
    const Drover__ClusterState *record = target->record;
    const Drover__BackupRecord *backup = target->backup;
    if (target->pool != NULL || record->n_pools == 0) {
        return target->pool != NULL ? target->pool : pool_find(record, POOL_BUILTIN_ID);
    }
    /* The variable store follows the first disk. */
    vm_disk = vm_disk == 0 && backup->n_disks > 0 ? backup->disks[0]->vm_disk : vm_disk;
    bool replaces = target->vm != NULL && vm_disk != 0 && vm_disk <= backup->spec->n_disks;
    const Drover__DiskSpec *replaced =
        replaces ? restore_pool_replaced(target->vm->spec, backup->spec, vm_disk - 1) : NULL;
    const Drover__DiskRecord *disk = replaced != NULL ? disk_find(record, replaced->disk_id) : NULL;
    if (disk != NULL) {
        return pool_of_disk(record, disk);
    }
    for (size_t i = 0; i < backup->n_disks + backup->n_excluded; i++) {
        const Drover__BackupDisk *entry = entry_at(backup, i);
        const Drover__PoolRecord *pool = entry->vm_disk == vm_disk ? saved_pool(target, entry) : NULL;
        if (pool != NULL && free_space_of(record, pool).exists) {
            return pool;
        }
    }
    return pool_find(record, record->default_pool_id);
}

const Drover__PoolRecord *restore_pool_choose(const struct restore_target *target, uint32_t vm_disk)
{
    const Drover__PoolRecord *pool = preferred_pool(target, vm_disk);
    for (size_t i = 0; pool_is_shared(pool) && i < target->backup->n_disks; i++) {
        if (target->backup->disks[i]->vm_disk == vm_disk && target->backup->disks[i]->lost != NULL) {
            return pool_find(target->record, POOL_BUILTIN_ID);
        }
    }
    return pool;
}

uint64_t restore_pool_size(const struct restore_target *target, uint64_t pool_id)
{
    struct backup_excluded_kept kept;
    uint64_t bytes = 0;
    backup_excluded_match(target->backup, target->vm != NULL ? target->vm->spec : NULL, &kept);
    for (size_t i = 0; i < target->backup->n_disks + target->backup->n_excluded; i++) {
        const Drover__BackupDisk *disk = entry_at(target->backup, i);
        bool stays = disk->vm_disk != 0 && disk->vm_disk <= LIMIT_VM_DISKS && kept.in_place[disk->vm_disk - 1] != NULL;
        bytes += stays || restore_pool_choose(target, disk->vm_disk)->pool_id != pool_id ? 0 : disk->size_bytes;
    }
    return bytes;
}

uint64_t restore_pool_data(const struct restore_target *target, uint64_t pool_id, uint64_t data_bytes)
{
    uint64_t all_bytes = 0, own_bytes = 0;
    for (size_t i = 0; i < target->backup->n_disks; i++) {
        const Drover__BackupDisk *disk = target->backup->disks[i];
        all_bytes += disk->size_bytes;
        own_bytes += restore_pool_choose(target, disk->vm_disk)->pool_id == pool_id ? disk->size_bytes : 0;
    }
    return own_bytes >= all_bytes ? data_bytes : (uint64_t)((double)own_bytes / (double)all_bytes * (double)data_bytes);
}

int restore_pool_reserve(const struct restore_target *target, uint64_t data_bytes, uint64_t taken_bytes[POOLS_MAX],
                         struct error *err)
{
    uint64_t needs_bytes[POOLS_MAX] = {0};
    for (size_t i = 1; i < pool_count(target->record) && i < POOLS_MAX; i++) {
        const Drover__PoolRecord *pool = pool_at(target->record, i);
        char needs[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
        const struct free_space space = free_space_of(target->record, pool);
        uint64_t free_bytes = MIN(space.vm_bytes, left_of(space.all_bytes, taken_bytes[i]));
        needs_bytes[i] = restore_pool_data(target, pool->pool_id, data_bytes);
        if (needs_bytes[i] > free_bytes) {
            return error_refuse(err, DROVER_ENOSPACE, "storage_insufficient",
                                "the backup needs %s in pool '%s', which can spare %s: add space, or choose another "
                                "pool (--pool)",
                                disk_capacity_size_text(needs_bytes[i], needs), pool->name,
                                disk_capacity_size_text(free_bytes, left));
        }
    }
    for (size_t i = 0; i < POOLS_MAX; i++) {
        taken_bytes[i] += needs_bytes[i];
    }
    return 0;
}
