/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moves of disks between pools (docs/internals/pool-moves.md). Each disk of a task passes these phases in turn. Pure.
 *
 *     CREATE --> COPY --> CUTOVER --> SWITCH --> next disk
 *        |        |          '------> RELEASE
 *        '--------'----------------------'-----> failed
 *
 * The source is valid until the entry that ends CUTOVER, and the target from then on. SWITCH and RELEASE tell the VMM
 * which it is, so a disk that no guest uses skips them.
 */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_MOVE_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

#define POOL_MOVE_PHASE(name)  DROVER__POOL_MOVE_PHASE__POOL_MOVE_PHASE_##name
#define POOL_MOVE_DISK_TASK    DROVER__DISK_TASK_KIND__DISK_TASK_KIND_MOVE
#define POOL_MOVE_ITEMS_MAX    (LIMIT_VM_DISKS + 1u)
#define POOL_MOVES_MAX         16u /* active in the cluster */
#define POOL_MOVE_FULL_PERCENT 90u /* leaves the VMs in the target pool time until the next report of its usage */

static inline bool pool_move_is_active(const Drover__TaskRecord *task)
{
    return task->type == DROVER__TASK_TYPE__TASK_TYPE_DISK_MOVE &&
           task->outcome == DROVER__TASK_OUTCOME__TASK_OUTCOME_ACTIVE;
}

/* The current disk of an active move. */
static inline const Drover__PoolMoveItem *pool_move_item(const Drover__TaskRecord *task)
{
    return task->pool_move->items[task->position];
}

/* The active move of that VM's disks; NULL: none. */
const Drover__TaskRecord *pool_move_of_vm(const Drover__ClusterState *record, uint64_t vm_id);
/* No VMM may start for the VM: it would write to a source whose copy may have been reported as complete. */
bool pool_move_bars_start(const Drover__ClusterState *record, uint64_t vm_id);
/* The position of a disk in the specification; -1: it has none with that path. */
long pool_move_position(const Drover__VmSpec *spec, const char *path);
/* Of the snapshots that users can roll back to. `scheduled`: includes the automatic ones. */
unsigned pool_move_snapshot_count(const Drover__DiskRecord *disk, bool scheduled);
/* The target's pool is nearly full, or cannot take that much more. */
bool pool_move_lacks_space(const Drover__ClusterState *record, const Drover__DiskRecord *target, uint64_t more_bytes);
/* Drover encrypts the source's storage, but not all of that pool. */
bool pool_move_decrypts(const Drover__ClusterState *record, const Drover__DiskRecord *source,
                        const Drover__PoolRecord *pool);

#endif
