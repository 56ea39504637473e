/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/storage/apply_snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/pool/apply_grant.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_standby.h"
#include "consensus/commands/storage/disk_check.h"
#include "consensus/commands/vm/apply_vm_clock.h"
#include "consensus/commands/vm/apply_vm_disks.h"
#include "consensus/commands/vm/apply_vm_rollback.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/events/legacy_record.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_discard.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/vm/device_checks.h"

#define BEFORE_ROLLBACK_LEVEL 4u

#define UID_CHARACTERS 16u
#define DISKS_MAX      (LIMIT_VM_DISKS + 1)
#define DAY_MS         (UINT64_C(24) * 3600 * 1000)

static bool is(const Drover__SnapshotCopy *copy, Drover__SnapshotState state)
{
    return copy->state == state;
}

static Drover__DiskSnapshot *edit(Drover__DiskRecord *disk, uint64_t snapshot_id)
{
    for (size_t i = 0; disk != NULL && i < disk->n_snapshots; i++) {
        if (disk->snapshots[i]->snapshot_id == snapshot_id) {
            return disk->snapshots[i];
        }
    }
    return NULL;
}

/* Its hosts have removed all of it. */
static void drop_empty(Drover__DiskRecord *disk)
{
    size_t kept = 0;
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (disk->snapshots[i]->n_copies == 0) {
            record_free(disk->snapshots[i]);
        } else {
            disk->snapshots[kept++] = disk->snapshots[i];
        }
    }
    disk->n_snapshots = kept;
}

static void leave_to_pool(Drover__DiskSnapshot *snapshot)
{
    if (snapshot_is_shared(snapshot) && !snapshot_is_taking(snapshot)) {
        snapshot->copies[0]->host_id = SNAPSHOT_IN_POOL;
    }
}

static void remove_all(Drover__DiskSnapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        snapshot->copies[i]->state = DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING;
        snapshot->copies[i]->reserved = snapshot->copies[i]->copied = false;
    }
    leave_to_pool(snapshot);
}

void apply_snapshot_remove(Drover__DiskRecord *disk, uint64_t snapshot_id)
{
    Drover__DiskSnapshot *snapshot = edit(disk, snapshot_id);
    CHECK(snapshot != NULL);
    remove_all(snapshot);
}

void apply_snapshots_remove(Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        remove_all(disk->snapshots[i]);
    }
}

void apply_snapshots_give_up(Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (snapshot_is_taking(disk->snapshots[i])) {
            remove_all(disk->snapshots[i]);
        }
    }
}

void apply_snapshots_outdate(Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        disk->snapshots[i]->still_epoch = 0;
    }
}

/* ---- asked for --------------------------------------------------------------------- */

/* The cluster's disks of a VM, or one disk. */
struct group {
    const Drover__VmRecord *vm; /* NULL: none has it */
    const Drover__DiskRecord *disks[DISKS_MAX];
    size_t count;
};

static void group_add(struct apply_step *step, struct group *group, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_id != 0 ? step_disk(step, disk_id) : NULL;
    if (disk != NULL && !disk->removing && group->count < DISKS_MAX) {
        group->disks[group->count++] = disk;
    }
}

static void group_of_vm(struct apply_step *step, const Drover__VmRecord *vm, struct group *ret_group)
{
    *ret_group = (struct group){.vm = vm};
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        group_add(step, ret_group, vm->spec->disks[i]->disk_id);
    }
    group_add(step, ret_group, vm->spec->vars_disk_id);
}

static int find_group(struct apply_step *step, const Drover__SnapshotTake *order, struct group *ret_group)
{
    *ret_group = (struct group){0};
    if (order->vm_id == 0) {
        group_add(step, ret_group, order->disk_id);
        if (ret_group->count == 0) {
            return step_disk_refuse_unknown(step, order->disk_id);
        }
        uint64_t vm_id = ret_group->disks[0]->vm_id;
        ret_group->vm = vm_id != 0 ? step_vm(step, vm_id) : NULL;
        return 0;
    }
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    if (vm == NULL) {
        return step_refusal(step, REFUSAL(VM_NOT_FOUND), (unsigned long long)order->vm_id);
    }
    group_of_vm(step, vm, ret_group);
    if (ret_group->count == 0 && !backup_reads_disks(vm->spec)) {
        return step_refusal(step, REFUSAL(VM_HAS_NO_WRITABLE_DISK), vm->spec->name, vm->spec->name);
    }
    return ret_group->count > 0
               ? 0
               : step_refusal(step, REFUSAL(VM_HAS_NO_REPLICATED_DISK), vm->spec->name, vm->spec->name);
}

/* One that nobody asked for makes way for one that somebody does. */
static bool makes_way(const Drover__SnapshotTake *order, const Drover__DiskSnapshot *snapshot)
{
    return order->automatic == NULL && !order->standby && (snapshot->automatic || snapshot->standby) &&
           snapshot_is_taking(snapshot);
}

static int make_way(struct apply_step *step, const Drover__SnapshotTake *order, const Drover__DiskRecord *disk)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < disk->n_snapshots; i++) {
        Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
        delete.snapshot_id = disk->snapshots[i]->snapshot_id;
        rv = makes_way(order, disk->snapshots[i]) ? apply_snapshot_delete(step, &delete)
                                                  : 0; /* of all disks that it has */
    }
    return rv;
}

