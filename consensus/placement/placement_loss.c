/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/placement_loss.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/vm_hold.h"

bool placement_loss_provable(const Drover__HostRecord *host)
{
    bool fenced = host->power != NULL && host->power->proven_by[0] != '\0';
    return host->watchdog_ms != 0 || fenced;
}

/* A supposition about the cluster: what is left after some hosts were lost. */
struct supposition {
    const struct cluster_state *state;
    const struct placement_view *view; /* of what is there now */
    uint32_t lost;                     /* bit i: the host at position i */
    uint64_t *places;                  /* by the VM's position */
    uint64_t *given;                   /* the same of VMs that have no host yet; NULL: they don't count */
    const Drover__VmRecord *guest;     /* one more VM, NULL: none; it is on `guest_host_id` */
    uint64_t guest_host_id;
    const Drover__VmRecord *replaced; /* the state's record of a guest that runs already, which then does not count */
    const Drover__VmRecord *admitted; /* what such a guest is compared with; NULL: its absence */
    const struct placement_change *migrated; /* NULL: each VM is where it is */
    bool *stranded;                          /* by position: plan() marks the VMs without a place; NULL: not wanted */
};

static long host_position(const Drover__ClusterState *record, uint64_t host_id)
{
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        if (record->hosts[i]->host_id == host_id) {
            return (long)i;
        }
    }
    return -1;
}

static bool is_lost(const struct supposition *supposed, uint64_t host_id)
{
    long at = host_position(cluster_state_view(supposed->state), host_id);
    return at >= 0 && (supposed->lost >> at & 1) != 0;
}

static bool is_left(const void *owner, uint64_t host_id)
{
    const struct supposition *supposed = owner;
    return !is_lost(supposed, host_id) &&
           supposed->view->usable(supposed->view->owner, host_id);
}

static bool wants_to_run(const Drover__VmRecord *vm)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
           vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
}

/* The host that it would be started on, in time; 0: none, or none where it could run. */
static uint64_t restart(const struct placement_map *map, const Drover__VmRecord *vm)
{
    struct placement_choice choice;
    Drover__VmRecord homeless = *vm; /* as the proof leaves it */
    homeless.owner_host_id = 0;
    homeless.migration = NULL;
    homeless.strict_first_start = false;
    placement_map_judge(map, &homeless, 0, &choice);
    const Drover__HostRecord *host = cluster_state_host(map->state, choice.host_id);
    if (placement_failures(vm, choice.host_id) != 0) {
        return 0; /* chosen last: so each that is left could not take it */
    }
    return host != NULL && placement_rules_processors_there(vm->spec, host) ? choice.host_id : 0;
}

static bool is_changed(const struct placement_change *change, uint64_t vm_id)
{
    bool changed = change->vm_id == vm_id;
    for (unsigned i = 0; i < PLACEMENT_GROUP_MAX - 1; i++) {
        changed = changed || change->partner_ids[i] == vm_id;
    }
    return changed;
}

static uint64_t place_of(const struct supposition *supposed, size_t position)
{
    const Drover__VmRecord *vm = cluster_state_view(supposed->state)->vms[position];
    if (vm == supposed->replaced) {
        return 0;
    }
    const struct placement_change *migrated = supposed->migrated;
    uint64_t place = migrated != NULL && is_changed(migrated, vm->vm_id) ? migrated->to_host_id : placement_place(vm);
    return place == 0 && supposed->given != NULL ? supposed->given[position] : place;
}

struct restarted {
    Drover__VmRecord vm;
    Drover__VmSpec spec;
};

/* A VM that is stopping for a restart has been admitted with its new size. */
static const Drover__VmRecord *as_admitted(const Drover__VmRecord *vm, struct restarted *buffer)
{
    if (vm->hold == NULL || vm->next_start == NULL) {
        return vm;
    }
    buffer->spec = *vm->spec;
    buffer->spec.memory_bytes = vm->hold->memory_bytes;
    buffer->vm = *vm;
    buffer->vm.spec = &buffer->spec;
    buffer->vm.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    return &buffer->vm;
}

