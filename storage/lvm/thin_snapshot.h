/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admits and takes the snapshots of the thin pool. Only in a process that may wait.
 *
 * A pool has two counters of 24 bits. dm-thin's time grows with each snapshot ever taken; if it overflows, volumes silently
 * get each other's blocks (pack_block_time() in the kernel). LVM gives a new volume the highest thin ID plus one, and creates
 * none after the last. Only a new pool resets both, so routine snapshots end early enough for the replicas to leave.
 */
#ifndef DROVER_STORAGE_LVM_THIN_SNAPSHOT_H
#define DROVER_STORAGE_LVM_THIN_SNAPSHOT_H

#include <stdint.h>

#include "base/err.h"

#define THIN_SNAPSHOT_COUNTER_END     (UINT32_C(1) << 24)
#define THIN_SNAPSHOT_ROUTINE_PERCENT 95
/* Holds the higher counter in percent. The health check reads this file, because a hanging pool must not block it. */
#define THIN_SNAPSHOT_PERCENT_FILE "/run/drover-pool-counter"

enum thin_snapshot_use {
    THIN_SNAPSHOT_ROUTINE,  /* snapshots, backups, recovery points: refused from THIN_SNAPSHOT_ROUTINE_PERCENT on */
    THIN_SNAPSHOT_RECOVERY, /* replica moves, rebuilds, and disks made from an existing snapshot: may use the rest */
};

/* Precedes each snapshot. DROVER_ELIMIT: the pool must not take it. Unreadable counters are an error too. */
int thin_snapshot_admit(enum thin_snapshot_use use, struct error *err);
/* Updates THIN_SNAPSHOT_PERCENT_FILE, as each admission does. */
void thin_snapshot_publish(void);

/* Admits a snapshot, and frees the ID of a placeholder volume for it. The kernel takes no snapshot with an ID in use. */
int thin_snapshot_prepare(uint32_t thin_id, enum thin_snapshot_use use, struct error *err);
/* Takes a prepared snapshot. `disk_uid` names the origin if it is a replica, which is suspended meanwhile; else NULL. */
int thin_snapshot_take(uint32_t thin_id, uint32_t origin_id, const char *disk_uid, struct error *err);

#endif
