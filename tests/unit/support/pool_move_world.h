/* SPDX-License-Identifier: Apache-2.0 */
/* Moves between the built-in pool and the pool "shared" in a cluster state (shared_world.h). For tests. */
#ifndef DROVER_TESTS_UNIT_SUPPORT_POOL_MOVE_WORLD_H
#define DROVER_TESTS_UNIT_SUPPORT_POOL_MOVE_WORLD_H

#include "consensus/state/pool/pool_move.h"
#include "consensus/state/task/task_record.h"
#include "tests/unit/support/shared_world.h"

/* Three hosts, and VM 1, whose replicated disks 1 to `disk_count` are on hosts 1 and 2. It is not assigned yet. */
void pool_move_world_create(struct world *world, size_t disk_count);
void pool_move_world_start(struct world *world, uint64_t host_id);
/* Adds the identities to `order`. */
int pool_move_world_begin(struct world *world, Drover__PoolMoveBegin order, const char *pool);
/* The hosts create and resync all disks. */
void pool_move_world_tend(struct world *world);
/* The latest. */
const Drover__TaskRecord *pool_move_world_task(const struct world *world);
/* About the task as it is, from its host's current run. It borrows from the state. */
Drover__PoolMoveReport pool_move_world_draft(const struct world *world, const Drover__TaskRecord *task);
int pool_move_world_report(struct world *world, Drover__PoolMoveReport *report);
int pool_move_world_cancel(struct world *world);
int pool_move_world_expire(struct world *world);

#endif
