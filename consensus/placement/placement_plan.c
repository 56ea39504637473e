/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/placement_plan.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/placement/affinity.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/ha.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/placement/planner.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/write_cache.h"
#include "consensus/state/update/update.h"
#include "consensus/state/vm/vm_hold.h"

/* What speaks against a host, the gravest first. A broken affinity rule, PLANNER_RULE_COST, follows COST_EVACUATE. */
#define COST_FAILURE   (UINT32_C(1) << 25) /* each time that the host failed to start or receive the VM */
#define COST_DRAINING  (UINT32_C(1) << 24) /* it is in maintenance mode, and only holds the place of a restarting VM */
#define COST_CROWDED   (UINT32_C(1) << 22) /* it has fewer CPUs than the VM, or no memory but its huge pages */
#define COST_EVACUATE  (UINT32_C(1) << 21) /* it is graded evacuate, or an uplink that the VM needs is down */
#define COST_REPLICAS  (UINT32_C(1) << 14) /* the VM's replicas must move there first, and one more for each GiB */
#define COST_AWAY      (UINT32_C(1) << 12) /* the VM is restarted, or returns, and this is not its host */
#define COST_AVOID     (UINT32_C(3) << 10) /* it is graded avoid */
#define COST_UNLIKE    (UINT32_C(1) << 11) /* its CPU may lack a feature of the running guest */
#define COST_BY_HAND   (UINT32_C(1) << 10) /* the migration would undo an administrator's choice of a host */
#define COST_MIGRATION 1u                  /* of an optional migration, and as much again for each GiB */
#define FAILURES_MAX   64u
#define MIGRATION_MAX  1000u
#define REPLICAS_MAX   (COST_REPLICAS - 1)
#define FAILURES_FEW   2u /* so often a host with a replica may fail before the replicas move */

#define RANK_DEFERRED (UINT32_C(1) << 20) /* behind all needs */
#define PRIORITY_NONE UINT16_MAX
#define NOT_PLANNED   UINT32_MAX

struct builder {
    const Drover__ClusterState *record;
    struct placement_map map;
    struct placement_plan *plan;
    uint32_t *numbers; /* by a VM's position in the state: the number of its request, or NOT_PLANNED */
    struct planner_problem problem;
    size_t first; /* the request of the problem's first VM; those before it are promises */
    struct planner_rule *rules;
    size_t rule_capacity;
    const struct placement_replicas *replicas; /* NULL: only hosts with a replica count */
    bool no_memory;
};

static void builder_done(struct builder *builder)
{
    free(builder->numbers);
    free(builder->problem.vms);
    free(builder->rules);
}

uint32_t placement_plan_priority(const Drover__VmSpec *spec)
{
    return spec->ha_priority != 0 ? spec->ha_priority : spec->start_order != 0 ? spec->start_order : PRIORITY_NONE;
}

/* Room for one more element, or NULL with the array as it was. */
static void *grown(void *array, size_t count, size_t *capacity, size_t size)
{
    if (count < *capacity) {
        return array;
    }
    size_t larger = *capacity == 0 ? 16 : 2 * *capacity;
    void *moved = reallocarray(array, larger, size);
    *capacity = moved != NULL ? larger : *capacity;
    return moved;
}

void placement_plan_add(struct placement_plan *plan, struct placement_request request)
{
    struct placement_request *requests = grown(plan->requests, plan->count, &plan->capacity, sizeof(request));
    if (requests == NULL) {
        plan->no_memory = true;
        return;
    }
    plan->requests = requests;
    plan->requests[plan->count++] = request;
}

bool placement_plan_needs_start(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    return vm->owner_host_id == 0 &&
           (vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED) &&
           !standby_bars(record, vm->vm_id) && !selftest_owns_vm(record->selftest, vm->vm_id);
}

void placement_plan_add_starts(struct placement_plan *plan, const struct cluster_state *state)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_STARTING);
    for (size_t i = 0; i < vms->count; i++) {
        uint64_t vm_id = vms->at[i]->vm_id;
        if (placement_plan_needs_start(record, vms->at[i])) {
            placement_plan_add(plan, (struct placement_request){.vm_id = vm_id, .need = PLACEMENT_NEED_START});
        }
    }
}

