/* SPDX-License-Identifier: Apache-2.0 */
/* Which host shall run a VM. */

#include "consensus/placement/placement.h"

#include <string.h>

#include "base/err.h"
#include "consensus/events/reason.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/memory_budget.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/bridges.h"
#include "consensus/state/network/network_reach.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/write_cache.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/vm_hold.h"
#include "proto/machine.h"
#include "proto/old_vmm.h"

uint64_t placement_place(const Drover__VmRecord *vm)
{
    return vm->migration != NULL ? vm->migration->target_host_id : vm->owner_host_id;
}

bool placement_is_by_hand(const Drover__VmRecord *vm)
{
    return vm->placement == NULL || (vm->placement->cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED &&
                                     vm->placement->host_id == vm->owner_host_id);
}

bool placement_is_flawless(const struct placement_verdict *verdict)
{
    return verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE && verdict->failures == 0 &&
           !verdict->crowded && !verdict->unlike && !verdict->tight && !verdict->in_pool && verdict->unmet == 0 &&
           verdict->grade == DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
}

/* Unlike a VMM's overhead, its write caches count against the host's hard limit. */
static uint64_t cache_bytes(const struct placement_map *map, const Drover__VmSpec *spec)
{
    return spec != NULL ? write_cache_memory_bytes(cluster_state_view(map->state), spec) : 0;
}

void placement_map_take(struct placement_map *map, size_t at, const Drover__VmSpec *spec)
{
    map->used_bytes[at] += spec->memory_bytes + cache_bytes(map, spec);
    map->huge_bytes[at] += spec->huge_pages ? spec->memory_bytes : 0;
}

void placement_map_release(struct placement_map *map, size_t at, const Drover__VmSpec *spec)
{
    map->used_bytes[at] -= spec->memory_bytes + cache_bytes(map, spec);
    map->huge_bytes[at] -= spec->huge_pages ? spec->memory_bytes : 0;
}

uint64_t placement_map_of_kind(const struct placement_map *map, size_t at, bool huge_pages)
{
    return memory_budget_of_kind(cluster_state_view(map->state)->hosts[at], huge_pages, map->used_bytes[at],
                                 map->huge_bytes[at]);
}

void placement_map_add(struct placement_map *map, size_t at, const Drover__VmSpec *spec)
{
    placement_map_take(map, at, spec);
    map->overhead_bytes[at] += memory_budget_overhead(cluster_state_view(map->state)->hosts[at], spec);
}

/* The overhead of memory that does not fit must not count, or a huge VM would make every host look full. */
static uint64_t overhead_within(const Drover__HostRecord *host, const Drover__VmSpec *spec, uint64_t free_bytes)
{
    if (spec->memory_bytes <= free_bytes) {
        return memory_budget_overhead(host, spec);
    }
    Drover__VmSpec fitting = *spec;
    fitting.memory_bytes = free_bytes;
    return memory_budget_overhead(host, &fitting);
}

uint64_t placement_map_spare(const struct placement_map *map, size_t at, const Drover__VmSpec *spec)
{
    const Drover__HostRecord *host = cluster_state_view(map->state)->hosts[at];
    uint64_t budget = host->memory_budget_bytes != 0 ? host->memory_budget_bytes : host->memory_bytes;
    uint64_t used = map->used_bytes[at] + map->overhead_bytes[at] + cache_bytes(map, spec);
    bool huge = spec != NULL && spec->huge_pages;
    if (!huge && host->memory_budget_bytes != 0) { /* a configured reserve may include the pool already */
        used += memory_budget_idle_pool(host, map->huge_bytes[at]);
    }
    used += spec != NULL && budget > used ? overhead_within(host, spec, budget - used) : 0;
    uint64_t spare = budget > used ? budget - used : 0, pool = huge ? placement_map_of_kind(map, at, true) : UINT64_MAX;
    return spare < pool ? spare : pool;
}

void placement_spare(const struct cluster_state *state, uint64_t ret_bytes[LIMIT_HOSTS])
{
    struct placement_map map;
    placement_map_init(&map, state, NULL);
    for (size_t i = 0; i < cluster_state_view(state)->n_hosts && i < LIMIT_HOSTS; i++) {
        ret_bytes[i] = placement_map_spare(&map, i, NULL);
    }
}

