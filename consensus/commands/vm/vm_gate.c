/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/vm/vm_gate.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_changed.h"
#include "consensus/commands/vm/vm_copy.h"
#include "consensus/commands/vm/vm_description.h"
#include "consensus/placement/admission.h"
#include "consensus/spec/vm_revision.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/spec/vm_spec_hardware.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/network/network.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/write_cache.h"
#include "consensus/state/vm/spec_conflicts.h"

/* ---- before a handler uses a specification ---- */

static struct cluster_state state_of(const struct apply_step *step)
{
    return (struct cluster_state){.record = step->record, .state_index = step->state_index};
}

static int refuse_unless_passed(struct apply_step *step, int rv, const struct error *err)
{
    return rv == 0 || rv == -ENOMEM ? rv : step_refuse_error(step, err);
}

int vm_gate_check_new(struct apply_step *step, const Drover__VmSpec *spec)
{
    const struct cluster_state state = state_of(step);
    struct error err = {.stored = step->stores_refusal};
    int rv = vm_spec_hardware_check_level(spec, step->record->level, &err);
    return refuse_unless_passed(step, rv != 0 ? rv : cluster_state_check_spec(&state, 0, spec, &err), &err);
}

int vm_gate_check_deleted(struct apply_step *step, const Drover__VmSpec *spec)
{
    struct error err = {0};
    int rv = vm_spec_check(spec, &err);
    rv = rv != 0 ? rv : spec_conflicts_check(step->record, step->state_index, 0, spec, &err);
    return refuse_unless_passed(step, rv, &err);
}

static bool has_own_disk(const Drover__VmSpec *spec, uint64_t disk_id)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->disk_id == disk_id) {
            return true;
        }
    }
    return false;
}

static bool is_restore(const Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        return command->vm_update->standby != NULL ||
               (command->vm_update->n_new_disks > 0 && command->vm_update->new_disks[0]->backup != NULL);
    case DROVER__COMMAND__WHAT_VM_RESTART:
        return command->vm_restart->n_new_disks > 0 && command->vm_restart->new_disks[0]->backup != NULL;
    default:
        return false;
    }
}

/* Outside of its VM anybody could delete it. A restore replaces the disks all the same: protected VMs are needed back first. */
static int check_protected(struct apply_step *step, const Drover__VmSpec *before, const Drover__VmSpec *spec)
{
    if (is_restore(step->command)) {
        return 0;
    }
    for (size_t i = 0; before->protected_ && spec->protected_ && i < before->n_disks; i++) {
        uint64_t disk_id = before->disks[i]->disk_id;
        if (disk_id != 0 && !has_own_disk(spec, disk_id)) {
            const Drover__DiskRecord *disk = step_disk(step, disk_id);
            return step_refuse(
                step, DROVER_EINUSE, "vm_protected",
                "VM '%s{vm}' is protected, and so is its disk '%s{disk}': run 'drover vm set %s --unprotected' first",
                before->name, disk != NULL ? disk->name : "?", before->name);
        }
    }
    return 0;
}

int vm_gate_check(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *spec, uint64_t revision)
{
    struct error err = {0};
    int rv = vm_description_check_revision(step, vm, revision);
    if (rv != 0) {
        return rv;
    }
    rv = vm_spec_check(spec, &err);
    if (spec == NULL) {
        return step_refuse_error(step, &err);
    }
    rv = rv != 0 ? rv : vm_spec_hardware_check_level(spec, step->record->level, &err);
    rv = rv != 0 ? rv : vm_spec_options_new(spec, &err);
    if (rv == 0 && strcmp(spec->name, vm->spec->name) != 0) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "vm_name_immutable",
                          "the specification cannot change the VM's name: specify '%s{vm}'", vm->spec->name);
    }
    if (rv == 0) {
        rv = spec_conflicts_check(step->record, step->state_index, vm->vm_id, spec, &err);
    }
    if (rv != 0) {
        return step_refuse_error(step, &err);
    }
    if (!vm_description_fits(step, spec)) {
        return step_refuse(step, DROVER_ELIMIT, "state_size_limit",
                           "the cluster state has reached its size limit: delete a VM first");
    }
    return check_protected(step, vm->spec, spec);
}

