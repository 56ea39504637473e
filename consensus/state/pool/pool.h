/* SPDX-License-Identifier: Apache-2.0 */
/* Named storage pools. The built-in pool has no record in the state, but these functions return one for it. Pure. */
#ifndef DROVER_CONSENSUS_STATE_POOL_POOL_H
#define DROVER_CONSENSUS_STATE_POOL_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/replica/pool_word.h"
#include "proto/cluster.pb-c.h"

struct error;

#define POOL_LEVEL        4u
#define POOL_BUILTIN_ID   0u
#define POOL_BUILTIN_NAME "main"
#define POOL_NAME_SIZE    17u
/* Both include the built-in pool. */
#define POOLS_MAX            32u
#define POOLS_REPLICATED_MAX 8u
#define POOL_KIND(name)      DROVER__POOL_KIND__POOL_KIND_##name

/* The built-in pool is at index 0. */
size_t pool_count(const Drover__ClusterState *record);
const Drover__PoolRecord *pool_at(const Drover__ClusterState *record, size_t index);
/* NULL: none. */
const Drover__PoolRecord *pool_find(const Drover__ClusterState *record, uint64_t pool_id);
const Drover__PoolRecord *pool_find_name(const Drover__ClusterState *record, const char *name);
/* The pool that a request names; "": the default pool. */
int pool_resolve(const Drover__ClusterState *record, const char *name, const Drover__PoolRecord **ret_pool,
                 struct error *err);
/* Never NULL. */
const Drover__PoolRecord *pool_of_disk(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

static inline bool pool_is_shared(const Drover__PoolRecord *pool)
{
    return pool->kind != DROVER__POOL_KIND__POOL_KIND_REPLICATED;
}

/* "replicated", "ceph" or "nfs". */
const char *pool_kind_name(Drover__PoolKind kind);
/* Includes disks in the recycle bin, and those that are being removed. */
size_t pool_disk_count(const Drover__ClusterState *record, uint64_t pool_id);

struct pool_word pool_word(const Drover__ClusterState *record, uint64_t pool_id);
/* A replicated pool's position among those, which is below POOLS_REPLICATED_MAX. */
size_t pool_slot(const Drover__ClusterState *record, uint64_t pool_id);

/* A host's part of a replicated pool; NULL: it has none. `host` may be NULL. */
const Drover__HostStorage *pool_on_host(const Drover__HostRecord *host, uint64_t pool_id);
/* All parts of a host, that of the built-in pool first; NULL after the last. */
const Drover__HostStorage *pool_on_host_at(const Drover__HostRecord *host, size_t index);
/* The host's part is nearly full. */
bool pool_is_filled_on(const Drover__HostRecord *host, uint64_t pool_id);
/* The host has a part, which reports no problem. */
bool pool_works_on(const Drover__HostRecord *host, uint64_t pool_id);

/* For messages about a host's storage. Both are empty for the built-in pool. */
struct pool_phrases {
    char in[POOL_NAME_SIZE + 16];     /* " in pool 'hdd'" */
    char option[POOL_NAME_SIZE + 16]; /* " --pool hdd" */
};
struct pool_phrases pool_phrases(const Drover__ClusterState *record, uint64_t pool_id);

#endif
