/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/balance.h"
#include "consensus/events/legacy_record.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/failover.h"
#include "consensus/placement/placement_map.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/encryption.h"

#define PERCENT(count) ((count) * (BALANCE_WHOLE / 100))
#define BUSY           PERCENT(60) /* no VM leaves a host below this, but for a new one */
#define APART          PERCENT(20) /* nor for one that is nearer to it than this */
#define GAIN           PERCENT(3)  /* nor for less */
#define ROOM_MOST                                                                                                      \
    PERCENT(85) /* where warnings begin. No more is promised: the state does not know how full disks are */
#define REST_MS   (UINT64_C(24) * 60 * 60 * 1000)
#define IDEAS_MAX 32u
#define PLAYS_MAX 4u /* of losses, each of which places all VMs */

/* What a VM weighs. Masks have a bit for each host's position. */
struct weight {
    uint64_t disk_bytes, cpu;
    uint32_t copies; /* hosts that have all of its disks */
    bool bound;      /* the copies of its disks can't move together */
};

struct load {
    uint64_t disk_bytes, memory_bytes, cpu;
};

/* A move, with the share of the fuller host before it and after it. */
struct idea {
    struct placement_change change;
    uint32_t before, after;
    uint32_t other; /* of the emptier host, before it */
};

struct scales {
    const struct cluster_state *state;
    const Drover__ClusterState *record;
    const struct balance_view *view;
    struct weight *weights; /* by the VM's position */
    struct load loads[LIMIT_HOSTS];
    struct disk_capacity room;
    struct idea ideas[IDEAS_MAX]; /* the best first */
    unsigned idea_count;
};

/* One VM and one host that it might go to, by their positions. */
struct pair {
    const Drover__VmRecord *vm;
    const struct weight *weight;
    long owner; /* -1: it has none */
    size_t to;
};

/* ---- shares ------------------------------------------------------------------------ */

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static uint32_t share(uint64_t part, uint64_t whole)
{
    double found = whole == 0 ? 0 : (double)part / (double)whole * BALANCE_WHOLE;
    return found < 100.0 * BALANCE_WHOLE ? (uint32_t)found : 100 * BALANCE_WHOLE;
}

static struct balance_share share_of(const Drover__HostRecord *host, struct load load)
{
    return (struct balance_share){.room = share(load.disk_bytes, host->storage != NULL ? host->storage->pool_bytes : 0),
                                  .memory = share(load.memory_bytes, host->memory_bytes),
                                  .cpu = share(load.cpu, UINT64_C(1000) * host->cpus)};
}

/* With the VM once more (1), once less (-1), or as it is. */
static struct balance_share share_with(const struct scales *scales, size_t at, const struct pair *pair, int times)
{
    struct load load = scales->loads[at];
    load.disk_bytes += (uint64_t)times * pair->weight->disk_bytes;
    load.memory_bytes += (uint64_t)times * pair->vm->spec->memory_bytes;
    load.cpu += (uint64_t)times * pair->weight->cpu;
    return share_of(scales->record->hosts[at], load);
}

static uint32_t busy(struct balance_share of)
{
    return larger(of.memory, of.cpu);
}

static void weigh_disk(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct weight *weight)
{
    if (disk->shared != NULL) {
        return; /* no data moves with its VM */
    }
    uint32_t copies = disk_reach(record, disk);
    weight->bound |= copies != 0 && !disk_can_relocate(disk);
    weight->bound |= weight->disk_bytes != 0 && copies != weight->copies;
    weight->bound |= disk_host_count(disk) > 0 && disk->pool_id != POOL_BUILTIN_ID; /* only that pool is balanced */
    weight->copies &= copies;
    weight->disk_bytes += disk->size_bytes;
}

static void weigh(struct scales *scales)
{
    const Drover__ClusterState *record = scales->record;
    disk_capacity_init(&scales->room, record);
    for (size_t i = 0; i < record->n_hosts; i++) {
        scales->loads[i].disk_bytes = scales->room.used_bytes[0][i];
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        long at = record_host_position(record, placement_place(record->vms[i]));
        scales->weights[i].copies = UINT32_MAX;
        if (at >= 0) {
            scales->weights[i].cpu = scales->view->cpu(scales->view->owner, record->vms[i]->vm_id);
            scales->loads[at].cpu += scales->weights[i].cpu;
            scales->loads[at].memory_bytes += record->vms[i]->spec->memory_bytes;
        }
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        long at = disk->removing || disk->bin_id != 0 ? -1 : record_vm_position(record, disk->vm_id);
        if (at >= 0) {
            weigh_disk(record, disk, &scales->weights[at]);
        }
    }
}

/* ---- ideas ------------------------------------------------------------------------- */