/* A host counts the VMs that it owns or is to receive, whatever they do just now. */
void placement_map_init(struct placement_map *map, const struct cluster_state *state,
                        const struct placement_view *view)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    *map = (struct placement_map){.state = state, .view = view};
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        const struct cluster_vms *vms = cluster_state_host_vms(state, record->hosts[i]->host_id);
        for (size_t v = 0; v < vms->count; v++) {
            Drover__VmSpec buffer;
            placement_map_add(map, i, vm_hold_footprint(vms->at[v], record->hosts[i]->host_id, &buffer));
        }
    }
    const struct cluster_vms *pending = cluster_state_vms(state, CLUSTER_VMS_PENDING);
    for (size_t i = 0; i < pending->count; i++) {
        long at = record_host_position(record, pending->at[i]->pending_migration->order->target_host_id);
        if (at >= 0) {
            placement_map_add(map, (size_t)at, pending->at[i]->spec);
            map->reserves = true;
        }
    }
}

static void unreserve(struct placement_map *map, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(map->state);
    long at = record_host_position(record, vm->pending_migration->order->target_host_id);
    if (at >= 0) {
        placement_map_release(map, (size_t)at, vm->spec);
        map->overhead_bytes[at] -= memory_budget_overhead(record->hosts[at], vm->spec);
    }
}

void placement_map_unreserve(struct placement_map *map)
{
    const struct cluster_vms *pending = cluster_state_vms(map->state, CLUSTER_VMS_PENDING);
    for (size_t i = 0; map->reserves && i < pending->count; i++) {
        unreserve(map, pending->at[i]);
    }
    map->reserves = false;
}

bool placement_map_overrides(const Drover__VmRecord *vm)
{
    return vm->owner_host_id == 0 && (vm->proof_index != 0 || vm->restart_host_id != 0 || vm->hold != NULL);
}

static uint32_t newest_of(const Drover__HostRecord *host)
{
    return host->machine_newest == 0 ? MACHINE_OLDEST : host->machine_newest;
}

bool placement_map_traps(const Drover__VmRecord *vm, const Drover__HostRecord *host)
{
    return vm->owner_host_id != 0 && vm->owner_host_id != host->host_id && vm->spec->cpus > OLD_VMM_VCPUS_MAX &&
           newest_of(host) <= OLD_VMM_MACHINE_MAX;
}

/* A site refuses the recovery points of a newer machine. One that has reported no version counts as level 3. */
static uint32_t newest_of_sites(const Drover__ClusterState *record)
{
    uint32_t machine = machine_newest_at(record->level), least = machine_newest_at(3);
    for (size_t i = 0; i < record->n_sites; i++) {
        const Drover__Site *site = record->sites[i];
        uint32_t accepted = site->machine_newest > least ? site->machine_newest : least;
        machine = !site->ended && accepted < machine ? accepted : machine;
    }
    return machine;
}

uint32_t placement_machine(const struct cluster_state *state, const Drover__VmRecord *vm)
{
    if (vm->owner_host_id != 0) {
        return vm->machine == 0 ? MACHINE_OLDEST : vm->machine;
    }
    const Drover__ClusterState *record = cluster_state_view(state);
    uint32_t least = vm_spec_machine_least(vm->spec);
    uint32_t machine = newest_of_sites(record);
    if (vm->spec->machine != 0) {
        return vm->spec->machine;
    }
    if (record->level >= 1 && vm->epoch_high != 0) {
        /* Its guest has seen that one. */
        machine = vm->machine == 0 ? MACHINE_OLDEST : vm->machine;
        return machine < least ? least : machine;
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        /* One that joins just now has not said yet what it offers. */
        bool counts = !host->witness && host->incarnation[0] != '\0';
        if (counts && newest_of(host) < machine) {
            machine = newest_of(host);
        }
    }
    return machine < least ? least : machine;
}

uint32_t placement_failures(const Drover__VmRecord *vm, uint64_t host_id)
{
    const Drover__VmFailure *failure = record_failure(vm, host_id);
    return failure != NULL ? failure->count : 0;
}

