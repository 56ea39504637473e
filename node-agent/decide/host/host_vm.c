/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One VM that this host owns: what its record wants, against what its VMM says. Called
 * only when settled: the lease is in force, so the state here is at least as new as the
 * one by which the leader gave it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/guest_clock.h"
#include "consensus/state/vm/stop_timeout.h"
#include "consensus/state/vm/vm_hold.h"
#include "node-agent/decide/host/host_core_private.h"
#include "node-agent/decide/storage/shared_loss.h"
#include "proto/disk/cache_drain.h"

/* A lease that did not reach its VMM is sent again after this part of its time. */
#define LEASE_AGAIN 20u
/* When a VMM is taken for hung: at least so many leases long, so much time, and so many
 * orders. */
#define SILENT_LEASES 4u
#define SILENT_MS_MIN 20000u
#define SILENT_ORDERS 6u
/* Of the power button, in the grace that a guest has to stop. */
#define PRESSES 6u
/* For a VMM to exit after its guest has stopped. */
#define EXIT_MS 5000u

/* ---- orders --------------------------------------------------------------------------
 */

void host_order(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, enum host_order kind,
                Drover__ControlRequest *request, uint64_t now_ms)
{
    uint64_t again_ms = vmm->ordered_ms[kind] + core->timing.retry_ms;
    if (vmm->ordered_ms[kind] != 0 && now_ms < again_ms && kind != HOST_ORDER_LEASE) {
        host_wake_at(core, again_ms);
        return;
    }
    vmm->ordered_ms[kind] = now_ms;
    request->vm_id = vm->vm_id;
    request->epoch = vmm->epoch;
    core->ops->order_vmm(core->owner, vm->vm_id, vmm->epoch, request);
}

void host_order_quit(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, uint64_t now_ms)
{
    Drover__ControlQuit quit = DROVER__CONTROL_QUIT__INIT;
    HOST_ORDER(core, vm, vmm, quit, QUIT, &quit, now_ms);
}

void host_order_cancel(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, uint64_t now_ms)
{
    Drover__ControlMigrateCancel cancel = DROVER__CONTROL_MIGRATE_CANCEL__INIT;
    HOST_ORDER(core, vm, vmm, migrate_cancel, MIGRATE_CANCEL, &cancel, now_ms);
}

static void order_pause(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, bool pause, uint64_t now_ms)
{
    Drover__ControlPause pausing = DROVER__CONTROL_PAUSE__INIT;
    Drover__ControlResume resuming = DROVER__CONTROL_RESUME__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    if (pause) {
        request.order_case = DROVER__CONTROL_REQUEST__ORDER_PAUSE;
        request.pause = &pausing;
    } else {
        request.order_case = DROVER__CONTROL_REQUEST__ORDER_RESUME;
        request.resume = &resuming;
    }
    host_order(core, vm, vmm, pause ? HOST_ORDER_PAUSE : HOST_ORDER_RESUME, &request, now_ms);
}

static void order_reclaim(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                          const Drover__VmRecord *record, uint64_t now_ms)
{
    /* Rule: only when the migration is over, and owner and epoch are still ours. */
    CHECK(record->migration == NULL && record->epoch == vmm->epoch);
    CHECK(record->owner_host_id == core->identity.host_id);
    Drover__ControlReclaim reclaim = DROVER__CONTROL_RECLAIM__INIT;
    HOST_ORDER(core, vm, vmm, reclaim, RECLAIM, &reclaim, now_ms);
}

/* This VMM's epoch has the right to run here, by the record. */
static bool entitled(const struct host_core *core, const Drover__VmRecord *record, uint64_t epoch)
{
    uint64_t self = core->identity.host_id;
    const Drover__Migration *migration = record->migration;
    bool owns = record->owner_host_id == self && record->epoch == epoch;
    bool receives = migration != NULL && migration->target_host_id == self && migration->next_epoch == epoch &&
                    !migration->target_dead;
    return owns || receives;
}

