/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the hosts' reports about their replicas. A word that is about an earlier state of a copy is void: the host
 * looks at the record again, and says what holds now.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/text.h"
#include "consensus/state/pool/pool_check.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_detach.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/replica_takeover.h"

#define SINGLE_MAX  4u

/* The speaker may speak, the disk and its copy on `copy_host_id` are there. NULL:
 * refused, with `ret_error`. */
static const Drover__DiskRecord *find(struct apply_step *step, uint64_t disk_id,
                                      uint64_t host_id, const char *incarnation,
                                      uint64_t copy_host_id, int *ret_error)
{
    const Drover__DiskRecord *disk = step_disk(step, disk_id);
    *ret_error = host_check_speaker(step, host_id, incarnation);
    if (*ret_error != 0) {
        return NULL;
    }
    if (disk == NULL) {
        *ret_error = step_disk_refuse_unknown(step, disk_id);
        return NULL;
    }
    if (disk_copy(disk, copy_host_id) == NULL) {
        char name[STEP_NAME_SIZE];
        *ret_error =
            step_refuse(step, DROVER_ECONFLICT, "replica_not_found", "disk '%s{disk}' has no replica on host %s",
                        disk->name, step_host_name(step, copy_host_id, name));
        return NULL;
    }
    return disk;
}

/* Whether the copy is still as it was when this was said. */
static int check_state(struct apply_step *step, const Drover__DiskRecord *disk,
                       uint64_t host_id, Drover__CopyState state, uint64_t changed_index)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    char name[STEP_NAME_SIZE];
    return step_disk_copy_is(copy, state) && copy->changed_index == changed_index
               ? 0
               : step_refuse(step, DROVER_ECONFLICT, "replica_changed",
                             "the replica of disk '%s{disk}' on host %s has changed since the report", disk->name,
                             step_host_name(step, host_id, name));
}

int apply_disk_report_made(struct apply_step *step, const Drover__DiskMade *order)
{
    int rv;
    const Drover__DiskRecord *before = find(step, order->disk_id, order->host_id,
                                            order->incarnation, order->host_id, &rv);
    if (before == NULL) {
        return rv;
    }
    rv = check_state(step, before, order->host_id, DROVER__COPY_STATE__COPY_STATE_MAKING,
                     order->changed_index);
    if (rv != 0 || disk_copy(before, order->host_id)->made) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    step_disk_copy_edit(disk, order->host_id)->made = true;
    step_disk_settle(step, disk);
    return 0;
}

/* Voids each report that the resync is complete. The new secret also ends a link whose loss the source has not noticed yet. */
static int restart_resync(struct apply_step *step, const Drover__DiskRecord *before, const Drover__DiskReady *order)
{
    int rv = check_state(step, before, order->host_id, DROVER__COPY_STATE__COPY_STATE_FILLING, order->changed_index);
    if (rv != 0) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    step_disk_copy_edit(disk, order->host_id)->changed_index = step->index;
    step_disk_new_pair(step, disk);
    return 0;
}

