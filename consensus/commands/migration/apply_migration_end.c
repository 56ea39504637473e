/* SPDX-License-Identifier: Apache-2.0 */
/* How migrations end: done or aborted, and what is told of it. Who may end one is told in
 * apply_loss.c. */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/apply_loss.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/migration/apply_migration.h"
#include "consensus/commands/migration/apply_postcopy.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/vm/apply_home.h"
#include "consensus/commands/vm/apply_vm_disks.h"
#include "consensus/commands/vm/apply_vm_failure.h"
#include "consensus/state/monitor/host_networks.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/migration_tries.h"

static bool is_begun(const Drover__Migration *migration)
{
    return migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
}

/* Whether the boot that took part still runs, and so its VMM's word can be known
 * there. */
static bool same_boot(const struct apply_step *step, uint64_t host_id,
                      const char *boot_id)
{
    return strcmp(step_host(step, host_id)->boot_id, boot_id) == 0;
}

static int check_done(struct apply_step *step, const Drover__Migration *migration,
                      const Drover__MigrationDone *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (migration->target_host_id != order->host_id || is_begun(migration) ||
        !same_boot(step, order->host_id, migration->target_boot_id)) {
        return step_refuse(
            step, DROVER_ECONFLICT, "migration_target_not_ready",
            "the target cannot have received the VM: it was not ready, or has been reset");
    }
    return 0;
}

/* Below level 4, the event must equal that of older releases, which have no keyword for the VMM. */
static const char *encryption_keyword(const struct apply_step *step, Drover__MoveEncryption encryption)
{
    switch (encryption) {
    case DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM:
        return step->record->level >= 4 ? "vmm" : NULL;
    case DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_KERNEL:
        return "kernel";
    case DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_RELAY:
        return "relay";
    default:
        return NULL;
    }
}

int apply_migration_end_done(struct apply_step *step, const Drover__MigrationDone *order)
{
    const Drover__Migration *before =
        apply_migration_find(step, order->vm_id, order->next_epoch);
    if (before == NULL) {
        return DROVER_ECONFLICT;
    }
    int rv = check_done(step, before, order);
    if (rv != 0) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    Drover__MigrationFigures none = DROVER__MIGRATION_FIGURES__INIT;
    const Drover__MigrationFigures *figures =
        order->figures != NULL ? order->figures : &none;
    Drover__MigrationFigures *copy = record_copy(figures);
    if (vm == NULL || copy == NULL) {
        record_free(copy);
        return -ENOMEM;
    }
    if (!host_networks_ip_valid(copy->network_ip)) {
        record_clear_string(&copy->network_ip);
    }
    bool other_network = copy->network != DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER && copy->network_ip[0] != '\0';
    step_event(step, vm->spec->container ? EVENT_CONTAINER_MIGRATION_DONE : EVENT_MIGRATION_DONE,
               step_subject_of(vm, order->host_id, order->next_epoch), .vm = vm->spec->name,
               .source = step_host_name_of(step, vm->owner_host_id), .target = step_host_name_of(step, order->host_id),
               .duration_ms = figures->total_ms, .downtime_us = figures->downtime_us, .rdma = figures->over_rdma,
               .source_encryption = encryption_keyword(step, figures->source_encryption),
               .target_encryption = encryption_keyword(step, figures->target_encryption), .postcopy = order->depends,
               .percent = step->record->level >= 4 ? figures->throttle_percent : 0,
               .address = other_network ? copy->network_ip : NULL);
    STEP_SET_REASON(step, copy, notice, REASON_OF(vm->migration, notice)); /* not what a target put there */
    record_free(vm->last_migration);
    vm->last_migration = copy;
    rv = apply_postcopy_begin(step, vm, order);
    if (rv != 0) {
        return rv;
    }
    if (vm->disks_epoch == vm->epoch) {
        vm->disks_epoch = order->next_epoch; /* the target has shown that it has the same */
        vm->disks_host_id = order->host_id;
    }
    apply_vm_disks_set_late_writes(step, &vm->late_writes, vm->migration->late_writes, order->next_epoch);
    vm->owner_host_id = order->host_id;
    apply_home_arrive(vm);
    vm->epoch = order->next_epoch;
    vm->started_epoch = order->next_epoch;
    if (vm->spec->container) {
        vm->started_unix_ms = step->command->at_unix_ms;
    }
    vm->proof_index = 0;
    STEP_CLEAR_REASON(vm, last_error);
    apply_vm_failure_forget(vm, order->host_id);
    apply_migration_clear(vm);
    return 0;
}

