/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts' reports of unreadable blocks, and the administrator's decisions about them (lost_blocks.h). */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/replica/lost_sector.h"
#include "consensus/commands/backup/apply_backup_lost.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/storage/lost_record.h"
#include "consensus/events/reason.h"
#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name

/* One report, and the volume that it is about. */
struct report {
    struct apply_step *step;
    const Drover__DiskBlocksReport *order;
    Drover__DiskRecord *disk;
    Drover__LostBlocks **list;
    uint64_t in_sync_id; /* the other host, if its replica of the disk was in sync until this report */
    uint64_t kept_id;
    uint64_t new_offset, new_bytes; /* the first block that no event has named yet, and all of them */
};

static bool has_finding(const Drover__DiskBlocksReport *order, Drover__BlockFindingKind kind)
{
    for (size_t i = 0; i < order->n_findings; i++) {
        if (order->findings[i]->kind == kind) {
            return true;
        }
    }
    return false;
}

static int check_report(struct apply_step *step, const Drover__DiskRecord *disk, const Drover__DiskBlocksReport *order)
{
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, order->snapshot_id);
    uint64_t size = snapshot != NULL ? snapshot->size_bytes : disk->size_bytes;
    if (!lost_blocks_host_has(disk, order->snapshot_id, order->host_id) ||
        (snapshot == NULL && disk_copy(disk, order->host_id)->changed_index > order->seen_index)) {
        return step_refuse(step, DROVER_ECONFLICT, "replica_changed",
                           "the replica of disk '%s{disk}' has changed since the report", disk->name);
    }
    for (size_t i = 0; i < order->n_findings; i++) {
        const Drover__BlockFinding *finding = order->findings[i];
        if (i >= 2 * LOST_BLOCKS_RANGES_MAX || finding->bytes == 0 || finding->offset >= size ||
            finding->bytes > size - finding->offset || (finding->offset | finding->bytes) % LOST_SECTOR_BYTES != 0) {
            return step_refuse(step, DROVER_EBADINPUT, "replica_report_invalid",
                               "the report names invalid blocks of disk '%s{disk}'", disk->name);
        }
    }
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    uint64_t open_id = step_disk_open_host(step, disk);
    bool decides = (open_id == 0 || open_id == order->host_id) && (vm == NULL || vm->migration == NULL) &&
                   !disk_copy_recovers(disk_copy(disk, order->host_id));
    return snapshot != NULL || decides || !has_finding(order, FINDING(UNREADABLE))
               ? 0
               : step_refuse(step, DROVER_ECONFLICT, "replica_not_authoritative",
                             "disk '%s{disk}' is in use on another host", disk->name);
}

/* A replica that a resync has not filled that far has nothing to lose, and goes on. */
static bool may_hold(const struct report *report, const Drover__DiskCopy *copy, const Drover__BlockFinding *finding)
{
    const Drover__DiskBlocksReport *order = report->order;
    bool empty = finding->source_empty && order->source_host_id == copy->host_id && order->source_snapshot_id == 0;
    switch (copy->state) {
    case COPY_STATE(CURRENT):
        return order->snapshot_id == 0;
    case COPY_STATE(FILLING):
        return order->snapshot_id == 0 && !empty;
    case COPY_STATE(BEHIND):
        return !(copy->half_filled && empty);
    default:
        return copy->kept || replica_move_retains(report->disk, copy->host_id);
    }
}

static void keep_replicas(struct report *report, const Drover__BlockFinding *finding)
{
    Drover__DiskRecord *disk = report->disk;
    for (size_t i = 0; i < disk->n_copies; i++) {
        Drover__DiskCopy *copy = disk->copies[i];
        if (copy->host_id == report->order->host_id || !may_hold(report, copy, finding)) {
            continue;
        }
        if (copy->state == COPY_STATE(CURRENT) || copy->state == COPY_STATE(FILLING)) {
            report->in_sync_id = disk_copy_usable(disk, copy->host_id) ? copy->host_id : 0;
            disk->writer_host_id = report->order->host_id;
            apply_disk_vm_left_behind(report->step, disk, copy->host_id,
                                      EVENT_ARGUMENTS(.why = REASON(REPLICA_MAY_HOLD_LOST_BLOCK)));
        }
        copy->kept = true;
        report->kept_id = copy->host_id;
    }
}

static bool is_known(const Drover__DiskRecord *disk, const Drover__BlockFinding *finding)
{
    bool known = lost_blocks_find(disk->lost, finding->offset, finding->bytes) != NULL;
    for (size_t i = 0; !known && i < disk->n_snapshots; i++) {
        known = lost_blocks_find(disk->snapshots[i]->lost, finding->offset, finding->bytes) != NULL;
    }
    return known;
}

