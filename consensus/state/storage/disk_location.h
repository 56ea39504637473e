/* SPDX-License-Identifier: Apache-2.0 */
/* A disk's data on one host's own storage, as users are shown it. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_DISK_LOCATION_H
#define DROVER_CONSENSUS_STATE_STORAGE_DISK_LOCATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* Borrows from the state. */
struct disk_location {
    uint64_t host_id;
    const char *state; /* part of the API */
    const char *why;   /* the stored reason for that state */
    const Drover__Reason *coded_why;
    uint64_t since_unix_ms;
    bool creating, in_sync, removing;
    bool inconsistent; /* partly old and partly new data */
    bool kept;         /* as a possible source for repairs */
    bool disputed;     /* its successor differed from its source */
};

/* `index` is below disk_host_count(). */
struct disk_location disk_location_at(const Drover__DiskRecord *disk, size_t index);
/* Why the disk is not usable there, as a predicate: "is resyncing". */
const char *disk_location_problem(const Drover__DiskRecord *disk, size_t index);
/* The latest resync to that location; NULL: none, or it was only the end of a replica move. */
const Drover__TaskRun *disk_location_resync(const Drover__DiskRecord *disk, size_t index);

#endif
