/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens snapshots in their pools. droverd does that only for the built-in pool: a host may have no storage of its own, and the
 * volume IDs of a shared pool hold within one process.
 */
#ifndef DROVER_BACKUP_SAVE_POOL_SOURCE_H
#define DROVER_BACKUP_SAVE_POOL_SOURCE_H

#include "backup/disks.h"
#include "storage/volume.h"

/* Begins as zeros. */
struct pool_source {
    struct storage_pool pools[DISKS_MAX];
    struct volume volumes[DISKS_MAX];
    size_t count;
};

/* In place of disks_open(). Borrows `disks`. pool_source_close() follows in any case. */
int pool_source_open(struct pool_source *source, struct disks *disks, struct error *err);
/* After disks_done(). */
void pool_source_close(struct pool_source *source);

#endif
