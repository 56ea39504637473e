/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/task_record_status.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/status/task_status_types.h"

#define SAY(text, ...) (void)snprintf(text, sizeof(text), __VA_ARGS__)

static const char *verb_of(const Drover__TaskRecord *task)
{
    static const char *const verbs[] = {
        [TASK_ACTION(NONE)] = "Shut down",
        [TASK_ACTION(REBOOT)] = "Reboot",
        [TASK_ACTION(RESET)] = "Reset",
        [TASK_ACTION(CHANGE)] = "Change and restart",
        [TASK_ACTION(ROLLBACK)] = "Roll back",
        [TASK_ACTION(RESTORE)] = "Restore",
        [TASK_ACTION(DELETE)] = "Shut down and delete",
        [TASK_ACTION(RENAME)] = "Rename",
        [TASK_ACTION(POWER_OFF)] = "Power off",
        [TASK_ACTION(MIGRATE)] = "Migrate",
        [TASK_ACTION(FAILOVER)] = "Fail over",
        [TASK_ACTION(SWITCHOVER)] = "Begin the switchover of",
    };
    if (task->type == TASK_TYPE(SHUTDOWN) && task->action == TASK_ACTION(CHANGE)) {
        return "Shut down and change";
    }
    return (size_t)task->action < sizeof(verbs) / sizeof(verbs[0]) ? verbs[task->action] : "Change";
}

static void set_batch_title(const struct cluster_state *state, const Drover__TaskRecord *task,
                            struct task_status *status)
{
    const Drover__VmRecord *vm = task->batch->n_vm_ids > 0 ? cluster_state_vm(state, task->batch->vm_ids[0]) : NULL;
    const char *first = vm != NULL ? vm->spec->name : "a deleted VM";
    if (task->batch->n_vm_ids > 1) {
        SAY(status->title, "%s %.63s and %zu more", verb_of(task), first, task->batch->n_vm_ids - 1);
    } else {
        SAY(status->title, "%s %.63s", verb_of(task), first);
    }
}

static void set_title(const struct cluster_state *state, const Drover__TaskRecord *task, struct task_status *status)
{
    if (task->type == TASK_TYPE(CLUSTER_SHUTDOWN)) {
        SAY(status->title, "Shut down the cluster");
    } else if (task->type == TASK_TYPE(BATCH)) {
        set_batch_title(state, task, status);
    } else if (task->type == TASK_TYPE(DISK_MOVE)) {
        bool is_one = task->pool_move->n_items == 1;
        SAY(status->title, "Move %s %.90s to pool %.20s", is_one ? "disk" : "the disks of",
            is_one ? task->pool_move->items[0]->name : task->name, task->pool_move->pool);
    } else if (task->restores != NULL) {
        SAY(status->title, "%s %zu VM%s", verb_of(task), task->restores->n_items,
            task->restores->n_items == 1 ? "" : "s");
    } else if (task->type == TASK_TYPE(HOST_SHUTDOWN)) {
        SAY(status->title, "%s host %.63s", verb_of(task), task->name);
    } else if (task->action == TASK_ACTION(RENAME)) {
        SAY(status->title, "Rename %.63s to %.63s", task->name, task->new_name);
    } else {
        SAY(status->title, "%s %.63s", verb_of(task), status->vm != NULL ? status->vm : task->name);
    }
}

static void describe_finished(const Drover__TaskRecord *task, struct task_status *status)
{
    status->cancel_refusal = "the task has already finished";
    status->percent = task->run->complete ? 100 : -1;
    if (task->type == TASK_TYPE(BATCH) && !task->run->complete) {
        SAY(status->detail, "%" PRIu32 " of %zu done. %.270s", task->position - task->failures, task->batch->n_vm_ids,
            REASON_TEXT(task->run, problem));
    } else if (task->restores != NULL && task->action != TASK_ACTION(RESTORE) && !task->run->complete) {
        SAY(status->detail, "%" PRIu32 " of %zu done. %.270s", task->position - task->failures, task->restores->n_items,
            REASON_TEXT(task->run, problem));
    } else if (task->type == TASK_TYPE(DISK_MOVE) && task->position > 0 && !task->run->complete) {
        SAY(status->detail, "%" PRIu32 " of %zu done. %.270s", task->position, task->pool_move->n_items,
            REASON_TEXT(task->run, problem));
    } else if (task->run->complete && task->forced) {
        SAY(status->detail, "%s",
            task->vm_id != 0 ? "the guest did not shut down in time, and was powered off"
                             : "guests that did not shut down in time were powered off");
    } else {
        SAY(status->detail, "%s", REASON_TEXT(task->run, problem));
    }
}

