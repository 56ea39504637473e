/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What commands about VMs and hosts mean for disks of the cluster's. A disk belongs to
 * the VM whose description names it, or will at its next start; this follows from the
 * descriptions, after each command that changes one.
 */
#include "consensus/commands/storage/apply_disk_vm.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/apply_bin.h"
#include "consensus/commands/storage/apply_disk.h"
#include "consensus/commands/storage/apply_snapshot.h"
#include "consensus/commands/storage/disk_container.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/events/reason.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/vm_firmware.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_takeover.h"
#include "consensus/state/vm/vm_hold.h"

#define DEVICE_SIZE (sizeof(DISK_DEVICE_PREFIX) + 64)
#define FORMAT_RAW  "raw"

/* ---- descriptions ------------------------------------------------------------------ */

/* A command that brings a description. */
struct described {
    Drover__VmSpec *spec; /* NULL: it has none */
    uint64_t vm_id;       /* 0: a new one */
    Drover__DiskCreate **new_disks;
    size_t new_count;
};

static struct described described_by(const Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_VM_CREATE:
        return (struct described){command->vm_create->spec, 0,
                                  command->vm_create->new_disks,
                                  command->vm_create->n_new_disks};
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        return (struct described){command->vm_update->spec, command->vm_update->vm_id,
                                  command->vm_update->new_disks,
                                  command->vm_update->n_new_disks};
    case DROVER__COMMAND__WHAT_VM_RESTART:
        return (struct described){command->vm_restart->spec, command->vm_restart->vm_id,
                                  command->vm_restart->new_disks,
                                  command->vm_restart->n_new_disks};
    default:
        return (struct described){0};
    }
}

static void set_device(struct apply_step *step, char **field, const char *uid)
{
    char path[DEVICE_SIZE];
    (void)snprintf(path, sizeof(path), DISK_DEVICE_PREFIX "%.16s", uid);
    step_set_string(step, field, path);
}