int vm_gate_recheck(const struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                    struct error *err)
{
    return spec_conflicts_check(step->record, step->state_index, vm->vm_id, spec, err);
}

/* ---- after each handler ---- */

/* All other commands report facts, or carry out what has passed the gate. */
static bool is_request(const Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_VM_CREATE:
    case DROVER__COMMAND__WHAT_VM_UPDATE:
    case DROVER__COMMAND__WHAT_VM_RESTART:
    case DROVER__COMMAND__WHAT_VM_SET_WANTED:
    case DROVER__COMMAND__WHAT_BIN_BACK:
        return true;
    default:
        return false;
    }
}

int vm_gate_admit(struct apply_step *step, const Drover__VmRecord *vm)
{
    const struct cluster_state state = state_of(step);
    struct error err = {0};
    if (step->record->level >= VM_GATE_LEVEL && is_request(step->command)) {
        return 0;
    }
    return refuse_unless_passed(step, admission_check_start(&state, vm, &err), &err);
}

static bool is_to_run(const Drover__VmRecord *vm)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED ||
           vm->next_start != NULL;
}

/* NULL: no restart has one. */
static const Drover__VmSpec *next_spec(const Drover__VmRecord *vm)
{
    return vm->next_start != NULL ? vm->next_start->spec : NULL;
}

static const Drover__VmSpec *target_spec(const Drover__VmRecord *vm)
{
    return next_spec(vm) != NULL ? next_spec(vm) : vm->spec;
}

/* The command's new disks are created after the gate. */
static void suppose_caches(const struct apply_step *step, const Drover__VmSpec *spec,
                           struct write_cache_supposed *ret_supposed)
{
    const Drover__Command *command = step->command;
    Drover__DiskCreate **orders = NULL;
    size_t count = 0;
    if (command->what_case == DROVER__COMMAND__WHAT_VM_CREATE) {
        orders = command->vm_create->new_disks;
        count = command->vm_create->n_new_disks;
    } else if (command->what_case == DROVER__COMMAND__WHAT_VM_UPDATE) {
        orders = command->vm_update->new_disks;
        count = command->vm_update->n_new_disks;
    } else if (command->what_case == DROVER__COMMAND__WHAT_VM_RESTART) {
        orders = command->vm_restart->new_disks;
        count = command->vm_restart->n_new_disks;
    }
    write_cache_suppose_new(step->record, spec, orders, count, ret_supposed);
}

static int admit_cache(struct apply_step *step, const Drover__DiskRecord *disk)
{
    const struct cluster_state state = state_of(step);
    const Drover__VmRecord *vm = disk->writeback ? cluster_state_vm(&state, disk->vm_id) : NULL;
    struct error err = {0};
    return vm != NULL ? refuse_unless_passed(step, admission_check_cache(&state, vm, disk->disk_id, &err), &err) : 0;
}

/* `before` is NULL for a new VM. */
static int admit(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmRecord *vm, bool changed)
{
    const struct cluster_state state = state_of(step);
    struct error err = {0};
    int rv = 0;
    if (!is_to_run(vm) || vm_copy_fails_over(step->command)) {
        return 0;
    }
    struct write_cache_supposed cached;
    if (before == NULL || (before->owner_host_id == 0 && !is_to_run(before))) {
        Drover__VmRecord started = *vm;
        suppose_caches(step, vm->spec, &cached);
        started.spec = &cached.spec;
        rv = admission_check_start(&state, &started, &err);
    } else if (changed || (vm->next_start != NULL && before->next_start == NULL)) {
        suppose_caches(step, target_spec(vm), &cached);
        rv = admission_check_change(&state, before, &cached.spec, vm->next_start != NULL, &err);
    }
    return refuse_unless_passed(step, rv, &err);
}

