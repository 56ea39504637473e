/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool.h"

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
        return error_set(err, DROVER_ENOTFOUND, "no pool is named \"%.32s\": see `drover pool list`", name);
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
