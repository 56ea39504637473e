/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/storage/lost_record.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/replica/lost_sector.h"
#include "consensus/commands/standby/recovery_point_lost.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/state/backup/backup_lost.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

Drover__LostBlocks **lost_record_list(Drover__DiskRecord *disk, uint64_t snapshot_id)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (disk->snapshots[i]->snapshot_id == snapshot_id) {
            return &disk->snapshots[i]->lost;
        }
    }
    return snapshot_id == 0 ? &disk->lost : NULL;
}

void lost_record_inherit(struct apply_step *step, Drover__LostBlocks **list, const Drover__LostBlocks *from)
{
    record_free(*list);
    *list = from != NULL ? record_copy(from) : NULL;
    step->no_memory |= from != NULL && *list == NULL;
    for (size_t i = 0; *list != NULL && i < (*list)->n_ranges; i++) {
        Drover__LostRange *range = (*list)->ranges[i];
        range->index = step->index;
        range->n_marked_host_ids = range->n_clear_host_ids = 0;
    }
}

void lost_record_remove(Drover__LostBlocks *list, Drover__LostRange *range)
{
    size_t count = 0;
    for (size_t i = 0; i < list->n_ranges; i++) {
        list->ranges[count] = list->ranges[i];
        count += list->ranges[i] != range;
    }
    list->n_ranges = count;
    record_free(range);
}

/* Ranges that were lost at different times have no common source. */
static void absorb_overlaps(Drover__LostBlocks *list, Drover__LostRange *range)
{
    for (Drover__LostRange *old; (old = lost_blocks_find(list, range->offset, range->bytes)) != NULL;) {
        uint64_t end = range->offset + range->bytes, old_end = old->offset + old->bytes;
        range->offset = old->offset < range->offset ? old->offset : range->offset;
        range->bytes = (old_end > end ? old_end : end) - range->offset;
        range->source_snapshot_id = old->source_snapshot_id == range->source_snapshot_id ? old->source_snapshot_id : 0;
        range->source_host_id = 0;
        range->unix_ms = old->unix_ms < range->unix_ms ? old->unix_ms : range->unix_ms;
        lost_record_remove(list, old);
    }
}

int lost_record_add(Drover__LostBlocks **list, Drover__LostRange *range)
{
    static const Drover__LostBlocks none = DROVER__LOST_BLOCKS__INIT;
    absorb_overlaps(*list, range);
    *list = *list != NULL ? *list : record_copy(&none);
    Drover__LostRange **larger =
        *list != NULL ? realloc((*list)->ranges, ((*list)->n_ranges + 1) * sizeof(Drover__LostRange *)) : NULL;
    if (larger == NULL) {
        return -ENOMEM;
    }
    (*list)->ranges = larger;
    larger[(*list)->n_ranges] = record_copy(range);
    if (larger[(*list)->n_ranges] == NULL) {
        return -ENOMEM;
    }
    (*list)->n_ranges++;
    return 0;
}

static void extend_to_nearest(const Drover__LostBlocks *list, Drover__LostRange *range)
{
    uint64_t offset = range->offset, end = offset + range->bytes, least_growth = UINT64_MAX;
    for (size_t i = 0; i < list->n_ranges; i++) {
        const Drover__LostRange *old = list->ranges[i];
        uint64_t first = old->offset < offset ? old->offset : offset;
        uint64_t bytes = (old->offset + old->bytes > end ? old->offset + old->bytes : end) - first;
        if (bytes - old->bytes < least_growth) {
            least_growth = bytes - old->bytes;
            range->offset = first;
            range->bytes = bytes;
        }
    }
}

