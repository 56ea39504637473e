/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/task/shutdown.h"

#include <string.h>

#include "base/err.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/task/task_record.h"

bool shutdown_is_final(const Drover__TaskRecord *task)
{
    return task->phase >= TASK_PHASE(ACT) || (task->plan != NULL && task->plan->final);
}

bool shutdown_covers_cluster(const Drover__ClusterState *record)
{
    bool leaves = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO) {
            leaves = true;
        } else if (!host->witness && host->state != DROVER__HOST_STATE__HOST_STATE_DEAD) {
            return false;
        }
    }
    return leaves;
}

static bool is_up(const Drover__ClusterState *record, uint64_t host_id)
{
    long at = record_host_position(record, host_id);
    return at >= 0 && record->hosts[at]->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

static bool disk_awaits(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    bool here = false, elsewhere = false, comes = false;
    for (size_t i = 0; i < disk_host_count(disk); i++) {
        const struct disk_location at = disk_location_at(disk, i);
        bool self = at.host_id == host_id, current = strcmp(at.state, "current") == 0;
        bool behind =
            strcmp(at.state, "filling") == 0 || strcmp(at.state, "behind") == 0 || strcmp(at.state, "restarted") == 0;
        here |= self && current;
        elsewhere |= !self && current;
        comes |= !self && behind && !at.kept && is_up(record, at.host_id); /* a kept one may await the administrator */
    }
    return here && !elsewhere && comes;
}

const Drover__DiskRecord *shutdown_awaited_disk(const Drover__ClusterState *record, uint64_t host_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (!record->disks[i]->removing && record->disks[i]->bin_id == 0 &&
            disk_awaits(record, record->disks[i], host_id)) {
            return record->disks[i];
        }
    }
    return NULL;
}

static bool runs_vms(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_vms; i++) {
        if (is_up(record, record->vms[i]->owner_host_id)) {
            return true;
        }
    }
    return false;
}

int shutdown_check_quorum(const Drover__ClusterState *record, const Drover__HostRecord *host, uint32_t unreachable,
                          struct error *err)
{
    size_t staying = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *other = record->hosts[i];
        staying += other->host_id != host->host_id && is_up(record, other->host_id) && (unreachable >> i & 1u) == 0 &&
                   other->leaving == LEAVING(NO) && !task_record_is_active(task_record_find(record, other->task_id));
    }
    size_t voters = record->n_hosts - (record->n_hosts % 2 == 0); /* of an even number, one gives up its vote */
    if (record->n_hosts == 1 || staying > voters / 2 || task_record_cluster_is_held(record) || !runs_vms(record)) {
        return 0;
    }
    return error_refuse(err, DROVER_EWRONGSTATE, "quorum_at_risk",
                        "without host '%s{host}', only %zu of %zu hosts would be online, and no HA VM could run: start "
                        "the other hosts first, or add --lose-majority",
                        host->name, staying, record->n_hosts);
}
