/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/replica_discard.h"

#include "base/err.h"
#include "consensus/events/refusal.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/lost_blocks.h"

int replica_discard_check(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct error *err)
{
    bool disputed = false, lost = lost_blocks_any(disk);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        long at = copy->kept && (lost || copy->disputed) ? record_host_position(record, copy->host_id) : -1;
        if (at >= 0) {
            const char *host = record->hosts[at]->name;
            return lost ? refusal_set(err, REFUSAL(KEPT_REPLICA_HAS_LOST_BLOCKS), disk->name, host)
                        : refusal_set(err, REFUSAL(KEPT_REPLICA_DISPUTED), disk->name, host);
        }
        disputed |= copy->disputed;
    }
    return disputed && disk->differs_bytes != 0 ? refusal_set(err, REFUSAL(MOVED_REPLICA_DIFFERS), disk->name) : 0;
}
