/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/shared.h"
#include "node-agent/decide/storage/snapshot_schedule.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/cluster/daily_schedule.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/limits.h"
#include "consensus/state/storage/disk_copy.h"

#define MINUTE_MS     (UINT64_C(60) * 1000)
#define HOUR_MS       (60 * MINUTE_MS)
#define DAY_MS        (24 * HOUR_MS)
#define SPREAD        37u /* VMs that were made one after the other are far apart */
#define AGAIN_MS      HOUR_MS /* after one that failed */
#define FREE_PLACES   16u     /* of a disk's snapshots, for those that people and backups take */
#define TAKE_PERMILLE 800u    /* more of a host's storage is in use: none is taken there */
#define DROP_PERMILLE 850u    /* others are refused from there on: the oldest automatic ones go */
#define DISKS_MAX     (LIMIT_VM_DISKS + 1)
#define PERIODS_MAX   24u          /* the most that is_over() asks for */
#define LEFT_MS       (7 * DAY_MS) /* a backup's, if no other backup follows */
#define TEMPORARY_MS  (15 * MINUTE_MS)

struct look {
    const struct cluster_state *state;
    const Drover__ClusterState *record;
    const struct snapshot_seen *seen;
    const struct daily_schedule_clock *clock;
    Drover__SnapshotTimes times;
    struct seat {
        uint64_t host_id;
        bool busy; /* it takes or removes a snapshot now */
    } hosts[LIMIT_HOSTS];
    /* The last days (or hours) in which any automatic snapshot was taken, each with the last of them; the latest first. */
    struct period {
        uint64_t number, last_id;
    } periods[PERIODS_MAX];
    size_t period_count;
};

/* ---- when ---- */

/* The last time that the VM's moment has come: in each hour, or between midnight and five. */
static uint64_t due_since(const struct look *look, const Drover__VmRecord *vm)
{
    bool hourly = look->times == DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY;
    uint64_t now_ms = look->clock->now_unix_ms;
    uint64_t due_ms = now_ms - now_ms % HOUR_MS + vm->vm_id * SPREAD % 60u * MINUTE_MS;
    if (!hourly) {
        return daily_schedule_last_of(look->clock, 0, vm->vm_id, SPREAD);
    }
    return due_ms <= now_ms ? due_ms : due_ms - HOUR_MS;
}

static uint64_t kept_ms(const struct look *look)
{
    return look->times == DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_NIGHTLY ? 7 * DAY_MS : DAY_MS;
}

static bool is_wanted(const struct look *look, const Drover__VmRecord *vm)
{
    return look->times != DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_OFF && !vm->spec->no_snapshots;
}

/* ---- what is busy, or full ---- */

static const struct seat *seat_of(const struct look *look, uint64_t host_id)
{
    static const struct seat gone = {.busy = true};
    for (size_t i = 0; i < look->record->n_hosts && i < LIMIT_HOSTS; i++) {
        if (look->hosts[i].host_id == host_id) {
            return &look->hosts[i];
        }
    }
    return &gone;
}

static bool is_worked_on(const Drover__DiskRecord *disk, uint64_t host_id)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__SnapshotCopy *copy = snapshot_copy(disk->snapshots[i], host_id);
        if (copy != NULL && copy->state != DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN) {
            return true;
        }
    }
    return false;
}

/* A host sees to one snapshot after the other: those that people want come first. */
static void look_at_hosts(struct look *look)
{
    for (size_t i = 0; i < look->record->n_hosts && i < LIMIT_HOSTS; i++) {
        struct seat *seat = &look->hosts[i];
        seat->host_id = look->record->hosts[i]->host_id;
        for (size_t k = 0; k < look->record->n_disks && !seat->busy; k++) {
            seat->busy = is_worked_on(look->record->disks[k], seat->host_id);
        }
    }
}

static uint64_t used_permille(const struct look *look, const Drover__DiskRecord *disk, uint64_t host_id)
{
    return look->seen->used_permille(look->seen->owner, host_id, disk->pool_id);
}