static bool name_given(const struct described *described, const char *name)
{
    for (size_t i = 0; i < described->new_count; i++) {
        if (strcmp(described->new_disks[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* "web", "web-2", ...: the first that is free. */
static void fill_name(struct apply_step *step, const struct described *described,
                      Drover__DiskCreate *order)
{
    char name[LIMIT_NAME_SIZE];
    const char *vm_name = described->spec->name;
    if (order->name[0] != '\0' || !id_name_valid(vm_name)) {
        return;
    }
    bool vars = order->vm_disk == 0;
    (void)snprintf(name, sizeof(name), vars ? "%.50s-uefi" : "%.63s", vm_name);
    for (unsigned i = 2;
         step_disk_named(step, name) != NULL || name_given(described, name); i++) {
        (void)snprintf(name, sizeof(name), "%.50s%s-%u", vm_name, vars ? "-uefi" : "", i);
    }
    step_set_string(step, &order->name, name);
}

/* The disks that are made with it get their names, and the description gets both. */
static int fill_new(struct apply_step *step, const struct described *described)
{
    Drover__VmSpec *spec = described->spec;
    for (size_t i = 0; i < described->new_count; i++) {
        Drover__DiskCreate *order = described->new_disks[i];
        if (order->vm_disk > spec->n_disks || described->new_count > LIMIT_VM_DISKS + 1) {
            return step_refuse(step, DROVER_EBADINPUT, "new_disk_unused",
                               "a new disk is not used by the VM specification");
        }
        fill_name(step, described, order);
        if (order->vm_disk == 0) {
            set_device(step, &spec->vars, order->uid);
        } else {
            Drover__DiskSpec *disk = spec->disks[order->vm_disk - 1];
            step_set_string(step, &disk->disk, order->name);
            set_device(step, &disk->path, order->uid);
        }
    }
    return 0;
}

/* A disk of the cluster's that is there already. */
static int fill_named(struct apply_step *step, const struct described *described,
                      Drover__DiskSpec *spec)
{
    const Drover__DiskRecord *disk = step_disk_named(step, spec->disk);
    if (disk == NULL) {
        return step_refuse(
            step, DROVER_ENOTFOUND, "disk_not_found",
            "disk '%.70s{disk}' does not exist: see 'drover disk list', or specify a size to create one (--disk 40G)",
            spec->disk);
    }
    const Drover__VmRecord *vm = disk->vm_id != 0 ? step_vm(step, disk->vm_id) : NULL;
    if (vm != NULL && vm->vm_id != described->vm_id) {
        return step_refuse_field(step, DROVER_EINUSE, "disk_in_use", "disks[].path",
                                 "disk '%s{disk}' belongs to VM '%s{vm}': use another disk", disk->name,
                                 vm->spec->name);
    }
    spec->disk_id = disk->disk_id;
    set_device(step, &spec->path, disk->uid);
    return 0;
}

static int check_options(struct apply_step *step, const Drover__DiskSpec *disk)
{
    bool raw = disk->format[0] == '\0' || strcmp(disk->format, "auto") == 0 ||
               strcmp(disk->format, FORMAT_RAW) == 0;
    return raw && !disk->cdrom
               ? 0
               : step_refuse(
                     step, DROVER_EBADINPUT, "replicated_disk_options_invalid",
                     "disk '%s{disk}' is a cluster disk, which is always raw and cannot be a CD-ROM: omit its format",
                     disk->disk);
}

/* By its device it would belong to nobody, and could be given to two VMs. */
static int check_path(struct apply_step *step, const Drover__DiskSpec *disk)
{
    return strncmp(disk->path, DISK_DEVICE_PREFIX, strlen(DISK_DEVICE_PREFIX)) != 0
               ? 0
               : step_refuse(step, DROVER_EBADINPUT, "disk_named_by_device",
                             "%.60s is the device of a cluster disk: specify the disk by name ('drover disk list')",
                             disk->path);
}

static bool is_new(const struct described *described, size_t index)
{
    for (size_t i = 0; i < described->new_count; i++) {
        if (described->new_disks[i]->vm_disk == index + 1) {
            return true;
        }
    }
    return false;
}

/* The variables are on the volume that the VM has for them, unless it is said otherwise.
 */
static void fill_vars(struct apply_step *step, const struct described *described)
{
    Drover__VmSpec *spec = described->spec;
    const Drover__VmRecord *vm =
        described->vm_id != 0 ? step_vm(step, described->vm_id) : NULL;
    uint64_t disk_id = vm != NULL ? vm->spec->vars_disk_id : 0;
    bool kept = disk_id != 0 && vm_firmware_keeps_vars(spec, step->record->level) &&
                (spec->vars[0] == '\0' || strcmp(spec->vars, vm->spec->vars) == 0);
    spec->vars_disk_id = kept ? disk_id : 0;
    if (kept && spec->vars[0] == '\0') {
        step_set_string(step, &spec->vars, vm->spec->vars);
    }
}

int apply_disk_vm_describe(struct apply_step *step, Drover__Command *command)
{
    struct described described = described_by(command);
    Drover__VmSpec *spec = described.spec;
    if (spec == NULL || step->record->level == 0) {
        return 0;
    }
    fill_vars(step, &described);
    int rv = fill_new(step, &described);
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        Drover__DiskSpec *disk = spec->disks[i];
        disk->disk_id = 0;
        disk->size = 0;
        disk->copies = 0;
        disk->no_backup = disk->no_backup && !disk->cdrom;
        record_clear_string(&disk->image);
        record_clear_string(&disk->cache);
        record_clear_string(&disk->pool);
        if (disk->disk[0] == '\0') {
            rv = check_path(step, disk);
            continue;
        }
        rv = check_options(step, disk);
        rv = rv != 0 || is_new(&described, i) ? rv : fill_named(step, &described, disk);
        step_set_string(step, &disk->format, FORMAT_RAW);
    }
    rv = rv != 0 ? rv : disk_container_check_spec(step, spec, described.new_disks, described.new_count);
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}

/* ---- whose a disk is --------------------------------------------------------------- */

#define SPEC_DISKS_MAX (LIMIT_VM_DISKS + 1)

/* The disk of that place in a description, the variables' behind all others; 0: none. */
static uint64_t disk_id_at(const Drover__VmSpec *spec, size_t index)
{
    if (spec == NULL || index > spec->n_disks) {
        return 0;
    }
    return index < spec->n_disks ? spec->disks[index]->disk_id : spec->vars_disk_id;
}

static bool spec_has(const Drover__VmSpec *spec, uint64_t disk_id)
{
    for (size_t i = 0; spec != NULL && i < SPEC_DISKS_MAX; i++) {
        if (disk_id_at(spec, i) == disk_id) {
            return true;
        }
    }
    return false;
}

static const Drover__VmSpec *next_spec(const Drover__VmRecord *vm)
{
    return vm != NULL && vm->next_start != NULL ? vm->next_start->spec : NULL;
}

static int set_vm(struct apply_step *step, uint64_t disk_id, uint64_t from_id,
                  uint64_t vm_id)
{
    const Drover__DiskRecord *before = disk_id != 0 ? step_disk(step, disk_id) : NULL;
    if (before == NULL || before->vm_id == vm_id || before->vm_id != from_id) {
        return 0;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->vm_id = vm_id;
    disk->given_epoch = 0;
    return 0;
}

/* `now`: NULL when the VM is gone. */
static int follow_description(struct apply_step *step, const Drover__VmRecord *before,
                              const Drover__VmRecord *now)
{
    const Drover__VmSpec *old[] = {before != NULL ? before->spec : NULL,
                                   next_spec(before), before != NULL ? vm_hold_previous(before) : NULL};
    const Drover__VmSpec *new[] = {now != NULL ? now->spec : NULL, next_spec(now),
                                   now != NULL ? vm_hold_previous(now) : NULL};
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < 3 * SPEC_DISKS_MAX; i++) {
        uint64_t disk_id = disk_id_at(old[i % 3], i / 3);
        if (disk_id != 0 && !spec_has(new[0], disk_id) && !spec_has(new[1], disk_id) && !spec_has(new[2], disk_id)) {
            rv = set_vm(step, disk_id, before->vm_id, 0);
        }
    }
    for (size_t i = 0; rv == 0 && now != NULL && i < 2 * SPEC_DISKS_MAX; i++) {
        rv = set_vm(step, disk_id_at(new[i % 2], i / 2), 0, now->vm_id);
    }
    return rv;
}

/* ---- who writes -------------------------------------------------------------------- */

/* DiskCopy.why, from the arguments of EVENT_REPLICA_BEHIND. */
static struct reason reason_behind(const struct event_arguments *event)
{
    static const struct {
        const char *cause;
        enum reason_code code;
    } causes[] = {
        {"host_down", REASON_REPLICA_HOST_DOWN},   {"host_reset", REASON_REPLICA_HOST_RESET},
        {"peer_reset", REASON_REPLICA_PEER_RESET}, {"shutdown", REASON_REPLICA_HOST_SHUT_DOWN},
        {"drill", REASON_REPLICA_HOST_IN_DRILL},   {"differed", REASON_REPLICA_DIFFERED},
    };
    for (size_t i = 0; event->cause != NULL && i < sizeof(causes) / sizeof(causes[0]); i++) {
        if (strcmp(event->cause, causes[i].cause) == 0) {
            return (struct reason){.code = causes[i].code, .arguments = {event->peer}};
        }
    }
    return event->why != NULL ? *event->why : *REASON_REPORTED(event->reason);
}

void apply_disk_vm_left_behind(struct apply_step *step, Drover__DiskRecord *disk, uint64_t host_id,
                               const struct event_arguments *why)
{
    const struct reason reason = reason_behind(why);
    for (size_t i = 0; step->record->level >= 3 && i < disk->n_copies; i++) {
        step_disk_copy_edit(disk, host_id)->after_crash |= disk->copies[i]->restarted;
    }
    step_disk_event(step, EVENT_REPLICA_BEHIND, disk, host_id, .disk = disk->name,
                    .host = step_host_name_of(step, host_id), .reason = why->reason, .cause = why->cause,
                    .peer = why->peer, .why = why->why);
    /* Last, as `why` may point into the replica's record. */
    step_disk_copy_set(step, step_disk_copy_edit(disk, host_id), DROVER__COPY_STATE__COPY_STATE_BEHIND, &reason);
}

void apply_disk_vm_give(struct apply_step *step, Drover__DiskRecord *disk, uint64_t owner_id)
{
    if (disk->shared != NULL) {
        return;
    }
    Drover__DiskCopy *own = step_disk_copy_edit(disk, owner_id);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        const Drover__HostRecord *host = step_host(step, copy->host_id);
        bool up = host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP;
        if (copy == own || !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT) ||
            (up && !copy->restarted && !own->restarted)) {
            continue;
        }
        disk->copies[i]->after_crash = step->record->level >= 3;
        apply_disk_vm_left_behind(step, disk, copy->host_id,
                                  EVENT_ARGUMENTS(.cause = !up               ? "host_down"
                                                           : copy->restarted ? "host_reset"
                                                                             : "peer_reset"));
    }
    own->restarted = false;
}

/* The VM ran without it until now. */
static bool was_awaited(const Drover__VmRecord *before, const Drover__DiskRecord *disk)
{
    bool awaited = false;
    for (size_t i = 0; i < before->spec->n_disks; i++) {
        const Drover__DiskSpec *spec = before->spec->disks[i];
        awaited |= spec->disk_id == disk->disk_id && !vm_affinity_counts(before, spec, disk);
    }
    return awaited;
}

/* Its host could do nothing with it while the VM was there. Returns whether there was such a replica. */
static bool leave_given_up(struct apply_step *step, Drover__DiskRecord *disk, uint64_t owner_id)
{
    bool found = false;
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        if (copy->given_up && copy->host_id != owner_id) {
            apply_disk_vm_left_behind(step, disk, copy->host_id, EVENT_ARGUMENTS(.why = REASON_OF(copy, why)));
            found = true;
        }
    }
    return found;
}

/* Shows them to apply_disk_vm_follow_closed(), also if they stay the VM's for its next start. */
static int edit_unplugged(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmRecord *now)
{
    for (size_t i = 0; step->record->level >= 4 && i < before->spec->n_disks; i++) {
        const Drover__DiskRecord *used = step_disk(step, before->spec->disks[i]->disk_id);
        const Drover__DiskCopy *copy = used != NULL ? disk_copy(used, before->owner_host_id) : NULL;
        if (copy != NULL && copy->given_up && !spec_has(now->spec, used->disk_id) &&
            step_disk_edit(step, used->disk_id) == NULL) {
            return -ENOMEM;
        }
    }
    return 0;
}

void apply_disk_vm_follow_closed(struct apply_step *step)
{
    for (size_t i = 0; step->record->level >= 4 && i < step->disks.count; i++) {
        Drover__DiskRecord *disk = step->disks.at[i];
        if (leave_given_up(step, disk, step_disk_open_host(step, disk))) {
            step_disk_settle(step, disk);
        }
    }
}

/* What `writes_durable` becomes when this run ends. Opening the disk has flushed all earlier writes on both replicas. */
static bool is_durable(const Drover__DiskRecord *disk, const Drover__VmRecord *vm)
{
    bool opened = vm->started_epoch == vm->epoch && spec_has(vm->spec, disk->disk_id);
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        const Drover__DiskSpec *spec = vm->spec->disks[i];
        opened &= spec->disk_id != disk->disk_id || !vm_affinity_is_awaited(vm, spec->since_epoch);
    }
    return replica_takeover_writes_through(vm) && (disk->writes_durable || opened);
}

