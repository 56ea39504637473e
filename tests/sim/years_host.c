/* SPDX-License-Identifier: Apache-2.0 */
/* What a host's agent does over the years for backups and snapshots: the product's decisions, and the words that follow. */
#include "consensus/placement/placement.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "tests/sim/years.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node-agent/decide/backup/repository_check.h"
#include "node-agent/decide/backup/restore_test_plan.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "node-agent/decide/storage/snapshot_schedule.h"

#define OWN_EACH_MS HOUR_MS /* in droverd each ten minutes */
#define PROOF_MS    (20 * MINUTE_MS)
#define SAVE_TICKS  6u

#define COMMAND(member, case_, value)                                                                                  \
    Drover__Command command = DROVER__COMMAND__INIT;                                                                   \
    command.what_case = DROVER__COMMAND__WHAT_##case_;                                                                 \
    command.member = (value)

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const Drover__ClusterState *view(const struct years *years)
{
    return cluster_state_view(years->world.state);
}

static char *run_of(const struct years *years, const struct years_host *host)
{
    return cluster_state_host(years->world.state, host->id)->incarnation;
}

static void random_uid(struct years *years, char ret_uid[17])
{
    (void)snprintf(ret_uid, 17, "%08x%08x", years_below(years, UINT32_MAX), (unsigned)years->world.index);
}

/* ---- snapshots ----------------------------------------------------------------------- */

/* All that are to have it are reached. */
static bool see_to_snapshot(struct years *years, struct years_host *host)
{
    struct snapshot_task task;
    snapshot_plan_next(years->world.state, host->id, run_of(years, host), 0, &task);
    if (task.kind == SNAPSHOT_TASK_NONE) {
        return false;
    }
    if (task.kind == SNAPSHOT_TASK_REMOVE) {
        Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
        gone.snapshot_id = task.snapshot_id;
        gone.host_id = host->id;
        gone.incarnation = run_of(years, host);
        COMMAND(snapshot_gone, SNAPSHOT_GONE, &gone);
        return years_apply(years, &command) == 0;
    }
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    uint64_t host_ids[LIMIT_HOSTS + 1] = {host->id};
    taken.snapshot_id = task.snapshot_id;
    taken.host_id = host->id;
    taken.incarnation = run_of(years, host);
    taken.still = !task.order.writes;
    taken.epoch_high = task.epoch_high;
    taken.host_ids = host_ids;
    taken.n_host_ids = task.host_count + 1;
    taken.problem = task.kind == SNAPSHOT_TASK_GIVE_UP ? text_of("the VM has come here") : text_of("");
    memcpy(host_ids + 1, task.host_ids, task.host_count * sizeof(*host_ids));
    COMMAND(snapshot_taken, SNAPSHOT_TAKEN, &taken);
    return years_apply(years, &command) == 0;
}

static uint64_t used_permille(const void *owner, uint64_t host_id, uint64_t pool_id)
{
    const struct years *years = owner;
    return years->now_ms < years->pool_full_ms && years->pool_full_id == host_id ? 870 : 400;
}

static uint64_t written_bytes(const void *owner, const Drover__VmRecord *vm)
{
    const struct years *years = owner;
    for (size_t i = 0; i < years->vm_count; i++) {
        if (years->vms[i].vm_id == vm->vm_id) {
            return years->vms[i].written_bytes;
        }
    }
    return SNAPSHOT_UNKNOWN;
}

/* Whatever else speaks against that clock. */
static bool thin_more(struct years *years, uint64_t now_unix_ms)
{
    for (size_t i = 0; i < view(years)->n_disks; i++) {
        const Drover__DiskRecord *disk = view(years)->disks[i];
        for (size_t k = 0; k + 1 < disk->n_snapshots; k++) {
            Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            if (snapshot->automatic && snapshot_is_taken(snapshot) &&
                snapshot->taken_unix_ms + 7 * DAY_MS < now_unix_ms) {
                Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
                delete.snapshot_id = snapshot->snapshot_id;
                COMMAND(snapshot_delete, SNAPSHOT_DELETE, &delete);
                return years_apply(years, &command) == 0;
            }
        }
    }
    return false;
}

static bool is_automatic(const struct years *years, uint64_t snapshot_id)
{
    for (size_t i = 0; i < view(years)->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(view(years)->disks[i], snapshot_id);
        if (snapshot != NULL) {
            return snapshot->automatic;
        }
    }
    return false;
}

