/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/replicas/replica_change.h"

#include "base/err.h"
#include "base/limits.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"

bool replica_change_adds_second(const Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = replica_move_of_disk(disk);
    return move != NULL && move->old_host_id == 0 && disk->copies_wanted == 1;
}

/* A transfer needs snapshots on its source, which a nearly full pool refuses. */
static bool is_filled(const struct cluster_state *state, const Drover__DiskRecord *disk, uint64_t host_id)
{
    return pool_is_filled_on(cluster_state_host(state, host_id), disk->pool_id);
}

bool replica_change_can_move(const struct cluster_state *state, const Drover__DiskRecord *disk,
                             const Drover__VmRecord *vm)
{
    bool can = cluster_state_view(state)->level >= REPLICA_MOVE_LEVEL;
    for (size_t i = 0; can && i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        bool sends =
            vm != NULL && vm->owner_host_id != 0 ? vm->owner_host_id == host_id : disk_copy_usable(disk, host_id);
        can = !sends || !is_filled(state, disk, host_id);
    }
    return can;
}

/* Without an in-sync replica to lose, or data to copy, the plain resync does no harm and refuses less. */
bool replica_change_is_move(const struct cluster_state *state, const Drover__DiskRecord *disk,
                            const Drover__ReplicaMove *order)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    struct replica_move_plan plan;
    struct error unused;
    if (view->level < REPLICA_MOVE_LEVEL || order->to_host_id == 0 || !replica_move_check_includes(disk, order) ||
        (order->from_host_id != 0 && disk_copy(disk, order->from_host_id) == NULL)) {
        return false;
    }
    const Drover__DiskCopy *other = disk_copy_other(disk, order->from_host_id);
    if (replica_move_check(view, order, &plan, &unused) == 0) {
        bool filled = false;
        for (size_t i = 0; i < plan.disks.count; i++) {
            filled |= is_filled(state, plan.disks.at[i], plan.source_host_id);
        }
        return !filled; /* a move must remain the way out of a full pool */
    }
    return replica_move_of_disk(disk) != NULL ||
           (disk_copy_usable(disk, order->from_host_id) && other != NULL && disk_copy_usable(disk, other->host_id));
}

/* The VM can run only where all of its disks are. */
static bool others_there(const struct cluster_state *state, const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    for (size_t i = 0; disk->vm_id != 0 && i < view->n_disks; i++) {
        const Drover__DiskRecord *other = view->disks[i];
        if (other != disk && other->vm_id == disk->vm_id && !disk_is_usable(view, other, host_id)) {
            return false;
        }
    }
    return true;
}

/* How much would be lost with that replica. */
static unsigned worth(const struct cluster_state *state, const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(state, disk->vm_id) : NULL;
    return (disk_copy_usable(disk, host_id) ? 4u : 0u) + (vm != NULL && vm->owner_host_id == host_id ? 2u : 0u) +
           (others_there(state, disk, host_id) ? 1u : 0u);
}

uint64_t replica_change_spare_host(const struct cluster_state *state, const Drover__DiskRecord *disk)
{
    uint64_t spare_id = 0;
    unsigned count = 0, least = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->state == COPY_STATE(REMOVING)) {
            continue;
        }
        unsigned value = worth(state, disk, disk->copies[i]->host_id);
        count++;
        if (spare_id == 0 || value < least) {
            spare_id = disk->copies[i]->host_id;
            least = value;
        }
    }
    return count < disk->copies_wanted ? 0 : spare_id;
}

unsigned replica_change_wanted(const Drover__DiskRecord *disk)
{
    return replica_change_adds_second(disk) ? DISK_COPIES_MAX : disk->copies_wanted;
}

unsigned replica_change_count(const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += disk->copies[i]->state != COPY_STATE(REMOVING);
    }
    return count;
}

/* What a host has of the VM's other replicated disks. The VM can fail over only to one that gets them all. */
enum host_match { MATCH_NONE, MATCH_POOLS, MATCH_REPLICA };

static enum host_match match_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                  const Drover__HostRecord *host)
{
    bool has_pools = true, has_replica = false;
    for (size_t i = 0; disk->vm_id != 0 && i < record->n_disks; i++) {
        const Drover__DiskRecord *other = record->disks[i];
        if (other != disk && other->vm_id == disk->vm_id && other->shared == NULL) {
            const Drover__DiskCopy *copy = disk_copy(other, host->host_id);
            has_pools &= pool_works_on(host, other->pool_id);
            has_replica |= copy != NULL && copy->state != COPY_STATE(REMOVING);
        }
    }
    return has_replica ? MATCH_REPLICA : has_pools ? MATCH_POOLS : MATCH_NONE;
}

uint64_t replica_change_new_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    uint64_t source_id = 0, host_ids[DISK_COPIES_MAX];
    for (size_t i = 0; i < disk->n_copies; i++) {
        source_id = disk->copies[i]->state != COPY_STATE(REMOVING) ? disk->copies[i]->host_id : source_id;
    }
    for (int least = MATCH_REPLICA; least >= MATCH_NONE; least--) {
        Drover__HostRecord *hosts[LIMIT_HOSTS];
        Drover__ClusterState matching = *record;
        matching.hosts = hosts;
        matching.n_hosts = 0;
        for (size_t i = 0; i < record->n_hosts; i++) {
            if (record->hosts[i]->host_id == source_id || (int)match_host(record, disk, record->hosts[i]) >= least) {
                hosts[matching.n_hosts++] = record->hosts[i];
            }
        }
        if (replica_space_choose_hosts(&matching, disk, 1, source_id, host_ids) > 0) {
            return host_ids[0];
        }
    }
    return 0;
}