/* Starts what was lost, one VM after the other. Returns how many have no place; `ret_vm`: the last. */
static unsigned play(struct supposition *supposed, const struct placement_map *now,
                     const Drover__VmRecord **ret_vm)
{
    unsigned count = 0;
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    const struct placement_view left = {is_left, supposed};
    struct placement_map map = *now;
    placement_map_unreserve(&map);
    map.view = &left;
    map.places = supposed->places;
    for (size_t i = 0; i < record->n_vms; i++) {
        uint64_t place = place_of(supposed, i);
        supposed->places[i] = is_lost(supposed, place) ? 0 : place;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        struct restarted buffer;
        const Drover__VmRecord *vm = as_admitted(record->vms[i], &buffer);
        if (place_of(supposed, i) == 0 || supposed->places[i] != 0 || !vm->spec->ha ||
            !wants_to_run(vm)) {
            continue;
        }
        uint64_t host_id = restart(&map, vm);
        if (host_id == 0) {
            *ret_vm = record->vms[i];
            count++;
            continue;
        }
        supposed->places[i] = host_id;
        placement_map_take(&map, (size_t)host_position(record, host_id), vm->spec);
    }
    bool falls = supposed->guest != NULL && supposed->guest->spec->ha &&
                 is_lost(supposed, supposed->guest_host_id);
    if (falls && restart(&map, supposed->guest) == 0) {
        *ret_vm = supposed->guest;
        count++;
    }
    return count;
}

/*
 * The same, as the leader plans it: all VMs at once. That takes longer, and is only needed where play() finds no fit.
 * Admission is a replicated rule, and stays with play().
 */
static unsigned plan(struct supposition *supposed, const struct placement_map *now, const Drover__VmRecord **ret_vm)
{
    unsigned count = play(supposed, now, ret_vm), planned_count = 0;
    if (count == 0) {
        return 0;
    }
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    const struct placement_view left = {is_left, supposed};
    struct placement_map map = *now;
    struct placement_plan plan = {0};
    placement_map_unreserve(&map);
    map.view = &left;
    map.places = supposed->places;
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        bool lost = is_lost(supposed, place_of(supposed, i));
        supposed->places[i] = lost ? 0 : place_of(supposed, i);
        if (lost && vm->spec->ha && wants_to_run(vm)) {
            placement_plan_add(&plan, (struct placement_request){.vm_id = vm->vm_id, .need = PLACEMENT_NEED_START});
        }
    }
    int rv = placement_plan_solve_map(&plan, &map);
    for (size_t i = 0; i < plan.count; i++) {
        const Drover__VmRecord *vm = cluster_state_vm(supposed->state, plan.requests[i].vm_id);
        const Drover__HostRecord *host = cluster_state_host(supposed->state, plan.requests[i].host_id);
        if (host == NULL || placement_failures(vm, host->host_id) != 0 || !placement_rules_processors_there(vm->spec, host)) {
            *ret_vm = vm;
            planned_count++;
            if (supposed->stranded != NULL) {
                supposed->stranded[record_vm_position(record, vm->vm_id)] = true;
            }
        }
    }
    placement_plan_done(&plan);
    return rv == 0 ? planned_count : count;
}

static void tell(const struct supposition *supposed, const Drover__VmRecord *vm,
                 struct placement_loss *loss)
{
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    unsigned count = 0;
    loss->vm_id = vm->vm_id;
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        if ((supposed->lost >> i & 1) != 0 && count < PLACEMENT_LOSS_MAX) {
            loss->lost_host_ids[count++] = record->hosts[i]->host_id;
        }
    }
}

/* Hosts that can be lost, with VMs. */
static uint32_t hosts_with_vms(const Drover__ClusterState *record)
{
    uint32_t mask = 0;
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        if (!record->hosts[i]->witness &&
            record->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP) {
            mask |= UINT32_C(1) << i;
        }
    }
    return mask;
}

/* Every wish names its VMs: only these are looked at for company, in each of thousands of placements. */
static size_t find_companions(const Drover__ClusterState *record, uint32_t *companions)
{
    size_t count = 0;
    bool wishes = false;
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmSpec *spec = record->vms[i]->spec;
        wishes |= spec->apart_from[0] != '\0' || spec->together_with[0] != '\0';
    }
    for (size_t i = 0; wishes && i < record->n_vms; i++) {
        const Drover__VmSpec *spec = record->vms[i]->spec;
        bool named = spec->apart_from[0] != '\0' || spec->together_with[0] != '\0';
        for (size_t j = 0; !named && j < record->n_vms; j++) {
            const Drover__VmSpec *other = record->vms[j]->spec;
            named = text_list_has(other->apart_from, spec->name) ||
                    text_list_has(other->together_with, spec->name);
        }
        if (named) {
            companions[count++] = (uint32_t)i;
        }
    }
    return count;
}

/* One loss more each time, until one is too many. `supposed` has all but what is lost. */
static void play_all(struct supposition *supposed, const struct placement_map *now,
                     unsigned most, struct placement_loss *ret_loss)
{
    uint32_t hosts = hosts_with_vms(cluster_state_view(supposed->state));
    *ret_loss = (struct placement_loss){0};
    for (unsigned count = 1; count <= most && count <= PLACEMENT_LOSS_MAX; count++) {
        for (uint32_t lost = 1; lost <= hosts; lost++) {
            const Drover__VmRecord *vm = NULL;
            if ((lost & ~hosts) != 0 || (unsigned)__builtin_popcount(lost) != count) {
                continue;
            }
            supposed->lost = lost;
            if (plan(supposed, now, &vm) != 0) {
                tell(supposed, vm, ret_loss);
                return;
            }
        }
        ret_loss->count = count;
    }
}