static int follow_owner(struct apply_step *step, const Drover__VmRecord *before, const Drover__VmRecord *now)
{
    bool given =
        now->owner_host_id != 0 && now->epoch != before->epoch &&
        (before->owner_host_id == 0 || before->owner_host_id != now->owner_host_id);
    bool freed = now->owner_host_id == 0 && before->owner_host_id != 0;
    /* A run also ends without a change of owner, for example when its host reboots. */
    bool interrupted =
        before->owner_host_id != 0 && before->started_epoch == before->epoch && now->started_epoch != now->epoch;
    bool ended = step->record->level >= REPLICA_TAKEOVER_LEVEL && (freed || interrupted);
    for (size_t i = 0; (given || freed || ended) && i < SPEC_DISKS_MAX; i++) {
        uint64_t disk_id = disk_id_at(now->spec, i);
        Drover__DiskRecord *disk = disk_id != 0 ? step_disk_edit(step, disk_id) : NULL;
        if (disk_id != 0 && disk == NULL) {
            return -ENOMEM;
        }
        if (disk != NULL && given) {
            disk->writer_host_id = now->owner_host_id;
            apply_snapshots_outdate(disk);
        }
        if (disk != NULL && given && (before->owner_host_id == 0 || was_awaited(before, disk))) {
            apply_disk_vm_give(step, disk, now->owner_host_id);
        }
        if (disk != NULL && ended) {
            disk->writes_durable = is_durable(disk, before);
        }
        if (disk != NULL) {
            (void)leave_given_up(step, disk, disk->task != NULL ? disk->task->host_id : now->owner_host_id);
            step_disk_settle(step, disk);
        }
    }
    return 0;
}

