/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Devices that are added to a running VM get the checks of a cold start. The owner opens a disk and reports its identity
 * before the guest gets it. A device that would prevent the next start, and so a failover, is withdrawn.
 */
#include "consensus/commands/vm/apply_vm_device.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/apply_vm_disks.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/events/reason.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/device_checks.h"

static void remove_device(Drover__VmSpec *spec, const char *name)
{
    const struct device_checks_device device = device_checks_lookup(spec, name);
    char place[LIMIT_NAME_SIZE];
    if (device.disk != NULL && device.disk->cdrom) {
        record_clear_string(&device.disk->path);
    } else if (device.disk != NULL || device.nic != NULL) {
        *(device.disk != NULL ? &device.disk->leaves : &device.nic->leaves) = true;
        text_for_people(device.disk != NULL ? device.disk->place : device.nic->place, place, sizeof(place));
        vm_affinity_drop(spec, place);
    }
}

/* `device` must not point into `vm`. */
static void withdraw(struct apply_step *step, Drover__VmRecord *vm, const char *device, const struct reason *why)
{
    step_event(step, EVENT_VM_DEVICE_WITHDRAWN, step_subject_of(vm, vm->owner_host_id, vm->epoch), .vm = vm->spec->name,
               .device = device, .why = why);
    remove_device(vm->spec, device);
}

static int record_check(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmDeviceChecked *order)
{
    Drover__DeviceCheck *check = device_checks_find(vm, order->device);
    if (check == NULL) {
        Drover__DeviceCheck **larger = realloc(vm->device_checks, (vm->n_device_checks + 1) * sizeof(void *));
        vm->device_checks = larger != NULL ? larger : vm->device_checks;
        check = larger != NULL ? malloc(sizeof(*check)) : NULL;
        if (check == NULL) {
            return -ENOMEM;
        }
        drover__device_check__init(check);
        vm->device_checks[vm->n_device_checks++] = check;
        step_set_string(step, &check->device, order->device);
    }
    step_set_text(step, &check->problem, order->problem);
    return 0;
}

int apply_vm_device_checked(struct apply_step *step, const Drover__VmDeviceChecked *order)
{
    int rv = apply_vm_disks_check_owner(step, order->vm_id, order->epoch, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (!text_line_valid(order->identity)) {
        return step_refuse(step, DROVER_EBADINPUT, "disk_identity_missing", "the report lacks the identity of a disk");
    }
    const Drover__VmRecord *before = step_vm(step, order->vm_id);
    const Drover__DiskSpec *disk = device_checks_lookup(before->spec, order->device).disk;
    bool is_disc = disk != NULL && disk->cdrom;
    if (before->migration != NULL || (!is_disc && !device_checks_awaits(before, order->device))) {
        return 0; /* it has been attached or removed meanwhile, or a migration's target has it */
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    /* The guest may have a disk at any moment after its first check, so only that one can withdraw it. */
    bool first = device_checks_find(vm, order->device) == NULL;
    if (order->unusable && (disk == NULL || (first && disk->disk_id == 0))) {
        withdraw(step, vm, order->device, REASON_REPORTED(order->problem));
        return 0;
    }
    if (first && disk != NULL && order->identity[0] != '\0') {
        struct error err = {.stored = true};
        Drover__FoundDisk found = DROVER__FOUND_DISK__INIT;
        found.path = order->device;
        found.identity = order->identity;
        found.writable = !disk->readonly && !is_disc;
        found.size_bytes = order->size_bytes;
        rv = apply_vm_disks_add(step, vm, &found, &err);
        if (rv == DROVER_EINUSE) {
            withdraw(step, vm, order->device, REASON_REFUSAL(&err));
            return 0;
        }
    }
    return rv != 0 ? rv : record_check(step, vm, order);
}

/* Its `since_epoch`; NULL: nobody waits for a device there. */
static uint64_t *awaited_at(const Drover__VmRecord *vm, const char *place)
{
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        if (vm->spec->disks[i]->since_epoch == vm->epoch && strcmp(vm->spec->disks[i]->place, place) == 0) {
            return &vm->spec->disks[i]->since_epoch;
        }
    }
    for (size_t i = 0; i < vm->spec->n_nics; i++) {
        if (vm->spec->nics[i]->since_epoch == vm->epoch && strcmp(vm->spec->nics[i]->place, place) == 0) {
            return &vm->spec->nics[i]->since_epoch;
        }
    }
    return NULL;
}

int apply_vm_device_came(struct apply_step *step, const Drover__VmDeviceCame *order)
{
    int rv = apply_vm_disks_check_owner(step, order->vm_id, order->epoch, order->host_id, order->incarnation);
    if (rv != 0 || awaited_at(step_vm(step, order->vm_id), order->place) == NULL) {
        return rv; /* told again, or taken out of the description meanwhile */
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    *awaited_at(vm, order->place) = 0;
    return 0;
}

int apply_vm_device_left(struct apply_step *step, const Drover__VmDeviceLeft *order)
{
    int rv = apply_vm_disks_check_owner(step, order->vm_id, order->epoch, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    vm_affinity_drop(vm->spec, order->place); /* told again: nothing is there any more */
    return 0;
}

/* ---- after each command ---- */

static void forget_checks(Drover__VmRecord *vm, bool all)
{
    size_t kept = 0;
    for (size_t i = 0; i < vm->n_device_checks; i++) {
        const struct device_checks_device device = device_checks_lookup(vm->spec, vm->device_checks[i]->device);
        if (all || (device.disk == NULL && device.nic == NULL)) {
            record_free(vm->device_checks[i]);
        } else {
            vm->device_checks[kept++] = vm->device_checks[i];
        }
    }
    vm->n_device_checks = kept;
}

/* On another host, the path of an unchecked disk may lead nowhere, or to different data. */
static void withdraw_unchecked(struct apply_step *step, const Drover__VmRecord *before, Drover__VmRecord *vm)
{
    for (size_t i = 0; i < before->spec->n_disks; i++) {
        const Drover__DiskSpec *disk = before->spec->disks[i];
        if (disk->disk_id == 0 && device_checks_awaits(before, disk->path) &&
            device_checks_find(before, disk->path) == NULL) {
            withdraw(step, vm, disk->path, NULL);
        }
    }
}

void apply_vm_device_follow(struct apply_step *step)
{
    for (size_t i = 0; step->record->level >= DEVICE_CHECKS_LEVEL && i < step->vm_count; i++) {
        Drover__VmRecord *vm = step->vms[i];
        const Drover__VmRecord *before = step->record->vms[step->vm_positions[i]];
        bool starts_again =
            before->started_epoch == before->epoch && vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING;
        bool lost = before->owner_host_id != 0 && vm->owner_host_id == 0 &&
                    (starts_again || step->command->what_case != DROVER__COMMAND__WHAT_VM_STOPPED);
        if (lost && device_checks_due(before) != NULL) {
            withdraw_unchecked(step, before, vm);
        }
        forget_checks(vm, vm->owner_host_id == 0 || vm->epoch != before->epoch);
        apply_vm_disks_forget_detached(vm, before->spec);
        if (vm->started_epoch != before->started_epoch) {
            vm->discs_optional = true;
            vm->untried_discs = 0;
        }
    }
}
