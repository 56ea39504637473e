/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/task_status.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/events/event.h"
#include "consensus/events/reason.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/storage/move_progress.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/task/estimate.h"
#include "consensus/state/update/update.h"
#include "node-agent/status/migration_progress.h"
#include "node-agent/status/task_record_status.h"
#include "node-agent/status/tasks.h"

#define PERMILLE_ALL      1000u
#define PERMILLE_ESTIMATE 10u /* with less, the time left would be a guess */
#define PERCENT_ACTIVE    99  /* at most, until the task has completed */

struct subject {
    const struct cluster_state *state;
    const struct task *task;
    const struct task_observer *observer;
    uint64_t now_unix_ms;
};

__attribute__((format(printf, 2, 3))) static void set_detail(struct task_status *status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(status->detail, sizeof(status->detail), format, arguments); /* cut is fine */
    va_end(arguments);
}

static void wait_for(struct task_status *status, const char *what)
{
    status->waiting = true;
    set_detail(status, "waiting for %s", what);
}

static void set_share(struct task_status *status, uint64_t left, uint64_t total)
{
    if (total > 0) {
        int percent = left < total ? (int)((total - left) * 100 / total) : 0;
        status->percent = percent < PERCENT_ACTIVE ? percent : PERCENT_ACTIVE;
    }
}

/* For work that had reached `permille` at `at_unix_ms`, and goes on at its average speed. */
static void extrapolate(const struct subject *subject, struct task_status *status, uint32_t permille,
                        uint64_t since_unix_ms, uint64_t at_unix_ms)
{
    permille = permille < PERMILLE_ALL ? permille : PERMILLE_ALL;
    set_share(status, PERMILLE_ALL - permille, PERMILLE_ALL);
    if (permille >= PERMILLE_ESTIMATE && since_unix_ms != 0 && at_unix_ms > since_unix_ms &&
        estimate_is_sound(permille, PERMILLE_ALL, at_unix_ms - since_unix_ms)) {
        uint64_t end_unix_ms = since_unix_ms + (at_unix_ms - since_unix_ms) * PERMILLE_ALL / permille;
        status->left_ms = end_unix_ms > subject->now_unix_ms ? end_unix_ms - subject->now_unix_ms : 0;
    }
}

static void set_transfer(struct task_status *status, uint64_t left_bytes, uint64_t total_bytes, uint64_t rate)
{
    set_share(status, left_bytes, total_bytes);
    status->bytes_per_second = rate;
    status->left_ms = rate > 0 ? left_bytes * MS_PER_S / rate : 0;
}

/* NULL: there is no such host. */
static const char *host_name(const struct subject *subject, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(subject->state, host_id);
    return host != NULL ? host->name : NULL;
}

static const char *or_unknown(const char *name)
{
    return name != NULL ? name : "(unknown)";
}

/* For a task that cannot go on without this host. Its last report says nothing about the present. */
static bool waits_for_host(const struct subject *subject, struct task_status *status, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(subject->state, host_id);
    if (host == NULL || !subject->observer->host_is_down(subject->observer->owner, host)) {
        return false;
    }
    status->waiting = true;
    status->left_ms = status->bytes_per_second = 0;
    if (host->state == DROVER__HOST_STATE__HOST_STATE_DEAD) {
        set_detail(status, "host %s is offline: see 'drover cluster status'", host->name);
    } else {
        set_detail(status,
                   "host %s is not responding: if it is powered off, confirm it ('drover node fence %s --confirm-off')",
                   host->name, host->name);
    }
    return true;
}

/* ---- active tasks ------------------------------------------------------------------ */

static void describe_transfer(const struct subject *subject, struct task_status *status)
{
    static const Drover__VmMigrationStatus nothing = DROVER__VM_MIGRATION_STATUS__INIT;
    const Drover__VmRecord *vm = cluster_state_vm(subject->state, subject->task->vm_id);
    const Drover__VmStatus *seen = subject->observer->vm(subject->observer->owner, vm->vm_id);
    const Drover__VmMigrationStatus *move =
        seen != NULL && seen->epoch == vm->epoch && seen->migration != NULL ? seen->migration : &nothing;
    if (vm->migration == NULL) {
        set_transfer(status, move->bytes_remaining, move->bytes_total, move->bytes_per_second);
        set_detail(status, move->interrupted ? "post-copy is interrupted" : "post-copy");
        status->cancel_refusal = "the VM already runs on the target, and needs the rest of its memory";
        return;
    }
    if (vm->migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY ||
        (move->next_epoch != 0 ? move->next_epoch != vm->migration->next_epoch
                               : strcmp(move->uri, vm->migration->uri) != 0)) {
        move = &nothing; /* it is that of an earlier migration */
    }
    status->cancelling = vm->migration->cancel_wanted;
    bool arrived = seen != NULL && seen->epoch == vm->migration->next_epoch &&
                   seen->run_state != DROVER__VM_RUN_STATE__VM_RUN_INCOMING;
    const struct migration_progress progress = migration_progress_of(move);
    switch (arrived ? DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE : move->state) {
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_PRECOPY:
        status->percent = (int)progress.percent;
        status->left_ms = progress.left_ms;
        status->bytes_per_second = move->bytes_per_second;
        set_detail(status, "copying memory");
        break;
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_HANDOVER:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_UNKNOWN:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_POSTCOPY:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE:
        status->percent = PERCENT_ACTIVE;
        set_detail(status, "handover");
        status->cancel_refusal = "the VM is already being handed over to the target";
        break;
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED:
        set_detail(status, "ending");
        break;
    default:
        status->percent = seen != NULL ? 0 : -1;
        set_detail(status, seen != NULL ? "preparing" : "no progress report");
        break;
    }
}

