/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/thin_metadata.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "storage/lvm/lvm.h"
#include "storage/lvm/thin_map.h"

#define GAP_BYTES  (16u << 20) /* reading less costs no more than a new part */
#define LOCK_TRIES 25u
#define LOCK_US    20000u
#define LIVE_TRIES 3u

struct reservation {
    const struct storage_pool *pool;
    struct thin_map map;
};

int thin_metadata_open(const struct storage_pool *pool)
{
    return lvm_open(lvm_device(pool, LVM_METADATA).text, O_RDONLY | O_DIRECT);
}

/* The processes of an earlier release, which survive an update, lock the same file. */
static int take_lock(const struct storage_pool *pool, int operation)
{
    const struct storage_name path = name_format("/run/%s-backup.lock", pool->name);
    CLEANUP(cleanup_fd) int lock = open(path.text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return lock < 0 || flock(lock, operation) != 0 ? -errno : take_fd(&lock);
}

int thin_metadata_lock(const struct storage_pool *pool)
{
    return take_lock(pool, LOCK_EX);
}

/* Needs the lock. Release it also after a failure. */
static int reserve(const struct storage_pool *pool, struct reservation *reservation)
{
    *reservation = (struct reservation){.pool = pool, .map = {.fd = thin_metadata_open(pool), .snapshot = true}};
    if (reservation->map.fd < 0) {
        return reservation->map.fd;
    }
    (void)lvm_message(pool, "release_metadata_snap"); /* only a killed process leaves one */
    return lvm_message(pool, "reserve_metadata_snap");
}

static void release(const struct reservation *reservation)
{
    if (reservation->map.fd >= 0) {
        (void)lvm_message(reservation->pool, "release_metadata_snap"); /* else the next user does */
        (void)close(reservation->map.fd);
    }
}

int thin_metadata_changed(const struct storage_pool *pool, uint32_t id, uint32_t base_id, struct byte_ranges *ranges)
{
    struct reservation held;
    int rv = reserve(pool, &held);
    rv = rv != 0 ? rv : thin_map_compare(&held.map, id, base_id, ranges);
    release(&held);
    return rv;
}

int thin_metadata_allocated(const struct storage_pool *pool, uint32_t id, enum pool_precision precision,
                            struct byte_ranges *ranges)
{
    struct reservation held;
    int rv = reserve(pool, &held);
    if (rv == 0) {
        rv = precision == POOL_PRECISION_EXACT ? thin_map_allocated(&held.map, id, ranges)
                                               : thin_map_compare(&held.map, id, THIN_MAP_NONE, ranges);
    }
    release(&held);
    return rv;
}

/* Waits out a short holder of the lock, such as the verification of another disk. */
int thin_metadata_next_allocated(const struct storage_pool *pool, uint32_t id, uint64_t most_bytes,
                                 struct byte_range *range)
{
    struct reservation held;
    CLEANUP(cleanup_fd) int lock = take_lock(pool, LOCK_EX | LOCK_NB);
    for (unsigned tries = 0; lock == -EWOULDBLOCK && tries < LOCK_TRIES; tries++) {
        (void)usleep(LOCK_US); /* woken early: tried early */
        lock = take_lock(pool, LOCK_EX | LOCK_NB);
    }
    if (lock < 0) {
        return -EBUSY;
    }
    int rv = reserve(pool, &held);
    rv = rv != 0 ? rv : thin_map_next(&held.map, id, GAP_BYTES, most_bytes, range);
    release(&held);
    return rv;
}

/*
 * A backup can hold the lock for minutes, and the host takes no snapshot while it removes one. The trees of snapshots do not
 * change, so the lock is needed only if writes to the other volume keep interfering.
 */
int thin_metadata_guess_changed(const struct storage_pool *pool, uint32_t id, uint32_t base_id,
                                struct byte_ranges *ranges)
{
    CLEANUP(cleanup_fd) int fd = thin_metadata_open(pool);
    int rv = fd < 0 ? fd : DROVER_EMALFORMED;
    for (unsigned tries = 0; (rv == DROVER_EMALFORMED || rv == DROVER_ENOTFOUND) && tries < LIVE_TRIES; tries++) {
        rv = thin_map_compare(&(struct thin_map){.fd = fd}, id, base_id, ranges);
        ranges->count = rv == 0 ? ranges->count : 0;
    }
    if (rv != DROVER_EMALFORMED) {
        return rv;
    }
    CLEANUP(cleanup_fd) int lock = thin_metadata_lock(pool);
    return lock < 0 ? lock : thin_metadata_changed(pool, id, base_id, ranges);
}
