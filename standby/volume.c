/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "base/cleanup.h"
#include "proto/backup_protocol.h"
#include "standby/extents.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/thin_map.h"
#include "storage/lvm/thin_parts.h"

#define POOL "drover-pool-tpool"

const char *volume_name(const char *uid, uint32_t place, char ret_name[VOLUME_NAME_SIZE])
{
    (void)snprintf(ret_name, VOLUME_NAME_SIZE, "snap-%.16s-%" PRIu32, uid, place);
    return ret_name;
}

static int open_device(const char *name, int flags, struct device_map_info *ret_info)
{
    char path[32];
    int rv = device_map_info(name, ret_info);
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", rv == 0 ? ret_info->minor : 0);
    int fd = rv == 0 ? open(path, flags | O_CLOEXEC) : -1;
    return rv != 0 ? rv : fd >= 0 ? fd : -errno;
}

int volume_open(const char *name, int flags, struct volume *ret_volume, struct error *err)
{
    *ret_volume = VOLUME_NONE;
    int rv = disk_snapshot_volume_use(name, true, err);
    return rv != 0 ? rv : volume_open_active(name, flags, ret_volume, err);
}

int volume_open_active(const char *name, int flags, struct volume *ret_volume, struct error *err)
{
    char device[2 * VOLUME_NAME_SIZE + 8] = "drover-", table[128] = "";
    size_t used = strlen(device);
    *ret_volume = VOLUME_NONE;
    (void)snprintf(ret_volume->name, sizeof(ret_volume->name), "%s", name);
    for (const char *at = ret_volume->name; *at != '\0'; at++) { /* as LVM writes hyphens */
        used += (size_t)snprintf(device + used, sizeof(device) - used, *at == '-' ? "-%c" : "%c", *at);
    }
    int rv = device_map_parameters(device, table, sizeof(table));
    rv = rv != 0                                                    ? rv
         : sscanf(table, "%*s %" SCNu64, &ret_volume->thin_id) == 1 ? open_device(device, flags, &ret_volume->device)
                                                                    : -EINVAL;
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
        (void)disk_snapshot_volume_use(volume->name, false, &unused); /* else somebody else reads it, too */
    }
    volume->fd = -1;
}

/* What the volume had behind the smaller disk is no part of the larger one. */
static int grow(const char *name, uint64_t size, uint64_t from_size, struct error *err)
{
    CLEANUP(volume_close) struct volume volume = VOLUME_NONE;
    uint64_t bytes = DISK_VOLUME_HEAD + size + DISK_VOLUME_TAIL;
    int rv = volume_open(name, O_RDWR, &volume, err);
    if (rv != 0) {
        return rv;
    }
    const struct extents_disk whole = {volume.fd, 0, volume.bytes};
    rv = extents_zero(&whole, DISK_VOLUME_HEAD + from_size, volume.bytes - DISK_VOLUME_HEAD - from_size);
    rv = rv != 0 ? rv : fdatasync(volume.fd) != 0 ? -errno : 0;
    if (rv != 0) {
        return error_set(err, rv, "cannot write the volume %s: %s", name, strerror(-rv));
    }
    return volume.bytes < bytes ? disk_snapshot_volume_grow(name, bytes, err) : 0;
}

int volume_make(const char *name, uint64_t size, const char *from, uint64_t from_size, enum thin_snapshot_use use,
                struct error *err)
{
    struct error why = {0};
    uint32_t id = 0;
    int rv = from != NULL ? disk_snapshot_volume_clone(name, from, use, err) : -EEXIST;
    if (rv != 0) {
        rv = disk_snapshot_volume_remove(name, from != NULL ? from : "", err); /* of a try that was cut short */
        rv = rv != 0        ? rv
             : from != NULL ? disk_snapshot_volume_clone(name, from, use, err)
                            : disk_snapshot_volume_make(name, DISK_VOLUME_HEAD + size + DISK_VOLUME_TAIL, err);
    }
    if (rv != 0 && from != NULL && volume_check_room(100, &why) == 0 && disk_volume_thin_id(from, &id, &why) != 0 &&
        strstr(why.text, "Failed to find logical volume") != NULL) {
        return error_set(err, DROVER_ENOTFOUND, "the volume %s no longer exists", from);
    }
    rv = rv == 0 && from != NULL && size > from_size ? grow(name, size, from_size, err) : rv;
    return rv == DROVER_ENOTFOUND ? -EIO : rv;
}

static int with_tail(const struct thin_ranges *found, uint64_t begin, uint64_t end, struct thin_ranges *ret_ranges)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i <= found->count; i++) {
        if (begin < end && (i == found->count || found->at[i].begin >= begin)) {
            rv = thin_ranges_add(ret_ranges, begin, end);
            begin = end;
        }
        rv = rv != 0 || i == found->count ? rv : thin_ranges_add(ret_ranges, found->at[i].begin, found->at[i].end);
    }
    return rv;
}

int volume_lock_pool(void)
{
    CLEANUP(cleanup_fd) int lock = open(BACKUP_POOL_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return lock < 0 || flock(lock, LOCK_EX) != 0 ? -errno : take_fd(&lock);
}

int volume_compare(const struct volume *volume, const struct volume *base, uint64_t base_size,
                   struct thin_ranges *ret_ranges, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = volume_lock_pool();
    return lock < 0 ? error_set(err, -EIO, "cannot lock the storage pool: %s", strerror(-lock))
                    : volume_compare_locked(volume, base, base_size, ret_ranges, err);
}

/* The bookkeeping changes while it is read, so the kernel is asked for a copy of it; it has one at a time. */
int volume_compare_locked(const struct volume *volume, const struct volume *base, uint64_t base_size,
                          struct thin_ranges *ret_ranges, struct error *err)
{
    CLEANUP(thin_ranges_done) struct thin_ranges found = {.on_read = ret_ranges->on_read, .owner = ret_ranges->owner};
    CLEANUP(cleanup_fd) int fd = thin_parts_open_metadata();
    int rv = fd < 0 ? fd : 0;
    if (rv == 0) {
        (void)device_map_message(POOL, "release_metadata_snap"); /* of one that was killed; else there is none */
        rv = device_map_message(POOL, "reserve_metadata_snap");
        rv = rv != 0 ? rv : thin_map_compare(fd, volume->thin_id, base != NULL ? base->thin_id : THIN_MAP_NONE, &found);
        (void)device_map_message(POOL, "release_metadata_snap"); /* else the next one does */
    }
    rv = rv != 0 ? rv : with_tail(&found, DISK_VOLUME_HEAD + base_size, base != NULL ? base->bytes : 0, ret_ranges);
    return rv == 0 ? 0 : error_set(err, rv, "cannot read the changed blocks from the storage pool: %s", err_text(rv));
}

int volume_check_room(unsigned percent, struct error *err)
{
    struct disk_pool_found pool;
    disk_pool_space(&pool);
    if (!pool.ready) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "the storage pool of the DR site is unavailable: run 'drover storage list' there for the reason");
    }
    return pool.used_bytes < pool.size_bytes / 100 * percent && pool.metadata_permille < 10 * percent
               ? 0
               : error_set(err, DROVER_ENOSPACE, "the storage pool of the DR site is %u %% full: add a device there",
                           percent);
}