static void note_silence(const Drover__HostRecord *host, const struct task_observer *observer,
                         struct task_status *status)
{
    if (host != NULL && observer->host_is_down(observer->owner, host)) {
        status->waiting = true;
        SAY(status->detail, "waiting for host %.63s, which is not responding", host->name);
    }
}

static void describe_vm(const struct cluster_state *state, const Drover__TaskRecord *task,
                        const struct task_observer *observer, struct task_status *status)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, task->vm_id);
    SAY(status->detail, "%s",
        task->phase <= TASK_PHASE(STOP)   ? "waiting for the guest to shut down"
        : task->phase == TASK_PHASE(KILL) ? "powering off"
        : task->phase == TASK_PHASE(ACT)  ? "applying the change"
                                          : "starting");
    note_silence(cluster_state_host(state, vm->owner_host_id), observer, status);
    if (task->phase == TASK_PHASE(START)) {
        status->cancel_refusal = "the VM is already starting";
    }
}

static void describe_hosts(const struct cluster_state *state, const Drover__TaskRecord *task,
                           const struct task_observer *observer, struct task_status *status)
{
    static const char *const phases[] = {
        [TASK_PHASE(PREPARE)] = "waiting until its disks have a second replica in sync",
        [TASK_PHASE(MOVE)] = "migrating",
        [TASK_PHASE(STOP)] = "shutting down",
        [TASK_PHASE(KILL)] = "powering off",
        [TASK_PHASE(ACT)] = "shutting down the host's system",
        [TASK_PHASE(START)] = "waiting for the host to boot",
    };
    const Drover__ClusterState *record = cluster_state_view(state);
    const char *first = "";
    size_t left = 0;
    if (task->phase == TASK_PHASE(PREPARE) || task->phase >= TASK_PHASE(ACT)) {
        SAY(status->detail, "%s", phases[task->phase]);
        return;
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const struct cluster_vms *vms = cluster_state_host_vms(state, host->host_id);
        if ((task->host_id == 0 || task->host_id == host->host_id) &&
            host->state == DROVER__HOST_STATE__HOST_STATE_UP && vms->count > 0) {
            first = vms->at[0]->spec->name;
            left += vms->count;
            note_silence(host, observer, status);
        }
    }
    if (left == 0) {
        SAY(status->detail, "closing the disks");
    } else if (!status->waiting && left == 1) {
        SAY(status->detail, "%s %.63s", phases[task->phase], first);
    } else if (!status->waiting) {
        SAY(status->detail, "%s %.63s and %zu more", phases[task->phase], first, left - 1);
    }
}

static void describe_batch(const struct cluster_state *state, const Drover__TaskRecord *task,
                           struct task_status *status)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, task->batch->vm_ids[task->position]);
    status->percent = (int)((size_t)task->position * 100 / task->batch->n_vm_ids);
    SAY(status->detail, "%.63s, %" PRIu32 " of %zu", vm != NULL ? vm->spec->name : "(deleted)", task->position + 1,
        task->batch->n_vm_ids);
}

