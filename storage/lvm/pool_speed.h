/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The synchronous write time of a pool, which is that of its slowest device. Each device is measured in a block that no
 * volume uses, so a full pool can be measured too. A file in the state directory keeps the last two results of each device,
 * and the lower one counts. Blocking.
 */
#ifndef DROVER_STORAGE_LVM_POOL_SPEED_H
#define DROVER_STORAGE_LVM_POOL_SPEED_H

#include "storage/pool.h"

/*
 * A device that cannot be measured keeps its results. Without a pool, this measures the directory that would hold its file.
 * `exclusive`: nothing can allocate extents meanwhile, so free ones may be used.
 */
void pool_speed_measure(const struct storage_pool *pool, const char *directory, bool exclusive);
/* In microseconds; 0: not measured. */
uint32_t pool_speed_read(const char *directory);

#endif