/* A host's command will apply the change, so only this event is part of the user's request. */
static int tell_requested(struct apply_step *step, const Drover__VmRecord *vm)
{
    Drover__VmRecord *copy = record_copy(vm);
    int rv = copy != NULL ? vm_description_fill(step, copy, copy->next_start->spec) : -ENOMEM;
    if (rv == 0) {
        Drover__VmRecord restarted = *vm;
        restarted.spec = copy->next_start->spec;
        vm_changed_tell_as(step, EVENT_VM_CHANGE_REQUESTED, &restarted, vm->spec);
    }
    record_free(copy);
    return rv;
}

static bool has_waiting_change(const Drover__VmRecord *vm)
{
    return next_spec(vm) != NULL || vm_spec_waits(vm->spec);
}

/* The guest would wait for such a disk until it happens to migrate to one of the disk's hosts. */
static int check_plugged(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmRecord *vm)
{
    const Drover__HostRecord *host = step_host(step, vm->owner_host_id);
    for (size_t i = 0; host != NULL && i < vm->spec->n_disks; i++) {
        uint64_t disk_id = vm->spec->disks[i]->disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? step_disk(step, disk_id) : NULL;
        if (disk != NULL && disk->shared == NULL && !has_own_disk(before->spec, disk_id) &&
            !disk_is_stored_on(disk, host->host_id)) {
            return step_refuse(step, DROVER_EWRONGSTATE, "replica_not_found",
                               "cannot attach disk '%s{disk}': it has no replica on host '%s{host}', where the VM "
                               "runs; move one there (drover disk move), or migrate the VM",
                               disk->name, host->name);
        }
    }
    return 0;
}

/* The command's new disks have no record yet. */
static bool creates_nfs_disk(struct apply_step *step)
{
    const Drover__Command *command = step->command;
    bool updates = command->what_case == DROVER__COMMAND__WHAT_VM_UPDATE;
    bool restarts = command->what_case == DROVER__COMMAND__WHAT_VM_RESTART;
    size_t count = updates ? command->vm_update->n_new_disks : restarts ? command->vm_restart->n_new_disks : 0;
    for (size_t i = 0; i < count; i++) {
        const Drover__DiskCreate *order =
            updates ? command->vm_update->new_disks[i] : command->vm_restart->new_disks[i];
        const Drover__DiskRecord *origin = disk_find(step->record, order->from_disk_id);
        const Drover__PoolRecord *pool = NULL;
        struct error unused = {0};
        if (order->vm_disk != 0 && pool_resolve(step->record, order->pool, &pool, &unused) == 0 &&
            (origin != NULL ? origin->pool_kind : pool->kind) == DROVER__POOL_KIND__POOL_KIND_NFS) {
            return true;
        }
    }
    return false;
}

/* A disk in an NFS pool would end the replication of all the VM's disks. */
static int check_replicated(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmSpec *spec)
{
    bool replicated = step->record->n_pools > 0 && !spec->no_standby &&
                      standby_of_vm(step->record, before->vm_id) != NULL &&
                      standby_vm_unfit(step->record, before) == NULL;
    for (size_t i = 0; replicated && i < spec->n_disks; i++) {
        const Drover__DiskRecord *disk = spec->disks[i]->disk_id != 0 ? step_disk(step, spec->disks[i]->disk_id) : NULL;
        if (disk != NULL ? disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_NFS : creates_nfs_disk(step)) {
            return step_refuse(
                step, DROVER_EWRONGSTATE, "pool_unsupported",
                "VM '%s{vm}' is replicated to a DR site, which an NFS pool does not support: choose another "
                "pool, or run 'drover vm set %s --no-standby' first",
                spec->name, spec->name);
        }
    }
    return 0;
}

static int follow_request(struct apply_step *step, const Drover__VmRecord *before, Drover__VmRecord *vm)
{
    bool changed = vm_revision(target_spec(before)) != vm_revision(target_spec(vm));
    int rv = changed ? check_plugged(step, before, vm) : 0;
    rv = rv != 0 || !changed ? rv : check_replicated(step, before, target_spec(vm));
    rv = rv != 0 ? rv : admit(step, before, vm, changed);
    if (rv != 0 || !changed) {
        return rv;
    }
    if (next_spec(vm) != NULL || !has_waiting_change(before) ||
        vm->spec->next_memory_bytes != before->spec->next_memory_bytes ||
        vm->spec->next_cpus != before->spec->next_cpus) {
        step_set_text(step, &vm->changed_by, step->command->by);
    }
    return next_spec(vm) != NULL ? tell_requested(step, vm) : 0;
}