static int check_abort(struct apply_step *step, const Drover__Migration *migration,
                       const Drover__MigrationAbort *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    uint64_t speaker = 0;
    bool knows = false;
    switch (order->by) {
    case DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE:
        speaker = migration->source_host_id;
        knows =
            is_begun(migration) || same_boot(step, speaker, migration->source_boot_id);
        break;
    case DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET:
        speaker = migration->target_host_id;
        knows =
            is_begun(migration) || same_boot(step, speaker, migration->target_boot_id);
        break;
    case DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET_UNSURE:
        speaker = migration->target_host_id;
        knows = true; /* that it is gone: no more is said */
        break;
    case DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE_AFTER_TARGET_DIED:
        speaker = migration->source_host_id;
        knows = migration->target_dead;
        break;
    default:
        break;
    }
    if (speaker == 0 || speaker != order->host_id) {
        return step_refuse(
            step, DROVER_EBADINPUT, "migration_abort_invalid",
            "only the source or the target can abort a migration, each on its own behalf");
    }
    if (!knows) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "migration_handed_over",
            "the guest may have been handed over: the other host decides the outcome of this migration");
    }
    return 0;
}

int apply_migration_end_abort(struct apply_step *step, const Drover__MigrationAbort *order)
{
    const Drover__Migration *before =
        apply_migration_find(step, order->vm_id, order->next_epoch);
    if (before == NULL) {
        return DROVER_ECONFLICT;
    }
    int rv = check_abort(step, before, order);
    if (rv != 0) {
        return rv;
    }
    if (order->by == DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET_UNSURE &&
        !is_begun(before)) {
        return apply_loss_of_target(
            step, (size_t)record_vm_position(step->record, order->vm_id));
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    bool anew = order->by ==
                DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE_AFTER_TARGET_DIED;
    rv = anew ? 0 : apply_migration_reroute(step, vm, order->failed_ip);
    if (rv != 0) {
        return rv < 0 ? rv : 0;
    }
    const char *target = NULL;
    if (order->unable) {
        (void)apply_vm_failure_note(step, vm, vm->migration->target_host_id, order->reason);
        target = apply_vm_failure_host(step, vm->migration->target_host_id, order->reason);
    }
    step_event(step, order->unable ? EVENT_MIGRATION_TARGET_UNABLE : EVENT_MIGRATION_ABORTED,
               step_subject_of(vm, order->host_id, order->next_epoch), .vm = vm->spec->name,
               .source = step_host_name_of(step, vm->owner_host_id), .target = target, .reason = order->reason,
               .why = order->prediction[0] != '\0' ? REASON_WITH(MIGRATION_PREDICTED, order->prediction) : NULL,
               .restarts = anew);
    if (!vm->migration->predict_only || step->record->level < 3) {
        apply_home_give_up(step, vm);
    }
    apply_migration_clear(vm);
    if (migration_tries_exhausted(vm)) {
        step_event(step, vm->spec->container ? EVENT_CONTAINER_MIGRATION_GAVE_UP : EVENT_MIGRATION_GAVE_UP,
                   step_subject_of(vm, vm->owner_host_id, vm->epoch), .vm = vm->spec->name,
                   .source = step_host_name_of(step, vm->owner_host_id), .count = MIGRATION_TRIES_MAX);
    }
    if (anew) {
        vm->epoch_high++;
        vm->epoch = vm->epoch_high;
    }
    const Drover__HostRecord *owner = step_host(step, vm->owner_host_id);
    if (owner->state == DROVER__HOST_STATE__HOST_STATE_DEAD) {
        apply_loss_take(step, vm, owner);
    }
    return 0;
}
