/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"

static const Drover__PoolRecord builtin = {
    .base = PROTOBUF_C_MESSAGE_INIT(&drover__pool_record__descriptor),
    .name = (char *)POOL_BUILTIN_NAME,
    .uid = (char *)"",
};

size_t pool_count(const Drover__ClusterState *record)
{
    return record->n_pools + 1;
}

const Drover__PoolRecord *pool_at(const Drover__ClusterState *record, size_t index)
{
    CHECK(index < pool_count(record));
    return index == 0 ? &builtin : record->pools[index - 1];
}

const Drover__PoolRecord *pool_find(const Drover__ClusterState *record, uint64_t pool_id)
{
    for (size_t i = 0; i < pool_count(record); i++) {
        if (pool_at(record, i)->pool_id == pool_id) {
            return pool_at(record, i);
        }
    }
    return NULL;
}

const Drover__PoolRecord *pool_find_name(const Drover__ClusterState *record, const char *name)
{
    for (size_t i = 0; i < pool_count(record); i++) {
        if (strcmp(pool_at(record, i)->name, name) == 0) {
            return pool_at(record, i);
        }
    }
    return NULL;
}

int pool_resolve(const Drover__ClusterState *record, const char *name, const Drover__PoolRecord **ret_pool,
                 struct error *err)
{
    *ret_pool = name[0] != '\0' ? pool_find_name(record, name) : pool_find(record, record->default_pool_id);
    if (*ret_pool == NULL) {
        return error_refuse_field(err, DROVER_ENOTFOUND, "pool_not_found", "pool,disks[].pool",
                                  "pool '%.32s{pool}' does not exist: see 'drover pool list'", name);
    }
    return 0;
}

const Drover__PoolRecord *pool_of_disk(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__PoolRecord *pool = pool_find(record, disk->pool_id);
    CHECK(pool != NULL);
    return pool;
}

const char *pool_kind_name(Drover__PoolKind kind)
{
    return kind == DROVER__POOL_KIND__POOL_KIND_CEPH  ? "ceph"
           : kind == DROVER__POOL_KIND__POOL_KIND_NFS ? "nfs"
                                                      : "replicated";
}

size_t pool_disk_count(const Drover__ClusterState *record, uint64_t pool_id)
{
    size_t count = 0;
    for (size_t i = 0; i < record->n_disks; i++) {
        count += record->disks[i]->pool_id == pool_id;
    }
    return count;
}

struct pool_word pool_word(const Drover__ClusterState *record, uint64_t pool_id)
{
    struct pool_word word = {""};
    const Drover__PoolRecord *pool = pool_find(record, pool_id);
    CHECK(pool != NULL);
    if (pool_is_shared(pool)) {
        (void)snprintf(word.text, sizeof(word.text), "%s-%s", pool_kind_name(pool->kind), pool->uid);
    } else if (pool_id != POOL_BUILTIN_ID) {
        (void)snprintf(word.text, sizeof(word.text), POOL_WORD_REPLICATED "%s", pool->name);
    }
    return word;
}

size_t pool_slot(const Drover__ClusterState *record, uint64_t pool_id)
{
    size_t slot = 0;
    for (size_t i = 0; i < record->n_pools && record->pools[i]->pool_id <= pool_id; i++) {
        slot += !pool_is_shared(record->pools[i]);
    }
    CHECK(slot < POOLS_REPLICATED_MAX);
    return slot;
}

const Drover__HostStorage *pool_on_host_at(const Drover__HostRecord *host, size_t index)
{
    if (host == NULL || host->storage == NULL || index > host->storage->n_pools) {
        return NULL;
    }
    return index == 0 ? host->storage : host->storage->pools[index - 1];
}

const Drover__HostStorage *pool_on_host(const Drover__HostRecord *host, uint64_t pool_id)
{
    const Drover__HostStorage *part;
    for (size_t i = 0; (part = pool_on_host_at(host, i)) != NULL; i++) {
        if (part->pool_id == pool_id) {
            return part;
        }
    }
    return NULL;
}

bool pool_is_filled_on(const Drover__HostRecord *host, uint64_t pool_id)
{
    const Drover__HostStorage *part = pool_on_host(host, pool_id);
    return part != NULL && part->filled_percent != 0;
}

bool pool_works_on(const Drover__HostRecord *host, uint64_t pool_id)
{
    const Drover__HostStorage *part = pool_on_host(host, pool_id);
    return part != NULL && part->problem[0] == '\0';
}

struct pool_phrases pool_phrases(const Drover__ClusterState *record, uint64_t pool_id)
{
    struct pool_phrases phrases = {"", ""};
    const Drover__PoolRecord *pool = pool_id != POOL_BUILTIN_ID ? pool_find(record, pool_id) : NULL;
    if (pool != NULL) {
        (void)snprintf(phrases.in, sizeof(phrases.in), " in pool '%s'", pool->name);
        (void)snprintf(phrases.option, sizeof(phrases.option), " --pool %s", pool->name);
    }
    return phrases;
}