/* ---- after a command --------------------------------------------------------------- */

/* The disks of a VM are on the same hosts, or it could run nowhere: as its first one. */
static const Drover__DiskRecord *first_disk(const struct apply_step *step,
                                            const Drover__VmSpec *spec)
{
    for (size_t i = 0; i < SPEC_DISKS_MAX; i++) {
        uint64_t disk_id = disk_id_at(spec, i);
        const Drover__DiskRecord *disk = disk_id != 0 ? step_disk(step, disk_id) : NULL;
        if (disk != NULL && disk->pool_kind == POOL_KIND(REPLICATED)) {
            return disk;
        }
    }
    return NULL;
}

/* Makes `room` demand the new disks in other replicated pools than its own. Returns the size of all in other pools. */
static uint64_t demand_others(struct apply_step *step, const struct described *described, struct disk_capacity *room)
{
    uint64_t pool_id = room->pool_id, bytes = 0;
    for (size_t i = 0; i < described->new_count; i++) {
        const Drover__DiskCreate *order = described->new_disks[i];
        const Drover__PoolRecord *pool = NULL;
        if (order->vm_disk != 0 && apply_disk_find_pool(step, order, described->spec, &pool) == 0 && pool->pool_id != pool_id) {
            disk_capacity_demand(room, pool->pool_id, pool_is_shared(pool) ? 0 : order->size_bytes);
            bytes += order->size_bytes;
        }
    }
    room->pool_id = pool_id;
    return bytes;
}

