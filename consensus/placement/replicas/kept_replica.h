/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A replaced replica is kept until the disk has two in-sync replicas again (lost_blocks.h). Sometimes that needs its host, or its
 * pool needs its space. The host of the remaining replica then reads all of that, and a DiskBlocksReport without findings releases
 * the kept one. Pure.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_REPLICAS_KEPT_REPLICA_H
#define DROVER_CONSENSUS_PLACEMENT_REPLICAS_KEPT_REPLICA_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

/* The host, which may be NULL, is online, and has an in-sync replica on storage that works. */
bool kept_replica_host_serves(const Drover__DiskRecord *disk, const Drover__HostRecord *host);
/* Such a report would release this replica. */
bool kept_replica_obstructs(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                            const Drover__DiskCopy *copy);
/* The same for any replica of the disk. */
bool kept_replica_awaits_read(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

#endif
