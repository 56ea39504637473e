/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/shared.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define GENERATIONS_SKIPPED 10000019u /* more log entries than follow a backup */
#define TOKEN_ALL           "*"       /* STORE_TOKEN_ALL */

#include "consensus/state/record.h"
#include "consensus/state/storage/snapshot.h"

Drover__PoolFencing shared_pool_fencing(const Drover__PoolRecord *pool)
{
    return pool->shared != NULL ? pool->shared->fencing : POOL_FENCING(UNTESTED);
}

bool shared_pool_takes_disks(const Drover__PoolRecord *pool)
{
    Drover__PoolFencing fencing = shared_pool_fencing(pool);
    return fencing == POOL_FENCING(WORKS) ||
           (fencing == POOL_FENCING(FAILS) && pool->kind == DROVER__POOL_KIND__POOL_KIND_NFS);
}

const Drover__PoolReach *shared_pool_report(const Drover__PoolRecord *pool, uint64_t host_id)
{
    for (size_t i = 0; pool->shared != NULL && i < pool->shared->n_hosts; i++) {
        if (pool->shared->hosts[i]->host_id == host_id) {
            return pool->shared->hosts[i];
        }
    }
    return NULL;
}

bool shared_pool_is_reached(const Drover__PoolRecord *pool, uint64_t host_id)
{
    const Drover__PoolReach *report = shared_pool_report(pool, host_id);
    return report != NULL && report->problem[0] == '\0';
}

uint64_t shared_pool_first_host(const Drover__ClusterState *record, const Drover__PoolRecord *pool, uint64_t except_id)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->host_id != except_id && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
            shared_pool_is_reached(pool, host->host_id)) {
            return host->host_id;
        }
    }
    return 0;
}

bool shared_pool_is_full(const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__PoolReach *report = shared_pool_report(pool, record->hosts[i]->host_id);
        if (report != NULL && report->full && record->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP) {
            return true;
        }
    }
    return false;
}

bool shared_grant_is_of(const Drover__DiskGrant *grant, const Drover__HostRecord *host)
{
    return host != NULL && grant->host_id == host->host_id && strcmp(grant->boot_id, host->boot_id) == 0;
}

const Drover__DiskGrant *shared_disk_grant(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__SharedDisk *shared = disk->shared;
    if (shared == NULL || shared->holder == NULL) {
        return NULL;
    }
    if (shared->holder->host_id == host_id) {
        return shared->holder;
    }
    return shared->incoming != NULL && shared->incoming->host_id == host_id ? shared->incoming : NULL;
}

uint64_t shared_disk_holder(const Drover__DiskRecord *disk)
{
    const Drover__SharedDisk *shared = disk->shared;
    return shared != NULL && shared->holder != NULL && shared->fenced ? shared->holder->host_id : 0;
}

bool shared_disk_has_tokens(const Drover__DiskRecord *disk)
{
    return disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_CEPH;
}

int shared_disk_forget_grants(Drover__SharedDisk *shared)
{
    char all[] = TOKEN_ALL;
    Drover__DiskGrant unknown = DROVER__DISK_GRANT__INIT;
    unknown.token = all;
    Drover__DiskGrant **larger = realloc(shared->revoked, (shared->n_revoked + 1) * sizeof(Drover__DiskGrant *));
    shared->revoked = larger != NULL ? larger : shared->revoked;
    Drover__DiskGrant *grant = larger != NULL ? record_copy(&unknown) : NULL;
    if (grant == NULL) {
        return -ENOMEM;
    }
    shared->revoked[shared->n_revoked++] = grant;
    shared->generation += GENERATIONS_SKIPPED;
    if (shared->holder != NULL) {
        shared->holder->host_id = 0;
    }
    return 0;
}

bool shared_disk_is_outdated(const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->shared->n_revoked; i++) {
        if (strcmp(disk->shared->revoked[i]->token, TOKEN_ALL) == 0) {
            return !disk->removing && disk->bin_id == 0 && disk->shared->stored_bytes != 0;
        }
    }
    return false;
}

bool shared_disk_needs_upkeep(const Drover__DiskRecord *disk)
{
    return disk->removing || disk->shared->stored_bytes < disk->size_bytes || snapshot_needs_holder(disk) ||
           shared_disk_is_outdated(disk);
}

bool shared_disk_may_change(const Drover__DiskRecord *disk)
{
    const Drover__SharedDisk *shared = disk->shared;
    return disk->pool_kind != DROVER__POOL_KIND__POOL_KIND_NFS || disk->removing ||
           (shared->incoming == NULL && shared->holder != NULL && shared->holder->token[0] != '\0');
}

const Drover__DiskRecord *shared_disk_changing(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    for (size_t i = 0; record->n_pools > 0 && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->vm_id == vm->vm_id && disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_NFS && !disk->removing &&
            (disk->shared->stored_bytes < disk->size_bytes || snapshot_coordinator(disk) != 0)) {
            return disk;
        }
    }
    return NULL;
}