static bool order_snapshot(struct years *years, const struct years_host *host)
{
    const struct snapshot_seen seen = {used_permille, written_bytes, years};
    const struct daily_schedule_clock *clock = years_clock(years, host);
    struct snapshot_chore chore;
    if (years->mutation == YEARS_MUTATION_THIN_MORE && thin_more(years, clock->now_unix_ms)) {
        return true;
    }
    snapshot_schedule_next(years->world.state, &seen, clock, years->last_shot_vm, &chore);
    if (chore.kind == SNAPSHOT_CHORE_TAKE) {
        char uid[17], name[SNAPSHOT_SCHEDULE_NAME_SIZE];
        Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
        random_uid(years, uid);
        snapshot_schedule_name(chore.mark.unix_ms, chore.hourly, name);
        take.vm_id = years->last_shot_vm = chore.vm_id;
        take.name = name;
        take.uid = uid;
        take.automatic = &chore.mark;
        COMMAND(snapshot_take, SNAPSHOT_TAKE, &take);
        int rv = years_apply(years, &command);
        if (rv == 0) {
            years_vm(years, chore.vm_id)->shot_ms = years->now_ms;
            years->figures.shots++;
        }
        return rv == 0;
    }
    if (chore.kind == SNAPSHOT_TASK_DELETE) {
        Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
        delete.snapshot_id = chore.snapshot_id;
        COMMAND(snapshot_delete, SNAPSHOT_DELETE, &delete);
        bool stays = years->mutation ==
                     (is_automatic(years, chore.snapshot_id) ? YEARS_MUTATION_NO_THINNING : YEARS_MUTATION_LEFT_SHOT);
        return !stays && years_apply(years, &command) == 0;
    }
    return false;
}

/* ---- backups ------------------------------------------------------------------------- */

static struct years_copy *copy_of(struct years *years, uint64_t backup_id)
{
    for (size_t i = years->copy_count; i > 0; i--) {
        if (years->copies[i - 1].backup_id == backup_id) {
            return &years->copies[i - 1];
        }
    }
    return NULL;
}

static int tell(struct years *years, struct years_host *host, Drover__BackupState state, const char *problem)
{
    Drover__BackupWord word = DROVER__BACKUP_WORD__INIT;
    word.backup_id = host->task.backup_id;
    word.host_id = host->id;
    word.incarnation = run_of(years, host);
    word.state = state;
    word.problem = text_of(problem);
    word.gone_ids = host->gone_ids;
    word.n_gone_ids = state != DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING ? host->gone_count : 0;
    if (state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && host->task.own_disks) {
        word.unix_ms = host->moment_unix_ms;
        word.still_epoch = host->task.still_epoch;
    }
    COMMAND(backup_word, BACKUP_WORD, &word);
    return years_apply(years, &command);
}

/* restic has ended. A full place has room again once something was removed there. */
static void end_save(struct years *years, struct years_host *host)
{
    const Drover__BackupRecord *backup = backup_find(view(years), host->task.backup_id);
    bool away = years->now_ms < years->nas_away_ms, full = years->now_ms < years->nas_full_ms;
    bool good = backup != NULL && !away && (!full || (host->gone_count > 0 && years_below(years, 2) == 0));
    uint64_t vm_id = backup != NULL ? backup->vm_id : 0;
    host->gone_count = away ? 0 : host->gone_count;
    if (backup != NULL && host->gone_count > 0) {
        years_check_gone(years, host->gone_ids, host->gone_count);
    }
    host->gone_count = years->mutation == YEARS_MUTATION_KEEP_ALL ? 0 : host->gone_count;
    int rv =
        tell(years, host, good ? DROVER__BACKUP_STATE__BACKUP_STATE_DONE : DROVER__BACKUP_STATE__BACKUP_STATE_FAILED,
             good   ? ""
             : away ? "the target has been gone for five minutes"
                    : "there is no room left");
    host->task.step = BACKUP_STEP_NONE;
    for (size_t i = 0; rv == 0 && i < host->gone_count; i++) {
        struct years_copy *copy = copy_of(years, host->gone_ids[i]);
        if (copy != NULL) {
            copy->gone = true;
            years->figures.forgotten++;
        }
    }
    years->figures.failed += !good;
    if (rv == 0 && good) {
        struct years_vm *vm = years_vm(years, vm_id);
        struct years_copy *copy = copy_of(years, host->task.backup_id);
        CHECK(copy != NULL);
        copy->done = true;
        vm->backed_up_ms = copy->at_ms > vm->backed_up_ms ? copy->at_ms : vm->backed_up_ms;
        vm->backups++;
        years->figures.backups++;
    }
}