/* See disk_copy_recovers(). */
static int set_recovering(struct apply_step *step, const Drover__DiskRecord *before, uint64_t host_id,
                          uint64_t changed_index, bool recovers)
{
    int rv = check_state(step, before, host_id, COPY_STATE(CURRENT), changed_index);
    Drover__DiskRecord *disk = rv == 0 ? step_disk_edit(step, before->disk_id) : NULL;
    if (disk == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    Drover__DiskCopy *copy = step_disk_copy_edit(disk, host_id);
    step_disk_copy_set(step, copy, COPY_STATE(CURRENT), recovers ? REASON(REPLICA_DETACHED) : NULL);
    copy->given_up = copy->half_filled = recovers;
    disk->writer_host_id = recovers ? disk_copy_other(disk, host_id)->host_id : host_id;
    return 0;
}

static bool may_recover(const struct apply_step *step, const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *other = disk_copy_other(disk, host_id);
    return step->record->level >= 4 && step_disk_open_host(step, disk) == host_id &&
           (disk_copy_usable(disk, host_id) || disk_copy_recovers(disk_copy(disk, host_id))) && other != NULL && disk_copy_usable(disk, other->host_id);
}

int apply_disk_report_ready(struct apply_step *step, const Drover__DiskReady *order)
{
    int rv;
    const Drover__DiskRecord *before = find(step, order->disk_id, order->host_id,
                                            order->incarnation, order->host_id, &rv);
    if (before == NULL) {
        return rv;
    }
    if (step->record->level >= 4 && step_disk_copy_is(disk_copy(before, order->host_id), DROVER__COPY_STATE__COPY_STATE_FILLING)) {
        return restart_resync(step, before, order);
    }
    if (may_recover(step, before, order->host_id)) {
        return set_recovering(step, before, order->host_id, order->changed_index, true);
    }
    rv = check_state(step, before, order->host_id, DROVER__COPY_STATE__COPY_STATE_BEHIND,
                     order->changed_index);
    if (rv == 0 && lost_blocks_bar_resync(before, disk_copy(before, order->host_id))) {
        rv = step_refuse(step, DROVER_ECONFLICT, "replica_kept", "this replica of disk '%s{disk}' is kept",
                         before->name);
    }
    if (rv == 0 && replica_move_is_cut(before)) { /* a resync would clear bits that the move's target needs */
        rv = step_refuse(step, DROVER_ECONFLICT, "replica_move_in_progress",
                         "a replica of disk '%s{disk}' is being replaced", before->name);
    }
    if (rv != 0) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (move_source_holds_resync(step, disk, order)) {
        return 0;
    }
    Drover__DiskCopy *copy = step_disk_copy_edit(disk, order->host_id);
    step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_FILLING,
                       REASON_OF(disk_copy(before, order->host_id), why));
    if (disk->pair_index == 0) { /* an older pair is disconnected now, so a new secret costs nothing */
        step_disk_new_pair(step, disk);
    }
    return 0;
}

int apply_disk_report_gone(struct apply_step *step, const Drover__DiskGone *order)
{
    int rv;
    const Drover__DiskRecord *before = find(step, order->disk_id, order->host_id,
                                            order->incarnation, order->host_id, &rv);
    if (before == NULL) {
        return rv;
    }
    char name[STEP_NAME_SIZE];
    (void)step_host_name(step, order->host_id, name);
    const Drover__DiskCopy *copy = disk_copy(before, order->host_id);
    if (!step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING) || copy->reserved || copy->kept) {
        return step_refuse(step, DROVER_ECONFLICT, "replica_not_being_removed",
                           "the replica of disk '%s{disk}' on host %s is not marked for removal", before->name, name);
    }
    /* A repeated report must not drop the replica of a later move, whose volume would then stay for good. */
    if (step->record->level >= REPLICA_MOVE_LEVEL && order->changed_index != 0) {
        rv = check_state(step, before, order->host_id, DROVER__COPY_STATE__COPY_STATE_REMOVING, order->changed_index);
    }
    if (rv != 0) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (replica_move_transfers(disk->move) && disk->move->to_host_id == order->host_id) {
        Drover__DiskCopy *next = step_disk_copy_edit(disk, order->host_id);
        step_disk_copy_set(step, next, DROVER__COPY_STATE__COPY_STATE_REMOVING, NULL);
        next->reserved = true;
    } else {
        step_disk_copy_drop(disk, order->host_id);
    }
    step_disk_event(step, EVENT_REPLICA_REMOVED, disk, order->host_id, .disk = disk->name,
                    .host = step_host_name_of(step, order->host_id), .last = disk->removing && disk->n_copies == 0);
    return 0;
}

/* ---- current ----------------------------------------------------------------------- */

/* The copies of a new disk, all at once or (the other host does not come) this one alone.
 */
static int check_first(struct apply_step *step, const Drover__DiskRecord *disk,
                       const Drover__DiskCurrent *order)
{
    int rv = check_state(step, disk, order->host_id,
                         DROVER__COPY_STATE__COPY_STATE_MAKING, order->changed_index);
    bool whole = !step_disk_has_current(disk);
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        bool counts = order->copy_host_id == 0 || copy->host_id == order->host_id;
        bool goes = step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING);
        whole &= goes || !counts ||
                 (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_MAKING) && copy->made);
    }
    return rv != 0 || whole
               ? rv
               : step_refuse(step, DROVER_ECONFLICT, "disk_not_new",
                             "disk '%s{disk}' is not new, or one of its replicas has not been created yet", disk->name);
}