void lost_record_merge(struct apply_step *step, Drover__LostBlocks **list, const Drover__LostBlocks *from,
                       const struct lost_merge *merge)
{
    uint64_t size_bytes = merge->size_bytes - merge->size_bytes % LOST_SECTOR_BYTES;
    for (size_t i = 0; from != NULL && i < from->n_ranges; i++) {
        Drover__LostRange range = DROVER__LOST_RANGE__INIT;
        range.offset = from->ranges[i]->offset;
        range.bytes = from->ranges[i]->bytes;
        range.index = merge->index;
        range.unix_ms = merge->unix_ms;
        if (range.bytes == 0 || range.offset >= size_bytes || (range.offset | range.bytes) % LOST_SECTOR_BYTES != 0) {
            continue;
        }
        range.bytes = range.bytes < size_bytes - range.offset ? range.bytes : size_bytes - range.offset;
        if (*list != NULL && (*list)->n_ranges >= merge->ranges_max) {
            extend_to_nearest(*list, &range);
        }
        if (!backup_lost_covers(*list, &range)) {
            step->no_memory |= lost_record_add(list, &range) != 0;
        }
    }
}

static size_t without(uint64_t *ids, size_t count, uint64_t id)
{
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        ids[left] = ids[i];
        left += ids[i] != id;
    }
    return left;
}

void lost_record_forget_host(Drover__LostRange *range, uint64_t host_id)
{
    range->n_marked_host_ids = without(range->marked_host_ids, range->n_marked_host_ids, host_id);
    range->n_clear_host_ids = without(range->clear_host_ids, range->n_clear_host_ids, host_id);
}

void lost_record_drop_source(const Drover__DiskRecord *disk, Drover__LostRange *range, uint64_t host_id)
{
    range->source_host_id = 0;
    for (size_t i = 0; host_id != 0 && i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        if (copy->host_id != host_id && (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_BEHIND) ||
                                         step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_FILLING))) {
            range->source_host_id = LOST_RECORD_FORMER_SOURCE;
        }
    }
}

void lost_record_release(struct apply_step *step, Drover__DiskRecord *disk, Drover__DiskCopy *copy)
{
    copy->kept = copy->disputed = false;
    if (step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING) && disk->move != NULL &&
        disk->move->phase == REPLICA_MOVE_PHASE(DONE) && disk->move->old_host_id == copy->host_id) {
        step_disk_leave_snapshots(step, disk, copy->host_id, disk->move->to_host_id);
    }
}

/* ---- after each command -------------------------------------------------------------- */

static const Drover__LostBlocks *lost_of_origin(const struct apply_step *step, const char *made_from)
{
    for (size_t i = 0; made_from[0] != '\0' && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        for (size_t k = 0; k < disk->n_snapshots; k++) {
            char name[SNAPSHOT_VOLUME_SIZE] = "";
            if (disk->snapshots[k]->lost != NULL) {
                snapshot_volume(disk->snapshots[k], name);
            }
            if (strcmp(name, made_from) == 0) {
                return disk->snapshots[k]->lost;
            }
        }
    }
    return NULL;
}

/* The snapshot may have been taken before the loss, so only a marker in it stands for the same data. */
static void inherit_new(struct apply_step *step, Drover__DiskSnapshot *snapshot, const Drover__LostBlocks *from)
{
    Drover__LostBlocks **list = &snapshot->lost;
    for (size_t i = 0; i < from->n_ranges; i++) {
        Drover__LostRange range = *from->ranges[i];
        range.unmarked_host_id = 0;
        if (range.index == step->index && range.offset < snapshot->size_bytes &&
            (*list == NULL || (*list)->n_ranges < LOST_BLOCKS_RANGES_MAX)) {
            uint64_t left_bytes = snapshot->size_bytes - range.offset; /* the disk may have grown since */
            range.bytes = range.bytes < left_bytes ? range.bytes : left_bytes;
            step->no_memory |= lost_record_add(list, &range) != 0;
        }
    }
}

/* A recovery point's snapshot inherits nothing: once repaired, it would hide that repair from the next comparison. */
static void inherit(struct apply_step *step, Drover__DiskRecord *disk, const Drover__DiskRecord *before)
{
    if (before != NULL ? strcmp(before->uid, disk->uid) != 0 : disk->made_from[0] != '\0') {
        lost_record_inherit(step, &disk->lost, lost_of_origin(step, disk->made_from));
        recovery_point_lost_restore(step, disk);
    }
    recovery_point_lost_collect(step, disk);
    for (size_t i = 0; disk->lost != NULL && i < disk->n_snapshots; i++) {
        Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        if (!snapshot_is_taking(snapshot) || snapshot->standby) {
            continue;
        }
        if (snapshot->snapshot_id == step->index) {
            lost_record_inherit(step, &snapshot->lost, disk->lost);
        } else {
            inherit_new(step, snapshot, disk->lost);
        }
    }
}