/* 0: not known, or the disk is replicated. */
static uint64_t shared_permille(const struct look *look, const Drover__DiskRecord *disk)
{
    const Drover__SharedPool *pool = disk->shared != NULL ? pool_of_disk(look->record, disk)->shared : NULL;
    return pool != NULL && pool->size_bytes >= 1000 ? pool->used_bytes / (pool->size_bytes / 1000) : 0;
}

static bool disk_is_free(const struct look *look, const Drover__DiskRecord *disk)
{
    if (disk->removing || disk->task != NULL || disk_is_unfilled(disk) || disk->n_snapshots + FREE_PLACES > LIMIT_DISK_SNAPSHOTS) {
        return false;
    }
    /* On NFS, each snapshot lengthens a chain and costs a merge, so only an explicit setting schedules them. */
    if (disk->pool_kind == POOL_KIND(NFS) &&
        (look->record->snapshot_times == DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_UNSPECIFIED ||
         snapshot_needs_holder(disk) || /* it would restart a merge */
         shared_pool_fencing(pool_of_disk(look->record, disk)) != POOL_FENCING(WORKS))) {
        return false;
    }
    if (shared_permille(look, disk) > TAKE_PERMILLE) {
        return false;
    }
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (snapshot_is_taking(disk->snapshots[i])) {
            return false; /* maybe by a host that has lost its copy since */
        }
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        if (copy->state == DROVER__COPY_STATE__COPY_STATE_MAKING || copy->state == DROVER__COPY_STATE__COPY_STATE_FILLING ||
            (disk_copy_usable(disk, copy->host_id) &&
             (seat_of(look, copy->host_id)->busy || used_permille(look, disk, copy->host_id) > TAKE_PERMILLE))) {
            return false;
        }
    }
    return true;
}

/* ---- taken ---- */

static size_t disks_of(const struct look *look, const Drover__VmRecord *vm, const Drover__DiskRecord *ret_disks[DISKS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i <= vm->spec->n_disks && count < DISKS_MAX; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(look->record, disk_id) : NULL;
        if (disk != NULL) {
            ret_disks[count++] = disk;
        }
    }
    return count;
}

static const Drover__DiskSnapshot *last_taken(const Drover__DiskRecord *disk)
{
    for (size_t i = disk->n_snapshots; i > 0; i--) {
        if (disk->snapshots[i - 1]->automatic && snapshot_is_taken(disk->snapshots[i - 1])) {
            return disk->snapshots[i - 1];
        }
    }
    return NULL;
}

/* Nobody has written since its last one. */
static bool is_unchanged(const Drover__VmRecord *vm, const Drover__DiskRecord *const *disks, size_t count,
                         const Drover__AutoSnapshot *now)
{
    const Drover__DiskSnapshot *last = last_taken(disks[0]);
    for (size_t i = 0; i < count; i++) {
        if (last == NULL || last_taken(disks[i]) == NULL || last_taken(disks[i])->snapshot_id != last->snapshot_id) {
            return false;
        }
    }
    const Drover__AutoSnapshot *then = disks[0]->automatic;
    return vm->owner_host_id == 0 ? last->still_epoch == vm->epoch_high + 1
                                  : then != NULL && then->unix_ms <= last->taken_unix_ms && then->epoch == now->epoch &&
                                        then->written_bytes == now->written_bytes && now->written_bytes != SNAPSHOT_UNKNOWN;
}

static bool is_due(const struct look *look, const Drover__VmRecord *vm, const Drover__DiskRecord *disk)
{
    const Drover__AutoSnapshot *then = disk->automatic;
    const Drover__DiskSnapshot *last = last_taken(disk);
    uint64_t since_ms = due_since(look, vm);
    uint64_t now_ms = look->clock->now_unix_ms;
    if (backup_is_since(disk->created_unix_ms, since_ms, now_ms)) {
        return false; /* it is new: its first moment is still to come */
    }
    if (then == NULL || !backup_is_since(then->unix_ms, since_ms, now_ms)) {
        return true;
    }
    return (last == NULL || !backup_is_since(last->asked_unix_ms, since_ms, now_ms)) &&
           then->unix_ms + AGAIN_MS <= now_ms;
}

