/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/replicas/placement_replicas.h"

#include <errno.h>

#include "base/err.h"
#include "consensus/placement/ha.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/uplinks.h"
#include "consensus/state/network/network_reach.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/encryption.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

void placement_replicas_init(struct placement_replicas *replicas, const struct cluster_state *state)
{
    replicas->state = state;
    disk_capacity_init(&replicas->room, cluster_state_view(state));
    replica_space_init(&replicas->space, cluster_state_view(state));
}

/* The VM's next replicated disk from place `*at` on, which it advances; NULL: there is none. */
static const Drover__DiskRecord *next_disk(const Drover__ClusterState *record, const Drover__VmRecord *vm, size_t *at)
{
    const Drover__DiskRecord *disk = NULL;
    for (; disk == NULL && *at <= vm->spec->n_disks; (*at)++) {
        disk = disk_find(record, *at < vm->spec->n_disks ? vm->spec->disks[*at]->disk_id : vm->spec->vars_disk_id);
        disk = disk != NULL && disk->shared == NULL ? disk : NULL;
    }
    return disk;
}

bool placement_replicas_are_missing(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id)
{
    size_t at = 0;
    const Drover__DiskRecord *disk = next_disk(record, vm, &at);
    bool missing = disk != NULL && record->level >= REPLICA_MOVE_LEVEL && host_id != 0;
    for (; missing && disk != NULL; disk = next_disk(record, vm, &at)) {
        missing = !disk_copy_exists(disk, host_id);
    }
    return missing;
}

uint64_t placement_replicas_source(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__DiskRecord *disk;
    uint64_t host_id = 0;
    for (size_t at = 0; (disk = next_disk(record, vm, &at)) != NULL;) {
        const Drover__DiskCopy *other = disk_copy_other(disk, vm->owner_host_id);
        if (other != NULL) {
            return other->host_id;
        }
        host_id = vm->owner_host_id;
    }
    return host_id;
}

uint64_t placement_replicas_size(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__DiskRecord *disk;
    uint64_t bytes = 0;
    for (size_t at = 0; (disk = next_disk(record, vm, &at)) != NULL;) {
        bytes += disk->size_bytes;
    }
    return bytes;
}

/* A VM that merely lacks its second replica keeps the first one. */
Drover__ReplicaMove placement_replicas_order(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                                             uint64_t from_host_id, uint64_t to_host_id)
{
    size_t at = 0;
    const Drover__DiskRecord *disk = next_disk(record, vm, &at);
    Drover__ReplicaMove order = DROVER__REPLICA_MOVE__INIT;
    order.vm_id = vm->vm_id;
    order.from_host_id =
        from_host_id == vm->owner_host_id && disk != NULL && disk->copies_wanted > 1 ? 0 : from_host_id;
    order.to_host_id = to_host_id;
    return order;
}

/* ---- for a migration --------------------------------------------------------------- */

/* What would make the migration fail after the move, whichever host is its target. */
static int check_vm(const Drover__ClusterState *record, const Drover__VmRecord *vm, struct error *err)
{
    uint64_t from_host_id = placement_replicas_source(record, vm);
    const Drover__DiskRecord *disk;
    if (ha_local_disk(vm) != NULL) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "host_unavailable",
            "VM '%s{vm}' also has a disk that is a local file on its host, and that does not move: import "
            "it as a cluster disk",
            vm->spec->name);
    }
    for (size_t at = 0; (disk = next_disk(record, vm, &at)) != NULL;) {
        if (disk->task != NULL || disk_is_unfilled(disk)) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "disk_not_filled",
                "disk '%s{disk}' of VM '%s{vm}' is being imported, restored or exported: wait until that has ended",
                disk->name, vm->spec->name);
        }
        if (!disk_copy_exists(disk, from_host_id) &&
            (disk->copies_wanted == 1 || disk_copy_other(disk, vm->owner_host_id) != NULL)) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "no_current_replica",
                "the disks of VM '%s{vm}' are on different hosts: move the replica of disk '%s{disk}' first "
                "('drover disk move %s')",
                vm->spec->name, disk->name, disk->name);
        }
    }
    return 0;
}