static int check_disk(struct apply_step *step, const Drover__DiskRecord *disk, const Drover__SnapshotTake *order)
{
    const char *name = order->name;
    const Drover__PoolRecord *pool = pool_of_disk(step->record, disk);
    if (shared_pool_fencing(pool) == POOL_FENCING(FAILS)) { /* nothing would stop the merge of a host that is cut off */
        return step_refusal(step, REFUSAL(NFS_SNAPSHOT_UNFENCED), disk->name, pool->name);
    }
    int rv = disk_check_no_task(step, disk);
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        if (snapshot_is_taking(snapshot) && !snapshot->before_resync && !makes_way(order, snapshot)) {
            return step_refusal(step, REFUSAL(SNAPSHOT_IN_PROGRESS), snapshot->name, disk->name);
        }
        if (strcmp(snapshot->name, name) == 0 && !snapshot_is_removed(snapshot)) {
            return step_refusal(step, REFUSAL(SNAPSHOT_EXISTS), disk->name, name);
        }
    }
    return disk->n_snapshots < LIMIT_DISK_SNAPSHOTS
               ? 0
               : step_refusal(step, REFUSAL(SNAPSHOT_LIMIT), disk->name, LIMIT_DISK_SNAPSHOTS);
}

/* One host sees to all of them: it must have each. */
static int check_host(struct apply_step *step, const struct group *group)
{
    const Drover__DiskRecord *first = group->disks[0];
    CHECK(first != NULL); /* find_group() gives no empty ones */
    bool has_leader = snapshot_leader(step->record, group->vm, group->disks, group->count, 0) != 0;
    for (size_t i = 0; !has_leader && i < group->count; i++) {
        const Drover__DiskRecord *disk = group->disks[i];
        if (disk_copy_recovers(disk_copy(disk, step_disk_open_host(step, disk)))) {
            return step_refusal(step, REFUSAL(REPLICA_RECOVERS), disk->name);
        }
        if (disk->shared != NULL && snapshot_leader(step->record, group->vm, &disk, 1, 0) == 0) {
            return step_refuse(step, DROVER_EWRONGSTATE, "pool_unavailable",
                               "disk '%s{disk}' is not available in its pool now: see 'drover disk show %s'", disk->name,
                               disk->name);
        }
    }
    return has_leader
               ? 0
               : step_refusal(step, REFUSAL(NO_CURRENT_REPLICA), first->name,
                              group->count > 1 ? STEP_WORDING(step, NO_CURRENT_REPLICA_PART) : "", first->name);
}

static int check_take(struct apply_step *step, const Drover__SnapshotTake *order, const struct group *group)
{
    if (!id_name_valid(order->name)) {
        return step_refusal(step, REFUSAL(NAME_INVALID), order->name);
    }
    if (strlen(order->uid) != UID_CHARACTERS || strspn(order->uid, "0123456789abcdef") != UID_CHARACTERS) {
        return step_refusal(step, REFUSAL(SNAPSHOT_UID_INVALID));
    }
    if (group->vm != NULL && group->vm->migration != NULL) {
        return step_refusal(step, REFUSAL(VM_MIGRATING), group->vm->spec->name);
    }
    for (size_t i = 0; i < group->count; i++) {
        int rv = check_disk(step, group->disks[i], order);
        if (rv != 0) {
            return rv;
        }
    }
    return check_host(step, group);
}

static int add_copy(Drover__DiskSnapshot *snapshot, uint64_t host_id)
{
    Drover__SnapshotCopy *copy = malloc(sizeof(*copy));
    if (copy == NULL) {
        return -ENOMEM;
    }
    drover__snapshot_copy__init(copy);
    copy->host_id = host_id;
    copy->state = DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING;
    snapshot->copies[snapshot->n_copies++] = copy; /* calloc'ed for all of them */
    return 0;
}

/* On the out-of-date replica of host `stale_id`; 0: on each host whose copy has everything. */
static int add(struct apply_step *step, Drover__DiskRecord *disk, const Drover__SnapshotTake *order, uint32_t place,
               uint64_t stale_id)
{
    Drover__DiskSnapshot **larger = realloc(disk->snapshots, (disk->n_snapshots + 1) * sizeof(Drover__DiskSnapshot *));
    disk->snapshots = larger != NULL ? larger : disk->snapshots;
    Drover__DiskSnapshot *snapshot = larger != NULL ? malloc(sizeof(*snapshot)) : NULL;
    if (snapshot == NULL) {
        return -ENOMEM;
    }
    drover__disk_snapshot__init(snapshot);
    disk->snapshots[disk->n_snapshots++] = snapshot;
    snapshot->snapshot_id = step->index;
    snapshot->place = place;
    snapshot->size_bytes = disk->size_bytes;
    snapshot->asked_unix_ms = step->command->at_unix_ms;
    snapshot->automatic = order->automatic != NULL;
    snapshot->standby = order->standby;
    snapshot->quick = order->quick;
    snapshot->temporary = order->temporary;
    snapshot->reusable = order->temporary && order->vm_id != 0;
    snapshot->before_resync = stale_id != 0;
    if (order->automatic != NULL) {
        record_free(disk->automatic);
        disk->automatic = record_copy(order->automatic);
        step->no_memory |= disk->automatic == NULL;
    }
    const Drover__VmRecord *vm = disk->vm_id != 0 ? step_vm(step, disk->vm_id) : NULL;
    apply_vm_clock_set(step, &snapshot->clock, vm != NULL ? vm->clock : NULL);
    step_set_string(step, &snapshot->uid, order->uid);
    step_set_string(step, &snapshot->name, order->name);
    snapshot->copies = calloc(disk->shared != NULL ? 1 : disk->n_copies, sizeof(Drover__SnapshotCopy *));
    int rv = snapshot->copies == NULL ? -ENOMEM : 0;
    for (size_t i = 0; rv == 0 && i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        rv = (stale_id != 0 ? host_id == stale_id : disk_copy_usable(disk, host_id)) ? add_copy(snapshot, host_id) : 0;
    }
    return rv;
}