static bool has_disks(const struct placement_map *map, const Drover__VmRecord *vm, uint64_t host_id)
{
    const struct placement_change *change = map->change;
    const Drover__DiskRecord *disk = NULL;
    bool moved = change != NULL && change->vm_id == vm->vm_id && change->from_host_id != 0;
    if (moved && (host_id == change->from_host_id || host_id == change->to_host_id)) {
        return host_id == change->to_host_id;
    }
    const Drover__ClusterState *record = cluster_state_view(map->state);
    return (map->moved_replicas != 0 && (map->moved_replicas >> record_host_position(record, host_id) & 1) != 0) ||
           disk_all_usable(record, vm->spec, host_id, &disk);
}

static Drover__PlacementRefusal refusal(const struct placement_map *map,
                                        const Drover__VmRecord *vm,
                                        const Drover__HostRecord *host, uint64_t left_bytes,
                                        uint32_t machine)
{
    const struct placement_view *view = map->view;
    if (host->witness) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_WITNESS;
    }
    if (!placement_rules_host_allowed(vm->spec, host->name)) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE;
    }
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NOT_UP;
    }
    if (cluster_state_host_empties(host) && !vm_hold_admits(vm, host)) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING;
    }
    if (!view->usable(view->owner, host->host_id)) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NO_LEASE;
    }
    if (newest_of(host) < machine) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MACHINE;
    }
    if (placement_processor_judge(cluster_state_view(map->state), vm, host) == PLACEMENT_PROCESSOR_NEVER) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_PROCESSOR;
    }
    bool migrates = vm->owner_host_id != 0 && vm->owner_host_id != host->host_id;
    if ((migrates || map->needs_bridges) && bridges_missing(host, vm->spec) != NULL) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_BRIDGE;
    }
    if (migrates && !map->needs_bridges && network_reach_lost(cluster_state_view(map->state), vm, host) != NULL) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NETWORK;
    }
    if (!has_disks(map, vm, host->host_id)) {
        return DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK;
    }
    return left_bytes < vm->spec->memory_bytes && !vm_hold_covers(vm, host->host_id)
               ? DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY
               : DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE;
}

/* Both could take the VM. */
static bool is_better(const struct placement_verdict *a, const struct placement_verdict *b)
{
    if (a->failures != b->failures) {
        return a->failures < b->failures;
    }
    if (a->crowded != b->crowded) {
        return b->crowded;
    }
    if (a->in_pool != b->in_pool) {
        return b->in_pool;
    }
    bool failing = a->grade == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE || b->grade == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
    if (a->grade != b->grade && (failing || a->unmet == b->unmet)) {
        return a->grade < b->grade;
    }
    if (a->unmet != b->unmet) {
        return a->unmet < b->unmet;
    }
    if (a->unlike != b->unlike) {
        return b->unlike;
    }
    return a->left_bytes > b->left_bytes;
}

static void judge(const struct placement_map *map, const Drover__VmRecord *vm, uint64_t except_host_id,
                  struct placement_choice *ret_choice)
{
    const Drover__ClusterState *record = cluster_state_view(map->state);
    uint32_t machine = placement_machine(map->state, vm);
    *ret_choice = (struct placement_choice){0};
    const Drover__HostRecord *owner = cluster_state_host(map->state, vm->owner_host_id);
    bool first_start = vm->strict_first_start && vm->epoch_high == 0;
    uint64_t own_cache_bytes = cache_bytes(map, vm->spec);
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        uint64_t used = map->used_bytes[i] + own_cache_bytes;
        uint64_t spare = placement_map_spare(map, i, vm->spec);
        uint64_t left = first_start ? spare : host->memory_bytes > used ? host->memory_bytes - used : 0;
        uint64_t of_kind = placement_map_of_kind(map, i, vm->spec->huge_pages);
        left = vm->spec->huge_pages && of_kind < left ? of_kind : left;
        Drover__HostGrade grade = placement_health_grade(record, host, owner, vm->spec);
        bool worn = (map->moved_replicas >> i & 1) != 0 && disk_capacity_is_worn(record, host);
        ret_choice->verdicts[ret_choice->count++] = (struct placement_verdict){
            .host_id = host->host_id,
            .refusal = host->host_id == except_host_id
                           ? DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_HAS_IT
                           : refusal(map, vm, host, left, machine),
            .left_bytes = left,
            .failures = placement_failures(vm, host->host_id),
            .crowded = !placement_rules_processors_there(vm->spec, host) ||
                       (host->cpus != 0 && vm->spec->cpus > host->cpus),
            .unlike = placement_processor_judge(record, vm, host) == PLACEMENT_PROCESSOR_RESTART ||
                      placement_map_traps(vm, host),
            .tight = host->memory_budget_bytes != 0 && spare < vm->spec->memory_bytes,
            .in_pool = !vm->spec->huge_pages && of_kind < vm->spec->memory_bytes + own_cache_bytes,
            .grade = worn && grade == DROVER__HOST_GRADE__HOST_GRADE_HEALTHY ? DROVER__HOST_GRADE__HOST_GRADE_AVOID : grade,
        };
    }
    placement_rules_company(map, vm, ret_choice);
    const struct placement_verdict *best = NULL;
    for (unsigned i = 0; i < ret_choice->count; i++) {
        const struct placement_verdict *verdict = &ret_choice->verdicts[i];
        if (verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE &&
            (best == NULL || is_better(verdict, best))) {
            best = verdict;
        }
    }
    ret_choice->host_id = best != NULL ? best->host_id : 0;
}

