/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a rollback or failback, which gives a disk new volumes, may discard all its replicas. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_REPLICA_DISCARD_H
#define DROVER_CONSENSUS_STATE_STORAGE_REPLICA_DISCARD_H

#include "proto/cluster.pb-c.h"

struct error;

/* DROVER_EINUSE: a replica may hold the only good version of a block. The error ends with the command to run. */
int replica_discard_check(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct error *err);

#endif
