/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/save/pool_source.h"

#include <fcntl.h>
#include <string.h>

static int open_next(struct pool_source *source, struct disks *disks, struct error *err)
{
    size_t index = source->count++;
    struct disk *disk = &disks->list[index];
    struct storage_pool *pool = &source->pools[index];
    struct volume *volume = &source->volumes[index];
    *pool = pool_open(disk->pool);
    int rv = volume_open(pool, disk->device, O_RDONLY, volume, err);
    if (rv != 0) {
        return rv;
    }
    disks->fds[index] = fcntl(volume->fd, F_DUPFD_CLOEXEC, 0);
    if (disks->fds[index] < 0) {
        return error_set(err, -errno, "cannot open the volume %s: %s", disk->device, strerror(errno));
    }
    (void)posix_fadvise(volume->fd, 0, 0, POSIX_FADV_NORMAL); /* without read-ahead it is only slower */
    disk->pair = (struct snapshot_pair){.now = volume->id, .head_bytes = DISK_VOLUME_HEAD};
    if (disk->base[0] != '\0' && pool->ops->find(pool, disk->base, &disk->pair.then, &(struct error){0}) != 0) {
        disk->pair.then = 0; /* the disk is read in full */
    }
    return 0;
}

int pool_source_open(struct pool_source *source, struct disks *disks, struct error *err)
{
    int rv = 0;
    while (rv == 0 && source->count < disks->count) {
        rv = open_next(source, disks, err);
    }
    return rv;
}

void pool_source_close(struct pool_source *source)
{
    while (source->count > 0) {
        volume_close(&source->volumes[--source->count]);
    }
}
