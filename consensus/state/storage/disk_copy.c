/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/disk_copy.h"

#include "consensus/state/pool/pool.h"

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
    return copy->state == COPY_STATE(REMOVING);
}

static bool is_current(const Drover__DiskCopy *copy)
{
    return copy->state == COPY_STATE(CURRENT);
}

const Drover__DiskCopy *disk_copy_other(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *other = disk->copies[i];
        bool not_yet = own != NULL && is_current(own) && other->state == COPY_STATE(MAKING);
        if (other != own && !is_removed(other) && !not_yet) {
            return other;
        }
    }
    return NULL;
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

bool disk_copy_recovers(const Drover__DiskCopy *copy)
{
    return copy != NULL && copy->given_up && copy->half_filled && !copy->restarted;
}

bool disk_copy_sound(const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    return disk_copy_usable(disk, host->host_id) && (host->storage == NULL || pool_works_on(host, disk->pool_id));
}

bool disk_copy_exists(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    return copy != NULL && !is_removed(copy);
}