int apply_snapshot_before_resync(struct apply_step *step, Drover__DiskRecord *disk, uint64_t host_id)
{
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    char name[LIMIT_NAME_SIZE], uid[UID_CHARACTERS + 1];
    (void)snprintf(name, sizeof(name), "before-resync-%" PRIu64, step->index);
    (void)snprintf(uid, sizeof(uid), "%.8s%08" PRIx32, disk->uid,
                   ~(uint32_t)step->index); /* a step has no randomness */
    order.name = name;
    order.uid = uid;
    return add(step, disk, &order, 1, host_id);
}

static int add_shared(struct apply_step *step, const Drover__DiskRecord *disk, Drover__DiskSnapshot *snapshot,
                      uint64_t leader_id)
{
    step_set_string(step, &snapshot->disk_uid, disk->uid);
    return add_copy(snapshot, leader_id);
}

static int request(struct apply_step *step, const Drover__SnapshotTake *order, bool before_rollback)
{
    struct group group;
    int rv = find_group(step, order, &group);
    rv = rv != 0 ? rv : check_take(step, order, &group);
    uint64_t leader_id = rv != 0 ? 0 : snapshot_leader(step->record, group.vm, group.disks, group.count, 0);
    for (size_t i = 0; rv == 0 && i < group.count; i++) {
        rv = make_way(step, order, group.disks[i]);
    }
    for (size_t i = 0; rv == 0 && i < group.count; i++) {
        Drover__DiskRecord *disk = step_disk_edit(step, group.disks[i]->disk_id);
        rv = disk == NULL ? -ENOMEM : add(step, disk, order, (uint32_t)i + 1, 0);
        if (rv == 0) {
            Drover__DiskSnapshot *snapshot = disk->snapshots[disk->n_snapshots - 1];
            snapshot->before_rollback = before_rollback;
            rv = disk->shared != NULL ? add_shared(step, disk, snapshot, leader_id) : 0;
        }
    }
    step->result->result_id = step->index;
    return rv;
}

int apply_snapshot_take(struct apply_step *step, const Drover__SnapshotTake *order)
{
    return request(step, order, false);
}

int apply_snapshot_before_rollback(struct apply_step *step, const Drover__SnapshotTake *order)
{
    return request(step, order, step->record->level >= BEFORE_ROLLBACK_LEVEL);
}

/* ---- taken ------------------------------------------------------------------------- */

/* Of the VM that has the disk; NULL: none does. */
static const char *vm_name(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? step_vm(step, disk->vm_id) : NULL;
    return vm != NULL ? vm->spec->name : NULL;
}

static bool among(const Drover__SnapshotTaken *order, uint64_t host_id)
{
    for (size_t i = 0; i < order->n_host_ids; i++) {
        if (order->host_ids[i] == host_id) {
            return true;
        }
    }
    return false;
}

static void take(struct apply_step *step, Drover__DiskSnapshot *snapshot, const Drover__SnapshotTaken *order)
{
    bool good = order->problem[0] == '\0';
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        Drover__SnapshotCopy *copy = snapshot->copies[i];
        if (is(copy, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING)) {
            copy->state = good && among(order, copy->host_id) ? DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN
                                                              : DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING;
        }
    }
    leave_to_pool(snapshot);
    snapshot->taken_unix_ms = good ? step->command->at_unix_ms : 0;
    snapshot->still_epoch = good && order->still && !snapshot->before_resync ? order->epoch_high + 1 : 0;
    if (snapshot->reusable && snapshot->still_epoch != 0) {
        snapshot->temporary = snapshot->reusable = false;
    }
    snapshot->frozen = good && order->frozen;
    snapshot->tracked = good && order->tracked;
    STEP_SET_REASON(step, snapshot, why, REASON_REPORTED(order->problem));
}

/* Each night makes others, and somebody wants to know of his own. A backup's has its number. */
static bool is_told(const struct apply_step *step, const Drover__DiskSnapshot *snapshot)
{
    return !snapshot->automatic && !snapshot->standby &&
           (step->record->level < 2 || backup_find(step->record, snapshot->snapshot_id) == NULL);
}