/* Adds hosts that also have the pools of the VM's other disks, as far as there are any. */
static void choose_common(struct disk_capacity *room, uint64_t total_bytes, Drover__DiskCreate *order)
{
    unsigned wanted = order->copies == 1 ? 1 : DISK_COPIES_MAX;
    room->partner_id = order->n_host_ids > 0 ? order->host_ids[0] : 0;
    disk_capacity_leave_out(room, room->partner_id);
    disk_capacity_weigh_pairs(room);
    order->n_host_ids +=
        disk_capacity_choose(room, total_bytes, wanted - (unsigned)order->n_host_ids, order->host_ids + order->n_host_ids);
}

/* Where the VM runs, if there is room: else its guest could not have the disk before it moves. */
static int make_first(struct apply_step *step, const struct described *described,
                      const Drover__DiskCreate *order, uint64_t pool_id,
                      uint64_t owner_id, uint64_t total_bytes, Drover__DiskRecord **ret_disk)
{
    uint64_t host_ids[2 * DISK_COPIES_MAX] = {owner_id};
    Drover__DiskCreate near = *order;
    char why[ERROR_TEXT_SIZE];
    struct disk_capacity room;
    step_disk_room(step, &room);
    room.spec = step->record->level >= 2 ? described->spec : NULL; /* it may have to leave its host with this description */
    room.pool_id = pool_id;
    uint64_t other_bytes = demand_others(step, described, &room);
    total_bytes -= other_bytes;
    near.host_ids = order->n_host_ids == 0 ? host_ids : order->host_ids;
    if (step->record->level >= 1 && order->n_host_ids == 0 && order->from_disk_id == 0 && owner_id != 0 &&
        disk_capacity_fits(&room, owner_id, total_bytes, why, sizeof(why))) {
        near.n_host_ids = 1;
    }
    if (other_bytes != 0 && order->n_host_ids == 0 && order->from_disk_id == 0) {
        choose_common(&room, total_bytes, &near);
    }
    return apply_disk_make(step, &near, order->name, total_bytes, described->spec, ret_disk);
}

/* The request names no host, so another one is no remedy. */
static int refuse_beside(struct apply_step *step, const struct disk_capacity *room, uint64_t host_id, uint64_t size_bytes)
{
    char why[ERROR_TEXT_SIZE], size[DISK_SIZE_TEXT_SIZE];
    bool lacks_space = disk_capacity_fits(room, host_id, 0, why, sizeof(why));
    return step_refuse(step, DROVER_ENOCAPACITY, "host_unfit_for_disk",
                       "cannot add a disk of %s: the VM's disks are on host '%s{host}', which %s%s",
                       disk_capacity_size_text(size_bytes, size), step_host_name_of(step, host_id), why,
                       lacks_space ? " including overcommit: specify a smaller size, or add storage there"
                                   : room->pool_id != POOL_BUILTIN_ID ? ": see 'drover pool list', or move the VM's replicas"
                                   : ": wait for that host, or move the VM's replicas");
}

