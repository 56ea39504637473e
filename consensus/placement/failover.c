/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/failover.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/vm/late_writes.h"

#define STARTS_MAX 32768u /* that are planned for one number of simultaneous failures */

/* The cluster without some hosts. */
struct trial {
    const Drover__ClusterState *record;
    const struct placement_view *view;       /* of the cluster as it is */
    struct placement_map map;                /* likewise */
    uint32_t lost;                           /* bit i: the host at position i */
    bool aborted;                            /* migrations from lost hosts end before the fencing, and not after it */
    bool settled;                            /* running migrations count as finished */
    const struct placement_change *migrated; /* so does this one; NULL: none */
    uint64_t *places;                        /* placement_map.places; NULL: affinity rules are left out */
    unsigned stranded_count;
    struct failover_stranded first;
    struct failover_forecast *forecast; /* gets the stranded VMs of `host_id`; may be NULL */
    uint64_t host_id;
};

static bool is_lost(const struct trial *trial, uint64_t host_id)
{
    for (uint32_t lost = trial->lost; lost != 0; lost &= lost - 1) {
        if (trial->record->hosts[__builtin_ctz(lost)]->host_id == host_id) {
            return true;
        }
    }
    return false;
}

static bool is_left(const void *owner, uint64_t host_id)
{
    const struct trial *trial = owner;
    return !is_lost(trial, host_id) && trial->view->usable(trial->view->owner, host_id);
}

/* Whether the leader would look for another host once the VM's owner is fenced. */
static bool is_restarted(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    struct ha_released copy;
    return vm->spec->ha && !late_writes_block_failover(record, vm) &&
           placement_plan_needs_start(record, ha_release(vm, &copy));
}

void failover_expect(struct placement_plan *plan, const struct cluster_state *state, uint64_t host_id)
{
    const struct cluster_vms *vms = cluster_state_host_vms(state, host_id);
    for (size_t i = 0; i < vms->count; i++) {
        if (vms->at[i]->owner_host_id == host_id && is_restarted(cluster_state_view(state), vms->at[i])) {
            placement_plan_add(plan, (struct placement_request){
                                         .vm_id = vms->at[i]->vm_id, .need = PLACEMENT_NEED_START, .deferred = true});
        }
    }
}

/* ---- causes ---- */

/* What no choice of a host changes. */
static enum ha_cause cause_in_vm(const struct cluster_state *state, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    struct ha_released copy;
    Drover__VmWanted wanted = ha_release(vm, &copy)->wanted;
    if (owner == NULL || !vm->spec->ha || selftest_owns_vm(record->selftest, vm->vm_id) ||
        (wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING && wanted != DROVER__VM_WANTED__VM_WANTED_PAUSED)) {
        return HA_CAUSE_NONE;
    }
    if (late_writes_block_failover(record, vm)) {
        return HA_CAUSE_LATE_WRITES;
    }
    if (ha_local_disk(vm) != NULL) {
        return HA_CAUSE_LOCAL_DISK;
    }
    if (ha_single_disk(record, vm) != NULL) {
        return HA_CAUSE_SINGLE_REPLICA;
    }
    if (standby_bars(record, vm->vm_id)) {
        return HA_CAUSE_SITE;
    }
    return ha_untried_device(vm, owner) != NULL ? HA_CAUSE_DEVICE : HA_CAUSE_NONE;
}

static enum ha_cause cause_at_start(const struct trial *trial, const Drover__VmRecord *vm,
                                    const Drover__HostRecord *host)
{
    enum ha_cause cause = ha_obstacle(trial->record, vm, host);
    const Drover__VmFailure *failure = record_failure(vm, host->host_id);
    return cause == HA_CAUSE_NONE && failure != NULL && !failure->in_transit ? HA_CAUSE_START_FAILED : cause;
}

static enum ha_cause cause_of_refusal(Drover__PlacementRefusal refusal)
{
    switch (refusal) {
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE:
        return HA_CAUSE_RULE;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NOT_UP:
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NO_LEASE:
        return HA_CAUSE_OFFLINE;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING:
        return HA_CAUSE_MAINTENANCE;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MACHINE:
        return HA_CAUSE_MACHINE;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_PROCESSOR:
        return HA_CAUSE_CPU_MODEL;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK:
        return HA_CAUSE_NO_REPLICA;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY:
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE: /* the plan needs its memory for other VMs */
        return HA_CAUSE_MEMORY;
    default:
        return HA_CAUSE_NO_HOST;
    }
}

