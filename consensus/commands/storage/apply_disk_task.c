/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host that has a disk open for a while, to fill or to read it, where no VM runs with
 * it. It is as a VM's owner then: both copies get what it writes, and a VM waits.
 */
#include "consensus/commands/storage/apply_disk_task.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/backup/apply_backup.h"
#include "consensus/commands/backup/apply_backup_lost.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/image/apply_image.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/storage/apply_disk.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/storage/apply_snapshot.h"
#include "consensus/commands/storage/disk_check.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"

static const char *task_keyword(const Drover__DiskTask *task)
{
    switch (task->kind) {
    case DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL:
    case DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE:
        return "fill";
    case DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE:
        return "restore";
    case DROVER__DISK_TASK_KIND__DISK_TASK_KIND_IMPORT:
        return "import";
    default:
        return "export";
    }
}

/* Its VM runs on while the agent of its host is restarted, and needs what is missing there. */
static bool goes_on_under(const Drover__DiskRecord *disk, const Drover__DiskTaskBegin *order)
{
    return order->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE && disk->backup != NULL && disk->backup->used;
}

/* One that is up and has a copy that a VM could start on: that of its VM, else the one that is wished for, if it can. 0: none. */
static uint64_t choose(const struct apply_step *step, const Drover__DiskRecord *disk,
                       uint64_t wish_id)
{
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    uint64_t chosen = 0;
    if (vm != NULL) {
        const Drover__HostRecord *host = step_host(step, vm->owner_host_id);
        bool can = host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP && disk_is_usable(step->record, disk, vm->owner_host_id);
        return can ? vm->owner_host_id : 0;
    }
    uint64_t host_ids[LIMIT_HOSTS];
    for (size_t i = 0, count = disk_usable_hosts(step->record, disk, host_ids); i < count; i++) {
        uint64_t host_id = host_ids[i];
        const Drover__HostRecord *host = step_host(step, host_id);
        if (host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP && (chosen == 0 || host_id == wish_id)) {
            chosen = host_id;
        }
    }
    return chosen;
}

static int check_begin(struct apply_step *step, const Drover__DiskRecord *disk,
                       const Drover__DiskTaskBegin *order)
{
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    if (order->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL &&
        order->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE &&
        (order->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE || step->record->level < 2) &&
        order->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT) {
        return step_refuse(step, DROVER_EBADINPUT, "disk_task_invalid", "a disk task must be an import or an export");
    }
    if (vm != NULL && !goes_on_under(disk, order)) {
        return step_refuse_field(step, DROVER_EINUSE, "disk_in_use", "disks[].path",
                                 "VM '%s{vm}' is using disk '%s{disk}': shut it down first ('drover vm shutdown %s')",
                                 vm->spec->name, disk->name, vm->spec->name);
    }
    bool fills = order->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL;
    bool restores = order->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE;
    int rv = disk->task != NULL ? disk_check_no_task(step, disk) : 0;
    if (rv == 0 && restores != (disk->backup != NULL)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_source_missing",
                           restores ? "disk '%s{disk}' has no backup to restore from"
                                    : "disk '%s' has not been restored from its backup yet: wait until it is ready",
                           disk->name);
    }
    if (rv == 0 && (order->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE) != disk->receiving) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_ready",
                           disk->receiving ? "disk '%s{disk}' is still waiting for uploaded data"
                                           : "disk '%s' was not created for an upload",
                           disk->name);
    }
    if (rv == 0 && fills != (disk->image_id != 0)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_task_not_applicable",
                           fills ? "disk '%s{disk}' has no source image"
                                 : "disk '%s' has not been created from its image yet: wait until it is ready",
                           disk->name);
    }
    if (rv == 0 && order->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT && disk->lost != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_has_lost_blocks",
                           "cannot export disk '%s{disk}': it has a lost block at offset %" PRIu64 "; replace it first "
                           "('drover disk recover-blocks')",
                           disk->name, disk->lost->ranges[0]->offset);
    }
    if (rv == 0 && disk->shared != NULL && choose(step, disk, 0) == 0) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_ready",
                           "no online host can open disk '%s{disk}' now: see 'drover disk show %s'", disk->name,
                           disk->name);
    }
    if (rv == 0 && choose(step, disk, 0) == 0) {
        rv = step_refuse(step, DROVER_EWRONGSTATE, "no_current_replica",
                         "no online host has an in-sync replica of disk '%s{disk}': see 'drover disk show %s'",
                         disk->name, disk->name);
    }
    return rv;
}