/* The speaker has what the other copy was filled from. */
static int check_filled(struct apply_step *step, const Drover__DiskRecord *disk,
                        const Drover__DiskCurrent *order)
{
    char name[STEP_NAME_SIZE];
    uint64_t open_id = step_disk_open_host(step, disk);
    if ((open_id != 0 && open_id != order->host_id) ||
        !disk_copy_usable(disk, order->host_id)) {
        return step_refuse(step, DROVER_ECONFLICT, "replica_not_authoritative",
                           "host %s does not have the authoritative replica of disk '%s{disk}'",
                           step_host_name(step, order->host_id, name), disk->name);
    }
    return check_state(step, disk, order->copy_host_id,
                       DROVER__COPY_STATE__COPY_STATE_FILLING, order->changed_index);
}

static void tell_current(struct apply_step *step, const Drover__DiskRecord *disk,
                         bool first, uint64_t copy_host_id)
{
    if (first && copy_host_id == 0) {
        step_disk_event(step, EVENT_DISK_READY, disk, 0, .disk = disk->name);
    } else if (first) {
        step_disk_event(step, EVENT_DISK_READY_SINGLE, disk, copy_host_id, .disk = disk->name,
                        .host = step_host_name_of(step, copy_host_id));
    } else {
        step_disk_event(step, EVENT_REPLICA_CURRENT, disk, copy_host_id, .disk = disk->name,
                        .host = step_host_name_of(step, copy_host_id));
    }
}

int apply_disk_report_current(struct apply_step *step, const Drover__DiskCurrent *order)
{
    bool first = order->copy_host_id == 0 || order->copy_host_id == order->host_id;
    int rv;
    const Drover__DiskRecord *before =
        find(step, order->disk_id, order->host_id, order->incarnation,
             first ? order->host_id : order->copy_host_id, &rv);
    if (before == NULL) {
        return rv;
    }
    if (first && disk_copy_recovers(disk_copy(before, order->host_id))) {
        return set_recovering(step, before, order->host_id, order->changed_index, false);
    }
    rv = first ? check_first(step, before, order) : check_filled(step, before, order);
    if (rv != 0) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        if ((order->copy_host_id == 0 || copy->host_id == order->copy_host_id) &&
            !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
            step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_CURRENT, NULL);
        }
    }
    /* A resync ends with a flush, and only a VMM that is already running can be of an older release. */
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    disk->writes_durable |=
        step->record->level >= REPLICA_TAKEOVER_LEVEL && (vm == NULL || replica_takeover_writes_through(vm));
    if (!replica_move_keeps_old(disk)) {
        disk->differs_bytes = 0; /* it was filled from the other one */
    } else if (disk->differs_bytes != 0 && order->copy_host_id == disk->move->source_host_id &&
               replica_move_retains(disk, disk->move->old_host_id)) {
        STEP_SET_REASON(step, step_disk_copy_edit(disk, disk->move->old_host_id), why,
                        REASON(REPLICA_KEPT_AFTER_MISMATCH));
    }
    tell_current(step, disk, first, order->copy_host_id);
    step_disk_settle(step, disk);
    return 0;
}

/* ---- behind ------------------------------------------------------------------------ */

static int check_behind(struct apply_step *step, const Drover__DiskRecord *disk,
                        const Drover__DiskBehind *order)
{
    char speaker[STEP_NAME_SIZE], name[STEP_NAME_SIZE];
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    (void)step_host_name(step, order->host_id, speaker);
    const Drover__DiskCopy *own = disk_copy(disk, order->host_id);
    if (own != NULL && own->given_up) {
        return step_refuse(step, DROVER_ECONFLICT, "replica_given_up",
                           "the VM on host %s now uses only the other replica of disk '%s{disk}'", speaker, disk->name);
    }
    uint64_t open_id = step_disk_open_host(step, disk);
    bool counts =
        disk_copy_usable(disk, order->host_id) || replica_takeover_allowed(step->record, disk, order->host_id);
    if (open_id != 0 ? open_id != order->host_id : !counts) {
        return step_refuse(step, DROVER_ECONFLICT, "replica_not_authoritative",
                           "host %s does not have the authoritative replica of disk '%s{disk}'", speaker, disk->name);
    }
    if (vm != NULL && vm->migration != NULL &&
        vm->migration->target_host_id == order->copy_host_id) {
        return step_refuse(step, DROVER_EWRONGSTATE, "vm_migrating",
                           "VM '%s{vm}' is migrating to host %s and may write there: the migration must end first",
                           vm->spec->name, step_host_name(step, order->copy_host_id, name));
    }
    /* The owner's own copy is current, says cluster_state_valid.c. */
    return 0;
}

