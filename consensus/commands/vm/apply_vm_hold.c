/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/vm/apply_vm_hold.h"

#include <stdbool.h>

#include "base/cleanup.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/commands/vm/vm_description.h"
#include "consensus/spec/vm_revision.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/vm/spec_access.h"
#include "consensus/state/vm/vm_hold.h"

void apply_vm_hold_begin(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmSpec *next)
{
    if (step->record->level >= VM_HOLD_LEVEL && vm->hold == NULL) {
        Drover__VmHold begun = DROVER__VM_HOLD__INIT;
        begun.host_id = vm->owner_host_id;
        begun.memory_bytes = vm->spec->memory_bytes;
        begun.huge_pages = vm->spec->huge_pages;
        begun.has_disks = vm->owner_host_id != 0 && vm->disks_epoch == vm->epoch;
        vm->hold = record_copy(&begun);
        step->no_memory |= vm->hold == NULL;
    }
    Drover__VmHold *hold = vm->hold;
    if (hold == NULL) {
        return;
    }
    hold->index = step->index;
    const Drover__HostRecord *host = step_host(step, hold->host_id);
    uint64_t bytes = next->next_memory_bytes != 0 ? next->next_memory_bytes : next->memory_bytes;
    if (host != NULL && bytes > hold->memory_bytes && !hold->huge_pages && !next->huge_pages) {
        uint64_t used_bytes =
            vm_hold_memory_used(state_index_host(step->state_index, host->host_id), host->host_id, vm->vm_id);
        hold->memory_bytes = used_bytes + bytes <= host->memory_bytes ? bytes : hold->memory_bytes;
    }
}

static void keep_previous(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmSpec *spec)
{
    struct vm_affinity_view view;
    Drover__VmPrevious previous = DROVER__VM_PREVIOUS__INIT;
    (void)vm_affinity_staying(spec, &view); /* it fills the view */
    previous.spec = &view.spec;
    previous.places = vm->places;
    previous.clock = vm->clock;
    previous.balloon_bytes = vm->balloon_bytes;
    previous.machine = vm->machine;
    vm->hold->previous = record_copy(&previous);
    step->no_memory |= vm->hold->previous == NULL;
}

void apply_vm_hold_leave_owner(struct apply_step *step, Drover__VmRecord *vm)
{
    const Drover__HostRecord *owner = step_host(step, vm->owner_host_id);
    /* Where a host is gone, priorities decide who gets memory, and not who had it. */
    bool stays =
        owner->state == DROVER__HOST_STATE__HOST_STATE_UP && owner->leaving <= DROVER__HOST_LEAVING__HOST_LEAVING_MOVE;
    bool wanted = vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
                  vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED || vm->next_start != NULL;
    bool works = vm->started_epoch == vm->epoch || record_failure(vm, owner->host_id) == NULL;
    bool has_run = vm->started_epoch != 0 || vm->started_unix_ms != 0; /* a reset of its host clears the epoch */
    bool changes = (vm->next_start != NULL && vm->next_start->spec != NULL) ||
                   (vm_spec_waits(vm->spec) && owner->state == DROVER__HOST_STATE__HOST_STATE_UP);
    if (vm->hold == NULL && wanted && works && (stays || changes)) {
        apply_vm_hold_begin(step, vm, vm->spec);
    }
    if (vm->hold == NULL) {
        return;
    }
    if (!stays && vm->hold->host_id == owner->host_id) {
        vm->hold->host_id = 0;
    }
    if (changes && works && has_run && vm->hold->previous == NULL && !vm->hold->irreversible) {
        keep_previous(step, vm, vm->spec);
    }
}

void apply_vm_hold_revert(struct apply_step *step, Drover__VmRecord *vm)
{
    Drover__VmPrevious *previous = TAKE(vm->hold->previous);
    vm_description_revert(step, vm, TAKE(previous->spec));
    record_free(vm->places);
    vm->places = TAKE(previous->places);
    record_free(vm->clock);
    vm->clock = TAKE(previous->clock);
    vm->balloon_bytes = previous->balloon_bytes;
    vm->machine = previous->machine;
    vm->hold->falls_back = false;
    record_free(previous);
}

void apply_vm_hold_edited(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmSpec *before)
{
    Drover__VmPrevious *previous = TAKE(vm->hold->previous);
    Drover__VmSpec smaller = *vm->spec;
    vm->hold->index = step->index;
    vm->hold->falls_back = false;
    /* All that is left to fall back from is a --next-memory that the edit has not touched. */
    if (previous != NULL && previous->spec->next_memory_bytes == before->memory_bytes &&
        smaller.memory_bytes == before->memory_bytes && smaller.next_memory_bytes == 0) {
        smaller.next_memory_bytes = smaller.memory_bytes;
        smaller.memory_bytes = previous->spec->memory_bytes;
        if (vm_spec_check(&smaller, &(struct error){0}) == 0) {
            keep_previous(step, vm, &smaller);
        }
    }
    record_free(previous);
}

static bool may_prevent_start(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmSpec *spec)
{
    Drover__VmSpec *live = vm_affinity_take(before, spec);
    bool needs_restart = live != NULL && vm_revision(live) != vm_revision(spec);
    step->no_memory |= live == NULL;
    record_free(live);
    return needs_restart || spec->n_disks > before->spec->n_disks || spec->n_nics > before->spec->n_nics;
}

void apply_vm_hold_for_edit(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmRecord *before)
{
    bool waits = before->owner_host_id == 0 && before->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING;
    bool works = before->started_unix_ms != 0 && before->n_failures == 0;
    if (step->record->level < VM_HOLD_LEVEL || !waits || !works || !may_prevent_start(step, before, vm->spec) ||
        spec_access_revoked(step->record, before->spec, vm->spec) != NULL) {
        return;
    }
    apply_vm_hold_begin(step, vm, vm->spec);
    if (vm->hold != NULL) {
        Drover__VmRecord unedited = *before;
        unedited.hold = vm->hold;
        vm->hold->memory_bytes = 0;
        keep_previous(step, &unedited, before->spec);
    }
}
