/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/disk_move.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "proto/unix_files.h"
#include "vmm/device.h"
#include "vmm/firmware/flash.h"
#include "vmm/migration/migrate.h"
#include "vmm/storage/block_disk.h"
#include "vmm/storage/disk_challenge.h"
#include "vmm/storage/disk_handed.h"
#include "vmm/tpm/tpm.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/block_switch.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/vm.h"

struct job {
    struct plug_job plug;
    struct disk_move *move;
    uint64_t move_id;
    /* Of a switch: */
    struct block_disk disk;
    int reader;
    struct disk_challenge_file file;
    char path[LIMIT_PATH_SIZE], identity[DISK_IDENTITY_SIZE];
};

static int refuse_ended(struct error *err)
{
    return error_set(err, DROVER_ESTALEEPOCH, "this move of the disk has ended");
}

static void end(struct disk_move *move, struct vm *vm)
{
    block_changes_move_end(vm);
    if (move->is_variables && move->phase == DISK_MOVE_SEALED) {
        vm_hold_clear(vm, VM_HOLD_MOVE);
    }
    move->phase = DISK_MOVE_ENDED;
}

/* ---- while the guest stands still ---- */

static int seal_variables(struct plug_job *plug, struct vm *vm, struct migrate *migrate, struct error *err)
{
    const struct job *job = (struct job *)plug;
    (void)migrate;
    if (job->move->move_id != job->move_id || job->move->phase == DISK_MOVE_ENDED) {
        return refuse_ended(err);
    }
    job->move->phase = DISK_MOVE_SEALED;
    return vm_hold_set(vm, VM_HOLD_MOVE, NULL, NULL); /* fails only with a waiter */
}

/* A migration's target compares the disks in their order. */
static int switch_disk(struct job *job, struct vm *vm, struct migrate *migrate, struct error *err)
{
    struct virtio_block *block = block_changes_moving(vm);
    const struct device *device = (struct device *)block;
    char old_path[LIMIT_PATH_SIZE];
    if (block == NULL || device->is_gone) {
        return 0;
    }
    for (const struct device *next = device->next; next != NULL; next = next->next) {
        job->file.followers += virtio_block_is_disk(next) && !next->is_gone;
    }
    (void)snprintf(old_path, sizeof(old_path), "%s", virtio_block_path(device));
    int rv = block_switch(block, &job->disk, err);
    if (job->disk.fd >= 0) {
        return rv;
    }
    migrate_disk_remove(migrate, old_path);
    return migrate_disk_insert(migrate, &job->file, take_fd(&job->reader)) == 0
               ? rv
               : error_set(err, -ENOMEM, "out of memory for disk %s", job->path);
}

static int switch_storage(struct plug_job *plug, struct vm *vm, struct migrate *migrate, struct error *err)
{
    struct job *job = (struct job *)plug;
    int rv;
    if (job->move->move_id != job->move_id || job->move->phase != DISK_MOVE_SEALED) {
        return refuse_ended(err);
    }
    if (job->move->is_variables) {
        rv = tpm_switch(vm, &job->disk, err);
        rv = rv != 0 ? rv : flash_switch(vm, &job->disk, err);
    } else {
        rv = switch_disk(job, vm, migrate, err);
    }
    if (rv == 0) {
        end(job->move, vm);
        log_notice(vm_log(vm), "disk moved vm=%s disk=%s", vm_config(vm)->name, job->path);
    }
    return rv;
}

/* ---- while it runs ---- */

static void job_free(struct plug_job *plug)
{
    struct job *job = (struct job *)plug;
    block_disk_close(&job->disk);
    cleanup_fd(&job->reader);
    free(job);
}

static int take_target(struct job *job, const Drover__ControlAddDisk *target, struct unix_files *files,
                       struct error *err)
{
    if (target == NULL || target->disk == NULL) {
        return error_set(err, DROVER_EBADINPUT, "the command to switch a disk names no disk");
    }
    int rv = disk_handed_take(target, files, &job->disk, err);
    (void)snprintf(job->path, sizeof(job->path), "%s", target->disk->path);
    (void)snprintf(job->identity, sizeof(job->identity), "%s", target->identity);
    job->disk.path = job->path;
    job->disk.locked = false;
    job->reader = rv == 0 ? unix_files_take(files, 1) : -1;
    job->file = (struct disk_challenge_file){.path = job->path,
                                             .identity = job->identity,
                                             .writable = !target->disk->readonly,
                                             .markable = target->markable,
                                             .late_cause = target->late_cause};
    return rv;
}

static int job_create(struct disk_move *move, const Drover__ControlMove *order, struct unix_files *files,
                      struct plug_job **ret_job, struct error *err)
{
    bool switches = order->step == DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_SWITCH;
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL) {
        return error_set(err, -ENOMEM, "out of memory: try again");
    }
    job->plug = (struct plug_job){.run = switches ? switch_storage : seal_variables, .free = job_free};
    job->move = move;
    job->move_id = order->move_id;
    job->disk.fd = job->disk.lock_fd = job->reader = -1;
    int rv = switches ? take_target(job, order->target, files, err) : 0;
    if (rv != 0) {
        job_free(&job->plug);
        return rv;
    }
    *ret_job = &job->plug;
    return 0;
}

static int begin(struct disk_move *move, struct vm *vm, const Drover__ControlMove *order, struct error *err)
{
    if (order->move_id <= move->move_id || move->phase == DISK_MOVE_SEALED) {
        return refuse_ended(err);
    }
    end(move, vm);
    move->move_id = order->move_id;
    move->is_variables = order->path[0] == '\0';
    int rv = move->is_variables ? 0 : block_changes_move_begin(vm, order->path, order->move_id, err);
    move->phase = rv == 0 ? DISK_MOVE_TRACKING : DISK_MOVE_ENDED;
    return rv;
}

int disk_move_order(struct disk_move *move, struct vm *vm, const Drover__ControlMove *order, struct unix_files *files,
                    struct plug_job **ret_job, struct error *err)
{
    bool is_current = order->move_id == move->move_id && move->phase != DISK_MOVE_ENDED;
    switch (order->step) {
    case DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_BEGIN:
        return begin(move, vm, order, err);
    case DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_SEAL: {
        if (!is_current || move->is_variables) {
            return is_current ? job_create(move, order, files, ret_job, err) : refuse_ended(err);
        }
        int rv = block_changes_move_seal(vm, err);
        move->phase = rv == 0 ? DISK_MOVE_SEALED : move->phase;
        return rv;
    }
    case DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_RELEASE:
        if (is_current) {
            end(move, vm);
        }
        return 0;
    case DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_SWITCH: /* if not current: it has switched, or started on the target */
        return is_current ? job_create(move, order, files, ret_job, err) : 0;
    default:
        return error_set(err, DROVER_EBADINPUT, "this drover-vmm does not know that step of a move");
    }
}