/* Stops counting a VM of the state on a host that lists it. */
static void release_footprint(struct placement_map *map, const Drover__VmRecord *vm, uint64_t host_id)
{
    const Drover__ClusterState *record = cluster_state_view(map->state);
    long at = record_host_position(record, host_id);
    Drover__VmSpec buffer;
    const Drover__VmSpec *footprint = vm_hold_footprint(vm, host_id, &buffer);
    if (at >= 0) {
        placement_map_release(map, (size_t)at, footprint);
        map->overhead_bytes[at] -= memory_budget_overhead(record->hosts[at], footprint);
    }
}

void placement_map_judge(const struct placement_map *map, const Drover__VmRecord *vm,
                         uint64_t except_host_id, struct placement_choice *ret_choice)
{
    /* `vm` may be a supposed record, while the map counts the real one. */
    const Drover__VmRecord *real = vm->hold != NULL ? cluster_state_vm(map->state, vm->vm_id) : NULL;
    bool held = real != NULL && real->hold != NULL && real->owner_host_id == 0 && vm->owner_host_id == 0;
    if (!held && (!map->reserves || (vm->pending_migration == NULL && !placement_map_overrides(vm)))) {
        judge(map, vm, except_host_id, ret_choice);
        return;
    }
    struct placement_map own = *map;
    if (held) {
        release_footprint(&own, real, real->hold->host_id);
    }
    if (placement_map_overrides(vm)) {
        placement_map_unreserve(&own);
    } else {
        unreserve(&own, vm);
    }
    judge(&own, vm, except_host_id, ret_choice);
}

void placement_judge_moved(const struct cluster_state *state, const struct placement_view *view,
                           const Drover__VmRecord *vm, uint32_t moved_replicas, struct placement_choice *ret_choice)
{
    struct placement_map map;
    placement_map_init(&map, state, view);
    map.moved_replicas = moved_replicas;
    placement_map_judge(&map, vm, vm->owner_host_id, ret_choice);
}

void placement_judge(const struct cluster_state *state, const struct placement_view *view,
                     const Drover__VmRecord *vm, uint64_t except_host_id,
                     struct placement_choice *ret_choice)
{
    struct placement_map map;
    placement_map_init(&map, state, view);
    placement_map_judge(&map, vm, except_host_id, ret_choice);
}

/* ---- the reasons ------------------------------------------------------------------- */

/* One of the VM's disks is filled while the VM uses it, and lacks data on all other hosts. */
static bool tell_live(const struct cluster_state *state, const Drover__VmSpec *spec, uint64_t host_id, struct error *err)
{
    const Drover__DiskRecord *disk = NULL;
    (void)disk_all_usable(cluster_state_view(state), spec, host_id, &disk);
    const Drover__HostRecord *host = disk != NULL && disk->task != NULL && disk->task->live ? cluster_state_host(state, disk->task->host_id) : NULL;
    if (host != NULL) {
        (void)error_refuse(err, DROVER_EWRONGSTATE, "disk_not_filled",
                           "VM '%s{vm}' can run only on host '%s{host}' until its disk '%s{disk}' is restored from the "
                           "backup ('drover "
                           "vm show %s' shows the progress)",
                           spec->name, host->name, disk->name, spec->name);
    }
    return host != NULL;
}

