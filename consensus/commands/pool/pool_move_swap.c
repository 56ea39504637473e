/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/pool/pool_move_swap.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/apply_bin.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/vm/device_checks.h"

static void name_after_vm(struct apply_step *step, const char *vm_name, Drover__DiskRecord *target)
{
    char name[LIMIT_NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%s", vm_name);
    for (unsigned i = 2; step_disk_named(step, name) != NULL; i++) {
        (void)snprintf(name, sizeof(name), "%.50s-%u", vm_name, i);
    }
    step_set_string(step, &target->name, name);
}

/* A rollback to such a snapshot would leave the VM with disks from different times. */
static void mark_partial(struct apply_step *step, const Drover__DiskRecord *source)
{
    for (size_t i = 0; source->vm_id != 0 && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *other = step->record->disks[i];
        bool is_sibling = other->vm_id == source->vm_id && other->disk_id != source->disk_id;
        Drover__DiskRecord *disk = is_sibling ? step_disk_edit(step, other->disk_id) : NULL;
        for (size_t k = 0; disk != NULL && k < disk->n_snapshots; k++) {
            disk->snapshots[k]->partial |= snapshot_find(source, disk->snapshots[k]->snapshot_id) != NULL;
        }
    }
}

/* An image's backing files and extents follow it in the list, and the specification names none of them. */
static void forget_files(Drover__VmRecord *vm, const char *old_path)
{
    size_t kept = 0;
    bool is_old = false;
    for (size_t i = 0; i < vm->n_disks; i++) {
        const char *path = vm->disks[i]->path;
        bool is_named = device_checks_lookup(vm->spec, path).disk != NULL || strcmp(vm->spec->vars, path) == 0;
        is_old = is_named ? strcmp(path, old_path) == 0 : is_old;
        if (is_old) {
            record_free(vm->disks[i]);
        } else {
            vm->disks[kept++] = vm->disks[i];
        }
    }
    vm->n_disks = kept;
}

static void attach(struct apply_step *step, Drover__VmRecord *vm, const char *old_path, Drover__DiskRecord *target)
{
    char path[DISK_DEVICE_SIZE];
    long at = pool_move_position(vm->spec, old_path);
    (void)snprintf(path, sizeof(path), DISK_DEVICE_PREFIX "%.16s", target->uid);
    target->vm_id = vm->vm_id;
    if (at < 0) {
        vm->spec->vars_disk_id = target->disk_id;
        step_set_string(step, &vm->spec->vars, path);
        return;
    }
    Drover__DiskSpec *spec = vm->spec->disks[at];
    spec->disk_id = target->disk_id;
    step_set_string(step, &spec->disk, target->name);
    step_set_string(step, &spec->path, path);
    step_set_string(step, &spec->format, "raw");
    for (size_t i = 0; vm->original_io_limits != NULL && i < vm->original_io_limits->n_devices; i++) {
        if (strcmp(vm->original_io_limits->devices[i]->device, old_path) == 0) {
            step_set_string(step, &vm->original_io_limits->devices[i]->device, path);
        }
    }
}

int pool_move_swap(struct apply_step *step, const Drover__TaskRecord *task)
{
    const Drover__PoolMoveItem *item = pool_move_item(task);
    Drover__DiskRecord *target = step_disk_edit(step, item->target_id);
    Drover__DiskRecord *source = item->source_id != 0 ? step_disk_edit(step, item->source_id) : NULL;
    Drover__VmRecord *vm = task->vm_id != 0 ? step_edit_vm(step, task->vm_id) : NULL;
    if (target == NULL || (source == NULL && item->source_id != 0) || (vm == NULL && task->vm_id != 0)) {
        return -ENOMEM;
    }
    record_free(TAKE(target->task));
    target->move_task_id = 0;
    if (source != NULL) {
        step_set_string(step, &target->name, source->name);
        target->writeback = source->writeback;
        mark_partial(step, source);
        apply_bin_disk(step, source);
    } else {
        name_after_vm(step, task->name, target);
    }
    if (vm != NULL) {
        forget_files(vm, item->path);
        attach(step, vm, item->path, target);
    }
    step_disk_event(step, EVENT_DISK_MOVED_TO_POOL, target, task->host_id, .disk = target->name,
                    .source = source != NULL ? pool_of_disk(step->record, source)->name : NULL,
                    .location = source == NULL ? item->path : NULL, .target = task->pool_move->pool);
    return source != NULL ? apply_bin_add(step, NULL) : 0;
}
