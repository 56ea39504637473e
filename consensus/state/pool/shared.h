/* SPDX-License-Identifier: Apache-2.0 */
/* Shared pools, and the grants of their disks (docs/internals/shared-pools.md). Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_SHARED_H
#define DROVER_CONSENSUS_STATE_POOL_SHARED_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define GRANT_USE(name)    DROVER__GRANT_USE__GRANT_USE_##name
#define GRANT_STEP(name)   DROVER__GRANT_STEP__GRANT_STEP_##name
#define POOL_FENCING(name) DROVER__POOL_FENCING__POOL_FENCING_##name

Drover__PoolFencing shared_pool_fencing(const Drover__PoolRecord *pool);
/* Its fence test has ended with a result that allows disks. */
bool shared_pool_takes_disks(const Drover__PoolRecord *pool);
/* The host's last report; NULL: none. */
const Drover__PoolReach *shared_pool_report(const Drover__PoolRecord *pool, uint64_t host_id);
bool shared_pool_is_reached(const Drover__PoolRecord *pool, uint64_t host_id);
/* The first host that is up and reaches the pool, other than `except_id`; 0: none. */
uint64_t shared_pool_first_host(const Drover__ClusterState *record, const Drover__PoolRecord *pool, uint64_t except_id);
/* A host that is up reports that. */
bool shared_pool_is_full(const Drover__ClusterState *record, const Drover__PoolRecord *pool);

/* It was given to the host in its present boot. `host` may be NULL. */
bool shared_grant_is_of(const Drover__DiskGrant *grant, const Drover__HostRecord *host);
/* The host's grant, as the holder or as a migration's target; NULL: none. */
const Drover__DiskGrant *shared_disk_grant(const Drover__DiskRecord *disk, uint64_t host_id);
/* The host that may change the disk on the server now, because all earlier holders are fenced; 0: none. */
uint64_t shared_disk_holder(const Drover__DiskRecord *disk);
/* The server tells writers apart by their tokens. Otherwise it goes by the generation, and a token only marks an open grant. */
bool shared_disk_has_tokens(const Drover__DiskRecord *disk);
/* For a cluster state from a backup: the next command revokes the grants, also those given since. -ENOMEM */
int shared_disk_forget_grants(Drover__SharedDisk *shared);
/* It has not been fenced since then, and may be larger than its record says. False for a deleted disk. */
bool shared_disk_is_outdated(const Drover__DiskRecord *disk);
/* The disk needs a holder even without a VM or a task. */
bool shared_disk_needs_upkeep(const Drover__DiskRecord *disk);
/* Its holder may take and remove snapshots. On NFS, that needs the grant's own daemon, and no migration's target. */
bool shared_disk_may_change(const Drover__DiskRecord *disk);
/* A disk of the VM whose files on NFS are about to change, so that no migration may begin; NULL: none. */
const Drover__DiskRecord *shared_disk_changing(const Drover__ClusterState *record, const Drover__VmRecord *vm);

#endif
