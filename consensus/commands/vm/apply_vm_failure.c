/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a VM's record remembers of its placements: the last choice, and the hosts that could
 * not start or receive it. placement.c tries the others first. The list has one entry for each
 * host at most.
 */
#include "consensus/commands/vm/apply_vm_failure.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/migration/apply_postcopy.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/vm/apply_vm_hold.h"
#include "consensus/events/legacy_record.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"

void apply_vm_failure_forget(Drover__VmRecord *vm, uint64_t host_id)
{
    size_t kept = 0;
    for (size_t i = 0; i < vm->n_failures; i++) {
        if (host_id == 0 || vm->failures[i]->host_id == host_id) {
            record_free(vm->failures[i]);
        } else {
            vm->failures[kept++] = vm->failures[i];
        }
    }
    vm->n_failures = kept;
    if (kept == 0) {
        free(vm->failures);
        vm->failures = NULL;
    }
}

/* Of hosts that were removed since: so there are never more than there may be hosts. */
static void forget_removed(const struct apply_step *step, Drover__VmRecord *vm)
{
    for (size_t i = 0; i < vm->n_failures;) {
        uint64_t host_id = vm->failures[i]->host_id;
        if (step_host(step, host_id) == NULL) {
            apply_vm_failure_forget(vm, host_id);
        } else {
            i++;
        }
    }
}

static Drover__VmFailure *add(struct apply_step *step, Drover__VmRecord *vm,
                              uint64_t host_id)
{
    forget_removed(step, vm);
    Drover__VmFailure *failure = malloc(sizeof(*failure));
    Drover__VmFailure **larger =
        realloc(vm->failures, (vm->n_failures + 1) * sizeof(void *));
    if (larger != NULL) {
        vm->failures = larger;
    }
    if (failure == NULL || larger == NULL) {
        free(failure);
        step->no_memory = true;
        return NULL;
    }
    drover__vm_failure__init(failure);
    failure->host_id = host_id;
    vm->failures[vm->n_failures++] = failure;
    return failure;
}

const char *apply_vm_failure_host(const struct apply_step *step, uint64_t host_id, const char *reason)
{
    const char *name = step_host_name_of(step, host_id);
    return legacy_record_names_host(reason, name) ? NULL : name;
}

bool apply_vm_failure_note(struct apply_step *step, Drover__VmRecord *vm, uint64_t host_id,
                  const char *reason)
{
    Drover__VmFailure *failure = NULL;
    for (size_t i = 0; i < vm->n_failures; i++) {
        failure = vm->failures[i]->host_id == host_id ? vm->failures[i] : failure;
    }
    failure = failure != NULL ? failure : add(step, vm, host_id);
    if (failure == NULL) {
        return false;
    }
    const struct reason problem = reason_from_host(apply_vm_failure_host(step, host_id, reason), reason);
    bool news = !reason_equal(step->record->level, REASON_OF(failure, reason), &problem);
    STEP_SET_REASON(step, failure, reason, &problem);
    failure->count += failure->count < UINT32_MAX;
    failure->unix_ms = step->command->at_unix_ms;
    failure->in_transit = step->record->level >= 4 && vm->migration != NULL &&
                          vm->migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
    return news;
}

int apply_vm_failure_unable(struct apply_step *step, const Drover__VmStopped *order)
{
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    bool news = apply_vm_failure_note(step, vm, order->host_id, order->reason);
    const Drover__VmFailure *failure = record_failure(vm, order->host_id);
    if (failure == NULL) {
        return -ENOMEM;
    }
    /* Tried again and again, it is told once. */
    if (news) {
        step_event(step, EVENT_VM_START_FAILED, step_subject_of(vm, order->host_id, vm->epoch), .vm = vm->spec->name,
                   .host = apply_vm_failure_host(step, order->host_id, order->reason), .reason = order->reason);
    }
    STEP_SET_REASON(step, vm, last_error, REASON_OF(failure, reason));
    if (vm->started_epoch == vm->epoch) { /* its VMM has crashed, and the next attempt may succeed */
        apply_vm_hold_begin(step, vm, vm->spec);
    }
    vm->owner_host_id = 0;
    vm->proof_index = 0;
    apply_postcopy_clear(vm);
    return step->no_memory ? -ENOMEM : 0;
}
