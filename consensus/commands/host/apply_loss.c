/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What deaths and resets do to VMs, those in a migration above all. After the go only the
 * target knows whether the guest runs there, so:
 *
 *   both alive   BY_SOURCE (never sent the go)       owner keeps the VM, same epoch
 *                BY_TARGET (never got the go)        owner keeps the VM, same epoch
 *                MigrationDone by the target         target owns it, next epoch
 *                BY_TARGET_UNSURE (its VMM is gone)  as if the target were dead
 *   source dead  the target's word                   on BY_TARGET its proof takes the VM
 *   target dead  BY_SOURCE                           owner keeps the VM, same epoch
 *                BY_SOURCE_AFTER_TARGET_DIED         owner starts it anew, new epoch
 *   both dead    at once, by their proofs            nobody owns it
 *
 * A host that came back with another boot has lost the VMM that could know: it may not
 * speak for it.
 */

#include "consensus/commands/host/apply_loss.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/migration/apply_migration.h"
#include "consensus/commands/migration/apply_postcopy.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/vm/apply_vm_hold.h"
#include "consensus/commands/vm/apply_vm_restart.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"

static struct step_subject subject_of(const Drover__VmRecord *vm, uint64_t host_id,
                                      uint64_t epoch)
{
    return (struct step_subject){.host_id = host_id, .vm_id = vm->vm_id, .epoch = epoch};
}

/* Releases of level 0 leave VMs without HA with their dead host, whatever proves its death. */
static bool death_takes(const struct apply_step *step, const Drover__HostRecord *host,
                        const Drover__VmRecord *vm)
{
    if (cluster_state_host_left(host)) {
        return vm->spec->ha; /* the others wait for its next boot */
    }
    /* Only a person may decide that a VM without HA starts elsewhere. */
    bool by_operator = host->proof->kind == DROVER__PROOF_KIND__PROOF_OPERATOR;
    return vm->spec->ha || (step->record->level > 0 && by_operator);
}

/* A restart forgets which hosts could not start the VM, but a failover has only one chance at the free memory. */
static int finish_restart(struct apply_step *step, Drover__VmRecord *vm)
{
    if (step->record->level < 4) {
        return apply_vm_restart_next(step, vm);
    }
    Drover__VmFailure **failures = vm->failures;
    size_t count = vm->n_failures;
    vm->failures = NULL;
    vm->n_failures = 0;
    int rv = apply_vm_restart_next(step, vm);
    vm->failures = failures;
    vm->n_failures = count;
    return rv;
}

void apply_loss_take(struct apply_step *step, Drover__VmRecord *vm,
                          const Drover__HostRecord *host)
{
    CHECK(host->state == DROVER__HOST_STATE__HOST_STATE_DEAD);
    CHECK(vm->owner_host_id == host->host_id && vm->migration == NULL);
    if (vm->spec->ha && vm->late_writes != NULL && !host_check_proof_is_strong(host->proof)) {
        step_event(step, EVENT_VM_AWAITS_POWER_OFF, subject_of(vm, host->host_id, vm->epoch), .vm = vm->spec->name,
                   .host = host->name);
        return;
    }
    if (death_takes(step, host, vm)) {
        CHECK(host->proof_index != 0 && host_check_proof_covers(host->proof, vm));
        apply_vm_hold_leave_owner(step, vm);
        vm->owner_host_id = 0;
        vm->proof_index = host->proof_index;
        apply_postcopy_clear(vm);
        if (vm->wanted == DROVER__VM_WANTED__VM_WANTED_KILLED) {
            vm->wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED; /* it is */
        }
        STEP_CLEAR_REASON(vm, last_error);
        step->no_memory |= finish_restart(step, vm) != 0;
        step_event(step, EVENT_VM_TAKEN, subject_of(vm, host->host_id, vm->epoch), .vm = vm->spec->name,
                   .host = host->name, .index = host->proof_index);
        return;
    }
    bool shut_down = cluster_state_host_left(host);
    struct reason lost = {.code = shut_down ? REASON_VM_HOST_SHUT_DOWN : REASON_VM_HOST_OFFLINE,
                          .arguments = {host->name, host->name, host->name}};
    if (step->record->level == 0) { /* it has no manual fencing to advise */
        lost.code = shut_down ? REASON_VM_HOST_SHUT_DOWN_BRIEF : REASON_VM_HOST_OFFLINE_BRIEF;
    }
    STEP_SET_REASON(step, vm, last_error, &lost);
    step_event(step, EVENT_VM_LOST, subject_of(vm, host->host_id, vm->epoch), .vm = vm->spec->name, .host = host->name);
}

