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

static uint64_t place_of(const struct supposition *supposed, size_t position)
{
    const Drover__VmRecord *vm = cluster_state_view(supposed->state)->vms[position];
    if (vm == supposed->replaced) {
        return 0;
    }
    uint64_t place = placement_place(vm);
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
    map.needs_bridges = true;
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

/* A running VM stays on its host, unless it outgrows it or its new rules exclude it. */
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
    const char *name = record->hosts[at]->name;
    bool excluded = !placement_rules_host_allowed(stopped.spec, name) &&
                    (supposed->admitted == NULL || placement_rules_host_allowed(running->spec, name));
    return (outgrows || excluded) && choice.host_id != 0 ? choice.host_id : placement_place(running);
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
