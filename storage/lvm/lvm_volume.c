/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/lvm_volume.h"

#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/lvm.h"
#include "storage/lvm/thin_metadata.h"
#include "storage/lvm/thin_snapshot.h"

#define SECTOR      512u
#define PART_CHUNKS 256u         /* about one leaf of the metadata */
#define PIECE_BYTES (1ull << 30) /* discarded at a time */

static bool is_replica(const char *name)
{
    return name_replica_uid(name) != NULL;
}

static struct storage_name size_text(uint64_t bytes)
{
    return name_format("%" PRIu64 "b", bytes);
}

/* LVM has one exit status for all failures. */
static int classify(int error, struct error *err)
{
    if (error == -EIO && strstr(err->text, "Failed to find logical volume") != NULL) {
        error = err->code = POOL_ENOVOLUME;
    }
    return error;
}

static int find(const struct storage_pool *pool, const char *name, uint32_t *ret_id, struct error *err)
{
    char text[64];
    const struct storage_name path = lvm_path(pool, name);
    int error = lvm_run(pool, (const char *const[]){"lvs", "--noheadings", "-o", "thin_id", path.text, NULL}, LVM_MS,
                        text, sizeof(text), err);
    return error != 0 || sscanf(text, " %" SCNu32, ret_id) == 1
               ? classify(error, err)
               : error_set(err, DROVER_ENOTFOUND, "%s is not a thin volume", path.text);
}

static bool exists(const struct storage_pool *pool, const char *name)
{
    uint32_t unused;
    struct error missing;
    return find(pool, name, &unused, &missing) == 0;
}

static int create(const struct storage_pool *pool, const char *name, uint64_t bytes, struct error *err)
{
    const struct storage_name size = size_text(bytes), thin = lvm_path(pool, LVM_POOL);
    if (is_replica(name)) {
        return LVM(pool, err, "lvcreate", "-q", "--yes", "--virtualsize", size.text, "--name", name, "--thin",
                   thin.text);
    }
    int error = LVM(pool, err, "lvcreate", "-q", "--yes", "--virtualsize", size.text, "--activate", "n",
                    "--setactivationskip", "y", "--name", name, "--thin", thin.text);
    return error != 0 && exists(pool, name) ? 0 : error;
}

static int clone_volume(const struct storage_pool *pool, const char *name, const char *origin, enum snapshot_use use,
                        struct error *err)
{
    int error = thin_snapshot_admit(pool, use, err);
    return error != 0 ? error
                      : LVM(pool, err, "lvcreate", "-q", "--yes", "--snapshot", "--setactivationskip",
                            is_replica(name) ? "n" : "y", "--name", name, lvm_path(pool, origin).text);
}

static int grow(const struct storage_pool *pool, const char *name, uint64_t bytes, struct error *err)
{
    return LVM(pool, err, "lvextend", "-q", "--size", size_text(bytes).text, lvm_path(pool, name).text);
}

static int activate(const struct storage_pool *pool, const char *name, bool active, struct error *err)
{
    int error = LVM(pool, err, "lvchange", "-q", LVM_NO_POLL, "--activate", active ? "y" : "n",
                    "--ignoreactivationskip", lvm_path(pool, name).text);
    return classify(error, err);
}

/* ---- Active volumes ---- */

static int open_volume(const struct storage_pool *pool, const char *name, int flags)
{
    return lvm_open(lvm_device(pool, name).text, flags);
}

static int find_device(const struct storage_pool *pool, const char *name, struct device_map_info *ret_device)
{
    return device_map_info(lvm_device(pool, name).text, ret_device);
}

static int active_id(const struct storage_pool *pool, const char *name, uint32_t *ret_id)
{
    char table[128];
    int error = device_map_parameters(lvm_device(pool, name).text, table, sizeof(table));
    return error != 0 || sscanf(table, "%*s %" SCNu32, ret_id) == 1 ? error : -EINVAL;
}

static int used_bytes(const struct storage_pool *pool, const char *name, uint64_t *ret_bytes)
{
    char status[128];
    uint64_t sectors = 0;
    int error = device_map_status(lvm_device(pool, name).text, status, sizeof(status));
    if (error != 0 || sscanf(status, "%" SCNu64, &sectors) != 1) {
        return error != 0 ? error : -EIO;
    }
    *ret_bytes = sectors * SECTOR;
    return 0;
}

/* LVM does not know this device, because the hyphens of `name` are not doubled. */
static struct storage_name mapped_device(const struct storage_pool *pool, const char *name)
{
    return name_format("%s%s", lvm_device(pool, "").text, name);
}

/* A thin volume has no size of its own: a smaller snapshot reads as zeros behind its end. */
static int map(const struct storage_pool *pool, const char *name, uint32_t id, uint64_t bytes)
{
    struct device_map_info info;
    int error = device_map_info(lvm_target_device(pool).text, &info);
    if (error != 0) {
        return error;
    }
    const struct storage_name parameters = name_format("%u:%u %" PRIu32, info.major, info.minor, id);
    const struct device_map_table table = {.target = "thin", .parameters = parameters.text, .sectors = bytes / SECTOR};
    error = device_map_create(mapped_device(pool, name).text, name_format("DROVER-%s", name).text, &table, &info);
    return error != 0 ? error : lvm_open(mapped_device(pool, name).text, O_RDWR);
}

