/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/relief.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "consensus/placement/affinity.h"
#include "consensus/placement/failover.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"

#define GIB     1073741824.0
#define HOUR_MS UINT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)

#define OVER_CAPACITY_WEIGHT 3.0
#define AT_QUOTA             0.9
#define UNKNOWN_VCPU_USE     0.25      /* of a VM that has not run lately */
#define HOST_WORK_SHARE      0.25      /* of a VM's CPU time, at most, that the kernel adds for its disks and NICs */
#define SMT_SLOWDOWN         1.5       /* of a thread whose sibling is busy */
#define NEGLIGIBLE_SHARE     0.02      /* of a host's capacity */
#define MIGRATION_COST       (8 * GIB) /* beside the bytes that it sends: it pauses a guest, which has only two a day */

/*
 * A migration takes CPU time on both hosts, and a VM has only two a day. On a cluster that is busy as a whole, small gains
 * would use them up. The gains are in excess of CPUs.
 */
#define WORTHWHILE_SHARE 0.2 /* of the host's CPUs, */
#define WORTHWHILE_MAX   6.4 /* but no more than this */
#define SECOND_GAIN      2.9 /* times the VM's demand: nearly all of it goes from above a capacity to below one */

#define CANDIDATES_MAX 24u
#define SET_MAX        8u
#define STEPS_MAX      20000u
#define REFUSALS_MAX   4u /* by failover capacity, for each source: each check places all VMs */

/* Hosts normally run with their memory nearly full, so its goal is higher. */
static const double goals[RELIEF_RESOURCES] = {RELIEF_GOAL_PERCENT / 100.0, 0.88, RELIEF_GOAL_PERCENT / 100.0};
/* A VM with less demand is not worth a migration, unless its host is tiny. In CPUs, bytes and bytes per second. */
static const double demands_min[RELIEF_RESOURCES] = {0.25, GIB / 2, GIB / 1024};
/* However large the host is, more excess than this is not negligible. */
static const double negligible_max[RELIEF_RESOURCES] = {2, 8 * GIB, GIB};

/* The cluster as it will be once everything that is under way or planned has happened. */
struct model {
    const Drover__ClusterState *record;
    const struct relief_view *view;
    struct relief_advice *advice;
    struct placement_map map;
    uint64_t *places; /* by a VM's position */
    size_t *partners; /* by a VM's position: the next VM in the ring of those that rules join on one host */
    double loads[LIMIT_HOSTS][RELIEF_RESOURCES];
    double io_bytes[LIMIT_HOSTS]; /* per second, as measured */
    bool waits[LIMIT_HOSTS][RELIEF_RESOURCES];
    bool sheds[LIMIT_HOSTS];
    bool moves_replicas[LIMIT_HOSTS]; /* one of its VMs waits for a replica move */
};

/* A VM with its partners. */
struct candidate {
    size_t positions[PLACEMENT_GROUP_MAX];
    unsigned count;
    Drover__VmSpec total;  /* the first VM's, with the memory of all */
    uint64_t from_host_id; /* whose replicas must move to the target first; 0: none */
    double demand, cost, rank;
    double gain_min;  /* of excess, for its migration to be worthwhile */
    uint32_t targets; /* bit i: the host at position i */
    double arriving[LIMIT_HOSTS][RELIEF_RESOURCES];
};

struct set {
    unsigned count;
    struct {
        unsigned candidate;
        size_t to;
    } moves[SET_MAX];
    double excess, cost; /* the excess left on the source and added to the targets */
};

struct search {
    struct model *model;
    size_t from;
    enum relief_resource resource;
    const struct placement_replicas *replicas;   /* not NULL: the targets are hosts without a replica */
    struct candidate candidates[CANDIDATES_MAX]; /* the most relief for its cost first */
    unsigned candidate_count, steps;
    double negligible, worthwhile;
    struct set set, best;
};

const char *relief_resource_name(enum relief_resource resource)
{
    return resource == RELIEF_CPU ? "cpu" : resource == RELIEF_MEMORY ? "memory" : "io";
}

static double least(double a, double b)
{
    return a < b ? a : b;
}

static double most(double a, double b)
{
    return a > b ? a : b;
}