void host_extend(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, const Drover__VmRecord *record,
                 uint64_t now_ms)
{
    /* A VM that is not set for HA any more still has the VMM that needs leases. */
    if (vmm->status == NULL || vmm->abandoned || (!record->spec->ha && vmm->status->lease_deadline_ns == 0) ||
        vmm->lease_ms == core->lease.deadline_ms) {
        return;
    }
    /* One whose process has ended, but is not taken down yet, refuses each at once. */
    uint64_t last_ms = vmm->ordered_ms[HOST_ORDER_LEASE];
    uint64_t again_ms = last_ms + core->timing.lease_ms / LEASE_AGAIN;
    if (last_ms != 0 && now_ms < again_ms) {
        host_wake_at(core, again_ms);
        return;
    }
    /* Rules: known to the cluster, a lease in force, and a record that says so; never
     * what was given up. */
    CHECK(core->settled && core->up && lease_holder_holds(&core->lease, now_ms));
    CHECK(entitled(core, record, vmm->epoch) && vmm->epoch > vm->given_up_epoch);
    CHECK(vmm->lease_ms < core->lease.deadline_ms);
    Drover__ControlLease lease = DROVER__CONTROL_LEASE__INIT;
    lease.deadline_ns = core->lease.deadline_ms * NS_PER_MS;
    vmm->lease_ms = core->lease.deadline_ms;
    vmm->unheard_ms = vmm->unheard == 0 ? now_ms : vmm->unheard_ms;
    vmm->unheard++;
    HOST_ORDER(core, vm, vmm, lease, LEASE, &lease, now_ms);
}

/*
 * A VMM that answers none of its leases has frozen its guest for want of them, or hangs
 * itself: it is told to end (and killed, if it does not hear that either), so that the VM
 * is started again. Counted too, as time alone passes while this agent itself was
 * stopped.
 */
static bool end_if_silent(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, uint64_t now_ms)
{
    uint64_t patience_ms = (uint64_t)SILENT_LEASES * core->timing.lease_ms;
    if (patience_ms < SILENT_MS_MIN) {
        patience_ms = SILENT_MS_MIN;
    }
    patience_ms += cache_drain_ms(vmm->status);
    if (vmm->unheard < SILENT_ORDERS || now_ms - vmm->unheard_ms < patience_ms) {
        return false;
    }
    if (vmm->ordered_ms[HOST_ORDER_QUIT] == 0) {
        char note[ERROR_TEXT_SIZE];
        (void)snprintf(note, sizeof(note),
                       "VM %" PRIu64 ": its VMM has not responded for %" PRIu64 " s: killing it and restarting the VM",
                       vm->vm_id, (now_ms - vmm->unheard_ms) / MS_PER_S);
        core->ops->note(core->owner, note);
    }
    host_order_quit(core, vm, vmm, now_ms);
    return true;
}

void host_order_decline(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, uint64_t now_ms)
{
    if (end_if_silent(core, vm, vmm, now_ms)) {
        return; /* it hangs: no guest of it runs */
    }
    uint64_t last_ms = vmm->ordered_ms[HOST_ORDER_DECLINE];
    Drover__ControlQuit quit = DROVER__CONTROL_QUIT__INIT;
    quit.unless_arrived = true;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_QUIT;
    request.quit = &quit;
    host_order(core, vm, vmm, HOST_ORDER_DECLINE, &request, now_ms);
    if (vmm->ordered_ms[HOST_ORDER_DECLINE] != last_ms) {
        vmm->unheard_ms = vmm->unheard == 0 ? now_ms : vmm->unheard_ms;
        vmm->unheard++;
    }
}