/* The first disk that the host cannot use is in a pool that it does not reach. */
static bool tell_pool(const struct cluster_state *state, const Drover__VmSpec *spec, uint64_t host_id,
                      struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__DiskRecord *disk = NULL;
    (void)disk_all_usable(record, spec, host_id, &disk);
    const Drover__PoolRecord *pool = disk != NULL && disk->shared != NULL ? pool_of_disk(record, disk) : NULL;
    if (pool == NULL || shared_pool_is_reached(pool, host_id)) {
        return false;
    }
    (void)error_refuse(err, DROVER_ENOCAPACITY, "pool_unreachable",
                       "VM '%s{vm}' needs pool '%s{pool}', which host '%s{host}' cannot reach: see 'drover pool show %s'",
                       spec->name, pool->name, cluster_state_host(state, host_id)->name, pool->name);
    return true;
}

/* No host that could run the VM has all of this disk's data. */
static int tell_disk(const struct cluster_state *state, const Drover__VmSpec *spec,
                     uint64_t host_id, struct error *err)
{
    const Drover__DiskRecord *disk = NULL;
    (void)disk_all_usable(cluster_state_view(state), spec, host_id, &disk);
    const char *name = disk != NULL ? disk->name : "?";
    if (disk != NULL && disk->fault[0] != '\0') {
        return error_refuse(err, DROVER_ENOCAPACITY, "disk_fill_failed",
                            "cannot write the initial data of disk '%s{disk}' of VM '%s{vm}': %s", name, spec->name,
                            REASON_TEXT(disk, fault));
    }
    if (disk != NULL && disk_is_awaited(disk)) {
        return error_refuse(
            err, DROVER_ENOCAPACITY, "disk_not_ready",
            "disk '%s{disk}' of VM '%s{vm}' is being imported, restored or exported: the VM starts when that has "
            "ended ('drover disk show %s')",
            name, spec->name, name);
    }
    if (disk != NULL && disk_is_being_created(disk)) {
        return error_refuse(err, DROVER_ENOCAPACITY, "disk_not_ready",
                            "disk '%s{disk}' of VM '%s{vm}' is being created: the VM starts in a moment", name,
                            spec->name);
    }
    if (tell_pool(state, spec, host_id, err)) {
        return DROVER_ENOCAPACITY;
    }
    return error_refuse(
        err, DROVER_ENOCAPACITY, "no_current_replica",
        "no host that could run VM '%s{vm}' has an in-sync replica of its disk '%s{disk}': see 'drover disk show %s'",
        spec->name, name, name);
}

/* No host came as far as the check of its disks and memory. */
static int tell_unavailable(const Drover__VmSpec *spec, const struct placement_choice *choice, struct error *err)
{
    bool barred = false, away = false, unlike = false, old = false;
    for (unsigned i = 0; i < choice->count; i++) {
        Drover__PlacementRefusal why = choice->verdicts[i].refusal;
        barred |= why == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE;
        unlike |= why == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_PROCESSOR;
        old |= why == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MACHINE;
        away |= why == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NOT_UP ||
                why == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING ||
                why == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NO_LEASE;
    }
    const char *permitted = barred ? "permitted " : "";
    if (unlike || old) {
        return error_refuse(err, DROVER_ENOCAPACITY, "no_host_available", "no available %shost %s VM '%s{vm}': %s",
                            permitted, unlike ? "has the CPU features of" : "supports the machine version of",
                            spec->name, unlike ? "choose another --cpu-model" : "update the hosts");
    }
    if (!barred) {
        return error_refuse(
            err, DROVER_ENOCAPACITY, "no_host_available",
            "no host is available for VM '%s{vm}': check 'drover node list' for hosts that are offline, in "
            "maintenance mode or without a lease",
            spec->name);
    }
    bool pinned = spec->hosts[0] != '\0';
    return error_refuse(err, DROVER_ENOCAPACITY, "no_host_available",
                        "VM '%s{vm}' %s %.80s%s%s: remove the rule (drover vm set %s --%s ''), or %s", spec->name,
                        pinned ? "is pinned to" : "must not run on", pinned ? spec->hosts : spec->not_hosts,
                        pinned && spec->not_hosts[0] != '\0' ? " and has a --not-hosts rule" : "",
                        away ? ", and no permitted host is available" : "", spec->name, pinned ? "hosts" : "not-hosts",
                        away ? "check 'drover node list'" : "shut the VM down");
}

