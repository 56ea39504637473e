/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/task/apply_shutdown.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/apply_leave.h"
#include "consensus/commands/monitor/apply_ups.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_task_record.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/task/shutdown.h"

#define KILL_S 60u   /* for VMMs to exit */
#define ACT_S  60u   /* for systemctl */
#define BOOT_S 1800u /* a large server tests its memory for many minutes */

static const Drover__HostRecord *host_at(const struct apply_step *step, size_t position)
{
    return step->hosts[position] != NULL ? step->hosts[position] : step->record->hosts[position];
}

static bool may_run_vms(const struct apply_step *step, const Drover__HostRecord *host)
{
    return !host->witness && host != step->gone && host->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

static const Drover__TaskRecord *cluster_task(const struct apply_step *step)
{
    const Drover__TaskRecord *task = task_record_last(step->record, TASK_TYPE(CLUSTER_SHUTDOWN));
    for (size_t i = 0; i < step->tasks.count; i++) {
        task = step->tasks.at[i]->type == TASK_TYPE(CLUSTER_SHUTDOWN) ? step->tasks.at[i] : task;
    }
    return task_record_is_active(task) ? task : NULL;
}

/* Without a plan, a UPS or an older client ends the phases, and may take as long as any plan could. */
static uint32_t limit_s(const Drover__ShutdownPlan *plan, Drover__TaskPhase phase)
{
    switch (phase) {
    case TASK_PHASE(KILL):
        return KILL_S;
    case TASK_PHASE(ACT):
        return ACT_S;
    case TASK_PHASE(START):
        return BOOT_S;
    default:
        return plan == NULL ? SHUTDOWN_LIMIT_MAX_S : phase == TASK_PHASE(STOP) ? plan->stop_s : plan->move_s;
    }
}

static void enter(struct apply_step *step, const Drover__TaskRecord *task, Drover__TaskPhase phase)
{
    step_task_record_enter(step, task->task_id, phase, limit_s(task->plan, phase));
}

/* Adds a request to a task, which may be new. The later phase and the shorter limits count. */
static void merge(struct apply_step *step, Drover__TaskRecord *task, Drover__TaskPhase phase,
                  const Drover__ShutdownPlan *plan)
{
    if (plan != NULL && task->plan == NULL) {
        task->plan = record_copy(plan);
        step->no_memory |= task->plan == NULL;
    } else if (plan != NULL) {
        task->plan->move_s = plan->move_s < task->plan->move_s ? plan->move_s : task->plan->move_s;
        task->plan->stop_s = plan->stop_s < task->plan->stop_s ? plan->stop_s : task->plan->stop_s;
        task->plan->final |= plan->final;
        task->plan->keep_quorum &= plan->keep_quorum;
    }
    if (task->deadline_unix_ms == 0 || phase > task->phase) {
        enter(step, task, phase);
    } else if (step->command->at_unix_ms + limit_s(task->plan, task->phase) * MS_PER_S < task->deadline_unix_ms) {
        enter(step, task, task->phase);
    }
}

/* An older client orders the power-off when its own timer ends, even if the shutdown was cancelled long before. */
static int check_late_kill(struct apply_step *step, Drover__HostLeaving leaving, const Drover__ShutdownPlan *plan,
                           const Drover__TaskRecord *last)
{
    if (leaving != LEAVING(KILL) || plan != NULL || last == NULL || task_record_is_active(last) ||
        last->run->begun_unix_ms + (SHUTDOWN_LIMIT_MAX_S + KILL_S) * MS_PER_S < step->command->at_unix_ms) {
        return 0;
    }
    return step_refuse(step, DROVER_ECONFLICT, "shutdown_cancelled",
                       "no VM is powered off, because the shutdown was cancelled or is over: see 'drover task show %s'",
                       TASK_RECORD_ID(last));
}

static int set_hold(struct apply_step *step, uint64_t host_id, Drover__ShutdownHold hold)
{
    if (step->record->level < TASK_RECORD_LEVEL) {
        return 0;
    }
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    host->shutdown_hold = hold;
    return 0;
}

/* ---- a host ---- */

/* Its active task, else a new one. NULL: memory is short. */
static Drover__TaskRecord *edit_host_task(struct apply_step *step, uint64_t host_id)
{
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL || step_task_record_active(step, host->task_id) != NULL) {
        return host != NULL ? step_task_record_edit(step, host->task_id) : NULL;
    }
    Drover__TaskRecord *task = step_task_record_add(step, TASK_TYPE(HOST_SHUTDOWN), TASK_ACTION(NONE));
    if (task != NULL) {
        host->task_id = task->task_id;
        task->host_id = host_id;
        step_set_string(step, &task->name, host->name);
    }
    return task;
}

