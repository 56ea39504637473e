/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/backup/backup_schedule.h"
#include "base/err.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/decide/backup/backup_dates.h"
#include "node-agent/decide/cluster/daily_schedule.h"

#include <stdio.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

#include "base/cleanup.h"
#include "consensus/state/backup/backup_lost.h"
#include "consensus/state/backup/backup_policy.h"
#include "consensus/state/pool/pool_snapshot.h"

#define MINUTE_MS     (UINT64_C(60) * 1000)
#define HOUR_MS       (60 * MINUTE_MS)
#define DAY_MS        (24 * HOUR_MS)
#define SPREAD        97u /* VMs that were made one after the other are far apart */
#define OPEN_MAX      4u
#define AGAIN_MS      HOUR_MS /* after one that failed */
#define KEEP_ALL_DAYS 2u
#define KEEP_ALL_MS   (KEEP_ALL_DAYS * DAY_MS)
#define WEEK_DAYS     7u
#define MONTH_DAYS    31u
#define YEAR_MS       (365 * DAY_MS)
#define REMOVED_MS    (7 * DAY_MS) /* after somebody wanted it gone */
#define PERIODS_MAX   (BACKUP_DAYS_MAX + 2) /* the most of all that is kept, and what struct since counts beyond */

/* ---- when -------------------------------------------------------------------------- */

/* The time of a policy is exact: only the cluster's is spread over five hours. */
static uint64_t last_due_ms(const Drover__ClusterState *record, const Drover__VmRecord *vm, const struct daily_schedule_clock *clock)
{
    uint64_t last_ms = 0;
    for (size_t i = 0; i < backup_policy_count(record); i++) {
        const Drover__BackupPolicy *policy = record->backup_policies->policies[i];
        if (policy->timed && backup_policy_covers(policy, vm)) {
            uint64_t due_ms = daily_schedule_last(clock, policy->minute * MINUTE_MS);
            last_ms = due_ms > last_ms ? due_ms : last_ms;
        }
    }
    return last_ms != 0 ? last_ms : daily_schedule_last_of(clock, record->backup_minute, vm->vm_id, SPREAD);
}

static bool is_due(const Drover__ClusterState *record, const Drover__VmRecord *vm, const struct daily_schedule_clock *clock)
{
    uint64_t since_ms = last_due_ms(record, vm, clock);
    if (!backup_is_wanted(record, vm) || (vm->owner_host_id == 0 && backup_must_run(record, vm->spec)) ||
        backup_is_since(record->backup_target->set_unix_ms, since_ms + 1, clock->now_unix_ms)) {
        return false;
    }
    for (size_t i = record->n_backups; i > 0;
         i--) { /* the newest first: older ones may have been dated for today by a clock that was wrong */
        const Drover__BackupRecord *backup = record->backups[i - 1];
        if (backup->vm_id != vm->vm_id) {
            continue;
        }
        if (backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            return !backup_is_since(backup->unix_ms, since_ms, clock->now_unix_ms);
        }
        if (backup->cancel_wanted && !backup_is_open(backup)) {
            const Drover__TaskRun *run = backup->run;
            bool scheduled = run != NULL && run->by[0] == '\0';
            if (scheduled && backup_is_since(run->begun_unix_ms, since_ms, clock->now_unix_ms)) {
                return false; /* a user has cancelled this night's: no retry before the next one */
            }
            continue; /* cancelling any other backup does not delay the scheduled one */
        }
        if (backup_is_open(backup) ||
            backup_is_since(backup->ended_unix_ms + AGAIN_MS, clock->now_unix_ms + 1, clock->now_unix_ms)) {
            return false;
        }
    }
    return true;
}

/* One host begins each: that which runs the VM, else the first that is up. */
static bool begins(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t host_id)
{
    for (size_t i = 0; vm->owner_host_id == 0 && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->state == DROVER__HOST_STATE__HOST_STATE_UP && !host->witness) {
            return host->host_id == host_id;
        }
    }
    return vm->owner_host_id == host_id;
}

uint64_t backup_schedule_next(const struct cluster_state *state, uint64_t host_id, const struct daily_schedule_clock *clock)
{
    return backup_schedule_next_after(state, host_id, 0, clock);
}

