/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pending migration (consensus/commands/migration/apply_migration_pending.h) begins once its replicas have moved, and ends
 * as soon as it cannot succeed or has lost its cause. All that this needs is in the replicated state.
 */
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_health.h"
#include "consensus/spec/vm_spec_container.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/replica_move.h"
#include "node-agent/decide/leader/controller_private.h"

enum verdict {
    VERDICT_WAIT,
    VERDICT_BEGIN,
    VERDICT_CANCEL,
    VERDICT_FAIL,
    VERDICT_FAIL_TARGET, /* the failure counts against the target */
};

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static Drover__PlacementCause cause_of(const Drover__VmRecord *vm)
{
    const Drover__Placement *placement = vm->pending_migration->order->placement;
    return placement != NULL ? placement->cause : DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UNSPECIFIED;
}

/* The VM was driven off its host, and nothing does that any more. */
static bool has_lost_cause(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                           const Drover__HostRecord *owner)
{
    Drover__PlacementCause cause = cause_of(vm);
    if (cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_RETURN) {
        return vm->home_host_id != vm->pending_migration->order->target_host_id;
    }
    return (cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_DRAIN ||
            cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_HOST_FAILING ||
            cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UPLINK_DOWN) &&
           !cluster_state_host_empties(owner) && placement_health_lost_uplink(record, owner, vm->spec) == NULL &&
           host_grade_in_force(record, owner) != DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
}

/* As it would be judged if the cluster chose now. A user's choice stands. */
static bool is_unhealthy(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                         const Drover__HostRecord *owner, const Drover__HostRecord *target)
{
    switch (cause_of(vm)) {
    case DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UNSPECIFIED:
    case DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED:
        return false;
    case DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_HOST_FAILING:
        return (placement_health_excluded_by_grade(record, owner, vm->spec) >>
                    record_host_position(record, target->host_id) &
                1) != 0;
    case DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UPLINK_DOWN:
        return (placement_health_excluded_by_uplink(record, owner, vm->spec) >>
                    record_host_position(record, target->host_id) &
                1) != 0;
    case DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_DRAIN: /* a failing host is better than none */
        return (placement_health_cut_off(record, owner, vm->spec) >> record_host_position(record, target->host_id) &
                1) != 0;
    default:
        return placement_health_grade(record, target, owner, vm->spec) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
    }
}

/* What ends it at once, however far the replicas have come. */
static enum verdict judge_hosts(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    const Drover__HostRecord *target = cluster_state_host(state, vm->pending_migration->order->target_host_id);
    if (has_lost_cause(record, vm, owner)) {
        return VERDICT_CANCEL;
    }
    if (owner->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO) {
        (void)error_set(err, DROVER_EWRONGSTATE, "host '%s' is shutting down, and does not wait for a replica move",
                        owner->name);
    } else if (target == NULL || target->state != DROVER__HOST_STATE__HOST_STATE_UP ||
               cluster_state_host_empties(target)) {
        (void)error_set(err, DROVER_EWRONGSTATE, "that host is offline or in maintenance mode: choose another host");
    } else if (is_unhealthy(record, vm, owner, target)) {
        (void)error_set(err, DROVER_EWRONGSTATE,
                        "that host has a fault or has lost an uplink: see 'drover node health %s'", target->name);
    }
    return err->code != 0 ? VERDICT_FAIL : VERDICT_WAIT;
}

static enum verdict judge(const struct controller *controller, const struct cluster_state *state,
                          const Drover__VmRecord *vm, uint64_t now_ms, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t target_id = vm->pending_migration->order->target_host_id;
    const Drover__ReplicaMoveRecord *move = replica_move_last(record, vm->vm_id);
    enum verdict verdict = judge_hosts(state, vm, err);
    if (verdict != VERDICT_WAIT || (move != NULL && move->phase < REPLICA_MOVE_PHASE(DONE))) {
        return verdict;
    }
    if (move != NULL && move->phase == REPLICA_MOVE_PHASE(CANCELLED)) {
        return VERDICT_CANCEL;
    }
    if (move != NULL && move->phase == REPLICA_MOVE_PHASE(FAILED)) {
        (void)error_set(err, DROVER_EWRONGSTATE,
                        "its replicas could not move there (%.160s): fix that, or choose another host",
                        REASON_TEXT(move, reason));
        return VERDICT_FAIL_TARGET;
    }
    struct error cause = {0};
    if (placement_check(state, &(struct placement_view){.usable = any_host}, vm, target_id, &cause) != 0) {
        (void)error_inherit(err, error_set(err, cause.code, "its replicas have moved, but %.220s", cause.text), &cause);
        return VERDICT_FAIL;
    }
    if (vm->pending_migration->order->transport == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA &&
        !record->allow_unencrypted_rdma) {
        (void)error_set(err, DROVER_EWRONGSTATE,
                        "its replicas have moved, but RDMA is no longer allowed: migrate over TCP");
        return VERDICT_FAIL;
    }
    if (vm->spec->no_restart) {
        (void)error_set(err, DROVER_EWRONGSTATE, "its replicas have moved, but it " VM_SPEC_CONTAINER_STAYS,
                        vm->spec->name);
        return VERDICT_FAIL;
    }
    if (controller_needs_restart(controller, vm)) {
        (void)error_set(err, DROVER_EWRONGSTATE,
                        "its replicas have moved, but the VM needs a restart before it can migrate");
        return VERDICT_FAIL;
    }
    return controller_may_move(controller, vm) && controller_host_usable(controller, target_id, now_ms) &&
                   controller_moves_to(state, target_id) < CONTROLLER_MOVES_PER_HOST
               ? VERDICT_BEGIN
               : VERDICT_WAIT;
}

static uint64_t propose(struct controller *controller, const Drover__VmRecord *vm, enum verdict verdict,
                        struct error *err)
{
    Drover__MigrationBegin begin = DROVER__MIGRATION_BEGIN__INIT;
    Drover__MigrationCancel cancel = DROVER__MIGRATION_CANCEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    begin.vm_id = cancel.vm_id = vm->vm_id;
    begin.pending_epoch = cancel.next_epoch = vm->pending_migration->next_epoch;
    cancel.failure = err->text;
    cancel.target_unable = verdict == VERDICT_FAIL_TARGET;
    if (verdict == VERDICT_BEGIN) {
        command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
        command.migration_begin = &begin;
    } else {
        command.what_case = DROVER__COMMAND__WHAT_MIGRATION_CANCEL;
        command.migration_cancel = &cancel;
    }
    return controller_propose(controller, &command);
}

uint32_t controller_pending(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_PENDING);
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        struct error err = {0};
        enum verdict verdict = judge(controller, state, vm, now_ms, &err);
        struct controller_try *attempt = verdict != VERDICT_WAIT ? controller_try_get(controller, vm->vm_id) : NULL;
        if (attempt == NULL || attempt->proposal_id != 0 || now_ms < attempt->next_ms) {
            continue;
        }
        attempt->move = true;
        attempt->host_id = 0; /* its memory is reserved already */
        attempt->proposal_id = propose(controller, vm, verdict, &err);
    }
    return vms->count > 0 ? controller->timing.confirm_retry_ms : controller->timing.lease_ms;
}
