/* SPDX-License-Identifier: Apache-2.0 */
/* Hosts get like shares of the VMs and their disks. */
#include "consensus/commands/cluster/apply_balance.h"

#include <errno.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/replica_move.h"

int apply_balance_set(struct apply_step *step, const Drover__ClusterSet *order)
{
    static const enum event_message news[] = {[DROVER__BALANCE__BALANCE_SUGGEST] = EVENT_SETTING_BALANCE_SUGGEST,
                                              [DROVER__BALANCE__BALANCE_OFF] = EVENT_SETTING_BALANCE_OFF,
                                              [DROVER__BALANCE__BALANCE_ON] = EVENT_SETTING_BALANCE_ON};
    bool automatic = order->value == DROVER__BALANCE__BALANCE_AUTO && step->record->level >= 3;
    if (order->value > DROVER__BALANCE__BALANCE_ON && !automatic) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "balance must be suggest, on or off");
    }
    if (order->value != (uint64_t)step->record->balance) {
        step_event(step, automatic ? EVENT_SETTING_BALANCE_AUTO : news[order->value], STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    step->setting = order;
    return 0;
}

int apply_balance_now(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value > 1) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "a load balancing request must be 1 (start) or 0 (stop)");
    }
    if ((order->value != 0) != step->record->balance_now) {
        step->setting = order;
        step_event(step, order->value != 0 ? EVENT_BALANCE_BEGUN : EVENT_BALANCE_ENDED, STEP_CLUSTER,
                   EVENT_NO_ARGUMENTS);
    }
    return 0;
}

/* The leader has judged by an earlier state: a copy goes only while the other one has everything, and both are alike. */
static int move_copy(struct apply_step *step, const Drover__DiskRecord *disk, const Drover__VmCopiesMove *order)
{
    if (!disk_is_stored_on(disk, order->from_host_id) || !disk_can_relocate(disk)) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "disk_not_redundant",
            "cannot move a replica of disk '%s{disk}' while the disk is not redundant: see 'drover disk show %s'",
            disk->name, disk->name);
    }
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    place.disk_id = disk->disk_id;
    place.add_host_id = order->to_host_id;
    place.drop_host_id = order->from_host_id;
    return step->record->level < REPLICA_MOVE_LEVEL ? apply_disk_place(step, &place) : 0;
}

int apply_balance_copies(struct apply_step *step, const Drover__VmCopiesMove *order)
{
    if (step_vm(step, order->vm_id) == NULL || step_host(step, order->to_host_id) == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "balance_subject_gone",
                           "the VM or host is no longer in this cluster");
    }
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        if (disk->vm_id == order->vm_id && !disk->removing && disk->bin_id == 0 && disk->shared == NULL) {
            rv = move_copy(step, disk, order);
        }
    }
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    move.vm_id = order->vm_id;
    move.from_host_id = order->from_host_id;
    move.to_host_id = order->to_host_id;
    move.automatic = true;
    return rv != 0 || step->record->level < REPLICA_MOVE_LEVEL ? rv : apply_replica_move(step, &move);
}

int apply_balance_filled(struct apply_step *step, const Drover__HostFilled *order)
{
    const Drover__HostRecord *before = step_host(step, order->host_id);
    if (before == NULL || before->new_unix_ms == 0) {
        return step_refuse(step, DROVER_ENOTFOUND, "host_not_new",
                           "no host with that ID is waiting for load balancing");
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    host->new_unix_ms = 0;
    step_event(step, EVENT_HOST_FILLED, STEP_SUBJECT(.host_id = host->host_id), .host = host->name);
    return 0;
}