static bool save_next(struct years *years, struct years_host *host)
{
    if (host->task.step == BACKUP_STEP_SAVE) {
        if (years->now_ms < host->task_end_ms) {
            return false;
        }
        end_save(years, host);
        return true;
    }
    backup_plan_next(years->world.state, host->id, run_of(years, host), &host->task);
    host->gone_count = 0;
    switch (host->task.step) {
    case BACKUP_STEP_TAKE_UP:
        host->task.step = BACKUP_STEP_NONE;
        return tell(years, host, DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING, "") == 0;
    case BACKUP_STEP_GIVE_UP:
        host->task.step = BACKUP_STEP_NONE;
        return tell(years, host, DROVER__BACKUP_STATE__BACKUP_STATE_FAILED, host->task.problem) == 0;
    case BACKUP_STEP_SAVE:
        host->gone_count =
            backup_schedule_gone(view(years), backup_find(view(years), host->task.backup_id), host->gone_ids);
        if (years->mutation == YEARS_MUTATION_FORGET_MORE && host->gone_count > 0) { /* the one after them as well */
            uint64_t more_id = 0;
            for (size_t i = 0; i < view(years)->n_backups && more_id == 0; i++) {
                const Drover__BackupRecord *other = view(years)->backups[i];
                bool later = other->backup_id > host->gone_ids[host->gone_count - 1];
                more_id = later && other->vm_id == backup_find(view(years), host->task.backup_id)->vm_id
                              ? other->backup_id
                              : 0;
            }
            host->gone_ids[0] = more_id != 0 && more_id != host->task.backup_id ? more_id : host->gone_ids[0];
        }
        host->moment_unix_ms = years_wall_ms(years, host);
        if (host->task.own_disks) {
            copy_of(years, host->task.backup_id)->at_ms = years->now_ms;
        }
        host->task_end_ms = years->now_ms + (1 + years_below(years, SAVE_TICKS)) * YEARS_TICK_MS;
        return false;
    default:
        return false;
    }
}

static bool order_backup(struct years *years, const struct years_host *host)
{
    const struct daily_schedule_clock *clock = years_clock(years, host);
    char uid[17];
    Drover__BackupBegin order = DROVER__BACKUP_BEGIN__INIT;
    order.vm_id = backup_schedule_next(years->world.state, host->id, clock);
    if (order.vm_id == 0 || (years->mutation == YEARS_MUTATION_SKIP_NIGHT && order.vm_id % 5 == 0)) {
        return false;
    }
    random_uid(years, uid);
    order.uid = uid;
    COMMAND(backup_begin, BACKUP_BEGIN, &order);
    int rv = years_apply(years, &command);
    if (rv == 0) {
        struct years_copy *copy = &years->copies[years->copy_count++];
        *copy = (struct years_copy){.backup_id = years->world.result.result_id,
                                    .vm_id = order.vm_id,
                                    .at_ms = years->now_ms,
                                    .folder = years->folder};
    } else {
        years_note(years, "VM %llu is not backed up: %s", (unsigned long long)order.vm_id, years->world.result.text);
    }
    if (rv == DROVER_ELIMIT) {
        years_fail(years, "VM %llu can't be backed up: %s", (unsigned long long)order.vm_id, years->world.result.text);
    }
    return rv == 0;
}

/* ---- of the cluster itself ------------------------------------------------------------- */

static void forget(struct years *years, struct years_host *host, uint64_t now_unix_ms)
{
    uint64_t ids[BACKUP_GONE_MAX];
    size_t count = backup_schedule_over(view(years), host->skipped_id, now_unix_ms, ids);
    const Drover__BackupRecord *first = count > 0 ? backup_find(view(years), ids[0]) : NULL;
    char folder[YEARS_NAME_SIZE];
    (void)snprintf(folder, sizeof(folder), "/srv/backup%u", years->folder);
    if (first == NULL) {
        return;
    }
    if (years->now_ms < years->nas_away_ms && strcmp(folder, first->folder) == 0) {
        host->skipped_id = ids[count - 1];
        return;
    }
    years_check_gone(years, ids, count);
    Drover__BackupsGone gone = DROVER__BACKUPS_GONE__INIT;
    gone.backup_ids = ids;
    gone.n_backup_ids = count;
    COMMAND(backups_gone, BACKUPS_GONE, &gone);
    if (years_apply(years, &command) == 0) {
        for (size_t i = 0; i < count; i++) {
            struct years_copy *copy = copy_of(years, ids[i]);
            if (copy != NULL) {
                copy->gone = true;
            }
            years->figures.forgotten++;
        }
    }
}