static void note_going_down(struct apply_step *step, const Drover__TaskRecord *task)
{
    if (task->action == TASK_ACTION(REBOOT)) {
        enter(step, task, TASK_PHASE(START));
    } else {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(COMPLETED), NULL);
    }
}

static int plan_host(struct apply_step *step, const Drover__HostRecord *host, const Drover__HostLeave *order)
{
    const Drover__ShutdownPlan *plan = order->plan;
    struct error err = {0};
    if (plan->keep_quorum && shutdown_check_quorum(step->record, host, 0, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    Drover__TaskRecord *task = edit_host_task(step, host->host_id);
    if (task == NULL) {
        return -ENOMEM;
    }
    bool prepares = order->leaving == LEAVING(MOVE) && host->leaving == LEAVING(NO) &&
                    (plan->keep_quorum || shutdown_awaited_disk(step->record, host->host_id) != NULL);
    merge(step, task, prepares ? TASK_PHASE(PREPARE) : (Drover__TaskPhase)order->leaving, plan);
    if (plan->action != TASK_ACTION(NONE) && plan->action != task->action) {
        task->action = plan->action;
        if (task->phase == TASK_PHASE(START)) {
            enter(step, task, TASK_PHASE(ACT));
        }
    }
    if (plan->final && task->phase == TASK_PHASE(ACT)) { /* the host may be off before its agent has reported */
        note_going_down(step, task);
    }
    if (prepares && task->run->index == step->index) {
        step_event(step, EVENT_TASK_BEGUN, STEP_SUBJECT(.host_id = host->host_id), .task = TASK_RECORD_ID(task),
                   .host = host->name);
    }
    return prepares ? 0 : apply_leave_for_user(step, host->host_id, order->leaving);
}

int apply_shutdown_host(struct apply_step *step, const Drover__HostLeave *order)
{
    const Drover__HostRecord *host = step_host(step, order->host_id);
    if (host == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "host_not_found",
                           "no host in this cluster has the ID %llu: see 'drover node list'",
                           (unsigned long long)order->host_id);
    }
    if (order->since_index != 0 && host->stays_index > order->since_index) {
        return 0;
    }
    int rv = apply_leave_check(step, order->leaving);
    if (rv != 0 || order->since_index != 0) {
        return rv != 0 ? rv : apply_leave_set(step, order->host_id, order->leaving);
    }
    if (host->leaving == LEAVING(NO)) {
        rv = check_late_kill(step, order->leaving, order->plan, task_record_find(step->record, host->task_id));
    }
    if (rv == 0 && host->shutdown_hold == SHUTDOWN_HOLD(BOOTED)) { /* it goes down again */
        rv = set_hold(step, host->host_id, SHUTDOWN_HOLD(WAITS));
    }
    if (rv == 0 && order->plan != NULL && order->leaving != LEAVING(NO)) {
        return plan_host(step, host, order);
    }
    return rv != 0 ? rv : apply_leave_for_user(step, order->host_id, order->leaving);
}

/* ---- the cluster ---- */

static int undo_cluster(struct apply_step *step)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = host_at(step, i);
        rv = set_hold(step, host->host_id, SHUTDOWN_HOLD(NONE));
        if (rv == 0 && step_task_record_active(step, host->task_id) == NULL) {
            rv = apply_leave_for_user(step, host->host_id, LEAVING(NO));
        }
    }
    return rv;
}

int apply_shutdown_cluster(struct apply_step *step, const Drover__ClusterShutdown *order)
{
    int rv = apply_leave_check(step, order->leaving);
    if (rv != 0 || order->leaving == LEAVING(NO)) {
        return rv != 0 ? rv : undo_cluster(step);
    }
    if (!task_record_cluster_is_held(step->record)) {
        rv = check_late_kill(step, order->leaving, order->plan,
                             task_record_last(step->record, TASK_TYPE(CLUSTER_SHUTDOWN)));
    }
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        uint64_t host_id = step->record->hosts[i]->host_id;
        rv = apply_leave_for_user(step, host_id, order->leaving);
        rv = rv != 0 ? rv : set_hold(step, host_id, SHUTDOWN_HOLD(WAITS));
    }
    const Drover__TaskRecord *active = cluster_task(step);
    Drover__TaskRecord *task = active != NULL
                                   ? step_task_record_edit(step, active->task_id)
                                   : step_task_record_add(step, TASK_TYPE(CLUSTER_SHUTDOWN), TASK_ACTION(NONE));
    if (task != NULL) {
        merge(step, task, (Drover__TaskPhase)order->leaving, order->plan);
    }
    return rv;
}