/* ---- given up ---------------------------------------------------------------------- */

static int check_given_up(struct apply_step *step, const Drover__DiskRecord *disk, const Drover__DiskBehind *order)
{
    char speaker[STEP_NAME_SIZE];
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    const Drover__DiskCopy *other = disk_copy_other(disk, order->host_id);
    (void)step_host_name(step, order->host_id, speaker);
    if (step->record->level < 2) { /* older releases refuse it */
        return step_refuse(step, DROVER_EBADINPUT, "replica_report_invalid",
                           "host %s cannot mark its own replica of disk '%s{disk}' as out of date", speaker,
                           disk->name);
    }
    if (disk->task != NULL || (vm != NULL && vm->migration != NULL && vm->owner_host_id != order->host_id)) {
        return step_refuse_field(step, DROVER_ECONFLICT, "disk_in_use", "disks[].path",
                                 "disk '%s{disk}' is in use, or about to be, on host %s", disk->name, speaker);
    }
    bool missed_writes =
        order->detached && step->record->level >= REPLICA_DETACH_LEVEL && replica_detach_is_unrecorded(disk, order->host_id);
    return missed_writes || (other != NULL && !other->restarted && disk_copy_usable(disk, other->host_id))
               ? 0
               : step_refuse(step, DROVER_EWRONGSTATE, "no_current_replica",
                             "disk '%s{disk}' has no other replica that is in sync", disk->name);
}

/* The storage of the VM's own host has failed. From here on the other copy counts alone, though the VM still runs there. */
static int give_up(struct apply_step *step, const Drover__DiskRecord *before, const Drover__DiskBehind *order)
{
    int rv = check_given_up(step, before, order);
    const Drover__DiskCopy *own = disk_copy(before, order->host_id);
    bool resyncs = step->record->level >= 4 && step_disk_copy_is(own, DROVER__COPY_STATE__COPY_STATE_FILLING);
    if (rv != 0 || disk_has_failed_on(before, order->host_id) ||
        (!resyncs && !step_disk_copy_is(own, DROVER__COPY_STATE__COPY_STATE_CURRENT))) {
        return rv;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    Drover__DiskCopy *copy = step_disk_copy_edit(disk, order->host_id);
    uint64_t other_id = disk_copy_other(disk, order->host_id)->host_id;
    if (step_disk_open_host(step, disk) != order->host_id) { /* no VM has it there */
        disk->writer_host_id = other_id;
        apply_disk_vm_left_behind(step, disk, order->host_id, EVENT_ARGUMENTS(.reason = order->why));
        step_disk_settle(step, disk);
        return 0;
    }
    step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_CURRENT, REASON_REPORTED(order->why));
    copy->given_up = true;
    disk->writer_host_id = other_id;
    step_disk_event(step, EVENT_REPLICA_LOST, disk, order->host_id, .disk = disk->name,
                    .host = step_host_name_of(step, order->host_id), .reason = order->why,
                    .vm = step_disk_user(step, disk)->spec->name, .peer = step_host_name_of(step, other_id));
    return 0;
}

int apply_disk_report_behind(struct apply_step *step, const Drover__DiskBehind *order)
{
    int rv;
    const Drover__DiskRecord *before = find(step, order->disk_id, order->host_id,
                                            order->incarnation, order->copy_host_id, &rv);
    if (before == NULL) {
        return rv;
    }
    if (order->copy_host_id == order->host_id) {
        return give_up(step, before, order);
    }
    rv = check_behind(step, before, order);
    if (rv != 0) {
        return rv;
    }
    const Drover__DiskCopy *copy = disk_copy(before, order->copy_host_id);
    if (!step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT) &&
        !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_FILLING)) {
        return 0; /* nobody takes it for current, nor can on its way */
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (step_disk_open_host(step, disk) == 0) {
        disk->writer_host_id = order->host_id; /* whose data count from now on */
    }
    apply_disk_vm_left_behind(step, disk, order->copy_host_id, EVENT_ARGUMENTS(.reason = order->why));
    step_disk_settle(step, disk);
    return 0;
}

