/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where two volumes of a thin pool differ, from the bookkeeping of the pool (the kernel has its format in drivers/md/dm-thin-metadata.c).
 * Each volume has a tree there, and two that began as one share all nodes below which neither was written to. These are not read, so
 * the work grows with what has changed; thin_delta reads both trees whole.
 */
#ifndef DROVER_STORAGE_LVM_THIN_MAP_H
#define DROVER_STORAGE_LVM_THIN_MAP_H

#include <stddef.h>
#include <stdint.h>

#define THIN_MAP_NONE UINT64_MAX /* in place of a volume: an empty one */

struct thin_range {
    uint64_t begin, end; /* bytes */
};

/* Zeroed: empty. In their order, and apart. */
struct thin_ranges {
    struct thin_range *at;
    size_t count, capacity;
    uint64_t gap_bytes;           /* optional: ranges that are no further apart become one */
    uint64_t read_bytes;          /* of the bookkeeping, to find them */
    void (*on_read)(void *owner); /* optional: thin_map_compare() calls it for each block, as it may take minutes */
    void *owner;
};

/* -ENOMEM. It may overlap the last one, but begins no earlier. */
int thin_ranges_add(struct thin_ranges *ranges, uint64_t begin, uint64_t end);
void thin_ranges_done(struct thin_ranges *ranges);

/* `fd`: the bookkeeping; of a pool that is in use, while the kernel holds a copy of it. The volumes by their numbers.
 * Beside THIN_MAP_NONE as `other`, small gaps between what was written may count too.
 * DROVER_EMALFORMED, DROVER_ENOTFOUND, -errno */
int thin_map_compare(int fd, uint64_t one, uint64_t other, struct thin_ranges *ret_ranges);
/* The same from the pool's last commit, without a held copy. The kernel may reuse nodes meanwhile: that is mostly an error,
 * but can give a wrong result, so it serves only as a hint. */
int thin_map_compare_live(int fd, uint64_t one, uint64_t other, struct thin_ranges *ret_ranges);
/* The first written part of a volume within `*range`, up to a gap of `gap_bytes`, and of about `most_bytes` at most.
 * It replaces `*range`, which is empty at its former end if there is none. Reads only the nodes of that part. */
int thin_map_next(int fd, uint64_t one, uint64_t gap_bytes, uint64_t most_bytes, struct thin_range *range);

struct thin_counters {
    uint32_t time;       /* snapshots ever taken */
    uint64_t highest_id; /* of the volumes; 0 without any */
};

/* From the pool's last commit, in a few reads and without a held copy. DROVER_EMALFORMED may mean that a commit interfered. */
int thin_map_counters(int fd, struct thin_counters *ret_counters);

#endif
