/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/site_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"
#include "standby/extents.h"

/* What the volume had behind the smaller disk is no part of the larger one. */
static int grow(const struct storage_pool *pool, const char *name, uint64_t size, uint64_t from_size, struct error *err)
{
    CLEANUP(volume_close) struct volume volume = VOLUME_NONE;
    uint64_t bytes = DISK_VOLUME_HEAD + size + DISK_VOLUME_TAIL;
    int rv = volume_open(pool, name, O_RDWR, &volume, err);
    if (rv != 0) {
        return rv;
    }
    const struct extents_disk whole = {volume.fd, 0, volume.bytes};
    rv = extents_zero(&whole, DISK_VOLUME_HEAD + from_size, volume.bytes - DISK_VOLUME_HEAD - from_size);
    rv = rv != 0 ? rv : fdatasync(volume.fd) != 0 ? -errno : 0;
    if (rv != 0) {
        return error_set(err, rv, "cannot write the volume %s: %s", name, strerror(-rv));
    }
    return volume.bytes < bytes ? pool->ops->grow(pool, name, bytes, err) : 0;
}

int site_volume_make(const struct storage_pool *pool, const char *name, uint64_t size, const char *from,
                     uint64_t from_size, enum snapshot_use use, struct error *err)
{
    struct error why = {0};
    uint32_t id = 0;
    int rv = from != NULL ? pool->ops->clone(pool, name, from, use, err) : -EEXIST;
    if (rv != 0) {
        rv = pool->ops->remove(pool, name, from != NULL ? from : "", err); /* of a try that was cut short */
        rv = rv != 0        ? rv
             : from != NULL ? pool->ops->clone(pool, name, from, use, err)
                            : pool->ops->create(pool, name, DISK_VOLUME_HEAD + size + DISK_VOLUME_TAIL, err);
    }
    if (rv != 0 && from != NULL && site_volume_check_room(pool, 100, &why) == 0 &&
        (rv == POOL_ENOVOLUME || pool->ops->find(pool, from, &id, &why) == POOL_ENOVOLUME)) {
        return error_set(err, DROVER_ENOTFOUND, "the volume %s no longer exists", from);
    }
    rv = rv == 0 && from != NULL && size > from_size ? grow(pool, name, size, from_size, err) : rv;
    return rv == DROVER_ENOTFOUND ? -EIO : rv;
}

int site_volume_check_room(const struct storage_pool *pool, unsigned percent, struct error *err)
{
    struct pool_status space;
    if (pool->ops->space == NULL) {
        return 0; /* droverd watches a shared pool, and withdraws the job */
    }
    pool->ops->space(pool, &space);
    if (!space.ready) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "the storage pool of the DR site is unavailable: run 'drover storage list' there for the reason");
    }
    return space.used_bytes < space.size_bytes / 100 * percent && space.metadata_permille < 10 * percent
               ? 0
               : error_set(err, DROVER_ENOSPACE, "the storage pool of the DR site is %u %% full: add a device there",
                           percent);
}
