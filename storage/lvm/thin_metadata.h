/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The range operations of pool.h, on the metadata of an active thin pool. They read a metadata snapshot. The kernel keeps only
 * one for each pool, so a lock file serializes its users. Blocking.
 */
#ifndef DROVER_STORAGE_LVM_THIN_METADATA_H
#define DROVER_STORAGE_LVM_THIN_METADATA_H

#include "storage/pool.h"

/* Returns a descriptor of the metadata device, for thin_map.h. */
int thin_metadata_open(const struct storage_pool *pool);
int thin_metadata_lock(const struct storage_pool *pool);
int thin_metadata_changed(const struct storage_pool *pool, uint32_t id, uint32_t base_id, struct byte_ranges *ranges);
int thin_metadata_allocated(const struct storage_pool *pool, uint32_t id, enum pool_precision precision,
                            struct byte_ranges *ranges);
int thin_metadata_next_allocated(const struct storage_pool *pool, uint32_t id, uint64_t most_bytes,
                                 struct byte_range *range);
/*
 * Like thin_metadata_changed(), but it takes the lock itself, and only if it must. The result can be wrong, so it may only
 * choose what to discard of a volume that is being removed.
 */
int thin_metadata_guess_changed(const struct storage_pool *pool, uint32_t id, uint32_t base_id,
                                struct byte_ranges *ranges);

#endif
