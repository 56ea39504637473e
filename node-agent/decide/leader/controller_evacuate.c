/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which VM leaves a host next that is being drained, or whose storage has lost its disk. Several move at once, but not all: each gets its
 * share of the link, and a guest that writes faster than its share never gets away.
 * Those that take least time go first, so that at any moment as many as can be are away.
 */
#include <stdio.h>

#include "consensus/placement/placement.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/update/update.h"
#include "consensus/state/vm/migration_tries.h"
#include "node-agent/decide/leader/controller_private.h"
#include "proto/old_vmm.h"

/* To weigh what guests write against what they hold, a link has to be assumed: 1 Gbit/s,
 * for the faster it is, the less the order matters. */
#define ASSUMED_BYTES_PER_SECOND UINT64_C(125000000)
/* One that writes as fast as that, or faster, counts so many times what it holds. */
#define BUSY_FACTOR_MAX 16u
/* So many renewals of its lease a host has to find out how fast its guests write. */
#define MEASURE_RENEWALS 2u

/*
 * A replica move may take hours, so it does not begin because the replica's host has missed a renewal or a new leader has
 * not heard from it yet: the wish must last for a lease. Relief and returns have waited already.
 */
static bool may_move_replicas(const struct controller *controller, const struct cluster_state *state,
                              const Drover__VmRecord *vm, struct controller_try *attempt, uint64_t now_ms)
{
    const struct cluster_vms *pending = cluster_state_vms(state, CLUSTER_VMS_PENDING);
    unsigned count = 0;
    for (size_t i = 0; i < pending->count; i++) {
        count += pending->at[i]->owner_host_id == vm->owner_host_id;
    }
    if (attempt->remote_ms == 0 || now_ms - attempt->remote_last_ms > controller->timing.lease_ms) {
        attempt->remote_ms = now_ms;
    }
    attempt->remote_last_ms = now_ms;
    return count < CONTROLLER_PENDING_PER_HOST && vm->pending_migration == NULL &&
           controller_flights(controller) == 0 &&
           (now_ms - attempt->remote_ms >= controller->timing.lease_ms || !controller_must_move(controller, state, vm));
}

