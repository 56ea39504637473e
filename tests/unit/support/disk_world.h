/* SPDX-License-Identifier: Apache-2.0 */
/* Disks of the cluster's in a cluster state (cluster_world.h), with the words of their
 * hosts. For tests. */
#ifndef DROVER_TESTS_UNIT_SUPPORT_DISK_WORLD_H
#define DROVER_TESTS_UNIT_SUPPORT_DISK_WORLD_H

#include <stdint.h>

#include "tests/unit/support/cluster_world.h"

#define GIB (UINT64_C(1) << 30)

/* All give the result's error, and 0 for done. Words are spoken by a host's current run.
 */
int disk_world_storage(struct world *world, uint64_t host_id, uint64_t pool_bytes,
                       const char *problem);
/* It has 100 GiB, and is so full. */
int disk_world_filled(struct world *world, uint64_t host_id, uint32_t percent);
/* By free space; copies 0: as many as there can be. */
int disk_world_create(struct world *world, const char *name, uint64_t size_bytes,
                      uint32_t copies);
int disk_world_delete(struct world *world, uint64_t disk_id);
/* What was deleted goes for good. */
int disk_world_empty_bin(struct world *world);
int disk_world_grow(struct world *world, uint64_t disk_id, uint64_t size_bytes);
int disk_world_place(struct world *world, uint64_t disk_id, uint64_t add_host_id,
                     uint64_t drop_host_id);
int disk_world_use(struct world *world, uint64_t disk_id, uint64_t host_id);
int disk_world_made(struct world *world, uint64_t disk_id, uint64_t host_id);
int disk_world_ready(struct world *world, uint64_t disk_id, uint64_t host_id);
int disk_world_gone(struct world *world, uint64_t disk_id, uint64_t host_id);
/* `copy_host_id` 0: all copies of a new disk. */
int disk_world_current(struct world *world, uint64_t disk_id, uint64_t host_id,
                       uint64_t copy_host_id);
int disk_world_behind(struct world *world, uint64_t disk_id, uint64_t host_id,
                      uint64_t copy_host_id);
/* The host's own replica may have missed writes. */
int disk_world_detached(struct world *world, uint64_t disk_id, uint64_t host_id);
/* Ends the disk's verification. */
int disk_world_verified(struct world *world, uint64_t disk_id, uint64_t host_id, uint64_t differs_bytes);

/* Of a host's storage that its disks may have together. */
int disk_world_unreadable(struct world *world, uint64_t disk_id, uint64_t host_id, const char *device);
int disk_world_promise(struct world *world, uint64_t percent);

/* Hosts 1 to `host_count` with 100 GiB each, which promise no more than that; then the disk "web" of 40 GiB, current on
 * hosts 1 and 2. */
void disk_world_hosts(struct world *world, unsigned host_count);
uint64_t disk_world_whole(struct world *world, const char *name);
/* A VM with disks of the cluster's; `sizes` of new ones ("" as name), 0 for those that
 * are there. */
int disk_world_vm(struct world *world, const char *name, const char *const *disks,
                  const uint64_t *sizes, size_t count);

const Drover__DiskRecord *disk_world_disk(const struct world *world, uint64_t disk_id);
/* UNSPECIFIED: no copy. */
Drover__CopyState disk_world_state(const struct world *world, uint64_t disk_id,
                                   uint64_t host_id);

#define MAKING   DROVER__COPY_STATE__COPY_STATE_MAKING
#define CURRENT  DROVER__COPY_STATE__COPY_STATE_CURRENT
#define BEHIND   DROVER__COPY_STATE__COPY_STATE_BEHIND
#define FILLING  DROVER__COPY_STATE__COPY_STATE_FILLING
#define REMOVING DROVER__COPY_STATE__COPY_STATE_REMOVING
#define NO_COPY  DROVER__COPY_STATE__COPY_STATE_UNSPECIFIED

#endif
