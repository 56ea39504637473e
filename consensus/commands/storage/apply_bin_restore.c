/* SPDX-License-Identifier: Apache-2.0 */
/* Restores a deleted VM, disk or image from the recycle bin. Only names and addresses may have been taken meanwhile. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/image/apply_image.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/vm/apply_vm_defaults.h"
#include "consensus/commands/vm/apply_vm_failure.h"
#include "consensus/commands/vm/apply_vm_rename.h"
#include "consensus/commands/vm/vm_copy.h"
#include "consensus/commands/vm/vm_gate.h"
#include "consensus/spec/image_name.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/image/image.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"

/* ---- a disk -------------------------------------------------------------------------- */

/* "web", "web-2", ...: the first that is free. */
static void choose_name(struct apply_step *step, const char *base, const char *suffix, char ret_name[LIMIT_NAME_SIZE])
{
    (void)snprintf(ret_name, LIMIT_NAME_SIZE, "%.50s%s", base, suffix);
    for (unsigned i = 2; step_disk_named(step, ret_name) != NULL; i++) {
        (void)snprintf(ret_name, LIMIT_NAME_SIZE, "%.50s%s-%u", base, suffix, i);
    }
}

/* Out of its item, which may be another one than its VM's, and ends then. */
static void take_out(struct apply_step *step, Drover__DiskRecord *disk)
{
    const Drover__BinItem *item = bin_find(step->record, disk->bin_id);
    if (item != NULL && item->vm == NULL) {
        step_bin_drop(step, item->bin_id);
    }
    disk->bin_id = 0;
}

static int back_disk(struct apply_step *step, const Drover__DiskRecord *before, const char *name)
{
    if (!id_name_valid(name)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "name_invalid", "name",
            "invalid disk name '%.70s': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit",
            name);
    }
    if (step_disk_named(step, name) != NULL) {
        return step_refuse_field(
            step, DROVER_EEXISTS, "disk_exists", "name",
            "another disk is now named '%s': restore this one under a new name ('drover disk undelete %s --as NAME')",
            name, before->name);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    take_out(step, disk);
    step_set_string(step, &disk->name, name);
    step->result->result_id = disk->disk_id;
    step_disk_event(step, EVENT_BIN_DISK_RESTORED, disk, 0, .disk = name);
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- an image ------------------------------------------------------------------------ */

static int back_image(struct apply_step *step, const Drover__ImageRecord *image, const char *name)
{
    if (!image_name_valid(name)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "name_invalid", "name",
            "invalid image name '%.70s': use letters, digits, '.', '_', '+' and '-', starting with a letter or digit",
            name);
    }
    if (image_find_name(apply_image_list(step), name) != NULL) {
        return step_refuse_field(
            step, DROVER_EEXISTS, "image_exists", "name",
            "another image is now named '%s': restore this one under a new name ('drover image undelete %s --as NAME')",
            name, image->name);
    }
    step->result->result_id = image->image_id;
    step_event(step, EVENT_BIN_IMAGE_RESTORED, STEP_CLUSTER, .image = name);
    return apply_image_back(step, image->image_id, name);
}

/* ---- a VM ---------------------------------------------------------------------------- */

/* One of the VM's own disks. It was left where it is if the VM was deleted without its disks: then others may have it by now. */
static int bring_disk(struct apply_step *step, const Drover__VmSpec *spec, uint64_t disk_id, const char *suffix,
                      const Drover__DiskRecord **ret_disk)
{
    const Drover__DiskRecord *before = step_disk(step, disk_id);
    const Drover__VmRecord *other = before != NULL && before->vm_id != 0 ? step_vm(step, before->vm_id) : NULL;
    if (before == NULL || before->removing) {
        return step_refuse(
            step, DROVER_ENOTFOUND, "disk_gone",
            "a disk of VM '%s{vm}' has been permanently deleted: restore a backup with 'drover vm restore'",
            spec->name);
    }
    if (other != NULL) {
        return step_refuse_field(
            step, DROVER_EINUSE, "disk_in_use", "disks[].path",
            "disk '%s{disk}' is now attached to VM '%s{vm}': detach it first ('drover vm set %s --no-disk %s')",
            before->name, other->spec->name, other->spec->name, before->name);
    }
    *ret_disk = before;
    if (before->bin_id == 0) {
        return 0;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (step_disk_named(step, disk->name) != NULL) {
        char name[LIMIT_NAME_SIZE];
        choose_name(step, spec->name, suffix, name);
        step_set_string(step, &disk->name, name);
    }
    take_out(step, disk);
    *ret_disk = disk;
    return step->no_memory ? -ENOMEM : 0;
}

static int bring_disks(struct apply_step *step, Drover__VmSpec *spec)
{
    const Drover__DiskRecord *disk = NULL;
    int rv = spec->vars_disk_id != 0 ? bring_disk(step, spec, spec->vars_disk_id, "-uefi", &disk) : 0;
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        if (spec->disks[i]->disk_id != 0) {
            rv = bring_disk(step, spec, spec->disks[i]->disk_id, "", &disk);
            if (rv == 0 && disk != NULL) {
                step_set_string(step, &spec->disks[i]->disk, disk->name);
            }
        }
    }
    return rv;
}