/* ---- demand ------------------------------------------------------------------------ */

static struct relief_vm measure(const struct model *model, const Drover__VmRecord *vm)
{
    struct relief_vm found;
    return model->view->measured(model->view->owner, vm->vm_id, &found)
               ? found
               : (struct relief_vm){.cpus = UNKNOWN_VCPU_USE * vm->spec->cpus};
}

static double cpu_limit(const Drover__VmSpec *spec)
{
    return spec->cpu_quota != 0 ? least(spec->cpus, spec->cpu_quota / 100.0) : spec->cpus;
}

/* Both replicas take each write, and shared storage is the same everywhere: only reads of replicas follow a VM. */
static bool reads_locally(const Drover__ClusterState *record, const Drover__VmSpec *spec)
{
    bool local = spec->n_disks > 0;
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(record, spec->disks[i]->disk_id);
        local = local && spec->disks[i]->disk_id != 0 && (disk == NULL || disk->shared == NULL);
    }
    return local;
}

/* On the host on which it was measured. */
static double demand_of(const struct model *model, const Drover__VmSpec *spec, const struct relief_vm *measured,
                        enum relief_resource resource)
{
    if (resource == RELIEF_CPU) {
        return most(measured->cpus, least(measured->cpus + measured->unmet_cpus, cpu_limit(spec)));
    }
    if (resource == RELIEF_MEMORY) {
        return spec->huge_pages ? 0 : (double)spec->memory_bytes; /* huge pages return to their pool */
    }
    return reads_locally(model->record, spec) ? measured->read_bytes : 0;
}

/* On another host, which may be slower. A faster one is not counted on. `from` is -1 for a VM that is down. */
static double demand_at(const struct model *model, const Drover__VmSpec *spec, const struct relief_vm *measured,
                        long from, size_t to, enum relief_resource resource)
{
    double demand = demand_of(model, spec, measured, resource);
    if (resource != RELIEF_CPU || from < 0) {
        return demand;
    }
    const struct relief_host *source = &model->advice->hosts[from];
    double source_khz = model->record->hosts[from]->tsc_khz, target_khz = model->record->hosts[to]->tsc_khz;
    double slowdown = (target_khz > 0 ? most(1, source_khz / target_khz) : 1) *
                      (model->advice->hosts[to].smt && !source->smt ? SMT_SLOWDOWN : 1);
    double share = measured->cpus / most(source->cpus - source->other_cpus, most(measured->cpus, demands_min[0]));
    return most(demand, least(demand * slowdown, cpu_limit(spec))) +
           least(source->other_cpus * share, demand * HOST_WORK_SHARE);
}

bool relief_is_limited(const Drover__VmSpec *spec, double cpus)
{
    return spec->cpu_affinity[0] != '\0' || (spec->cpu_quota != 0 && cpus >= AT_QUOTA * spec->cpu_quota / 100.0);
}

static bool waits_for_host(const Drover__VmSpec *spec, const struct relief_vm *measured, enum relief_resource resource)
{
    return measured->pressure[resource] >= RELIEF_WAITS &&
           !(resource == RELIEF_CPU && relief_is_limited(spec, measured->cpus));
}

/* ---- the model --------------------------------------------------------------------- */

static void model_done(struct model *model)
{
    free(model->places);
    free(model->partners);
}

static void shift_load(struct model *model, const Drover__VmRecord *vm, size_t to)
{
    const struct relief_vm measured = measure(model, vm);
    long from = record_host_position(model->record, vm->owner_host_id);
    for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
        model->loads[to][resource] += demand_at(model, vm->spec, &measured, from, to, resource);
        if (from >= 0) {
            model->loads[from][resource] -= demand_of(model, vm->spec, &measured, resource);
            model->sheds[from] = true;
        }
    }
}

static void add_measured(struct model *model, const Drover__VmRecord *vm, size_t at)
{
    const struct relief_vm measured = measure(model, vm);
    model->loads[at][RELIEF_CPU] += demand_of(model, vm->spec, &measured, RELIEF_CPU);
    model->loads[at][RELIEF_IO] += measured.read_bytes + measured.written_bytes;
    model->io_bytes[at] += measured.read_bytes + measured.written_bytes;
    for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
        model->waits[at][resource] |= waits_for_host(vm->spec, &measured, resource);
    }
}

