/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_usage.h"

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
