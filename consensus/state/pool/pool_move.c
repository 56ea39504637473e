/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_move.h"

#include <string.h>

#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"

const Drover__TaskRecord *pool_move_of_vm(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; vm_id != 0 && i < record->n_tasks; i++) {
        if (record->tasks[i]->vm_id == vm_id && pool_move_is_active(record->tasks[i])) {
            return record->tasks[i];
        }
    }
    return NULL;
}

bool pool_move_bars_start(const Drover__ClusterState *record, uint64_t vm_id)
{
    const Drover__TaskRecord *task = pool_move_of_vm(record, vm_id);
    return task != NULL && task->pool_move->phase == POOL_MOVE_PHASE(CUTOVER);
}

long pool_move_position(const Drover__VmSpec *spec, const char *path)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (!spec->disks[i]->cdrom && !spec->disks[i]->leaves && strcmp(spec->disks[i]->path, path) == 0) {
            return (long)i;
        }
    }
    return -1;
}

unsigned pool_move_snapshot_count(const Drover__DiskRecord *disk, bool scheduled)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        bool internal =
            snapshot->standby || snapshot->temporary || snapshot->before_resync || snapshot_is_of_backup(snapshot);
        count += !internal && !snapshot_is_removed(snapshot) && (scheduled || !snapshot->automatic);
    }
    return count;
}

static const Drover__HostStorage *part_of(const Drover__ClusterState *record, uint64_t host_id, uint64_t pool_id)
{
    long at = record_host_position(record, host_id);
    return at >= 0 ? pool_on_host(record->hosts[at], pool_id) : NULL;
}

static bool overfills(uint64_t size_bytes, uint64_t used_bytes, uint64_t more_bytes)
{
    return size_bytes != 0 &&
           (used_bytes >= size_bytes / 100 * POOL_MOVE_FULL_PERCENT || more_bytes > size_bytes - used_bytes);
}

bool pool_move_lacks_space(const Drover__ClusterState *record, const Drover__DiskRecord *target, uint64_t more_bytes)
{
    const Drover__PoolRecord *pool = pool_of_disk(record, target);
    bool lacks = disk_full_host(record, target) != NULL ||
                 (pool->shared != NULL && (shared_pool_is_full(record, pool) ||
                                           overfills(pool->shared->size_bytes, pool->shared->used_bytes, more_bytes)));
    for (size_t i = 0; !lacks && i < disk_host_count(target); i++) {
        const Drover__HostStorage *part = part_of(record, disk_host_id(target, i), target->pool_id);
        lacks = part != NULL && (part->filled_percent >= POOL_MOVE_FULL_PERCENT ||
                                 overfills(part->pool_bytes, part->used_bytes, more_bytes));
    }
    return lacks;
}

bool pool_move_decrypts(const Drover__ClusterState *record, const Drover__DiskRecord *source,
                        const Drover__PoolRecord *pool)
{
    bool is_encrypted = false, has_plain = pool_is_shared(pool);
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const Drover__HostStorage *from = pool_on_host(host, source->pool_id), *to = pool_on_host(host, pool->pool_id);
        is_encrypted |= from != NULL && from->encrypted && disk_is_stored_on(source, host->host_id);
        has_plain |= to != NULL && to->pool_bytes != 0 && !to->encrypted;
    }
    return is_encrypted && has_plain && source->pool_id != pool->pool_id;
}