static void suppose(struct model *model, size_t position, size_t to)
{
    const Drover__VmRecord *vm = model->record->vms[position];
    model->places[position] = model->record->hosts[to]->host_id;
    placement_map_add(&model->map, to, vm->spec);
    shift_load(model, vm, to);
}

/* Such a VM loads its host for a long time yet, and nothing else may fill its target. */
static void add_pending(struct model *model, const Drover__VmRecord *vm)
{
    const struct relief_vm measured = measure(model, vm);
    long from = record_host_position(model->record, vm->owner_host_id);
    long to = record_host_position(model->record, vm->pending_migration->order->target_host_id);
    if (from < 0 || to < 0) {
        return;
    }
    model->moves_replicas[from] = true;
    for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
        model->loads[to][resource] += demand_at(model, vm->spec, &measured, from, (size_t)to, resource);
    }
}

/* Exchanging the successors of two members of different rings makes one ring of them. */
static void join(void *owner, const struct affinity_rule *rule)
{
    struct model *model = owner;
    size_t one = (size_t)record_vm_position(model->record, rule->vm->vm_id);
    size_t other = (size_t)record_vm_position(model->record, rule->other->vm_id), next = model->partners[one];
    if (rule->kind != AFFINITY_TOGETHER || model->places[one] != model->places[other]) {
        return;
    }
    for (size_t at = next; at != one; at = model->partners[at]) {
        if (at == other) {
            return;
        }
    }
    model->partners[one] = model->partners[other];
    model->partners[other] = next;
}

static void model_fill(struct model *model)
{
    const Drover__ClusterState *record = model->record;
    for (size_t i = 0; i < record->n_hosts; i++) {
        model->loads[i][RELIEF_CPU] = model->advice->hosts[i].other_cpus;
        model->loads[i][RELIEF_MEMORY] = (double)model->advice->hosts[i].memory_used_bytes;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        model->places[i] = placement_place(vm);
        model->partners[i] = i;
        if (vm->pending_migration != NULL) {
            add_pending(model, vm);
        }
        long from = record_host_position(record, vm->owner_host_id),
             to = record_host_position(record, model->places[i]);
        if (from >= 0) {
            add_measured(model, vm, (size_t)from);
        }
        if (to >= 0 && to != from) {
            shift_load(model, vm, (size_t)to);
        }
    }
    for (size_t i = 0; i < model->view->pending->count; i++) {
        const struct placement_request *request = &model->view->pending->requests[i];
        long at = record_vm_position(record, request->vm_id), to = record_host_position(record, request->host_id);
        if (at >= 0 && to >= 0 && model->places[at] == record->vms[at]->owner_host_id &&
            model->places[at] != request->host_id && record->vms[at]->pending_migration == NULL) {
            suppose(model, (size_t)at, (size_t)to);
        }
    }
    affinity_each_pair(model->map.state, join, model);
}

/* Nothing tells how much I/O a host could do. Each is assumed to manage what the overloaded one achieves. */
static double capacity_of(const struct search *search, size_t at, enum relief_resource resource)
{
    const struct model *model = search->model;
    return resource == RELIEF_CPU      ? model->record->hosts[at]->cpus
           : resource == RELIEF_MEMORY ? (double)model->advice->hosts[at].memory_total_bytes
                                       : model->io_bytes[search->from];
}

/* With so much more load. */
static double excess_of(const struct search *search, size_t at, enum relief_resource resource, double more)
{
    double load = search->model->loads[at][resource] + more, capacity = capacity_of(search, at, resource);
    return most(0, load - goals[resource] * capacity) + OVER_CAPACITY_WEIGHT * most(0, load - capacity);
}

/* ---- candidates -------------------------------------------------------------------- */

/* A time that lies far ahead came from a wrong clock. */
static bool is_within(uint64_t unix_ms, uint64_t now_unix_ms, uint64_t span_ms)
{
    return unix_ms != 0 && unix_ms + span_ms > now_unix_ms && unix_ms < now_unix_ms + span_ms;
}

