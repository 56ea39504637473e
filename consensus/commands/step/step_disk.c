/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/step/step_disk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

/* The position of that disk, or where it would be. */
static size_t position_of(Drover__DiskRecord *const *disks, size_t count,
                          uint64_t disk_id)
{
    size_t low = 0;
    size_t high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (disks[middle]->disk_id < disk_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static Drover__DiskRecord *edited(const struct step_disks *disks, uint64_t disk_id)
{
    size_t at = position_of(disks->at, disks->count, disk_id);
    return at < disks->count && disks->at[at]->disk_id == disk_id ? disks->at[at] : NULL;
}

const Drover__DiskRecord *step_disk(const struct apply_step *step, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = edited(&step->disks, disk_id);
    return disk != NULL ? disk : disk_find(step->record, disk_id);
}

static bool is_named(const Drover__DiskRecord *disk, const char *name)
{
    return !disk->removing && disk->bin_id == 0 && strcmp(disk->name, name) == 0;
}

const Drover__DiskRecord *step_disk_named(const struct apply_step *step, const char *name)
{
    const Drover__DiskRecord *found = disk_find_name(step->record, name);
    found = found != NULL ? step_disk(step, found->disk_id) : NULL;
    const struct step_disks *disks = &step->disks;
    found = found != NULL && is_named(found, name) ? found : NULL;
    for (size_t i = 0; found == NULL && i < disks->count; i++) {
        found = is_named(disks->at[i], name) ? disks->at[i] : NULL;
    }
    return found;
}

/* Takes `disk`. */
static Drover__DiskRecord *insert(struct apply_step *step, Drover__DiskRecord *disk)
{
    struct step_disks *disks = &step->disks;
    Drover__DiskRecord **larger = NULL;
    if (disk != NULL) {
        /* The room doubles at powers of two. */
        size_t capacity = disks->count == 0 ? 1 : 2 * disks->count;
        larger = (disks->count & (disks->count - 1)) != 0
                     ? disks->at
                     : realloc(disks->at, capacity * sizeof(Drover__DiskRecord *));
    }
    if (larger == NULL) {
        record_free(disk);
        step->no_memory = true;
        return NULL;
    }
    disks->at = larger;
    size_t at = position_of(disks->at, disks->count, disk->disk_id);
    memmove(disks->at + at + 1, disks->at + at,
            (disks->count - at) * sizeof(Drover__DiskRecord *));
    disks->count++;
    disks->at[at] = disk;
    return disk;
}

Drover__DiskRecord *step_disk_edit(struct apply_step *step, uint64_t disk_id)
{
    Drover__DiskRecord *disk = edited(&step->disks, disk_id);
    if (disk != NULL) {
        return disk;
    }
    const Drover__DiskRecord *original = disk_find(step->record, disk_id);
    CHECK(original != NULL);
    return insert(step, record_copy(original));
}

Drover__DiskRecord *step_disk_new(struct apply_step *step)
{
    Drover__DiskRecord *disk = malloc(sizeof(*disk));
    if (disk != NULL) {
        uint64_t next = step->record->next_disk_id;
        drover__disk_record__init(disk);
        disk->disk_id = (next == 0 ? 1 : next) + step->disks.added;
    }
    disk = insert(step, disk);
    step->disks.added += disk != NULL;
    return disk;
}

/* ---- the end ----------------------------------------------------------------------- */

bool step_disks_reserve(const struct step_disks *disks, Drover__ClusterState *record)
{
    if (disks->added == 0) {
        return true;
    }
    size_t count = record->n_disks + disks->added;
    Drover__DiskRecord **larger =
        realloc(record->disks, count * sizeof(Drover__DiskRecord *));
    record->disks = larger != NULL ? larger : record->disks;
    return larger != NULL;
}

static bool has_ended(const Drover__DiskRecord *disk)
{
    return disk->removing && disk->n_copies == 0 && disk->n_snapshots == 0 && disk->shared == NULL;
}

void step_disks_take(struct step_disks *disks, Drover__ClusterState *record)
{
    for (size_t i = 0; i < disks->count; i++) {
        Drover__DiskRecord *disk = TAKE(disks->at[i]);
        size_t at = position_of(record->disks, record->n_disks, disk->disk_id);
        if (at == record->n_disks) {
            record->next_disk_id = disk->disk_id + 1;
            record->disks[record->n_disks++] = disk;
            continue;
        }
        record_free(record->disks[at]);
        record->disks[at] = disk;
        if (has_ended(disk)) {
            record_free(disk);
            record->n_disks--;
            memmove(record->disks + at, record->disks + at + 1,
                    (record->n_disks - at) * sizeof(Drover__DiskRecord *));
        }
    }
}

void step_disks_done(struct step_disks *disks)
{
    for (size_t i = 0; i < disks->count; i++) {
        record_free(disks->at[i]);
    }
    free(disks->at);
    *disks = (struct step_disks){0};
}

/* ---- what handlers ask, and change ------------------------------------------------- */

bool step_disk_copy_is(const Drover__DiskCopy *copy, Drover__CopyState state)
{
    return copy->state == state;
}

bool step_disk_has_current(const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_CURRENT)) {
            return true;
        }
    }
    return false;
}

