/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/standby/standby_pool.h"

#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/standby/standby.h"

#define FULL_PERCENT 90u

const Drover__PoolRecord *standby_pool_of(const Drover__ClusterState *record, const Drover__StandbyVersion *version,
                                          const Drover__BackupDisk *disk)
{
    if (disk->pool[0] != '\0') {
        const Drover__PoolRecord *pool = pool_find_name(record, disk->pool);
        return pool != NULL && pool->kind != POOL_KIND(NFS) ? pool : NULL; /* else it has only taken the name */
    }
    const Drover__DiskRecord *origin = pool_snapshot_elsewhere(record, version->snapshot_id, disk->place);
    return pool_find(record, origin != NULL ? origin->pool_id : POOL_BUILTIN_ID);
}

bool standby_pool_holds(const Drover__ClusterState *record, const Drover__StandbyVersion *version,
                        const Drover__PoolRecord *pool)
{
    for (size_t i = 0; version != NULL && i < version->n_disks; i++) {
        if (standby_pool_of(record, version, version->disks[i]) == pool) {
            return true;
        }
    }
    return false;
}

bool standby_pool_is_used(const Drover__ClusterState *record, const Drover__Standby *standby,
                          const Drover__PoolRecord *pool)
{
    bool used = standby_pool_holds(record, standby->incoming, pool);
    for (size_t i = 0; !used && i < standby->n_versions; i++) {
        used = standby->versions[i]->snapshot_id == 0 && standby_pool_holds(record, standby->versions[i], pool);
    }
    for (size_t i = 0; !used && i < standby->n_gone; i++) {
        used = standby_pool_holds(record, standby->gone[i], pool);
    }
    return used;
}

/* The disk that the guest knows by the same number; NULL: none. */
static const Drover__DiskRecord *disk_here(const Drover__ClusterState *record, const Drover__Standby *standby,
                                           uint32_t vm_disk)
{
    const Drover__VmRecord *vm = standby_vm(record, standby);
    const Drover__VmSpec *offered = standby_heard(standby)->offer->machine->spec;
    for (size_t i = 0; vm != NULL && vm_disk != 0 && i < vm->spec->n_disks; i++) {
        if (vm->spec->disks[i]->disk_id != 0 && vm->spec->disks[i]->number == offered->disks[vm_disk - 1]->number) {
            return disk_find(record, vm->spec->disks[i]->disk_id);
        }
    }
    return vm != NULL && vm_disk == 0 ? disk_find(record, vm->spec->vars_disk_id) : NULL;
}

/* Only replicated pools can repair lost blocks. */
static const Drover__PoolRecord *wanted_pool(const Drover__ClusterState *record, const Drover__Standby *standby,
                                             const Drover__BackupDisk *disk)
{
    const Drover__DiskRecord *here = disk_here(record, standby, disk->vm_disk);
    const Drover__PoolRecord *pool = pool_find(record, here != NULL ? here->pool_id : record->default_pool_id);
    bool unfit = pool->kind == POOL_KIND(NFS) || (pool_is_shared(pool) && disk->lost != NULL);
    return unfit || standby_site(record, standby->site_id)->dials ? pool_find(record, POOL_BUILTIN_ID) : pool;
}

static bool has_pool(const Drover__HostRecord *host, const Drover__PoolRecord *pool)
{
    const Drover__HostStorage *part = pool_on_host(host, pool->pool_id);
    return pool_is_shared(pool) ? host != NULL && shared_pool_is_reached(pool, host->host_id)
                                : part != NULL && part->pool_bytes != 0;
}

const Drover__PoolRecord *standby_pool_choose(const Drover__ClusterState *record, const Drover__Standby *standby,
                                              const Drover__BackupDisk *disk, const Drover__HostRecord *host)
{
    const Drover__PoolRecord *pool = wanted_pool(record, standby, disk);
    bool stays = pool_is_shared(pool) || has_pool(host, pool) || standby_pool_is_used(record, standby, pool);
    return stays ? pool : pool_find(record, POOL_BUILTIN_ID);
}

enum standby_pool_fit standby_pool_fit(const Drover__ClusterState *record, const Drover__Standby *standby,
                                       const Drover__HostRecord *host)
{
    const Drover__StandbyVersion *offer = standby_heard(standby)->offer;
    enum standby_pool_fit fit = STANDBY_POOL_FIT_EXACT;
    for (size_t i = 0; i < offer->n_disks; i++) {
        const Drover__PoolRecord *pool = standby_pool_choose(record, standby, offer->disks[i], host);
        if (!has_pool(host, pool)) {
            return STANDBY_POOL_FIT_NONE;
        }
        fit = pool == wanted_pool(record, standby, offer->disks[i]) ? fit : STANDBY_POOL_FIT_FALLBACK;
    }
    return fit;
}

/* A host reaches it. */
static bool is_nearly_full(const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    return shared_pool_is_full(record, pool) ||
           pool->shared->used_bytes > pool->shared->size_bytes / 100 * FULL_PERCENT;
}

const Drover__PoolRecord *standby_pool_failing(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    for (size_t i = 0; i < record->n_pools; i++) {
        const Drover__PoolRecord *pool = record->pools[i];
        if (pool_is_shared(pool) && standby_pool_is_used(record, standby, pool) &&
            (!has_pool(standby_host(record, standby), pool) || is_nearly_full(record, pool))) {
            return pool;
        }
    }
    return NULL;
}

const Drover__HostRecord *standby_pool_heir(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        bool any = false, all = host->state == DROVER__HOST_STATE__HOST_STATE_UP;
        for (size_t k = 0; all && k < pool_count(record); k++) {
            const Drover__PoolRecord *pool = pool_at(record, k);
            if (standby_pool_is_used(record, standby, pool)) {
                any = true;
                all = pool_is_shared(pool) && has_pool(host, pool);
            }
        }
        if (any && all) {
            return host;
        }
    }
    return NULL;
}