static int make_beside(struct apply_step *step, const struct described *described,
                       const Drover__DiskCreate *order, uint64_t owner_id, uint64_t total_bytes,
                       Drover__DiskRecord **ret_disk)
{
    const Drover__PoolRecord *pool = NULL;
    int rv = apply_disk_find_pool(step, order, described->spec, &pool);
    if (rv != 0 || pool_is_shared(pool)) {
        return rv != 0 ? rv : apply_disk_make(step, order, order->name, order->size_bytes, described->spec, ret_disk);
    }
    const Drover__DiskRecord *first = first_disk(step, described->spec);
    if (first == NULL || order->n_host_ids > 0 || order->from_disk_id != 0) {
        return make_first(step, described, order, pool->pool_id, owner_id, total_bytes, ret_disk);
    }
    uint64_t host_ids[DISK_COPIES_MAX], last_id = 0;
    uint32_t wanted = order->copies == 0 ? DISK_COPIES_MAX : order->copies;
    Drover__DiskCreate beside = *order;
    struct disk_capacity room;
    step_disk_room(step, &room);
    room.pool_id = pool->pool_id;
    beside.host_ids = host_ids;
    for (size_t i = 0; i < first->n_copies && beside.n_host_ids < wanted; i++) {
        char why[ERROR_TEXT_SIZE];
        uint64_t host_id = first->copies[i]->host_id;
        bool goes = step_disk_copy_is(first->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING);
        last_id = goes ? last_id : host_id;
        if (!goes &&
            disk_capacity_fits(&room, host_id, order->size_bytes, why, sizeof(why))) {
            host_ids[beside.n_host_ids++] = host_id;
        }
    }
    bool fits_nowhere = beside.n_host_ids == 0 && last_id != 0;
    if (fits_nowhere) {
        host_ids[beside.n_host_ids++] = last_id; /* which is refused with its reason */
    }
    beside.copies = (uint32_t)beside.n_host_ids;
    rv = apply_disk_make(step, &beside, order->name, order->size_bytes, described->spec,
                       ret_disk);
    if (rv == DROVER_ENOCAPACITY && fits_nowhere && !step->stores_refusal) {
        return refuse_beside(step, &room, last_id, order->size_bytes);
    }
    if (rv == 0) {
        (*ret_disk)->copies_wanted = wanted;
    }
    return rv;
}

/* In the command's description, and in the VM's record, which was copied from it. */
static void set_disk_id(Drover__VmSpec *spec, uint32_t vm_disk, uint64_t disk_id)
{
    if (spec != NULL && vm_disk == 0) {
        spec->vars_disk_id = disk_id;
    } else if (spec != NULL) {
        spec->disks[vm_disk - 1]->disk_id = disk_id;
    }
}

static int make_new(struct apply_step *step, const struct described *described,
                    Drover__VmRecord *vm)
{
    uint64_t total_bytes = 0;
    for (size_t i = 0; i < described->new_count; i++) {
        uint64_t size_bytes = described->new_disks[i]->size_bytes;
        int rv = apply_disk_check_size(step, described->new_disks[i]->name, size_bytes);
        if (rv != 0) {
            return rv;
        }
        total_bytes += size_bytes;
    }
    bool later = vm->next_start != NULL;
    for (size_t i = 0; i < described->new_count; i++) {
        const Drover__DiskCreate *order = described->new_disks[i];
        Drover__DiskRecord *disk = NULL;
        int rv = make_beside(step, described, order, vm->owner_host_id, total_bytes, &disk);
        if (rv != 0) {
            return rv;
        }
        set_disk_id(described->spec, order->vm_disk, disk->disk_id);
        set_disk_id(later ? vm->next_start->spec : vm->spec, order->vm_disk,
                    disk->disk_id);
    }
    return 0;
}