int placement_loss(const struct cluster_state *state, const struct placement_view *view,
                   unsigned most, struct placement_loss *ret_loss)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t *places = calloc(record->n_vms + 1, sizeof(*places));
    uint32_t *companions = calloc(record->n_vms + 1, sizeof(*companions));
    bool whole = places != NULL && companions != NULL;
    if (whole) {
        struct supposition supposed = {.state = state, .view = view, .places = places};
        struct placement_map now;
        placement_map_init(&now, state, view);
        now.companions = companions;
        now.companion_count = find_companions(record, companions);
        play_all(&supposed, &now, most, ret_loss);
    }
    free(places);
    free(companions);
    return whole ? 0 : -ENOMEM;
}

int placement_loss_stranded(const struct cluster_state *state, const struct placement_view *view, uint64_t *ret_ids,
                            size_t *ret_count)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t *places = calloc(record->n_vms + 1, sizeof(*places));
    bool *stranded = calloc(record->n_vms + 1, sizeof(*stranded));
    const uint32_t nobody = 0;
    int rv = places != NULL && stranded != NULL ? 0 : -ENOMEM;
    struct supposition supposed = {.state = state, .view = view, .places = places, .stranded = stranded};
    struct placement_map now;
    placement_map_init(&now, state, view);
    now.companions = &nobody; /* a wish for company refuses no host */
    for (uint32_t hosts = rv == 0 ? hosts_with_vms(record) : 0; hosts != 0; hosts &= hosts - 1) {
        const Drover__VmRecord *last = NULL;
        supposed.lost = hosts & -hosts;
        (void)plan(&supposed, &now, &last); /* `stranded` has the result */
    }
    *ret_count = 0;
    for (size_t i = 0; rv == 0 && i < record->n_vms; i++) {
        if (stranded[i]) {
            ret_ids[(*ret_count)++] = record->vms[i]->vm_id;
        }
    }
    free(places);
    free(stranded);
    return rv;
}

/* Each host is lost once, before the change and after it. */
static bool is_harmless(struct supposition *supposed, const struct placement_map *now, const struct placement_change *change)
{
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    const Drover__VmRecord *homeless = NULL;
    bool migrates = change->from_host_id == 0 || change->follows;
    struct placement_map then = *now;
    then.change = change;
    for (size_t i = 0; migrates && i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        if (is_changed(change, vm->vm_id)) {
            placement_map_release(&then, (size_t)record_host_position(record, vm->owner_host_id), vm->spec);
            placement_map_take(&then, (size_t)record_host_position(record, change->to_host_id), vm->spec);
        }
    }
    for (uint32_t hosts = hosts_with_vms(record); hosts != 0; hosts &= hosts - 1) {
        supposed->lost = hosts & -hosts;
        supposed->migrated = migrates ? change : NULL;
        unsigned after = plan(supposed, &then, &homeless);
        supposed->migrated = NULL;
        if (after > 0 && after > plan(supposed, now, &homeless)) {
            return false;
        }
    }
    return true;
}

bool placement_loss_allows(const struct cluster_state *state, const struct placement_view *view,
                           const struct placement_change *change)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t *places = calloc(record->n_vms + 1, sizeof(*places));
    const uint32_t nobody = 0;
    bool allows = places != NULL;
    if (allows) {
        struct supposition supposed = {.state = state, .view = view, .places = places};
        struct placement_map now;
        placement_map_init(&now, state, view);
        now.companions = &nobody; /* a wish for company refuses no host */
        allows = is_harmless(&supposed, &now, change);
    }
    free(places);
    return allows;
}

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

/* `guest` may be NULL. */
static unsigned play_with(const struct supposition *supposed, const struct placement_map *now,
                          const Drover__VmRecord *guest, uint64_t host_id, const Drover__VmRecord **ret_vm)
{
    struct supposition with = *supposed;
    struct placement_map map = *now;
    with.guest = guest;
    with.guest_host_id = host_id;
    if (guest != NULL) {
        placement_map_take(&map, (size_t)host_position(cluster_state_view(supposed->state), host_id), guest->spec);
    }
    return play(&with, &map, ret_vm);
}