/* What a user may override. A replica that is resyncing will serve sooner than a new one. */
static int check_automatic(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    const Drover__HostRecord *from = cluster_state_host(state, placement_replicas_source(record, vm));
    const Drover__DiskRecord *disk;
    for (size_t at = 0; (disk = next_disk(record, vm, &at)) != NULL;) {
        bool second = from != NULL && from != owner && disk_copy_exists(disk, from->host_id);
        bool in_sync = second && disk_copy_usable(disk, from->host_id);
        if (!disk_is_sound(record, disk, owner->host_id) ||
            (second && !in_sync && from->state == DROVER__HOST_STATE__HOST_STATE_UP &&
             !cluster_state_host_empties(from) && pool_works_on(from, disk->pool_id))) {
            return -EAGAIN;
        }
        if (in_sync && replica_move_host_fails(owner)) {
            return error_refuse(
                err, DROVER_ENOCAPACITY, "host_failing",
                "host '%s{host}' cannot take VM '%s{vm}', and a replica move would briefly leave the only in-sync "
                "replica on the failing host '%s': free memory on '%s', or run 'drover vm migrate %s'",
                from->name, vm->spec->name, owner->name, from->name, vm->spec->name);
        }
    }
    return 0;
}

/* As replica_move_of_vm(), without going through all disks. */
static const Drover__ReplicaMoveRecord *move_of(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__DiskRecord *disk;
    for (size_t at = 0; (disk = next_disk(record, vm, &at)) != NULL;) {
        if (replica_move_of_disk(disk) != NULL) {
            return disk->move;
        }
    }
    return NULL;
}

/* The migration would fail after the move. The target itself looks for files, and for bridges without an uplink. */
static int check_networks(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id,
                          struct error *err)
{
    long from = record_host_position(record, vm->owner_host_id), to = record_host_position(record, host_id);
    for (size_t i = 0; from >= 0 && to >= 0 && i < vm->spec->n_nics; i++) {
        const Drover__Uplink *uplink = uplinks_of_nic(record->hosts[from], vm->spec->nics[i]);
        if (uplink != NULL && uplinks_of_nic(record->hosts[to], vm->spec->nics[i]) == NULL) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "host_unavailable",
                "host '%s{host}' has no bridge %s with an uplink for VM '%s{vm}': run 'drover node bridge' "
                "there, or choose another host",
                record->hosts[to]->name, uplink->bridge, vm->spec->name);
        }
    }
    return to >= 0 ? network_reach_check_target(record, vm, record->hosts[to], err) : 0;
}

int placement_replicas_check(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id,
                             struct error *err)
{
    const Drover__ReplicaMoveRecord *move = move_of(record, vm);
    const Drover__ReplicaMove order =
        placement_replicas_order(record, vm, placement_replicas_source(record, vm), host_id);
    struct replica_move_plan plan;
    int rv = check_vm(record, vm, err);
    if (rv != 0 || (move != NULL && move->to_host_id == host_id)) {
        return rv;
    }
    rv = check_networks(record, vm, host_id, err);
    return rv != 0 ? rv : replica_move_check(record, &order, &plan, err);
}

/* The capacity of the hosts for all disks of the VM, or without one for `disk`. */
static void demand_disks(struct disk_capacity *room, const Drover__VmRecord *vm, const Drover__DiskRecord *disk)
{
    size_t at = 0;
    disk = vm != NULL ? next_disk(room->record, vm, &at) : disk;
    for (; disk != NULL; disk = vm != NULL ? next_disk(room->record, vm, &at) : NULL) {
        disk_capacity_demand(room, disk->pool_id, disk->size_bytes);
    }
}

/* For the same disks. */
static bool is_sound_target(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                            const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    size_t at = 0;
    bool filled = false;
    disk = vm != NULL ? next_disk(record, vm, &at) : disk;
    for (; disk != NULL; disk = vm != NULL ? next_disk(record, vm, &at) : NULL) {
        filled |= pool_is_filled_on(host, disk->pool_id);
    }
    return host->storage != NULL && !filled && !replica_move_host_fails(host);
}

