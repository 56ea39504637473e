/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/removal_plan.h"

#include "consensus/state/pool/shared.h"

bool removal_plan_admits(const struct removal_pool *pool, unsigned worker, const Drover__DiskRecord *disk,
                         uint64_t host_id)
{
    if (disk->pool_id != pool->pool_id || shared_disk_holder(disk) != host_id || !shared_disk_may_change(disk)) {
        return false;
    }
    for (unsigned i = 0; i < REMOVAL_WORKERS; i++) {
        if (pool->disk_ids[i] == disk->disk_id) {
            return i == worker;
        }
    }
    return pool->disk_ids[worker] == 0 && (worker + 1 < REMOVAL_WORKERS || disk->removing);
}