static struct failover_stranded explain(const struct trial *trial, const struct placement_map *map,
                                        const Drover__VmRecord *released)
{
    struct failover_stranded stranded = {.vm_id = released->vm_id, .cause = HA_CAUSE_NO_HOST};
    struct placement_choice choice;
    placement_map_judge(map, released, 0, &choice);
    for (unsigned i = 0; i < choice.count; i++) {
        const Drover__HostRecord *host = trial->record->hosts[i];
        enum ha_cause cause = cause_of_refusal(choice.verdicts[i].refusal);
        if (cause == HA_CAUSE_MEMORY && cause_at_start(trial, released, host) != HA_CAUSE_NONE) {
            cause = cause_at_start(trial, released, host);
        }
        if (cause > stranded.cause && !is_lost(trial, host->host_id)) {
            stranded.cause = cause;
            stranded.host_id = host->host_id;
        }
    }
    return stranded;
}

/* ---- one trial ---- */

static bool is_changed(const struct placement_change *change, uint64_t vm_id)
{
    bool changed = change->vm_id == vm_id;
    for (unsigned i = 0; i < PLACEMENT_GROUP_MAX - 1; i++) {
        changed = changed || change->partner_ids[i] == vm_id;
    }
    return changed;
}

static uint64_t place_of(const struct trial *trial, const Drover__VmRecord *vm)
{
    if (trial->migrated != NULL && is_changed(trial->migrated, vm->vm_id)) {
        return trial->migrated->to_host_id;
    }
    return trial->settled ? placement_place(vm) : vm->owner_host_id;
}

/* A migrating VM stays with its fenced source until the target has ended the migration. */
static bool is_late(const struct trial *trial, const Drover__VmRecord *vm)
{
    return !trial->settled && !trial->aborted && vm->migration != NULL &&
           !is_lost(trial, vm->migration->target_host_id);
}

static bool is_served(const struct trial *trial, const Drover__VmRecord *released, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(trial->map.state, host_id);
    return host != NULL && cause_at_start(trial, released, host) == HA_CAUSE_NONE;
}

static bool is_noted(const struct trial *trial, uint64_t vm_id)
{
    for (size_t i = trial->forecast->stranded_count; trial->aborted && i > 0; i--) {
        if (trial->forecast->stranded[i - 1].vm_id == vm_id) {
            return true;
        }
    }
    return false;
}

static void note_stranded(struct trial *trial, const struct placement_map *map, const struct placement_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        const Drover__VmRecord *vm = cluster_state_vm(map->state, plan->requests[i].vm_id);
        struct ha_released copy;
        const Drover__VmRecord *released = ha_release(vm, &copy);
        if (vm->owner_host_id == 0 || is_served(trial, released, plan->requests[i].host_id)) {
            continue;
        }
        if (trial->stranded_count++ == 0) {
            trial->first = explain(trial, map, released);
        }
        if (trial->forecast != NULL && vm->owner_host_id == trial->host_id && !is_noted(trial, vm->vm_id) &&
            cause_in_vm(map->state, vm) == HA_CAUSE_NONE) {
            trial->forecast->stranded[trial->forecast->stranded_count++] = explain(trial, map, released);
        }
    }
}

/* Frees the targets' memory of the migrations from lost hosts. Returns whether there are any. */
static bool abort_migrations(const struct trial *trial, struct placement_map *map)
{
    const struct cluster_vms *moving = cluster_state_vms(map->state, CLUSTER_VMS_MOVING);
    bool any = false;
    for (size_t i = 0; !trial->settled && i < moving->count; i++) {
        const Drover__VmRecord *vm = moving->at[i];
        long at = record_host_position(trial->record, placement_place(vm));
        if (at >= 0 && vm->spec->ha && is_lost(trial, vm->owner_host_id)) {
            placement_map_release(map, (size_t)at, vm->spec);
            any = true;
        }
    }
    return any;
}

/* Carries the plan out, and plans for the VMs that it has left and those whose migrations end afterwards. */
static int plan_late(const struct trial *trial, struct placement_map *map, struct placement_plan *plan)
{
    size_t kept = 0;
    for (size_t i = 0; i < plan->count; i++) {
        const struct placement_request request = plan->requests[i];
        struct ha_released copy;
        const Drover__VmRecord *released = ha_release(cluster_state_vm(map->state, request.vm_id), &copy);
        if (is_served(trial, released, request.host_id)) {
            placement_map_add(map, (size_t)record_host_position(trial->record, request.host_id), released->spec);
        } else {
            plan->requests[kept++] = request;
        }
    }
    plan->count = kept;
    (void)abort_migrations(trial, map); /* there are some */
    const struct cluster_vms *moving = cluster_state_vms(map->state, CLUSTER_VMS_MOVING);
    for (size_t i = 0; i < moving->count; i++) {
        const Drover__VmRecord *vm = moving->at[i];
        if (is_lost(trial, vm->owner_host_id) && is_late(trial, vm) && is_restarted(trial->record, vm)) {
            placement_plan_add(plan, (struct placement_request){.vm_id = vm->vm_id, .need = PLACEMENT_NEED_START});
        }
    }
    return placement_plan_solve_map(plan, map);
}

