/* SPDX-License-Identifier: Apache-2.0 */
/* A shared pool in a cluster state (disk_world.h). For tests. */
#ifndef DROVER_TESTS_UNIT_SUPPORT_SHARED_WORLD_H
#define DROVER_TESTS_UNIT_SUPPORT_SHARED_WORLD_H

#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "tests/unit/support/disk_world.h"

/* Adds the default pool, which all hosts reach. Returns its ID. */
uint64_t shared_world_pool(struct world *world, Drover__PoolKind kind, Drover__PoolFencing fencing);
int shared_world_pool_report(struct world *world, Drover__PoolReport *report);
int shared_world_grant_report(struct world *world, Drover__GrantReport *report);
/* Reports the next creation or fence that a holder owes. False: there is none. */
bool shared_world_tend(struct world *world);

#endif