/* It is judged. NULL: no memory. */
static Drover__DiskRecord *take(struct apply_step *step, uint64_t disk_id, Drover__DiskTaskKind kind, uint64_t host_id)
{
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    Drover__DiskTask *task = disk != NULL ? malloc(sizeof(*task)) : NULL;
    if (task == NULL) {
        return NULL;
    }
    drover__disk_task__init(task);
    task->kind = kind;
    task->host_id = host_id;
    task->index = step->index;
    task->begun_unix_ms = step->command->at_unix_ms;
    disk->task = task;
    step_set_string(step, &task->incarnation, step_host(step, task->host_id)->incarnation);
    disk->writer_host_id = task->host_id;
    apply_disk_vm_give(step, disk, task->host_id);
    apply_snapshots_outdate(disk);
    step_disk_settle(step, disk);
    return disk;
}

int apply_disk_task_import(struct apply_step *step, uint64_t disk_id, uint64_t host_id)
{
    const Drover__DiskRecord *disk = step_disk(step, disk_id);
    char name[STEP_NAME_SIZE];
    if (disk->task != NULL || step_disk_user(step, disk) != NULL || !disk_is_usable(step->record, disk, host_id)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_writable", "host %s cannot write to disk '%s{disk}' now",
                           step_host_name(step, host_id, name), disk->name);
    }
    return take(step, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_IMPORT, host_id) != NULL ? 0 : -ENOMEM;
}

int apply_disk_task_move(struct apply_step *step, uint64_t disk_id, uint64_t host_id)
{
    return take(step, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_MOVE, host_id) != NULL ? 0 : -ENOMEM;
}

int apply_disk_task_import_end(struct apply_step *step, uint64_t disk_id)
{
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    record_free(disk->task);
    disk->task = NULL;
    step_disk_settle(step, disk);
    return 0;
}

int apply_disk_task_begin(struct apply_step *step, const Drover__DiskTaskBegin *order)
{
    const Drover__DiskRecord *before = step_disk(step, order->disk_id);
    if (before == NULL || before->removing) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    int rv = check_begin(step, before, order);
    if (rv != 0) {
        return rv;
    }
    const Drover__DiskRecord *disk = take(step, order->disk_id, order->kind, choose(step, before, order->host_id));
    if (disk == NULL) {
        return -ENOMEM;
    }
    step_set_text(step, &disk->task->format, order->format);
    step->result->result_id = order->disk_id;
    step_disk_event(step, EVENT_DISK_TASK_BEGUN, disk, disk->task->host_id, .disk = disk->name,
                    .task = task_keyword(disk->task), .host = step_host_name_of(step, disk->task->host_id));
    return step->no_memory ? -ENOMEM : 0;
}