static bool take(const struct look *look, const Drover__VmRecord *vm, struct snapshot_chore *chore)
{
    const Drover__DiskRecord *disks[DISKS_MAX];
    size_t count = is_wanted(look, vm) && vm->migration == NULL ? disks_of(look, vm, disks) : 0;
    if (count == 0 || !is_due(look, vm, disks[0]) || snapshot_leader(look->record, vm, disks, count, 0) == 0) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (!disk_is_free(look, disks[i])) {
            return false;
        }
    }
    drover__auto_snapshot__init(&chore->mark);
    chore->mark.unix_ms = look->clock->now_unix_ms;
    chore->mark.epoch = vm->epoch;
    /* A container's writes may still be in the host's page cache, so no counter shows that it is unchanged. */
    chore->mark.written_bytes = vm->owner_host_id == 0 ? 0
                                : vm->spec->container  ? SNAPSHOT_UNKNOWN
                                                       : look->seen->written_bytes(look->seen->owner, vm);
    if (is_unchanged(vm, disks, count, &chore->mark)) {
        return false;
    }
    chore->kind = SNAPSHOT_CHORE_TAKE;
    chore->vm_id = vm->vm_id;
    chore->hourly = look->times == DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY;
    return true;
}

/* ---- deleted ---- */

static void note_period(struct look *look, uint64_t number, uint64_t snapshot_id)
{
    size_t at = 0, end = 0;
    while (at < look->period_count && look->periods[at].last_id > snapshot_id) {
        if (look->periods[at++].number == number) {
            return; /* with a later one */
        }
    }
    for (end = at; end < look->period_count && look->periods[end].number != number; end++) {
    }
    look->period_count += end == look->period_count && end < PERIODS_MAX;
    end = end < PERIODS_MAX ? end : PERIODS_MAX - 1;
    if (at < PERIODS_MAX) {
        memmove(look->periods + at + 1, look->periods + at, (end - at) * sizeof(look->periods[0]));
        look->periods[at] = (struct period){number, snapshot_id};
    }
}

static void look_at_periods(struct look *look)
{
    uint64_t period_ms = look->times == DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY ? HOUR_MS : DAY_MS;
    for (size_t i = 0; i < look->record->n_disks; i++) {
        const Drover__DiskRecord *disk = look->record->disks[i];
        for (size_t k = 0; k < disk->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            if (snapshot->automatic && snapshot_is_taken(snapshot)) {
                note_period(look, snapshot->taken_unix_ms / period_ms, snapshot->snapshot_id);
            }
        }
    }
}

/* The clock may be wrong by a year, or have been: as many nights (or hours) must have had snapshots since. */
static bool is_old(const struct look *look, const Drover__DiskSnapshot *snapshot)
{
    uint64_t now_ms = look->clock->now_unix_ms;
    bool hourly = look->times == DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY;
    size_t periods = hourly ? (size_t)(kept_ms(look) / HOUR_MS) : (size_t)(kept_ms(look) / DAY_MS);
    bool recent =
        backup_is_since(snapshot->taken_unix_ms, now_ms > kept_ms(look) ? now_ms - kept_ms(look) + 1 : 0, now_ms);
    return !recent && look->period_count >= periods && look->periods[periods - 1].last_id >= snapshot->snapshot_id;
}

/* The last one of a VM stays until there is another: what was not written to since needs none. */
static bool is_over(const struct look *look, const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(look->state, disk->vm_id) : NULL;
    if (vm == NULL || !is_wanted(look, vm)) {
        return snapshot->taken_unix_ms + kept_ms(look) <= look->clock->now_unix_ms;
    }
    return is_old(look, snapshot) && last_taken(disk) != snapshot;
}

/* The next backup of the VM reads only what was written since this one. None follows where the VM is gone, has given the disk away, or is
 * backed up no more. */
