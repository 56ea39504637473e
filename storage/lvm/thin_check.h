/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells harmless findings of thin_check from damage. The kernel holds an extra reference to a chunk while it discards it, and
 * may commit that. After a power failure, the count of a shared chunk then stays too high, which only wastes that chunk.
 * thin_check 1.0 and later reject such a pool, and cannot repair it.
 */
#ifndef DROVER_STORAGE_LVM_THIN_CHECK_H
#define DROVER_STORAGE_LVM_THIN_CHECK_H

#include <stdbool.h>
#include <stdint.h>

/* Runs `program` on the metadata of an inactive pool. True: the mappings are sound, and it reports only counts that are too high. */
bool thin_check_finds_only_surplus(const char *program, const char *device, uint32_t limit_ms);

#endif