/* For all disks of the VM, or without one for `disk`. With a `source_id`, a guess of its snapshots' size does not count. */
static bool has_space_in(const struct placement_replicas *replicas, uint64_t pool_id, const Drover__VmRecord *vm,
                         const Drover__DiskRecord *disk, uint64_t source_id, uint64_t host_id)
{
    const Drover__ClusterState *record = cluster_state_view(replicas->state);
    uint64_t bytes = 0, data_bytes = 0;
    size_t at = 0, count = 0;
    bool failed = false;
    disk = vm != NULL ? next_disk(record, vm, &at) : disk;
    for (; disk != NULL; disk = vm != NULL ? next_disk(record, vm, &at) : NULL) {
        if (disk->pool_id != pool_id) {
            continue;
        }
        bytes += replica_space_needed(record, disk, host_id, REPLICA_SPACE_MOVE);
        data_bytes += replica_space_needed(record, disk, host_id, REPLICA_SPACE_RESYNC);
        count += snapshot_count_on(disk, source_id);
        failed |= replica_space_move_failed(disk);
    }
    bytes = !failed && replica_space_guesses(&replicas->space, pool_id, source_id, count) ? data_bytes : bytes;
    return replica_space_check(&replicas->space, pool_id, host_id, bytes, REPLICA_SPACE_MOVE, NULL) == 0;
}

static bool has_space(const struct placement_replicas *replicas, const Drover__VmRecord *vm,
                      const Drover__DiskRecord *disk, uint64_t source_id, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(replicas->state, host_id);
    const Drover__HostStorage *part;
    bool has = true;
    for (size_t i = 0; has && (part = pool_on_host_at(host, i)) != NULL; i++) {
        has = has_space_in(replicas, part->pool_id, vm, disk, source_id, host_id);
    }
    return has;
}

uint32_t placement_replicas_targets(const struct placement_replicas *replicas, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(replicas->state);
    const Drover__ReplicaMoveRecord *move = move_of(record, vm);
    uint64_t size_bytes = placement_replicas_size(record, vm);
    if (record->level < REPLICA_MOVE_LEVEL || size_bytes == 0 || vm->owner_host_id == 0 ||
        check_vm(record, vm, NULL) != 0) {
        return 0;
    }
    if (move != NULL) {
        long at = record_host_position(record, move->to_host_id);
        return at >= 0 ? UINT32_C(1) << at : 0;
    }
    const Drover__HostRecord *owner = cluster_state_host(replicas->state, vm->owner_host_id);
    struct disk_capacity room = replicas->room;
    demand_disks(&room, vm, NULL);
    uint32_t hosts = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        char why[2];
        hosts |= (uint32_t)(is_sound_target(record, vm, NULL, host) &&
                            placement_replicas_are_missing(record, vm, host->host_id) &&
                            !encryption_separates(record, owner, host) &&
                            check_networks(record, vm, host->host_id, NULL) == 0 &&
                            has_space(replicas, vm, NULL, vm->owner_host_id, host->host_id) &&
                            disk_capacity_fits(&room, host->host_id, 0, why, sizeof(why)))
                 << i;
    }
    return check_automatic(replicas->state, vm, NULL) == 0 ? hosts : 0;
}

bool placement_replicas_explain(const struct cluster_state *state, const struct placement_view *view,
                                const Drover__VmRecord *vm, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct placement_choice choice;
    struct error cause = {0};
    if (err == NULL) {
        return false;
    }
    placement_judge_moved(state, view, vm, UINT32_MAX, &choice);
    const Drover__HostRecord *host = cluster_state_host(state, choice.host_id);
    if (host == NULL || host->storage == NULL || !placement_replicas_are_missing(record, vm, host->host_id)) {
        return false;
    }
    int rv = check_automatic(state, vm, &cause);
    rv = rv != 0 ? rv : placement_replicas_check(record, vm, host->host_id, &cause);
    if (rv == 0 && !is_sound_target(record, vm, NULL, host)) {
        rv = error_refuse(
            &cause, DROVER_ENOCAPACITY, "host_unfit_for_disk",
            "only host '%s{host}' could take VM '%s{vm}', but its storage is nearly full or its hardware is "
            "failing: see 'drover node health %s'",
            host->name, vm->spec->name, host->name);
    }
    if (cause.code != 0) {
        *err = cause;
    }
    return rv != 0 && cause.code != 0;
}