static int tell_bridge(const Drover__VmSpec *spec, const Drover__HostRecord *host, struct error *err)
{
    const char *name = bridges_of_nic(host, bridges_missing(host, spec));
    return error_refuse(err, DROVER_ENOCAPACITY, "host_lacks_bridge",
                        "VM '%s{vm}' needs %s%s, which does not exist on host '%s{host}': create it there ('drover "
                        "node bridge')",
                        spec->name, name[0] != '\0' ? "bridge " : "a default bridge", name, host->name);
}

/* The name of a host in maintenance mode that has the VM's disks and enough memory; NULL: none. */
static const char *find_drained(const struct cluster_state *state, const Drover__VmSpec *spec,
                                const struct placement_choice *choice)
{
    for (unsigned i = 0; i < choice->count; i++) {
        const struct placement_verdict *verdict = &choice->verdicts[i];
        const Drover__HostRecord *host = cluster_state_host(state, verdict->host_id);
        const Drover__DiskRecord *disk = NULL;
        if (verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING && !host->leaving &&
            verdict->left_bytes >= spec->memory_bytes &&
            disk_all_usable(cluster_state_view(state), spec, host->host_id, &disk)) {
            return host->name;
        }
    }
    return NULL;
}

static int tell_none(const struct cluster_state *state, const Drover__VmSpec *spec,
                     const struct placement_choice *choice, struct error *err)
{
    uint64_t most_left = 0, lacks_disk_id = 0;
    bool small = false, barred = false;
    char needed[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
    if (task_record_cluster_is_held(cluster_state_view(state))) {
        return error_refuse(err, DROVER_ENOCAPACITY, "no_host_available",
                            "the cluster is shut down: reboot its hosts, or run 'drover cluster shutdown --undo'");
    }
    for (unsigned i = 0; i < choice->count; i++) {
        const struct placement_verdict *verdict = &choice->verdicts[i];
        if (verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY) {
            small = true;
            most_left = verdict->left_bytes > most_left ? verdict->left_bytes : most_left;
        }
        barred |= verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE;
        if (verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK) {
            lacks_disk_id = verdict->host_id;
        }
    }
    for (unsigned i = 0; !small && i < choice->count; i++) {
        if (choice->verdicts[i].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_BRIDGE) {
            return tell_bridge(spec, cluster_state_host(state, choice->verdicts[i].host_id), err);
        }
        if (choice->verdicts[i].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NETWORK) {
            return error_refuse(err, DROVER_ENOCAPACITY, "host_lacks_network",
                                "VM '%s{vm}' could lose a network on host '%s{host}': run 'drover network check', or "
                                "override with 'drover network set NETWORK --no-check'",
                                spec->name, cluster_state_host(state, choice->verdicts[i].host_id)->name);
        }
    }
    if (!small && lacks_disk_id != 0 && tell_live(state, spec, lacks_disk_id, err)) {
        return err->code;
    }
    if (!small && lacks_disk_id != 0) {
        return tell_disk(state, spec, lacks_disk_id, err);
    }
    const char *drained = small ? find_drained(state, spec, choice) : NULL;
    if (drained != NULL) {
        return error_refuse(err, DROVER_ENOCAPACITY, "host_memory_insufficient",
                            "VM '%s{vm}' needs %s of memory, and host '%s{host}', which has enough, is in maintenance "
                            "mode: run 'drover node undrain %s', or stop a VM",
                            spec->name, disk_capacity_size_text(spec->memory_bytes, needed), drained, drained);
    }
    if (small && spec->huge_pages) {
        return error_refuse(err, DROVER_ENOCAPACITY, "host_memory_insufficient",
                            "VM '%s{vm}' needs %s of huge pages, but no %shost has more than %s free: raise the sysctl "
                            "vm.nr_hugepages on a host, or stop a VM",
                            spec->name, disk_capacity_size_text(spec->memory_bytes, needed), barred ? "permitted " : "",
                            disk_capacity_size_text(most_left, left));
    }
    if (small) {
        return error_refuse(
            err, DROVER_ENOCAPACITY, "host_memory_insufficient",
            "VM '%s{vm}' needs %s of memory, but no %shost has more than %s free: stop a VM, or reduce its memory",
            spec->name, disk_capacity_size_text(spec->memory_bytes, needed), barred ? "permitted " : "",
            disk_capacity_size_text(most_left, left));
    }
    return tell_unavailable(spec, choice, err);
}

uint64_t placement_choose(const struct cluster_state *state,
                          const struct placement_view *view, const Drover__VmRecord *vm,
                          uint64_t except_host_id, struct error *err)
{
    struct placement_choice choice;
    placement_judge(state, view, vm, except_host_id, &choice);
    if (choice.host_id == 0) {
        (void)tell_none(state, vm->spec, &choice, err);
    }
    return choice.host_id;
}

/* What holds whatever VM it is; NULL: something else. */
static const char *obstacle(Drover__PlacementRefusal refusal)
{
    switch (refusal) {
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_WITNESS:
        return "is a witness and runs no VMs";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NOT_UP:
        return "is not online";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING:
        return "is in maintenance mode or shutting down";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NO_LEASE:
        return "has no current lease";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK:
        return "has no in-sync replica of the VM's disks (see 'drover disk list')";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_PROCESSOR:
        return "has a CPU that lacks features of the VM's CPU model (see 'drover cluster status')";
    default:
        return NULL;
    }
}

static int tell_refused(const struct cluster_state *state, const Drover__VmRecord *vm,
                        const struct placement_verdict *verdict, struct error *err)
{
    const Drover__VmSpec *spec = vm->spec;
    const Drover__HostRecord *host = cluster_state_host(state, verdict->host_id);
    char needed[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
    if (verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK && tell_live(state, spec, verdict->host_id, err)) {
        return err->code;
    }
    if (verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK &&
        tell_pool(state, spec, verdict->host_id, err)) {
        return DROVER_ENOCAPACITY;
    }
    char reason[CPU_TRAITS_REASON_SIZE];
    switch (verdict->refusal) {
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE:
        if (placement_map_traps(vm, host)) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "host_release_too_old",
                "cannot migrate %s{vm} to %s{host}, whose release cannot migrate a VM with more than %u vCPUs "
                "away again: update that host first, or choose another",
                spec->name, host->name, OLD_VMM_VCPUS_MAX);
        }
        if (host->host_id != vm->owner_host_id && placement_processor_refuses(vm, host, reason)) {
            return error_refuse(
                err, DROVER_EWRONGSTATE, "host_cpu_unsuitable",
                "cannot migrate %s{vm} to %s{host}, whose CPU %s: choose another host, or see 'drover cluster status'",
                spec->name, host->name, reason);
        }
        return 0;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_HAS_IT:
        return 0;
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_BRIDGE:
        return tell_bridge(spec, host, err);
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NETWORK:
        return network_reach_check_target(cluster_state_view(state), vm, host, err);
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE:
        return error_refuse(err, DROVER_EWRONGSTATE, "host_not_allowed",
                            "the host rules of VM '%s{vm}' exclude host '%s{host}': choose another host, or change its "
                            "hosts and not_hosts",
                            spec->name, host->name);
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MACHINE:
        return error_refuse(
            err, DROVER_EWRONGSTATE, "host_release_too_old",
            "VM '%s{vm}' has machine version %u, but host '%s{host}' (release %s) supports only %u: update that "
            "host first, or choose another",
            spec->name, placement_machine(state, vm), host->name, host->version, newest_of(host));
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY:
        if (spec->huge_pages) {
            return error_refuse(
                err, DROVER_ENOCAPACITY, "host_memory_insufficient",
                "VM '%s{vm}' needs %s of huge pages, but host '%s{host}' has %s free: choose another host, or raise "
                "the sysctl vm.nr_hugepages there",
                spec->name, disk_capacity_size_text(spec->memory_bytes, needed), host->name,
                disk_capacity_size_text(verdict->left_bytes, left));
        }
        return error_refuse(
            err, DROVER_ENOCAPACITY, "host_memory_insufficient",
            "VM '%s{vm}' needs %s of memory, but host '%s{host}' has %s free: choose another host, or stop a VM there",
            spec->name, disk_capacity_size_text(spec->memory_bytes, needed), host->name,
            disk_capacity_size_text(verdict->left_bytes, left));
    default:
        return error_refuse(err, DROVER_EWRONGSTATE, "host_unavailable", "host '%s{host}' %s: choose another host",
                            host->name, obstacle(verdict->refusal));
    }
}

