/* SPDX-License-Identifier: Apache-2.0 */
/* The health and redundancy of a managed disk. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_DISK_HEALTH_H
#define DROVER_CONSENSUS_STATE_STORAGE_DISK_HEALTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* The first that applies. */
enum disk_health_state {
    DISK_HEALTH_CREATING,
    DISK_HEALTH_LOST, /* usable on no host */
    DISK_HEALTH_LOST_BLOCKS,
    DISK_HEALTH_STORAGE_FAILED, /* on disk_unsound_host() */
    DISK_HEALTH_DEGRADED,       /* less redundant than configured */
    DISK_HEALTH_READY,
};

struct disk_health {
    enum disk_health_state state;
    long lacking; /* the index of a location that should be usable, and is not; -1: none */
};

struct disk_redundancy {
    unsigned available, wanted;       /* independent, sound instances of the data */
    bool transient;                   /* a shortfall is planned and brief, so it needs no alert */
    bool recovering;                  /* a resync is restoring it */
    uint64_t offline_host_id;         /* an offline host that stores the disk; 0: none */
    const Drover__HostRecord *locked; /* an online one whose storage is locked; NULL: none */
};

/* By the replicated state alone. */
struct disk_health disk_health_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk);
/* Without the hosts in `offline`, which has a bit for each position in the state. */
struct disk_redundancy disk_health_redundancy(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                              uint32_t offline);
/* A resync of the disk loads the host's network. */
bool disk_health_resyncs_on(const Drover__DiskRecord *disk, uint64_t host_id);
/* Data that the disk no longer needs is still to be removed. */
bool disk_health_has_surplus(const Drover__DiskRecord *disk);

#endif