/* This is what keeps VMs from wandering, whatever is measured. Migrations that failed count, too. */
static bool rests(const Drover__VmRecord *vm, uint64_t now_unix_ms)
{
    return is_within(vm->load_move_unix_ms, now_unix_ms, HOUR_MS) ||
           is_within(vm->earlier_load_move_unix_ms, now_unix_ms, DAY_MS) ||
           (vm->placement != NULL && placement_is_by_hand(vm) &&
            is_within(vm->placement->unix_ms, now_unix_ms, DAY_MS));
}

/* A backup that reads through the VMM starts again after a migration. */
static bool would_restart_backup(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    bool direct = backup_reads_disks(vm->spec) || pool_snapshot_is_impossible(record, vm->spec);
    for (size_t i = direct ? record->n_backups : 0; i > 0; i--) {
        const Drover__BackupRecord *backup = record->backups[i - 1];
        if (backup->vm_id == vm->vm_id && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING) {
            return true;
        }
    }
    return false;
}

static uint32_t open_hosts(const struct search *search)
{
    uint32_t hosts = 0;
    for (size_t i = 0; i < search->model->record->n_hosts; i++) {
        const struct relief_host *host = &search->model->advice->hosts[i];
        bool open = host->known && i != search->from;
        for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
            open = open && !(host->contended[resource] && search->model->waits[i][resource]);
        }
        hosts |= (uint32_t)open << i;
    }
    return hosts;
}

/* Nothing at all may speak against a target, because the VM could as well stay. */
static uint32_t allowed_hosts(const struct search *search, const Drover__VmRecord *vm)
{
    struct placement_map map = search->model->map;
    struct placement_choice choice;
    uint32_t hosts = 0;
    map.moved_replicas = search->replicas != NULL ? placement_replicas_targets(search->replicas, vm) : 0;
    placement_map_judge(&map, vm, vm->owner_host_id, &choice);
    for (unsigned i = 0; i < choice.count; i++) {
        hosts |= (uint32_t)placement_is_flawless(&choice.verdicts[i]) << i;
    }
    hosts &= search->replicas != NULL ? map.moved_replicas : UINT32_MAX;
    return hosts & ~placement_health_excluded_by_uplink(search->model->record,
                                                        search->model->record->hosts[search->from], vm->spec);
}

/* Meanwhile its VMs count as nowhere, so that the rules between them refuse no host. */
static uint32_t allowed_hosts_of_all(const struct search *search, const struct candidate *candidate)
{
    const struct model *model = search->model;
    uint32_t hosts = UINT32_MAX;
    for (unsigned k = 0; k < candidate->count; k++) {
        model->places[candidate->positions[k]] = 0;
    }
    for (unsigned k = 0; k < candidate->count; k++) {
        hosts &= allowed_hosts(search, model->record->vms[candidate->positions[k]]);
    }
    for (unsigned k = 0; k < candidate->count; k++) {
        model->places[candidate->positions[k]] = model->record->hosts[search->from]->host_id;
    }
    return hosts;
}

static void keep(struct search *search, const struct candidate *candidate)
{
    unsigned at = search->candidate_count < CANDIDATES_MAX ? search->candidate_count++ : CANDIDATES_MAX - 1;
    for (; at > 0 && search->candidates[at - 1].rank < candidate->rank; at--) {
        search->candidates[at] = search->candidates[at - 1];
    }
    search->candidates[at] = *candidate;
}