/* Of those that nobody asked for the next one fails an hour later for the same reason: once a day is enough. */
static bool was_told(const struct apply_step *step, const Drover__DiskRecord *disk,
                     const Drover__DiskSnapshot *snapshot, const char *problem)
{
    for (size_t i = (snapshot->automatic || snapshot->standby || snapshot->before_resync) && step->record->level >= 2
                        ? step->record->n_events
                        : 0;
         i > 0; i--) {
        const Drover__Event *event = step->record->events[i - 1];
        if (event->vm_id == disk->vm_id && strcmp(event->kind, "snapshot.failed") == 0) {
            const char *lost = event->message != EVENT_UNTYPED ? "" : LEGACY_SNAPSHOT_HOST_LOST;
            return event_has_reason(event, problem != NULL ? problem : lost) &&
                   event->unix_ms + DAY_MS > step->command->at_unix_ms;
        }
    }
    return false;
}

/* `problem`: empty if it was taken; NULL if its host was lost. */
static void tell_taken(struct apply_step *step, const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot,
                       const char *problem)
{
    const char *hosts[2] = {NULL, NULL};
    for (size_t i = 0, taken = 0; i < snapshot_host_count(snapshot) && taken < 2; i++) {
        if (is(snapshot->copies[i], DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN)) {
            hosts[taken++] = step_host_name_of(step, snapshot->copies[i]->host_id);
        }
    }
    if (problem == NULL || problem[0] != '\0') {
        if (!was_told(step, disk, snapshot, problem)) {
            step_disk_event(step, EVENT_SNAPSHOT_FAILED, disk, 0, .snapshot = snapshot->name, .vm = vm_name(step, disk),
                            .disk = disk->name, .reason = problem);
        }
    } else if (is_told(step, snapshot) && snapshot_is_shared(snapshot)) {
        step_disk_event(step, EVENT_SNAPSHOT_TAKEN_IN_POOL, disk, 0, .snapshot = snapshot->name,
                        .vm = vm_name(step, disk), .disk = disk->name, .pool = pool_of_disk(step->record, disk)->name);
    } else if (is_told(step, snapshot)) {
        step_disk_event(step, EVENT_SNAPSHOT_TAKEN, disk, 0, .snapshot = snapshot->name, .vm = vm_name(step, disk),
                        .disk = disk->name, .host = hosts[0], .peer = hosts[1]);
    }
}

static void find_taking(const struct apply_step *step, uint64_t snapshot_id, struct group *ret_group)
{
    *ret_group = (struct group){0};
    for (size_t i = 0; i < step->record->n_disks && ret_group->count < DISKS_MAX; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        const Drover__DiskSnapshot *snapshot = snapshot_find(disk, snapshot_id);
        if (snapshot != NULL && snapshot_is_taking(snapshot)) {
            ret_group->disks[ret_group->count++] = disk;
            ret_group->vm = disk->vm_id != 0 ? step_vm(step, disk->vm_id) : ret_group->vm;
        }
    }
}

bool apply_snapshot_has_leader(const struct apply_step *step, uint64_t snapshot_id)
{
    struct group group;
    find_taking(step, snapshot_id, &group);
    return snapshot_leader(step->record, group.vm, group.disks, group.count, snapshot_id) != 0;
}

static int check_taken(struct apply_step *step, const Drover__SnapshotTaken *order, const struct group *group)
{
    uint64_t epoch_high = group->vm != NULL ? group->vm->epoch_high : 0;
    if (group->count == 0) {
        return step_refuse(step, DROVER_ENOTFOUND, "snapshot_not_in_progress", "snapshot %llu is not being created",
                           (unsigned long long)order->snapshot_id);
    }
    uint64_t leader_id = snapshot_leader(step->record, group->vm, group->disks, group->count, order->snapshot_id);
    bool gives_up = leader_id == order->host_id && order->problem[0] != '\0';
    /* It was lost meanwhile, and another one sees to it. Hosts of level 1 apply this log by the older rule: any word counts. */
    if (step->record->level >= 2 && !gives_up &&
        !snapshot_has_part(group->disks, group->count, order->snapshot_id, order->host_id)) {
        char name[STEP_NAME_SIZE];
        return step_refuse(step, DROVER_ENOTFOUND, "snapshot_host_changed",
                           "host %s does not take part in snapshot %llu", step_host_name(step, order->host_id, name),
                           (unsigned long long)order->snapshot_id);
    }
    /* Somebody else may have written since it was begun, or be about to take it anew. */
    return order->problem[0] == '\0' && (epoch_high != order->epoch_high || leader_id != order->host_id)
               ? step_refuse(step, DROVER_ECONFLICT, "disks_changed",
                             "the disks have changed hosts, or their VM has restarted")
               : 0;
}

/* Counts consecutive failures of changed-block tracking, which hosts report from cluster level 4. */
static void note_tracking(struct apply_step *step, uint64_t vm_id, const Drover__SnapshotTaken *order)
{
    const Drover__Standby *before = standby_of_vm(step->record, vm_id);
    bool failed = order->tracking_problem[0] != '\0';
    bool changes = before != NULL && (failed || (order->tracked && before->tracking_failures != 0));
    Drover__Standby *standby = changes ? step_standby_edit(step, before) : NULL;
    if (standby != NULL) {
        standby->tracking_failures = failed ? standby->tracking_failures + 1 : 0;
        standby->tracking_failed_unix_ms = failed ? step->command->at_unix_ms : 0;
        step_set_text(step, &standby->tracking_problem, order->tracking_problem);
    }
}

