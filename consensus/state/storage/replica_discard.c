/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/replica_discard.h"

#include "base/err.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/lost_blocks.h"

int replica_discard_check(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct error *err)
{
    bool disputed = false, lost = lost_blocks_any(disk);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        long at = copy->kept && (lost || copy->disputed) ? record_host_position(record, copy->host_id) : -1;
        if (at >= 0) {
            return error_set(err, DROVER_EINUSE, "a kept replica %s 'drover disk release-replica %s %s'",
                             lost ? "may hold lost blocks: run 'drover disk recover-blocks' or"
                                  : "may have better data than its successor: check the guest's data, and then run",
                             disk->name, record->hosts[at]->name);
        }
        disputed |= copy->disputed;
    }
    return disputed && disk->differs_bytes != 0
               ? error_set(err, DROVER_EINUSE, "a moved replica differs from its source: run 'drover disk repair %s'",
                           disk->name)
               : 0;
}
