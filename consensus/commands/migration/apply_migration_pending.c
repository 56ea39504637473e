/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/migration/apply_migration_pending.h"

#include <errno.h>

#include "base/cleanup.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/vm/apply_vm_failure.h"
#include "consensus/events/reason.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/vm/migration_tries.h"

int apply_migration_pending_begin(struct apply_step *step, Drover__VmRecord *vm, const Drover__MigrationBegin *order)
{
    const Drover__ReplicaMoveRecord *under_way = replica_move_of_vm(step->record, vm->vm_id);
    Drover__ReplicaMove move =
        placement_replicas_order(step->record, vm, order->replicas_from_host_id, order->target_host_id);
    move.automatic = order->placement != NULL &&
                     order->placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UNSPECIFIED &&
                     order->placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED;
    int rv = under_way != NULL && under_way->to_host_id == order->target_host_id ? 0 : apply_replica_move(step, &move);
    if (rv != 0) {
        return rv;
    }
    Drover__PendingMigration pending = DROVER__PENDING_MIGRATION__INIT;
    Drover__MigrationBegin kept = *order;
    pending.order = &kept;
    pending.next_epoch = ++vm->epoch_high;
    vm->pending_migration = record_copy(&pending);
    if (vm->pending_migration == NULL) {
        return -ENOMEM;
    }
    step_task_begin(step, &vm->pending_migration->run);
    step_event(step, EVENT_MIGRATION_PENDING, step_subject_of(vm, order->target_host_id, pending.next_epoch),
               .vm = vm->spec->name, .target = step_host_name_of(step, order->target_host_id),
               .peer = step_host_name_of(step, order->replicas_from_host_id));
    return 0;
}

static void forget(struct apply_step *step, Drover__VmRecord *vm, const struct reason *reason)
{
    uint64_t target_id = vm->pending_migration->order->target_host_id;
    step_event(step, EVENT_MIGRATION_PENDING_ABORTED, step_subject_of(vm, target_id, vm->pending_migration->next_epoch),
               .vm = vm->spec->name, .target = step_host_name_of(step, target_id), .why = reason);
    record_free(TAKE(vm->pending_migration));
}

int apply_migration_pending_end(struct apply_step *step, Drover__VmRecord *vm, const struct reason *reason)
{
    Drover__ReplicaMoveCancel cancel = DROVER__REPLICA_MOVE_CANCEL__INIT;
    cancel.vm_id = vm->vm_id;
    cancel.move_index = vm->pending_migration->run->index;
    forget(step, vm, reason);
    return apply_replica_move_cancel(step, &cancel);
}

int apply_migration_pending_cancel(struct apply_step *step, const Drover__MigrationCancel *order)
{
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    uint64_t target_id = vm->pending_migration->order->target_host_id;
    if (order->failure[0] == '\0') {
        step_event(step, EVENT_MIGRATION_CANCEL_WANTED, step_subject_of(vm, vm->owner_host_id, order->next_epoch),
                   .vm = vm->spec->name);
    }
    if (order->target_unable && step_host(step, target_id) != NULL) {
        (void)apply_vm_failure_note(step, vm, target_id, order->failure);
    }
    vm->home_host_id = vm->home_host_id == target_id ? 0 : vm->home_host_id; /* a return is tried once */
    int rv = apply_migration_pending_end(step, vm, REASON_REPORTED(order->failure));
    if (migration_tries_exhausted(vm)) {
        step_event(step, vm->spec->container ? EVENT_CONTAINER_MIGRATION_GAVE_UP : EVENT_MIGRATION_GAVE_UP,
                   step_subject_of(vm, vm->owner_host_id, vm->epoch), .vm = vm->spec->name,
                   .source = step_host_name_of(step, vm->owner_host_id), .count = MIGRATION_TRIES_MAX);
    }
    return rv;
}

/* The replica move goes on, so that hours of it are not lost to a reboot. */
int apply_migration_pending_follow(struct apply_step *step)
{
    for (size_t i = 0; i < step->vm_count; i++) {
        Drover__VmRecord *vm = step->vms[i];
        if (vm == NULL || vm->pending_migration == NULL) {
            continue;
        }
        bool wanted =
            vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
        if (!wanted || vm->owner_host_id == 0 || vm->epoch != vm->pending_migration->order->expected_epoch) {
            forget(step, vm, REASON(MIGRATION_VM_STOPPED));
        }
    }
    return step->no_memory ? -ENOMEM : 0;
}
