/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/tasks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/events/event.h"
#include "consensus/events/reason.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/backup_events.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/update/update.h"

#define FIRST_CAPACITY 64u

struct search {
    const struct cluster_state *state;
    const Drover__ClusterState *record;
    uint64_t since_unix_ms;
    struct task_list *list;
};

static void add(const struct search *search, const struct task *task)
{
    struct task_list *list = search->list;
    if (task->result != TASK_ACTIVE && task->ended_unix_ms < search->since_unix_ms) {
        return;
    }
    if (list->count == list->capacity) {
        size_t capacity = list->capacity == 0 ? FIRST_CAPACITY : 2 * list->capacity;
        struct task *larger = reallocarray(list->at, capacity, sizeof(*larger));
        if (larger == NULL) {
            list->no_memory = true;
            return;
        }
        list->at = larger;
        list->capacity = capacity;
    }
    list->at[list->count++] = *task;
}

/* `run` may be NULL: the operation began below cluster level 3. */
static void take_beginning(struct task *task, const Drover__TaskRun *run)
{
    if (run != NULL) {
        task->begun_unix_ms = run->begun_unix_ms;
        task->by = run->by;
    }
}

static void end(struct task *task, enum task_result result, uint64_t unix_ms)
{
    task->result = result;
    task->ended_unix_ms = unix_ms;
}

/* Events are recognised by their kinds, which untyped events have too. */
static bool is(const Drover__Event *event, const char *kind)
{
    return strcmp(event->kind, kind) == 0;
}

static const Drover__EventArguments *arguments_of(const Drover__Event *event)
{
    static const Drover__EventArguments none = DROVER__EVENT_ARGUMENTS__INIT;
    return event->arguments != NULL ? event->arguments : &none;
}

/* ---- migrations -------------------------------------------------------------------- */

struct migration_past {
    bool predicts, cancel_wanted;
};

static bool is_of_migration(const Drover__Event *event, const struct task *task)
{
    return event->vm_id == task->key && event->epoch == task->subkey;
}

/* Reads the migration's events before position `before`, back to its beginning. */
static struct migration_past read_migration(const Drover__ClusterState *record, size_t before, struct task *task)
{
    struct migration_past past = {0};
    for (size_t i = before; i > 0; i--) {
        const Drover__Event *event = record->events[i - 1];
        if (event->vm_id == task->key && event->epoch != 0 && event->epoch < task->subkey && task->host_name != NULL &&
            (is(event, "migration.done") || is(event, "migration.aborted"))) {
            break; /* that is the migration before */
        }
        if (!is_of_migration(event, task)) {
            continue;
        }
        past.cancel_wanted |= is(event, "migration.cancel");
        if (is(event, "migration.begun") || is(event, "migration.pending")) {
            past.predicts = strcmp(arguments_of(event)->task, "predict") == 0;
            task->host_id = event->host_id;
            task->host_name = arguments_of(event)->target;
            task->begun_unix_ms = event->unix_ms;
            task->by = event->by;
            if (event->by[0] != '\0' ||
                is(event, "migration.pending")) { /* else the leader may have continued a pending one */
                break;
            }
        }
    }
    return past;
}

/* The epoch of the VM's migration or post-copy; 0: it has neither. */
static uint64_t migrating_epoch(const Drover__VmRecord *vm)
{
    if (vm != NULL && vm->pending_migration != NULL) {
        return vm->pending_migration->next_epoch;
    }
    if (vm == NULL || (vm->migration == NULL && vm->dependence == NULL)) {
        return 0;
    }
    return vm->migration != NULL ? vm->migration->next_epoch : vm->dependence->epoch;
}

static void add_active_migration(const struct search *search, const Drover__VmRecord *vm)
{
    const Drover__Migration *migration = vm->migration;
    struct task task = {
        .kind = TASK_MIGRATION,
        .key = vm->vm_id,
        .subkey = migrating_epoch(vm),
        .vm_id = vm->vm_id,
        .host_id = migration != NULL ? migration->target_host_id : vm->owner_host_id,
        .begun_unix_ms = migration != NULL ? migration->begun_unix_ms : 0,
    };
    if (vm->pending_migration != NULL) {
        task.host_id = vm->pending_migration->order->target_host_id;
        take_beginning(&task, vm->pending_migration->run);
    }
    if ((migration == NULL || !migration->predict_only) && !selftest_owns_vm(search->record->selftest, vm->vm_id)) {
        (void)read_migration(search->record, search->record->n_events, &task); /* the record has the rest */
        add(search, &task);
    }
}