int apply_disk_task_live(struct apply_step *step, const Drover__DiskLive *order)
{
    const Drover__DiskRecord *before = step_disk(step, order->disk_id);
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (before == NULL) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    if (before->task == NULL || before->task->index != order->index || before->task->host_id != order->host_id ||
        before->backup == NULL) {
        return step_refuse(step, DROVER_ECONFLICT, "disk_task_ended", "this task of disk '%s{disk}' has already ended",
                           before->name);
    }
    if (before->task->live) {
        return 0;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->task->live = true;
    disk->backup->used = true;
    step_disk_event(step, EVENT_DISK_USABLE_DURING_RESTORE, disk, order->host_id, .disk = disk->name,
                    .host = step_host_name_of(step, order->host_id));
    return 0;
}

/* `fault`: it would fail again. -ENOMEM */
static int end_task(struct apply_step *step, uint64_t disk_id, const struct reason *error, bool fault)
{
    bool failed = reason_is_given(error);
    if (step_disk(step, disk_id)->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_MOVE) {
        return apply_disk_task_import_end(step, disk_id); /* the move's own task reports it */
    }
    if (step_disk(step, disk_id)->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_IMPORT) {
        return apply_disk_task_import_end(step, disk_id); /* another host goes on */
    }
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    uint64_t host_id = disk->task->host_id;
    bool restores = disk->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE;
    bool receives = disk->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE;
    bool fills = restores || receives || disk->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL;
    if (failed) {
        step_disk_event(step, EVENT_DISK_TASK_FAILED, disk, host_id, .disk = disk->name,
                        .task = task_keyword(disk->task), .host = step_host_name_of(step, host_id),
                        .why = fault ? error : NULL);
    } else {
        step_disk_event(step, EVENT_DISK_TASK_DONE, disk, host_id, .disk = disk->name, .task = task_keyword(disk->task),
                        .host = step_host_name_of(step, host_id));
    }
    record_free(disk->task);
    disk->task = NULL;
    step_disk_settle(step, disk);
    if (receives && failed && disk->vm_id == 0) {
        return apply_disk_remove(step, disk); /* half a disk, whose data nobody sends again */
    }
    bool used = disk->backup != NULL && disk->backup->used; /* its VM needs the rest: it is tried again */
    if (fills && !used && (fault || (receives && failed))) {
        STEP_SET_REASON(step, disk, fault, error);
    }
    if (restores && (!failed || disk->fault[0] != '\0')) {
        step_task_end(step, disk->restore, !failed);
    }
    uint64_t image_id = disk->image_id;
    if (!fills || failed) {
        return 0;
    }
    disk->image_id = 0;
    disk->receiving = false;
    apply_backup_lost_restore(step, disk);
    record_free(disk->backup);
    disk->backup = NULL;
    return apply_image_release(step, image_id, disk_id);
}

int apply_disk_task_end(struct apply_step *step, const Drover__DiskTaskEnd *order)
{
    const Drover__DiskRecord *disk = step_disk(step, order->disk_id);
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (disk == NULL) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    if (disk->task == NULL || disk->task->index != order->index ||
        disk->task->host_id != order->host_id) {
        return step_refuse(step, DROVER_ECONFLICT, "disk_task_ended", "this task of disk '%s{disk}' has already ended",
                           disk->name);
    }
    const Drover__BackupRecord *backup = disk->backup != NULL ? backup_find(step->record, disk->backup->backup_id) : NULL;
    rv = backup != NULL && order->error[0] == '\0' ? apply_backup_pace(step, backup->folder, disk->task->begun_unix_ms, order->data_bytes) : 0;
    return rv != 0 ? rv : end_task(step, order->disk_id, REASON_REPORTED(order->error), order->error[0] != '\0');
}

int apply_disk_task_follow(struct apply_step *step)
{
    int rv = 0;
    bool changed = step->gone != NULL;
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        changed |= step->hosts[i] != NULL;
    }
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = step->record->hosts[i];
        rv = host == step->gone ? apply_image_host_gone(step, host->host_id) : 0;
    }
    for (size_t i = 0; changed && rv == 0 && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step_disk(step, step->record->disks[i]->disk_id);
        const Drover__DiskTask *task = disk->task;
        const Drover__HostRecord *host = task != NULL ? step_host(step, task->host_id) : NULL;
        if (task != NULL &&
            (host == NULL || host == step->gone || host->state != DROVER__HOST_STATE__HOST_STATE_UP ||
             strcmp(host->incarnation, task->incarnation) != 0)) {
            rv = end_task(step, disk->disk_id, REASON(DISK_TASK_HOST_LOST), false);
        }
        rv = rv != 0 ? rv : apply_snapshots_follow_hosts(step, step->record->disks[i]->disk_id);
    }
    return rv;
}
