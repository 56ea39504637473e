/* SPDX-License-Identifier: Apache-2.0 */
/* VMs that are wanted and that nobody owns get a host; those that controller_evacuate.c
 * names are moved. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/placement/placement.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/vm_hold.h"
#include "node-agent/decide/leader/controller_private.h"
#include "node-agent/decide/leader/controller_restart.h"

/* VMs that wait leave so many entries of the table of tries to those that get a host. */
#define TRIES_KEPT_FREE (CONTROLLER_TRIES_MAX / 2)

struct controller_try *controller_try_find(struct controller *controller, uint64_t vm_id)
{
    for (unsigned i = 0; i < controller->try_count; i++) {
        if (controller->tries[i].vm_id == vm_id) {
            return &controller->tries[i];
        }
    }
    return NULL;
}

static void try_drop(struct controller *controller, struct controller_try *attempt)
{
    *attempt = controller->tries[--controller->try_count];
}

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

struct controller_try *controller_try_get(struct controller *controller, uint64_t vm_id)
{
    struct controller_try *attempt = controller_try_find(controller, vm_id);
    if (attempt != NULL || controller->try_count == CONTROLLER_TRIES_MAX) {
        return attempt;
    }
    attempt = &controller->tries[controller->try_count++];
    *attempt = (struct controller_try){.vm_id = vm_id};
    return attempt;
}

static void back_off(struct controller *controller, struct controller_try *attempt,
                     uint64_t now_ms)
{
    unsigned doublings = attempt->failures < CONTROLLER_BACKOFF_MAX
                             ? attempt->failures
                             : CONTROLLER_BACKOFF_MAX;
    attempt->next_ms = now_ms + ((uint64_t)controller->timing.retry_ms << doublings);
    attempt->failures++;
}

bool controller_assign_done(struct controller *controller, uint64_t proposal_id,
                            int error, uint64_t now_ms)
{
    for (unsigned i = 0; i < controller->try_count; i++) {
        struct controller_try *attempt = &controller->tries[i];
        if (attempt->proposal_id != proposal_id || proposal_id == 0) {
            continue;
        }
        attempt->proposal_id = 0;
        if (error == 0 && !attempt->move) {
            try_drop(controller, attempt);
        } else {
            back_off(controller, attempt, now_ms); /* a move may yet be aborted */
        }
        return true;
    }
    return false;
}

unsigned controller_flights(const struct controller *controller)
{
    unsigned count = 0;
    for (unsigned i = 0; i < controller->try_count; i++) {
        count += controller->tries[i].proposal_id != 0;
    }
    return count;
}

bool controller_wants_host(const Drover__VmRecord *vm)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
           vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
}

/* The host that the VM fails over from. NULL: a user has started it since, or the events no longer tell. */
static const Drover__HostRecord *failover_source(const struct cluster_state *state, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    for (size_t i = view->n_events; i-- > 0 && view->events[i]->index >= vm->proof_index;) {
        const Drover__Event *event = view->events[i];
        if (event->vm_id == vm->vm_id && text_list_has("vm.taken,vm.started,vm.wanted", event->kind)) {
            return strcmp(event->kind, "vm.taken") == 0 ? cluster_state_host(state, event->host_id) : NULL;
        }
    }
    return NULL;
}

/* Why it needs a host, for people. */
static void tell_why(const struct cluster_state *state, const Drover__VmRecord *vm, char ret_why[ERROR_TEXT_SIZE])
{
    const Drover__HostRecord *source = vm->proof_index != 0 ? failover_source(state, vm) : NULL;
    if (source != NULL) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "failover from %s, which went offline", source->name);
    } else if (vm->proof_index != 0) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "its previous host is offline");
    } else if (vm->n_failures > 0 && vm->last_error[0] != '\0') {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "another host could not start it");
    } else if (vm->restart_host_id != 0) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "a restart was requested");
    } else {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "a start was requested");
    }
}