/* A witness often stays on, and a host that shut down earlier may have given up its vote. */
static bool quorum_has_booted(const struct apply_step *step, const Drover__HostUp *order)
{
    size_t booted = 0, booted_voters = 0;
    bool one_waits = false;
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = host_at(step, i);
        bool has_booted = host->shutdown_hold == SHUTDOWN_HOLD(BOOTED);
        booted += has_booted;
        bool fenced = host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && !cluster_state_host_left(host);
        one_waits |= !has_booted && !host->witness && !fenced;
        for (size_t k = 0; k < order->n_voter_ids; k++) {
            booted_voters += has_booted && order->voter_ids[k] == host->host_id;
        }
    }
    return (booted > 0 && !one_waits) || 2 * booted > step->record->n_hosts || 2 * booted_voters > order->n_voter_ids;
}

/* The hosts that have not booted yet return to service when they do. */
static int release(struct apply_step *step, uint64_t booted_host_id)
{
    const Drover__TaskRecord *task = cluster_task(step);
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        Drover__HostRecord *host = step_edit_host(step, step->record->hosts[i]->host_id);
        if (host == NULL) {
            return -ENOMEM;
        }
        if (host->shutdown_hold == SHUTDOWN_HOLD(BOOTED)) {
            host->leaving = LEAVING(NO);
        }
        host->shutdown_hold = SHUTDOWN_HOLD(NONE);
    }
    if (task != NULL) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED),
                                REASON_WITH(TASK_HOST_OFFLINE, step_host_name_of(step, booted_host_id)));
    }
    return 0;
}

static int hold_returning_host(struct apply_step *step, const Drover__HostUp *order)
{
    const Drover__HostRecord *before = step->record->hosts[record_host_position(step->record, order->host_id)];
    int rv = 0;
    if (before->shutdown_hold == SHUTDOWN_HOLD(NONE)) { /* it has joined meanwhile */
        rv = apply_leave_set(step, order->host_id, LEAVING(STOP));
    }
    if (rv == 0 && strcmp(before->boot_id, order->boot_id) != 0) {
        rv = set_hold(step, order->host_id, SHUTDOWN_HOLD(BOOTED));
    }
    return rv == 0 && quorum_has_booted(step, order) ? release(step, order->host_id) : rv;
}

int apply_shutdown_resume(struct apply_step *step, const Drover__ClusterResume *order)
{
    const Drover__HostRecord *host = step_host(step, order->host_id);
    if (host == NULL || host->shutdown_hold != SHUTDOWN_HOLD(BOOTED)) {
        return 0;
    }
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *other = step->record->hosts[i];
        if (!other->witness && other->shutdown_hold == SHUTDOWN_HOLD(WAITS)) {
            step_event(step, EVENT_HOST_NOT_BOOTED, STEP_SUBJECT(.host_id = other->host_id), .host = other->name);
        }
    }
    return release(step, order->host_id);
}

/* ---- progress ---- */

static bool covers(const Drover__TaskRecord *task, const Drover__HostRecord *host)
{
    return task->host_id == 0 || task->host_id == host->host_id;
}

/* One of the task's hosts that has not left and still has VMs; NULL: there is none. */
static const Drover__HostRecord *find_busy(const struct apply_step *step, const Drover__TaskRecord *task)
{
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = host_at(step, i);
        if (covers(task, host) && may_run_vms(step, host) &&
            state_index_host(step->state_index, host->host_id)->count > 0) {
            return host;
        }
    }
    return NULL;
}

static void note_emptied(struct apply_step *step, const Drover__TaskRecord *task)
{
    if (task->plan != NULL && task->plan->final) {
        note_going_down(step, task);
    } else if (task->action != TASK_ACTION(NONE)) {
        enter(step, task, TASK_PHASE(ACT));
    } else {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(COMPLETED), NULL);
    }
}