/* After the handover at position `done`. A post-copy that ends with the VM's host has no event of its own. */
static void read_postcopy(const Drover__ClusterState *record, size_t done, struct task *task)
{
    for (size_t i = done + 1; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        if (is_of_migration(event, task) && (is(event, "migration.complete") || is(event, "migration.lost"))) {
            end(task, is(event, "migration.complete") ? TASK_COMPLETED : TASK_FAILED, event->unix_ms);
            task->end = event;
            return;
        }
    }
    task->result = TASK_FAILED;
    task->problem.text = "the VM ended before post-copy had completed";
}

static void add_ended_migration(const struct search *search, size_t position)
{
    const Drover__Event *event = search->record->events[position];
    bool done = is(event, "migration.done");
    struct task task = {
        .kind = TASK_MIGRATION,
        .key = event->vm_id,
        .subkey = event->epoch,
        .vm_id = event->vm_id,
        .host_id = done ? event->host_id : 0,
        .begun_unix_ms = event->unix_ms,
        .name = arguments_of(event)->vm,
        .host_name = done ? arguments_of(event)->target : NULL,
        .end = event,
    };
    const struct migration_past past = read_migration(search->record, position, &task);
    if (past.predicts || migrating_epoch(cluster_state_vm(search->state, event->vm_id)) == event->epoch) {
        return;
    }
    bool cancelled =
        past.cancel_wanted && event->message != EVENT_MIGRATION_BOTH_HOSTS_LOST && !arguments_of(event)->restarts;
    end(&task, done ? TASK_COMPLETED : cancelled ? TASK_CANCELLED : TASK_FAILED, event->unix_ms);
    if (done && arguments_of(event)->postcopy) {
        read_postcopy(search->record, position, &task);
    }
    add(search, &task);
}

static void find_migrations(const struct search *search)
{
    const Drover__ClusterState *record = search->record;
    for (size_t i = 0; i < record->n_vms; i++) {
        if (migrating_epoch(record->vms[i]) != 0) {
            add_active_migration(search, record->vms[i]);
        }
    }
    for (size_t i = 0; i < record->n_events; i++) {
        if (is(record->events[i], "migration.done") || is(record->events[i], "migration.aborted")) {
            add_ended_migration(search, i);
        }
    }
}

/* ---- drains and backups: their last event repeats what their record had -------------- */

static struct task task_of_last_event(enum task_kind kind, const Drover__Event *event)
{
    const Drover__EventArguments *arguments = arguments_of(event);
    return (struct task){.kind = kind,
                         .key = arguments->index,
                         .vm_id = event->vm_id,
                         .begun_unix_ms = arguments->unix_ms,
                         .by = arguments->user};
}

static bool was_superseded(const Drover__TaskRun *run)
{
    return strcmp(run->problem, "task_overtaken") == 0;
}

static void add_unfinished_drain(const struct search *search, const Drover__Event *event)
{
    const Drover__HostRecord *host = cluster_state_host(search->state, event->host_id);
    struct task task = task_of_last_event(TASK_DRAIN, event);
    task.host_id = event->host_id;
    task.host_name = arguments_of(event)->host;
    task.problem = *REASON_OF(arguments_of(event), reason);
    end(&task, event->message == EVENT_TASK_FAILED ? TASK_FAILED : TASK_CANCELLED, event->unix_ms);
    if (host == NULL || host->drain == NULL || host->drain->index != task.key) {
        add(search, &task);
    }
}