bool step_disk_goes_on_without(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    if (copy == NULL || step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
        return true;
    }
    if (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_MAKING)) {
        return step_disk_has_current(disk) || disk_copy_other(disk, host_id) != NULL;
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i] != copy && disk_copy_usable(disk, disk->copies[i]->host_id)) {
            return true;
        }
    }
    return false;
}

const Drover__VmRecord *step_disk_user(const struct apply_step *step,
                                  const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? step_vm(step, disk->vm_id) : NULL;
    if (vm == NULL || vm->owner_host_id == 0) {
        return NULL;
    }
    bool has = vm->spec->vars_disk_id == disk->disk_id;
    for (size_t i = 0; !has && i < vm->spec->n_disks; i++) {
        has = vm->spec->disks[i]->disk_id == disk->disk_id && vm_affinity_counts(vm, vm->spec->disks[i], disk);
    }
    return has ? vm : NULL; /* else it waits for the VM's next start, or migration */
}

uint64_t step_disk_open_host(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    return disk->task != NULL ? disk->task->host_id : vm != NULL ? vm->owner_host_id : 0;
}

/* ---- copies ------------------------------------------------------------------------ */

Drover__DiskCopy *step_disk_copy_edit(Drover__DiskRecord *disk, uint64_t host_id)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->host_id == host_id) {
            return disk->copies[i];
        }
    }
    CHECK(false);
}

void step_disk_copy_set(struct apply_step *step, Drover__DiskCopy *copy, Drover__CopyState state,
                        const struct reason *why)
{
    copy->half_filled = state == DROVER__COPY_STATE__COPY_STATE_FILLING ||
                        (state == DROVER__COPY_STATE__COPY_STATE_BEHIND && copy->half_filled &&
                         (copy->state != DROVER__COPY_STATE__COPY_STATE_CURRENT || copy->given_up));
    bool was_filling = copy->state == DROVER__COPY_STATE__COPY_STATE_FILLING;
    if (state == DROVER__COPY_STATE__COPY_STATE_FILLING && !was_filling) {
        step_task_begin(step, &copy->resync);
    } else if (state != DROVER__COPY_STATE__COPY_STATE_FILLING && was_filling) {
        step_task_end(step, copy->resync,
                      state == DROVER__COPY_STATE__COPY_STATE_CURRENT &&
                          step->command->what_case == DROVER__COMMAND__WHAT_DISK_CURRENT);
    }
    copy->disputed &= state != DROVER__COPY_STATE__COPY_STATE_FILLING &&
                      (state == copy->state || copy->state != DROVER__COPY_STATE__COPY_STATE_REMOVING);
    copy->state = state;
    copy->changed_index = step->index;
    copy->changed_unix_ms = step->command->at_unix_ms;
    copy->made = false;
    copy->restarted = false;
    copy->after_crash = copy->after_crash && (state == DROVER__COPY_STATE__COPY_STATE_BEHIND ||
                                              state == DROVER__COPY_STATE__COPY_STATE_FILLING);
    copy->given_up = false;
    copy->reserved = false;
    copy->kept = copy->kept && (state == DROVER__COPY_STATE__COPY_STATE_BEHIND ||
                                state == DROVER__COPY_STATE__COPY_STATE_REMOVING);
    STEP_SET_REASON(step, copy, why, why);
}

void step_disk_new_pair(const struct apply_step *step, Drover__DiskRecord *disk)
{
    if (step->record->level >= 3) {
        disk->pair_index = step->index;
    }
}

int step_disk_copy_add(struct apply_step *step, Drover__DiskRecord *disk, uint64_t host_id, const struct reason *why)
{
    Drover__DiskCopy *copy = malloc(sizeof(*copy));
    Drover__DiskCopy **larger =
        realloc(disk->copies, (disk->n_copies + 1) * sizeof(Drover__DiskCopy *));
    disk->copies = larger != NULL ? larger : disk->copies;
    if (copy == NULL || larger == NULL) {
        free(copy);
        return -ENOMEM;
    }
    drover__disk_copy__init(copy);
    copy->host_id = host_id;
    step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_MAKING, why);
    disk->copies[disk->n_copies++] = copy;
    step_disk_new_pair(step, disk);
    return 0;
}

void step_disk_copy_drop(Drover__DiskRecord *disk, uint64_t host_id)
{
    size_t kept = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (disk->copies[i]->host_id == host_id) {
            record_free(disk->copies[i]);
        } else {
            disk->copies[kept++] = disk->copies[i];
        }
    }
    disk->n_copies = kept;
}