static int follow_deleted(struct apply_step *step, const Drover__VmDelete *order)
{
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    int rv = follow_description(step, vm, NULL);
    for (size_t i = 0; rv == 0 && order->disks && i < SPEC_DISKS_MAX; i++) {
        uint64_t disk_id = disk_id_at(vm->spec, i);
        Drover__DiskRecord *disk = disk_id != 0 ? step_disk_edit(step, disk_id) : NULL;
        rv = disk_id != 0 && disk == NULL ? -ENOMEM : 0;
        if (disk != NULL && apply_bin_is_used(step)) {
            apply_bin_disk(step, disk);
        } else if (disk != NULL) {
            rv = apply_disk_remove(step, disk);
        }
    }
    return rv;
}

int apply_disk_vm_follow(struct apply_step *step, const Drover__Command *command)
{
    struct described described = described_by(command);
    int rv = 0;
    if (described.spec != NULL && described.new_count > 0) {
        Drover__VmRecord *vm =
            step->new_vm != NULL ? step->new_vm : step_edit_vm(step, described.vm_id);
        rv = vm == NULL ? -ENOMEM : make_new(step, &described, vm);
    }
    if (rv == 0 && step->new_vm != NULL) {
        rv = follow_description(step, NULL, step->new_vm);
    }
    if (rv == 0 && command->what_case == DROVER__COMMAND__WHAT_VM_DELETE) {
        rv = follow_deleted(step, command->vm_delete);
    }
    bool any = step->record->n_disks > 0 || step->disks.count > 0;
    for (size_t i = 0; rv == 0 && any && i < step->vm_count; i++) {
        const Drover__VmRecord *now = step->vms[i];
        if (now == NULL) {
            continue;
        }
        const Drover__VmRecord *before =
            step->record->vms[record_vm_position(step->record, now->vm_id)];
        rv = follow_description(step, before, now);
        rv = rv != 0 ? rv : edit_unplugged(step, before, now);
        rv = rv != 0 ? rv : follow_owner(step, before, now);
    }
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}

/* ---- hosts ------------------------------------------------------------------------- */

int apply_disk_vm_host_rebooted(struct apply_step *step, uint64_t host_id)
{
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *before = step->record->disks[i];
        const Drover__DiskCopy *copy = disk_copy(before, host_id);
        /* Older releases, which apply the same log below level 2, leave it as it is. */
        bool filling = step->record->level >= 2 && copy != NULL && step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_FILLING);
        bool interrupted = step->record->level >= 3 && copy != NULL && copy->half_filled &&
                           (filling || step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_BEHIND));
        if (copy == NULL || copy->restarted ||
            (!filling && !interrupted && !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT))) {
            continue;
        }
        Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
        if (disk == NULL) {
            return -ENOMEM;
        }
        step_disk_copy_edit(disk, host_id)->after_crash |= interrupted; /* its resync starts anew, over all data */
        if (filling) { /* a word on its way that it has everything is void: it may have lost some */
            step_disk_copy_set(step, step_disk_copy_edit(disk, host_id), DROVER__COPY_STATE__COPY_STATE_BEHIND,
                               REASON_OF(copy, why));
        } else if (!interrupted) {
            step_disk_copy_edit(disk, host_id)->restarted = true;
        }
        step_disk_settle(step, disk);
    }
    return 0;
}

int apply_disk_vm_host_left(struct apply_step *step, uint64_t host_id, const char *cause)
{
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *before = step->record->disks[i];
        const Drover__DiskCopy *copy = disk_copy(before, host_id);
        const Drover__VmRecord *vm = step_disk_user(step, before);
        if (copy == NULL || vm == NULL || vm->migration != NULL || vm->owner_host_id == host_id ||
            !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT) ||
            !disk_copy_usable(before, vm->owner_host_id)) {
            continue;
        }
        Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
        if (disk == NULL) {
            return -ENOMEM;
        }
        apply_disk_vm_left_behind(step, disk, host_id, EVENT_ARGUMENTS(.cause = cause));
        step_disk_settle(step, disk);
    }
    return 0;
}

/* Nothing of it runs any more, and somebody said that its disks may be lost. */
static bool may_lose(const struct apply_step *step, const Drover__HostRecord *host)
{
    return step->command->what_case == DROVER__COMMAND__WHAT_HOST_REMOVE &&
           step->command->host_remove->lose_disks &&
           host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && host->proof != NULL &&
           (host->proof->kind == DROVER__PROOF_KIND__PROOF_OPERATOR ||
            host->proof->kind == DROVER__PROOF_KIND__PROOF_POWER_OFF);
}

