/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/space_report.h"

#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"

#define STEP_PART 200u /* of the pool */

void space_report_estimate(const Drover__ClusterState *record, uint64_t host_id, Drover__HostStorage *storage)
{
    uint64_t rest = storage->pool_id == POOL_BUILTIN_ID && standby_host_keeps(record, host_id)
                        ? 0
                        : storage->used_bytes; /* recovery points would count as snapshots */
    double all_weight = 0;
    for (size_t i = 0; i < storage->n_replicas; i++) {
        Drover__ReplicaSpace *replica = storage->replicas[i];
        const Drover__DiskRecord *disk = disk_find(record, replica->disk_id);
        replica->snapshot_bytes = disk != NULL ? replica->data_bytes * snapshot_count_on(disk, host_id) : 0;
        all_weight += (double)replica->snapshot_bytes;
        rest -= replica->data_bytes < rest ? replica->data_bytes : rest;
    }
    for (size_t i = 0; all_weight > (double)rest && i < storage->n_replicas; i++) {
        Drover__ReplicaSpace *replica = storage->replicas[i];
        replica->snapshot_bytes = (uint64_t)((double)rest * ((double)replica->snapshot_bytes / all_weight));
    }
}

static bool differs(const Drover__HostStorage *storage, uint64_t one, uint64_t other)
{
    return (one > other ? one - other : other - one) > storage->pool_bytes / STEP_PART;
}

bool space_report_is_due(const Drover__HostStorage *known, const Drover__HostStorage *storage)
{
    bool due = differs(storage, known->used_bytes, storage->used_bytes);
    for (size_t i = 0; !due && i < storage->n_replicas; i++) {
        const Drover__ReplicaSpace *now = storage->replicas[i], *was = replica_space_find(known, now->disk_id);
        due = differs(storage, now->data_bytes + now->snapshot_bytes,
                      was != NULL ? was->data_bytes + was->snapshot_bytes : 0);
    }
    return due && storage->pool_bytes != 0;
}