/* Beyond the limit a block stays unreadable, and the other replicas are kept all the same. */
static int record_loss(struct report *report, const Drover__BlockFinding *finding)
{
    Drover__LostRange *old = lost_blocks_find(*report->list, finding->offset, finding->bytes);
    if (old != NULL && report->order->snapshot_id == 0 && old->index <= report->order->seen_index &&
        lost_blocks_revokes_proof(old, report->order->host_id, finding)) {
        old->source_snapshot_id = 0;
    }
    if (old != NULL && (old->index > report->order->seen_index ||
                        (old->unmarked_host_id == report->order->host_id && old->offset <= finding->offset &&
                         old->offset + old->bytes >= finding->offset + finding->bytes))) {
        return 0;
    }
    keep_replicas(report, finding);
    if (old == NULL && *report->list != NULL && (*report->list)->n_ranges >= LOST_BLOCKS_RANGES_MAX) {
        return 0;
    }
    if (report->order->snapshot_id == 0 ? old == NULL : !is_known(report->disk, finding)) {
        report->new_offset = report->new_bytes == 0 ? finding->offset : report->new_offset;
        report->new_bytes += finding->bytes;
    }
    Drover__LostRange range = DROVER__LOST_RANGE__INIT;
    range.offset = finding->offset;
    range.bytes = finding->bytes;
    range.index = report->step->index;
    range.unix_ms = report->step->command->at_unix_ms;
    range.unmarked_host_id = report->order->host_id;
    range.source_snapshot_id = finding->same_snapshot_id;
    range.source_host_id = report->in_sync_id;
    return lost_record_add(report->list, &range);
}

static int add_host(uint64_t **ids, size_t *count, uint64_t host_id)
{
    uint64_t *larger = realloc(*ids, (*count + 1) * sizeof(*larger));
    if (larger == NULL) {
        return -ENOMEM;
    }
    larger[(*count)++] = host_id;
    *ids = larger;
    return 0;
}

static void drop_source(const struct report *report, Drover__LostRange *range)
{
    const Drover__DiskBlocksReport *order = report->order;
    if (order->source_snapshot_id == order->snapshot_id && lost_blocks_is_clear(range, order->source_host_id)) {
        lost_record_forget_host(range, order->source_host_id);
    } else if (order->source_snapshot_id != 0) {
        range->source_snapshot_id =
            range->source_snapshot_id != order->source_snapshot_id ? range->source_snapshot_id : 0;
    } else if (range->source_host_id == order->source_host_id) {
        lost_record_drop_source(report->disk, range, order->source_host_id);
    }
}

/* A stopped VM would otherwise get no recovery point that has the repair. */
static void outdate_recovery_points(Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (disk->snapshots[i]->standby) {
            disk->snapshots[i]->still_epoch = 0;
        }
    }
}

/* The administrator has chosen another source while the job was reading a replaced replica. */
static bool used_former_source(const struct report *report, const Drover__LostRange *range)
{
    const Drover__DiskBlocksReport *order = report->order;
    const Drover__DiskCopy *used = disk_copy(report->disk, order->source_host_id);
    return order->source_host_id != 0 && order->source_snapshot_id == 0 && range->source_host_id != 0 &&
           range->source_host_id != order->source_host_id && (used == NULL || used->state == COPY_STATE(REMOVING));
}

static int record_check(const struct report *report, const Drover__BlockFinding *finding)
{
    uint64_t host_id = report->order->host_id;
    Drover__LostRange *range = lost_blocks_find(*report->list, finding->offset, finding->bytes);
    if (range == NULL || range->index > report->order->seen_index || finding->offset > range->offset ||
        finding->offset + finding->bytes < range->offset + range->bytes) {
        return 0;
    }
    if (finding->kind == FINDING(CLEAR) && report->order->snapshot_id == 0 && !lost_blocks_is_clear(range, host_id)) {
        outdate_recovery_points(report->disk);
    }
    lost_record_forget_host(range, host_id);
    range->unmarked_host_id = range->unmarked_host_id == host_id ? 0 : range->unmarked_host_id;
    if (finding->kind == FINDING(NO_SOURCE)) {
        drop_source(report, range);
    } else if (finding->kind == FINDING(CLEAR) && used_former_source(report, range)) {
        lost_record_drop_source(report->disk, range, report->order->source_host_id);
    }
    return finding->kind == FINDING(CLEAR) ? add_host(&range->clear_host_ids, &range->n_clear_host_ids, host_id)
                                           : add_host(&range->marked_host_ids, &range->n_marked_host_ids, host_id);
}

static void tell(const struct report *report)
{
    struct apply_step *step = report->step;
    const Drover__DiskBlocksReport *order = report->order;
    const Drover__DiskRecord *disk = report->disk;
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, order->snapshot_id);
    const char *host = step_host_name_of(step, order->host_id);
    if (report->new_bytes != 0) {
        step_disk_event(step, EVENT_BLOCKS_LOST, disk, order->host_id, .disk = disk->name, .host = host,
                        .snapshot = snapshot != NULL ? snapshot->name : NULL, .offset = report->new_offset,
                        .bytes = report->new_bytes, .device = order->device,
                        .peer = step_host_name_of(step, report->kept_id));
    } else if (has_finding(order, FINDING(REPAIRED))) {
        step_disk_event(step, EVENT_REPLICA_UNREADABLE, disk, order->host_id, .disk = disk->name, .host = host,
                        .device = order->device, .peer = step_host_name_of(step, order->source_host_id),
                        .recurring = step_disk_was_unreadable(step, order->host_id));
    }
}