static bool is_left(const struct look *look, const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot)
{
    if (!snapshot_is_of_backup(snapshot) || snapshot->taken_unix_ms + LEFT_MS > look->clock->now_unix_ms) {
        return false;
    }
    const Drover__BackupRecord *backup = backup_find(look->record, snapshot->snapshot_id);
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(look->state, disk->vm_id) : NULL;
    bool follows = backup != NULL && vm != NULL && backup->vm_id == vm->vm_id && look->record->backup_target != NULL &&
                   backup_is_wanted(look->record, vm);
    return !follows && (backup == NULL || !backup_is_open(backup));
}

/* The client of a clone was lost before it deleted the snapshot. */
static bool is_abandoned(const struct look *look, const Drover__DiskSnapshot *snapshot)
{
    return snapshot->temporary && snapshot->taken_unix_ms + TEMPORARY_MS <= look->clock->now_unix_ms;
}

static bool lacks_room(const struct look *look, const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot)
{
    if (disk->shared != NULL) { /* on NFS, a merge needs space first */
        return disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_CEPH && shared_permille(look, disk) > DROP_PERMILLE &&
               !snapshot_needs_holder(disk) && last_taken(disk) != snapshot;
    }
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        const struct seat *seat = seat_of(look, snapshot->copies[i]->host_id);
        uint64_t used = seat->busy ? SNAPSHOT_UNKNOWN : used_permille(look, disk, seat->host_id);
        if (used != SNAPSHOT_UNKNOWN && used > DROP_PERMILLE) {
            return true;
        }
    }
    return false;
}

static bool drop(const struct look *look, struct snapshot_chore *chore)
{
    const Drover__DiskSnapshot *found = NULL;
    for (size_t i = 0; i < look->record->n_disks; i++) {
        const Drover__DiskRecord *disk = look->record->disks[i];
        for (size_t k = 0; disk->bin_id == 0 /* it comes back with them */ && k < disk->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            if (snapshot_is_taken(snapshot) && (found == NULL || snapshot->snapshot_id < found->snapshot_id) &&
                (snapshot->automatic ? is_over(look, disk, snapshot) || lacks_room(look, disk, snapshot)
                                     : is_left(look, disk, snapshot) || is_abandoned(look, snapshot)) &&
                (lacks_room(look, disk, snapshot) || !lost_blocks_need_snapshot(look->record, snapshot->snapshot_id))) {
                found = snapshot;
            }
        }
    }
    if (found != NULL) {
        chore->kind = SNAPSHOT_TASK_DELETE;
        chore->snapshot_id = found->snapshot_id;
    }
    return found != NULL;
}

void snapshot_schedule_next(const struct cluster_state *state, const struct snapshot_seen *seen, const struct daily_schedule_clock *clock,
                         uint64_t after_vm_id, struct snapshot_chore *ret_chore)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct look look = {.state = state, .record = record, .seen = seen, .clock = clock, .times = snapshot_times(record)};
    *ret_chore = (struct snapshot_chore){0};
    look_at_hosts(&look);
    look_at_periods(&look);
    if (drop(&look, ret_chore)) {
        return;
    }
    size_t first = 0;
    while (first < record->n_vms && record->vms[first]->vm_id <= after_vm_id) {
        first++;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        if (take(&look, record->vms[(first + i) % record->n_vms], ret_chore)) {
            return;
        }
    }
}

void snapshot_schedule_name(uint64_t unix_ms, bool hourly, char ret_name[SNAPSHOT_SCHEDULE_NAME_SIZE])
{
    time_t now = (time_t)(unix_ms / MS_PER_S), before = now - (time_t)(HOUR_MS / MS_PER_S);
    struct tm parts = {0}, earlier = {0};
    (void)localtime_r(&now, &parts); /* fails after the year 2 billion */
    (void)localtime_r(&before, &earlier);
    size_t size = strftime(ret_name, SNAPSHOT_SCHEDULE_NAME_SIZE, hourly ? "hourly-%Y-%m-%d-%H%M" : "nightly-%Y-%m-%d-%H%M", &parts);
    (void)snprintf(ret_name + size, SNAPSHOT_SCHEDULE_NAME_SIZE - size, "%s", parts.tm_hour == earlier.tm_hour ? "b" : "");
}