/* The host on which the candidate would help most, and the excess that it adds there. False: it would help nowhere. */
static bool find_target(const struct search *search, const struct candidate *candidate, size_t *ret_to,
                        double *ret_added)
{
    const struct model *model = search->model;
    const Drover__VmSpec *spec = &candidate->total;
    enum relief_resource resource = search->resource;
    double removed =
        excess_of(search, search->from, resource, 0) - excess_of(search, search->from, resource, -candidate->demand);
    double best_added = least(removed / 2, removed - candidate->gain_min), best_share = 0;
    bool found = false;
    for (uint32_t hosts = removed > 0 ? candidate->targets : 0; hosts != 0; hosts &= hosts - 1) {
        size_t to = (size_t)__builtin_ctz(hosts);
        const double *arriving = candidate->arriving[to];
        double added = excess_of(search, to, resource, arriving[resource]) - excess_of(search, to, resource, 0);
        double share = (model->loads[to][resource] + arriving[resource]) / capacity_of(search, to, resource);
        bool fits = placement_map_spare(&model->map, to, spec) >= spec->memory_bytes &&
                    (resource == RELIEF_CPU || excess_of(search, to, RELIEF_CPU, arriving[RELIEF_CPU]) <= 0);
        if (fits && (added < best_added || (added <= best_added && (!found || share < best_share)))) {
            found = true;
            best_added = added;
            best_share = share;
            *ret_to = to;
        }
    }
    *ret_added = best_added;
    return found;
}

/* False: it cannot migrate, and so neither can its partners. */
static bool add_member(const struct search *search, size_t position, struct candidate *candidate)
{
    const struct model *model = search->model;
    const Drover__VmRecord *vm = model->record->vms[position];
    const struct relief_vm measured = measure(model, vm);
    if (candidate->count == PLACEMENT_GROUP_MAX || vm->dependence != NULL || vm->pending_migration != NULL ||
        vm->owner_host_id != model->places[position] || vm->spec->huge_pages != candidate->total.huge_pages ||
        (search->resource == RELIEF_CPU && vm->spec->cpu_affinity[0] != '\0') || rests(vm, model->view->now_unix_ms) ||
        would_restart_backup(model->record, vm)) {
        return false;
    }
    double demand = demand_of(model, vm->spec, &measured, search->resource);
    candidate->positions[candidate->count++] = position;
    candidate->demand += demand;
    candidate->total.memory_bytes += vm->spec->memory_bytes;
    if (is_within(vm->load_move_unix_ms, model->view->now_unix_ms, DAY_MS)) {
        candidate->gain_min = least(search->worthwhile, candidate->gain_min + SECOND_GAIN * demand);
    }
    for (size_t to = 0; to < model->record->n_hosts; to++) {
        for (enum relief_resource each = 0; each < RELIEF_RESOURCES; each++) {
            candidate->arriving[to][each] += demand_at(model, vm->spec, &measured, (long)search->from, to, each);
        }
    }
    return true;
}

/* False: one of its VMs cannot migrate now. */
static bool add_costs(const struct search *search, struct candidate *candidate)
{
    const struct model *model = search->model;
    for (unsigned k = 0; k < candidate->count; k++) {
        uint64_t cost = model->view->cost(model->view->owner, model->record->vms[candidate->positions[k]]);
        if (cost == RELIEF_NEVER) {
            return false;
        }
        candidate->cost += (double)cost + MIGRATION_COST;
    }
    if (search->replicas == NULL) {
        return true;
    }
    const Drover__VmRecord *vm = model->record->vms[candidate->positions[0]];
    candidate->from_host_id = placement_replicas_source(model->record, vm);
    candidate->cost += (double)placement_replicas_size(model->record, vm);
    return candidate->count == 1; /* partners would arrive hours apart */
}

/* A group is considered at its first VM. */
static void consider(struct search *search, size_t position, uint32_t open)
{
    const struct model *model = search->model;
    enum relief_resource resource = search->resource;
    struct candidate candidate = {.total = *model->record->vms[position]->spec, .targets = open};
    size_t at = position, to = 0;
    double added = 0;
    candidate.total.memory_bytes = 0;
    do {
        if (at < position || !add_member(search, at, &candidate)) {
            return;
        }
        at = model->partners[at];
    } while (at != position);
    /* The cheap tests come first: in a cluster that is overloaded as a whole, no VM passes them. */
    if (candidate.demand < least(demands_min[resource], search->negligible) ||
        !find_target(search, &candidate, &to, &added) || !add_costs(search, &candidate)) {
        return;
    }
    double needed =
        model->loads[search->from][resource] - goals[resource] * capacity_of(search, search->from, resource);
    candidate.rank = least(candidate.demand, needed) / candidate.cost;
    if (search->candidate_count == CANDIDATES_MAX && candidate.rank <= search->candidates[CANDIDATES_MAX - 1].rank) {
        return;
    }
    candidate.targets &= allowed_hosts_of_all(search, &candidate);
    if (find_target(search, &candidate, &to, &added)) {
        keep(search, &candidate);
    }
}