static void find_drains(const struct search *search)
{
    const Drover__ClusterState *record = search->record;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__TaskRun *run = record->hosts[i]->drain;
        if (run != NULL) {
            struct task task = {.kind = TASK_DRAIN, .key = run->index, .host_id = record->hosts[i]->host_id};
            take_beginning(&task, run);
            task.problem = *REASON_OF(run, problem);
            end(&task,
                run->complete             ? TASK_COMPLETED
                : was_superseded(run)     ? TASK_CANCELLED
                : run->problem[0] != '\0' ? TASK_FAILED
                                          : TASK_ACTIVE,
                run->ended_unix_ms);
            add(search, &task);
        }
    }
    for (size_t i = 0; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        if ((event->message == EVENT_TASK_FAILED || event->message == EVENT_TASK_CANCELLED) &&
            arguments_of(event)->index != 0) {
            add_unfinished_drain(search, event);
        }
        bool ends = event->message == EVENT_HOST_UNDRAINED || event->message == EVENT_HOST_REMOVED;
        if (ends && arguments_of(event)->index != 0) {
            struct task task = task_of_last_event(TASK_DRAIN, event);
            task.host_id = event->host_id;
            task.host_name = arguments_of(event)->host;
            end(&task, arguments_of(event)->cancelled ? TASK_CANCELLED : TASK_COMPLETED,
                task.begun_unix_ms + arguments_of(event)->duration_ms);
            add(search, &task);
        }
    }
}

static void add_backup(const struct search *search, const Drover__BackupRecord *backup)
{
    struct task task = {.kind = TASK_BACKUP,
                        .key = backup->backup_id,
                        .vm_id = backup->vm_id,
                        .begun_unix_ms = backup->unix_ms,
                        .name = backup->spec->name};
    take_beginning(&task, backup->run);
    if (backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
        end(&task, TASK_COMPLETED, backup->ended_unix_ms);
    } else if (!backup_is_open(backup)) {
        end(&task, backup->cancel_wanted ? TASK_CANCELLED : TASK_FAILED, backup->ended_unix_ms);
        task.problem = *REASON_OF(backup, problem);
        if (backup->cancel_wanted) {
            task.problem = reason_is(&task.problem, REASON_BACKUP_CANCELLED_WITH_DATA) ? *REASON(BACKUP_DATA_REMAINS)
                                                                                       : *REASON(NONE);
        }
    }
    add(search, &task);
}

static void find_backups(const struct search *search)
{
    const Drover__ClusterState *record = search->record;
    for (size_t i = 0; i < record->n_backups; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        /* One without a VM was made by another cluster. */
        if (backup->vm_id != 0 && (backup->ended_unix_ms >= search->since_unix_ms || backup_is_open(backup))) {
            add_backup(search, backup);
        }
    }
    for (size_t i = 0; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        bool failed = event->message == EVENT_BACKUP_FAILED;
        if ((failed || event->message == EVENT_BACKUP_CANCELLED) && arguments_of(event)->index != 0 &&
            backup_find(record, arguments_of(event)->index) == NULL) {
            struct task task = task_of_last_event(TASK_BACKUP, event);
            task.name = arguments_of(event)->vm;
            task.problem = *REASON_OF(arguments_of(event), reason);
            end(&task, failed ? TASK_FAILED : TASK_CANCELLED, event->unix_ms);
            add(search, &task);
        }
    }
}

/* ---- restores and resyncs ---------------------------------------------------------- */

static struct task task_of_disk(enum task_kind kind, const Drover__DiskRecord *disk, const Drover__TaskRun *run)
{
    struct task task = {.kind = kind, .key = disk->disk_id, .vm_id = disk->vm_id, .disk = disk};
    take_beginning(&task, run);
    if (run->ended_unix_ms != 0) {
        end(&task, run->complete ? TASK_COMPLETED : TASK_FAILED, run->ended_unix_ms);
    }
    return task;
}

static void find_restores(const struct search *search)
{
    for (size_t i = 0; i < search->record->n_disks; i++) {
        const Drover__DiskRecord *disk = search->record->disks[i];
        if (disk->restore == NULL) {
            continue;
        }
        struct task task = task_of_disk(TASK_RESTORE, disk, disk->restore);
        task.problem = task.result == TASK_FAILED ? *REASON_OF(disk, fault) : *REASON(NONE);
        if (task.result != TASK_ACTIVE || (!disk->removing && disk->bin_id == 0)) {
            add(search, &task);
        }
    }
}

static void add_resync(const struct search *search, const Drover__DiskRecord *disk, size_t index)
{
    const Drover__TaskRun *run = disk_location_resync(disk, index);
    if (run == NULL) {
        return;
    }
    struct task task = task_of_disk(TASK_RESYNC, disk, run);
    task.subkey = run->index;
    task.host_id = disk_host_id(disk, index);
    if (task.result == TASK_FAILED && disk_location_at(disk, index).removing) {
        task.result = TASK_CANCELLED;
    } else if (task.result == TASK_FAILED) {
        task.problem.text = "the resync was interrupted, and restarts when both replicas are reachable";
    }
    add(search, &task);
}