static int play_once(struct trial *trial, struct placement_map map)
{
    const struct placement_view left = {is_left, trial};
    CLEANUP(placement_plan_done)
    struct placement_plan plan = {.without_rules = trial->places == NULL};
    bool late = false;
    map.view = &left;
    map.places = trial->places;
    for (size_t i = 0; i < trial->record->n_vms; i++) {
        const Drover__VmRecord *vm = trial->record->vms[i];
        bool falls = is_lost(trial, place_of(trial, vm)) && is_restarted(trial->record, vm);
        if (trial->places != NULL) {
            trial->places[i] = falls && !is_late(trial, vm) ? 0 : placement_place(vm);
        }
        if (falls && is_late(trial, vm)) {
            late = true;
        } else if (falls) {
            placement_plan_add(&plan, (struct placement_request){.vm_id = vm->vm_id, .need = PLACEMENT_NEED_START});
        }
    }
    if (plan.count > 0 || late) {
        placement_plan_add_starts(&plan, map.state);
    }
    plan.any_hosts = !late; /* else they decide what is left for the late ones */
    int rv = placement_plan_solve_map(&plan, &map);
    rv = rv == 0 && late ? plan_late(trial, &map, &plan) : rv;
    note_stranded(trial, &map, &plan);
    return rv;
}

/* Nobody knows when a migration's target gives up, so a VM must get a host in either case. */
static int play(struct trial *trial)
{
    struct placement_map map = trial->map;
    trial->stranded_count = 0;
    trial->aborted = false;
    int rv = play_once(trial, map);
    trial->aborted = abort_migrations(trial, &map);
    return rv == 0 && trial->aborted ? play_once(trial, map) : rv;
}

static void trial_init(struct trial *trial, const struct cluster_state *state, const struct placement_view *view)
{
    static const uint32_t nobody = 0;
    *trial = (struct trial){.record = cluster_state_view(state), .view = view};
    placement_map_init(&trial->map, state, view);
    placement_map_unreserve(&trial->map);
    trial->map.companions = &nobody; /* the plan adds the affinity rules itself */
}

/* ---- all of them ---- */

/* A fenced host still owns the VMs that wait for its power-off, or for the end of a migration. */
static uint32_t hosts_that_can_fail(const struct trial *trial)
{
    uint32_t hosts = 0;
    for (size_t i = 0; i < trial->record->n_hosts && i < LIMIT_HOSTS; i++) {
        const Drover__HostRecord *host = trial->record->hosts[i];
        bool counts = host->state == DROVER__HOST_STATE__HOST_STATE_UP ||
                      cluster_state_host_vms(trial->map.state, host->host_id)->count > 0;
        hosts |= (uint32_t)(counts && !host->witness) << i;
    }
    return hosts;
}

/* Their VMs are about to need the same capacity. */
static uint32_t hosts_without_lease(const struct trial *trial)
{
    uint32_t hosts = 0;
    for (size_t i = 0; i < trial->record->n_hosts && i < LIMIT_HOSTS; i++) {
        hosts |= (uint32_t)!trial->view->usable(trial->view->owner, trial->record->hosts[i]->host_id) << i;
    }
    return hosts & hosts_that_can_fail(trial);
}

static int compare_stranded(const void *left, const void *right)
{
    const struct failover_stranded *one = left, *other = right;
    return (one->vm_id > other->vm_id) - (one->vm_id < other->vm_id);
}