static uint64_t propose_assign(struct controller *controller,
                               const struct cluster_state *state,
                               const Drover__VmRecord *vm, uint64_t host_id, char *why,
                               Drover__Placement *placement)
{
    Drover__VmAssign assign = DROVER__VM_ASSIGN__INIT;
    assign.vm_id = vm->vm_id;
    assign.expected_epoch_high = vm->epoch_high;
    assign.host_id = host_id;
    assign.why = why;
    assign.machine = placement_machine(state, vm);
    assign.placement = placement;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &assign;
    return controller_propose(controller, &command);
}

/* Gives it to the host that was chosen. */
static uint64_t propose(struct controller *controller, const struct cluster_state *state,
                        const Drover__VmRecord *vm, const struct placement_choice *choice)
{
    char why[ERROR_TEXT_SIZE];
    struct placement_record record;
    tell_why(state, vm, why);
    placement_record(choice, why, &record);
    Drover__Placement *placement =
        cluster_state_view(state)->level >= 1 ? &record.placement : NULL;
    return propose_assign(controller, state, vm, choice->host_id, why, placement);
}

/*
 * Each host that could take the VM has failed to start it: they are tried again in turn, with
 * a longer and longer pause before each round. True: not now.
 */
static bool pauses(const struct controller *controller, struct controller_try *attempt,
                   const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms)
{
    uint32_t round = placement_failures(vm, host_id);
    uint32_t most = 0;
    for (size_t i = 0; i < vm->n_failures; i++) {
        most = vm->failures[i]->count > most ? vm->failures[i]->count : most;
    }
    if (round == 0 || round < most || round == attempt->round) {
        return false;
    }
    unsigned doublings =
        round - 1 < CONTROLLER_BACKOFF_MAX ? round - 1 : CONTROLLER_BACKOFF_MAX;
    attempt->round = round;
    attempt->next_ms = now_ms + ((uint64_t)controller->timing.retry_ms << doublings);
    return true;
}

/* After a shutdown, the usual obstacle is a host that has stayed off with the VM's newest data. */
static void name_missing_host(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__DiskRecord *disk = NULL;
    bool lacks_data = err->reason != NULL && strcmp(err->reason, "no_current_replica") == 0;
    for (size_t i = 0; lacks_data && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (cluster_state_host_left(host) && disk_all_usable(record, vm->spec, host->host_id, &disk)) {
            (void)snprintf(err->text, sizeof(err->text),
                           "its newest data is on host '%s', which is shut down: boot it, or accept older data with "
                           "'drover disk choose-replica'",
                           host->name);
        }
    }
}

/* Once, and not before the hosts had the time to get their leases. */
static void tell_waiting(struct controller *controller, const struct cluster_state *state,
                         struct controller_try *attempt,
                         const Drover__VmRecord *vm, uint64_t now_ms)
{
    attempt->waits_ms = attempt->waits_ms != 0 ? attempt->waits_ms : now_ms;
    if (attempt->told || now_ms - attempt->waits_ms < controller->timing.suspect_ms ||
        controller_boot_is_quiet(controller, now_ms)) {
        return;
    }
    attempt->told = true;
    static const char *const ends[] = {"vm.started", "vm.wanted", "vm.changed", NULL};
    const struct controller_subject subject = {.vm_id = vm->vm_id};
    if (controller_is_told(state, "vm.waiting", subject, ends)) {
        return; /* by another leader, or before a host tried it in vain */
    }
    struct error err = {0};
    controller_plan_explain(controller, state, vm, now_ms, &err);
    name_missing_host(state, vm, &err);
    controller_event(controller, EVENT_VM_WAITING, subject, EVENT_ARGUMENTS(.vm = vm->spec->name, .reason = err.text));
}