static bool do_own(struct years *years, struct years_host *host)
{
    const struct daily_schedule_clock *clock = years_clock(years, host);
    if (years->now_ms < host->own_ms) {
        return false;
    }
    enum backup_own_step step =
        backup_plan_own(years->world.state, host->id, run_of(years, host), host->skipped_id, clock);
    if (step == BACKUP_OWN_NONE) {
        host->own_ms = years->now_ms + OWN_EACH_MS;
        host->skipped_id = 0;
        return false;
    }
    if (step == BACKUP_OWN_KEEP) {
        Drover__BackupStateKept kept = DROVER__BACKUP_STATE_KEPT__INIT;
        kept.folder = view(years)->backup_target->folder;
        kept.index = cluster_state_applied_index(years->world.state);
        kept.problem = text_of(years->now_ms < years->nas_away_ms ? "the target is gone" : "");
        host->own_ms = kept.problem[0] != '\0' ? years->now_ms + OWN_EACH_MS : 0;
        COMMAND(backup_state_kept, BACKUP_STATE_KEPT, &kept);
        return years_apply(years, &command) == 0;
    }
    if (step == BACKUP_OWN_FORGET) {
        forget(years, host, clock->now_unix_ms);
        return true;
    }
    const Drover__BackupRecord *backup = step == BACKUP_OWN_READ ? repository_check_next(view(years), clock) : NULL;
    Drover__BackupStoreRead read = DROVER__BACKUP_STORE_READ__INIT;
    CHECK(backup != NULL);
    read.folder = backup->folder;
    read.vm_name = backup->spec->name;
    host->own_ms = years->now_ms + YEARS_TICK_MS; /* it takes a while */
    COMMAND(backup_store_read, BACKUP_STORE_READ, &read);
    return years_apply(years, &command) == 0;
}

/* ---- proofs -------------------------------------------------------------------------- */

static bool order_proof(struct years *years, const struct years_host *host)
{
    const struct daily_schedule_clock *clock = years_clock(years, host);
    Drover__BackupProve order = DROVER__BACKUP_PROVE__INIT;
    order.backup_id = restore_test_plan_next(years->world.state, host->id, clock);
    const Drover__BackupRecord *backup = backup_find(view(years), order.backup_id);
    if (backup == NULL || (years->mutation == YEARS_MUTATION_NO_PROOF && backup->vm_id % 5 == 0)) {
        return false;
    }
    order.host_id = placement_backup_host(years->world.state, backup);
    COMMAND(backup_prove, BACKUP_PROVE, &order);
    return years_apply(years, &command) == 0;
}

static bool prove(struct years *years, struct years_host *host)
{
    const Drover__BackupRecord *backup = restore_test_plan_here(view(years), host->id, run_of(years, host));
    if (backup == NULL || (host->proof_id == backup->backup_id && years->now_ms < host->proof_end_ms)) {
        return false;
    }
    if (host->proof_id != backup->backup_id) {
        host->proof_id = backup->backup_id;
        host->proof_end_ms = years->now_ms + PROOF_MS;
        return false;
    }
    Drover__BackupProven word = DROVER__BACKUP_PROVEN__INIT;
    word.backup_id = backup->backup_id;
    word.host_id = host->id;
    word.store_checked = true;
    word.took_ms = 30000;
    host->proof_id = 0;
    years->figures.proofs++;
    uint64_t vm_id = backup->vm_id;
    COMMAND(backup_proven, BACKUP_PROVEN, &word);
    if (years_apply(years, &command) == 0) {
        years_vm(years, vm_id)->proven_ms = years->now_ms;
    }
    return true;
}

/* ---- all of it ------------------------------------------------------------------------ */

bool years_host_turn(struct years *years, struct years_host *host)
{
    return see_to_snapshot(years, host) | save_next(years, host) | prove(years, host) | do_own(years, host);
}

bool years_host_order(struct years *years, struct years_host *host)
{
    bool any = order_backup(years, host) | order_proof(years, host);
    return any | (host == years->leader && order_snapshot(years, host));
}