void placement_plan_add_drain(struct placement_plan *plan, const struct cluster_state *state, uint64_t host_id)
{
    const struct cluster_vms *vms = cluster_state_host_vms(state, host_id);
    for (size_t i = 0; i < vms->count; i++) {
        if (vms->at[i]->owner_host_id == host_id && vms->at[i]->migration == NULL && !vms->at[i]->spec->no_restart) {
            uint32_t cut_off = placement_health_cut_off(cluster_state_view(state), cluster_state_host(state, host_id),
                                                        vms->at[i]->spec);
            placement_plan_add(plan, (struct placement_request){.vm_id = vms->at[i]->vm_id,
                                                                .need = PLACEMENT_NEED_LEAVE,
                                                                .excluded_hosts = cut_off});
        }
    }
}

/* ---- the order --------------------------------------------------------------------- */

static int compare_requests(const void *one, const void *other)
{
    const struct placement_request *a = one, *b = other;
    if (a->rank != b->rank) {
        return a->rank < b->rank ? -1 : 1;
    }
    return (a->vm_id > b->vm_id) - (a->vm_id < b->vm_id);
}

static const Drover__VmRecord *as_planned(const struct placement_request *request, const Drover__VmRecord *vm,
                                          struct ha_released *copy)
{
    return request->need == PLACEMENT_NEED_START ? ha_release(vm, copy) : vm;
}

/* Drops the requests for VMs that are gone or named twice, and sorts the others. */
static void sort_requests(struct builder *builder)
{
    struct placement_plan *plan = builder->plan;
    size_t kept = 0;
    for (size_t i = 0; i < builder->record->n_vms; i++) {
        builder->numbers[i] = NOT_PLANNED;
    }
    for (size_t i = 0; i < plan->count; i++) {
        struct placement_request request = plan->requests[i];
        long at = record_vm_position(builder->record, request.vm_id);
        if (at < 0 || builder->numbers[at] != NOT_PLANNED) {
            continue;
        }
        builder->numbers[at] = 0;
        builder->first += request.need == PLACEMENT_NEED_PROMISED;
        struct ha_released copy;
        request.rank = (request.deferred ? RANK_DEFERRED : 0) | (uint32_t)request.need << 16 |
                       placement_plan_priority(as_planned(&request, builder->record->vms[at], &copy)->spec);
        plan->requests[kept++] = request;
    }
    plan->count = kept;
    qsort(plan->requests, plan->count, sizeof(*plan->requests), compare_requests);
    for (size_t i = 0; i < plan->count; i++) {
        builder->numbers[record_vm_position(builder->record, plan->requests[i].vm_id)] = (uint32_t)i;
    }
}

/* ---- costs ------------------------------------------------------------------------- */

static bool may_stay(const struct placement_request *request)
{
    return request->need == PLACEMENT_NEED_RETURN || request->need == PLACEMENT_NEED_REPAIR;
}

/* The host that the VM belongs on; 0: any. */
static uint64_t home_of(const Drover__VmRecord *vm, enum placement_need need)
{
    uint64_t home = vm->home_host_id != 0 || need != PLACEMENT_NEED_START ? vm->home_host_id : vm->restart_host_id;
    return need != PLACEMENT_NEED_LEAVE && placement_failures(vm, home) == 0 ? home : 0;
}

static uint32_t migration_cost(const Drover__VmRecord *vm)
{
    uint64_t gib = vm->spec->memory_bytes >> 30;
    return COST_MIGRATION * (1 + (uint32_t)(gib < MIGRATION_MAX ? gib : MIGRATION_MAX)) +
           (placement_is_by_hand(vm) ? COST_BY_HAND : 0);
}