void host_start(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t epoch,
                uint64_t now_ms)
{
    if (now_ms < vm->start_again_ms) {
        host_wake_at(core, vm->start_again_ms);
        return;
    }
    /* Rules: as for extending; and nothing of this VM is left here. */
    CHECK(core->settled && core->scan_done && lease_holder_holds(&core->lease, now_ms));
    CHECK(entitled(core, record, epoch) && epoch > vm->given_up_epoch);
    CHECK(vm->vmm_count == 0);
    bool incoming = record->owner_host_id != core->identity.host_id;
    CHECK(incoming || record->migration == NULL);
    struct host_vmm *vmm = host_vmm_add(vm, epoch, now_ms);
    CHECK(vmm != NULL);
    vm->disks_refused = 0;
    vm->disks_again_ms = 0;
    core->ops->start_vmm(core->owner, record, epoch, incoming);
}

/* ---- statements of an owner ----------------------------------------------------------
 */

static void state_started(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t now_ms)
{
    Drover__VmStarted started = DROVER__VM_STARTED__INIT;
    started.epoch = record->epoch;
    HOST_STATE(core, vm, vm_started, VM_STARTED, &started, now_ms);
}

/* It can't be started here, and another host may: only what all members know is said. */
static bool is_unable(const struct host_core *core, const struct host_vm *vm, const Drover__VmRecord *record)
{
    return core->level >= 1 && vm->gone.epoch == record->epoch && vm->gone.unable;
}

static void state_stopped(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t now_ms)
{
    CHECK(vm->vmm_count == 0 && record->migration == NULL);
    bool known = vm->gone.epoch == record->epoch;
    Drover__VmStopped stopped = DROVER__VM_STOPPED__INIT;
    stopped.epoch = record->epoch;
    stopped.guest_powered_off = known && vm->gone.powered_off;
    stopped.shut_down = known && vm->gone.shut_down && core->level >= 2;
    /* One that ran here until now has no fault. */
    bool ran = core->leaving && record->started_epoch == record->epoch && !vm->gone.cut;
    stopped.cut = known && vm->gone.cut && core->level >= 2;
    const char *why = core->leaving ? "the host is shutting down" : core->draining ? "the host is being drained" : "";
    stopped.reason = (char *)(uintptr_t)(known && !ran ? host_reason(core, vm->gone.reason, 0) : why);
    stopped.unable = is_unable(core, vm, record);
    if (stopped.unable) {
        vm->problem = false;
        vm->start_again_ms = 0; /* who shall try again, and when, is the leader's to say */
        vm->failures = 0;
    }
    Drover__GuestClock clock = DROVER__GUEST_CLOCK__INIT;
    clock.offset_s = vm->gone.clock_offset_s;
    if (known && vm->gone.clock_known && core->level >= 2 && guest_clock_is_news(record, &clock)) {
        stopped.clock = &clock;
    }
    /* Rule: from the first time that this is said, the epoch is never started here again.
     */
    if (vm->given_up_epoch < record->epoch) {
        vm->given_up_epoch = record->epoch;
    }
    HOST_STATE(core, vm, vm_stopped, VM_STOPPED, &stopped, now_ms);
}

static void state_problem(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t now_ms)
{
    const char *reason = host_reason(core, vm->gone.reason, 0);
    if (strcmp(record->last_error, reason) == 0 || reason[0] == '\0') {
        vm->problem = false;
        return;
    }
    Drover__VmProblem problem = DROVER__VM_PROBLEM__INIT;
    problem.epoch = record->epoch;
    problem.text = (char *)(uintptr_t)reason; /* only packed from */
    if (vm->proposal_id == 0 && now_ms >= vm->state_again_ms) {
        vm->problem = false; /* told once: a lost one is told again with the next failure */
    }
    HOST_STATE(core, vm, vm_problem, VM_PROBLEM, &problem, now_ms);
}

/*
 * Tells of the guest's last crash what the record does not have yet. True while that is
 * under way: the VM is not given up, nor started again, before it is told. Each minute
 * once: a guest that crashes all the time must not fill the log.
 */