static int play_each_host(struct trial trial, struct failover_forecast *forecast)
{
    for (size_t i = 0; i < trial.record->n_vms; i++) {
        const struct failover_stranded stranded = {.vm_id = trial.record->vms[i]->vm_id,
                                                   .cause = cause_in_vm(trial.map.state, trial.record->vms[i])};
        if (stranded.cause != HA_CAUSE_NONE) {
            forecast->stranded[forecast->stranded_count++] = stranded;
        }
    }
    trial.forecast = forecast;
    trial.places = calloc(trial.record->n_vms + 1, sizeof(*trial.places));
    int rv = trial.places != NULL ? 0 : -ENOMEM;
    for (uint32_t hosts = hosts_that_can_fail(&trial); rv == 0 && hosts != 0; hosts &= hosts - 1) {
        trial.host_id = trial.record->hosts[__builtin_ctz(hosts)]->host_id;
        trial.lost = (hosts & -hosts) | hosts_without_lease(&trial);
        rv = play(&trial);
    }
    free(trial.places);
    qsort(forecast->stranded, forecast->stranded_count, sizeof(forecast->stranded[0]), compare_stranded);
    return rv;
}

static bool is_affordable(const struct trial *trial, unsigned count)
{
    uint64_t hosts = (uint64_t)__builtin_popcount(hosts_that_can_fail(trial)), trials = 1;
    for (unsigned i = 0; i < count && i < hosts; i++) {
        trials = trials * (hosts - i) / (i + 1);
    }
    uint64_t waiting = cluster_state_vms(trial->map.state, CLUSTER_VMS_STARTING)->count;
    return hosts == 0 || trials * (trial->record->n_vms * count / hosts + waiting) <= STARTS_MAX;
}

/* Ends at the first set of so many hosts that strands a VM. */
static int play_sets(struct trial *trial, unsigned count, struct failover_forecast *forecast)
{
    uint32_t silent = hosts_without_lease(trial), hosts = hosts_that_can_fail(trial) & ~silent;
    int rv = 0;
    for (uint32_t lost = 1; rv == 0 && lost <= hosts && trial->stranded_count == 0; lost++) {
        if ((lost & ~hosts) == 0 && (unsigned)__builtin_popcount(lost) == count) {
            trial->lost = lost | silent;
            rv = play(trial);
        }
    }
    if (trial->stranded_count == 0) {
        forecast->losses = count;
        return rv;
    }
    forecast->limit = trial->first;
    for (uint32_t lost = trial->lost & hosts, i = 0; lost != 0; lost &= lost - 1) {
        forecast->limit_host_ids[i++] = trial->record->hosts[__builtin_ctz(lost)]->host_id;
    }
    return rv;
}

int failover_forecast(const struct cluster_state *state, const struct placement_view *view, unsigned most,
                      struct failover_forecast *ret_forecast)
{
    struct trial trial;
    trial_init(&trial, state, view);
    *ret_forecast = (struct failover_forecast){0};
    int rv = play_each_host(trial, ret_forecast);
    if (ret_forecast->stranded_count > 0) {
        ret_forecast->limit = ret_forecast->stranded[0];
        ret_forecast->limit_host_ids[0] = cluster_state_vm(state, ret_forecast->limit.vm_id)->owner_host_id;
        return rv;
    }
    ret_forecast->losses = most > 0 ? 1 : 0;
    for (unsigned count = 2; rv == 0 && count <= most && count <= FAILOVER_LOSSES_MAX && trial.stranded_count == 0 &&
                             is_affordable(&trial, count);
         count++) {
        rv = play_sets(&trial, count, ret_forecast);
    }
    return rv;
}

const struct failover_stranded *failover_find(const struct failover_forecast *forecast, uint64_t vm_id)
{
    const struct failover_stranded key = {.vm_id = vm_id};
    return bsearch(&key, forecast->stranded, forecast->stranded_count, sizeof(key), compare_stranded);
}

bool failover_allows(const struct cluster_state *state, const struct placement_view *view,
                     const struct placement_change *change)
{
    struct trial now;
    trial_init(&now, state, view);
    now.settled = true;
    struct trial then = now;
    then.map.change = change;
    then.migrated = change->from_host_id == 0 || change->follows ? change : NULL;
    for (size_t i = 0; then.migrated != NULL && i < now.record->n_vms; i++) {
        const Drover__VmRecord *vm = now.record->vms[i];
        if (is_changed(change, vm->vm_id)) {
            placement_map_release(&then.map, (size_t)record_host_position(now.record, vm->owner_host_id), vm->spec);
            placement_map_take(&then.map, (size_t)record_host_position(now.record, change->to_host_id), vm->spec);
        }
    }
    for (uint32_t hosts = hosts_that_can_fail(&now); hosts != 0; hosts &= hosts - 1) {
        now.lost = then.lost = hosts & -hosts;
        if (play(&then) != 0 ||
            (then.stranded_count > 0 && (play(&now) != 0 || then.stranded_count > now.stranded_count))) {
            return false;
        }
    }
    return true;
}
