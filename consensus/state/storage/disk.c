/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/disk.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"

const Drover__DiskRecord *disk_find(const Drover__ClusterState *record, uint64_t disk_id)
{
    size_t low = 0;
    size_t high = record->n_disks;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (record->disks[middle]->disk_id < disk_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < record->n_disks && record->disks[low]->disk_id == disk_id ? record->disks[low] : NULL;
}

const Drover__DiskRecord *disk_find_name(const Drover__ClusterState *record, const char *name)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (!record->disks[i]->removing && record->disks[i]->bin_id == 0 && strcmp(record->disks[i]->name, name) == 0) {
            return record->disks[i];
        }
    }
    return NULL;
}

bool disk_is_being_created(const Drover__DiskRecord *disk)
{
    if (disk->shared != NULL) {
        return disk->shared->stored_bytes == 0 && !disk->removing;
    }
    bool made = disk->n_copies > 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        made = made && disk->copies[i]->state == COPY_STATE(MAKING);
    }
    return made;
}

bool disk_is_unfilled(const Drover__DiskRecord *disk)
{
    return disk->image_id != 0 || disk->backup != NULL || disk->receiving || disk->importing || disk->move_task_id != 0;
}

bool disk_is_live(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk->task != NULL && disk->task->live && disk->task->host_id == host_id;
}

bool disk_is_awaited(const Drover__DiskRecord *disk)
{
    return disk->task != NULL ? !disk->task->live : disk_is_unfilled(disk);
}

bool disk_is_usable(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    if (disk->shared != NULL) {
        return disk->shared->stored_bytes != 0 && !disk->removing &&
               shared_pool_is_reached(pool_of_disk(record, disk), host_id);
    }
    return disk_copy_usable(disk, host_id);
}

size_t disk_usable_hosts(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                         uint64_t ret_host_ids[LIMIT_HOSTS])
{
    size_t count = 0;
    for (size_t i = 0; disk->shared != NULL && i < record->n_hosts; i++) {
        if (disk_is_usable(record, disk, record->hosts[i]->host_id)) {
            ret_host_ids[count++] = record->hosts[i]->host_id;
        }
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk_is_usable(record, disk, disk->copies[i]->host_id)) {
            ret_host_ids[count++] = disk->copies[i]->host_id;
        }
    }
    return count;
}

bool disk_is_sound(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    if (disk->shared != NULL) {
        return disk_is_usable(record, disk, host_id);
    }
    long at = record_host_position(record, host_id);
    return at >= 0 && disk_copy_sound(disk, record->hosts[at]);
}

const Drover__HostRecord *disk_unsound_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        if (disk_is_usable(record, disk, host_id) && !disk_is_sound(record, disk, host_id)) {
            return record->hosts[record_host_position(record, host_id)]; /* it has reported a problem */
        }
    }
    return NULL;
}

static bool usable(const Drover__ClusterState *record, uint64_t disk_id, uint64_t host_id,
                   const Drover__DiskRecord **ret_disk)
{
    const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
    if (disk_id == 0 || (disk != NULL && disk_is_usable(record, disk, host_id) &&
                         (disk_is_live(disk, host_id) || (disk->task == NULL && !disk_is_unfilled(disk))))) {
        return true;
    }
    *ret_disk = disk;
    return false;
}

bool disk_all_usable(const Drover__ClusterState *record, const Drover__VmSpec *spec, uint64_t host_id,
                     const Drover__DiskRecord **ret_disk)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (!usable(record, spec->disks[i]->disk_id, host_id, ret_disk)) {
            return false;
        }
    }
    return usable(record, spec->vars_disk_id, host_id, ret_disk);
}

bool disk_has_failed_on(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    return copy != NULL && copy->given_up && !disk_copy_recovers(copy);
}

uint32_t disk_reach(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    uint32_t hosts = 0;
    for (size_t i = 0; disk->shared != NULL && i < record->n_hosts; i++) {
        hosts |= (uint32_t)shared_pool_is_reached(pool_of_disk(record, disk), record->hosts[i]->host_id) << i;
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        long at = record_host_position(record, disk->copies[i]->host_id);
        hosts |= at >= 0 ? UINT32_C(1) << at : 0;
    }
    return hosts;
}

bool disk_survives_loss(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    for (size_t i = 0; disk->shared != NULL && i < record->n_hosts; i++) {
        if (record->hosts[i]->host_id != host_id && disk_is_usable(record, disk, record->hosts[i]->host_id)) {
            return true;
        }
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->host_id != host_id && disk_is_sound(record, disk, disk->copies[i]->host_id)) {
            return true;
        }
    }
    return false;
}

uint64_t disk_failover_host(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *other = disk_copy_other(disk, host_id);
    return other != NULL ? other->host_id : 0;
}

void disk_forget_sync(Drover__DiskRecord *disk, uint64_t owner_id)
{
    const Drover__DiskCopy *used = disk_copy(disk, owner_id);
    if (used != NULL && used->given_up) {
        return; /* its VM uses the other one */
    }
    for (size_t i = 0; i < disk->n_copies && disk_copy_other(disk, disk->copies[0]->host_id) != NULL; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        copy->restarted = false;
        if (copy->host_id != owner_id && copy->state == COPY_STATE(CURRENT)) {
            char *why = strdup("the cluster was restored from a backup");
            copy->state = COPY_STATE(BEHIND);
            if (why != NULL) {
                if (copy->why != protobuf_c_empty_string) {
                    free(copy->why);
                }
                copy->why = why;
                record_free(TAKE(copy->coded_why));
            }
        }
    }
}

bool disk_is_stored_on(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk_copy(disk, host_id) != NULL;
}

uint64_t disk_space_on(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk_is_stored_on(disk, host_id) ? disk->size_bytes : 0;
}

bool disk_can_relocate(const Drover__DiskRecord *disk)
{
    bool spare = disk->n_copies == DISK_COPIES_MAX && disk->task == NULL && !disk_is_awaited(disk) &&
                 !disk->importing && disk->leaving_host_id == 0 && disk->verify_index == 0 &&
                 disk->differs_bytes == 0 && replica_move_of_disk(disk) == NULL;
    for (size_t i = 0; spare && i < disk->n_copies; i++) {
        spare = disk_copy_usable(disk, disk->copies[i]->host_id);
    }
    return spare;
}

bool disk_is_leaving(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk->leaving_host_id == host_id;
}

static bool holds(const Drover__HostStorage *part, uint64_t disk_id)
{
    for (size_t i = 0; part != NULL && i < part->n_held_disk_ids; i++) {
        if (part->held_disk_ids[i] == disk_id) {
            return true;
        }
    }
    return false;
}

const Drover__HostRecord *disk_full_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__DiskCopy *copy = disk_copy(disk, record->hosts[i]->host_id);
        if (copy != NULL && copy->state == COPY_STATE(CURRENT) &&
            holds(pool_on_host(record->hosts[i], disk->pool_id), disk->disk_id)) {
            return record->hosts[i];
        }
    }
    return NULL;
}