static void find_resyncs(const struct search *search)
{
    for (size_t i = 0; i < search->record->n_disks; i++) {
        const Drover__DiskRecord *disk = search->record->disks[i];
        for (size_t k = 0; k < disk_host_count(disk); k++) {
            add_resync(search, disk, k);
        }
    }
}

/* ---- replica moves ----------------------------------------------------------------- */

/* A move that a migration has started is part of that migration's task. */
static bool is_listed(const struct search *search, const Drover__DiskRecord *disk)
{
    const Drover__TaskRun *run = disk->move->run;
    const Drover__VmRecord *vm = cluster_state_vm(search->state, disk->vm_id);
    const struct task_list *list = search->list;
    for (size_t i = list->count; vm != NULL && i > 0 && list->at[i - 1].kind == TASK_MOVE; i--) {
        if (list->at[i - 1].key == run->index) {
            return true;
        }
    }
    if (vm != NULL && vm->pending_migration != NULL && vm->pending_migration->run->index == run->index) {
        return true;
    }
    for (size_t i = search->record->n_events; vm != NULL && run->ended_unix_ms != 0 && i > 0; i--) {
        const Drover__Event *event = search->record->events[i - 1];
        if (event->index < run->index || (event->index == run->index && is(event, "migration.pending"))) {
            return event->index == run->index;
        }
    }
    return false;
}

static void find_moves(const struct search *search)
{
    for (size_t i = 0; i < search->record->n_disks; i++) {
        const Drover__DiskRecord *disk = search->record->disks[i];
        const Drover__ReplicaMoveRecord *move = disk->move;
        if (move == NULL || move->run == NULL ||
            (move->run->ended_unix_ms != 0 && move->run->ended_unix_ms < search->since_unix_ms) ||
            is_listed(search, disk)) {
            continue;
        }
        struct task task = task_of_disk(TASK_MOVE, disk, move->run);
        task.key = move->run->index;
        task.host_id = move->to_host_id;
        task.result = move->phase == REPLICA_MOVE_PHASE(CANCELLED) ? TASK_CANCELLED : task.result;
        task.problem = task.result == TASK_FAILED ? *REASON_OF(move, reason) : *REASON(NONE);
        add(search, &task);
    }
}

/* ---- imports ----------------------------------------------------------------------- */

/* The VM's last event of this kind before position `before`; NULL: none. */
static const Drover__Event *last_of_vm(const Drover__ClusterState *record, size_t before, uint64_t vm_id,
                                       const char *kind)
{
    for (size_t i = before; i > 0; i--) {
        if (record->events[i - 1]->vm_id == vm_id && is(record->events[i - 1], kind)) {
            return record->events[i - 1];
        }
    }
    return NULL;
}

static void add_import(const struct search *search, const Drover__ImportRecord *import)
{
    const Drover__ClusterState *record = search->record;
    struct task task = {
        .kind = TASK_IMPORT, .key = import->vm_id, .vm_id = import->vm_id, .begun_unix_ms = import->task_unix_ms};
    take_beginning(&task, import->run);
    if (import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS) {
        end(&task, TASK_COMPLETED, import->ended_unix_ms);
    } else if (import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_UNDONE) {
        end(&task, import->rolled_back ? TASK_FAILED : TASK_CANCELLED, import->ended_unix_ms);
        task.problem = *REASON_OF(import, rollback_cause);
    } else if (import->failed) {
        task.end = last_of_vm(record, record->n_events, import->vm_id, "import.failed");
        task.problem = *REASON_OF(import, problem);
        end(&task, TASK_FAILED, task.end != NULL ? task.end->unix_ms : import->task_unix_ms);
    }
    add(search, &task);
}

/* The event at this position has removed the import's record. */
static void add_ended_import(const struct search *search, size_t position)
{
    const Drover__Event *event = search->record->events[position];
    const Drover__Event *begun = last_of_vm(search->record, position, event->vm_id, "import.begun");
    const Drover__Event *done = last_of_vm(search->record, position, event->vm_id, "import.done");
    struct task task = {.kind = TASK_IMPORT,
                        .key = event->vm_id,
                        .vm_id = event->vm_id,
                        .begun_unix_ms = begun != NULL ? begun->unix_ms : 0,
                        .by = begun != NULL ? begun->by : NULL,
                        .name = arguments_of(event)->vm};
    if (is(event, "import.cancelled")) {
        end(&task, TASK_CANCELLED, event->unix_ms);
    } else {
        end(&task, TASK_COMPLETED, done != NULL ? done->unix_ms : event->unix_ms);
    }
    add(search, &task);
}