/* Neither side's VMM is left, or may run: nobody can say how far the migration came,
 * and it does not matter any more. */
static void end_with_both_lost(struct apply_step *step, Drover__VmRecord *vm)
{
    const Drover__HostRecord *owner = step_host(step, vm->owner_host_id);
    step_event(step, EVENT_MIGRATION_BOTH_HOSTS_LOST, subject_of(vm, vm->owner_host_id, vm->migration->next_epoch),
               .vm = vm->spec->name);
    apply_migration_clear(vm);
    /* What the source had is older than the disks, should the target have run. */
    vm->epoch_high++;
    vm->epoch = vm->epoch_high;
    apply_loss_take(step, vm, owner);
}

/* One of the two VMMs of a migration is gone, or will never run again. */
static int lose_side(struct apply_step *step, size_t position, uint64_t host_id, const char *cause)
{
    Drover__VmRecord *vm = step_edit_vm_at(step, position);
    if (vm == NULL) {
        return -ENOMEM;
    }
    Drover__Migration *migration = vm->migration;
    bool source = migration->source_host_id == host_id;
    bool known = source ? migration->source_dead : migration->target_dead;
    if (source) {
        migration->source_dead = true;
    } else {
        migration->target_dead = true;
    }
    const Drover__HostRecord *owner = step_host(step, vm->owner_host_id);
    bool owner_dead = owner->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    if (migration->source_dead && migration->target_dead && owner_dead) {
        end_with_both_lost(step, vm);
        return 0;
    }
    if (!known) {
        step_event(step, source ? EVENT_MIGRATION_SOURCE_DEAD : EVENT_MIGRATION_TARGET_DEAD,
                   subject_of(vm, host_id, migration->next_epoch), .vm = vm->spec->name,
                   .host = step_host_name_of(step, host_id), .cause = cause, .target_lost = migration->target_dead);
    }
    return 0;
}

int apply_loss_by_death(struct apply_step *step, size_t position, uint64_t host_id,
                      const Drover__Proof *proof)
{
    const Drover__VmRecord *vm = step_vm_at(step, position);
    const Drover__Migration *migration = vm->migration;
    if (migration != NULL) {
        bool concerned =
            migration->source_host_id == host_id || migration->target_host_id == host_id;
        /* The source would restart the guest while the target may still write. */
        if (migration->target_host_id == host_id && migration->late_writes != NULL &&
            !host_check_proof_is_strong(proof)) {
            return 0;
        }
        /* Without a proof that covers this VM, it may run on that host: wait. */
        return concerned && host_check_proof_covers(proof, vm) ? lose_side(step, position, host_id, "dead") : 0;
    }
    if (vm->owner_host_id != host_id) {
        return 0;
    }
    Drover__VmRecord *edited = step_edit_vm_at(step, position);
    if (edited == NULL) {
        return -ENOMEM;
    }
    apply_loss_take(step, edited, step_host(step, host_id));
    return 0;
}

int apply_loss_by_reboot(struct apply_step *step, size_t position, uint64_t host_id,
                              const char *boot_id)
{
    const Drover__Migration *before = step_vm_at(step, position)->migration;
    bool begun = before->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
    bool target = before->target_host_id == host_id;
    if (!target && before->source_host_id != host_id) {
        return 0;
    }
    if (!target || !begun || before->target_dead) {
        return lose_side(step, position, host_id, "reset");
    }
    /* Nothing was sent to the target yet: it may start its waiting VMM again. */
    Drover__VmRecord *vm = step_edit_vm_at(step, position);
    if (vm == NULL) {
        return -ENOMEM;
    }
    step_set_string(step, &vm->migration->target_boot_id, boot_id);
    return 0;
}

int apply_loss_of_target(struct apply_step *step, size_t position)
{
    uint64_t target = step_vm_at(step, position)->migration->target_host_id;
    return lose_side(step, position, target, "vmm_lost");
}
