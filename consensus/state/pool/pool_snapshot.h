/* SPDX-License-Identifier: Apache-2.0 */
/* Where backups and disaster recovery find a snapshot. Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_SNAPSHOT_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_SNAPSHOT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* The host stores the snapshot, which may be NULL, or reaches its pool. */
bool pool_snapshot_is_readable(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                               const Drover__DiskSnapshot *snapshot, uint64_t host_id);
/* The disk that has this part of the snapshot; NULL: it is gone, or in the built-in pool. `place` 0: any part. */
const Drover__DiskRecord *pool_snapshot_elsewhere(const Drover__ClusterState *record, uint64_t snapshot_id,
                                                  uint32_t place);
/* A disk of the VM is in a pool that cannot fence, and therefore takes no snapshots. */
bool pool_snapshot_is_impossible(const Drover__ClusterState *record, const Drover__VmSpec *spec);

#endif