static void find_imports(const struct search *search)
{
    const Drover__ClusterState *record = search->record;
    for (size_t i = 0; i < record->n_imports; i++) {
        add_import(search, record->imports[i]);
    }
    for (size_t i = 0; i < record->n_events; i++) {
        if (is(record->events[i], "import.cancelled") || is(record->events[i], "import.kept")) {
            add_ended_import(search, i);
        }
    }
}

/* ---- rolling updates --------------------------------------------------------------- */

static void add_update(const struct search *search, const Drover__UpdatePlan *plan)
{
    struct task task = {.kind = TASK_UPDATE, .key = plan->index, .begun_unix_ms = plan->begun_unix_ms};
    take_beginning(&task, plan->run);
    if (plan->ended_unix_ms != 0 && plan->problem[0] == '\0') {
        end(&task, TASK_COMPLETED, plan->ended_unix_ms);
    } else if (plan->ended_unix_ms != 0 && update_is_cancelled(plan)) {
        end(&task, TASK_CANCELLED, plan->ended_unix_ms);
    } else if (plan->ended_unix_ms != 0) {
        end(&task, TASK_FAILED, plan->ended_unix_ms);
        task.problem = *REASON_OF(plan, problem);
    }
    add(search, &task);
}

static enum task_result update_result(const Drover__Event *event)
{
    if (is(event, "update.done")) {
        return TASK_COMPLETED;
    }
    return is(event, UPDATE_CANCELLED) ? TASK_CANCELLED : is(event, UPDATE_STOPPED) ? TASK_FAILED : TASK_ACTIVE;
}

/* The state has only the last plan, which may be a mere check for updates. */
static void find_updates(const struct search *search)
{
    const Drover__ClusterState *record = search->record;
    const Drover__UpdatePlan *plan = record->updates != NULL ? record->updates->plan : NULL;
    const Drover__Event *begun = NULL;
    if (plan != NULL && !plan->look_only) {
        add_update(search, plan);
    }
    for (size_t i = 0; plan != NULL && i < record->n_events && record->events[i]->index < plan->index; i++) {
        const Drover__Event *event = record->events[i];
        if (is(event, "update.begun")) {
            begun = event;
        } else if (begun != NULL && update_result(event) != TASK_ACTIVE) {
            struct task task = {.kind = TASK_UPDATE,
                                .key = begun->index,
                                .begun_unix_ms = begun->unix_ms,
                                .by = begun->by,
                                .end = event};
            end(&task, update_result(event), event->unix_ms);
            add(search, &task);
            begun = NULL;
        }
    }
}

/* ---- shutdowns, restarts and batches ----------------------------------------------- */

static void find_recorded(const struct search *search)
{
    static const enum task_result results[] = {
        [TASK_OUTCOME(ACTIVE)] = TASK_ACTIVE,
        [TASK_OUTCOME(COMPLETED)] = TASK_COMPLETED,
        [TASK_OUTCOME(FAILED)] = TASK_FAILED,
        [TASK_OUTCOME(CANCELLED)] = TASK_CANCELLED,
    };
    for (size_t i = 0; i < search->record->n_tasks; i++) {
        const Drover__TaskRecord *record = search->record->tasks[i];
        struct task task = {.kind = (enum task_kind)(TASK_SHUTDOWN + (record->type - TASK_TYPE(SHUTDOWN))),
                            .key = record->task_id,
                            .vm_id = record->vm_id,
                            .host_id = record->host_id,
                            .problem = *REASON_OF(record->run, problem),
                            .record = record};
        *(record->vm_id != 0 ? &task.name : &task.host_name) = record->name;
        take_beginning(&task, record->run);
        end(&task, results[record->outcome], record->run->ended_unix_ms);
        add(search, &task);
    }
}

/* ---- the list ---------------------------------------------------------------------- */