static bool state_panicked(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t now_ms)
{
    if (vm->panic_unix_ms == 0 || vm->panic_epoch != record->epoch || vm->panic_unix_ms == record->last_panic_unix_ms) {
        return false;
    }
    if (now_ms < vm->panic_again_ms) {
        host_wake_at(core, vm->panic_again_ms);
        return false;
    }
    Drover__VmPanicked panicked = DROVER__VM_PANICKED__INIT;
    panicked.epoch = record->epoch;
    panicked.at_unix_ms = vm->panic_unix_ms;
    HOST_STATE(core, vm, vm_panicked, VM_PANICKED, &panicked, now_ms);
    return true;
}

static void panic_told(const struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record,
                       uint64_t now_ms)
{
    if (vm->panic_unix_ms != 0 && vm->panic_unix_ms == record->last_panic_unix_ms &&
        vm->panic_told_ms != vm->panic_unix_ms) {
        vm->panic_told_ms = vm->panic_unix_ms;
        vm->panic_again_ms = now_ms + HOST_PANIC_RENEWALS * (uint64_t)core->timing.renew_ms;
    }
}

/* ---- wanted and observed -------------------------------------------------------------
 */

static bool wants_to_run(const Drover__VmRecord *record)
{
    return record->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
           record->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
}

static bool is_stuck(const struct host_core *core, const Drover__VmRecord *record)
{
    return core->ops->disks_stuck != NULL && core->ops->disks_stuck(core->owner, record);
}

static void without_vmm(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t now_ms)
{
    if (vm->gone.unattended && core->leaving) {
        vm->gone.powered_off = false; /* the host's shutdown may have pressed the button */
    }
    bool powered_off = vm->gone.epoch == record->epoch && vm->gone.powered_off;
    bool over = !wants_to_run(record) || powered_off || record->epoch <= vm->given_up_epoch;
    if (!over && core->leaving && (!record->spec->ha || !core->draining)) {
        return; /* it waits for this host's next boot, or for a proof that the host is off */
    }
    /* A drained host gives its VMs up. The leader sends one back if no other host can start it. */
    bool sent_here = record->vm_id == core->drill_vm_id || vm_hold_is_on(record, core->identity.host_id);
    if (over || (core->draining && (core->leaving || !sent_here)) || is_unable(core, vm, record)) {
        state_stopped(core, vm, record, now_ms);
        return;
    }
    if (vm->gone.epoch == 0 && record->started_epoch == record->epoch) {
        (void)snprintf(vm->gone.reason, sizeof(vm->gone.reason), "its VMM exited while droverd was not running");
        vm->problem = true;
    }
    if (vm->problem) {
        state_problem(core, vm, record, now_ms);
    }
    if (!host_disks_open(core, record)) {
        bool stuck = is_stuck(core, record);
        if (stuck || (core->ops->disks_lost != NULL && core->ops->disks_lost(core->owner, record))) {
            vm->gone = (struct host_gone){.epoch = record->epoch, .unable = true};
            (void)snprintf(vm->gone.reason, sizeof(vm->gone.reason), "%s",
                           stuck ? "it was ended there, because the host lost access to both replicas of a disk"
                           : cluster_state_view(core->state)->n_pools > 0
                               ? "the storage cannot open its disks on this host: see 'drover events'"
                               : "this host's storage has no usable replica of a disk: see 'drover disk list'");
            core->hurry = true;
            host_wake_at(core, now_ms);
        }
        return;
    }
    if (now_ms < vm->start_again_ms || host_start_order_comes(core, record, now_ms)) {
        host_start(core, vm, record, record->epoch, now_ms);
    }
}

#define HUNG_STOP_MS 5000u /* for a guest that its watchdog or heartbeat has found hung */