static void name_requester(struct apply_step *step, const Drover__VmRecord *vm)
{
    for (size_t i = 0; vm->changed_by[0] != '\0' && i < step->event_count; i++) {
        if (step->events[i]->message == EVENT_VM_CHANGED && step->events[i]->vm_id == vm->vm_id) {
            step_set_string(step, &step->events[i]->by, vm->changed_by);
        }
    }
}

static bool has_tried_disc(const Drover__VmRecord *vm, const char *path)
{
    for (size_t i = 0, drive = 0; i < vm->spec->n_disks; i++) {
        const Drover__DiskSpec *disk = vm->spec->disks[i];
        if (disk->cdrom && (vm->untried_discs >> drive++ & 1) == 0 && strcmp(disk->path, path) == 0) {
            return true;
        }
    }
    return false;
}

/* A disc that has been deleted must not prevent a start, but a mistyped one must. */
static uint32_t find_untried_discs(const Drover__VmRecord *before, const Drover__VmSpec *spec)
{
    uint32_t untried = 0;
    for (size_t i = 0, drive = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->cdrom) {
            untried |= (uint32_t)!has_tried_disc(before, spec->disks[i]->path) << drive++;
        }
    }
    return untried;
}

static void follow_discs(const struct apply_step *step, const Drover__VmRecord *before, Drover__VmRecord *vm)
{
    bool stopped_for_change = step->command->what_case == DROVER__COMMAND__WHAT_VM_STOPPED &&
                              next_spec(before) != NULL &&
                              strcmp(vm->generation, before->generation) == 0; /* a restore renews it */
    bool edited = is_request(step->command) && !vm_copy_is_made_by(step->command) && vm->owner_host_id == 0;
    if (edited || stopped_for_change) {
        vm->untried_discs = find_untried_discs(before, vm->spec);
    } else if (vm->untried_discs != 0 && vm_revision(vm->spec) != vm_revision(before->spec)) {
        vm->untried_discs = 0;
    }
}

/* A specification from a backup, a snapshot or the recycle bin can be older than its networks. */
static int bind_networks(struct apply_step *step)
{
    const Drover__NetworkList *list = step->networks != NULL ? step->networks : step->record->networks;
    int rv = step->new_vm != NULL ? network_bind(list, step->new_vm->spec) : 0;
    for (size_t i = 0; rv == 0 && i < step->vm_count; i++) {
        const Drover__VmRecord *vm = step->vms[i];
        rv = network_bind(list, vm->spec);
        rv = rv != 0 || vm->next_start == NULL ? rv : network_bind(list, vm->next_start->spec);
    }
    return rv;
}

int vm_gate_follow(struct apply_step *step)
{
    bool requested = is_request(step->command);
    int rv = 0;
    if (step->record->level < VM_GATE_LEVEL) {
        return 0;
    }
    if (bind_networks(step) != 0) {
        return -ENOMEM;
    }
    if (step->command->what_case == DROVER__COMMAND__WHAT_DISK_SET) {
        rv = admit_cache(step, step_disk(step, step->command->disk_set->disk_id));
    }
    if (requested && step->new_vm != NULL) {
        step->new_vm->discs_optional |= vm_copy_is_made_by(step->command);
        rv = admit(step, NULL, step->new_vm, true);
    }
    for (size_t i = 0; rv == 0 && i < step->vm_count; i++) {
        const Drover__VmRecord *before = step->record->vms[step->vm_positions[i]];
        Drover__VmRecord *vm = step->vms[i];
        if (requested) {
            rv = follow_request(step, before, vm);
        } else {
            name_requester(step, vm);
        }
        if (!has_waiting_change(vm)) {
            record_clear_string(&vm->changed_by);
        }
        follow_discs(step, before, vm);
    }
    return rv;
}
