/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the disks of running VMs are. Two paths can lead to one disk, and one path on two
 * hosts to two; the host that is to run the VM has looked, and the guest waits for this.
 */
#include "consensus/commands/vm/apply_vm_disks.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/vm/device_checks.h"

#define ONE_HOSTS "host:"

int apply_vm_disks_check_owner(struct apply_step *step, uint64_t vm_id, uint64_t epoch, uint64_t host_id,
                               const char *incarnation)
{
    const Drover__VmRecord *vm = step_vm(step, vm_id);
    int rv = host_check_speaker(step, host_id, incarnation);
    if (rv == 0 && (vm == NULL || vm->owner_host_id != host_id || vm->epoch != epoch)) {
        rv = step_refuse(step, DROVER_ESTALEEPOCH, "epoch_stale",
                         "this host does not own the VM with the ID %llu",
                         (unsigned long long)vm_id);
    }
    return rv;
}

static int check_report(struct apply_step *step, const Drover__VmDisks *order)
{
    int rv = apply_vm_disks_check_owner(step, order->vm_id, order->epoch, order->host_id, order->incarnation);
    for (size_t i = 0; rv == 0 && i < order->n_disks; i++) {
        if (order->disks[i]->identity[0] == '\0' ||
            !text_line_valid(order->disks[i]->identity) ||
            !text_line_valid(order->disks[i]->path)) {
            rv =
                step_refuse(step, DROVER_EBADINPUT, "disk_identity_missing", "the report lacks the identity of a disk");
        }
    }
    for (size_t i = 0; rv == 0 && i < order->n_formats; i++) {
        if (!vm_spec_options_format_valid(order->formats[i])) {
            rv = step_refuse_field(step, DROVER_EBADINPUT, "disk_format_invalid", "disks[].format",
                                   "unknown disk format '%.20s'", order->formats[i]);
        }
    }
    return rv;
}

/* A disk of that VM's which can't be this one as well; NULL: none. */
static const Drover__FoundDisk *shared_disk(const Drover__VmRecord *vm,
                                            const Drover__FoundDisk *disk)
{
    for (size_t i = 0; i < vm->n_disks; i++) {
        const Drover__FoundDisk *other = vm->disks[i];
        if ((other->writable || disk->writable) &&
            strcmp(other->identity, disk->identity) == 0) {
            return other;
        }
    }
    return NULL;
}

/* Whether to look at all. */
static bool may_be_shared(const struct apply_step *step, const Drover__VmDisks *order)
{
    const Drover__VmRecord *own = step_vm(step, order->vm_id);
    for (size_t i = 0; i < order->n_disks; i++) {
        const Drover__FoundDisk *disk = order->disks[i];
        if (state_index_claims(step->state_index, STATE_CLAIM_DISK_WRITES, disk->identity,
                               own) ||
            (disk->writable &&
             state_index_claims(step->state_index, STATE_CLAIM_DISK_READS, disk->identity,
                                own))) {
            return true;
        }
    }
    return false;
}

static bool holds_disks(const Drover__VmRecord *vm)
{
    return (vm->owner_host_id != 0 && vm->disks_epoch == vm->epoch) || (vm->hold != NULL && vm->hold->has_disks);
}

static int check_others(struct apply_step *step, const Drover__VmDisks *order)
{
    for (size_t i = 0; i < step->record->n_vms; i++) {
        const Drover__VmRecord *vm = step_vm_at(step, i);
        bool runs = holds_disks(vm);
        for (size_t j = 0; runs && vm->vm_id != order->vm_id && j < order->n_disks; j++) {
            const Drover__FoundDisk *other = shared_disk(vm, order->disks[j]);
            char name[STEP_NAME_SIZE];
            if (other != NULL) {
                return step_refuse_field(step, DROVER_EINUSE, "disk_in_use", "disks[].path",
                                         "disk %.64s is in use by VM '%s{vm}' on host %s, as "
                                         "%.64s: stop that VM, or "
                                         "make it read-only in both",
                                         order->disks[j]->path, vm->spec->name,
                                         step_host_name(step, vm->hold != NULL ? vm->disks_host_id : vm->owner_host_id, name), other->path);
            }
        }
    }
    return 0;
}

/* A file that only this host has can't be what the guest wrote on another one. */
static int check_last_run(struct apply_step *step, const Drover__VmDisks *order)
{
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    if (vm->disks_host_id == order->host_id ||
        step_host(step, vm->disks_host_id) == NULL) {
        return 0;
    }
    for (size_t i = 0; i < order->n_disks; i++) {
        const Drover__FoundDisk *disk = order->disks[i];
        bool own =
            disk->writable && strncmp(disk->identity, ONE_HOSTS, strlen(ONE_HOSTS)) == 0;
        for (size_t j = 0; own && j < vm->n_disks; j++) {
            char here[STEP_NAME_SIZE], there[STEP_NAME_SIZE];
            if (strcmp(vm->disks[j]->path, disk->path) == 0 &&
                strcmp(vm->disks[j]->identity, disk->identity) != 0) {
                return step_refuse(step, DROVER_EINUSE, "disk_local_to_host",
                                   "disk %.90s is a local file of host %s, but the VM last ran on host %s: put it on "
                                   "storage that all hosts share, or detach and attach it to use this copy",
                                   disk->path, step_host_name(step, order->host_id, here),
                                   step_host_name(step, vm->disks_host_id, there));
            }
        }
    }
    return 0;
}

