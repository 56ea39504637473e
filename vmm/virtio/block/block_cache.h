/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Controls the write caches of a VM's replicated disks (docs/internals/replication.md). These functions take no lock. They are
 * for the main thread, and for a migration's or snapshot's thread. `devices` is vm_devices().
 */
#ifndef DROVER_VMM_VIRTIO_BLOCK_CACHE_H
#define DROVER_VMM_VIRTIO_BLOCK_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct device;

/* Enables the caches of exactly these disks. */
void block_cache_enable(struct device *devices, char *const *paths, size_t count);
/* Returns the number of disks whose cache is enabled, at most LIMIT_VM_DISKS. */
size_t block_cache_paths(struct device *devices, char **ret_paths);
/* While `on`, the caches drain and new writes bypass them: once block_cache_bytes() is 0, it stays so. */
void block_cache_bypass(struct device *devices, bool on);
/* The same before a handover, but new writes wait until `until_ns`, so that none is in flight at the stop. 0 ends it. */
void block_cache_settle(struct device *devices, uint64_t until_ns);
/* 0: every completed write is on its disk. */
uint64_t block_cache_bytes(struct device *devices);

#endif