/* ---- the search -------------------------------------------------------------------- */

static bool is_better(const struct search *search, const struct set *set)
{
    const struct set *best = &search->best;
    return set->excess < best->excess - search->negligible ||
           (set->excess <= most(best->excess, search->negligible) && set->cost < best->cost);
}

/* Extends the set by each candidate from `first` on. The first descent is the greedy choice. */
/* NOLINTNEXTLINE(misc-no-recursion): at most SET_MAX deep */
static void extend(struct search *search, unsigned first)
{
    struct model *model = search->model;
    const struct set before = search->set;
    const size_t from = search->from;
    for (unsigned i = first; i < search->candidate_count && search->steps < STEPS_MAX; i++) {
        const struct candidate *candidate = &search->candidates[i];
        bool dearer = search->best.excess <= search->negligible && before.cost + candidate->cost >= search->best.cost;
        size_t to = 0;
        double added = 0;
        search->steps++;
        if (dearer || !find_target(search, candidate, &to, &added)) {
            continue;
        }
        const struct model saved = *model;
        search->set.excess += added - excess_of(search, from, search->resource, 0);
        model->loads[from][search->resource] -= candidate->demand;
        search->set.excess += excess_of(search, from, search->resource, 0);
        for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
            model->loads[to][resource] += candidate->arriving[to][resource];
        }
        for (unsigned k = 0; k < candidate->count; k++) {
            placement_map_add(&model->map, to, model->record->vms[candidate->positions[k]]->spec);
        }
        search->set.cost += candidate->cost;
        search->set.moves[before.count].candidate = i;
        search->set.moves[search->set.count++].to = to;
        if (is_better(search, &search->set)) {
            search->best = search->set;
        }
        if (search->set.count < SET_MAX && search->replicas == NULL) { /* one replica move at a time */
            extend(search, i + 1);
        }
        *model = saved;
        search->set = before;
    }
}

/* Strikes out the first migration of the best set that would cost a VM its failover capacity. False: there is none. */
static bool strike_harmful(struct search *search)
{
    const struct model *model = search->model;
    for (unsigned i = 0; i < search->best.count; i++) {
        struct candidate *candidate = &search->candidates[search->best.moves[i].candidate];
        size_t to = search->best.moves[i].to;
        struct placement_change change = {.vm_id = model->record->vms[candidate->positions[0]]->vm_id,
                                          .from_host_id = candidate->from_host_id,
                                          .to_host_id = model->record->hosts[to]->host_id,
                                          .follows = true};
        for (unsigned k = 1; k < candidate->count; k++) {
            change.partner_ids[k - 1] = model->record->vms[candidate->positions[k]]->vm_id;
        }
        if (!failover_allows(model->map.state, &model->view->hosts, &change)) {
            candidate->targets &= ~(UINT32_C(1) << to);
            return true;
        }
    }
    return false;
}

/* It ends the overload, gains enough, or is only the beginning of a longer one. */
static bool is_worthwhile(const struct search *search, const struct set *set)
{
    return set->excess <= search->negligible || set->count == SET_MAX ||
           excess_of(search, search->from, search->resource, 0) - set->excess >= search->worthwhile;
}

static void advise(struct model *model, const struct candidate *candidate, size_t to, enum relief_resource resource)
{
    struct relief_advice *advice = model->advice;
    for (unsigned k = 0; k < candidate->count; k++) {
        suppose(model, candidate->positions[k], to);
        advice->moves[advice->move_count++] =
            (struct relief_move){model->record->vms[candidate->positions[k]]->vm_id, model->record->hosts[to]->host_id,
                                 resource, k == 0 ? candidate->count : 0};
    }
}