uint64_t backup_schedule_next_after(const struct cluster_state *state, uint64_t host_id, uint64_t after_id,
                                    const struct daily_schedule_clock *clock)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    unsigned open = 0;
    bool reading = false; /* path disks, in full: backups that queued behind that would take the slots of other hosts */
    for (size_t i = 0; i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        const Drover__VmRecord *vm = backup_is_open(backup) ? cluster_state_vm(state, backup->vm_id) : NULL;
        open += backup_is_open(backup);
        reading |= vm != NULL && backup_is_direct(backup) && begins(record, vm, host_id);
    }
    if (record->backup_target == NULL || open >= OPEN_MAX) {
        return 0;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        if (vm->vm_id > after_id && begins(record, vm, host_id) && !(reading && (backup_reads_disks(vm->spec) || pool_snapshot_is_impossible(record, vm->spec))) &&
            is_due(record, vm, clock)) {
            return vm->vm_id;
        }
    }
    return 0;
}

/* ---- which are kept ---------------------------------------------------------------- */

static int64_t day_of(uint64_t unix_ms)
{
    return (int64_t)(unix_ms / DAY_MS);
}

/* 1970 began on a Thursday; weeks begin on Mondays. */
static int64_t week_of(uint64_t unix_ms)
{
    return (day_of(unix_ms) + 3) / 7;
}

static int64_t month_of(uint64_t unix_ms)
{
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm parts = {0};
    return gmtime_r(&seconds, &parts) != NULL ? parts.tm_year * 12 + parts.tm_mon : 0;
}

/* Different days, weeks or months, as many as count. Clocks differ: what is later in the list may be dated earlier. */
struct periods {
    int64_t (*of)(uint64_t unix_ms);
    unsigned most, count;
    int64_t seen[PERIODS_MAX];
    uint32_t longest[PERIODS_MAX]; /* retains(): the retention of each period's later backups */
};

static bool has(const struct periods *periods, int64_t period)
{
    for (unsigned i = 0; i < periods->count; i++) {
        if (periods->seen[i] == period) {
            return true;
        }
    }
    return false;
}

/* Whether it is another one than before. */
static bool take(struct periods *periods, uint64_t unix_ms)
{
    int64_t period = periods->count < periods->most ? periods->of(unix_ms) : 0;
    if (periods->count == periods->most || has(periods, period)) {
        return false;
    }
    periods->seen[periods->count++] = period;
    return true;
}

static bool is_used(const Drover__ClusterState *record, uint64_t backup_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (record->disks[i]->backup != NULL && record->disks[i]->backup->backup_id == backup_id) {
            return true;
        }
    }
    return false;
}

/* Where there are too many, the newest one makes room. */
static void put_first(uint64_t ids[BACKUP_GONE_MAX], size_t *count, uint64_t backup_id)
{
    *count += *count < BACKUP_GONE_MAX;
    memmove(ids + 1, ids, (*count - 1) * sizeof(*ids));
    ids[0] = backup_id;
}

static bool is_of(const Drover__BackupRecord *other, const Drover__BackupRecord *backup)
{
    return other->vm_id == backup->vm_id && strcmp(other->folder, backup->folder) == 0;
}

/* What is a day older counts as a day old, even if a clock that is wrong says that a year has passed. */
static uint64_t day_after_last(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    for (size_t i = record->n_backups; i > 0; i--) {
        const Drover__BackupRecord *other = record->backups[i - 1];
        if (other->backup_id < backup->backup_id && is_of(other, backup) &&
            other->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            return other->unix_ms + DAY_MS < backup->unix_ms ? other->unix_ms + DAY_MS : backup->unix_ms;
        }
    }
    return backup->unix_ms;
}

/* Counts only today and the days on which the cluster has made a backup, so a wrong clock or a long shutdown ages nothing. */
static uint64_t age_days(const Drover__ClusterState *record, const Drover__BackupRecord *backup, uint64_t now_unix_ms)
{
    const Drover__BackupTarget *target = record->backup_target;
    uint32_t count = target != NULL ? target->day_count + (day_of(now_unix_ms) > target->last_day) : 0;
    uint64_t counted = count > backup->day_count ? count - backup->day_count : 0;
    uint64_t by_clock = now_unix_ms > backup->unix_ms ? (now_unix_ms - backup->unix_ms) / DAY_MS : 0;
    return counted < by_clock ? counted : by_clock;
}

/*
 * Whether it is the last backup of a period that the VM's retention keeps (`current`), or that its own does (`recorded`).
 * The latter also ends by `age`, in periods: under a shorter retention, there are never enough later backups to displace it.
 */
static bool retains(struct periods *periods, uint64_t unix_ms, uint32_t current, uint32_t recorded, uint64_t age)
{
    bool last = take(periods, unix_ms);
    int64_t period = periods->of(unix_ms);
    unsigned rank = 0;
    while (rank < periods->count && periods->seen[rank] != period) {
        rank++;
    }
    uint32_t own = recorded > current ? recorded : current;
    if (rank == periods->count || (!last && own <= periods->longest[rank])) {
        return false; /* only a later backup that is kept as long can stand for its period */
    }
    periods->longest[rank] = own;
    return rank < current || (rank < recorded && age < recorded);
}

