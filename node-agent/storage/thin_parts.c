/* SPDX-License-Identifier: Apache-2.0 */
/* The bookkeeping changes while it is read, so the kernel is asked for a copy of it; it has one at a time, as in backup/save/changed_blocks.c. */
#include "node-agent/storage/thin_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "node-agent/storage/tool_run.h"
#include "proto/backup_protocol.h"

#define POOL       "drover-pool-tpool"
#define COMPARE_MS 600000u
#define GAP_BYTES  (16u << 20) /* reading less costs no more than a new part */
#define LOCK_TRIES 25u
#define LOCK_US    20000u
#define TEXT_SIZE  (16u << 20) /* where more differs, all is alone as well */

static int read_changes(const char *text, size_t count, bool *ret_alone)
{
    static const char *const differs[] = {"<different ", "<left_only ", "<right_only "};
    uint64_t begin = 0, length = 0;
    if (strstr(text, "</diff>") == NULL) {
        return DROVER_EMALFORMED;
    }
    for (size_t i = 0; i < sizeof(differs) / sizeof(differs[0]); i++) {
        for (const char *at = text; (at = strstr(at, differs[i])) != NULL; at++) {
            if (sscanf(at + strlen(differs[i]), "begin=\"%" SCNu64 "\" length=\"%" SCNu64, &begin, &length) != 2 ||
                length == 0 || begin > UINT64_MAX - length) {
                return DROVER_EMALFORMED;
            }
            for (uint64_t part = begin / THIN_PARTS_CHUNKS; part < count && part * THIN_PARTS_CHUNKS < begin + length;
                 part++) {
                ret_alone[part] = true;
            }
        }
    }
    return 0;
}

/* Waits out a short holder, such as the verification that begins when a replica move's versions are removed. */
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

int thin_parts_compare(const struct thin_pair *pair, bool *ret_alone, struct error *err)
{
    char one[16], other[16];
    CLEANUP(cleanup_free) char *text = malloc(TEXT_SIZE);
    CLEANUP(cleanup_fd) int lock = open(BACKUP_POOL_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (text == NULL || !lock_pool(lock)) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
        return error_set(err, -EBUSY, "a comparison of the pool is already running");
    }
    (void)snprintf(one, sizeof(one), "%" PRIu32, pair->id);
    (void)snprintf(other, sizeof(other), "%" PRIu32, pair->other_id);
    (void)device_map_message(POOL, "release_metadata_snap"); /* of one that was killed; else there is none */
    int rv = device_map_message(POOL, "reserve_metadata_snap");
    if (rv != 0) {
        return error_set(err, rv, "cannot compare the pool: %s", strerror(-rv));
    }
    rv = tool_run((const char *const[]){"thin_delta", "--metadata-snap", "--snap1", one, "--snap2", other,
                                        "/dev/mapper/drover-pool_tmeta", NULL},
                  COMPARE_MS, text, TEXT_SIZE, err);
    (void)device_map_message(POOL, "release_metadata_snap"); /* else the next one does */
    if (rv != 0) {
        return rv;
    }
    memset(ret_alone, 0, pair->count * sizeof(*ret_alone));
    rv = read_changes(text, pair->count, ret_alone);
    return rv == 0 ? 0 : error_set(err, rv, "cannot parse the output of thin_delta");
}

int thin_parts_next_used(const char *device, uint64_t most_bytes, struct thin_range *range)
{
    char table[64] = "", path[32];
    struct device_map_info metadata;
    int rv = device_map_parameters(device, table, sizeof(table));
    rv = rv != 0 ? rv : device_map_info("drover-pool_tmeta", &metadata);
    const char *number = strchr(table, ' ');
    if (rv != 0 || number == NULL) {
        return rv != 0 ? rv : -EINVAL;
    }
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", metadata.minor);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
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
