/* SPDX-License-Identifier: Apache-2.0 */
/* Both copies of a disk are compared, and what differs is mended. */
#include <errno.h>
#include <stdio.h>

#include "base/err.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/disk_check.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"

static unsigned current_copies(const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_CURRENT);
    }
    return count;
}

/* NULL: there is none, which was said. */
static const Drover__DiskRecord *find(struct apply_step *step, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_find(step->record, disk_id);
    if (disk == NULL) {
        (void)step_disk_refuse_unknown(step, disk_id);
    }
    return disk;
}

/* Another one that is compared now, at the cluster's own wish or somebody's. */
static const Drover__DiskRecord *find_compared(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (record->disks[i]->verify_index != 0 && current_copies(record->disks[i]) == 2) {
            return record->disks[i];
        }
    }
    return NULL;
}

int apply_disk_verify(struct apply_step *step, const Drover__DiskVerify *order)
{
    const Drover__DiskRecord *before = find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    if (before->shared != NULL) {
        return disk_check_replicated(step, before);
    }
    if (current_copies(before) < 2) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_redundant",
                           "disk '%s{disk}' does not have two in-sync replicas: see 'drover disk show %s'",
                           before->name, before->name);
    }
    const Drover__DiskRecord *other = find_compared(step->record);
    if (order->gently && other != NULL) {
        return step_refuse(step, DROVER_EINUSE, "verification_in_progress",
                           "disk '%s{disk}' is being verified, and only one disk is verified at a time", other->name);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    step->result->result_id = order->disk_id;
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->verify_index = disk->verify_index != 0 && !replica_move_verifies(disk) ? disk->verify_index : step->index;
    disk->verify_gently = order->gently;
    return 0;
}

/*
 * DRBD sends a guest's memory as it is at that moment. A guest that writes to it meanwhile, as with swap, leaves copies that differ, and
 * never reads that. So a device is suspected only when they differ again.
 */
static void tell_difference(struct apply_step *step, const Drover__DiskRecord *disk, uint64_t host_id, bool again)
{
    if (step->record->level >= 2 && !again) {
        step_disk_event(step, EVENT_REPLICAS_DIFFER, disk, host_id, .disk = disk->name, .bytes = disk->differs_bytes);
        return;
    }
    step_disk_event(step, EVENT_REPLICAS_DIFFER_AGAIN, disk, host_id, .disk = disk->name, .bytes = disk->differs_bytes);
}

int apply_disk_verify_done(struct apply_step *step, const Drover__DiskVerified *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    const Drover__DiskRecord *before = rv == 0 ? find(step, order->disk_id) : NULL;
    if (before == NULL) {
        return rv != 0 ? rv : DROVER_ENOTFOUND;
    }
    if (before->verify_index == 0 || before->verify_index != order->verify_index ||
        current_copies(before) < 2) {
        return step_refuse(step, DROVER_ECONFLICT, "verification_not_running",
                           "no verification of disk '%s{disk}' is running", before->name);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    uint64_t known_bytes = replica_move_keeps_old(disk) ? disk->differs_bytes : 0;
    disk->differs_bytes = order->differs_bytes > known_bytes ? order->differs_bytes : known_bytes;
    if (before->differs_bytes == 0 && disk->differs_bytes != 0) {
        move_source_dispute(disk, true);
    }
    if (replica_move_keeps_old(disk) && known_bytes == 0 && order->differs_bytes != 0) {
        return 0; /* the first difference is reported at once, and the verification goes on */
    }
    disk->verify_index = 0;
    disk->verified_unix_ms = step->command->at_unix_ms;
    bool again = disk->mended_bytes != 0;
    disk->mended_bytes = 0;
    bool asked = !before->verify_gently || before->differs_bytes != 0 || again || step->record->level < 2;
    if (disk->differs_bytes == 0 && asked) {
        step_disk_event(step, EVENT_REPLICAS_VERIFIED, disk, order->host_id, .disk = disk->name);
    } else if (disk->differs_bytes != 0) {
        tell_difference(step, disk, order->host_id, again);
    }
    if (disk->move != NULL) {
        step_disk_settle(step, disk);
    }
    return 0;
}

/* The source of a move whose new replica has never passed a verification; 0: none. */
static uint64_t original_host_id(const Drover__DiskRecord *disk)
{
    uint64_t source_id = replica_move_keeps_old(disk) ? replica_move_origin(disk) : 0;
    return source_id != 0 && disk_copy_usable(disk, source_id) ? source_id : 0;
}

/* The copy that its VM reads, or read last; one that no VM ever had is as good as the other. */
static uint64_t kept_host_id(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    uint64_t host_id = vm != NULL ? vm->owner_host_id : disk->writer_host_id;
    return host_id != 0 || disk->n_copies == 0 ? host_id : disk->copies[0]->host_id;
}

int apply_disk_verify_mend(struct apply_step *step, const Drover__DiskMend *order)
{
    const Drover__DiskRecord *before = find(step, order->disk_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    if (move_source_is_stalled(before)) {
        return move_source_waive(step, order->disk_id);
    }
    if (before->differs_bytes == 0) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "replicas_do_not_differ",
            "no difference is known between the replicas of disk '%s{disk}': compare them with 'drover disk verify %s'",
            before->name, before->name);
    }
    int rv = disk_check_no_task(step, before);
    if (rv != 0) {
        return rv;
    }
    const Drover__VmRecord *vm = step_disk_user(step, before);
    uint64_t original_id = original_host_id(before);
    if (original_id != 0 && vm != NULL && vm->owner_host_id != original_id) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "repair_not_possible",
            "VM '%s{vm}' runs on the new replica of disk '%s{disk}', which differs from its source: run 'drover vm "
            "migrate %s --to %s' first",
            vm->spec->name, before->name, vm->spec->name, step_host_name_of(step, original_id));
    }
    uint64_t kept_id = original_id != 0 ? original_id : kept_host_id(step, before);
    const Drover__DiskCopy *other = disk_copy_other(before, kept_id);
    step->result->result_id = order->disk_id;
    if (other == NULL || !step_disk_copy_is(other, DROVER__COPY_STATE__COPY_STATE_CURRENT)) {
        return 0; /* it is filled anyway */
    }
    if (!disk_copy_usable(before, kept_id) || (vm != NULL && vm->migration != NULL)) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "repair_not_possible",
            "cannot repair disk '%s{disk}' now: check its replicas with 'drover disk show %s', and wait for "
            "any migration of its VM to end",
            before->name, before->name);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (step->record->level >= 2) {
        disk->mended_bytes = disk->differs_bytes;
        disk->verify_index = step->index; /* once both are current again */
        disk->verify_gently = false;
    }
    if (replica_move_keeps_old(disk)) { /* what an unfinished verification has not reached will not differ "again" */
        disk->mended_bytes = before->verify_index != 0 ? 0 : disk->mended_bytes;
        disk->differs_bytes = 0;
    }
    move_source_dispute(disk, false);
    disk->writer_host_id = original_id != 0 ? original_id : disk->writer_host_id;
    apply_disk_vm_left_behind(step, disk, other->host_id,
                              EVENT_ARGUMENTS(.cause = "differed", .peer = step_host_name_of(step, kept_id)));
    step_disk_settle(step, disk);
    return 0;
}
