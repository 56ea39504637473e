/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/vm/vm_gate.h"

#include <string.h>

#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_description.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/vm/spec_conflicts.h"

static bool has_own_disk(const Drover__VmSpec *spec, uint64_t disk_id)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->disk_id == disk_id) {
            return true;
        }
    }
    return false;
}

static bool is_restore(const Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        return command->vm_update->standby != NULL ||
               (command->vm_update->n_new_disks > 0 && command->vm_update->new_disks[0]->backup != NULL);
    case DROVER__COMMAND__WHAT_VM_RESTART:
        return command->vm_restart->n_new_disks > 0 && command->vm_restart->new_disks[0]->backup != NULL;
    default:
        return false;
    }
}

/* Outside of its VM anybody could delete it. A restore replaces the disks all the same: protected VMs are needed back first. */
static int check_protected(struct apply_step *step, const Drover__VmSpec *before, const Drover__VmSpec *spec)
{
    if (is_restore(step->command)) {
        return 0;
    }
    for (size_t i = 0; before->protected_ && spec->protected_ && i < before->n_disks; i++) {
        uint64_t disk_id = before->disks[i]->disk_id;
        if (disk_id != 0 && !has_own_disk(spec, disk_id)) {
            const Drover__DiskRecord *disk = step_disk(step, disk_id);
            return step_refuse(
                step, DROVER_EINUSE, "vm_protected",
                "VM '%s{vm}' is protected, and so is its disk '%s{disk}': run 'drover vm set %s --unprotected' first",
                before->name, disk != NULL ? disk->name : "?", before->name);
        }
    }
    return 0;
}

int vm_gate_check(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *spec, uint64_t revision)
{
    struct error err = {0};
    int rv = vm_description_check_revision(step, vm, revision);
    if (rv != 0) {
        return rv;
    }
    rv = vm_spec_check(spec, &err);
    if (spec == NULL) {
        return step_refuse_error(step, &err);
    }
    rv = rv != 0 ? rv : vm_spec_options_new(spec, &err);
    if (rv == 0 && strcmp(spec->name, vm->spec->name) != 0) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "vm_name_immutable",
                          "the specification cannot change the VM's name: specify '%s{vm}'", vm->spec->name);
    }
    if (rv == 0) {
        rv = spec_conflicts_check(step->record, step->state_index, vm->vm_id, spec, &err);
    }
    if (rv != 0) {
        return step_refuse_error(step, &err);
    }
    if (!vm_description_fits(step, spec)) {
        return step_refuse(step, DROVER_ELIMIT, "state_size_limit",
                           "the cluster state has reached its size limit: delete a VM first");
    }
    return check_protected(step, vm->spec, spec);
}

int vm_gate_recheck(const struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                    struct error *err)
{
    return spec_conflicts_check(step->record, step->state_index, vm->vm_id, spec, err);
}