static bool is_better(const struct idea *a, const struct idea *b)
{
    if (a->before != b->before) {
        return a->before > b->before;
    }
    return a->after != b->after ? a->after < b->after : a->other < b->other;
}

static void keep(struct scales *scales, const struct idea *idea)
{
    unsigned at = scales->idea_count;
    while (at > 0 && is_better(idea, &scales->ideas[at - 1])) {
        at--;
    }
    if (at < IDEAS_MAX) {
        scales->idea_count += scales->idea_count < IDEAS_MAX;
        memmove(&scales->ideas[at + 1], &scales->ideas[at], (scales->idea_count - 1 - at) * sizeof(*idea));
        scales->ideas[at] = *idea;
    }
}

static bool has_bit(uint32_t mask, size_t at)
{
    return (mask >> at & 1) != 0;
}

/* Hosts within a tenth of each other are even. */
static bool evens(const struct idea *idea)
{
    return idea->after < idea->before && idea->other < idea->before - idea->before / 10;
}

bool balance_is_sick(const Drover__HostRecord *host)
{
    bool sick = host->storage != NULL && host->storage->filled_percent != 0;
    for (size_t i = 0; host->health != NULL && i < host->health->n_ailments; i++) {
        const char *kind = host->health->ailments[i]->kind;
        sick = sick || (strcmp(kind, "clock") != 0 && strcmp(kind, "kernel") != 0);
    }
    return sick;
}

/* Whether the copies on `from` can move. The VM keeps those that it runs on: for a while they are its only ones. */
static bool can_copy(const struct scales *scales, const struct pair *pair, size_t from)
{
    const Drover__ClusterState *record = scales->record;
    const struct weight *weight = pair->weight;
    char why[2];
    if (weight->disk_bytes == 0 || weight->bound || from >= pair->to || (long)from == pair->owner ||
        !has_bit(weight->copies, from) || has_bit(weight->copies, pair->to)) {
        return false;
    }
    const Drover__HostRecord *stays = record->hosts[__builtin_ctz(weight->copies & ~(UINT32_C(1) << from))];
    return (scales->view->as_if_well || !balance_is_sick(stays)) &&
           !encryption_separates(record, stays, record->hosts[pair->to]) &&
           share_with(scales, pair->to, pair, 1).room <= ROOM_MOST &&
           placement_rules_host_allowed(pair->vm->spec, stays->name) &&
           disk_capacity_fits(&scales->room, record->hosts[pair->to]->host_id, weight->disk_bytes, why, sizeof(why));
}

/* False: it can't migrate now, or is on its way home after its host was emptied. */
static bool migration_idea(const struct scales *scales, const struct pair *pair, struct idea *ret_idea)
{
    const Drover__VmRecord *vm = pair->vm;
    if (pair->owner < 0 || (size_t)pair->owner == pair->to || vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING ||
        vm->started_epoch != vm->epoch || vm->migration != NULL || vm->dependence != NULL || vm->home_host_id != 0 ||
        vm->pending_migration != NULL || vm->spec->together_with[0] != '\0' || vm->spec->container) {
        return false;
    }
    size_t from = (size_t)pair->owner;
    *ret_idea = (struct idea){
        .change = {.vm_id = vm->vm_id, .to_host_id = scales->record->hosts[pair->to]->host_id},
        .before = busy(share_with(scales, from, pair, 0)),
        .other = busy(share_with(scales, pair->to, pair, 0)),
        .after = larger(busy(share_with(scales, from, pair, -1)), busy(share_with(scales, pair->to, pair, 1)))};
    return true;
}

static bool is_for_balance(const Drover__Placement *placement)
{
    return placement->cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_BALANCE ||
           legacy_record_is_for_balance(placement);
}

/* After a migration for balance or overload, also one that has failed. A time that lies far ahead was a wrong clock's. */
static bool rests(const struct scales *scales, const Drover__VmRecord *vm)
{
    uint64_t now_ms = scales->view->now_unix_ms;
    uint64_t moved_ms =
        vm->placement != NULL && is_for_balance(vm->placement) ? vm->placement->unix_ms : vm->load_move_unix_ms;
    return moved_ms != 0 && moved_ms + REST_MS > now_ms && moved_ms < now_ms + REST_MS;
}

static bool follows(const struct scales *scales, const struct pair *pair, struct idea *ret_idea)
{
    return pair->owner < (long)pair->to && migration_idea(scales, pair, ret_idea) && evens(ret_idea) &&
           !rests(scales, pair->vm);
}