static int escalate(struct apply_step *step, const Drover__TaskRecord *before)
{
    Drover__TaskRecord *task = step_task_record_edit(step, before->task_id);
    if (task == NULL) {
        return -ENOMEM;
    }
    enter(step, task, (Drover__TaskPhase)(task->phase + 1));
    task->forced = task->phase == TASK_PHASE(KILL);
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = host_at(step, i);
        if (task->host_id != 0 ? covers(task, host) : may_run_vms(step, host)) {
            rv = apply_leave_set(step, host->host_id, (Drover__HostLeaving)task->phase);
        }
    }
    return rv;
}

int apply_shutdown_advance(struct apply_step *step, const Drover__TaskRecord *task)
{
    const char *problem = step->command->task_advance->problem;
    const Drover__HostRecord *busy = find_busy(step, task);
    if (problem[0] != '\0') {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED), REASON_REPORTED(problem));
        return apply_shutdown_cancel(step, task);
    }
    if (task->phase == TASK_PHASE(START)) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED), REASON_WITH(TASK_HOST_NOT_BACK, task->name));
    } else if (task->phase == TASK_PHASE(ACT)) {
        note_going_down(step, task);
    } else if (task->phase != TASK_PHASE(PREPARE) && busy == NULL) {
        note_emptied(step, task);
    } else if (task->phase == TASK_PHASE(KILL)) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED),
                                REASON_WITH(TASK_HOST_NOT_DONE, busy->name, busy->name));
    } else {
        return escalate(step, task);
    }
    return 0;
}

int apply_shutdown_cancel(struct apply_step *step, const Drover__TaskRecord *task)
{
    if (task->type == TASK_TYPE(CLUSTER_SHUTDOWN)) {
        return undo_cluster(step);
    }
    return task_record_cluster_is_held(step->record) ? 0 : apply_leave_for_user(step, task->host_id, LEAVING(NO));
}

static void follow_host(struct apply_step *step, const Drover__TaskRecord *task, const Drover__HostRecord *before,
                        const Drover__HostRecord *host)
{
    bool booted = strcmp(before->boot_id, host->boot_id) != 0;
    if (before == step->gone) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED), REASON_WITH(TASK_HOST_REMOVED, host->name));
    } else if (task->phase >= TASK_PHASE(ACT)) {
        if (booted) {
            step_task_record_finish(step, task->task_id, TASK_OUTCOME(COMPLETED), NULL);
        } else if (host->leaving < before->leaving) {                    /* only its agent has restarted */
            (void)apply_leave_set(step, host->host_id, before->leaving); /* the step notes a lack of memory */
        }
    } else if (cluster_state_host_left(host) ? host->leaving != LEAVING(NO)
                                             : host->witness && task->phase != TASK_PHASE(PREPARE)) {
        note_emptied(step, task);
    } else if (booted || (host->state != DROVER__HOST_STATE__HOST_STATE_UP && !cluster_state_host_left(host))) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(FAILED), REASON_WITH(TASK_HOST_OFFLINE, host->name));
    } else if (before->leaving != LEAVING(NO) && host->leaving == LEAVING(NO)) {
        step_task_record_finish(step, task->task_id, TASK_OUTCOME(CANCELLED), REASON(TASK_POWER_RETURNED));
    } else if ((Drover__TaskPhase)host->leaving > task->phase) {
        enter(step, task, (Drover__TaskPhase)host->leaving);
    }
}

int apply_shutdown_follow(struct apply_step *step)
{
    int rv = 0;
    if (step->command->what_case == DROVER__COMMAND__WHAT_HOST_UP && task_record_cluster_is_held(step->record)) {
        rv = hold_returning_host(step, step->command->host_up);
    }
    rv = rv != 0 ? rv : apply_ups_host_up(step);
    bool all_left = true;
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        const Drover__HostRecord *before = step->record->hosts[i], *host = host_at(step, i);
        bool begins = before->leaving == LEAVING(NO) && host->leaving != LEAVING(NO) &&
                      host->shutdown_hold == SHUTDOWN_HOLD(NONE);
        const Drover__TaskRecord *task =
            begins ? edit_host_task(step, host->host_id) : step_task_record_active(step, host->task_id);
        if (task != NULL) {
            follow_host(step, task, before, host);
        }
        all_left &= !may_run_vms(step, host);
    }
    const Drover__TaskRecord *task = rv == 0 && all_left ? cluster_task(step) : NULL;
    if (task != NULL) {
        note_emptied(step, task);
    }
    return rv;
}