static const struct {
    const char *name;
    void (*find)(const struct search *search);
} kinds[TASK_KIND_COUNT] = {
    [TASK_MIGRATION] = {"migration", find_migrations},
    [TASK_DRAIN] = {"drain", find_drains},
    [TASK_BACKUP] = {"backup", find_backups},
    [TASK_RESTORE] = {"restore", find_restores},
    [TASK_IMPORT] = {"import", find_imports},
    [TASK_RESYNC] = {"resync", find_resyncs},
    [TASK_UPDATE] = {"update", find_updates},
    [TASK_MOVE] = {"move", find_moves},
    [TASK_SHUTDOWN] = {"shutdown", find_recorded},
    [TASK_RESTART] = {"restart", find_recorded},
    [TASK_HOST_SHUTDOWN] = {"host_shutdown", find_recorded},
    [TASK_CLUSTER_SHUTDOWN] = {"cluster_shutdown", find_recorded},
    [TASK_BATCH] = {"batch", find_recorded},
    [TASK_RECOVERY] = {"recovery", find_recorded},
    [TASK_DISK_MOVE] = {"disk_move", find_recorded},
};

static int order_of(uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

/* A total order, so that every host has the same. */
static int compare(const void *left, const void *right)
{
    const struct task *one = left, *other = right;
    int order = order_of(one->result != TASK_ACTIVE, other->result != TASK_ACTIVE);
    order = order != 0 ? order : order_of(other->ended_unix_ms, one->ended_unix_ms);
    order = order != 0 ? order : order_of(one->begun_unix_ms, other->begun_unix_ms);
    order = order != 0 ? order : order_of(one->kind, other->kind);
    order = order != 0 ? order : order_of(one->key, other->key);
    return order != 0 ? order : order_of(one->subkey, other->subkey);
}

int tasks_list(const struct cluster_state *state, uint64_t since_unix_ms, struct task_list *ret_list)
{
    const struct search search = {state, cluster_state_view(state), since_unix_ms, ret_list};
    *ret_list = (struct task_list){0};
    for (size_t i = 0; i <= TASK_SHUTDOWN; i++) { /* the last one finds the remaining kinds too */
        kinds[i].find(&search);
    }
    if (ret_list->count > 0) {
        qsort(ret_list->at, ret_list->count, sizeof(*ret_list->at), compare);
    }
    return ret_list->no_memory ? -ENOMEM : 0;
}

void tasks_done(struct task_list *list)
{
    free(list->at);
    *list = (struct task_list){0};
}

int tasks_find(const struct cluster_state *state, const char *id, struct task *ret_task)
{
    CLEANUP(tasks_done) struct task_list list = {0};
    const struct search search = {state, cluster_state_view(state), 0, &list};
    size_t length = strcspn(id, "-");
    uint64_t key = id[length] == '-' ? strtoull(id + length + 1, NULL, 10) : 0;
    for (size_t i = 0; i < TASK_KIND_COUNT; i++) {
        if (strlen(kinds[i].name) == length && strncmp(kinds[i].name, id, length) == 0) {
            kinds[i].find(&search);
        }
    }
    for (size_t i = 0; i < list.count; i++) {
        char text[TASK_ID_SIZE];
        if (list.at[i].key == key && strcmp(task_id(&list.at[i], text), id) == 0) {
            *ret_task = list.at[i];
            return 0;
        }
    }
    return list.no_memory ? -ENOMEM : DROVER_ENOTFOUND;
}

static const char *if_recorded(const char *name)
{
    return name != NULL && name[0] != '\0' ? name : NULL;
}

const char *task_vm_name(const struct cluster_state *state, const struct task *task)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, task->vm_id);
    return vm != NULL ? vm->spec->name : if_recorded(task->name);
}

const char *task_host_name(const struct cluster_state *state, const struct task *task)
{
    const Drover__HostRecord *host = cluster_state_host(state, task->host_id);
    return host != NULL ? host->name : if_recorded(task->host_name);
}

const char *task_kind_name(enum task_kind kind)
{
    return kinds[kind].name;
}

const char *task_id(const struct task *task, char ret_id[TASK_ID_SIZE])
{
    int length = snprintf(ret_id, TASK_ID_SIZE, "%s-%" PRIu64, kinds[task->kind].name, task->key);
    if (task->subkey != 0) {
        (void)snprintf(ret_id + length, TASK_ID_SIZE - (size_t)length, "-%" PRIu64, task->subkey); /* fits */
    }
    return ret_id;
}