static void think_room(struct scales *scales, const struct pair *pair)
{
    for (size_t from = 0; from < pair->to; from++) {
        if (!can_copy(scales, pair, from)) {
            continue;
        }
        struct idea idea = {
            .change = {.vm_id = pair->vm->vm_id,
                       .from_host_id = scales->record->hosts[from]->host_id,
                       .to_host_id = scales->record->hosts[pair->to]->host_id},
            .before = share_with(scales, from, pair, 0).room,
            .other = share_with(scales, pair->to, pair, 0).room,
            .after = larger(share_with(scales, from, pair, -1).room, share_with(scales, pair->to, pair, 1).room)};
        if (evens(&idea)) {
            keep(scales, &idea);
        }
    }
}

static void think_follow(struct scales *scales, const struct pair *pair)
{
    struct idea idea;
    if (has_bit(pair->weight->copies, pair->to) && follows(scales, pair, &idea)) {
        keep(scales, &idea);
    }
}

/* Room is even, load is not: a VM that should follow gets its disks there first, unless that host would be the fullest by far. */
static void think_bring(struct scales *scales, const struct pair *pair)
{
    struct idea idea;
    uint32_t fullest = 0;
    if (!follows(scales, pair, &idea)) {
        return;
    }
    for (size_t i = 0; i < pair->to; i++) {
        fullest = larger(fullest, share_with(scales, i, pair, 0).room);
    }
    for (size_t from = 0; from < pair->to; from++) {
        if (can_copy(scales, pair, from) && share_with(scales, pair->to, pair, 1).room <= fullest + PERCENT(10)) {
            idea.change.from_host_id = scales->record->hosts[from]->host_id;
            keep(scales, &idea);
        }
    }
}

static void think_load(struct scales *scales, const struct pair *pair)
{
    struct idea idea;
    if (has_bit(pair->weight->copies, pair->to) && !placement_is_by_hand(pair->vm) && !rests(scales, pair->vm) &&
        migration_idea(scales, pair, &idea) && idea.before >= BUSY && idea.after + GAIN <= idea.before &&
        idea.other + APART <= idea.before) {
        keep(scales, &idea);
    }
}

/* ---- the choice -------------------------------------------------------------------- */

/* Nothing speaks against the host for that VM. Copies go there also while it lacks memory: they are a place after a loss only. */
static bool suits(const struct scales *scales, const struct placement_change *change)
{
    struct placement_verdict verdict = placement_suppose(scales->state, &scales->view->hosts, change);
    if (change->from_host_id != 0 && verdict.refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY) {
        verdict.refusal = DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE;
    }
    verdict.tight = verdict.tight && change->from_host_id == 0;
    verdict.grade = scales->view->as_if_well ? DROVER__HOST_GRADE__HOST_GRADE_HEALTHY : verdict.grade;
    return placement_is_flawless(&verdict);
}

static bool choose(struct scales *scales, uint32_t targets,
                   void (*think)(struct scales *scales, const struct pair *pair), struct placement_change *ret_change)
{
    const Drover__ClusterState *record = scales->record;
    scales->idea_count = 0;
    for (size_t to = 0; to < record->n_hosts; to++) {
        const Drover__HostRecord *host = record->hosts[to];
        for (size_t i = 0; has_bit(targets, to) && !host->witness && !balance_is_sick(host) && i < record->n_vms; i++) {
            const struct pair pair = {record->vms[i], &scales->weights[i],
                                      record_host_position(record, record->vms[i]->owner_host_id), to};
            if (!pair.vm->spec->no_balance && placement_rules_host_allowed(pair.vm->spec, host->name) &&
                placement_failures(pair.vm, host->host_id) == 0) {
                think(scales, &pair);
            }
        }
    }
    for (unsigned i = 0, plays = 0; i < scales->idea_count && plays < PLAYS_MAX; i++) {
        const struct placement_change *change = &scales->ideas[i].change;
        if (!suits(scales, change)) {
            continue;
        }
        plays++;
        if (failover_allows(scales->state, &scales->view->hosts, change)) {
            *ret_change = *change;
            return true;
        }
    }
    return false;
}

int balance_advise(const struct cluster_state *state, const struct balance_view *view,
                   struct balance_advice *ret_advice)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct scales scales = {.state = state, .record = record, .view = view};
    scales.weights = calloc(record->n_vms + 1, sizeof(*scales.weights));
    if (scales.weights == NULL) {
        return -ENOMEM;
    }
    weigh(&scales);
    *ret_advice = (struct balance_advice){0};
    for (size_t i = 0; i < record->n_hosts; i++) {
        ret_advice->shares[i] = share_of(record->hosts[i], scales.loads[i]);
    }
    struct placement_change *change = &ret_advice->change;
    ret_advice->fills = choose(&scales, view->fills, think_room, change) ||
                        choose(&scales, view->fills, think_follow, change) ||
                        choose(&scales, view->fills, think_bring, change);
    if (!ret_advice->fills) {
        (void)choose(&scales, UINT32_MAX, think_load, change); /* else the change stays empty */
    }
    free(scales.weights);
    return 0;
}
