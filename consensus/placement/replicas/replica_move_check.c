/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/replicas/replica_move_check.h"

#include "base/check.h"
#include "base/err.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/encryption.h"
#include "consensus/state/storage/snapshot.h"

#define WHY_SIZE 240

static const Drover__HostRecord *find_host(const Drover__ClusterState *record, uint64_t host_id)
{
    long at = record_host_position(record, host_id);
    return at >= 0 ? record->hosts[at] : NULL;
}

static unsigned count_replicas(const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += disk->copies[i]->state != DROVER__COPY_STATE__COPY_STATE_REMOVING;
    }
    return count;
}

bool replica_move_check_includes(const Drover__DiskRecord *disk, const Drover__ReplicaMove *order)
{
    bool asked = order->from_host_id == 0 && !order->rebuild && (order->vm_id != 0 || order->disk_id == disk->disk_id);
    return !disk->removing && disk->shared == NULL && !disk_copy_exists(disk, order->to_host_id) &&
           (disk_copy_exists(disk, order->from_host_id) ||
            count_replicas(disk) < (asked ? DISK_COPIES_MAX : disk->copies_wanted));
}

/* The disks of a VM move together, also in the recycle bin: it must be able to fail over once it is restored. */
static bool moves_with(const Drover__DiskRecord *disk, uint64_t vm_id, const Drover__DiskRecord *named)
{
    if (vm_id != 0) {
        return disk->vm_id == vm_id;
    }
    return disk == named || (named != NULL && named->bin_id != 0 && disk->bin_id == named->bin_id);
}

static int find_disks(const Drover__ClusterState *record, const Drover__ReplicaMove *order, uint64_t *ret_vm_id,
                      struct replica_move_plan *plan, struct error *err)
{
    const Drover__DiskRecord *named = order->vm_id == 0 ? disk_find(record, order->disk_id) : NULL;
    if (order->vm_id != 0 ? record_vm_position(record, order->vm_id) < 0 : named == NULL || named->removing) {
        return error_refuse(err, DROVER_ENOTFOUND, order->vm_id != 0 ? "vm_not_found" : "disk_not_found",
                            "the %s no longer exists", order->vm_id != 0 ? "VM" : "disk");
    }
    const Drover__DiskRecord *leaving = NULL;
    *ret_vm_id = named != NULL ? named->vm_id : order->vm_id;
    for (size_t i = 0; i < record->n_disks && plan->disks.count < REPLICA_MOVE_DISKS; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (!moves_with(disk, *ret_vm_id, named)) {
            continue;
        }
        if (replica_move_of_disk(disk) != NULL) {
            return error_refuse(err, DROVER_EINUSE, "replica_move_in_progress",
                                "a replica of disk '%s{disk}' is already being moved: see 'drover disk show %s'",
                                disk->name, disk->name);
        }
        if (replica_move_check_includes(disk, order)) {
            plan->disks.at[plan->disks.count++] = disk;
            plan->size_bytes += disk->size_bytes;
        } else if (!disk->removing && order->to_host_id != 0 && disk->leaving_host_id == order->to_host_id) {
            leaving = disk;
        }
    }
    if (leaving != NULL && plan->disks.count > 0) { /* the VM's disks would end up on different hosts */
        return error_refuse(err, DROVER_EINUSE, "replica_move_in_progress",
                            "the replica of disk '%s{disk}' is still being moved off the target host: wait until it is "
                            "removed (see 'drover disk show %s')",
                            leaving->name, leaving->name);
    }
    return plan->disks.count > 0 ? 0
                                 : error_refuse(err, DROVER_ENOTFOUND, "replica_not_found",
                                                "no replica can move between these hosts: see 'drover disk list'");
}