size_t backup_schedule_gone(const Drover__ClusterState *record, const Drover__BackupRecord *backup,
                         uint64_t ret_ids[BACKUP_GONE_MAX])
{
    uint64_t now_unix_ms = day_after_last(record, backup);
    const struct backup_rules current = backup_policy_of_backup(record, backup);
    struct periods days = {.of = day_of, .most = BACKUP_DAYS_MAX}, weeks = {.of = week_of, .most = BACKUP_WEEKS_MAX},
                   months = {.of = month_of, .most = BACKUP_MONTHS_MAX};
    size_t count = 0;
    for (size_t i = record->n_backups; i > 0; i--) { /* the newest first */
        const Drover__BackupRecord *other = record->backups[i - 1];
        if (!is_of(other, backup) || other->removed_unix_ms != 0 ||
            /* those go by themselves */ other->backup_id > backup->backup_id ||
            (other != backup && other->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE)) {
            continue;
        }
        bool kept = other->unix_ms + KEEP_ALL_MS > now_unix_ms || is_used(record, other->backup_id);
        const struct backup_rules recorded = backup_policy_of_backup(record, other);
        uint64_t age = age_days(record, other, now_unix_ms);
        kept |= retains(&days, other->unix_ms, current.days, recorded.days, age);
        kept |= retains(&weeks, other->unix_ms, current.weeks, recorded.weeks, age / WEEK_DAYS);
        kept |= retains(&months, other->unix_ms, current.months, recorded.months, age / MONTH_DAYS);
        if (!kept && !backup_lost_is_last_intact(record, other)) {
            put_first(ret_ids, &count, other->backup_id);
        }
    }
    return count;
}

/* ---- of VMs that are gone, and in places that are no longer used --------------------- */

static bool is_last_of_vm(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    for (size_t i = record->n_backups; i > 0 && record->backups[i - 1] != backup; i--) {
        const Drover__BackupRecord *later = record->backups[i - 1];
        if (later->vm_id == backup->vm_id && later->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            return false;
        }
    }
    return true;
}

/* No later backup of its VM removes it. What another cluster has left may be all that there is of its VMs: that is for people to remove. */
static bool is_left(const Drover__ClusterState *record, const Drover__BackupRecord *backup)
{
    const Drover__BackupTarget *target = record->backup_target;
    if (backup->vm_id == 0 || backup->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
        return false;
    }
    bool there = bin_find_vm(record, backup->vm_id) != NULL;
    for (size_t i = 0; !there && i < record->n_vms; i++) {
        there = record->vms[i]->vm_id == backup->vm_id;
    }
    bool elsewhere = target != NULL && strcmp(target->folder, backup->folder) != 0;
    return !there || (elsewhere && !is_last_of_vm(record, backup));
}

static bool is_same(const Drover__BackupRecord *one, const Drover__BackupRecord *other)
{
    return one->vm_id == other->vm_id && strcmp(backup_store_name(one), backup_store_name(other)) == 0 &&
           strcmp(one->folder, other->folder) == 0;
}

static bool is_kept_as_long(const Drover__ClusterState *record, const Drover__BackupRecord *later, const Drover__BackupRecord *backup)
{
    const struct backup_rules one = backup_policy_of_backup(record, later), other = backup_policy_of_backup(record, backup);
    return one.days >= other.days && one.weeks >= other.weeks && one.months >= other.months;
}

/* Nothing of the same VM is later in that period. */
static bool is_last(const Drover__ClusterState *record, size_t position, int64_t (*period)(uint64_t unix_ms))
{
    const Drover__BackupRecord *backup = record->backups[position];
    for (size_t i = position + 1; i < record->n_backups; i++) {
        const Drover__BackupRecord *later = record->backups[i];
        if (later->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && is_same(later, backup) &&
            period(later->unix_ms) == period(backup->unix_ms) && is_kept_as_long(record, later, backup)) {
            return false;
        }
    }
    return true;
}

/*
 * How much time has passed since a backup: by the clock, and by the days, weeks and months in which the cluster has backed up any of its
 * VMs since. A clock that is wrong by a year, or a cluster that was off for one, removes nothing.
 */
struct since {
    uint64_t now_unix_ms, first_unix_ms; /* first: of all that are later */
    struct periods days, weeks, months; /* of all that are later; one more than is asked for, as its own may be among them */
};

static bool has_passed(const struct periods *periods, unsigned count, uint64_t unix_ms)
{
    return periods->count >= count + has(periods, periods->of(unix_ms));
}

