/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/vm/vm_container.h"

#include <stddef.h>

#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/vm_spec_container.h"

/* The handlers refuse a guest that does not exist. */
static const Drover__VmSpec *spec_of(const struct apply_step *step, uint64_t vm_id)
{
    static const Drover__VmSpec none = DROVER__VM_SPEC__INIT;
    const Drover__VmRecord *vm = step_vm(step, vm_id);
    return vm != NULL ? vm->spec : &none;
}

static int check_kind(struct apply_step *step, uint64_t vm_id, const Drover__VmSpec *spec)
{
    const Drover__VmRecord *vm = step_vm(step, vm_id);
    if (vm == NULL || spec == NULL || !spec->container == !vm->spec->container) {
        return 0;
    }
    return step_refuse(step, DROVER_EBADINPUT, "guest_kind_immutable",
                       "cannot turn %s '%s{vm}' into a %s: use another name, or delete it first",
                       vm->spec->container ? "container" : "VM", vm->spec->name, spec->container ? "container" : "VM");
}

static int check_create(struct apply_step *step, const Drover__VmCreate *order)
{
    if (order->import == NULL || order->spec == NULL || !order->spec->container) {
        return 0;
    }
    return step_refuse(step, DROVER_EBADINPUT, "container_disk_source_invalid",
                       "cannot import disks into a container, because its host would mount them: create the container "
                       "from an archive of its files");
}

static int check_balloon(struct apply_step *step, const Drover__VmSpec *spec)
{
    return !spec->container ? 0
                            : step_refuse(step, DROVER_EWRONGSTATE, "operation_needs_vm",
                                          "container '%s{vm}' has no balloon, and takes only the memory that it uses: "
                                          "change its limit with 'drover vm set %s --memory SIZE'",
                                          spec->name, spec->name);
}

static int check_migration(struct apply_step *step, const Drover__MigrationBegin *order)
{
    const Drover__VmSpec *spec = spec_of(step, order->vm_id);
    if (spec->no_restart) {
        return step_refuse(step, DROVER_EWRONGSTATE, "container_no_restart",
                           "container '%s{vm}' " VM_SPEC_CONTAINER_STAYS, spec->name, spec->name);
    }
    if (spec->container && order->predict_only) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "operation_needs_vm",
            "cannot predict the migration of container '%s{vm}', which is a restart: expect it to be down "
            "for as long as it takes to shut down and start",
            spec->name);
    }
    return 0;
}

int vm_container_guard(struct apply_step *step, const Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_VM_CREATE:
        return check_create(step, command->vm_create);
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        return check_kind(step, command->vm_update->vm_id, command->vm_update->spec);
    case DROVER__COMMAND__WHAT_VM_RESTART:
        return check_kind(step, command->vm_restart->vm_id, command->vm_restart->spec);
    case DROVER__COMMAND__WHAT_VM_SET_BALLOON:
        return check_balloon(step, spec_of(step, command->vm_set_balloon->vm_id));
    case DROVER__COMMAND__WHAT_MIGRATION_BEGIN:
        return check_migration(step, command->migration_begin);
    default:
        return 0;
    }
}