static int check_target(const Drover__ClusterState *record, const Drover__ReplicaMove *order,
                        const struct replica_move_plan *plan, struct error *err)
{
    const Drover__HostRecord *host = find_host(record, order->to_host_id);
    char why[WHY_SIZE], size[DISK_SIZE_TEXT_SIZE];
    struct disk_capacity capacity;
    if (host == NULL) {
        return error_refuse(err, DROVER_ENOTFOUND, "host_not_found", "the target host is not in this cluster");
    }
    for (size_t i = 0; i < plan->disks.count; i++) {
        const Drover__DiskCopy *copy = disk_copy(plan->disks.at[i], host->host_id);
        if (copy != NULL && (copy->kept || (copy->disputed && order->automatic && order->rebuild))) {
            return error_refuse(
                err, DROVER_EINUSE, "replica_kept",
                "host '%s{host}' has a kept replica of disk '%s{disk}': choose another host, or see 'drover disk "
                "show %s'",
                host->name, plan->disks.at[i]->name, plan->disks.at[i]->name);
        }
    }
    const Drover__HostRecord *source = find_host(record, plan->source_host_id);
    if (source != NULL && encryption_separates(record, source, host)) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "host_unfit_for_disk",
            "cannot replicate from host '%s{host}' to '%s', because ESP does not pass between them: allow IP "
            "protocol 50, or choose another host",
            source->name, host->name);
    }
    disk_capacity_init(&capacity, record);
    for (size_t i = 0; i < plan->disks.count; i++) {
        disk_capacity_demand(&capacity, plan->disks.at[i]->pool_id, plan->disks.at[i]->size_bytes);
    }
    if (!disk_capacity_fits(&capacity, host->host_id, 0, why, sizeof(why))) {
        return error_refuse(err, DROVER_ENOCAPACITY, "host_unfit_for_disk",
                            "cannot place disk '%s{disk}'%s (%s) on host '%s{host}', which %s: choose another host",
                            plan->disks.at[0]->name, plan->disks.count > 1 ? " and the VM's other disks" : "",
                            disk_capacity_size_text(plan->size_bytes, size), host->name, why);
    }
    return order->automatic && !order->rebuild && replica_move_host_fails(host)
               ? error_refuse(err, DROVER_EWRONGSTATE, "host_failing",
                              "host '%s{host}' has failing disks or memory: repair it, or choose another host",
                              host->name)
               : 0;
}

/* A nearly full source cannot send a transfer. Users then get a plain resync, which must stay the way out of that pool. */
static int check_space(const Drover__ClusterState *record, const Drover__ReplicaMove *order,
                       const struct replica_move_plan *plan, uint64_t pool_id, struct error *err)
{
    const Drover__HostStorage *source = pool_on_host(find_host(record, plan->source_host_id), pool_id);
    enum replica_space_way way =
        source != NULL && source->filled_percent != 0 ? REPLICA_SPACE_RESYNC : REPLICA_SPACE_MOVE;
    struct replica_space space;
    replica_space_init(&space, record);
    bool cautious = order->automatic && order->rebuild;
    size_t count = 0;
    for (size_t i = 0; i < plan->disks.count; i++) {
        count += plan->disks.at[i]->pool_id == pool_id ? snapshot_count_on(plan->disks.at[i], plan->source_host_id) : 0;
        cautious |= order->automatic && replica_space_move_failed(plan->disks.at[i]);
    }
    enum replica_space_way counted =
        !cautious && replica_space_guesses(&space, pool_id, plan->source_host_id, count) ? REPLICA_SPACE_RESYNC : way;
    uint64_t bytes = 0;
    for (size_t i = 0; i < plan->disks.count; i++) {
        bytes += plan->disks.at[i]->pool_id == pool_id
                     ? replica_space_needed(record, plan->disks.at[i], order->to_host_id, counted)
                     : 0;
    }
    return replica_space_check(&space, pool_id, order->to_host_id, bytes, way, err);
}