static void describe_recovery(const Drover__TaskRecord *task, struct task_status *status)
{
    const Drover__RestoreList *list = task->restores;
    if (list == NULL) {
        SAY(status->detail, "%s",
            task->action == TASK_ACTION(ROLLBACK) ? "saving the current disks as a snapshot"
                                                  : "starting as soon as its disks can be used");
    } else if (task->phase == TASK_PHASE(ACT)) {
        SAY(status->detail, "%.63s, %" PRIu32 " of %zu", list->items[task->position]->name, task->position + 1,
            list->n_items);
    } else {
        SAY(status->detail, "%zu of %zu restores have begun", list->n_items - task->failures, list->n_items);
    }
}

/* Each disk counts by its size, because only the current one's data is known. */
static int disk_move_percent(const Drover__TaskRecord *task)
{
    const Drover__PoolMove *move = task->pool_move;
    double done = 0, total = 1;
    double part = move->converged ? 1 : (double)move->done_bytes / ((double)move->total_bytes + 1);
    for (size_t i = 0; i < move->n_items; i++) {
        total += (double)move->items[i]->size_bytes;
        done += (double)move->items[i]->size_bytes * (i < task->position ? 1 : i == task->position ? part : 0);
    }
    return done < 0.99 * total ? (int)(100 * done / total) : 99;
}

static void describe_disk_move(const Drover__TaskRecord *task, struct task_status *status)
{
    static const char *const phases[] = {
        [POOL_MOVE_PHASE(CREATE)] = "creating the new disk",
        [POOL_MOVE_PHASE(COPY)] = "copying",
        [POOL_MOVE_PHASE(CUTOVER)] = "copying the last changes",
        [POOL_MOVE_PHASE(SWITCH)] = "switching the VM to the new disk",
        [POOL_MOVE_PHASE(RELEASE)] = "returning to the old disk",
    };
    const Drover__PoolMove *move = task->pool_move;
    const char *problem = REASON_TEXT(task->run, problem);
    status->percent = disk_move_percent(task);
    status->waiting = move->phase == POOL_MOVE_PHASE(COPY) && move->converged;
    SAY(status->detail, "%.63s: %s%s%.170s", pool_move_item(task)->name,
        status->waiting ? "waiting for a backup or snapshot to finish" : phases[move->phase],
        problem[0] != '\0' ? ": " : "", problem);
    if (!move->converged && move->bytes_per_second != 0 && move->total_bytes > move->done_bytes) {
        status->bytes_per_second = move->bytes_per_second;
        status->left_ms = (move->total_bytes - move->done_bytes) * MS_PER_S / move->bytes_per_second;
    }
}

static void note_lacking_replica(const struct cluster_state *state, const Drover__TaskRecord *task,
                                 struct task_status *status)
{
    const Drover__DiskRecord *target = disk_find(cluster_state_view(state), pool_move_item(task)->target_id);
    long at = status->waiting && target != NULL ? disk_health_of(cluster_state_view(state), target).lacking : -1;
    const Drover__HostRecord *host = at >= 0 ? cluster_state_host(state, disk_host_id(target, (size_t)at)) : NULL;
    if (host != NULL) {
        SAY(status->detail, "waiting until the new replica on host %.63s is in sync; 'drover task cancel %s' gives up",
            host->name, TASK_RECORD_ID(task));
    }
}

void task_record_status(const struct cluster_state *state, const Drover__TaskRecord *task,
                        const struct task_observer *observer, struct task_status *status)
{
    set_title(state, task, status);
    if (!task_record_is_active(task)) {
        describe_finished(task, status);
        return;
    }
    status->cancel_refusal = task_record_cancel_refusal(cluster_state_view(state), task);
    if (task->type == TASK_TYPE(BATCH)) {
        describe_batch(state, task, status);
    } else if (task->type == TASK_TYPE(DISK_MOVE)) {
        describe_disk_move(task, status);
        note_lacking_replica(state, task, status);
        note_silence(cluster_state_host(state, task->host_id), observer, status);
    } else if (task->type == TASK_TYPE(RECOVERY)) {
        describe_recovery(task, status);
    } else if (task->type == TASK_TYPE(SHUTDOWN) || task->type == TASK_TYPE(RESTART)) {
        describe_vm(state, task, observer, status);
    } else {
        describe_hosts(state, task, observer, status);
    }
}