/* ---- a bad sector ------------------------------------------------------------------ */

int apply_disk_report_unreadable(struct apply_step *step, const Drover__DiskUnreadable *order)
{
    int rv;
    const Drover__DiskRecord *disk =
        find(step, order->disk_id, order->host_id, order->incarnation, order->host_id, &rv);
    if (disk == NULL) {
        return rv;
    }
    const Drover__DiskCopy *other = disk_copy_other(disk, order->host_id);
    if (other == NULL) {
        return step_refuse(step, DROVER_ECONFLICT, "no_other_replica", "disk '%s{disk}' has no other replica",
                           disk->name);
    }
    step_disk_event(step, EVENT_REPLICA_UNREADABLE, disk, order->host_id, .disk = disk->name,
                    .host = step_host_name_of(step, order->host_id), .device = order->device,
                    .peer = step_host_name_of(step, other->host_id),
                    .recurring = step_disk_was_unreadable(step, order->host_id));
    return 0;
}

/* ---- storage ----------------------------------------------------------------------- */

static bool address_valid(const char *address)
{
    uint8_t bytes[sizeof(struct in6_addr)];
    return inet_pton(AF_INET, address, bytes) == 1 ||
           inet_pton(AF_INET6, address, bytes) == 1;
}

static void tell_space(struct apply_step *step, const Drover__HostRecord *host,
                       const Drover__HostStorage *before, const Drover__HostStorage *storage)
{
    uint32_t was = before != NULL ? before->filled_percent : 0;
    const char *pool = storage->pool_id != POOL_BUILTIN_ID ? pool_find(step->record, storage->pool_id)->name : NULL;
    const struct step_subject subject = {.host_id = host->host_id};
    if (storage->filled_percent > was) {
        step_event(step, pool != NULL ? EVENT_HOST_POOL_FULL : EVENT_STORAGE_FULL, subject, .pool = pool,
                   .host = host->name, .percent = storage->filled_percent,
                   .metadata = storage->filled_metadata, .bin_used = step->record->n_bin > 0);
    } else if (storage->full_in_days != 0 && (before == NULL || before->full_in_days == 0) && was == 0) {
        step_event(step, pool != NULL ? EVENT_HOST_POOL_FULL_SOON : EVENT_STORAGE_FULL_SOON, subject, .pool = pool,
                   .host = host->name, .days = storage->full_in_days,
                   .bin_used = step->record->n_bin > 0);
    } else if (storage->filled_percent == 0 && was != 0) {
        step_event(step, pool != NULL ? EVENT_HOST_POOL_FREED : EVENT_STORAGE_FREED, subject, .pool = pool,
                   .host = host->name);
    }
}

/* Counts the VMs that have one replica there and one elsewhere, and names the first ones. */
static size_t find_single(const struct apply_step *step, uint64_t host_id, char *ret_names[SINGLE_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < step->record->n_vms; i++) {
        const Drover__VmRecord *vm = step->record->vms[i];
        bool single = false;
        for (size_t k = 0; k < vm->spec->n_disks && !single; k++) {
            const Drover__DiskRecord *disk =
                vm->spec->disks[k]->disk_id != 0 ? disk_find(step->record, vm->spec->disks[k]->disk_id) : NULL;
            single = disk != NULL && disk->pool_id == POOL_BUILTIN_ID && disk_copy(disk, host_id) != NULL && disk_copy_other(disk, host_id) != NULL;
        }
        if (single && count++ < SINGLE_MAX) {
            ret_names[count - 1] = vm->spec->name;
        }
    }
    return count;
}

/* Only from level 4 does a report have a code. */
static bool is_checking(const Drover__HostStorage *storage)
{
    return storage->problem_code == DROVER__PROBLEM_CODE__PROBLEM_POOL_CHECKING;
}