/* ---- for a drain of replicas ------------------------------------------------------- */

bool placement_replicas_holds(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return !disk->removing && disk->bin_id == 0 &&
           (disk_copy_exists(disk, host_id) ||
            (replica_move_of_disk(disk) != NULL && replica_move_retains(disk, host_id)));
}

/* The VM must be able to fail over there, though perhaps only once memory is free. */
static bool could_run(const struct placement_replicas *replicas, const struct placement_view *view,
                      const Drover__DiskRecord *disk, const Drover__ReplicaMove *order)
{
    if (disk->vm_id == 0) {
        return view->usable(view->owner, order->to_host_id);
    }
    const struct placement_change change = {
        .vm_id = disk->vm_id, .from_host_id = order->from_host_id, .to_host_id = order->to_host_id};
    Drover__PlacementRefusal refusal = placement_suppose(replicas->state, view, &change).refusal;
    return refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE ||
           refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY;
}

uint64_t placement_replicas_drain_to(const struct placement_replicas *replicas, const struct placement_view *view,
                                     const Drover__DiskRecord *disk, uint64_t from_host_id, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(replicas->state);
    const Drover__VmRecord *vm = cluster_state_vm(replicas->state, disk->vm_id);
    const Drover__DiskCopy *other = disk_copy_other(disk, from_host_id);
    if (vm != NULL && (vm->owner_host_id == from_host_id || vm->migration != NULL || vm->pending_migration != NULL)) {
        (void)error_set(err, -EAGAIN, "it is waiting for its VM to migrate");
        return 0;
    }
    struct disk_capacity room = replicas->room;
    struct replica_move_plan plan;
    Drover__ReplicaMove order = DROVER__REPLICA_MOVE__INIT;
    order.disk_id = disk->disk_id;
    order.from_host_id = from_host_id;
    order.automatic = true;
    room.spec = vm != NULL ? vm->spec : NULL;
    room.partner_id = other != NULL ? other->host_id : 0;
    disk_capacity_leave_out(&room, room.partner_id);
    (void)error_refuse(err, DROVER_ENOCAPACITY, "storage_insufficient",
                       "no other host can take its replica: add a host or storage, or see 'drover storage list'");
    demand_disks(&room, vm, disk);
    uint64_t chosen[DISK_COPIES_MAX];
    uint64_t source_id = other != NULL ? other->host_id : from_host_id, best_id = 0;
    while (disk_capacity_choose(&room, 0, 1, chosen) > 0) {
        order.to_host_id = chosen[0];
        if (is_sound_target(record, vm, disk, cluster_state_host(replicas->state, chosen[0])) &&
            (vm == NULL || check_networks(record, vm, chosen[0], NULL) == 0) &&
            has_space(replicas, vm, disk, source_id, chosen[0]) && could_run(replicas, view, disk, &order)) {
            if (has_space(replicas, vm, disk, 0, chosen[0])) {
                best_id = chosen[0];
                break;
            }
            best_id = best_id != 0 ? best_id : chosen[0];
        }
        disk_capacity_leave_out(&room, chosen[0]);
    }
    order.to_host_id = best_id;
    return best_id != 0 && replica_move_check(record, &order, &plan, err) == 0 ? best_id : 0;
}

void placement_replicas_suppose_moved(Drover__ClusterState *record, uint64_t vm_id, uint64_t from_host_id,
                                      uint64_t to_host_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        Drover__DiskRecord *disk = record->disks[i];
        for (size_t k = 0; disk->vm_id == vm_id && k < disk->n_copies; k++) {
            if (disk->copies[k]->host_id == from_host_id) {
                disk->copies[k]->host_id = to_host_id;
            }
        }
    }
}
