/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes the trees in a thin pool's metadata as the kernel does after a snapshot: a node is copied before it is changed, and all
 * others stay shared. thin_restore of Debian 12 can't make such trees. The counts of who uses a block are not kept. Failures abort.
 */
#ifndef DROVER_TESTS_UNIT_STORAGE_THIN_TREES_H
#define DROVER_TESTS_UNIT_STORAGE_THIN_TREES_H

#include <stdint.h>

#define THIN_TREES_BLOCK   4096u
#define THIN_TREES_CHUNK   UINT64_C(65536)
#define THIN_TREES_ENTRIES 252u
#define THIN_TREES_HOLE    UINT64_MAX

struct thin_trees {
    int fd;
    uint64_t free; /* no block from here on is in use */
    uint64_t own;  /* nodes below it are shared */
};

/* In an empty file: a superblock, and no volume. Enough for thin_map.c, but not for the tools. */
struct thin_trees thin_trees_format(int fd);
/* The root of a new tree: chunks 0 to `count`, each at the same place of the pool, `each` in a node. */
uint64_t thin_trees_build(struct thin_trees *trees, uint64_t count, unsigned each);
/* The new root. `place` THIN_TREES_HOLE: the chunk is discarded. */
uint64_t thin_trees_put(struct thin_trees *trees, uint64_t root, uint64_t chunk, uint64_t place);
/* The root of that volume, which is shared from now on. For pools whose volumes fit in one node, as the next. */
uint64_t thin_trees_snapshot(struct thin_trees *trees, uint64_t volume);
void thin_trees_name(struct thin_trees *trees, uint64_t volume, uint64_t root);
/* Sets the count of snapshots, and lists one volume with this ID. */
void thin_trees_age(struct thin_trees *trees, uint32_t time, uint64_t volume);
/* Sets the number of chunks in a volume's details, which must fit in one node. */
void thin_trees_count(const struct thin_trees *trees, uint64_t volume, uint64_t count);
/* As reserve_metadata_snap. */
void thin_trees_hold(struct thin_trees *trees);
/* Makes the checksum of that block right again. */
void thin_trees_seal(const struct thin_trees *trees, uint64_t block);

#endif