/* The first disk that the host cannot send; NULL: none. A replica that is replaced can be sent only if it is the only one. */
static const Drover__DiskRecord *find_unsendable(const Drover__ClusterState *record, const Drover__ReplicaMove *order,
                                                 const struct replica_move_plan *plan, const Drover__HostRecord *host)
{
    for (size_t i = 0; i < plan->disks.count; i++) {
        const Drover__DiskRecord *disk = plan->disks.at[i];
        if (host->state != DROVER__HOST_STATE__HOST_STATE_UP || !disk_is_sound(record, disk, host->host_id) ||
            (host->host_id == order->from_host_id && count_replicas(disk) > 1)) {
            return disk;
        }
    }
    return NULL;
}

static int choose_source(const Drover__ClusterState *record, const Drover__ReplicaMove *order,
                         const Drover__VmRecord *vm, struct replica_move_plan *plan, struct error *err)
{
    const Drover__HostRecord *owner = vm != NULL ? find_host(record, vm->owner_host_id) : NULL;
    const Drover__DiskRecord *disk = plan->disks.at[0];
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (owner != NULL && host != owner) {
            continue;
        }
        const Drover__DiskRecord *unsendable = find_unsendable(record, order, plan, host);
        if (unsendable == NULL) {
            plan->source_host_id = host->host_id;
            return 0;
        }
        disk = owner != NULL ? unsendable : disk;
    }
    if (owner != NULL && owner->host_id == order->from_host_id && count_replicas(disk) > 1) {
        return error_refuse(err, DROVER_EINUSE, "replica_in_use",
                            "VM '%s{vm}' is using the replica of disk '%s{disk}' on host '%s{host}': migrate it first "
                            "('drover vm migrate %s')",
                            vm->spec->name, disk->name, owner->name, vm->spec->name);
    }
    return error_refuse(
        err, DROVER_EWRONGSTATE, "no_current_replica",
        "no online host that keeps disk '%s{disk}' has an in-sync replica to copy from: wait until one has "
        "(see 'drover disk show %s')",
        disk->name, disk->name);
}

int replica_move_check(const Drover__ClusterState *record, const Drover__ReplicaMove *order,
                       struct replica_move_plan *ret_plan, struct error *err)
{
    struct replica_move_plan plan = {0};
    uint64_t vm_id = 0;
    if (record->level < REPLICA_MOVE_LEVEL) {
        return error_refuse(err, DROVER_EWRONGSTATE, "level_too_low",
                            "replica moves require this release on all hosts: complete the cluster update first");
    }
    int rv = find_disks(record, order, &vm_id, &plan, err);
    if (rv != 0) {
        return rv;
    }
    CHECK(plan.disks.count > 0);
    long at = vm_id != 0 ? record_vm_position(record, vm_id) : -1;
    rv = choose_source(record, order, at >= 0 ? record->vms[at] : NULL, &plan, err);
    rv = rv != 0 ? rv : check_target(record, order, &plan, err);
    for (size_t i = 0; rv == 0 && i < plan.disks.count; i++) {
        uint64_t pool_id = plan.disks.at[i]->pool_id;
        rv = i > 0 && plan.disks.at[i - 1]->pool_id == pool_id ? 0 : check_space(record, order, &plan, pool_id, err);
    }
    if (rv != 0) {
        return rv;
    }
    const Drover__HostRecord *source = find_host(record, plan.source_host_id);
    for (size_t i = 0; order->automatic && !order->rebuild && i < plan.disks.count; i++) {
        const Drover__DiskRecord *disk = plan.disks.at[i];
        if (disk->differs_bytes != 0 && replica_move_keeps_old(disk)) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "replicas_differ",
                "the replicas of disk '%s{disk}' have differed since its last move, and another move would "
                "remove the old one: run 'drover disk repair %s' first",
                disk->name, disk->name);
        }
        if (source->host_id != order->from_host_id && disk_copy_usable(disk, order->from_host_id) &&
            replica_move_host_fails(source)) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "host_failing",
                "the move would leave the only in-sync replica of disk '%s{disk}' on host '%s{host}', which has "
                "failing disks or memory: move the replica off that host instead",
                disk->name, source->name);
        }
    }
    *ret_plan = plan;
    return 0;
}