static void describe_move_progress(const struct subject *subject, struct task_status *status,
                                   const Drover__ReplicaMoveRecord *move)
{
    status->percent = (int)move_progress_percent(move);
    status->bytes_per_second = move->rate;
    status->left_ms = move_progress_left_ms(move);
    const char *hindrance = move->slow ? "the guest writes faster than the copy catches up" : REASON_TEXT(move, reason);
    set_detail(status, "%s%s%s", move->phase == REPLICA_MOVE_PHASE(COPYING) ? "copying replicas" : "switching replicas",
               hindrance[0] != '\0' ? ": " : "", hindrance);
    if (!waits_for_host(subject, status, move->source_host_id)) {
        (void)waits_for_host(subject, status, move->to_host_id);
    }
}

static void describe_move(const struct subject *subject, struct task_status *status)
{
    const Drover__ReplicaMoveRecord *move = subject->task->disk->move;
    describe_move_progress(subject, status, move);
    if (move->rebuild || !replica_move_transfers(move)) {
        status->cancel_refusal = "the disks have no redundancy until the move has completed";
    }
}

static void describe_migration(const struct subject *subject, struct task_status *status)
{
    const Drover__VmRecord *vm = cluster_state_vm(subject->state, subject->task->vm_id);
    if (vm->pending_migration != NULL) {
        const Drover__ReplicaMoveRecord *move = replica_move_of_vm(cluster_state_view(subject->state), vm->vm_id);
        if (move != NULL) {
            describe_move_progress(subject, status, move);
        } else {
            wait_for(status, "its turn to migrate");
        }
        return;
    }
    uint64_t source_id = vm->migration != NULL ? vm->migration->source_host_id : vm->dependence->host_id;
    describe_transfer(subject, status);
    if (!waits_for_host(subject, status, source_id)) {
        (void)waits_for_host(subject, status, subject->task->host_id);
    }
}

static void describe_drain(const struct subject *subject, struct task_status *status)
{
    const Drover__HostRecord *host = cluster_state_host(subject->state, subject->task->host_id);
    const struct cluster_vms *vms = cluster_state_host_vms(subject->state, host->host_id);
    status->waiting = true;
    for (size_t i = 0; i < vms->count; i++) {
        status->waiting &=
            vms->at[i]->migration == NULL && vms->at[i]->dependence == NULL && vms->at[i]->pending_migration == NULL;
    }
    const Drover__ClusterState *record = cluster_state_view(subject->state);
    size_t left = vms->count;
    for (size_t i = 0; host->drains_replicas && i < record->n_disks; i++) {
        if (placement_replicas_holds(record->disks[i], host->host_id)) {
            left++;
            status->waiting &= replica_move_of_disk(record->disks[i]) == NULL;
        }
    }
    set_share(status, left, host->drain->total);
    set_detail(status, "%zu of %" PRIu32 " %s left", left, host->drain->total,
               host->drains_replicas     ? "VMs and replicas"
               : host->drain->total == 1 ? "VM"
                                         : "VMs");
    (void)waits_for_host(subject, status, host->host_id);
}

static void describe_backup(const struct subject *subject, struct task_status *status)
{
    const Drover__ClusterState *record = cluster_state_view(subject->state);
    const Drover__BackupRecord *backup = backup_find(record, subject->task->key);
    const Drover__VmRecord *vm = cluster_state_vm(subject->state, backup->vm_id);
    status->cancelling = backup->cancel_wanted;
    if (backup_is_held(record, backup)) {
        extrapolate(subject, status, backup->permille, backup->started_unix_ms, backup->progress_unix_ms);
        set_detail(status, "reading on %s", or_unknown(host_name(subject, backup->host_id)));
        (void)waits_for_host(subject, status, backup->host_id);
    } else if (vm == NULL || !backup_awaits_snapshot(record, backup) ||
               !waits_for_host(subject, status, vm->owner_host_id)) {
        wait_for(status, "its snapshot, or for its turn on a host");
    }
    if (record->level < 3) {
        status->cancel_refusal = "to cancel backups, update all hosts and run 'drover cluster update --finish'";
    }
}

