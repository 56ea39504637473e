/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Post-copy: after MigrationDone the guest runs with its owner, and may still need memory
 * that is with the VMM it came from. The record says where (VmRecord.dependence), so that
 * the VMM there is kept, across restarts of both agents; and whether that is lost for good.
 * It ends by the owner's word alone: all has come, or the VMM that needed it has ended.
 * None of this is about the right to run the VM: that is the owner's from MigrationDone on.
 */

#include "consensus/commands/migration/apply_postcopy.h"

#include <errno.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/state/record.h"

bool apply_postcopy_known(const struct apply_step *step)
{
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        if (!step_host(step, step->record->hosts[i]->host_id)->postcopy) {
            return false;
        }
    }
    return true;
}

int apply_postcopy_begin(struct apply_step *step, Drover__VmRecord *vm,
                           const Drover__MigrationDone *order)
{
    CHECK(vm->migration != NULL && vm->migration->next_epoch == order->next_epoch);
    const Drover__Migration *migration = vm->migration;
    apply_postcopy_clear(vm);
    if (!order->depends || migration->postcopy ==
                               DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NEVER) {
        return 0;
    }
    Drover__Dependence none = DROVER__DEPENDENCE__INIT;
    Drover__Dependence *dependence = record_copy(&none);
    if (dependence == NULL) {
        step->no_memory = true;
        return -ENOMEM;
    }
    dependence->host_id = migration->source_host_id;
    dependence->source_epoch = vm->epoch;
    dependence->epoch = migration->next_epoch;
    dependence->lost = migration->source_dead;
    vm->dependence = dependence;
    return 0;
}

void apply_postcopy_clear(Drover__VmRecord *vm)
{
    record_free(vm->dependence);
    vm->dependence = NULL;
}

/* The VMM with the memory is gone, for certain. */
static int lose(struct apply_step *step, size_t position, const char *cause)
{
    if (step_vm_at(step, position)->dependence->lost) {
        return 0;
    }
    Drover__VmRecord *vm = step_edit_vm_at(step, position);
    if (vm == NULL) {
        return -ENOMEM;
    }
    vm->dependence->lost = true;
    step_event(step, EVENT_POSTCOPY_SOURCE_LOST, step_subject_of(vm, vm->dependence->host_id, vm->epoch),
               .vm = vm->spec->name, .source = step_host_name_of(step, vm->dependence->host_id), .cause = cause);
    return 0;
}

int apply_postcopy_by_death(struct apply_step *step, size_t position, uint64_t host_id,
                              const Drover__Proof *proof)
{
    const Drover__VmRecord *vm = step_vm_at(step, position);
    if (vm->dependence == NULL || vm->dependence->host_id != host_id || !host_check_proof_covers(proof, vm)) {
        return 0;
    }
    return lose(step, position, "dead");
}

int apply_postcopy_by_reboot(struct apply_step *step, size_t position, uint64_t host_id)
{
    const Drover__VmRecord *vm = step_vm_at(step, position);
    return vm->dependence != NULL && vm->dependence->host_id == host_id ? lose(step, position, "reset") : 0;
}

static int refuse_unknown(struct apply_step *step, uint64_t vm_id)
{
    return step_refuse(step, DROVER_ECONFLICT, "postcopy_not_found",
                       "the VM with the ID %llu has no post-copy migration in progress",
                       (unsigned long long)vm_id);
}

int apply_postcopy_source_lost(struct apply_step *step,
                                const Drover__MigrationSourceLost *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    if (vm == NULL || vm->dependence == NULL || vm->dependence->epoch != order->epoch ||
        vm->dependence->host_id != order->host_id) {
        return refuse_unknown(step, order->vm_id);
    }
    return lose(step, (size_t)record_vm_position(step->record, order->vm_id), "vmm_lost");
}

/* What was told when the guest had left; `before` may be NULL. */
static void figures_inherit(struct apply_step *step, Drover__MigrationFigures *figures,
                            const Drover__MigrationFigures *before)
{
    STEP_CLEAR_REASON(figures, notice); /* whatever a target put there */
    record_clear_string(&figures->network_ip);
    if (before == NULL) {
        return;
    }
    STEP_SET_REASON(step, figures, notice, REASON_OF(before, notice));
    figures->network = before->network;
    if (before->network_ip[0] != '\0') {
        step_set_string(step, &figures->network_ip, before->network_ip);
    }
    /* Its agent may have been started since. */
    if (figures->source_encryption == DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_UNKNOWN) {
        figures->source_encryption = before->source_encryption;
    }
    if (figures->target_encryption == DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_UNKNOWN) {
        figures->target_encryption = before->target_encryption;
    }
}

/* The end of frame forwarding, with or without post-copy. An order without counts makes them unknown. */
static int frames_complete(struct apply_step *step, const Drover__MigrationComplete *order)
{
    const Drover__VmRecord *before = step_vm(step, order->vm_id);
    if (before == NULL || before->epoch != order->epoch || before->owner_host_id != order->host_id ||
        before->last_migration == NULL || before->last_migration->frames == NULL ||
        !before->last_migration->frames->ongoing) {
        return 0; /* repeated, or overtaken by the next migration */
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    Drover__ForwardedFrames *frames = vm->last_migration->frames;
    if (order->figures == NULL || order->figures->frames == NULL) {
        record_free(frames);
        vm->last_migration->frames = NULL;
        return 0;
    }
    frames->forwarded = order->figures->frames->forwarded;
    frames->dropped = order->figures->frames->dropped;
    frames->ongoing = false;
    return 0;
}

int apply_postcopy_complete(struct apply_step *step,
                             const Drover__MigrationComplete *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (order->frames_only) {
        return frames_complete(step, order);
    }
    const Drover__VmRecord *before = step_vm(step, order->vm_id);
    if (before == NULL || before->dependence == NULL ||
        before->dependence->epoch != order->epoch ||
        before->owner_host_id != order->host_id) {
        return refuse_unknown(step, order->vm_id);
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    uint64_t source_id = vm->dependence->host_id; /* a lost source may have been removed */
    if (order->lost) {
        step_event(step, EVENT_POSTCOPY_FAILED, step_subject_of(vm, order->host_id, vm->epoch), .vm = vm->spec->name,
                   .source = step_host_name_of(step, source_id), .source_id = source_id, .reason = order->reason);
    } else {
        bool unneeded = step->record->level >= 4 && order->figures != NULL && order->figures->postcopy_pages == 0;
        step_event(step, EVENT_POSTCOPY_COMPLETE, step_subject_of(vm, order->host_id, vm->epoch), .vm = vm->spec->name,
                   .source = step_host_name_of(step, source_id), .source_id = source_id,
                   .cause = unneeded ? "unneeded" : NULL);
    }
    if (order->figures != NULL) {
        Drover__MigrationFigures *figures = record_copy(order->figures);
        if (figures == NULL) {
            return -ENOMEM;
        }
        figures_inherit(step, figures, vm->last_migration);
        record_free(vm->last_migration);
        vm->last_migration = figures;
    }
    apply_postcopy_clear(vm);
    return 0;
}