/* A guest that has heard the button works on its shutdown, also while it boots again in the midst of it. */
static uint64_t stop_limit_ms(const struct host_core *core, const struct host_vmm *vmm, const Drover__VmRecord *record)
{
    uint64_t told_ms = stop_timeout_of(record) * MS_PER_S;
    uint64_t limit_ms = told_ms != 0 ? told_ms : core->timing.stop_limit_ms;
    if (vmm->status != NULL && vmm->status->watchdog != NULL && vmm->status->watchdog->hung) {
        return limit_ms < HUNG_STOP_MS ? limit_ms : HUNG_STOP_MS;
    }
    return vmm->stop_heard || limit_ms < core->timing.stop_grace_ms ? limit_ms : core->timing.stop_grace_ms;
}

/* The power of one that was to shut down. */
static void cut(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, uint64_t now_ms)
{
    if (vmm->cut_ms == 0 && vmm->stopping_ms != 0) {
        vmm->cut_ms = now_ms - vmm->stopping_ms;
    }
    host_order_quit(core, vm, vmm, now_ms);
}

/*
 * Power button, and the switch when the grace is over. It is pressed again and again: a
 * press is lost on a guest that has not come so far yet, or begins anew, and an order may
 * fail.
 */
void host_stop_softly(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, const Drover__VmRecord *record,
                      uint64_t now_ms)
{
    if (vmm->stopping_ms == 0) {
        vmm->stopping_ms = now_ms;
        vmm->press_again_ms = now_ms;
        vmm->stop_heard = false;
    }
    vmm->stop_heard |= !vmm->status->deaf;
    uint64_t end_ms = record != NULL ? vmm->stopping_ms + stop_limit_ms(core, vmm, record) : UINT64_MAX;
    if (now_ms >= end_ms) {
        cut(core, vm, vmm, now_ms);
        return;
    }
    host_pool_full_reconcile(core, vm, vmm, NULL, now_ms); /* nor does one that is held */
    if (now_ms >= vmm->press_again_ms) {
        if (vmm->status->paused_wanted) {
            order_pause(core, vm, vmm, false, now_ms); /* a paused guest feels no button */
        }
        Drover__ControlPowerButton button = DROVER__CONTROL_POWER_BUTTON__INIT;
        vmm->pressed_ms = now_ms;
        vmm->press_again_ms = now_ms + core->timing.stop_grace_ms / PRESSES;
        HOST_ORDER(core, vm, vmm, power_button, POWER_BUTTON, &button, now_ms);
    }
    host_wake_at(core, end_ms < vmm->press_again_ms ? end_ms : vmm->press_again_ms);
}

/* How much memory the guest shall have, against what its VMM was told last. */
static void order_balloon(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                          const Drover__VmRecord *record, uint64_t now_ms)
{
    const Drover__VmBalloonStatus *balloon = vmm->status->balloon;
    uint64_t wanted = record->balloon_bytes != 0 ? record->balloon_bytes : record->spec->memory_bytes;
    if (balloon == NULL || balloon->target_bytes == wanted) {
        return;
    }
    Drover__ControlBalloon order = DROVER__CONTROL_BALLOON__INIT;
    order.memory_bytes = wanted;
    HOST_ORDER(core, vm, vmm, balloon, BALLOON, &order, now_ms);
}

/*
 * Who leaves a host that is to be emptied soonest goes first, and how fast a guest writes is
 * half of that. Asked once: a VMM of an older version refuses, and the leader waits for no
 * more than a moment.
 */
static void order_measure(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, uint64_t now_ms)
{
    bool runs = host_vmm_state(vmm) == DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    if (core->draining && runs && !vmm->measured) {
        Drover__ControlMeasure measure = DROVER__CONTROL_MEASURE__INIT;
        HOST_ORDER(core, vm, vmm, measure, MEASURE, &measure, now_ms);
    }
    vmm->measured = core->draining && (runs || vmm->measured);
}