static void relieve(struct model *model, size_t from, const struct placement_replicas *replicas)
{
    const Drover__ClusterState *record = model->record;
    struct relief_advice *advice = model->advice;
    enum relief_resource resource = advice->scarce[from];
    struct search search = {.model = model, .from = from, .resource = resource, .replicas = replicas};
    uint32_t open = capacity_of(&search, from, resource) > 0 ? open_hosts(&search) : 0;
    search.negligible = least(NEGLIGIBLE_SHARE * capacity_of(&search, from, resource), negligible_max[resource]);
    search.worthwhile =
        resource == RELIEF_CPU ? least(WORTHWHILE_SHARE * record->hosts[from]->cpus, WORTHWHILE_MAX) : 0;
    for (size_t i = 0; open != 0 && i < record->n_vms; i++) {
        if (record->vms[i]->owner_host_id == record->hosts[from]->host_id &&
            model->places[i] == record->hosts[from]->host_id) {
            consider(&search, i, open);
        }
    }
    bool harmful = true;
    for (unsigned i = 0; harmful && i <= REFUSALS_MAX; i++) {
        search.set = search.best = (struct set){.excess = excess_of(&search, from, resource, 0)};
        search.steps = 0;
        extend(&search, 0);
        harmful = strike_harmful(&search);
    }
    unsigned count = !harmful && is_worthwhile(&search, &search.best) ? search.best.count : 0;
    for (unsigned i = 0; i < count; i++) {
        const struct candidate *candidate = &search.candidates[search.best.moves[i].candidate];
        if (advice->move_count + candidate->count <= RELIEF_MOVES_MAX) {
            advise(model, candidate, search.best.moves[i].to, resource);
        }
    }
}

/* ---- the advice -------------------------------------------------------------------- */

/* A lack of memory comes first, because swapping also causes CPU and I/O pressure. */
static enum relief_resource find_scarce(const struct model *model, size_t at)
{
    static const enum relief_resource order[RELIEF_RESOURCES] = {RELIEF_MEMORY, RELIEF_CPU, RELIEF_IO};
    for (unsigned i = 0; i < RELIEF_RESOURCES; i++) {
        if (model->advice->hosts[at].sustained[order[i]] && model->waits[at][order[i]]) {
            return order[i];
        }
    }
    return RELIEF_RESOURCES;
}

/* The overloaded host with the highest pressure that is not in `done`; -1: none. */
static long next_source(const struct model *model, uint32_t done)
{
    const struct relief_advice *advice = model->advice;
    long best = -1;
    for (size_t i = 0; i < model->record->n_hosts; i++) {
        if ((done >> i & 1) == 0 && advice->scarce[i] != RELIEF_RESOURCES &&
            (best < 0 ||
             advice->hosts[i].pressure[advice->scarce[i]] > advice->hosts[best].pressure[advice->scarce[best]])) {
            best = (long)i;
        }
    }
    return best;
}

int relief_advise(const struct cluster_state *state, const struct relief_view *view, struct relief_advice *advice)
{
    static const uint32_t nobody = 0;
    const Drover__ClusterState *record = cluster_state_view(state);
    CLEANUP(model_done) struct model model = {.record = record, .view = view, .advice = advice};
    model.places = calloc(record->n_vms + 1, sizeof(*model.places));
    model.partners = calloc(record->n_vms + 1, sizeof(*model.partners));
    if (model.places == NULL || model.partners == NULL) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
        return -ENOMEM;
    }
    placement_map_init(&model.map, state, &view->hosts);
    model.map.places = model.places;
    model.map.companions = cluster_state_vms(state, CLUSTER_VMS_WISHFUL)->count == 0 ? &nobody : NULL;
    model_fill(&model);
    advice->move_count = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        advice->scarce[i] = find_scarce(&model, i);
        advice->stuck[i] = false;
    }
    uint32_t done = 0;
    for (long from; advice->move_count < RELIEF_MOVES_MAX && (from = next_source(&model, done)) >= 0;) {
        done |= UINT32_C(1) << from;
        relieve(&model, (size_t)from, NULL);
        if (!model.sheds[from] && !model.moves_replicas[from] && (view->long_stuck >> from & 1) != 0) {
            struct placement_replicas replicas;
            placement_replicas_init(&replicas, state);
            relieve(&model, (size_t)from, &replicas);
        }
        advice->stuck[from] = !model.sheds[from] && !model.moves_replicas[from];
    }
    return 0;
}