bool controller_migrate(struct controller *controller, const struct cluster_state *state, const Drover__VmRecord *vm,
                        uint64_t host_id, const struct controller_departure *departure, uint64_t now_ms)
{
    uint32_t level = cluster_state_view(state)->level;
    struct controller_try *attempt = controller_try_get(controller, vm->vm_id);
    struct placement_choice choice;
    struct placement_record record;
    bool remote = placement_replicas_are_missing(cluster_state_view(state), vm, host_id);
    if (attempt == NULL || attempt->proposal_id != 0 || now_ms < attempt->next_ms ||
        (vm->pending_migration != NULL && vm->pending_migration->order->target_host_id == host_id) ||
        (remote && !may_move_replicas(controller, state, vm, attempt, now_ms)) ||
        !controller_plan_confirm(controller, state, vm, host_id, now_ms, &choice)) {
        return false;
    }
    placement_record(&choice, departure->why, &record);
    Drover__MigrationBegin begin = DROVER__MIGRATION_BEGIN__INIT;
    begin.vm_id = vm->vm_id;
    begin.expected_epoch = vm->epoch;
    begin.target_host_id = host_id;
    begin.replicas_from_host_id = remote ? placement_replicas_source(cluster_state_view(state), vm) : 0;
    begin.placement = level >= 1 ? &record.placement : NULL;
    if (level >= MIGRATION_TRIES_LEVEL) {
        record.placement.cause = departure->cause;
    }
    if (level >= MIGRATION_TRIES_LEVEL && controller_must_move(controller, state, vm)) {
        record.placement.tries = migration_tries_made(vm) + 1;
        begin.max_downtime_ms = migration_tries_pause_ms(vm);
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
    command.migration_begin = &begin;
    attempt->move = true;
    attempt->host_id = host_id;
    attempt->proposal_id = controller_propose(controller, &command);
    return true;
}

/* The owner has said that the guest is there. One that has just ended must be given up,
 * not moved: each attempt would keep its owner from saying so. */
static bool seen_running(const struct controller *controller, const Drover__VmRecord *vm)
{
    uint64_t host_id = 0, at_ms = 0;
    const Drover__VmStatus *status = controller_observed(controller, vm->vm_id, &host_id, &at_ms);
    return status != NULL && host_id == vm->owner_host_id && status->epoch == vm->epoch &&
           (status->run_state == DROVER__VM_RUN_STATE__VM_RUN_RUNNING ||
            status->run_state == DROVER__VM_RUN_STATE__VM_RUN_PAUSED);
}

/* Nobody there would send the guest. */
static bool is_silent(const struct controller *controller, uint64_t host_id)
{
    for (unsigned i = 0; i < controller->host_count; i++) {
        if (controller->hosts[i].host_id == host_id) {
            return controller->hosts[i].suspect;
        }
    }
    return true;
}

bool controller_needs_restart(const struct controller *controller, const Drover__VmRecord *vm)
{
    uint64_t host_id = 0, at_ms = 0;
    const Drover__VmStatus *status = controller_observed(controller, vm->vm_id, &host_id, &at_ms);
    return status != NULL && (old_vmm_needs_restart(status) || status->memory_poisoned) && status->epoch == vm->epoch;
}

bool controller_may_move(const struct controller *controller, const Drover__VmRecord *vm)
{
    return vm->owner_host_id != 0 && vm->migration == NULL && !controller_needs_restart(controller, vm) &&
           !vm->spec->no_restart && !is_silent(controller, vm->owner_host_id) && vm->started_epoch == vm->epoch &&
           controller_wants_host(vm) && seen_running(controller, vm);
}

/* One of its disks is read and written on another host alone. */
static bool has_lost_copy(const Drover__ClusterState *view, const Drover__VmRecord *vm)
{
    bool lost = false;
    for (size_t i = 0; i <= vm->spec->n_disks && !lost; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(view, disk_id) : NULL;
        lost = disk != NULL && disk_has_failed_on(disk, vm->owner_host_id);
    }
    return lost;
}

/* False: nothing drives the VM off its host. This runs for every VM in every turn of the leader. */
static bool find_cause(const Drover__ClusterState *view, const Drover__VmRecord *vm, const Drover__HostRecord *owner,
                       struct controller_departure *ret_departure)
{
    ret_departure->excluded_hosts = 0;
    if (cluster_state_host_empties(owner)) {
        ret_departure->cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_DRAIN;
        ret_departure->excluded_hosts = placement_health_cut_off(view, owner, vm->spec);
        (void)snprintf(ret_departure->why, sizeof(ret_departure->why), "its host is being drained");
        return true;
    }
    if (has_lost_copy(view, vm)) {
        ret_departure->cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_REPLICA_LOST;
        ret_departure->excluded_hosts = placement_health_cut_off(view, owner, vm->spec);
        (void)snprintf(ret_departure->why, sizeof(ret_departure->why),
                       "the replica of its disk on host '%s' has failed: see 'drover storage list'", owner->name);
        return true;
    }
    return controller_grade_departure(view, vm, owner, ret_departure);
}

bool controller_departure(const struct controller *controller, const struct cluster_state *state,
                          const Drover__VmRecord *vm, struct controller_departure *ret_departure)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    return owner != NULL && find_cause(view, vm, owner, ret_departure) &&
           owner->leaving <= DROVER__HOST_LEAVING__HOST_LEAVING_MOVE &&
           owner->state == DROVER__HOST_STATE__HOST_STATE_UP && !selftest_owns_vm(view->selftest, vm->vm_id) &&
           vm->vm_id != update_drill_vm(view) && !migration_tries_exhausted(vm) && !migration_tries_cancelled(vm) &&
           controller_may_move(controller, vm);
}

/* A running VM whose host is being drained, or has lost its disk, and that is not on its way yet. */
bool controller_must_move(const struct controller *controller, const struct cluster_state *state,
                          const Drover__VmRecord *vm)
{
    struct controller_departure departure;
    return controller_departure(controller, state, vm, &departure);
}

unsigned controller_moves_to(const struct cluster_state *state, uint64_t host_id)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    unsigned count = 0;
    for (size_t i = 0; i < vms->count; i++) {
        count += vms->at[i]->migration->target_host_id == host_id;
    }
    return count;
}

struct departures {
    uint64_t host_id;
    unsigned count; /* moves under way, or proposed */
    bool waits;     /* until it is known how fast its guests write */
};

static void departure_add(struct departures departures[LIMIT_HOSTS], uint64_t host_id)
{
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        departures[i].count += departures[i].host_id == host_id;
    }
}

/* Of each host of the cluster. */
static void departures_count(struct controller *controller, const struct cluster_state *state,
                             struct departures departures[LIMIT_HOSTS])
{
    const Drover__ClusterState *view = cluster_state_view(state);
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        departures[i] = (struct departures){.host_id = i < view->n_hosts ? view->hosts[i]->host_id : 0};
    }
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    for (size_t i = 0; i < vms->count; i++) {
        departure_add(departures, vms->at[i]->owner_host_id);
    }
    for (unsigned i = 0; i < controller->try_count; i++) {
        const struct controller_try *attempt = &controller->tries[i];
        const Drover__VmRecord *vm = cluster_state_vm(state, attempt->vm_id);
        if (attempt->move && attempt->proposal_id != 0 && vm != NULL && vm->migration == NULL) {
            departure_add(departures, vm->owner_host_id);
        }
    }
}