int apply_snapshot_taken(struct apply_step *step, const Drover__SnapshotTaken *order)
{
    struct group group;
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    find_taking(step, order->snapshot_id, &group);
    rv = rv != 0 ? rv : check_taken(step, order, &group);
    for (size_t i = 0; rv == 0 && i < group.count; i++) {
        Drover__DiskRecord *disk = step_disk_edit(step, group.disks[i]->disk_id);
        if (disk == NULL) {
            return -ENOMEM;
        }
        take(step, edit(disk, order->snapshot_id), order);
        if (i == 0) {
            tell_taken(step, disk, edit(disk, order->snapshot_id), order->problem);
        }
    }
    if (rv == 0 && group.vm != NULL) {
        note_tracking(step, group.vm->vm_id, order);
    }
    return rv != 0 || group.vm == NULL ? rv : apply_vm_rollback_follow(step, group.vm->vm_id);
}

static bool is_up(const struct apply_step *step, uint64_t host_id)
{
    const Drover__HostRecord *host = step_host(step, host_id);
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

/* NULL: no host that is to take it is lost. */
static const Drover__SnapshotCopy *find_lost(const struct apply_step *step, const Drover__DiskSnapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        const Drover__SnapshotCopy *copy = snapshot->copies[i];
        if (is(copy, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING) && !is_up(step, copy->host_id)) {
            return copy;
        }
    }
    return NULL;
}

static void lose(struct apply_step *step, const Drover__DiskRecord *disk, Drover__DiskSnapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        Drover__SnapshotCopy *copy = snapshot->copies[i];
        if (is(copy, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING) && !is_up(step, copy->host_id)) {
            copy->state = DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING;
        }
    }
    leave_to_pool(snapshot);
    if (!snapshot_is_taking(snapshot)) {
        STEP_SET_REASON(step, snapshot, why, REASON(SNAPSHOT_HOST_LOST));
        if (snapshot->place == 1) {
            tell_taken(step, disk, snapshot, NULL);
        }
    }
}

/* No other host takes the parts in shared pools, and the rest is useless without them. */
static int lose_other_parts(struct apply_step *step, uint64_t snapshot_id)
{
    for (size_t i = 0; i < step->record->n_disks; i++) {
        uint64_t disk_id = step->record->disks[i]->disk_id;
        const Drover__DiskRecord *now =
            snapshot_find(step->record->disks[i], snapshot_id) != NULL ? step_disk(step, disk_id) : NULL;
        const Drover__DiskSnapshot *part = now != NULL ? snapshot_find(now, snapshot_id) : NULL;
        if (part != NULL && snapshot_is_taking(part)) {
            Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
            if (disk == NULL) {
                return -ENOMEM;
            }
            apply_snapshot_remove(disk, snapshot_id);
            lose(step, disk, edit(disk, snapshot_id));
        }
    }
    return 0;
}

int apply_snapshots_follow_hosts(struct apply_step *step, uint64_t disk_id)
{
    if (step->record->level < 2) {
        return 0; /* older releases, which apply the same log, leave the host its part */
    }
    for (size_t i = 0; i < step_disk(step, disk_id)->n_snapshots; i++) {
        if (find_lost(step, step_disk(step, disk_id)->snapshots[i]) != NULL) {
            Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
            if (disk == NULL) {
                return -ENOMEM;
            }
            lose(step, disk, disk->snapshots[i]);
            if (disk->shared != NULL && lose_other_parts(step, disk->snapshots[i]->snapshot_id) != 0) {
                return -ENOMEM;
            }
        }
    }
    return apply_vm_rollback_follow(step, step_disk(step, disk_id)->vm_id);
}

/* ---- removed ----------------------------------------------------------------------- */

/* A VM may wait for it. */
static int follow_deleted(struct apply_step *step, uint64_t snapshot_id)
{
    int rv = 0;
    for (size_t i = 0; i < step->record->n_disks && rv == 0; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        rv = snapshot_find(disk, snapshot_id) != NULL ? apply_vm_rollback_follow(step, disk->vm_id) : 0;
    }
    return rv;
}

int apply_snapshot_delete(struct apply_step *step, const Drover__SnapshotDelete *order)
{
    bool found = false;
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *before = step->record->disks[i];
        const Drover__DiskSnapshot *snapshot = snapshot_find(before, order->snapshot_id);
        if (snapshot == NULL || snapshot_is_removed(snapshot) ||
            (order->disk_id != 0 && order->disk_id != before->disk_id)) {
            continue;
        }
        Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
        if (disk == NULL) {
            return -ENOMEM;
        }
        if (!found && is_told(step, snapshot)) {
            step_disk_event(step, EVENT_SNAPSHOT_DELETED, disk, 0, .snapshot = snapshot->name,
                            .vm = order->disk_id == 0 ? vm_name(step, disk) : NULL, .disk = disk->name);
        }
        remove_all(edit(disk, order->snapshot_id));
        found = true;
    }
    if (found && step->command->what_case == DROVER__COMMAND__WHAT_SNAPSHOT_DELETE) {
        return follow_deleted(step, order->snapshot_id);
    }
    return found ? 0 : step_refusal(step, REFUSAL(SNAPSHOT_NOT_FOUND), (unsigned long long)order->snapshot_id);
}