static const Drover__ImageRecord *image_in_bin(const struct apply_step *step, const char *name)
{
    const Drover__ClusterState *images = apply_image_list(step);
    for (size_t i = images->n_images; i > 0; i--) { /* the last one first */
        const Drover__ImageRecord *image = images->images[i - 1];
        if (image->bin_id != 0 && !image->removing && strcmp(image->name, name) == 0) {
            return image;
        }
    }
    return NULL;
}

/* Images that were removed after it come back with it. A disc that is gone leaves its drive empty. */
static int bring_images(struct apply_step *step, Drover__VmSpec *spec)
{
    const char *name = NULL;
    int rv = 0;
    for (unsigned i = 0; rv == 0 && (name = image_in_spec(spec, i)) != NULL;) {
        const Drover__ImageRecord *image = image_in_bin(step, name);
        if (image_find_name(apply_image_list(step), name) != NULL) {
            i++;
        } else if (image != NULL) {
            step_bin_drop(step, image->bin_id);
            rv = apply_image_back(step, image->image_id, name);
        } else if (strcmp(spec->kernel, name) == 0 || strcmp(spec->initrd, name) == 0) {
            return step_refuse_field(
                step, DROVER_ENOTFOUND, "image_not_found", "image,disks[].image",
                "VM '%s{vm}' boots from image '%s{image}', which no longer exists: add it again first ('drover "
                "image add FILE --name %s')",
                spec->name, name, name);
        } else {
            char gone[LIMIT_IMAGE_NAME_SIZE];
            (void)snprintf(gone, sizeof(gone), "%s", name);
            for (size_t k = 0; k < spec->n_disks; k++) {
                if (spec->disks[k]->cdrom && strcmp(spec->disks[k]->path, gone) == 0) {
                    record_clear_string(&spec->disks[k]->path);
                }
            }
        }
    }
    return rv;
}

static int check_vm(struct apply_step *step, const Drover__VmSpec *spec, const char *old_name)
{
    if (step->record->n_vms >= LIMIT_VMS) {
        return step_refuse(step, DROVER_ELIMIT, "vm_limit",
                           "the cluster has reached its limit of %zu VMs: delete one first", step->record->n_vms);
    }
    for (size_t i = 0; i < step->record->n_vms; i++) {
        if (strcmp(step->record->vms[i]->spec->name, spec->name) == 0) {
            return step_refuse_field(
                step, DROVER_EEXISTS, "vm_exists", "name",
                "another VM '%s{vm}' now exists: restore this one under a new name ('drover vm undelete %s --as NAME')",
                spec->name, old_name);
        }
    }
    return vm_gate_check_deleted(step, spec);
}

/* It is stopped, and no host that it knew need be there any more. */
static void settle(struct apply_step *step, Drover__VmRecord *vm)
{
    vm->wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    vm->home_host_id = 0;
    vm->restart_host_id = 0;
    record_free(vm->hold);
    vm->hold = NULL;
    record_free(vm->next_start);
    vm->next_start = NULL;
    record_free(vm->placement);
    vm->placement = NULL;
    apply_vm_failure_forget(vm, 0);
    STEP_CLEAR_REASON(vm, last_error);
}

static int back_vm(struct apply_step *step, const Drover__BinItem *item, const char *name)
{
    Drover__VmRecord *vm = record_copy(item->vm);
    step->new_vm = vm;
    if (vm == NULL) {
        return -ENOMEM;
    }
    settle(step, vm);
    int rv = apply_vm_rename_own(step, vm, name);
    rv = rv != 0 ? rv : vm_copy_adapt_deleted(step, vm);
    rv = rv != 0 ? rv : apply_vm_defaults_macs(step, vm->vm_id, vm->spec);
    rv = rv != 0 ? rv : check_vm(step, vm->spec, item->vm->spec->name);
    rv = rv != 0 ? rv : bring_disks(step, vm->spec);
    rv = rv != 0 ? rv : bring_images(step, vm->spec);
    if (rv != 0) {
        return rv;
    }
    step->result->result_id = vm->vm_id;
    step_event(step, EVENT_BIN_VM_RESTORED, STEP_SUBJECT(.vm_id = vm->vm_id), .vm = name);
    return step->no_memory ? -ENOMEM : 0;
}

int apply_bin_restore(struct apply_step *step, const Drover__BinBack *order)
{
    const Drover__BinItem *item = bin_find(step->record, order->bin_id);
    if (item == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "bin_item_not_found",
                           "the item is not in the recycle bin: see 'drover recycle-bin list'");
    }
    const char *name = order->name[0] != '\0' ? order->name : bin_name(step->record, item);
    step_bin_drop(step, item->bin_id);
    if (item->vm != NULL) {
        return back_vm(step, item, name);
    }
    for (size_t i = 0; i < step->record->n_disks; i++) {
        if (step->record->disks[i]->bin_id == item->bin_id && !step->record->disks[i]->removing) {
            return back_disk(step, step->record->disks[i], name);
        }
    }
    for (size_t i = 0; i < step->record->n_images; i++) {
        if (step->record->images[i]->bin_id == item->bin_id && !step->record->images[i]->removing) {
            return back_image(step, step->record->images[i], name);
        }
    }
    return step_refuse(step, DROVER_ENOTFOUND, "bin_item_lost",
                       "cannot restore the item: the hosts that stored it have left the cluster");
}
