/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The snapshot operations of pool.h. LVM takes a second for each command, so it only creates the placeholder. Two messages to
 * the kernel then free that volume's ID, and reuse it for the snapshot. Blocking.
 *
 * A pool has two counters of 24 bits. dm-thin's time grows with each snapshot ever taken; if it overflows, volumes silently
 * get each other's blocks (pack_block_time() in the kernel). LVM gives a new volume the highest thin ID plus one, and creates
 * none after the last. Only a new pool resets both, so routine snapshots end early enough for the replicas to leave.
 */
#ifndef DROVER_STORAGE_LVM_THIN_SNAPSHOT_H
#define DROVER_STORAGE_LVM_THIN_SNAPSHOT_H

#include "storage/pool.h"

#define THIN_SNAPSHOT_COUNTER_END (UINT32_C(1) << 24)

/* Unreadable counters are an error too. */
int thin_snapshot_admit(const struct storage_pool *pool, enum snapshot_use use, struct error *err);
/* Writes the higher counter to pool_wear_path(), as each admission does. */
void thin_snapshot_publish(const struct storage_pool *pool);
int thin_snapshot_prepare(const struct storage_pool *pool, uint32_t thin_id, enum snapshot_use use, struct error *err);
int thin_snapshot_take(const struct storage_pool *pool, uint32_t thin_id, uint32_t origin_id, const char *disk_uid,
                       struct error *err);
int thin_snapshot_relocate(const struct storage_pool *pool, uint32_t thin_id, const char *disk_uid, struct error *err);

#endif