/* `all`: also those that are of use. */
static void drop_copy(Drover__DiskSnapshot *snapshot, uint64_t host_id, bool all)
{
    size_t kept = 0;
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        Drover__SnapshotCopy *copy = snapshot->copies[i];
        if (copy->host_id == host_id &&
            (all || (is(copy, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING) && !copy->reserved))) {
            record_free(copy);
        } else {
            snapshot->copies[kept++] = copy;
        }
    }
    snapshot->n_copies = kept;
}

int apply_snapshot_gone(struct apply_step *step, const Drover__SnapshotGone *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    for (size_t i = 0; rv == 0 && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *before = step->record->disks[i];
        if (snapshot_find(before, order->snapshot_id) == NULL ||
            (order->disk_id != 0 && order->disk_id != before->disk_id)) {
            continue;
        }
        Drover__DiskRecord *disk = step_disk_edit(step, before->disk_id);
        if (disk == NULL) {
            return -ENOMEM;
        }
        drop_copy(edit(disk, order->snapshot_id), order->disk_id != 0 ? SNAPSHOT_IN_POOL : order->host_id,
                  false);
        drop_empty(disk);
    }
    return rv;
}

int apply_snapshots_leave_host(struct apply_step *step, uint64_t host_id, uint64_t next_id)
{
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *before = step->record->disks[i];
        bool has = false;
        if (before->shared != NULL && snapshot_coordinator(before) == host_id) {
            int rv = lose_other_parts(step, before->snapshots[before->n_snapshots - 1]->snapshot_id);
            if (rv != 0) {
                return rv;
            }
        }
        for (size_t k = 0; k < before->n_snapshots; k++) {
            has |= snapshot_copy(before->snapshots[k], host_id) != NULL;
        }
        Drover__DiskRecord *disk = has ? step_disk_edit(step, before->disk_id) : NULL;
        if (has && disk == NULL) {
            return -ENOMEM;
        }
        for (size_t k = 0; has && k < disk->n_snapshots; k++) {
            Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            for (size_t c = 0; next_id != 0 && c < snapshot->n_copies; c++) {
                uint64_t *id = &snapshot->copies[c]->host_id;
                *id = *id == host_id ? next_id : *id;
            }
            drop_copy(snapshot, host_id, true);
        }
        if (has) {
            drop_empty(disk);
        }
    }
    return 0;
}

/* ---- used -------------------------------------------------------------------------- */

static unsigned hosts_up(const struct apply_step *step, const Drover__DiskSnapshot *snapshot,
                         uint64_t ret_host_ids[DISK_COPIES_MAX])
{
    unsigned count = 0;
    for (size_t i = 0; i < snapshot->n_copies && count < DISK_COPIES_MAX; i++) {
        const Drover__SnapshotCopy *copy = snapshot->copies[i];
        const Drover__HostRecord *host = step_host(step, copy->host_id);
        if (is(copy, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN) && host != NULL &&
            host->state == DROVER__HOST_STATE__HOST_STATE_UP) {
            ret_host_ids[count++] = copy->host_id;
        }
    }
    return count;
}

static int refuse_away(struct apply_step *step, const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot)
{
    return step_refusal(step, REFUSAL(SNAPSHOT_HOSTS_DOWN), snapshot->name, disk->name, disk->name);
}

int apply_snapshot_hosts_for(struct apply_step *step, const Drover__DiskCreate *order,
                             uint64_t ret_host_ids[DISK_COPIES_MAX], char ret_from[SNAPSHOT_VOLUME_SIZE])
{
    const Drover__DiskRecord *disk = step_disk(step, order->from_disk_id);
    const Drover__DiskSnapshot *snapshot = disk != NULL ? snapshot_find(disk, order->from_snapshot_id) : NULL;
    if (snapshot == NULL || snapshot_is_removed(snapshot) || snapshot_is_taking(snapshot)) {
        return step_refuse(step, DROVER_ENOTFOUND, "snapshot_not_found",
                           "the source snapshot of disk '%s{disk}' does not exist", order->name);
    }
    if (order->size_bytes != snapshot->size_bytes || order->n_host_ids > 0) {
        return step_refuse(step, DROVER_EBADINPUT, "snapshot_disk_mismatch",
                           "disk '%s{disk}' inherits its hosts and size from the snapshot: omit them", order->name);
    }
    unsigned count = hosts_up(step, snapshot, ret_host_ids);
    count = order->copies != 0 && order->copies < count ? order->copies : count;
    snapshot_volume(snapshot, ret_from);
    return count > 0 || snapshot_is_shared(snapshot) ? (int)count : refuse_away(step, disk, snapshot);
}