static uint32_t host_cost(const Drover__VmRecord *vm, const struct placement_request *request,
                          const Drover__HostRecord *host, const struct placement_verdict *verdict)
{
    char reason[CPU_TRAITS_REASON_SIZE];
    uint64_t home = home_of(vm, request->need);
    uint32_t away = home != 0 && home != host->host_id && !vm_hold_is_on(vm, host->host_id) ? COST_AWAY : 0;
    if (may_stay(request) && host->host_id == vm->owner_host_id) {
        return away + (placement_rules_host_allowed(vm->spec, host->name) ? 0 : PLANNER_RULE_COST);
    }
    if (verdict->refusal != DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE ||
        (verdict->unlike && (placement_map_traps(vm, host) || placement_processor_refuses(vm, host, reason)))) {
        return PLANNER_NEVER;
    }
    bool crowded = verdict->crowded && host->host_id != home;
    uint32_t graded = verdict->grade == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE ? COST_EVACUATE
                      : verdict->grade == DROVER__HOST_GRADE__HOST_GRADE_AVOID  ? COST_AVOID
                                                                                : 0;
    if (may_stay(request)) {
        bool suits = (host->host_id == home && graded != COST_EVACUATE) ||
                     (request->need == PLACEMENT_NEED_REPAIR && verdict->failures == 0 && !crowded &&
                      !verdict->unlike && !verdict->tight && graded == 0);
        return suits ? away + migration_cost(vm) : PLANNER_NEVER;
    }
    return (verdict->failures < FAILURES_MAX ? verdict->failures : FAILURES_MAX) * COST_FAILURE +
           (cluster_state_host_empties(host) ? COST_DRAINING : 0) + (crowded || verdict->in_pool ? COST_CROWDED : 0) +
           graded + away + (verdict->unlike ? COST_UNLIKE : 0);
}

/* A shutdown never waits for a replica move, and an update waits for none that merely takes a VM home. */
static bool may_move_replicas(const struct builder *builder, const struct placement_request *request,
                              const Drover__VmRecord *vm)
{
    const Drover__HostRecord *owner = cluster_state_host(builder->map.state, vm->owner_host_id);
    return builder->record->level >= REPLICA_MOVE_LEVEL && owner != NULL &&
           owner->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO &&
           (request->need == PLACEMENT_NEED_LEAVE ||
            (request->need == PLACEMENT_NEED_RETURN && update_plan_open(builder->record) == NULL));
}

static uint32_t find_replica_targets(const struct builder *builder, const struct placement_request *request,
                                     const Drover__VmRecord *vm)
{
    if (builder->replicas == NULL || !may_move_replicas(builder, request, vm)) {
        return 0;
    }
    uint32_t failures = placement_failures(vm, placement_replicas_source(builder->record, vm));
    return failures == 0 || failures > FAILURES_FEW ? placement_replicas_targets(builder->replicas, vm) : 0;
}

/* With no other host, the start is tried anyway: a report may be out of date, and the host names the exact cause. */
static void avoid_obstacles(const struct builder *builder, const Drover__VmRecord *vm, struct planner_vm *planned)
{
    uint32_t possible = 0, obstructed = 0, failed = 0, isolated = 0;
    for (size_t i = 0; i < builder->record->n_hosts; i++) {
        if (planned->cost[i] != PLANNER_NEVER) {
            const Drover__VmFailure *failure = record_failure(vm, builder->record->hosts[i]->host_id);
            failed |= (uint32_t)(failure != NULL && !failure->in_transit) << i;
            possible |= UINT32_C(1) << i;
            enum ha_cause cause = ha_obstacle(builder->record, vm, builder->record->hosts[i]);
            obstructed |= (uint32_t)(cause != HA_CAUSE_NONE && cause != HA_CAUSE_NETWORK) << i;
            isolated |= (uint32_t)(cause == HA_CAUSE_NETWORK) << i;
        }
    }
    if ((obstructed | isolated) == possible) {
        planned->priority |= RANK_DEFERRED << 1;
    }
    if (obstructed == possible) {
        return;
    }
    /* To place more VMs, the planner would otherwise send this one to a host that has failed to start it. */
    obstructed |= (obstructed | failed) != possible ? failed : 0;
    /* Running without one network is better than not running. */
    obstructed |= (obstructed | failed | isolated) != possible ? isolated : 0;
    for (; obstructed != 0; obstructed &= obstructed - 1) {
        planned->cost[__builtin_ctz(obstructed)] = PLANNER_NEVER;
    }
}