void apply_vm_disks_clear(Drover__VmRecord *vm)
{
    for (size_t i = 0; i < vm->n_disks; i++) {
        record_free(vm->disks[i]);
    }
    free(vm->disks);
    vm->disks = NULL;
    vm->n_disks = 0;
    vm->disks_epoch = 0;
    vm->disks_host_id = 0;
}

static bool has_path(const Drover__VmSpec *spec, const char *path)
{
    return strcmp(spec->vars, path) == 0 || device_checks_lookup(spec, path).disk != NULL;
}

void apply_vm_disks_forget_detached(Drover__VmRecord *vm, const Drover__VmSpec *before)
{
    size_t kept = 0;
    for (size_t i = 0; i < vm->n_disks; i++) {
        if (!has_path(vm->spec, vm->disks[i]->path) && has_path(before, vm->disks[i]->path)) {
            record_free(vm->disks[i]);
        } else {
            vm->disks[kept++] = vm->disks[i];
        }
    }
    vm->n_disks = kept;
}

int apply_vm_disks_add(struct apply_step *step, Drover__VmRecord *vm, const Drover__FoundDisk *disk, struct error *err)
{
    if (vm->disks_epoch != vm->epoch) {
        apply_vm_disks_clear(vm); /* its VMM has started without a disk that has an identity */
    }
    for (size_t i = 0; i < step->record->n_vms; i++) {
        const Drover__VmRecord *user = step_vm_at(step, i);
        const Drover__FoundDisk *other = holds_disks(user) ? shared_disk(user, disk) : NULL;
        if (other != NULL) {
            bool is_known = user->vm_id == vm->vm_id && strcmp(other->path, disk->path) == 0;
            return is_known ? 0 : refusal_set(err, REFUSAL(DISK_IN_USE), other->path, user->spec->name);
        }
    }
    Drover__FoundDisk **larger = realloc(vm->disks, (vm->n_disks + 1) * sizeof(void *));
    vm->disks = larger != NULL ? larger : vm->disks;
    Drover__FoundDisk *copy = larger != NULL ? record_copy(disk) : NULL;
    if (copy == NULL) {
        return -ENOMEM;
    }
    vm->disks[vm->n_disks++] = copy;
    vm->disks_epoch = vm->epoch;
    vm->disks_host_id = vm->owner_host_id;
    return 0;
}

/* The order counts disks as the VMM does, without CD-ROM drives. 0: it has no size for this path. */
static uint64_t reported_size(const Drover__VmSpec *spec, const Drover__VmDisks *order, const char *path)
{
    for (size_t i = 0, at = 0; i < spec->n_disks && at < order->n_sizes; i++) {
        if (!spec->disks[i]->cdrom && strcmp(spec->disks[i]->path, path) == 0) {
            return order->sizes[at];
        }
        at += !spec->disks[i]->cdrom;
    }
    return 0;
}

int apply_vm_disks(struct apply_step *step, const Drover__VmDisks *order)
{
    int rv = check_report(step, order);
    rv = rv != 0 || !may_be_shared(step, order) ? rv : check_others(step, order);
    rv = rv != 0 ? rv : check_last_run(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    apply_vm_disks_clear(vm);
    vm->disks = calloc(order->n_disks + 1, sizeof(Drover__FoundDisk *));
    for (size_t i = 0; vm->disks != NULL && i < order->n_disks; i++) {
        vm->disks[i] = record_copy(order->disks[i]);
        if (vm->disks[i] == NULL) {
            return -ENOMEM;
        }
        vm->disks[i]->size_bytes = reported_size(vm->spec, order, vm->disks[i]->path);
        vm->n_disks++;
    }
    if (vm_hardware_formats_take(step, vm->spec, order->formats, order->n_formats) != 0) {
        return -ENOMEM;
    }
    vm->disks_epoch = order->epoch;
    vm->disks_host_id = order->host_id;
    return vm->disks == NULL ? -ENOMEM : 0;
}

void apply_vm_disks_set_late_writes(struct apply_step *step, Drover__LateWrites **field,
                                    const Drover__LateWrites *report, uint64_t epoch)
{
    record_free(*field);
    *field = NULL;
    if (report == NULL || report->cause == DROVER__LATE_CAUSE__LATE_NONE) {
        return;
    }
    *field = record_copy(report);
    if (*field == NULL) {
        step->no_memory = true;
        return;
    }
    (*field)->epoch = epoch;
    step_set_text(step, &(*field)->path, report->path);
}

int apply_vm_disks_late_writes(struct apply_step *step, const Drover__VmLateWrites *order)
{
    int rv = apply_vm_disks_check_owner(step, order->vm_id, order->epoch, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    apply_vm_disks_set_late_writes(step, &vm->late_writes, order->late_writes, order->epoch);
    return 0;
}
