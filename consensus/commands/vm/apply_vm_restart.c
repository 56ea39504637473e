/* SPDX-License-Identifier: Apache-2.0 */
/* A VM that is stopped only to start again (VmRecord.next_start): whoever asked for that need
 * not be there when it has stopped. */
#include "consensus/commands/vm/apply_vm_restart.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/standby/apply_standby_start.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/apply_vm_failure.h"
#include "consensus/commands/vm/apply_vm_rollback.h"
#include "consensus/commands/vm/vm_description.h"
#include "consensus/commands/vm/vm_gate.h"
#include "consensus/events/reason.h"
#include "consensus/state/record.h"

static struct step_subject subject_of(const Drover__VmRecord *vm)
{
    return step_subject_of(vm, vm->owner_host_id, vm->epoch);
}

static int check(struct apply_step *step, const Drover__VmRestart *order,
                 const Drover__VmRecord *vm)
{
    if (vm == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "vm_not_found",
                           "no VM has the ID %llu: see 'drover vm list'",
                           (unsigned long long)order->vm_id);
    }
    bool up = vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
              vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED || vm->next_start != NULL;
    if (!up) {
        return step_refuse(step, DROVER_EWRONGSTATE, "vm_stopped",
                           "VM '%s{vm}' is stopped: start it (drover vm start %s)", vm->spec->name, vm->spec->name);
    }
    if (vm->migration != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "vm_migrating",
                           "VM '%s{vm}' is migrating: wait, or cancel the migration (drover vm cancel %s)",
                           vm->spec->name, vm->spec->name);
    }
    if (order->back != NULL) {
        return apply_vm_rollback_check(step, order, vm);
    }
    return order->spec == NULL ? 0 : vm_gate_check(step, vm, order->spec, order->revision);
}

int apply_vm_restart(struct apply_step *step, const Drover__VmRestart *order)
{
    int rv = check(step, order, step_vm(step, order->vm_id));
    rv = rv != 0 ? rv : apply_standby_start_check(step, step_vm(step, order->vm_id));
    if (rv != 0) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    Drover__NextStart *next = vm == NULL ? NULL : malloc(sizeof(*next));
    if (next == NULL) {
        return -ENOMEM;
    }
    drover__next_start__init(next);
    record_free(vm->next_start);
    vm->next_start = next;
    next->spec = order->spec != NULL ? record_copy(order->spec) : NULL;
    next->back = order->back != NULL ? record_copy(order->back) : NULL;
    next->keep = order->back != NULL ? record_copy(order->keep) : NULL;
    if ((order->spec != NULL && next->spec == NULL) ||
        (order->back != NULL && (next->back == NULL || next->keep == NULL))) {
        return -ENOMEM;
    }
    if (vm->owner_host_id == 0) {
        return apply_vm_restart_next(step, vm);
    }
    vm->wanted = order->kill ? DROVER__VM_WANTED__VM_WANTED_KILLED
                             : DROVER__VM_WANTED__VM_WANTED_STOPPED;
    step_event(step, EVENT_VM_RESTART_WANTED, subject_of(vm), .vm = vm->spec->name,
               .action = order->kill ? "reset" : "restart");
    return 0;
}

int apply_vm_restart_next(struct apply_step *step, Drover__VmRecord *vm)
{
    Drover__NextStart *next = vm->next_start;
    if (next == NULL) {
        return 0;
    }
    bool waits = false;
    int gone_back = next->back != NULL ? apply_vm_rollback_go(step, vm, &waits) : 0;
    if (gone_back != 0 || waits) {
        return gone_back;
    }
    vm->next_start = NULL;
    vm->wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    int rv = 0;
    struct error err = {.stored = true};
    if (next->spec != NULL && vm_gate_recheck(step, vm, next->spec, &err) != 0) {
        /* Another VM has taken a disk meanwhile: it starts as it was. */
        step_event(step, EVENT_VM_SPEC_KEPT, subject_of(vm), .vm = vm->spec->name, .why = REASON_REFUSAL(&err));
    } else if (next->spec != NULL) {
        rv = vm_description_set(step, vm, next->spec);
    } else {
        apply_vm_failure_forget(vm, 0);
    }
    record_free(next);
    return rv;
}
