/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DRBD 8.4's superblock and activity log, as far as they must be rebuilt after a bad sector. Pure.
 *
 * A block that was lost is filled with DRBD_METADATA_LOST. In the bitmap, that means out of sync. In the superblock or the log it
 * does not matter while DRBD is attached, as DRBD only writes there. If it is still there at the next attach, they are rebuilt.
 */
#ifndef DROVER_STORAGE_DRBD_DRBD_METADATA_H
#define DROVER_STORAGE_DRBD_DRBD_METADATA_H

#include <stdbool.h>
#include <stdint.h>

#define DRBD_METADATA_LOST         0xff
#define DRBD_METADATA_LOG_BLOCKS   8u
#define DRBD_METADATA_WORDS        1024u /* of a block; big-endian */
#define DRBD_METADATA_LOG_MAGIC    0x69cb65a2u
#define DRBD_METADATA_BITMAP_RATIO 32768u /* bytes of the disk for each byte of the bitmap, which follows the log */

struct drbd_metadata {
    _Alignas(4096) uint32_t superblock[DRBD_METADATA_WORDS];
    uint32_t log[DRBD_METADATA_LOG_BLOCKS][DRBD_METADATA_WORDS];
};

/* What replaces a lost superblock. */
struct drbd_metadata_facts {
    uint64_t generation; /* that a running guest has seen; 0: none */
    bool consistent;
};

/* False: nothing is lost, or the superblock is and `facts` is NULL, so that DRBD refuses it until they are known. Otherwise the next resync is a full one. Write the superblock first. */
bool drbd_metadata_rebuild(struct drbd_metadata *metadata, const struct drbd_metadata_facts *facts);

#endif