static bool is_current(const Drover__DiskCopy *copy)
{
    return copy != NULL && step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT);
}

/* A replica that drops out before its peer has copied a lost block from it may have the only good version. */
static void keep_dropout(Drover__DiskRecord *disk, const Drover__DiskRecord *before, Drover__DiskCopy *copy, bool open)
{
    for (size_t i = 0; i < disk->lost->n_ranges; i++) {
        Drover__LostRange *range = disk->lost->ranges[i];
        bool elsewhere = range->n_clear_host_ids > (lost_blocks_is_clear(range, copy->host_id) ? 1u : 0u);
        if (range->zeros || elsewhere || lost_blocks_is_marked(range, copy->host_id)) {
            continue;
        }
        copy->kept = true;
        bool guest_may_overwrite = range->unmarked_host_id != 0 && range->unmarked_host_id != copy->host_id && open;
        if (range->source_host_id == 0 && !guest_may_overwrite && disk_copy_usable(before, copy->host_id)) {
            range->source_host_id = copy->host_id;
        }
    }
}

static void keep_dropouts(const struct apply_step *step, Drover__DiskRecord *disk, const Drover__DiskRecord *before)
{
    bool rejected = step->command->what_case == DROVER__COMMAND__WHAT_DISK_USE ||
                    step->command->what_case == DROVER__COMMAND__WHAT_DISK_MEND;
    for (size_t i = 0; disk->lost != NULL && before != NULL && !rejected && i < disk->n_copies; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        if (is_current(disk_copy(before, copy->host_id)) && !is_current(copy) && strcmp(before->uid, disk->uid) == 0) {
            keep_dropout(disk, before, copy, step_disk_open_host(step, disk) != 0);
        }
    }
}

/* It has been disconnected since the loss, so it has no marker, and DRBD's bitmap has each later change. */
static bool is_unaffected(const Drover__DiskCopy *copy, const Drover__LostRange *range)
{
    return copy->kept && copy->changed_index <= range->index && copy->changed_unix_ms <= range->unix_ms &&
           !lost_blocks_diverges(range, copy->host_id);
}

/* No replica of the volume has a marker there, or is about to get one from a move. */
static bool is_resolved(const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot,
                        const Drover__LostRange *range)
{
    bool resolved = snapshot != NULL || (range->n_clear_host_ids > 0 && !replica_move_is_cut(disk));
    for (size_t i = 0; snapshot != NULL && i < snapshot->n_copies; i++) {
        const Drover__SnapshotCopy *copy = snapshot->copies[i];
        resolved &= lost_blocks_is_clear(range, copy->host_id) ||
                    (copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING && !copy->reserved);
    }
    for (size_t i = 0; snapshot == NULL && i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        resolved &= lost_blocks_is_clear(range, copy->host_id) || is_unaffected(copy, range) ||
                    step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING);
    }
    return resolved || disk->removing;
}

/* The host has the volume, or is creating it from one that it has. */
static bool is_holder(const Drover__DiskRecord *disk, uint64_t snapshot_id, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    if (snapshot_id == 0) {
        return is_current(copy) || (copy != NULL && disk->made_from[0] != '\0');
    }
    const Drover__SnapshotCopy *part = snapshot_copy(snapshot_find(disk, snapshot_id), host_id);
    return part != NULL && part->state != DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING;
}