/* 0: the VM's next try is due; else ms until it is. */
static uint32_t wait_for_try(struct controller *controller, const Drover__VmRecord *vm, uint64_t now_ms)
{
    struct controller_try *attempt = controller_try_find(controller, vm->vm_id);
    if (attempt == NULL) {
        return 0;
    }
    if (attempt->proposal_id != 0) {
        return controller->timing.renew_ms;
    }
    if (attempt->round != 0 && vm->n_failures == 0) {
        attempt->round = 0; /* somebody asked for it again: at once */
        attempt->next_ms = now_ms;
    }
    return now_ms < attempt->next_ms ? (uint32_t)(attempt->next_ms - now_ms) : 0;
}

/* `host_id` 0: none fits. */
static bool gives_up(struct controller *controller, const struct cluster_state *state, struct controller_try *attempt,
                     const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms)
{
    if (vm->hold != NULL && vm_hold_disk_wait(cluster_state_view(state), vm) != VM_HOLD_WAIT_NONE) {
        attempt->waits_ms = 0;
        return false;
    }
    if (host_id == 0 && (attempt->waits_ms == 0 || now_ms - attempt->waits_ms < controller->timing.suspect_ms)) {
        return false;
    }
    uint64_t proposal_id = controller_restart_give_up(controller, state, vm, host_id, now_ms);
    if (proposal_id != 0) {
        *attempt = (struct controller_try){.vm_id = vm->vm_id, .proposal_id = proposal_id, .failures = attempt->failures};
    }
    return proposal_id != 0;
}

static bool has_stale_replica(const struct controller *controller, const Drover__ClusterState *record,
                              const Drover__VmSpec *spec, uint64_t host_id)
{
    for (size_t i = 0; i <= spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(record, i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id);
        if (disk != NULL && controller_replica_is_stale(controller, record, disk, host_id)) {
            return true;
        }
    }
    return false;
}

/* Gives a VM without a host the one of the plan (0: none); returns ms until it wants another look. */
static uint32_t place(struct controller *controller, const struct cluster_state *state,
                      const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms)
{
    struct placement_choice choice;
    if (has_stale_replica(controller, cluster_state_view(state), vm->spec, host_id)) {
        return controller->timing.confirm_retry_ms;
    }
    bool fits = controller_plan_confirm(controller, state, vm, host_id, now_ms, &choice);
    struct controller_try *attempt = fits || controller->try_count < CONTROLLER_TRIES_MAX - TRIES_KEPT_FREE
                                         ? controller_try_get(controller, vm->vm_id)
                                         : controller_try_find(controller, vm->vm_id);
    if (attempt != NULL && gives_up(controller, state, attempt, vm, fits ? host_id : 0, now_ms)) {
        return controller->timing.renew_ms;
    }
    if (!fits && host_id != 0 && vm->proof_index != 0) {
        controller->plan.made_ms = 0; /* the plan of this failover is out of date */
    }
    if (attempt != NULL && !fits) {
        tell_waiting(controller, state, attempt, vm, now_ms);
        attempt->next_ms = now_ms + controller->timing.confirm_retry_ms;
    }
    if (attempt == NULL || !fits) {
        return controller->timing.confirm_retry_ms; /* a host's first lease of this term may be near */
    }
    if (pauses(controller, attempt, vm, host_id, now_ms)) {
        return (uint32_t)(attempt->next_ms - now_ms);
    }
    attempt->waits_ms = 0;
    attempt->told = false;
    attempt->move = false;
    attempt->host_id = host_id;
    attempt->proposal_id = propose(controller, state, vm, &choice);
    return controller->timing.renew_ms;
}

/* Of VMs that need no host any more, or are no more. */
static void drop_old_tries(struct controller *controller, const struct cluster_state *state,
                           uint64_t now_ms)
{
    for (unsigned i = 0; i < controller->try_count;) {
        struct controller_try *attempt = &controller->tries[i];
        const Drover__VmRecord *vm = cluster_state_vm(state, attempt->vm_id);
        bool needed = vm != NULL && ((vm->owner_host_id == 0 && controller_wants_host(vm)) ||
                                     controller_must_move(controller, state, vm));
        if (!needed && attempt->proposal_id == 0 && now_ms >= attempt->next_ms) {
            try_drop(controller, attempt);
        } else {
            i++;
        }
    }
}