struct placement_verdict placement_suppose(const struct cluster_state *state, const struct placement_view *view,
                                           const struct placement_change *change)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, change->vm_id);
    struct placement_map map;
    struct placement_choice choice;
    placement_map_init(&map, state, view);
    map.change = change;
    placement_map_judge(&map, vm, vm->owner_host_id, &choice);
    return choice.verdicts[record_host_position(cluster_state_view(state), change->to_host_id)];
}

int placement_check(const struct cluster_state *state, const struct placement_view *view,
                    const Drover__VmRecord *vm, uint64_t host_id, struct error *err)
{
    struct placement_choice choice;
    placement_judge(state, view, vm, 0, &choice);
    for (unsigned i = 0; i < choice.count; i++) {
        if (choice.verdicts[i].host_id == host_id) {
            return tell_refused(state, vm, &choice.verdicts[i], err);
        }
    }
    return error_refuse(err, DROVER_EWRONGSTATE, "host_not_found",
                        "no host in this cluster has the ID %llu: see 'drover node list'",
                        (unsigned long long)host_id);
}

int placement_check_moved(const struct cluster_state *state, const struct placement_view *view,
                          const Drover__VmRecord *vm, uint64_t host_id, struct error *err)
{
    const struct placement_change change = {.vm_id = vm->vm_id, .from_host_id = vm->owner_host_id, .to_host_id = host_id};
    const struct placement_verdict verdict = placement_suppose(state, view, &change);
    return tell_refused(state, vm, &verdict, err);
}