static void describe_restore(const struct subject *subject, struct task_status *status)
{
    const Drover__DiskRecord *disk = subject->task->disk;
    status->cancel_refusal = "a partly restored disk is unusable: wait, or delete the disk or its VM";
    if (disk->task == NULL) {
        wait_for(status, "a host");
        return;
    }
    const Drover__DiskStatus *seen =
        subject->observer->disk(subject->observer->owner, disk->disk_id, disk->task->host_id);
    if (seen != NULL) {
        extrapolate(subject, status, seen->task_permille, disk->task->begun_unix_ms, subject->now_unix_ms);
    }
    set_detail(status, "writing on %s%s", or_unknown(host_name(subject, disk->task->host_id)),
               disk->task->live ? "; the disk is already usable" : "");
    if (pool_usage_holds_copy(cluster_state_view(subject->state), disk)) {
        wait_for(status, "space in its pool");
    }
    (void)waits_for_host(subject, status, disk->task->host_id);
}

static const char *import_step(Drover__ImportPhase phase)
{
    switch (phase) {
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_COPYING:
        return "copying disks";
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_STOPPING:
        return "cutover: stopping the source VM";
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_LAST:
        return "cutover: copying the last changes";
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_FITTING:
        return "cutover: converting the guest";
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING:
        return "rolling back";
    default:
        return "copying changes";
    }
}

static void describe_import(const struct subject *subject, struct task_status *status)
{
    const Drover__ClusterState *record = cluster_state_view(subject->state);
    const Drover__ImportRecord *import = import_find(record, subject->task->key);
    bool copied = import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED;
    if (import_is_held(record, import)) {
        extrapolate(subject, status, import->permille, import->task_unix_ms, subject->now_unix_ms);
        set_detail(status, "%s", import_step(import->phase));
        if (import_uses_disks(import->phase) && import_disks_full(record, import->vm_id)) {
            wait_for(status, "space in its pool");
        }
        (void)waits_for_host(subject, status, import->host_id);
    } else if (import->problem[0] != '\0') {
        status->waiting = true;
        set_detail(status, "waiting to retry: %s", REASON_TEXT(import, problem));
    } else {
        wait_for(status, copied ? "the cutover" : "its turn");
    }
    if (import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING) {
        status->cancel_refusal = "the import is being rolled back, and the source VM must be restarted first";
    } else if (!copied && import->phase != DROVER__IMPORT_PHASE__IMPORT_PHASE_COPYING) {
        status->cancel_refusal = "the cutover has begun: 'drover import rollback' restarts the source VM";
    }
}

static void describe_resync(const struct subject *subject, struct task_status *status)
{
    const Drover__DiskRecord *disk = subject->task->disk;
    uint64_t behind_bytes = 0;
    /* The target learns what it lacks only after the source has sent its bitmap. */
    for (size_t i = 0; i < disk_host_count(disk); i++) {
        const Drover__DiskStatus *seen =
            subject->observer->disk(subject->observer->owner, disk->disk_id, disk_host_id(disk, i));
        if (seen != NULL && seen->behind_bytes > behind_bytes) {
            behind_bytes = seen->behind_bytes;
            set_transfer(status, behind_bytes, disk->size_bytes, seen->rate);
        }
    }
    status->cancel_refusal = "the disk has no redundancy until the resync has completed";
    for (size_t i = 0; i < disk_host_count(disk) && !status->waiting; i++) {
        const struct disk_location location = disk_location_at(disk, i);
        if (location.host_id == subject->task->host_id || location.in_sync) {
            (void)waits_for_host(subject, status, location.host_id);
        }
    }
}

static const char *update_step(Drover__UpdateStep step)
{
    switch (step) {
    case DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES:
        return "draining";
    case DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS:
        return "installing on";
    case DROVER__UPDATE_STEP__UPDATE_STEP_RETURNS:
        return "returning VMs to";
    default:
        return "rebooting";
    }
}