static void describe_vm(const struct builder *builder, const struct placement_request *request,
                        struct planner_vm *ret_vm)
{
    struct ha_released copy;
    Drover__VmRecord vm = *as_planned(request, cluster_state_vm(builder->map.state, request->vm_id), &copy);
    struct placement_choice choice;
    struct placement_map map = builder->map;
    map.moved_replicas = find_replica_targets(builder, request, &vm);
    placement_map_judge(&map, &vm, vm.owner_host_id, &choice);
    uint64_t cache_bytes = write_cache_memory_bytes(builder->record, vm.spec);
    *ret_vm = (struct planner_vm){
        .memory_bytes = vm.spec->memory_bytes + cache_bytes,
        .unpooled_bytes = vm.spec->huge_pages ? cache_bytes : 0,
        .pool = vm.spec->huge_pages ? PLANNER_POOL_HUGE : PLANNER_POOL_ORDINARY,
        .priority = request->rank,
        .current = may_stay(request) ? (int)record_host_position(builder->record, vm.owner_host_id) : PLANNER_NO_HOST,
    };
    uint64_t gib = map.moved_replicas != 0 ? placement_replicas_size(builder->record, &vm) >> 30 : 0;
    for (unsigned i = 0; i < choice.count; i++) {
        bool excluded = (request->excluded_hosts >> i & 1) != 0 && (int)i != ret_vm->current;
        ret_vm->cost[i] =
            excluded ? PLANNER_NEVER : host_cost(&vm, request, builder->record->hosts[i], &choice.verdicts[i]);
        if ((map.moved_replicas >> i & 1) != 0 && ret_vm->cost[i] != PLANNER_NEVER && !may_stay(request)) {
            ret_vm->cost[i] += COST_REPLICAS + (uint32_t)(gib < REPLICAS_MAX ? gib : REPLICAS_MAX);
        }
    }
    if (request->need == PLACEMENT_NEED_START && vm.hold != NULL) {
        /* Its memory is held there, and its cost there says whether any more that it needs is free. */
        ret_vm->current = (int)record_host_position(builder->record, vm.hold->host_id);
    }
    if (request->need == PLACEMENT_NEED_START) {
        avoid_obstacles(builder, &vm, ret_vm);
    }
    if (request->need == PLACEMENT_NEED_LEAVE && vm.pending_migration != NULL && map.reserves) {
        /* Its memory is reserved there, so it needs none that is free. */
        ret_vm->current = (int)record_host_position(builder->record, vm.pending_migration->order->target_host_id);
    }
}

/* ---- rules ------------------------------------------------------------------------- */

/* NULL: the plan does not choose this VM's host, and `ret_host_id` is where it counts (0: nowhere). */
static struct planner_vm *find_planned(const struct builder *builder, const Drover__VmRecord *vm, uint64_t *ret_host_id)
{
    long at = record_vm_position(builder->record, vm->vm_id);
    uint32_t number = builder->numbers[at];
    if (number != NOT_PLANNED && number >= builder->first) {
        return &builder->problem.vms[number - builder->first];
    }
    *ret_host_id = number != NOT_PLANNED         ? builder->plan->requests[number].host_id
                   : builder->map.places != NULL ? builder->map.places[at]
                                                 : placement_place(vm);
    return NULL;
}

static void add_rule(void *owner, const struct affinity_rule *rule)
{
    struct builder *builder = owner;
    struct planner_problem *problem = &builder->problem;
    bool together = rule->kind == AFFINITY_TOGETHER;
    uint64_t fixed_host_id = 0;
    struct planner_vm *one = find_planned(builder, rule->vm, &fixed_host_id);
    struct planner_vm *other = find_planned(builder, rule->other, &fixed_host_id);
    if (one != NULL && other != NULL) {
        struct planner_rule *rules =
            grown(builder->rules, problem->rule_count, &builder->rule_capacity, sizeof(*rules));
        builder->no_memory |= rules == NULL;
        if (rules != NULL) {
            problem->rules = builder->rules = rules;
            rules[problem->rule_count++] =
                (struct planner_rule){(uint32_t)(one - problem->vms), (uint32_t)(other - problem->vms), together};
        }
        return;
    }
    struct planner_vm *planned = one != NULL ? one : other;
    for (unsigned i = 0; planned != NULL && fixed_host_id != 0 && i < problem->host_count; i++) {
        bool broken = (builder->record->hosts[i]->host_id == fixed_host_id) != together;
        if (broken && planned->cost[i] < PLANNER_NEVER - PLANNER_RULE_COST) {
            planned->cost[i] += PLANNER_RULE_COST;
        }
    }
}

/* ---- the plan ---------------------------------------------------------------------- */