static bool is_over(const Drover__ClusterState *record, size_t position, const struct since *since)
{
    const Drover__BackupRecord *backup = record->backups[position];
    if (backup->removed_unix_ms != 0) {
        return since->now_unix_ms > backup->removed_unix_ms + REMOVED_MS && !is_used(record, backup->backup_id);
    }
    /* What is dated after a later one was dated by a clock that was wrong. */
    uint64_t unix_ms = backup->unix_ms < since->first_unix_ms ? backup->unix_ms : since->first_unix_ms,
             age_ms = since->now_unix_ms > unix_ms ? since->now_unix_ms - unix_ms : 0;
    if (age_ms <= KEEP_ALL_MS || !is_left(record, backup) || !has_passed(&since->days, KEEP_ALL_DAYS, unix_ms) ||
        is_used(record, backup->backup_id)) {
        return false;
    }
    const struct backup_rules rules = backup_policy_of_backup(record, backup);
    /* The remaining VMs may have a shorter retention, and then their backups never span enough periods. */
    uint64_t age = age_days(record, backup, since->now_unix_ms);
    bool days = age >= rules.days || (age_ms >= rules.days * DAY_MS && has_passed(&since->days, rules.days, unix_ms));
    bool weeks = age / WEEK_DAYS >= rules.weeks ||
                 (age_ms >= rules.weeks * WEEK_DAYS * DAY_MS && has_passed(&since->weeks, rules.weeks, unix_ms));
    bool months = age / MONTH_DAYS >= rules.months ||
                  (age_ms >= rules.months * YEAR_MS / 12 && has_passed(&since->months, rules.months, unix_ms));
    return (days || !is_last(record, position, day_of)) && (weeks || !is_last(record, position, week_of)) &&
           (months || !is_last(record, position, month_of)) && !backup_lost_is_last_intact(record, backup);
}

static void count_night(struct since *since, const Drover__BackupRecord *backup)
{
    since->first_unix_ms = backup->unix_ms < since->first_unix_ms ? backup->unix_ms : since->first_unix_ms;
    (void)take(&since->days, backup->unix_ms);
    (void)take(&since->weeks, backup->unix_ms);
    (void)take(&since->months, backup->unix_ms);
}

/* Of one VM, or (NULL) of any: the oldest ones after `after_id`, the oldest first. */
static size_t find_over(const Drover__ClusterState *record, const Drover__BackupRecord *like, uint64_t after_id, uint64_t now_unix_ms,
                        uint64_t ret_ids[BACKUP_GONE_MAX])
{
    struct backup_rules rules = backup_rules(record);
    CLEANUP(cleanup_free) bool *right = backup_dates_right(record);
    struct since since = {.now_unix_ms = now_unix_ms,
                          .first_unix_ms = now_unix_ms,
                          .days = {.of = day_of, .most = rules.days + 1},
                          .weeks = {.of = week_of, .most = rules.weeks + 1},
                          .months = {.of = month_of, .most = rules.months + 1}};
    size_t count = 0;
    for (size_t i = right != NULL ? record->n_backups : 0; i > 0; i--) { /* the newest first */
        const Drover__BackupRecord *backup = record->backups[i - 1];
        if (backup->backup_id > after_id && (like == NULL || is_same(like, backup)) && is_over(record, i - 1, &since)) {
            put_first(ret_ids, &count, backup->backup_id);
        }
        if (right[i - 1]) {
            count_night(&since, backup);
        }
    }
    return count;
}

size_t backup_schedule_over(const Drover__ClusterState *record, uint64_t after_id, uint64_t now_unix_ms, uint64_t ret_ids[BACKUP_GONE_MAX])
{
    size_t count = find_over(record, NULL, after_id, now_unix_ms, ret_ids);
    return count == 0 ? 0 : find_over(record, backup_find(record, ret_ids[0]), after_id, now_unix_ms, ret_ids);
}

bool backup_schedule_is_idle(const struct cluster_state *state, const struct daily_schedule_clock *clock, char *ret_why)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    for (size_t i = 0; i < record->n_backups; i++) {
        if (backup_is_open(record->backups[i])) {
            (void)snprintf(ret_why, ERROR_TEXT_SIZE, "VM '%s' is being backed up", record->backups[i]->spec->name);
            return false;
        }
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__VmRecord *vm =
            cluster_state_vm(state, backup_schedule_next(state, record->hosts[i]->host_id, clock));
        if (vm != NULL) {
            (void)snprintf(ret_why, ERROR_TEXT_SIZE, "VM '%s' is waiting for its backup", vm->spec->name);
            return false;
        }
    }
    return true;
}