static bool may_leave(const struct departures departures[LIMIT_HOSTS], uint64_t host_id)
{
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        if (departures[i].host_id == host_id) {
            return departures[i].count < CONTROLLER_MOVES_PER_HOST && !departures[i].waits;
        }
    }
    return false;
}

/* It shall move, and its host has not said yet how fast it writes. */
static bool is_unweighed(const struct controller *controller, const struct cluster_state *state,
                         const Drover__VmRecord *vm)
{
    uint64_t host_id = 0, at_ms = 0;
    if (vm->spec->container || !controller_must_move(controller, state, vm)) {
        return false;
    }
    const Drover__VmStatus *status = controller_observed(controller, vm->vm_id, &host_id, &at_ms);
    return status->run_state == DROVER__VM_RUN_STATE__VM_RUN_RUNNING && status->dirty_bytes_per_second == 0;
}

/*
 * A host that has just begun to drain is given a moment to measure its guests (host_vm.c
 * orders that): whoever went first before that would go in any order.
 */
static void departures_wait(struct controller *controller, const struct cluster_state *state, uint64_t now_ms,
                            struct departures departures[LIMIT_HOSTS], uint32_t *wait_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    for (size_t i = 0; i < view->n_hosts && i < LIMIT_HOSTS; i++) {
        struct controller_host *host = controller_host_get(controller, view->hosts[i]->host_id);
        if (host == NULL || !cluster_state_host_empties(view->hosts[i])) {
            if (host != NULL) {
                host->drained_ms = 0;
            }
            continue;
        }
        host->drained_ms = host->drained_ms != 0 ? host->drained_ms : now_ms;
        uint64_t until_ms = host->drained_ms + MEASURE_RENEWALS * (uint64_t)controller->timing.renew_ms;
        const struct cluster_vms *vms = cluster_state_host_vms(state, host->host_id);
        for (size_t v = 0; now_ms < until_ms && v < vms->count; v++) {
            departures[i].waits |=
                vms->at[v]->owner_host_id == host->host_id && is_unweighed(controller, state, vms->at[v]);
        }
        if (departures[i].waits && until_ms - now_ms < *wait_ms) {
            *wait_ms = (uint32_t)(until_ms - now_ms);
        }
    }
}

uint64_t controller_move_cost(const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    uint64_t bytes = vm->spec->memory_bytes;
    uint64_t dirty = 0;
    if (status != NULL && status->memory_resident_bytes != 0) {
        bytes = status->memory_resident_bytes;
    }
    if (status != NULL) {
        dirty = status->dirty_bytes_per_second;
    }
    /* Round after round it sends 1 + q + q^2 + ... of what it holds. */
    uint64_t left = dirty < ASSUMED_BYTES_PER_SECOND ? ASSUMED_BYTES_PER_SECOND - dirty : 0;
    double factor = left * BUSY_FACTOR_MAX <= ASSUMED_BYTES_PER_SECOND
                        ? BUSY_FACTOR_MAX
                        : (double)ASSUMED_BYTES_PER_SECOND / (double)left;
    return (uint64_t)((double)bytes * factor);
}

/* Of a VM that could begin to move now; UINT64_MAX: it can't. */
static uint64_t cost_now(struct controller *controller, const struct cluster_state *state, const Drover__VmRecord *vm,
                         uint64_t now_ms, uint32_t *wait_ms)
{
    const struct controller_try *attempt = controller_try_find(controller, vm->vm_id);
    if (!controller_must_move(controller, state, vm) || (attempt != NULL && attempt->proposal_id != 0)) {
        return UINT64_MAX;
    }
    if (attempt != NULL && now_ms < attempt->next_ms) {
        uint64_t left_ms = attempt->next_ms - now_ms;
        *wait_ms = left_ms < *wait_ms ? (uint32_t)left_ms : *wait_ms;
        return UINT64_MAX;
    }
    uint64_t host_id = 0;
    uint64_t at_ms = 0;
    return controller_move_cost(vm, controller_observed(controller, vm->vm_id, &host_id, &at_ms));
}

const Drover__VmRecord *controller_evacuate_next(struct controller *controller, const struct cluster_state *state,
                                                 uint64_t now_ms, uint32_t *wait_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    const Drover__VmRecord *best = NULL;
    uint64_t best_cost = UINT64_MAX;
    struct departures departures[LIMIT_HOSTS];
    departures_count(controller, state, departures);
    departures_wait(controller, state, now_ms, departures, wait_ms);
    for (size_t h = 0; h < view->n_hosts; h++) {
        const struct cluster_vms *vms = cluster_state_host_vms(state, view->hosts[h]->host_id);
        for (size_t i = 0; i < vms->count; i++) {
            const Drover__VmRecord *vm = vms->at[i];
            uint64_t cost = cost_now(controller, state, vm, now_ms, wait_ms);
            if (cost < best_cost && may_leave(departures, vm->owner_host_id)) {
                best = vm;
                best_cost = cost;
            }
        }
    }
    return best;
}