static void describe_hosts(struct builder *builder)
{
    const Drover__ClusterState *record = builder->record;
    for (size_t i = 0; i < builder->first; i++) {
        const struct placement_request *promise = &builder->plan->requests[i];
        const Drover__VmRecord *vm = cluster_state_vm(builder->map.state, promise->vm_id);
        long at = record_host_position(record, promise->host_id);
        if (at >= 0 && placement_place(vm) != promise->host_id && vm->owner_host_id != promise->host_id &&
            !vm_hold_covers(vm, promise->host_id)) {
            placement_map_add(&builder->map, (size_t)at, vm->spec);
        }
    }
    /* The costs still keep other VMs from the reserved memory, one by one. */
    struct placement_map map = builder->map;
    for (size_t i = builder->first; map.reserves && i < builder->plan->count; i++) {
        if (placement_map_overrides(cluster_state_vm(map.state, builder->plan->requests[i].vm_id))) {
            placement_map_unreserve(&map);
        }
    }
    builder->problem.host_count = (unsigned)record->n_hosts;
    for (size_t i = 0; i < record->n_hosts; i++) {
        uint64_t used_bytes = map.used_bytes[i], bytes = record->hosts[i]->memory_bytes;
        builder->problem.free_bytes[i] = bytes > used_bytes ? bytes - used_bytes : 0;
        builder->problem.pool_bytes[PLANNER_POOL_ORDINARY][i] = placement_map_of_kind(&map, i, false);
        builder->problem.pool_bytes[PLANNER_POOL_HUGE][i] = placement_map_of_kind(&map, i, true);
    }
}

static bool is_served(const struct planner_vm *vm)
{
    return vm->host != PLANNER_NO_HOST && vm->cost[vm->host] < COST_FAILURE;
}

static void take_hosts(struct builder *builder)
{
    for (size_t i = 0; i < builder->problem.vm_count; i++) {
        int host = builder->problem.vms[i].host;
        builder->plan->requests[builder->first + i].host_id =
            host != PLANNER_NO_HOST ? builder->record->hosts[host]->host_id : 0;
    }
}

/* A VM that would otherwise stay down, or on a failing host, may count on huge pages that it cannot use. */
static int solve_into_pools(struct builder *builder)
{
    struct planner_problem *problem = &builder->problem;
    bool pools = false, waiting = false, better = false;
    for (unsigned i = 0; i < problem->host_count; i++) {
        pools = pools || problem->pool_bytes[PLANNER_POOL_ORDINARY][i] < problem->free_bytes[i];
    }
    for (size_t i = 0; pools && i < problem->vm_count; i++) {
        struct planner_vm *vm = &problem->vms[i];
        if (vm->pool == PLANNER_POOL_ORDINARY && vm->current == PLANNER_NO_HOST) {
            vm->pool = PLANNER_POOL_NONE;
            waiting = waiting || !is_served(vm);
        }
    }
    int rv = waiting ? planner_solve(problem) : 0;
    for (size_t i = 0; waiting && rv == 0 && i < problem->vm_count; i++) {
        const struct placement_request *request = &builder->plan->requests[builder->first + i];
        long before = record_host_position(builder->record, request->host_id);
        better =
            better || (is_served(&problem->vms[i]) && (before < 0 || problem->vms[i].cost[before] >= COST_FAILURE));
    }
    if (better) {
        take_hosts(builder);
    }
    return rv;
}

static int solve_once(struct builder *builder)
{
    struct placement_plan *plan = builder->plan;
    struct planner_problem *problem = &builder->problem;
    problem->vm_count = plan->count - builder->first;
    problem->rule_count = 0;
    for (size_t i = 0; i < problem->vm_count; i++) {
        describe_vm(builder, &plan->requests[builder->first + i], &problem->vms[i]);
    }
    if (!plan->without_rules) {
        affinity_each_pair(builder->map.state, add_rule, builder);
    }
    problem->good_cost = plan->any_hosts ? COST_FAILURE : 0;
    int rv = builder->no_memory ? -ENOMEM : planner_solve(problem);
    if (rv != 0) {
        return rv;
    }
    take_hosts(builder);
    return 0;
}

/* The hosts with replicas leave a VM without a good target. */
static bool wants_replica_moves(const struct builder *builder)
{
    for (size_t i = 0; builder->record->n_disks > 0 && i < builder->problem.vm_count; i++) {
        const struct planner_vm *planned = &builder->problem.vms[i];
        const struct placement_request *request = &builder->plan->requests[builder->first + i];
        bool poor = planned->host == PLANNER_NO_HOST || planned->cost[planned->host] >= COST_AWAY;
        if (poor && may_move_replicas(builder, request, cluster_state_vm(builder->map.state, request->vm_id))) {
            return true;
        }
    }
    return false;
}