static bool needs_start(const struct cluster_state *state, const Drover__VmRecord *vm)
{
    return vm != NULL && placement_plan_needs_start(cluster_state_view(state), vm);
}

/* VMs without a host first: they stand. */
static uint32_t place_homeless(struct controller *controller,
                               const struct cluster_state *state, uint64_t now_ms)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_STARTING);
    const struct placement_plan *plan = NULL;
    uint32_t wait_ms = controller->timing.lease_ms;
    for (size_t i = 0; i < vms->count && plan == NULL && controller_flights(controller) < CONTROLLER_FLIGHTS_MAX; i++) {
        uint32_t try_ms = needs_start(state, vms->at[i]) ? wait_for_try(controller, vms->at[i], now_ms) : wait_ms;
        plan = try_ms == 0 ? controller_plan(controller, state, vms->at[i]->vm_id, now_ms) : NULL;
        wait_ms = smaller(wait_ms, try_ms != 0 ? try_ms : controller->timing.confirm_retry_ms);
    }
    for (size_t i = 0; plan != NULL && i < plan->count && controller_flights(controller) < CONTROLLER_FLIGHTS_MAX; i++) {
        const struct placement_request *request = &plan->requests[i];
        const Drover__VmRecord *vm = cluster_state_vm(state, request->vm_id);
        if (request->need == PLACEMENT_NEED_START && !request->deferred && needs_start(state, vm)) {
            uint32_t try_ms = wait_for_try(controller, vm, now_ms);
            wait_ms = smaller(wait_ms, try_ms != 0 ? try_ms : place(controller, state, vm, request->host_id, now_ms));
        }
    }
    return wait_ms;
}

static uint32_t place_evacuated(struct controller *controller,
                                const struct cluster_state *state, uint64_t now_ms)
{
    uint32_t wait_ms = controller->timing.lease_ms;
    const Drover__VmRecord *vm;
    /* Each turn begins a move, or puts the VM off. */
    while (controller_flights(controller) < CONTROLLER_FLIGHTS_MAX &&
           (vm = controller_evacuate_next(controller, state, now_ms, &wait_ms)) != NULL) {
        const struct placement_request *request =
            placement_plan_find(controller_plan(controller, state, vm->vm_id, now_ms), vm->vm_id);
        struct controller_try *attempt = controller_try_get(controller, vm->vm_id);
        struct controller_departure departure;
        if (attempt == NULL) {
            return controller->timing.confirm_retry_ms;
        }
        if (request == NULL || request->need != PLACEMENT_NEED_LEAVE ||
            !controller_departure(controller, state, vm, &departure) ||
            !controller_migrate(controller, state, vm, request->host_id, &departure, now_ms)) {
            attempt->next_ms = now_ms + controller->timing.confirm_retry_ms;
        }
        wait_ms = smaller(wait_ms, attempt->proposal_id != 0 ? controller->timing.renew_ms : controller->timing.confirm_retry_ms);
    }
    return wait_ms;
}

uint32_t controller_assign(struct controller *controller,
                           const struct cluster_state *state, uint64_t now_ms)
{
    drop_old_tries(controller, state, now_ms);
    uint32_t wait_ms = controller_boot_delays_starts(controller, state, now_ms) ? controller->timing.confirm_retry_ms
                                                                                : place_homeless(controller, state, now_ms);
    wait_ms = smaller(wait_ms, controller_turn_back(controller, state, now_ms));
    wait_ms = smaller(wait_ms, controller_pending(controller, state, now_ms)); /* before evacuation puts its try off */
    wait_ms = smaller(wait_ms, controller_drain_replicas(controller, state, now_ms));
    wait_ms = smaller(wait_ms, controller_return(controller, state, now_ms));
    wait_ms = smaller(wait_ms, place_evacuated(controller, state, now_ms));
    return smaller(wait_ms, controller_affinity(controller, state, now_ms));
}
