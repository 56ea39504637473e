/* SPDX-License-Identifier: Apache-2.0 */
/* Which managed disks have a write cache in their VMM (proto/disk/disk_cache.h), and which should. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_WRITE_CACHE_H
#define DROVER_CONSENSUS_STATE_STORAGE_WRITE_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

#define WRITE_CACHE_LEVEL      4u
#define WRITE_CACHE_MODE(name) DROVER__DISK_CACHE_MODE__DISK_CACHE_MODE_##name
#define WRITE_CACHE_MODE_NAMES "writeback, writethrough or auto"

/* NULL: it is no DiskCacheMode. */
const char *write_cache_mode_name(uint64_t mode);
bool write_cache_mode_parse(const char *name, Drover__DiskCacheMode *ret_mode);
Drover__DiskCacheMode write_cache_mode_of(const Drover__DiskRecord *disk);

/* False for a container's disk, and for the store of a VM's UEFI variables and TPM. */
bool write_cache_is_possible(const Drover__ClusterState *record, const Drover__DiskRecord *disk);
/* Whether a disk that can cache does so in this mode. AUTO follows the cluster's setting. A replicated rule. */
bool write_cache_choose(const Drover__ClusterState *record, const Drover__DiskRecord *disk, Drover__DiskCacheMode mode);
/* The host whose slow pool a guest waits for, because the disk writes through; NULL: switching is not advised. */
const Drover__HostRecord *write_cache_advice(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

/* The VMM is to cache this disk of its VM. */
bool write_cache_is_wanted(const Drover__ClusterState *record, const Drover__DiskSpec *spec);
/* What the VM's caches take of its host's memory, including the supposed ones. */
uint64_t write_cache_memory_bytes(const Drover__ClusterState *record, const Drover__VmSpec *spec);
/* A VMM may hold writes to the disk that have not reached its replicas. */
bool write_cache_may_be_dirty(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

/* For admission: a specification with caches that the state does not have yet. It borrows from the original. */
struct write_cache_supposed {
    Drover__VmSpec spec;
    Drover__DiskSpec disks[LIMIT_VM_DISKS], *list[LIMIT_VM_DISKS];
};

void write_cache_suppose_set(const Drover__VmSpec *spec, uint64_t disk_id, struct write_cache_supposed *ret_supposed);
/* The hosts of these disks are not chosen yet, so any slow pool counts. */
void write_cache_suppose_new(const Drover__ClusterState *record, const Drover__VmSpec *spec,
                             Drover__DiskCreate *const *orders, size_t count,
                             struct write_cache_supposed *ret_supposed);

#endif