/* Backups and standby may be reading theirs, and remove them by themselves. */
void step_disk_leave_snapshots(const struct apply_step *step, Drover__DiskRecord *disk, uint64_t old_id, uint64_t new_id)
{
    const Drover__DiskCopy *old = disk_copy(disk, old_id);
    for (size_t i = 0; (old == NULL || !old->kept) && i < disk->n_snapshots; i++) {
        Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        const Drover__SnapshotCopy *moved = snapshot_copy(snapshot, new_id);
        if (moved == NULL || moved->state != DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN || snapshot->standby ||
            backup_find(step->record, snapshot->snapshot_id) != NULL || snapshot->lost != NULL) {
            continue;
        }
        for (size_t k = 0; k < snapshot->n_copies; k++) {
            if (snapshot->copies[k]->host_id == old_id) {
                snapshot->copies[k]->state = DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING;
            }
        }
    }
}

bool step_disk_was_unreadable(const struct apply_step *step, uint64_t host_id)
{
    for (size_t i = 0; i < step->record->n_events; i++) {
        const Drover__Event *event = step->record->events[i];
        if (event->host_id == host_id && strcmp(event->kind, "disk.unreadable") == 0) {
            return true;
        }
    }
    return false;
}

bool step_disk_host_has_rebooted(const struct apply_step *step, uint64_t host_id)
{
    long at = record_host_position(step->record, host_id);
    const Drover__HostRecord *host = step_host(step, host_id);
    return at >= 0 && host != NULL && strcmp(step->record->hosts[at]->boot_id, host->boot_id) != 0;
}

/* The copy that another one was made for goes, as soon as nobody needs it. */
static void let_go(struct apply_step *step, Drover__DiskRecord *disk)
{
    uint64_t host_id = disk->leaving_host_id;
    const Drover__DiskCopy *copy = host_id != 0 ? disk_copy(disk, host_id) : NULL;
    const Drover__VmRecord *vm = copy != NULL ? step_disk_user(step, disk) : NULL;
    bool in_use = step_disk_open_host(step, disk) == host_id ||
                  (vm != NULL && vm->migration != NULL &&
                   vm->migration->target_host_id == host_id);
    if (copy == NULL) {
        disk->leaving_host_id = 0;
    } else if (replica_move_is_unverified(disk) && disk_copy_usable(disk, host_id) &&
               !pool_is_filled_on(step_host(step, host_id), disk->pool_id)) {
        return; /* the new replica will be the only one */
    } else if (!in_use && step_disk_goes_on_without(disk, host_id)) {
        step_disk_copy_edit(disk, host_id)->kept |= step->record->level >= LOST_BLOCKS_LEVEL && replica_move_is_unverified(disk);
        disk->leaving_host_id = 0;
        step_disk_copy_set(step, step_disk_copy_edit(disk, host_id), DROVER__COPY_STATE__COPY_STATE_REMOVING,
                           REASON(REPLICA_MOVED));
        if (disk->move != NULL && disk->move->old_host_id == host_id) {
            step_disk_leave_snapshots(step, disk, host_id, disk->move->to_host_id);
        }
        step_disk_event(step, EVENT_REPLICA_MOVED, disk, host_id, .disk = disk->name,
                        .host = step_host_name_of(step, host_id));
    }
}

/* Returns the number of in-sync replicas. */
static unsigned settle_current(Drover__DiskRecord *disk)
{
    Drover__DiskCopy *current = NULL;
    unsigned current_count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_CURRENT)) {
            current = disk->copies[i];
            current_count++;
        }
    }
    if (current_count == 1) {
        current->restarted = false; /* there is no other from which it could differ */
    }
    return current_count;
}

void step_disk_settle(struct apply_step *step, Drover__DiskRecord *disk)
{
    unsigned current_count = settle_current(disk);
    for (size_t i = 0; current_count > 0 && i < disk->n_copies; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        if (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_MAKING) && copy->made) {
            step_disk_copy_set(step, copy, DROVER__COPY_STATE__COPY_STATE_FILLING, REASON(REPLICA_NEW));
        }
    }
    if (current_count > 0 && disk->made_from[0] != '\0') {
        record_clear_string(&disk->made_from); /* further copies are filled */
    }
    let_go(step, disk);
    if (step->record->level >= 3) {
        (void)settle_current(disk); /* only one may be left now */
    }
    unsigned kept = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        kept += !step_disk_copy_is(disk->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING);
    }
    bool stays_single = step->record->level >= 4 && disk->copies_wanted < DISK_COPIES_MAX;
    if ((disk->move != NULL || stays_single) && kept < DISK_COPIES_MAX) { /* nothing is left to compare with */
        disk->verify_index = 0;
        disk->differs_bytes = 0;
    }
}

/* ---- answers ----------------------------------------------------------------------- */

int step_disk_refuse_unknown(struct apply_step *step, uint64_t disk_id)
{
    return step_refusal(step, REFUSAL(DISK_NOT_FOUND), (unsigned long long)disk_id);
}

void step_disk_room(const struct apply_step *step, struct disk_capacity *ret_room)
{
    disk_capacity_init(ret_room, step->record);
    ret_room->stored = step->stores_refusal;
    for (size_t i = 0; i < step->disks.count; i++) {
        const Drover__DiskRecord *disk = step->disks.at[i];
        disk_capacity_change(ret_room, disk_find(step->record, disk->disk_id), disk);
    }
}