/* Each host is lost once: has one VM more no place, now that the guest is there? */
static int judge_guest(struct supposition *supposed, struct placement_map *now, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    uint64_t old_host_id = supposed->admitted != NULL ? placement_place(supposed->admitted) : 0;
    uint32_t hosts = hosts_with_vms(record);
    for (size_t i = 0; i < record->n_hosts && i < LIMIT_HOSTS; i++) {
        const Drover__VmRecord *vm = NULL;
        supposed->lost = hosts & UINT32_C(1) << i;
        if (supposed->lost == 0) {
            continue;
        }
        unsigned before = play_with(supposed, now, supposed->admitted, old_host_id, &vm);
        unsigned after = play_with(supposed, now, supposed->guest, supposed->guest_host_id, &vm);
        if (after > before) {
            return error_refuse(
                err, DROVER_ENOCAPACITY, "failover_capacity_insufficient",
                "VM '%s{vm}' could not be restarted if host '%s{host}' failed, and strict admission is on: stop "
                "a VM, reduce this VM's memory, or run 'drover cluster set strict off'",
                vm->spec->name, record->hosts[i]->name);
        }
    }
    return 0;
}

/* Others that were admitted have their places, though the leader has not given them any yet. */
static void give_places(struct supposition *supposed, struct placement_map *now)
{
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        struct placement_choice choice;
        if (vm->owner_host_id != 0 || vm->vm_id == supposed->guest->vm_id || !wants_to_run(vm)) {
            continue;
        }
        placement_map_judge(now, vm, 0, &choice);
        supposed->given[i] = choice.host_id;
        if (choice.host_id != 0) {
            placement_map_take(now, (size_t)host_position(record, choice.host_id), vm->spec);
        }
    }
}

/* A running VM stays on its host, unless it outgrows it. */
static uint64_t find_changed_host(const struct supposition *supposed, struct placement_map *now)
{
    const Drover__ClusterState *record = cluster_state_view(supposed->state);
    const Drover__VmRecord *running = supposed->replaced;
    Drover__VmRecord stopped = *supposed->guest;
    Drover__VmSpec footprint;
    struct placement_choice choice;
    size_t at = (size_t)host_position(record, placement_place(running));
    stopped.owner_host_id = 0;
    stopped.migration = NULL;
    placement_map_release(now, at, vm_hold_footprint(running, placement_place(running), &footprint));
    if (running->migration != NULL) {
        placement_map_release(now, (size_t)host_position(record, running->owner_host_id), running->spec);
    }
    placement_map_judge(now, &stopped, 0, &choice);
    bool outgrows = supposed->admitted == NULL &&
                    choice.verdicts[at].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY;
    return outgrows && choice.host_id != 0 ? choice.host_id : placement_place(running);
}

/* Where it would run now, and whether that is good enough. */
static int admit(struct supposition *supposed, struct error *err)
{
    const Drover__VmRecord *vm = supposed->guest;
    struct placement_map now;
    struct placement_choice choice;
    placement_map_init(&now, supposed->state, supposed->view);
    give_places(supposed, &now);
    if (supposed->replaced != NULL) {
        choice.host_id = find_changed_host(supposed, &now);
    } else {
        placement_map_judge(&now, vm, 0, &choice);
    }
    supposed->guest_host_id = choice.host_id;
    const Drover__HostRecord *host = cluster_state_host(supposed->state, choice.host_id);
    if (host == NULL) {
        return placement_choose(supposed->state, supposed->view, vm, 0, err) == 0
                   ? DROVER_ENOCAPACITY
                   : error_refuse(
                         err, DROVER_ENOCAPACITY, "failover_capacity_insufficient",
                         "VM '%s{vm}' does not fit beside the VMs that are about to start, and strict admission "
                         "is on: stop a VM, or run 'drover cluster set strict off'",
                         vm->spec->name);
    }
    if (supposed->admitted == NULL && vm->spec->ha && !placement_loss_provable(host)) {
        return error_refuse(
            err, DROVER_ENOCAPACITY, "host_cannot_be_fenced",
            "VM '%s{vm}' would run on host '%s{host}', which cannot be fenced, and strict admission is on: see "
            "'drover cluster status'",
            vm->spec->name, host->name);
    }
    return judge_guest(supposed, &now, err);
}

int placement_loss_admit_change(const struct cluster_state *state, const Drover__VmRecord *admitted,
                                const Drover__VmRecord *vm, struct error *err)
{
    const struct placement_view view = {.usable = any_host};
    size_t count = cluster_state_view(state)->n_vms + 1;
    uint64_t *places = calloc(count, sizeof(*places));
    uint64_t *given = calloc(count, sizeof(*given));
    struct supposition supposed = {
        .state = state, .view = &view, .places = places, .given = given, .guest = vm, .admitted = admitted};
    supposed.replaced = vm->owner_host_id != 0 ? cluster_state_vm(state, vm->vm_id) : NULL;
    int rv = places != NULL && given != NULL ? admit(&supposed, err) : -ENOMEM;
    free(places);
    free(given);
    return rv;
}

int placement_loss_admit(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err)
{
    return placement_loss_admit_change(state, NULL, vm, err);
}
