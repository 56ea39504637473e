/* SPDX-License-Identifier: Apache-2.0 */
/* Pools are added, changed and removed. */
#include <errno.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/pool/pool_check.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby_pool.h"
#include "consensus/state/storage/bin.h"

int apply_pool_add(struct apply_step *step, const Drover__PoolAdd *order)
{
    struct error err = {0};
    Drover__PoolRecord pool = order->pool != NULL ? *order->pool : (Drover__PoolRecord)DROVER__POOL_RECORD__INIT;
    if (pool_check_new(step->record, &pool, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    pool.pool_id = step->result->result_id = step->index;
    pool.created_unix_ms = step->command->at_unix_ms;
    pool.shared = NULL;
    step->pools.added = record_copy(&pool);
    step_event(step, EVENT_POOL_ADDED, STEP_CLUSTER, .pool = pool.name, .part = pool_kind_name(pool.kind));
    return step->pools.added != NULL ? 0 : -ENOMEM;
}

static int refuse_unknown(struct apply_step *step)
{
    return step_refuse(step, DROVER_ENOTFOUND, "pool_not_found", "the pool no longer exists: see 'drover pool list'");
}

/* ---- changes ---- */

static int set_ceph(struct apply_step *step, const Drover__PoolRecord *before, const Drover__PoolSet *order)
{
    struct error err = {0};
    if (before->ceph == NULL) {
        return step_refuse(step, DROVER_EBADINPUT, "pool_not_ceph",
                           "pool '%s{pool}' is not a Ceph pool, so it has no monitors and no key", before->name);
    }
    Drover__PoolRecord changed = *before;
    Drover__CephPool ceph = *before->ceph;
    changed.ceph = &ceph;
    ceph.key = order->key[0] != '\0' ? order->key : ceph.key;
    if (order->n_monitors > 0) {
        ceph.monitors = order->monitors;
        ceph.n_monitors = order->n_monitors;
    }
    if (pool_check(&changed, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    Drover__PoolRecord *pool = step_pool_edit(step, before->pool_id);
    if (pool == NULL) {
        return -ENOMEM;
    }
    record_free(pool->ceph);
    pool->ceph = record_copy(&ceph);
    step_event(step, EVENT_POOL_CHANGED, STEP_CLUSTER, .pool = pool->name);
    return pool->ceph != NULL ? 0 : -ENOMEM;
}

int apply_pool_set(struct apply_step *step, const Drover__PoolSet *order)
{
    const Drover__PoolRecord *pool = pool_find(step->record, order->pool_id);
    if (pool == NULL) {
        return refuse_unknown(step);
    }
    if (order->make_default && pool_is_shared(pool) && !shared_pool_takes_disks(pool)) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "pool_not_ready",
            "pool '%s{pool}' cannot be the default, because it takes no disks: see 'drover pool show %s'", pool->name,
            pool->name);
    }
    if (order->make_default && step->record->default_pool_id != pool->pool_id) {
        step->pools.sets_default = true;
        step->pools.default_id = pool->pool_id;
        step_event(step, EVENT_POOL_DEFAULT_SET, STEP_CLUSTER, .pool = pool->name);
    }
    step->result->result_id = pool->pool_id;
    return order->n_monitors > 0 || order->key[0] != '\0' ? set_ceph(step, pool, order) : 0;
}

/* ---- removal ---- */

/* A pool whose server is gone for good could otherwise never be removed. The disk's data stays on that server. */
static void forget_disk(struct apply_step *step, uint64_t disk_id)
{
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk != NULL) {
        record_free(TAKE(disk->shared));
        while (disk->n_snapshots > 0) {
            record_free(disk->snapshots[--disk->n_snapshots]);
        }
    }
}

static int refuse_in_use(struct apply_step *step, const Drover__PoolRecord *pool, const Drover__DiskRecord *disk)
{
    const Drover__BinItem *item = disk->removing ? NULL : bin_find(step->record, disk->bin_id);
    size_t count = pool_disk_count(step->record, pool->pool_id);
    char others[sizeof(" and 18446744073709551615 more")] = "";
    if (count > 1) {
        (void)snprintf(others, sizeof(others), " and %zu more", count - 1);
    }
    if (item != NULL) {
        return step_refuse(step, DROVER_EINUSE, "pool_in_use",
                           "cannot remove pool '%s{pool}', which holds the deleted disk '%s{disk}'%s: remove it "
                           "permanently ('drover recycle-bin empty %s --pool %s')",
                           pool->name, disk->name, others, bin_name(step->record, item), pool->name);
    }
    return step_refuse(step, DROVER_EINUSE, "pool_in_use",
                       "cannot remove pool '%s{pool}', which holds disk '%s{disk}'%s: %s", pool->name, disk->name,
                       others,
                       disk->removing ? "wait until its deletion has ended"
                                      : "delete or move the pool's disks, which 'drover disk list' shows");
}

static int leave_disks(struct apply_step *step, const Drover__PoolRecord *pool)
{
    bool unreachable = pool_is_shared(pool) && shared_pool_first_host(step->record, pool, 0) == 0;
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        if (disk->pool_id == pool->pool_id && disk->removing && unreachable) {
            forget_disk(step, disk->disk_id);
        } else if (disk->pool_id == pool->pool_id) {
            return refuse_in_use(step, pool, disk);
        }
    }
    return 0;
}