/* The host has read all of its replica. */
static void release_obstacle(const struct report *report)
{
    for (size_t i = 0; i < report->disk->n_copies; i++) {
        Drover__DiskCopy *copy = report->disk->copies[i];
        if (copy->changed_index <= report->order->seen_index &&
            kept_replica_obstructs(report->step->record, report->disk, copy)) {
            copy->kept = false; /* its host's snapshots stay, as the others were not read */
        }
    }
}

int apply_lost_blocks_report(struct apply_step *step, const Drover__DiskBlocksReport *order)
{
    const Drover__DiskRecord *before = step_disk(step, order->disk_id);
    if (before == NULL) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    rv = rv != 0 ? rv : check_report(step, before, order);
    struct report report = {
        .step = step, .order = order, .disk = rv == 0 ? step_disk_edit(step, order->disk_id) : NULL};
    if (report.disk == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    report.list = lost_record_list(report.disk, order->snapshot_id);
    for (size_t i = 0; rv == 0 && i < order->n_findings; i++) {
        const Drover__BlockFinding *finding = order->findings[i];
        if (finding->kind == FINDING(UNREADABLE)) {
            rv = record_loss(&report, finding);
        } else if (finding->kind >= FINDING(MARKED) && finding->kind <= FINDING(NO_SOURCE)) {
            rv = record_check(&report, finding);
        }
    }
    if (order->n_findings == 0 && order->snapshot_id == 0) {
        release_obstacle(&report);
    }
    tell(&report);
    apply_backup_lost_follow(step, report.disk);
    step_disk_settle(step, report.disk);
    return rv;
}

/* ---- the administrator's decisions --------------------------------------------------- */

static int check_kept(struct apply_step *step, const Drover__DiskRecord *disk, uint64_t host_id)
{
    char name[STEP_NAME_SIZE];
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    return copy != NULL && copy->kept
               ? 0
               : step_refuse(step, DROVER_ENOTFOUND, "replica_not_kept",
                             "host %s has no kept replica of disk '%s{disk}': see 'drover disk show %s'",
                             step_host_name(step, host_id, name), disk->name, disk->name);
}

int apply_lost_blocks_recover(struct apply_step *step, const Drover__DiskBlocksRecover *order)
{
    const Drover__DiskRecord *before = step_disk(step, order->disk_id);
    if (before == NULL) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    if (!lost_blocks_any(before)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "no_lost_blocks",
                           "disk '%s{disk}' has no lost blocks: see 'drover disk show %s'", before->name, before->name);
    }
    uint64_t host_id = order->zeros ? 0 : order->host_id;
    int rv = order->zeros ? 0 : check_kept(step, before, host_id);
    Drover__DiskRecord *disk = rv == 0 ? step_disk_edit(step, order->disk_id) : NULL;
    if (disk == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    for (size_t i = 0; i <= disk->n_snapshots; i++) {
        const Drover__LostBlocks *lost = i < disk->n_snapshots ? disk->snapshots[i]->lost : disk->lost;
        for (size_t k = 0; lost != NULL && k < lost->n_ranges; k++) {
            Drover__LostRange *range = lost->ranges[k];
            if (range->zeros || range->n_clear_host_ids > 0) { /* one host may have its new data already */
                continue;
            }
            range->source_host_id = host_id;
            range->source_snapshot_id = order->zeros ? 0 : range->source_snapshot_id;
            range->zeros = order->zeros;
        }
    }
    step->result->result_id = order->disk_id;
    step_disk_event(step, EVENT_BLOCKS_CHOSEN, disk, host_id, .disk = disk->name,
                    .host = step_host_name_of(step, host_id));
    return 0;
}

int apply_lost_blocks_release(struct apply_step *step, const Drover__DiskRelease *order)
{
    const Drover__DiskRecord *before = step_disk(step, order->disk_id);
    int rv = before != NULL ? check_kept(step, before, order->host_id) : step_disk_refuse_unknown(step, order->disk_id);
    Drover__DiskRecord *disk = rv == 0 ? step_disk_edit(step, order->disk_id) : NULL;
    if (disk == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    lost_record_release(step, disk, step_disk_copy_edit(disk, order->host_id));
    step->result->result_id = order->disk_id;
    step_disk_event(step, EVENT_REPLICA_RELEASED, disk, order->host_id, .disk = disk->name,
                    .host = step_host_name_of(step, order->host_id));
    return 0;
}
