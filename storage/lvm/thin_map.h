/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reader of dm-thin's metadata (drivers/md/dm-thin-metadata.c in Linux). Each volume has a B-tree of mappings, and a snapshot
 * shares all unchanged nodes with its origin. A comparison skips those, so its cost follows the size of the change.
 *
 * The functions return DROVER_EMALFORMED for damaged metadata, DROVER_ENOTFOUND for an unknown volume ID, or -errno.
 */
#ifndef DROVER_STORAGE_LVM_THIN_MAP_H
#define DROVER_STORAGE_LVM_THIN_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/byte_ranges.h"

#define THIN_MAP_NONE UINT64_MAX /* the ID of an empty volume */

struct thin_map {
    int fd; /* the metadata device */
    /*
     * Read the metadata snapshot, which must exist, instead of the last commit. An active pool may reuse the nodes of its last
     * commit at any time. That mostly causes an error, but can give a wrong result, which therefore serves only as a hint.
     */
    bool snapshot;
};

/* Lists where two volumes differ. If `other` is THIN_MAP_NONE, dense leaves are not read, and their holes are listed too. */
int thin_map_compare(const struct thin_map *map, uint64_t one, uint64_t other, struct byte_ranges *ret_ranges);
/* Lists exactly the allocated chunks of a volume, and checks their number against the pool's own count. */
int thin_map_allocated(const struct thin_map *map, uint64_t id, struct byte_ranges *ret_ranges);
/* As `next_allocated` in pool.h. A hole of `gap_bytes` ends the part. */
int thin_map_next(const struct thin_map *map, uint64_t one, uint64_t gap_bytes, uint64_t most_bytes,
                  struct byte_range *range);

/* Zero it to start. */
struct thin_ids {
    uint32_t *ids;
    size_t count;
};

/* Lists the volumes that have a chunk in this range of the pool's data device. Shared nodes are read once. */
int thin_map_owners(const struct thin_map *map, struct byte_range data, struct thin_ids *owners);
bool thin_ids_has(const struct thin_ids *list, uint32_t id);
void thin_ids_done(struct thin_ids *list);

struct thin_counters {
    uint32_t time;       /* snapshots ever taken */
    uint64_t highest_id; /* of the volumes; 0 without any */
};

/* Reads a few blocks of the last commit. DROVER_EMALFORMED may mean that another commit interfered. */
int thin_map_counters(int fd, struct thin_counters *ret_counters);

#endif
