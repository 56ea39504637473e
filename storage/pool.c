/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/pool.h"

#include <stdio.h>
#include <string.h>

#include "base/replica/replicated_device.h"
#include "storage/ceph/ceph_volume.h"
#include "storage/lvm/lvm_volume.h"
#include "storage/lvm/pool_crypt.h"
#include "storage/lvm/pool_speed.h"
#include "storage/nfs/nfs_volume.h"

const struct storage_pool *pool_default(void)
{
    static const struct storage_pool pool = {.ops = &lvm_volume_ops, .name = REPLICATED_POOL_NAME};
    return &pool;
}

struct storage_pool pool_open(const char *word)
{
    if (strncmp(word, NFS_WORD_PREFIX, strlen(NFS_WORD_PREFIX)) == 0) {
        return (struct storage_pool){.ops = nfs_volume_ops(), .name = word};
    }
    if (strncmp(word, CEPH_WORD_PREFIX, strlen(CEPH_WORD_PREFIX)) == 0) {
        return (struct storage_pool){.ops = ceph_volume_ops(), .name = word};
    }
    return word[0] == '\0' ? *pool_default() : (struct storage_pool){.ops = &lvm_volume_ops, .name = word};
}

bool pool_is_builtin(const struct storage_pool *pool)
{
    return strcmp(pool->name, REPLICATED_POOL_NAME) == 0;
}

struct pool_directory pool_directory(const struct storage_pool *pool, const char *directory)
{
    struct pool_directory own;
    bool builtin = pool_is_builtin(pool);
    (void)snprintf(own.path, sizeof(own.path), "%s%s%s", directory, builtin ? "" : "/", builtin ? "" : pool->name);
    return own;
}

bool pool_can(const struct storage_pool *pool, enum pool_capability capability)
{
    return (pool->ops->capabilities & capability) != 0;
}

int pool_lock_ranges(const struct storage_pool *pool)
{
    return pool_can(pool, POOL_CAN_LIST_RANGES) ? pool->ops->lock(pool) : -EOPNOTSUPP;
}

int pool_confirm_reads(const struct storage_pool *pool, const char *name, struct error *err)
{
    return pool->ops->snapshot_confirm != NULL ? pool->ops->snapshot_confirm(pool, name, err) : 0;
}

struct storage_name pool_wear_path(const struct storage_pool *pool)
{
    return name_format("/run/%s-pool-counter", pool->name);
}

bool pool_has_key(const char *directory)
{
    return pool_crypt_has_key(directory);
}

void pool_measure(const struct storage_pool *pool, const char *directory, bool exclusive)
{
    pool_speed_measure(pool, directory, exclusive);
}

uint32_t pool_sync_write_us(const char *directory)
{
    return pool_speed_read(directory);
}