/* A snapshot that stays has what the disk has now. */
static bool present_is_kept(const struct apply_step *step, const Drover__DiskRecord *disk, const Drover__VmRecord *vm)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        if (!snapshot->automatic && !snapshot->standby && !snapshot->temporary && snapshot_is_taken(snapshot) &&
            snapshot->still_epoch == vm->epoch_high + 1 &&
            (step->record->level < 4 || !snapshot_is_of_backup(snapshot))) {
            return true;
        }
    }
    return false;
}

/* The volumes that it has now go, under a record of their own; it gets new ones. */
static int renew(struct apply_step *step, uint64_t disk_id, const Drover__DiskSnapshot *snapshot,
                 const Drover__DiskCreate *names)
{
    uint64_t host_ids[DISK_COPIES_MAX];
    char from[SNAPSHOT_VOLUME_SIZE];
    uint32_t slot = 0;
    unsigned count = hosts_up(step, snapshot, host_ids);
    int rv = disk_check_names(step, names, &slot);
    if (rv != 0 || (count == 0 && !snapshot_is_shared(snapshot))) {
        return rv != 0 ? rv : refuse_away(step, step_disk(step, disk_id), snapshot);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, disk_id);
    Drover__DiskRecord *old = disk != NULL ? step_disk_new(step) : NULL;
    if (old == NULL) {
        return -ENOMEM;
    }
    /* The snapshot may have more replicas than the disk has been set to since. */
    for (unsigned i = 0; step->record->level >= 4 && disk->copies_wanted == 1 && i < count; i++) {
        if (disk_copy_usable(disk, host_ids[i])) {
            host_ids[0] = host_ids[i];
            count = 1;
        }
    }
    old->removing = true;
    old->pool_id = disk->pool_id;
    old->pool_kind = disk->pool_kind;
    old->slot = disk->slot;
    old->size_bytes = disk->size_bytes;
    old->copies_wanted = disk->copies_wanted;
    old->created_unix_ms = disk->created_unix_ms;
    old->copies = disk->copies;
    old->n_copies = disk->n_copies;
    disk->copies = NULL;
    disk->n_copies = 0;
    old->shared = disk->shared;
    apply_grant_initialize(step, disk);
    step_set_string(step, &old->name, disk->name);
    step_set_string(step, &old->uid, disk->uid);
    step_set_string(step, &old->secret, disk->secret);
    for (size_t i = 0; i < old->n_copies; i++) {
        step_disk_copy_set(step, old->copies[i], DROVER__COPY_STATE__COPY_STATE_REMOVING, REASON(REPLICA_ROLLED_BACK));
    }
    snapshot_volume(snapshot, from);
    disk->slot = slot;
    disk->size_bytes = snapshot->size_bytes;
    disk->writer_host_id = 0;
    disk->leaving_host_id = 0;
    step_set_string(step, &disk->uid, names->uid);
    step_set_string(step, &disk->secret, names->secret);
    step_set_string(step, &disk->made_from, from);
    for (unsigned i = 0; rv == 0 && i < count; i++) {
        rv = step_disk_copy_add(step, disk, host_ids[i], REASON(REPLICA_FROM_SNAPSHOT));
    }
    return rv;
}

static void set_paths(struct apply_step *step, Drover__VmSpec *spec, uint64_t disk_id, const char *uid)
{
    char path[sizeof(DISK_DEVICE_PREFIX) + UID_CHARACTERS + 1];
    (void)snprintf(path, sizeof(path), DISK_DEVICE_PREFIX "%.16s", uid);
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->disk_id == disk_id) {
            step_set_string(step, &spec->disks[i]->path, path);
        }
    }
    if (spec->vars_disk_id == disk_id) {
        step_set_string(step, &spec->vars, path);
    }
}

static int check_none_kept(struct apply_step *step, const Drover__DiskRecord *disk, const char *verb)
{
    struct error err = {0};
    if (replica_discard_check(step->record, disk, &err) == 0) {
        return 0;
    }
    /* The event that stores the refusal names the operation itself. */
    return step->stores_refusal ? step_refuse_error(step, &err)
                                : step_refuse(step, DROVER_EINUSE, "replica_kept", "cannot %s disk '%s{disk}': %s",
                                              verb, disk->name, err.text);
}

int apply_snapshot_renew(struct apply_step *step, Drover__VmSpec *spec, uint64_t disk_id,
                         const Drover__DiskSnapshot *snapshot, const Drover__DiskCreate *names)
{
    int rv = check_none_kept(step, step_disk(step, disk_id), "replace");
    rv = rv != 0 ? rv : renew(step, disk_id, snapshot, names);
    set_paths(step, spec, disk_id, names->uid);
    return rv;
}

