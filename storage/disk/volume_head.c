/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/volume_head.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/file.h"
#include "storage/disk/bad_sector.h"
#include "storage/drbd/drbd_metadata.h"
#include "storage/pool.h"

#define BLOCK      4096u
#define STEP_BYTES (1u << 20) /* the largest chunk */

/* A process repairs one volume at a time. */
static _Alignas(BLOCK) uint8_t data[STEP_BYTES], read_back[STEP_BYTES];

/* A descriptor, or -errno. `ret_bytes` covers what DRBD uses. */
static int open_volume(const struct volume_head *head, uint64_t *ret_bytes)
{
    const struct storage_pool *pool = head->pool;
    struct device_map_info volume;
    const struct storage_name name = name_of_replica(head->disk_uid);
    int rv = pool->ops->device(pool, name.text, &volume);
    if (rv != 0) {
        return rv;
    }
    *ret_bytes =
        sizeof(struct drbd_metadata) + device_map_bytes(volume.major, volume.minor) / DRBD_METADATA_BITMAP_RATIO;
    return pool->ops->open(pool, name.text, O_RDWR | O_DIRECT | O_DSYNC);
}

/* Not file_read_at(), whose error for the end of the volume would look like a bad sector. */
static int read_at(int fd, void *ret_data, size_t size, uint64_t offset)
{
    ssize_t got = pread(fd, ret_data, size, (off_t)offset);
    return got < 0 ? -errno : (size_t)got != size ? -ENOSPC : 0;
}

/* An error counts as a bad sector only if it repeats while the drives answer other reads. */
static int read_block(const struct storage_pool *pool, int fd, uint8_t *ret_block, uint64_t offset)
{
    for (unsigned tries = 0; tries < 2; tries++) {
        int rv = read_at(fd, ret_block, BLOCK, offset);
        if (!bad_sector_is_error(rv) || !bad_sector_drives_answer(pool)) {
            return rv;
        }
    }
    memset(ret_block, DRBD_METADATA_LOST, BLOCK);
    return 0;
}

static int write_chunk(int fd, uint32_t bytes, uint64_t offset)
{
    int rv = file_write_at(fd, data, bytes, offset);
    return rv != 0 ? rv : read_at(fd, read_back, bytes, offset);
}

static int relocate(const struct volume_head *head)
{
    const struct storage_pool *pool = head->pool;
    struct error unused;
    uint32_t id = 0;
    int rv = pool->ops->find(pool, name_of_replica(head->disk_uid).text, &id, &unused);
    return rv != 0 ? rv : bad_sector_relocate(pool, head->folder, id, head->disk_uid, &unused);
}

static int rewrite_chunk(const struct volume_head *head, int fd, uint32_t bytes, uint64_t offset)
{
    for (uint32_t at = 0; at < bytes; at += BLOCK) {
        int rv = read_block(head->pool, fd, data + at, offset + at);
        if (rv != 0) {
            return rv;
        }
    }
    int rv = write_chunk(fd, bytes, offset);
    return bad_sector_is_error(rv) && head->locked && relocate(head) == 0 ? write_chunk(fd, bytes, offset) : rv;
}

static int rewrite_step(const struct volume_head *head, int fd, uint64_t offset)
{
    const struct storage_pool *pool = head->pool;
    uint32_t bytes = pool->ops->chunk_bytes(pool);
    int rv = bytes <= STEP_BYTES ? 0 : -EIO;
    for (uint64_t at = offset; rv == 0 && at < offset + STEP_BYTES; at += bytes) {
        rv = read_at(fd, data, bytes, at) == 0 ? 0 : rewrite_chunk(head, fd, bytes, at);
    }
    return rv;
}

static int visit(const struct volume_head *head, bool rewrites)
{
    uint64_t bytes = 0;
    CLEANUP(cleanup_fd) int fd = open_volume(head, &bytes);
    int rv = fd < 0 ? fd : 0;
    for (uint64_t at = 0; rv == 0 && at < bytes; at += STEP_BYTES) {
        rv = read_at(fd, data, STEP_BYTES, at);
        rv = rv != 0 && rewrites ? rewrite_step(head, fd, at) : rv;
    }
    return rv;
}

bool volume_head_is_readable(const struct volume_head *head)
{
    return visit(head, false) == 0;
}

int volume_head_rewrite(const struct volume_head *head)
{
    return visit(head, true);
}

int volume_head_rebuild(const struct volume_head *head, const struct drbd_metadata_facts *facts)
{
    static struct drbd_metadata metadata;
    uint64_t unused = 0;
    CLEANUP(cleanup_fd) int fd = open_volume(head, &unused);
    int rv = fd < 0 ? fd : volume_head_rewrite(head);
    rv = rv != 0 ? rv : read_at(fd, &metadata, sizeof(metadata), 0);
    if (rv != 0 || !drbd_metadata_rebuild(&metadata, facts)) {
        return rv;
    }
    rv = file_write_at(fd, metadata.superblock, sizeof(metadata.superblock), 0);
    return rv != 0 ? rv : file_write_at(fd, metadata.log, sizeof(metadata.log), sizeof(metadata.superblock));
}