static void drop_outdated(const struct apply_step *step, const Drover__DiskRecord *disk, uint64_t snapshot_id,
                          Drover__LostRange *range)
{
    const Drover__DiskCopy *source = disk_copy(disk, range->source_host_id);
    const Drover__DiskSnapshot *proof = snapshot_find(disk, range->source_snapshot_id);
    range->source_snapshot_id = proof != NULL && snapshot_is_taken(proof) ? range->source_snapshot_id : 0;
    if (!is_holder(disk, snapshot_id, range->unmarked_host_id)) {
        range->unmarked_host_id = 0;
    }
    bool has_taker = snapshot_id == 0; /* a host does not fetch from itself */
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        uint64_t host_id = step->record->hosts[i]->host_id;
        if (is_holder(disk, snapshot_id, host_id)) {
            has_taker |= host_id != range->source_host_id;
        } else {
            lost_record_forget_host(range, host_id);
        }
    }
    if (source == NULL || !source->kept || !has_taker) {
        lost_record_drop_source(disk, range, snapshot_id == 0 ? range->source_host_id : 0);
    }
}

/* Without a marker, a sector that was overwritten and has failed again looks like one that has not changed. */
static void distrust_unmarked(const struct apply_step *step, Drover__DiskRecord *disk, const Drover__DiskRecord *before)
{
    if (disk->lost == NULL || before == NULL || step_disk_open_host(step, disk) == 0) {
        return;
    }
    long at = record_vm_position(step->record, before->vm_id);
    bool was_open = before->task != NULL || (at >= 0 && step->record->vms[at]->owner_host_id != 0);
    for (size_t i = 0; i < disk->lost->n_ranges; i++) {
        Drover__LostRange *range = disk->lost->ranges[i];
        if (range->unmarked_host_id != 0 && (!was_open || range->index == step->index)) {
            lost_record_drop_source(disk, range, range->source_host_id);
        }
    }
}

static void follow_volume(const struct apply_step *step, Drover__DiskRecord *disk, Drover__DiskSnapshot *snapshot)
{
    Drover__LostBlocks **list = snapshot != NULL ? &snapshot->lost : &disk->lost;
    for (size_t i = *list != NULL ? (*list)->n_ranges : 0; i-- > 0;) {
        Drover__LostRange *range = (*list)->ranges[i];
        drop_outdated(step, disk, snapshot != NULL ? snapshot->snapshot_id : 0, range);
        if (is_resolved(disk, snapshot, range)) {
            lost_record_remove(*list, range);
        }
    }
    if (*list != NULL && (*list)->n_ranges == 0) {
        record_free(TAKE(*list));
    }
}

/* A new replica that is in sync proves that its source could read every block. */
static void release_needless(struct apply_step *step, Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = replica_move_of_disk(disk);
    uint64_t lost_id = move != NULL && move->rebuild ? move->old_host_id : 0; /* still in sync if nothing has written */
    unsigned in_sync = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        in_sync += host_id != lost_id && (disk->move != NULL ? kept_replica_host_serves(disk, step_host(step, host_id))
                                                             : disk_copy_usable(disk, host_id));
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        bool disputed = copy->disputed && step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING);
        if (copy->kept && !disputed &&
            (disk->removing || in_sync >= disk->copies_wanted ||
             !step_disk_copy_is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING))) {
            lost_record_release(step, disk, copy);
        }
    }
}

int lost_record_follow(struct apply_step *step)
{
    for (size_t i = 0; step->record->level >= LOST_BLOCKS_LEVEL && i < step->disks.count; i++) {
        Drover__DiskRecord *disk = step->disks.at[i];
        const Drover__DiskRecord *before = disk_find(step->record, disk->disk_id);
        distrust_unmarked(step, disk, before);
        inherit(step, disk, before);
        move_source_keep_disputed(disk);
        keep_dropouts(step, disk, before);
        for (size_t k = 0; k <= disk->n_snapshots; k++) {
            follow_volume(step, disk, k < disk->n_snapshots ? disk->snapshots[k] : NULL);
        }
        if (lost_blocks_any(disk)) {
            continue;
        }
        release_needless(step, disk);
        if (before != NULL && lost_blocks_any(before)) {
            step_disk_event(step, EVENT_BLOCKS_RECOVERED, before, 0, .disk = disk->name);
        }
    }
    return step->no_memory ? -ENOMEM : 0;
}