static int unmap(const struct storage_pool *pool, const char *name)
{
    return device_map_remove(mapped_device(pool, name).text);
}

/* ---- Removal ---- */

/* Pauses for as long as the discard took, so that guests get half of the time. */
static bool discard(int fd, uint64_t at, uint64_t bytes)
{
    uint64_t range[2] = {at, bytes}, began_ns = clock_now_ns();
    if (ioctl(fd, BLKDISCARD, range) != 0) {
        return false;
    }
    uint64_t took_ns = clock_now_ns() - began_ns;
    const struct timespec rest = {.tv_sec = (time_t)(took_ns / NS_PER_S), .tv_nsec = (long)(took_ns % NS_PER_S)};
    (void)nanosleep(&rest, NULL); /* woken early: goes on early */
    return true;
}

/* Lists the whole parts of a volume that it does not share with `near`. */
static int find_unshared(const struct storage_pool *pool, const char *name, const char *near, struct byte_ranges *parts)
{
    struct error unused;
    uint32_t id = 0, near_id = 0;
    uint64_t size = (uint64_t)PART_CHUNKS * disk_pool_chunk(pool);
    /* A smaller gap cannot hide a whole part, and merging bounds the memory. */
    CLEANUP(byte_ranges_done) struct byte_ranges changed = {.gap_bytes = size - 1};
    int error = find(pool, name, &id, &unused);
    error = error != 0 ? error : find(pool, near, &near_id, &unused);
    error = error != 0 ? error : thin_metadata_guess_changed(pool, id, near_id, &changed);
    for (size_t i = 0; error == 0 && i < changed.count; i++) {
        error = byte_ranges_add(parts, changed.at[i].begin / size * size, (changed.at[i].end + size - 1) / size * size);
    }
    return error;
}

/*
 * The pool serves no I/O while it deletes a volume, which takes minutes for a large one on hard disks. So the volume is discarded
 * piece by piece first. Shared parts are skipped: deleting them takes no time, whereas discarding them does.
 *
 * This does not disturb a resync, which sends zeros as discards. dm-thin skips a discard only if a request to the same volume has
 * locked its blocks (build_key() in the kernel), and DRBD waits for its pending writes before it discards.
 */
static void empty(const struct storage_pool *pool, const char *name, const char *near)
{
    struct device_map_info info;
    CLEANUP(byte_ranges_done) struct byte_ranges parts = {0};
    if (find_device(pool, name, &info) != 0) {
        return;
    }
    uint64_t bytes = device_map_bytes(info.major, info.minor);
    if (near[0] == '\0' || find_unshared(pool, name, near, &parts) != 0) {
        parts.count = 0;
        (void)byte_ranges_add(&parts, 0, bytes); /* else it is deleted in one step */
    }
    CLEANUP(cleanup_fd) int fd = open_volume(pool, name, O_WRONLY | O_EXCL);
    bool works = fd >= 0;
    for (size_t i = 0; works && i < parts.count; i++) {
        uint64_t end = parts.at[i].end < bytes ? parts.at[i].end : bytes;
        for (uint64_t at = parts.at[i].begin; works && at < end; at += PIECE_BYTES) {
            works = discard(fd, at, end - at < PIECE_BYTES ? end - at : PIECE_BYTES);
        }
    }
}

static int remove_volume(const struct storage_pool *pool, const char *name, const char *near, struct error *err)
{
    if (is_replica(name) || activate(pool, name, true, err) == 0) {
        empty(pool, name, near);
    }
    int error = LVM(pool, err, "lvremove", "-q", "--yes", lvm_path(pool, name).text);
    return error != 0 && !is_replica(name) && lvm_is_active(pool) && !exists(pool, name) ? 0 : error;
}

const struct pool_ops lvm_volume_ops = {
    .capabilities = POOL_CAN_LIST_RANGES | POOL_CAN_LINK_CLONES | POOL_CAN_RELOCATE,
    .space = disk_pool_space,
    .chunk_bytes = disk_pool_chunk,
    .create = create,
    .clone = clone_volume,
    .grow = grow,
    .remove = remove_volume,
    .find = find,
    .activate = activate,
    .open = open_volume,
    .device = find_device,
    .active_id = active_id,
    .used_bytes = used_bytes,
    .device_name = lvm_device,
    .snapshot_admit = thin_snapshot_admit,
    .snapshot_prepare = thin_snapshot_prepare,
    .snapshot_take = thin_snapshot_take,
    .snapshot_map = map,
    .snapshot_unmap = unmap,
    .lock = thin_metadata_lock,
    .changed = thin_metadata_changed,
    .allocated = thin_metadata_allocated,
    .next_allocated = thin_metadata_next_allocated,
    .relocate = thin_snapshot_relocate,
};