static void describe_update(const struct subject *subject, struct task_status *status)
{
    const Drover__ClusterState *record = cluster_state_view(subject->state);
    const Drover__UpdatePlan *plan = record->updates->plan;
    const Drover__UpdateHost *busy = update_busy_host(plan);
    const uint64_t steps = DROVER__UPDATE_STEP__UPDATE_STEP_DONE - DROVER__UPDATE_STEP__UPDATE_STEP_WAITS;
    uint64_t left = 0;
    size_t done = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__UpdateHost *host = update_host(plan, record->hosts[i]->host_id);
        Drover__UpdateStep step = host != NULL ? host->step : DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS;
        left += step == DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS ? steps : DROVER__UPDATE_STEP__UPDATE_STEP_DONE - step;
        done += step == DROVER__UPDATE_STEP__UPDATE_STEP_DONE;
    }
    set_share(status, left, steps * record->n_hosts);
    status->cancelling = update_is_ending(plan);
    if (plan->waits_for[0] != '\0') {
        status->waiting = true;
        set_detail(status, "%s", plan->waits_for);
    } else if (update_trial_end(plan) != 0) {
        wait_for(status, "the end of the trial");
    } else if (busy != NULL) {
        set_detail(status, "%s %s; %zu of %zu hosts done", update_step(busy->step),
                   or_unknown(host_name(subject, busy->host_id)), done, record->n_hosts);
    } else {
        set_detail(status, "%zu of %zu hosts done", done, record->n_hosts);
    }
}

/* ---- all tasks --------------------------------------------------------------------- */

static void describe_finished(const struct task *task, struct task_status *status)
{
    char text[ERROR_TEXT_SIZE];
    status->cancel_refusal = "the task has already finished";
    status->percent = task->result == TASK_COMPLETED ? 100 : -1;
    bool has_problem = task->result == TASK_FAILED ||
                       (task->result == TASK_CANCELLED && (task->kind == TASK_BACKUP || task->kind == TASK_DRAIN));
    if (has_problem && reason_is_given(&task->problem)) {
        set_detail(status, "%s", reason_text(&task->problem, text));
    } else if (task->result == TASK_FAILED && task->end != NULL) {
        set_detail(status, "%s", event_text(task->end, text));
    } else if (task->result == TASK_COMPLETED && task->end != NULL && task->end->arguments != NULL &&
               (task->end->message == EVENT_MIGRATION_DONE || task->end->message == EVENT_CONTAINER_MIGRATION_DONE)) {
        set_detail(status, "downtime %.1f ms", (double)task->end->arguments->downtime_us / 1000.0);
    }
}

static void set_title(const struct task *task, struct task_status *status)
{
    const char *vm = or_unknown(status->vm), *host = or_unknown(status->host);
    char *title = status->title;
    switch (task->kind) {
    case TASK_MIGRATION:
        (void)snprintf(title, TASK_TITLE_SIZE, "Migrate %s to %s", vm, host);
        break;
    case TASK_DRAIN:
        (void)snprintf(title, TASK_TITLE_SIZE, "Drain %s", host);
        break;
    case TASK_BACKUP:
        (void)snprintf(title, TASK_TITLE_SIZE, "Back up %s", vm);
        break;
    case TASK_RESTORE:
        (void)snprintf(title, TASK_TITLE_SIZE, "Restore disk %s", task->disk->name);
        break;
    case TASK_IMPORT:
        (void)snprintf(title, TASK_TITLE_SIZE, "Import %s", vm);
        break;
    case TASK_RESYNC:
        (void)snprintf(title, TASK_TITLE_SIZE, "Resync disk %s on %s", task->disk->name, host);
        break;
    case TASK_MOVE:
        (void)snprintf(title, TASK_TITLE_SIZE, "Move replicas of %s to %s", status->vm != NULL ? vm : task->disk->name,
                       host);
        break;
    default:
        (void)snprintf(title, TASK_TITLE_SIZE, "Update all hosts");
        break;
    }
}

void task_status(const struct cluster_state *state, const struct task *task, const struct task_observer *observer,
                 uint64_t now_unix_ms, struct task_status *ret_status)
{
    static void (*const describe[TASK_KIND_COUNT])(const struct subject *, struct task_status *) = {
        [TASK_MIGRATION] = describe_migration, [TASK_DRAIN] = describe_drain,   [TASK_BACKUP] = describe_backup,
        [TASK_RESTORE] = describe_restore,     [TASK_IMPORT] = describe_import, [TASK_RESYNC] = describe_resync,
        [TASK_UPDATE] = describe_update,       [TASK_MOVE] = describe_move,
    };
    const struct subject subject = {state, task, observer, now_unix_ms};
    *ret_status =
        (struct task_status){.percent = -1, .vm = task_vm_name(state, task), .host = task_host_name(state, task)};
    if (task->record != NULL) {
        task_record_status(state, task->record, observer, ret_status);
        return;
    }
    set_title(task, ret_status);
    if (task->result != TASK_ACTIVE) {
        describe_finished(task, ret_status);
        return;
    }
    describe[task->kind](&subject, ret_status);
    if (ret_status->cancelling) {
        ret_status->left_ms = 0;
        ret_status->cancel_refusal = "the task is already being cancelled";
    }
}
