/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which parts of a thin volume lie alone in the pool's bookkeeping, beside another volume that began as the same. A part that nobody has
 * changed since is shared: to delete it there costs nothing. Only in a process that may wait.
 */
#ifndef DROVER_STORAGE_LVM_THIN_PARTS_H
#define DROVER_STORAGE_LVM_THIN_PARTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/lvm/thin_map.h"

#define THIN_PARTS_CHUNKS 256u /* of the pool, in one part: as many as are listed together */

struct thin_pair {
    uint32_t id, other_id; /* in the pool */
    size_t count;          /* of the first one's parts */
    uint64_t part_bytes;
};

/* The pool's metadata device, for thin_map.h; or -errno. */
int thin_parts_open_metadata(void);
/* Fills in `ret_alone`, which has room for all parts. The work grows with the differences, not with the volumes. The result
 * is a hint: it may only choose what to discard of a volume that is being deleted. */
int thin_parts_compare(const struct thin_pair *pair, bool *ret_alone);
/* As thin_map_next(), for the thin volume with this device-mapper name. -EBUSY: somebody else reads the pool. */
int thin_parts_next_used(const char *device, uint64_t most_bytes, struct thin_range *range);

#endif