int placement_check_restart(const struct cluster_state *state, const struct placement_view *view,
                            const Drover__VmRecord *vm, const Drover__VmSpec *spec, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    Drover__VmSpec next = *spec;
    Drover__VmRecord stopped = *vm;
    struct placement_map map;
    struct placement_choice choice;
    next.memory_bytes = spec->next_memory_bytes != 0 ? spec->next_memory_bytes : spec->memory_bytes;
    stopped.spec = &next;
    stopped.owner_host_id = 0;
    stopped.migration = NULL;
    placement_map_init(&map, state, view);
    placement_map_unreserve(&map);
    release_footprint(&map, cluster_state_vm(state, vm->vm_id), vm->owner_host_id);
    placement_map_judge(&map, &stopped, 0, &choice);
    struct error cause = {0};
    for (unsigned i = 0; i < choice.count; i++) {
        struct placement_verdict *verdict = &choice.verdicts[i];
        /* A disk that the VM is given may still be in the making, and is then waited for. */
        if (verdict->host_id == vm->owner_host_id && verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK) {
            verdict->refusal = verdict->left_bytes < next.memory_bytes ? DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY
                                                                       : DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE;
        }
        if (verdict->refusal != DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE) {
            continue;
        }
        if (placement_rules_processors_there(&next, record->hosts[i])) {
            return 0;
        }
        (void)error_set(&cause, DROVER_ENOCAPACITY, "no host has the CPUs in its cpu_affinity: specify others");
    }
    if (cause.code == 0) {
        (void)tell_none(state, &next, &choice, &cause);
    }
    return error_inherit(err,
                         error_refuse(err, DROVER_ENOCAPACITY, "no_host_for_restart",
                                      "VM '%s{vm}' keeps running, because no host could start it again. %s",
                                      vm->spec->name, cause.text),
                         &cause);
}

/* ---- for the record ---------------------------------------------------------------- */

void placement_record(const struct placement_choice *choice, const char *why,
                      struct placement_record *ret_record)
{
    drover__placement__init(&ret_record->placement);
    ret_record->placement.host_id = choice->host_id;
    ret_record->placement.why = (char *)(uintptr_t)why; /* only packed from */
    ret_record->placement.n_verdicts = choice->count;
    ret_record->placement.verdicts = ret_record->list;
    for (unsigned i = 0; i < choice->count; i++) {
        const struct placement_verdict *from = &choice->verdicts[i];
        Drover__PlacementVerdict *verdict = &ret_record->verdicts[i];
        drover__placement_verdict__init(verdict);
        verdict->host_id = from->host_id;
        verdict->refusal = from->refusal;
        verdict->left_bytes = from->left_bytes;
        verdict->failures = from->failures;
        verdict->crowded = from->crowded;
        verdict->unmet = from->unmet;
        verdict->unmet_vm_id = from->unmet_vm_id;
        ret_record->list[i] = verdict;
    }
}
