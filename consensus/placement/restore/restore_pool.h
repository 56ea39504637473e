/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the pool of each disk that a restore creates. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_RESTORE_RESTORE_POOL_H
#define DROVER_CONSENSUS_PLACEMENT_RESTORE_RESTORE_POOL_H

#include <stdint.h>

#include "consensus/state/pool/pool.h"

struct restore_target {
    const Drover__ClusterState *record;
    const Drover__BackupRecord *backup;
    const Drover__VmRecord *vm;     /* that is replaced; NULL: none */
    const Drover__PoolRecord *pool; /* that the user has named; NULL: none */
};

/* The current disk that the one at `position` replaces: itself, or else the one in its slot. NULL: none. */
const Drover__DiskSpec *restore_pool_replaced(const Drover__VmSpec *current, const Drover__VmSpec *spec,
                                              size_t position);
/*
 * The named pool; else that of the replaced disk; else the one at the time of the backup, if it has storage; else the default.
 * A disk with lost blocks gets the built-in pool instead of a shared one, which cannot repair them. `vm_disk` as in BackupDisk.
 */
const Drover__PoolRecord *restore_pool_choose(const struct restore_target *target, uint32_t vm_disk);
/* The size of the new disks in that pool. Excluded ones are created empty, unless the VM still has them. */
uint64_t restore_pool_size(const struct restore_target *target, uint64_t pool_id);
/* That pool's share of `data_bytes`, estimated from the disks' sizes. */
uint64_t restore_pool_data(const struct restore_target *target, uint64_t pool_id, uint64_t data_bytes);
/* Adds the data to `taken_bytes`, by pool_at(), unless a pool other than the built-in one lacks the space. */
int restore_pool_reserve(const struct restore_target *target, uint64_t data_bytes, uint64_t taken_bytes[POOLS_MAX],
                         struct error *err);

#endif
