/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_usage.h"

#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"

/* The reported usage is behind by up to 1%, and by what was written since the last probe. */
#define RESERVE_PERCENT     2u
#define RESERVE_BYTES       (UINT64_C(32) << 30)
#define RESERVE_MAX_PERCENT 10u

unsigned pool_usage_percent(const Drover__PoolRecord *pool)
{
    const Drover__SharedPool *shared = pool->shared;
    if (shared == NULL || shared->size_bytes == 0) {
        return 0;
    }
    return shared->used_bytes >= shared->size_bytes
               ? 100
               : (unsigned)(100.0 * (double)shared->used_bytes / (double)shared->size_bytes);
}

uint64_t pool_usage_spare_bytes(const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    const Drover__SharedPool *shared = pool->shared;
    if (shared_pool_is_full(record, pool)) {
        return 0;
    }
    if (shared == NULL || shared->size_bytes == 0) {
        return UINT64_MAX;
    }
    uint64_t reserve_bytes = shared->size_bytes / 100 * RESERVE_PERCENT + RESERVE_BYTES;
    uint64_t most_bytes = shared->size_bytes / 100 * RESERVE_MAX_PERCENT;
    uint64_t limit_bytes = shared->size_bytes - (reserve_bytes < most_bytes ? reserve_bytes : most_bytes);
    return limit_bytes > shared->used_bytes ? limit_bytes - shared->used_bytes : 0;
}

bool pool_usage_holds_copy(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    return disk_full_host(record, disk) != NULL || pool_usage_spare_bytes(record, pool_of_disk(record, disk)) == 0;
}