static void tell_storage(struct apply_step *step, const Drover__HostRecord *host, const Drover__HostStorage *before)
{
    const Drover__HostStorage *storage = host->storage;
    const struct step_subject subject = {.host_id = host->host_id};
    bool same = before != NULL && before->pool_bytes == storage->pool_bytes &&
                strcmp(before->problem, storage->problem) == 0 && is_checking(before) == is_checking(storage);
    if (same) {
        return;
    }
    if (storage->locked && step->record->level >= 2) {
        step_event(step, EVENT_STORAGE_LOCKED, subject, .host = host->name);
    } else if (is_checking(storage)) {
        step_event(step, EVENT_STORAGE_CHECKING, subject, .host = host->name, .reason = storage->problem);
    } else if (storage->problem[0] != '\0') {
        char *names[SINGLE_MAX] = {NULL};
        bool failed = step->record->level >= 2 && before != NULL &&
                      (before->pool_bytes != 0 || is_checking(before) || (before->locked && step->record->level >= 4));
        size_t count = failed ? find_single(step, host->host_id, names) : 0,
               named = count < SINGLE_MAX ? count : SINGLE_MAX;
        step_event(step, count > 0 ? EVENT_STORAGE_FAILED : EVENT_STORAGE_UNUSABLE, subject, .host = host->name,
                   .reason = storage->problem, .names = names, .name_count = named, .more = count - named);
    } else {
        step_event(step, EVENT_STORAGE_SIZE, subject, .host = host->name, .bytes = storage->pool_bytes);
    }
}

/* A locked pool has no event, because the key is the host's. */
static void tell_named(struct apply_step *step, const Drover__HostRecord *host, const Drover__PoolRecord *pool)
{
    static const Drover__HostStorage none = DROVER__HOST_STORAGE__INIT;
    const Drover__HostStorage *part = pool_on_host(host, pool->pool_id);
    const Drover__HostStorage *before = pool_on_host(step->record->hosts[record_host_position(step->record, host->host_id)], pool->pool_id);
    const Drover__HostStorage *was = before != NULL ? before : &none, *now = part != NULL ? part : &none;
    bool same = was->pool_bytes == now->pool_bytes && strcmp(was->problem, now->problem) == 0 && is_checking(was) == is_checking(now);
    if (!same && !now->locked) {
        step_event(step, is_checking(now) ? EVENT_HOST_POOL_CHECKING : now->problem[0] != '\0' ? EVENT_HOST_POOL_FAILED : EVENT_HOST_POOL_SIZE,
                   STEP_SUBJECT(.host_id = host->host_id), .host = host->name, .pool = pool->name, .reason = now->problem,
                   .bytes = now->pool_bytes);
    }
    if (part != NULL) {
        tell_space(step, host, before, part);
    }
}

static bool part_valid(const Drover__HostStorage *storage)
{
    /* Who keeps none needs no address. */
    bool valid = storage != NULL &&
                 (address_valid(storage->address) ||
                  (storage->address[0] == '\0' && storage->pool_bytes == 0)) &&
                 storage->n_devices <= LIMIT_POOL_DEVICES && storage->filled_percent <= 100 &&
                 storage->n_held_disk_ids <= LIMIT_DISKS && storage->n_replicas <= LIMIT_DISKS;
    for (size_t i = 0; valid && i < storage->n_devices; i++) {
        valid = text_path_valid(storage->devices[i]);
    }
    return valid;
}

int apply_disk_report_storage(struct apply_step *step, const Drover__HostStorageSet *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    const Drover__HostStorage *storage = order->storage;
    bool valid = part_valid(storage) && pool_check_parts(step->record, storage);
    for (size_t i = 0; valid && i < storage->n_pools; i++) {
        valid = part_valid(storage->pools[i]);
    }
    if (rv != 0) {
        return rv;
    }
    if (!valid) {
        return step_refuse(
            step, DROVER_EBADINPUT, "storage_report_invalid",
            "a storage report needs an IP address and device paths");
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostStorage *copy = host != NULL ? record_copy(storage) : NULL;
    if (copy == NULL) {
        return -ENOMEM;
    }
    Drover__HostStorage *before = host->storage;
    host->storage = copy;
    step_set_text(step, &copy->problem, storage->problem);
    tell_storage(step, host, before);
    tell_space(step, host, before, copy);
    for (size_t i = 0; i < copy->n_pools; i++) {
        step_set_text(step, &copy->pools[i]->problem, storage->pools[i]->problem);
    }
    for (size_t i = 0; i < step->record->n_pools; i++) {
        tell_named(step, host, step->record->pools[i]);
    }
    record_free(before);
    return step->no_memory ? -ENOMEM : 0;
}