static int solve(struct builder *builder)
{
    struct placement_replicas replicas;
    sort_requests(builder);
    describe_hosts(builder);
    int rv = solve_once(builder);
    if (rv == 0 && wants_replica_moves(builder)) {
        placement_replicas_init(&replicas, builder->map.state);
        builder->replicas = &replicas;
        rv = solve_once(builder);
        builder->replicas = NULL;
    }
    return rv != 0 ? rv : solve_into_pools(builder);
}

int placement_plan_solve_map(struct placement_plan *plan, const struct placement_map *map)
{
    static const uint32_t nobody = 0;
    if (plan->count == 0 && !plan->no_memory) {
        return 0;
    }
    CLEANUP(builder_done)
    struct builder builder = {.record = cluster_state_view(map->state), .map = *map, .plan = plan};
    builder.map.companions = &nobody; /* the rules are added by pairs, which takes far less time */
    builder.map.companion_count = 0;
    builder.numbers = calloc(builder.record->n_vms + 1, sizeof(*builder.numbers));
    builder.problem.vms = calloc(plan->count + 1, sizeof(*builder.problem.vms));
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    int rv = plan->no_memory || builder.numbers == NULL || builder.problem.vms == NULL ? -ENOMEM : solve(&builder);
    if (rv != 0) {
        placement_plan_done(plan);
    }
    return rv;
}

int placement_plan_solve(struct placement_plan *plan, const struct cluster_state *state,
                         const struct placement_view *view)
{
    struct placement_map map;
    placement_map_init(&map, state, view);
    return placement_plan_solve_map(plan, &map);
}

const struct placement_request *placement_plan_find(const struct placement_plan *plan, uint64_t vm_id)
{
    for (size_t i = 0; i < plan->count; i++) {
        if (plan->requests[i].vm_id == vm_id) {
            return &plan->requests[i];
        }
    }
    return NULL;
}

int placement_plan_explain(const struct cluster_state *state, const struct placement_view *view,
                           const Drover__VmRecord *vm, struct error *err)
{
    char needed[DISK_SIZE_TEXT_SIZE];
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    uint32_t cut_off = owner != NULL ? placement_health_cut_off(cluster_state_view(state), owner, vm->spec) : 0;
    if (cut_off != 0 && placement_plan_is_excluded(state, view, vm, cut_off)) {
        return error_refuse(
            err, DROVER_ENOCAPACITY, "no_host_available",
            "each host that could take VM '%s{vm}' has lost the uplink of its network: repair one ('drover "
            "node health'), or choose a host with 'drover vm migrate'",
            vm->spec->name);
    }
    uint64_t host_id = placement_choose(state, view, vm, vm->owner_host_id, err);
    if (host_id == 0 && owner != NULL && owner->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO &&
        placement_replicas_explain(state, view, vm, err)) {
        return err->code;
    }
    if (host_id == 0 || placement_check(state, view, vm, host_id, err) != 0) {
        return err->code;
    }
    return error_refuse(
        err, DROVER_ENOCAPACITY, "memory_planned_for_others",
        "VM '%s{vm}' needs %s of memory, and the free memory is needed for other VMs: stop a VM, or raise "
        "its priority ('drover vm set %s --ha-priority 1')",
        vm->spec->name, disk_capacity_size_text(vm->spec->memory_bytes, needed), vm->spec->name);
}

bool placement_plan_is_excluded(const struct cluster_state *state, const struct placement_view *view,
                                const Drover__VmRecord *vm, uint32_t excluded_hosts)
{
    struct placement_choice choice;
    struct placement_replicas replicas;
    placement_replicas_init(&replicas, state);
    placement_judge_moved(state, view, vm, placement_replicas_targets(&replicas, vm), &choice);
    for (unsigned i = 0; i < choice.count; i++) {
        if (choice.verdicts[i].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE &&
            (excluded_hosts >> i & 1) == 0) {
            return false;
        }
    }
    return choice.host_id != 0;
}

void placement_plan_done(struct placement_plan *plan)
{
    free(plan->requests);
    *plan = (struct placement_plan){0};
}