/* A VMM that has the guest, against what is wanted of it. */
static void steer(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, const Drover__VmRecord *record,
                  uint64_t now_ms)
{
    bool paused = record->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    bool runs = host_vmm_state(vmm) == DROVER__VM_RUN_STATE__VM_RUN_RUNNING ||
                (paused && host_vmm_state(vmm) == DROVER__VM_RUN_STATE__VM_RUN_PAUSED);
    if (!host_disks_settled(core, vm, vmm, record, now_ms) ||
        !host_late_writes_settled(core, vm, vmm, record, now_ms)) {
        return;
    }
    if (runs && (record->started_epoch != record->epoch || record->last_error[0] != '\0')) {
        state_started(core, vm, record, now_ms);
    }
    host_readiness_reconcile(core, vm, vmm, record, now_ms);
    host_hang_reconcile(core, vm, vmm, record, now_ms);
    host_caches_reconcile(core, vm, vmm, record, now_ms);
    host_limits_reconcile(core, vm, vmm, record, now_ms);
    switch (record->wanted) {
    case DROVER__VM_WANTED__VM_WANTED_KILLED:
        host_order_quit(core, vm, vmm, now_ms);
        break;
    case DROVER__VM_WANTED__VM_WANTED_STOPPED:
        if (core->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_KILL) {
            cut(core, vm, vmm, now_ms);
        } else {
            host_stop_softly(core, vm, vmm, record, now_ms);
        }
        break;
    case DROVER__VM_WANTED__VM_WANTED_RUNNING:
    case DROVER__VM_WANTED__VM_WANTED_PAUSED: {
        bool pause = record->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
        if (core->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_KILL) {
            cut(core, vm, vmm, now_ms);
            break;
        }
        if (core->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_STOP) {
            host_stop_softly(core, vm, vmm, NULL, now_ms); /* whoever shuts down says how long */
            break;
        }
        vmm->ordered_ms[HOST_ORDER_POWER_BUTTON] = 0; /* the next stop is a new one */
        vmm->stopping_ms = 0;
        if (!!vmm->status->paused_wanted != pause) {
            order_pause(core, vm, vmm, pause, now_ms);
        }
        host_pool_full_reconcile(core, vm, vmm, record, now_ms);
        host_discs_reconcile(core, vm, vmm, record, now_ms);
        host_devices_reconcile(core, vm, vmm, record, now_ms);
        order_balloon(core, vm, vmm, record, now_ms);
        if (!record->spec->container) {
            order_measure(core, vm, vmm, now_ms);
        }
        break;
    }
    default:
        break;
    }
}

/* Its guest has stopped for good, and it waits for a pool that is unreachable or full. */
static bool cannot_exit(const struct host_core *core, struct host_vmm *vmm, const Drover__VmRecord *record,
                        uint64_t now_ms)
{
    Drover__VmRunState state = host_vmm_state(vmm);
    if ((state != DROVER__VM_RUN_STATE__VM_RUN_STOPPED && state != DROVER__VM_RUN_STATE__VM_RUN_FAILED) ||
        !shared_loss_affects(cluster_state_view(core->state), record, core->identity.host_id)) {
        return false;
    }
    vmm->ended_ms = vmm->ended_ms != 0 ? vmm->ended_ms : now_ms;
    return now_ms - vmm->ended_ms >= EXIT_MS;
}

/*
 * A VMM may not exit while its writes wait for a lost pool. The VM is therefore given up once its guest has stopped, or has
 * frozen because its lease was left to expire. The next owner fences the pending writes. True while the VMM gets no lease.
 */
