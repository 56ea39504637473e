/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/volume_head.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "storage/disk/bad_sector.h"
#include "storage/drbd/drbd_metadata.h"
#include "storage/lvm/disk_pool.h"

#define BLOCK      4096u
#define STEP_BYTES (1u << 20) /* the largest chunk */
#define NAME_SIZE  48

/* A process repairs one volume at a time. */
static _Alignas(BLOCK) uint8_t data[STEP_BYTES], read_back[STEP_BYTES];

/* A descriptor, or -errno. `ret_bytes` covers what DRBD uses. */
static int open_volume(const struct volume_head *head, uint64_t *ret_bytes)
{
    char name[NAME_SIZE];
    struct device_map_info volume;
    (void)snprintf(name, sizeof(name), "drover-drover--%.16s", head->disk_uid);
    int rv = device_map_info(name, &volume);
    if (rv != 0) {
        return rv;
    }
    *ret_bytes =
        sizeof(struct drbd_metadata) + device_map_bytes(volume.major, volume.minor) / DRBD_METADATA_BITMAP_RATIO;
    (void)snprintf(name, sizeof(name), "/dev/dm-%u", volume.minor);
    int fd = open(name, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

static int read_at(int fd, void *ret_data, size_t size, uint64_t offset)
{
    ssize_t got = pread(fd, ret_data, size, (off_t)offset);
    return got < 0 ? -errno : (size_t)got != size ? -ENOSPC : 0;
}

static int write_at(int fd, const void *from, size_t size, uint64_t offset)
{
    ssize_t written = pwrite(fd, from, size, (off_t)offset);
    return written < 0 ? -errno : (size_t)written != size ? -ENOSPC : 0;
}

/* An error counts as a bad sector only if it repeats while the drives answer other reads. */
static int read_block(int fd, uint8_t *ret_block, uint64_t offset)
{
    for (unsigned tries = 0; tries < 2; tries++) {
        int rv = read_at(fd, ret_block, BLOCK, offset);
        if (!bad_sector_is_error(rv) || !bad_sector_drives_answer()) {
            return rv;
        }
    }
    memset(ret_block, DRBD_METADATA_LOST, BLOCK);
    return 0;
}

static int write_chunk(int fd, uint32_t bytes, uint64_t offset)
{
    int rv = write_at(fd, data, bytes, offset);
    return rv != 0 ? rv : read_at(fd, read_back, bytes, offset);
}

static int relocate(const struct volume_head *head)
{
    char name[NAME_SIZE];
    struct error unused;
    uint32_t thin_id = 0;
    (void)snprintf(name, sizeof(name), "drover-%.16s", head->disk_uid);
    int rv = disk_volume_thin_id(name, &thin_id, &unused);
    return rv != 0 ? rv : bad_sector_relocate(head->folder, thin_id, head->disk_uid, &unused);
}

static int rewrite_chunk(const struct volume_head *head, int fd, uint32_t bytes, uint64_t offset)
{
    for (uint32_t at = 0; at < bytes; at += BLOCK) {
        int rv = read_block(fd, data + at, offset + at);
        if (rv != 0) {
            return rv;
        }
    }
    int rv = write_chunk(fd, bytes, offset);
    return bad_sector_is_error(rv) && head->locked && relocate(head) == 0 ? write_chunk(fd, bytes, offset) : rv;
}

static int rewrite_step(const struct volume_head *head, int fd, uint64_t offset)
{
    uint32_t bytes = disk_pool_chunk();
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
    rv = write_at(fd, metadata.superblock, sizeof(metadata.superblock), 0);
    return rv != 0 ? rv : write_at(fd, metadata.log, sizeof(metadata.log), sizeof(metadata.superblock));
}