/* Nothing of it is changed before all of it can be. */
int apply_snapshot_check_back(struct apply_step *step, const Drover__VmBack *order, const Drover__VmRecord *vm,
                              bool kept)
{
    struct group group;
    uint64_t host_ids[DISK_COPIES_MAX];
    size_t used = 0;
    group_of_vm(step, vm, &group);
    for (size_t i = 0; i < group.count; i++) {
        const Drover__DiskRecord *disk = group.disks[i];
        const Drover__DiskSnapshot *found = snapshot_find(disk, order->snapshot_id);
        if (found == NULL || !snapshot_is_taken(found)) {
            continue; /* it was not there then, and stays */
        }
        if (found->partial) {
            return step_refuse(step, DROVER_EWRONGSTATE, "snapshot_partial",
                               "cannot roll back VM '%s{vm}': a disk has moved to another pool without this snapshot; "
                               "restore a backup instead",
                               vm->spec->name);
        }
        if (kept && !present_is_kept(step, disk, vm)) {
            return step_refusal(step, REFUSAL(ROLLBACK_WOULD_LOSE_DATA), vm->spec->name);
        }
        int rv = disk_check_no_task(step, disk);
        rv = rv != 0 ? rv : check_none_kept(step, disk, "roll back");
        if (rv != 0) {
            return rv;
        }
        if (used++ == order->n_new_disks) {
            return step_refusal(step, REFUSAL(ROLLBACK_VOLUMES_MISSING), vm->spec->name);
        }
        if (!snapshot_is_shared(found) && hosts_up(step, found, host_ids) == 0) {
            return refuse_away(step, disk, found);
        }
    }
    return used > 0 ? 0 : step_refusal(step, REFUSAL(SNAPSHOT_NOT_FOUND_2), vm->spec->name, vm->spec->name);
}

static int check_back(struct apply_step *step, const Drover__VmBack *order, const Drover__VmRecord *vm)
{
    if (vm == NULL) {
        return step_refusal(step, REFUSAL(VM_NOT_FOUND), (unsigned long long)order->vm_id);
    }
    if (vm->owner_host_id != 0 || vm->migration != NULL || vm->next_start != NULL) {
        return step_refusal(step, REFUSAL(VM_RUNNING), vm->spec->name, vm->spec->name);
    }
    return apply_snapshot_check_back(step, order, vm, true);
}

/* No other snapshot has the disks' contents any more. This one has, unless the VM has further disks. */
static void mark_present(struct apply_step *step, const Drover__VmRecord *vm, uint64_t snapshot_id, bool is_whole)
{
    struct group group = {0};
    group_of_vm(step, vm, &group);
    for (size_t i = 0; i < group.count; i++) {
        Drover__DiskRecord *disk = step_disk_edit(step, group.disks[i]->disk_id);
        for (size_t k = 0; disk != NULL && k < disk->n_snapshots; k++) {
            Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            snapshot->still_epoch = is_whole && snapshot->snapshot_id == snapshot_id ? vm->epoch_high + 1 : 0;
        }
    }
}

int apply_snapshot_back(struct apply_step *step, const Drover__VmBack *order)
{
    struct group group = {0};
    const Drover__VmRecord *before = step_vm(step, order->vm_id);
    const Drover__DiskSnapshot *snapshot = NULL;
    size_t used = 0;
    int rv = check_back(step, order, before);
    if (rv != 0) {
        return rv;
    }
    group_of_vm(step, before, &group);
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    for (size_t i = 0; vm != NULL && rv == 0 && i < group.count; i++) {
        const Drover__DiskRecord *disk = group.disks[i];
        const Drover__DiskSnapshot *found = snapshot_find(disk, order->snapshot_id);
        if (found == NULL || !snapshot_is_taken(found)) {
            continue; /* it was not there then, and stays */
        }
        snapshot = found;
        rv = apply_snapshot_renew(step, vm->spec, disk->disk_id, found, order->new_disks[used++]);
    }
    if (vm == NULL || rv != 0) {
        return rv != 0 ? rv : -ENOMEM;
    }
    CHECK(snapshot != NULL); /* check_back() has found one */
    if (step->record->level >= 3) {
        mark_present(step, vm, order->snapshot_id, used == group.count);
    }
    if (step->record->level < DEVICE_CHECKS_LEVEL) {
        apply_vm_disks_clear(vm);
    }
    apply_vm_clock_set(step, &vm->clock, snapshot->clock);
    vm_hardware_renew_generation(step, vm);
    step->result->result_id = vm->vm_id;
    step_event(step, EVENT_VM_ROLLED_BACK, STEP_SUBJECT(.vm_id = vm->vm_id), .vm = vm->spec->name,
               .snapshot = snapshot->name);
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- between two commands ---------------------------------------------------------- */

bool apply_snapshots_valid(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct error *err)
{
    bool valid = disk->n_snapshots <= LIMIT_DISK_SNAPSHOTS;
    for (size_t i = 0; valid && i < disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = disk->snapshots[i];
        valid = snapshot->snapshot_id <= record->applied_index && strlen(snapshot->uid) == UID_CHARACTERS &&
                snapshot->place != 0 && snapshot->n_copies > 0;
        bool in_pool = snapshot_is_shared(snapshot) && !snapshot_is_taking(snapshot);
        valid = valid && strlen(snapshot->disk_uid) == (disk->shared != NULL ? UID_CHARACTERS : 0);
        for (size_t k = 0; valid && k < snapshot->n_copies; k++) {
            uint64_t host_id = snapshot->copies[k]->host_id;
            valid = in_pool ? host_id == SNAPSHOT_IN_POOL : record_host_position(record, host_id) >= 0;
        }
    }
    if (!valid) {
        (void)error_set(err, DROVER_EMALFORMED, "a snapshot of disk '%s' has no name or no host", disk->name);
    }
    return valid;
}