/* The host was lost with its state folder and joins anew, under its name: its storage may be as it was. */
static bool joins_anew(const struct apply_step *step, const Drover__HostRecord *host)
{
    return step->command->what_case == DROVER__COMMAND__WHAT_HOST_ADD &&
           strcmp(step->command->host_add->name, host->name) == 0;
}

int apply_disk_vm_check_removal(struct apply_step *step, const Drover__HostRecord *host)
{
    bool dead = host->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    for (size_t i = 0; i < step->record->n_disks && !may_lose(step, host); i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        if (lost_blocks_need_host(disk, host->host_id)) {
            return step_refuse(
                step, DROVER_EEXISTS, "replica_kept",
                "the replica on host '%s{host}' may hold lost blocks of disk '%s{disk}': recover them first, or "
                "run 'drover disk release-replica %s %s'",
                host->name, disk->name, disk->name, host->name);
        }
    }
    if (joins_anew(step, host)) {
        return 0;
    }
    for (size_t i = 0; i < step->record->n_disks && !may_lose(step, host); i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        if (disk->removing || disk_copy(disk, host->host_id) == NULL ||
            step_disk_goes_on_without(disk, host->host_id)) {
            continue;
        }
        const Drover__BinItem *item = disk->bin_id != 0 ? bin_find(step->record, disk->bin_id) : NULL;
        if (item != NULL) {
            return step_refuse(
                step, DROVER_EINUSE, "last_current_replica",
                "only host '%s{host}' has the data of disk '%s{disk}', which is in the recycle bin: delete it "
                "permanently first ('drover recycle-bin empty %s%s')",
                host->name, disk->name, bin_name(step->record, item), pool_phrases(step->record, disk->pool_id).option);
        }
        if (dead) {
            return step_refuse(step, DROVER_EINUSE, "last_current_replica",
                               "only host '%s{host}' has the data of disk '%s{disk}': bring it back online; if it is "
                               "permanently lost, run "
                               "'drover node fence %s --confirm-off', then 'drover cluster remove %s --lose-disks'",
                               host->name, disk->name, host->name, host->name);
        }
        return step_refuse(step, DROVER_EINUSE, "last_current_replica",
                           "only host '%s{host}' has the data of disk '%s{disk}': move it first ('drover disk "
                           "move %s --from %s --to NODE'), or delete it",
                           host->name, disk->name, disk->name, host->name);
    }
    return 0;
}

/* No other host has it: nothing is left that could come back. */
static int end_in_bin(struct apply_step *step, Drover__DiskRecord *disk)
{
    const Drover__BinItem *item = bin_find(step->record, disk->bin_id);
    if (item != NULL && item->vm == NULL) {
        step_bin_drop(step, item->bin_id);
    }
    return apply_disk_drop(step, disk);
}

int apply_disk_vm_removal(struct apply_step *step, const Drover__HostRecord *host)
{
    int rv = apply_snapshots_leave_host(
        step, host->host_id, joins_anew(step, host) ? step->record->next_host_id : 0);
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *before = step->record->disks[i];
        if (disk_copy(before, host->host_id) == NULL) {
            continue;
        }
        bool lost = !before->removing && !step_disk_goes_on_without(before, host->host_id);
        Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
        if (disk == NULL) {
            return -ENOMEM;
        }
        if (lost && joins_anew(step, host)) {
            uint64_t host_id = step->record->next_host_id; /* which it gets */
            step_disk_copy_edit(disk, host->host_id)->host_id = host_id;
            step_disk_new_pair(step, disk);
            disk->writer_host_id =
                disk->writer_host_id == host->host_id ? host_id : disk->writer_host_id;
            continue;
        }
        step_disk_copy_drop(disk, host->host_id);
        step_disk_settle(step, disk);
        if (disk->bin_id != 0 && disk->n_copies == 0 && !disk->removing) {
            if (end_in_bin(step, disk) != 0) {
                return -ENOMEM;
            }
        } else if (lost) {
            step_disk_event(step, EVENT_DISK_LOST, disk, host->host_id, .disk = disk->name, .host = host->name,
                            .count = disk->n_copies);
        }
    }
    return 0;
}
