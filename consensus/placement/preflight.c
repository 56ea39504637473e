/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/preflight.h"

#include <stdio.h>

#include "base/err.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"

#define SAY(text, ...) (void)snprintf(text, ERROR_TEXT_SIZE, __VA_ARGS__)

bool preflight_host(const struct placement_view *view, const Drover__HostRecord *host, char *ret_why)
{
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP || !view->usable(view->owner, host->host_id)) {
        SAY(ret_why, "host '%s' is not responding", host->name);
        return false;
    }
    if (cluster_state_host_empties(host)) {
        SAY(ret_why, "host '%s' is %s", host->name,
            host->draining ? "in maintenance mode: end it with 'drover node undrain'" : "shutting down");
        return false;
    }
    return true;
}

bool preflight_hosts(const struct cluster_state *state, const struct placement_view *view, uint64_t except_id,
                     char *ret_why)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (record->hosts[i]->host_id != except_id && !preflight_host(view, record->hosts[i], ret_why)) {
            return false;
        }
    }
    return true;
}

static bool is_on_one_host(const Drover__ClusterState *record, uint64_t pool_id)
{
    size_t count = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostStorage *part = pool_on_host(record->hosts[i], pool_id);
        count += part != NULL && part->pool_bytes != 0;
    }
    return count == 1;
}

/* `if_possible`: a disk needs no second replica if only one host has its pool. */
static bool disks_in_sync(const Drover__ClusterState *record, bool if_possible, char *ret_why)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const struct disk_redundancy redundancy = disk_health_redundancy(record, disk, 0);
        unsigned usable = redundancy.available,
                 wanted = if_possible && disk_host_count(disk) == 1 && is_on_one_host(record, disk->pool_id)
                              ? 1
                              : redundancy.wanted;
        if (disk->move_task_id != 0 && !disk->removing) {
            SAY(ret_why, "a disk is moving to another pool: see 'drover task list'");
            return false;
        }
        if (usable < wanted && !disk->removing && disk->bin_id == 0) {
            SAY(ret_why, "disk '%s' has %u of %u replicas in sync: see 'drover disk list'", disk->name, usable, wanted);
            return false;
        }
    }
    return true;
}

bool preflight_disks(const struct cluster_state *state, char *ret_why)
{
    return disks_in_sync(cluster_state_view(state), false, ret_why);
}

bool preflight_possible_replicas(const struct cluster_state *state, char *ret_why)
{
    return disks_in_sync(cluster_state_view(state), true, ret_why);
}