static bool abandon(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, const Drover__VmRecord *record,
                    uint64_t now_ms)
{
    if (!vmm->abandoned && !cannot_exit(core, vmm, record, now_ms)) {
        if (vmm->status->lease_deadline_ns == 0 || core->ops->pool_lost == NULL ||
            !core->ops->pool_lost(core->owner, record)) {
            return false;
        }
        /* An earlier report of a freeze may predate the last lease. */
        if (now_ms <= vmm->ordered_ms[HOST_ORDER_LEASE] + 2 * (uint64_t)core->timing.lease_ms ||
            host_vmm_state(vmm) != DROVER__VM_RUN_STATE__VM_RUN_FROZEN) {
            return true;
        }
    }
    vmm->abandoned = true;
    vm->given_up_epoch = vm->given_up_epoch > record->epoch ? vm->given_up_epoch : record->epoch;
    char reason[] = "its host cannot write to its storage pool";
    Drover__VmStopped stopped = DROVER__VM_STOPPED__INIT;
    stopped.epoch = record->epoch;
    stopped.reason = reason;
    stopped.guest_powered_off = vmm->status->guest_powered_off && vmm->pressed_ms == 0;
    host_order_quit(core, vm, vmm, now_ms);
    HOST_STATE(core, vm, vm_stopped, VM_STOPPED, &stopped, now_ms);
    return true;
}

static void owner_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                            const Drover__VmRecord *record, uint64_t now_ms)
{
    panic_told(core, vm, record, now_ms);
    host_need_reconcile(core, vm, vmm, record, now_ms);
    if (state_panicked(core, vm, record, now_ms) && vmm == NULL) {
        return;
    }
    if (vmm == NULL) {
        if (vm->vmm_count == 0) { /* else old ones are on their way out: their I/O first */
            without_vmm(core, vm, record, now_ms);
        }
        return;
    }
    if (vmm->status == NULL || abandon(core, vm, vmm, record, now_ms)) {
        return;
    }
    if (is_stuck(core, record)) { /* it keeps its lease until it is gone, or the watchdog would reset the host */
        host_order_quit(core, vm, vmm, now_ms);
    }
    switch (host_vmm_state(vmm)) {
    case DROVER__VM_RUN_STATE__VM_RUN_RUNNING:
    case DROVER__VM_RUN_STATE__VM_RUN_PAUSED:
    case DROVER__VM_RUN_STATE__VM_RUN_FROZEN:
    case DROVER__VM_RUN_STATE__VM_RUN_FREEZING:
        host_extend(core, vm, vmm, record, now_ms);
        if (end_if_silent(core, vm, vmm, now_ms)) {
            break;
        }
        steer(core, vm, vmm, record, now_ms);
        break;
    case DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER:
        order_reclaim(core, vm, vmm, record, now_ms);
        break;
    case DROVER__VM_RUN_STATE__VM_RUN_FAILED:
        host_order_quit(core, vm, vmm, now_ms);
        break;
    default: /* STOPPED ends by itself; INCOMING is an old word */
        break;
    }
}

void host_vm_reconcile(struct host_core *core, struct host_vm *vm, const Drover__VmRecord *record, uint64_t now_ms)
{
    CHECK(core->settled);
    uint64_t self = core->identity.host_id;
    const Drover__Migration *migration = record != NULL ? record->migration : NULL;
    bool owns = record != NULL && record->owner_host_id == self;
    bool receives = migration != NULL && migration->target_host_id == self;
    CHECK(!(owns && receives));
    uint64_t epoch = owns ? record->epoch : receives ? migration->next_epoch : 0;
    for (unsigned i = 0; i < vm->vmm_count; i++) {
        if (vm->vmms[i].epoch != epoch && !host_memory_kept(core, record, &vm->vmms[i])) {
            host_order_quit(core, vm, &vm->vmms[i], now_ms);
        }
    }
    if (host_memory_here(core, record)) {
        host_memory_reconcile(core, vm, record, now_ms);
    }
    if (epoch == 0) {
        return;
    }
    struct host_vmm *vmm = host_vmm_find(vm, epoch);
    if (owns) {
        host_frames_reconcile(core, vm, vmm, record, now_ms);
    }
    if (receives) {
        host_target_reconcile(core, vm, vmm, record, now_ms);
    } else if (migration != NULL) {
        host_source_reconcile(core, vm, vmm, record, now_ms);
    } else {
        owner_reconcile(core, vm, vmm, record, now_ms);
    }
}
