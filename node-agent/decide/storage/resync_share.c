/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/resync_share.h"

#include "consensus/state/storage/disk.h"

/* DRBD requests whole 4 KiB blocks ten times a second, and stops below 40 KiB/s. */
#define RATE_MIN (64u << 10)

static bool is_resynced(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id);
    const Drover__DiskCopy *other = own != NULL ? disk_copy_other(disk, host_id) : NULL;
    return other != NULL && (own->state == DROVER__COPY_STATE__COPY_STATE_FILLING ||
                             other->state == DROVER__COPY_STATE__COPY_STATE_FILLING);
}

unsigned resync_share_count(const Drover__ClusterState *view, uint64_t host_id)
{
    unsigned count = 0;
    for (size_t i = 0; i < view->n_disks; i++) {
        count += is_resynced(view->disks[i], host_id);
    }
    return count;
}

static uint64_t part_of(uint64_t rate, unsigned count)
{
    uint64_t part = count > 1 ? rate / count : rate;
    return rate != 0 && part < RATE_MIN ? RATE_MIN : part;
}

uint64_t resync_share_rate(const Drover__ClusterState *view, uint64_t own_id, uint64_t peer_id, uint64_t spare_rate)
{
    unsigned own_count = resync_share_count(view, own_id), peer_count = resync_share_count(view, peer_id);
    uint64_t limit = part_of((uint64_t)view->fill_mib << 20, own_count > peer_count ? own_count : peer_count);
    uint64_t spare = part_of(spare_rate, own_count);
    return limit == 0 || (spare != 0 && spare < limit) ? spare : limit;
}
