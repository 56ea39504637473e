/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/disk.h"

#include <string.h>

#include "consensus/state/record.h"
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
    return low < record->n_disks && record->disks[low]->disk_id == disk_id
               ? record->disks[low]
               : NULL;
}

const Drover__DiskRecord *disk_find_name(const Drover__ClusterState *record,
                                         const char *name)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (!record->disks[i]->removing && record->disks[i]->bin_id == 0 && strcmp(record->disks[i]->name, name) == 0) {
            return record->disks[i];
        }
    }
    return NULL;
}

const Drover__DiskCopy *disk_copy(const Drover__DiskRecord *disk, uint64_t host_id)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->host_id == host_id) {
            return disk->copies[i];
        }
    }
    return NULL;
}

static bool is_removed(const Drover__DiskCopy *copy)
{
    return copy->state == DROVER__COPY_STATE__COPY_STATE_REMOVING;
}

static bool is_current(const Drover__DiskCopy *copy)
{
    return copy->state == DROVER__COPY_STATE__COPY_STATE_CURRENT;
}

const Drover__DiskCopy *disk_copy_other(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *other = disk->copies[i];
        bool not_yet = own != NULL && is_current(own) &&
                       other->state == DROVER__COPY_STATE__COPY_STATE_MAKING;
        if (other != own && !is_removed(other) && !not_yet) {
            return other;
        }
    }
    return NULL;
}

bool disk_is_unfilled(const Drover__DiskRecord *disk)
{
    return disk->image_id != 0 || disk->backup != NULL || disk->receiving || disk->importing;
}

bool disk_is_live(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk->task != NULL && disk->task->live && disk->task->host_id == host_id;
}

bool disk_is_awaited(const Drover__DiskRecord *disk)
{
    return disk->task != NULL ? !disk->task->live : disk_is_unfilled(disk);
}

bool disk_copy_usable(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    if (copy == NULL || !is_current(copy) || copy->given_up) {
        return false;
    }
    if (!copy->restarted || disk->writer_host_id == host_id) {
        return true;
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *other = disk->copies[i];
        if (is_current(other) && !other->given_up && (!other->restarted || other->host_id == disk->writer_host_id)) {
            return false;
        }
    }
    return true;
}

bool disk_copy_sound(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    long at = record_host_position(record, host_id);
    const Drover__HostStorage *storage = at >= 0 ? record->hosts[at]->storage : NULL;
    return disk_copy_usable(disk, host_id) && (storage == NULL || storage->problem[0] == '\0');
}

const Drover__HostRecord *disk_unsound_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        if (disk_copy_usable(disk, host_id) && !disk_copy_sound(record, disk, host_id)) {
            return record->hosts[record_host_position(record, host_id)]; /* it has told of a problem */
        }
    }
    return NULL;
}

static bool usable(const Drover__ClusterState *record, uint64_t disk_id, uint64_t host_id,
                   const Drover__DiskRecord **ret_disk)
{
    const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
    if (disk_id == 0 ||
        (disk != NULL && disk_copy_usable(disk, host_id) &&
         (disk_is_live(disk, host_id) || (disk->task == NULL && !disk_is_unfilled(disk))))) {
        return true;
    }
    *ret_disk = disk;
    return false;
}

bool disk_copies_usable(const Drover__ClusterState *record, const Drover__VmSpec *spec,
                        uint64_t host_id, const Drover__DiskRecord **ret_disk)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (!usable(record, spec->disks[i]->disk_id, host_id, ret_disk)) {
            return false;
        }
    }
    return usable(record, spec->vars_disk_id, host_id, ret_disk);
}

static bool holds(const Drover__HostRecord *host, uint64_t disk_id)
{
    for (size_t i = 0; host->storage != NULL && i < host->storage->n_held_disk_ids; i++) {
        if (host->storage->held_disk_ids[i] == disk_id) {
            return true;
        }
    }
    return false;
}

bool disk_can_spare(const Drover__DiskRecord *disk, uint64_t host_id)
{
    bool spare = disk->n_copies == DISK_COPIES_MAX && disk_copy(disk, host_id) != NULL && disk->task == NULL &&
                 !disk_is_awaited(disk) && !disk->importing && disk->leaving_host_id == 0 && disk->verify_index == 0 &&
                 disk->differs_bytes == 0 && replica_move_of_disk(disk) == NULL;
    for (size_t i = 0; spare && i < disk->n_copies; i++) {
        spare = disk_copy_usable(disk, disk->copies[i]->host_id);
    }
    return spare;
}

const Drover__HostRecord *disk_full_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__DiskCopy *copy = disk_copy(disk, record->hosts[i]->host_id);
        if (copy != NULL && is_current(copy) && holds(record->hosts[i], disk->disk_id)) {
            return record->hosts[i];
        }
    }
    return NULL;
}
