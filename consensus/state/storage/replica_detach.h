/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DRBD acknowledges writes without a replica that it has detached, and the VM's host may fail before it reports that. So the
 * replica's own host keeps evidence (node-agent/storage/detach_evidence.h). It reports the replica as out of date, and the leader
 * assigns no VM or restore to it meanwhile. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_REPLICA_DETACH_H
#define DROVER_CONSENSUS_STATE_STORAGE_REPLICA_DETACH_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define REPLICA_DETACH_LEVEL 4u

enum replica_detach {
    REPLICA_DETACH_NONE,
    REPLICA_DETACH_UNORDERED, /* in this boot, and not by droverd; the disk may have been idle */
    REPLICA_DETACH_IN_USE,    /* by an I/O error while the disk was open for writing, in any boot */
};

/* The log has both replicas as in sync, so it knows of no detach. */
bool replica_detach_is_unrecorded(const Drover__DiskRecord *disk, uint64_t host_id);
/* The host's replica may lack acknowledged writes, and the log would accept that report. */
bool replica_detach_outdates(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id,
                             enum replica_detach detach);

#endif
