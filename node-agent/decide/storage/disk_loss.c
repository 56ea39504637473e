/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/disk_loss.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/lost_blocks.h"

#include "base/err.h"
#include "consensus/state/storage/disk_copy.h"

bool disk_loss_any(const struct cluster_state *state, uint64_t host_id, uint64_t pool_id)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskCopy *copy = disk_copy(view->disks[i], host_id);
        if (copy != NULL && view->disks[i]->pool_id == pool_id && copy->state != DROVER__COPY_STATE__COPY_STATE_MAKING &&
            copy->state != DROVER__COPY_STATE__COPY_STATE_REMOVING) {
            return true;
        }
    }
    return false;
}

static bool has_older(const Drover__DiskCopy *copy)
{
    return copy != NULL && (copy->state == DROVER__COPY_STATE__COPY_STATE_BEHIND ||
                            copy->state == DROVER__COPY_STATE__COPY_STATE_FILLING);
}

int disk_loss_check(const struct cluster_state *state, const Drover__DiskRecord *disk, uint64_t host_id,
                    struct error *err)
{
    const Drover__DiskCopy *other = disk_copy_other(disk, host_id);
    if (lost_blocks_need_host(disk, host_id)) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "the replica there may hold lost blocks of disk '%s': reconnect the device, or run 'drover "
                         "disk release-replica %s %s'",
                         disk->name, disk->name, cluster_state_host(state, host_id)->name);
    }
    if (!disk_copy_usable(disk, host_id) || (other != NULL && disk_copy_usable(disk, other->host_id))) {
        return 0;
    }
    if (disk->bin_id != 0) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "disk '%s', which is in the recycle bin, has its only good replica there: reconnect the "
                         "device, or empty the recycle bin first ('drover recycle-bin empty%s')",
                         disk->name, pool_phrases(cluster_state_view(state), disk->pool_id).option);
    }
    const Drover__HostRecord *older = has_older(other) ? cluster_state_host(state, other->host_id) : NULL;
    return older == NULL
               ? error_set(err, DROVER_EWRONGSTATE,
                           "disk '%s' has its only good replica there: reconnect the device, or delete the disk first",
                           disk->name)
               : error_set(err, DROVER_EWRONGSTATE,
                           "disk '%s' has its only good replica there: reconnect the device, or stop the VM and choose "
                           "the older replica: 'drover disk choose-replica %s --copy-of %s'",
                           disk->name, disk->name, older->name);
}

int disk_loss_allowed(const struct cluster_state *state, uint64_t host_id, uint64_t pool_id, struct error *err)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    int error = 0;
    for (size_t i = 0; error == 0 && i < view->n_disks; i++) {
        error = view->disks[i]->pool_id == pool_id ? disk_loss_check(state, view->disks[i], host_id, err) : 0;
    }
    return error;
}