static int check_recovery_points(struct apply_step *step, const Drover__PoolRecord *pool)
{
    for (size_t i = 0; shared_pool_first_host(step->record, pool, 0) != 0 && i < step->record->n_standbys; i++) {
        const Drover__Standby *standby = step->record->standbys[i];
        if (standby_pool_is_used(step->record, standby, pool)) {
            return step_refuse(step, DROVER_EINUSE, "pool_in_use",
                               "cannot remove pool '%s{pool}', which holds recovery points of VM '%s{vm}': fail back, "
                               "and wait for its next recovery point",
                               pool->name, standby->name);
        }
    }
    return 0;
}

/* An offline host keeps its volume group, which a new pool of the same name adopts. */
static int leave_host(struct apply_step *step, const Drover__HostRecord *before, const Drover__PoolRecord *pool)
{
    const Drover__HostStorage *part = pool_on_host(before, pool->pool_id);
    if (part == NULL) {
        return 0;
    }
    if (part->n_devices > 0 && part->problem[0] == '\0' && before->state == DROVER__HOST_STATE__HOST_STATE_UP) {
        return step_refuse(step, DROVER_EINUSE, "pool_has_devices",
                           "cannot remove pool '%s{pool}', which has devices: remove them first ('drover storage "
                           "remove %s{host} %s')",
                           pool->name, before->name, part->devices[0]);
    }
    Drover__HostRecord *host = step_edit_host(step, before->host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    size_t kept = 0;
    for (size_t i = 0; i < host->storage->n_pools; i++) {
        if (host->storage->pools[i]->pool_id == pool->pool_id) {
            record_free(TAKE(host->storage->pools[i]));
        } else {
            host->storage->pools[kept++] = host->storage->pools[i];
        }
    }
    host->storage->n_pools = kept;
    return 0;
}

int apply_pool_remove(struct apply_step *step, const Drover__PoolRemove *order)
{
    const Drover__PoolRecord *pool = pool_find(step->record, order->pool_id);
    if (pool == NULL) {
        return refuse_unknown(step);
    }
    if (pool->pool_id == POOL_BUILTIN_ID) {
        return step_refuse(
            step, DROVER_EBADINPUT, "pool_builtin",
            "cannot remove the built-in pool '%s{pool}': to stop using it, make another pool the default", pool->name);
    }
    if (pool->pool_id == step->record->default_pool_id) {
        return step_refuse(step, DROVER_EINUSE, "pool_is_default",
                           "cannot remove the default pool '%s{pool}': run 'drover pool set POOL --default' first",
                           pool->name);
    }
    int rv = leave_disks(step, pool);
    rv = rv != 0 ? rv : check_recovery_points(step, pool);
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        rv = leave_host(step, step->record->hosts[i], pool);
    }
    step->pools.removed_id = step->result->result_id = pool->pool_id;
    step_event(step, EVENT_POOL_REMOVED, STEP_CLUSTER, .pool = pool->name);
    return rv;
}
