/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/volume.h"

#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"

#define ALIGNMENT_BYTES (4u << 20)

uint64_t volume_bytes_for_disk(uint64_t disk_bytes)
{
    uint64_t bytes = DISK_VOLUME_HEAD + disk_bytes + DISK_VOLUME_TAIL;
    return (bytes + ALIGNMENT_BYTES - 1) / ALIGNMENT_BYTES * ALIGNMENT_BYTES;
}

int volume_open(const struct storage_pool *pool, const char *name, int flags, struct volume *ret_volume,
                struct error *err)
{
    *ret_volume = VOLUME_NONE;
    int rv = pool->ops->activate(pool, name, true, err);
    return rv != 0 ? rv : volume_open_active(pool, name, flags, ret_volume, err);
}

int volume_open_active(const struct storage_pool *pool, const char *name, int flags, struct volume *ret_volume,
                       struct error *err)
{
    *ret_volume = (struct volume){.pool = pool, .name = name_format("%s", name), .fd = -1};
    int rv = pool->ops->active_id(pool, name, &ret_volume->id);
    rv = rv != 0 ? rv : pool->ops->device(pool, name, &ret_volume->device);
    rv = rv != 0 ? rv : pool->ops->open(pool, name, flags);
    if (rv < 0) {
        return error_set(err, rv, "cannot open the volume %s: %s", name, strerror(-rv));
    }
    ret_volume->fd = rv;
    ret_volume->bytes = device_map_bytes(ret_volume->device.major, ret_volume->device.minor);
    (void)posix_fadvise(ret_volume->fd, 0, 0, POSIX_FADV_RANDOM);
    return 0;
}

void volume_close(struct volume *volume)
{
    struct error unused = {0};
    if (volume->fd >= 0) {
        (void)close(volume->fd);
        (void)volume->pool->ops->activate(volume->pool, volume->name.text, false, &unused); /* it may be in use */
    }
    volume->fd = -1;
}

static int with_tail(const struct byte_ranges *found, uint64_t begin, uint64_t end, struct byte_ranges *ret_ranges)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i <= found->count; i++) {
        if (begin < end && (i == found->count || found->at[i].begin >= begin)) {
            rv = byte_ranges_add(ret_ranges, begin, end);
            begin = end;
        }
        rv = rv != 0 || i == found->count ? rv : byte_ranges_add(ret_ranges, found->at[i].begin, found->at[i].end);
    }
    return rv;
}

int volume_compare(const struct volume *volume, const struct volume *base, uint64_t base_size,
                   struct byte_ranges *ret_ranges, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = pool_lock_ranges(volume->pool);
    return lock < 0 ? error_set(err, -EIO, "cannot lock the storage pool: %s", strerror(-lock))
                    : volume_compare_locked(volume, base, base_size, ret_ranges, err);
}

int volume_compare_locked(const struct volume *volume, const struct volume *base, uint64_t base_size,
                          struct byte_ranges *ret_ranges, struct error *err)
{
    const struct storage_pool *pool = volume->pool;
    CLEANUP(byte_ranges_done) struct byte_ranges found = {.on_read = ret_ranges->on_read, .owner = ret_ranges->owner};
    int rv = base != NULL ? pool->ops->changed(pool, volume->id, base->id, &found)
                          : pool->ops->allocated(pool, volume->id, POOL_PRECISION_COARSE, &found);
    rv = rv != 0 ? rv : with_tail(&found, DISK_VOLUME_HEAD + base_size, base != NULL ? base->bytes : 0, ret_ranges);
    return rv == 0 ? 0 : error_set(err, rv, "cannot read the changed blocks from the storage pool: %s", err_text(rv));
}
