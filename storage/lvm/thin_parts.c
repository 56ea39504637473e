/* SPDX-License-Identifier: Apache-2.0 */
/* The bookkeeping changes while it is read, so the kernel is asked for a copy of it; it has one at a time, as in backup/save/changed_blocks.c. */
#include "storage/lvm/thin_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/err.h"
#include "proto/backup_protocol.h"

#define POOL       "drover-pool-tpool"
#define GAP_BYTES  (16u << 20) /* reading less costs no more than a new part */
#define LOCK_TRIES 25u
#define LOCK_US    20000u
#define LIVE_TRIES 3u

/* Waits out a short holder, such as the verification of another disk. */
static bool lock_pool(int lock)
{
    for (unsigned tries = 0; lock >= 0 && tries <= LOCK_TRIES; tries++) {
        if (flock(lock, LOCK_EX | LOCK_NB) == 0) {
            return true;
        }
        (void)usleep(LOCK_US); /* woken early: tried early */
    }
    return false;
}

int thin_parts_open_metadata(void)
{
    char path[32];
    struct device_map_info metadata;
    int rv = device_map_info("drover-pool_tmeta", &metadata);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", metadata.minor);
    int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

static int mark_differences(int fd, const struct thin_pair *pair, bool live, bool *ret_alone)
{
    /* A smaller gap cannot hide a whole part, and merging bounds the memory. */
    CLEANUP(thin_ranges_done) struct thin_ranges ranges = {.gap_bytes = pair->part_bytes - 1};
    int rv = (live ? thin_map_compare_live : thin_map_compare)(fd, pair->id, pair->other_id, &ranges);
    if (rv != 0) {
        return rv;
    }
    memset(ret_alone, 0, pair->count * sizeof(*ret_alone));
    for (size_t i = 0; i < ranges.count; i++) {
        uint64_t last = (ranges.at[i].end - 1) / pair->part_bytes;
        for (uint64_t part = ranges.at[i].begin / pair->part_bytes; part <= last && part < pair->count; part++) {
            ret_alone[part] = true;
        }
    }
    return 0;
}

/*
 * A backup can hold the lock for minutes, and the host takes no snapshot while it removes one. The trees of snapshots do not
 * change, so the lock is needed only if writes to the other volume keep interfering.
 */
int thin_parts_compare(const struct thin_pair *pair, bool *ret_alone)
{
    CLEANUP(cleanup_fd) int fd = thin_parts_open_metadata();
    int rv = fd < 0 ? fd : DROVER_EMALFORMED;
    for (unsigned tries = 0; (rv == DROVER_EMALFORMED || rv == DROVER_ENOTFOUND) && tries < LIVE_TRIES; tries++) {
        rv = mark_differences(fd, pair, true, ret_alone);
    }
    if (rv != DROVER_EMALFORMED) {
        return rv;
    }
    CLEANUP(cleanup_fd) int lock = open(BACKUP_POOL_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock < 0 || flock(lock, LOCK_EX) != 0) {
        return -errno;
    }
    (void)device_map_message(POOL, "release_metadata_snap"); /* of one that was killed; else there is none */
    rv = device_map_message(POOL, "reserve_metadata_snap");
    rv = rv != 0 ? rv : mark_differences(fd, pair, false, ret_alone);
    (void)device_map_message(POOL, "release_metadata_snap"); /* else the next one does */
    return rv;
}

int thin_parts_next_used(const char *device, uint64_t most_bytes, struct thin_range *range)
{
    char table[64] = "";
    int rv = device_map_parameters(device, table, sizeof(table));
    const char *number = strchr(table, ' ');
    if (rv != 0 || number == NULL) {
        return rv != 0 ? rv : -EINVAL;
    }
    CLEANUP(cleanup_fd) int fd = thin_parts_open_metadata();
    CLEANUP(cleanup_fd) int lock = open(BACKUP_POOL_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || !lock_pool(lock)) {
        return -EBUSY;
    }
    (void)device_map_message(POOL, "release_metadata_snap"); /* of one that was killed; else there is none */
    rv = device_map_message(POOL, "reserve_metadata_snap");
    rv = rv != 0 ? rv : thin_map_next(fd, strtoull(number, NULL, 10), GAP_BYTES, most_bytes, range);
    (void)device_map_message(POOL, "release_metadata_snap"); /* else the next one does */
    return rv;
}
