/* SPDX-License-Identifier: Apache-2.0 */
/* Updates of all hosts, one after the other: what people order, what the leader decides, and what hosts say (consensus/state/update/update.h). */
#include "consensus/commands/update/apply_update.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/step/step_task.h"
#include "consensus/commands/update/apply_drill.h"
#include "consensus/events/legacy_record.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/update/update.h"

#define BROKEN(...) (error_set(err, DROVER_EMALFORMED, __VA_ARGS__), false)
#define STAYS_MAX   64u
#define STAYS_TOLD  5u
#define DAY_MINUTES 1440u

/* ---- records ----------------------------------------------------------------------- */

Drover__Updates *apply_update_edit(struct apply_step *step)
{
    if (step->updates == NULL) {
        if (step->record->updates != NULL) {
            step->updates = record_copy(step->record->updates);
        } else if ((step->updates = malloc(sizeof(*step->updates))) != NULL) {
            drover__updates__init(step->updates);
        }
        step->no_memory |= step->updates == NULL;
    }
    return step->updates;
}

/* The plan that goes on, to be changed; NULL: no memory. */
static Drover__UpdatePlan *edit_plan(struct apply_step *step)
{
    Drover__Updates *updates = apply_update_edit(step);
    return updates != NULL ? updates->plan : NULL;
}

Drover__UpdateHost *apply_update_host(Drover__UpdatePlan *plan, uint64_t host_id)
{
    return (Drover__UpdateHost *)(uintptr_t)update_host(plan, host_id); /* the plan is the step's own */
}

static void take_texts(struct apply_step *step, size_t *count, char ***list, char *const *from, size_t from_count,
                       size_t most)
{
    for (size_t i = 0; i < *count; i++) {
        free((*list)[i]);
    }
    free(*list);
    *count = 0;
    from_count = from_count < most ? from_count : most;
    *list = from_count > 0 ? calloc(from_count, sizeof(char *)) : NULL;
    step->no_memory |= from_count > 0 && *list == NULL;
    for (size_t i = 0; *list != NULL && i < from_count; i++) {
        char text[ERROR_TEXT_SIZE];
        text_for_people(from[i], text, sizeof(text));
        (*list)[i] = strdup(text);
        if ((*list)[i] == NULL) {
            step->no_memory = true;
            return;
        }
        (*count)++;
    }
}

/* ---- steps ------------------------------------------------------------------------- */

static void enter(struct apply_step *step, Drover__UpdatePlan *plan, Drover__UpdateHost *host, Drover__UpdateStep next)
{
    host->step = next;
    host->step_index = step->index;
    host->step_unix_ms = step->command->at_unix_ms;
    record_clear_string(&plan->waits_for);
    plan->waits_unix_ms = 0;
}

static int keep_empty(struct apply_step *step, uint64_t host_id, bool empty)
{
    const Drover__HostRecord *before = step_host(step, host_id);
    if (before == NULL || !!before->draining == empty) {
        return 0;
    }
    if (step->record->level >= 4 && before->drain != NULL) {
        return 0; /* an administrator has asked for maintenance mode, and may power the host off */
    }
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    host->draining = empty;
    return 0;
}

/* No host has its turn any more. */
static int end(struct apply_step *step, Drover__UpdatePlan *plan, const struct reason *problem)
{
    const Drover__UpdateHost *busy = update_busy_host(plan);
    plan->ended_unix_ms = step->command->at_unix_ms;
    record_clear_string(&plan->waits_for);
    STEP_SET_REASON(step, plan, problem, problem);
    return busy != NULL && update_keeps_empty(busy->step) ? keep_empty(step, busy->host_id, false) : 0;
}

/* Both events are mailed. The command has one of its own, as a long problem fills an event. `reporter` NULL: the leader. */
static int stop(struct apply_step *step, Drover__UpdatePlan *plan, uint64_t host_id, const char *reporter,
                const char *problem)
{
    const struct reason reported = reason_from_host(reporter, problem);
    int rv = end(step, plan, reporter != NULL ? &reported : REASON_REPORTED(problem));
    if (plan->look_only) {
        step_event(step, EVENT_UPDATE_CHECK_FAILED, STEP_SUBJECT(.host_id = host_id), .host = reporter,
                   .reason = problem);
        return rv;
    }
    const Drover__UpdateOptions left = update_options_left(plan);
    step_event(step, EVENT_UPDATE_STOPPED, STEP_SUBJECT(.host_id = host_id), .host = reporter, .reason = problem,
               .options = &left);
    step_event(step, EVENT_UPDATE_RESUMABLE, STEP_CLUSTER, .options = &left);
    return rv;
}

static bool all_done(const Drover__UpdatePlan *plan)
{
    for (size_t i = 0; i < plan->n_hosts; i++) {
        if (plan->hosts[i]->step != DROVER__UPDATE_STEP__UPDATE_STEP_DONE) {
            return false;
        }
    }
    return true;
}

/* Names the first host on which apt has kept packages back. */
static void add_kept_back(const struct apply_step *step, const Drover__UpdatePlan *plan,
                          struct event_arguments *arguments)
{
    for (size_t i = 0; i < plan->n_hosts && arguments->host == NULL; i++) {
        const Drover__UpdateHost *host = plan->hosts[i];
        if (step_host(step, host->host_id) != NULL && update_has_kept_back(host)) {
            arguments->host = step_host_name_of(step, host->host_id);
            arguments->names = host->kept_back;
            arguments->truncated = host->n_kept_back >= UPDATE_KEPT_BACK_MAX;
            arguments->name_count = host->n_kept_back - arguments->truncated;
            arguments->reason = host->n_kept_back == 0 ? legacy_record_kept_back(host) : NULL;
        }
    }
}

/* Adds the cluster's hosts that the plan lacks. */
static int add_hosts(const struct apply_step *step, Drover__UpdatePlan *plan)
{
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        Drover__UpdateHost host = DROVER__UPDATE_HOST__INIT;
        host.host_id = step->record->hosts[i]->host_id;
        host.step_index = step->index;
        host.step_unix_ms = step->command->at_unix_ms;
        if (update_host(plan, host.host_id) != NULL) {
            continue;
        }
        Drover__UpdateHost **grown = reallocarray(plan->hosts, plan->n_hosts + 1, sizeof(Drover__UpdateHost *));
        if (grown == NULL) {
            return -ENOMEM;
        }
        plan->hosts = grown;
        grown[plan->n_hosts] = record_copy(&host);
        if (grown[plan->n_hosts] == NULL) {
            return -ENOMEM;
        }
        plan->n_hosts++;
    }
    return 0;
}

static int finish(struct apply_step *step, Drover__UpdatePlan *plan)
{
    unsigned updated = 0, packages = 0, total = 0;
    bool follows_members = step->record->level >= 4;
    /* New hosts join between two turns: a failed check ends the plan, which would undrain a host that installs. */
    if (follows_members && update_busy_host(plan) == NULL && add_hosts(step, plan) != 0) {
        return -ENOMEM;
    }
    if (plan->look_only || !all_done(plan)) {
        return update_is_ending(plan) ? end(step, plan, REASON_OF(plan, problem)) : 0;
    }
    for (size_t i = 0; i < plan->n_hosts; i++) {
        if (follows_members && step_host(step, plan->hosts[i]->host_id) == NULL) {
            continue;
        }
        total++;
        updated += plan->hosts[i]->package_count > 0 || plan->hosts[i]->reboot[0] != '\0';
        packages += plan->hosts[i]->package_count;
    }
    struct event_arguments arguments = {.count = updated, .total = total, .packages = packages};
    add_kept_back(step, plan, &arguments);
    step_event_add(step, updated == 0 && arguments.host == NULL ? EVENT_UPDATE_NOT_NEEDED : EVENT_UPDATE_DONE,
                   STEP_CLUSTER, &arguments);
    return end(step, plan, NULL);
}

/* ---- people, and the clock ------------------------------------------------------------ */

static int check_options(struct apply_step *step, const Drover__UpdateOptions *options)
{
    if (options != NULL && options->try_days > UPDATE_TRY_DAYS_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "update_trial_invalid",
                           "the trial of a new release on one host can last at most %u days", UPDATE_TRY_DAYS_MAX);
    }
    if (options != NULL && options->debian != 0 && options->debian != UPDATE_DEBIAN) {
        return step_refuse(step, DROVER_EBADINPUT, "debian_release_unsupported",
                           "hosts can be upgraded only to Debian %u", UPDATE_DEBIAN);
    }
    if (options != NULL && options->debian != 0 && options->security) {
        return step_refuse(step, DROVER_EBADINPUT, "update_options_conflict",
                           "a Debian upgrade replaces all packages: omit --security");
    }
    return 0;
}

static int refuse_ending(struct apply_step *step, const Drover__UpdatePlan *plan, int error)
{
    const Drover__UpdateHost *busy = update_busy_host(plan);
    char name[STEP_NAME_SIZE];
    return step_refuse(
        step, error, "update_ending",
        "the last update was cancelled, but host %s is still %s: wait, or abandon it with 'drover node undrain'",
        step_host_name(step, busy != NULL ? busy->host_id : 0, name),
        busy != NULL && busy->step == DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS ? "installing" : "rebooting");
}

static int refuse_second(struct apply_step *step, const Drover__UpdatePlan *open)
{
    char until[TEXT_TIME_SIZE], name[STEP_NAME_SIZE];
    if (update_is_ending(open)) {
        return refuse_ending(step, open, DROVER_EINUSE);
    }
    if (update_trial_end(open) == 0) {
        return step_refuse(step, DROVER_EINUSE, "update_in_progress",
                           "a rolling update is already running: see 'drover cluster update --status'");
    }
    text_time(update_trial_end(open), until);
    return step_refuse(step, DROVER_EINUSE, "update_in_trial",
                       "a rolling update is already running: the new release is on trial on host %s until %s. 'drover "
                       "cluster update --cancel' ends the trial",
                       step_host_name(step, update_first_host(open)->host_id, name), until);
}

static int check_begin(struct apply_step *step, const Drover__UpdateBegin *order)
{
    const Drover__UpdatePlan *open = update_plan_open(step->record);
    bool agreed = order->look_only || (order->options != NULL && order->options->two_hosts);
    if (open != NULL && !open->look_only) { /* whoever wanted to know what there is may have gone */
        return refuse_second(step, open);
    }
    if (step->record->n_hosts == 2 && !agreed) {
        return step_refuse(step, DROVER_EWRONGSTATE, "update_needs_two_hosts_option",
                           "while one of two hosts is being updated, the VMs of the other cannot fail over: add "
                           "--two-hosts to accept this");
    }
    return check_options(step, order->options);
}

static Drover__UpdatePlan *plan_new(struct apply_step *step, const Drover__UpdateBegin *order)
{
    static const Drover__UpdateOptions none = DROVER__UPDATE_OPTIONS__INIT;
    Drover__UpdatePlan *plan = malloc(sizeof(*plan));
    if (plan == NULL) {
        return NULL;
    }
    drover__update_plan__init(plan);
    plan->index = step->index;
    plan->begun_unix_ms = step->command->at_unix_ms;
    plan->look_only = order->look_only;
    plan->ahead = order->look_only && order->by_time;
    plan->options = record_copy(order->options != NULL ? order->options : &none);
    if (plan->options == NULL || add_hosts(step, plan) != 0) {
        record_free(plan);
        return NULL;
    }
    return plan;
}

int apply_update_begin(struct apply_step *step, const Drover__UpdateBegin *order)
{
    int rv = check_begin(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__Updates *updates = apply_update_edit(step);
    Drover__UpdatePlan *plan = updates != NULL ? plan_new(step, order) : NULL;
    if (plan == NULL) {
        return -ENOMEM;
    }
    updates->suspended =
        order->look_only && step->record->level >= UPDATE_SUSPENDED_LEVEL && update_schedule_is_suspended(step->record);
    record_free(updates->plan);
    updates->plan = plan;
    if (order->by_time && updates->times != NULL) {
        *(order->look_only ? &updates->times->told_unix_ms : &updates->times->begun_unix_ms) =
            step->command->at_unix_ms;
    }
    if (!order->look_only) {
        step_task_begin(step, &plan->run);
        step_event(step, EVENT_UPDATE_BEGUN, STEP_CLUSTER, .options = plan->options);
    }
    return step->no_memory ? -ENOMEM : 0;
}

/* What it was told can't be taken back, and no VM may come to it meanwhile. A drill before its reset has told it nothing of that kind. */
static bool is_under_way(const struct apply_step *step, const Drover__UpdateHost *host)
{
    const Drover__HostRecord *record = step_host(step, host->host_id);
    bool goes =
        host->step == DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS &&
        (host->drill == DROVER__DRILL_STEP__DRILL_STEP_NONE || host->drill == DROVER__DRILL_STEP__DRILL_STEP_RESETS);
    return record != NULL && record->draining && (goes || host->step == DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS);
}

int apply_update_drain_failed(struct apply_step *step, uint64_t host_id, const struct reason *why)
{
    const Drover__UpdatePlan *open = update_plan_open(step->record);
    const Drover__UpdateHost *busy = open != NULL ? update_busy_host(open) : NULL;
    if (busy == NULL || busy->host_id != host_id || busy->step != DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES) {
        return 0;
    }
    Drover__UpdatePlan *plan = edit_plan(step);
    if (plan == NULL) {
        return -ENOMEM;
    }
    int rv = end(step, plan, why);
    const Drover__UpdateOptions left = update_options_left(plan);
    step_event(step, EVENT_UPDATE_STOPPED, STEP_SUBJECT(.host_id = host_id), .why = why, .options = &left);
    step_event(step, EVENT_UPDATE_RESUMABLE, STEP_CLUSTER, .options = &left);
    return rv;
}

int apply_update_end(struct apply_step *step, const Drover__UpdateEnd *order)
{
    const Drover__UpdatePlan *open = update_plan_open(step->record);
    const char *by = step->command->by;
    int rv = 0;
    (void)order;
    if (open == NULL) {
        bool timed = step->record->updates != NULL && step->record->updates->times != NULL;
        return step_refuse(step, DROVER_EWRONGSTATE, "update_not_running", "no rolling update is running%s",
                           timed ? ": 'drover cluster update --every never' disables scheduled updates" : "");
    }
    if (update_is_ending(open)) {
        return refuse_ending(step, open, DROVER_EWRONGSTATE);
    }
    Drover__UpdatePlan *plan = edit_plan(step);
    if (plan == NULL) {
        return -ENOMEM;
    }
    const Drover__UpdateHost *busy = update_busy_host(plan);
    const struct reason *cancelled = by[0] != '\0' ? REASON_WITH(UPDATE_BY_USER, by) : REASON(UPDATE_BY_HAND);
    if (busy != NULL && is_under_way(step, busy)) {
        STEP_SET_REASON(step, plan, problem, cancelled);
    } else {
        rv = end(step, plan, cancelled);
    }
    if (!plan->look_only) {
        const Drover__UpdateOptions left = update_options_left(plan);
        step_event(step, EVENT_UPDATE_CANCELLED, STEP_CLUSTER, .options = &left);
    }
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}

int apply_update_times(struct apply_step *step, const Drover__UpdateTimesSet *order)
{
    const Drover__UpdateTimes *times = order->times;
    if (times != NULL && (times->day > UPDATE_EACH_DAY || times->minute >= DAY_MINUTES)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "update_schedule_invalid", "every",
                                 "the update schedule needs a day of the week and a time from 00:00 to 23:59");
    }
    if (times != NULL && times->options != NULL && times->options->debian != 0) {
        return step_refuse(step, DROVER_EBADINPUT, "update_options_conflict",
                           "a Debian upgrade cannot be scheduled: omit --every");
    }
    int rv = check_options(step, times != NULL ? times->options : NULL);
    if (rv != 0) {
        return rv;
    }
    if (times != NULL && step->record->n_hosts == 2 && (times->options == NULL || !times->options->two_hosts)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "update_needs_two_hosts_option",
                           "while one of two hosts is being updated, the VMs of the other cannot fail over: add "
                           "--two-hosts to accept this");
    }
    Drover__Updates *updates = apply_update_edit(step);
    if (updates == NULL) {
        return -ENOMEM;
    }
    updates->suspended = false;
    record_free(updates->times);
    updates->times = times != NULL ? record_copy(times) : NULL;
    if (times != NULL && updates->times == NULL) {
        return -ENOMEM;
    }
    if (times != NULL) {
        updates->times->set_unix_ms = step->command->at_unix_ms;
        updates->times->told_unix_ms = updates->times->begun_unix_ms = 0;
        step_event(step, EVENT_UPDATE_SCHEDULE_SET, STEP_CLUSTER, .weekday = times->day, .minute = times->minute,
                   .options = times->options);
    } else {
        step_event(step, EVENT_UPDATE_SCHEDULE_REMOVED, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- the leader -------------------------------------------------------------------------- */

/* People hear a day before what will happen: the event is mailed. */
static void tell_ahead(struct apply_step *step, const Drover__UpdatePlan *plan)
{
    unsigned packages = 0, reboots = 0;
    for (size_t i = 0; i < plan->n_hosts; i++) {
        packages += plan->hosts[i]->package_count;
        reboots += plan->hosts[i]->reboot[0] != '\0';
    }
    if (packages + reboots > 0) {
        step_event(step, EVENT_UPDATE_TOMORROW, STEP_CLUSTER, .packages = packages, .reboots = reboots,
                   .options = plan->options, .names = plan->stays,
                   .name_count = plan->n_stays < STAYS_TOLD ? plan->n_stays : STAYS_TOLD);
    }
}

/* Whether the leader may do that; what only a host can say is none of it. */
static bool may_follow(Drover__UpdateStep from, Drover__UpdateStep to)
{
    switch (from) {
    case DROVER__UPDATE_STEP__UPDATE_STEP_WAITS:
        return to == DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES;
    case DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES:
        return to == DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS;
    case DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLED:
        return to == DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS;
    case DROVER__UPDATE_STEP__UPDATE_STEP_RETURNS:
        return to == DROVER__UPDATE_STEP__UPDATE_STEP_DONE;
    default:
        return false;
    }
}

/* It goes on to reboot, in another way. */
static int turn_drill(struct apply_step *step, Drover__UpdatePlan *plan, Drover__UpdateHost *host,
                      const Drover__UpdateTurn *order)
{
    bool resets = order->drill == DROVER__DRILL_STEP__DRILL_STEP_RESETS;
    if (resets ? host->drill != DROVER__DRILL_STEP__DRILL_STEP_READY
               : order->drill != DROVER__DRILL_STEP__DRILL_STEP_NONE) {
        return step_refuse(step, DROVER_ECONFLICT, "drill_changed", "the drill has already advanced to another step");
    }
    enter(step, plan, host, DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS);
    if (resets) {
        return apply_drill_reset(step, host);
    }
    apply_drill_give_up(step, host, REASON_REPORTED(order->note));
    return 0;
}

/* What they looked at is days old. */
static void look_again(struct apply_step *step, Drover__UpdatePlan *plan)
{
    plan->tried = true;
    for (size_t i = 0; i < plan->n_hosts; i++) {
        if (plan->hosts[i]->step == DROVER__UPDATE_STEP__UPDATE_STEP_WAITS) {
            enter(step, plan, plan->hosts[i], DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS);
        }
    }
}

static int turn_host(struct apply_step *step, Drover__UpdatePlan *plan, const Drover__UpdateTurn *order)
{
    Drover__UpdateHost *host = apply_update_host(plan, order->host_id);
    const Drover__HostRecord *record = step_host(step, order->host_id);
    const Drover__UpdateHost *busy = update_busy_host(plan);
    if (record == NULL) { /* it was removed: there is nothing to wait for */
        host->drill = DROVER__DRILL_STEP__DRILL_STEP_NONE;
        record_clear_string(&host->drover);
        enter(step, plan, host, DROVER__UPDATE_STEP__UPDATE_STEP_DONE);
        return finish(step, plan);
    }
    if (host->step_index == order->step_index && host->drill != DROVER__DRILL_STEP__DRILL_STEP_NONE) {
        return turn_drill(step, plan, host, order);
    }
    if (host->step_index != order->step_index || !may_follow(host->step, order->step) ||
        (busy != NULL && busy != host)) {
        return step_refuse(step, DROVER_ECONFLICT, "update_changed", "the update has already advanced to another step");
    }
    enter(step, plan, host, order->step);
    if (order->step == DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES) {
        step_event(step, EVENT_UPDATE_HOST_BEGUN, STEP_SUBJECT(.host_id = host->host_id), .host = record->name);
        return keep_empty(step, host->host_id, true);
    }
    if (order->step == DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS) {
        step_set_string(step, &host->boot_id, record->boot_id);
        return order->drill == DROVER__DRILL_STEP__DRILL_STEP_PREPARES ? apply_drill_begin(step, host) : 0;
    }
    if (update_trial_end(plan) != 0 && update_first_host(plan) == host) {
        step_event(step, EVENT_UPDATE_TRIAL_BEGUN, STEP_SUBJECT(.host_id = host->host_id), .host = record->name,
                   .version = host->drover, .days = plan->options->try_days, .unix_ms = update_trial_end(plan));
    }
    return finish(step, plan);
}

int apply_update_turn(struct apply_step *step, const Drover__UpdateTurn *order)
{
    const Drover__UpdatePlan *open = update_plan_open(step->record);
    if (open == NULL || open->index != order->plan_index ||
        (order->host_id != 0 && update_host(open, order->host_id) == NULL)) {
        return step_refuse(step, DROVER_ECONFLICT, "update_ended", "this rolling update has ended");
    }
    Drover__UpdatePlan *plan = edit_plan(step);
    if (plan == NULL) {
        return -ENOMEM;
    }
    int rv = 0;
    if (order->problem[0] != '\0') {
        rv = stop(step, plan, order->host_id, NULL, order->problem);
    } else if (order->waits_for[0] != '\0') {
        step_set_text(step, &plan->waits_for, order->waits_for);
        plan->waits_unix_ms = step->command->at_unix_ms;
    } else if (order->looked && plan->look_only) {
        take_texts(step, &plan->n_stays, &plan->stays, order->stays, order->n_stays, STAYS_MAX);
        if (plan->ahead) {
            tell_ahead(step, plan);
        }
        rv = end(step, plan, NULL);
    } else if (order->tried && !plan->tried) {
        look_again(step, plan);
    } else if (order->host_id != 0) {
        rv = turn_host(step, plan, order);
    }
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}

/* ---- hosts ------------------------------------------------------------------------------- */

static int take_word(struct apply_step *step, Drover__UpdatePlan *plan, Drover__UpdateHost *host,
                     const Drover__UpdateWord *order)
{
    const char *name = step_host(step, host->host_id)->name;
    take_texts(step, &host->n_notes, &host->notes, order->notes, order->n_notes, UPDATE_NOTES_MAX);
    take_texts(step, &host->n_kept_back, &host->kept_back, order->kept_back, order->n_kept_back, UPDATE_KEPT_BACK_MAX);
    if (host->step == DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS) {
        bool nothing = order->package_count == 0 && order->reboot[0] == '\0';
        host->package_count = order->package_count;
        take_texts(step, &host->n_packages, &host->packages, order->packages, order->n_packages, UPDATE_PACKAGES_MAX);
        step_set_text(step, &host->reboot, order->reboot);
        step_set_text(step, &host->drover, order->drover);
        enter(step, plan, host,
              nothing ? DROVER__UPDATE_STEP__UPDATE_STEP_DONE : DROVER__UPDATE_STEP__UPDATE_STEP_WAITS);
        return finish(step, plan);
    }
    if (host->step == DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS) {
        step_event(step, EVENT_UPDATE_INSTALLED, STEP_SUBJECT(.host_id = host->host_id), .host = name,
                   .reason = order->reboot, .cancelled = update_is_ending(plan));
        step_set_text(step, &host->reboot, order->reboot);
        if (order->reboot[0] != '\0') {
            enter(step, plan, host, DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLED);
            return finish(step, plan);
        }
    }
    if (host->drill != DROVER__DRILL_STEP__DRILL_STEP_NONE && apply_drill_back(step, host) != 0) {
        return -ENOMEM;
    }
    enter(step, plan, host,
          update_is_ending(plan) ? DROVER__UPDATE_STEP__UPDATE_STEP_DONE : DROVER__UPDATE_STEP__UPDATE_STEP_RETURNS);
    int rv = keep_empty(step, host->host_id, false);
    return rv != 0 ? rv : finish(step, plan);
}

/* It is ready for its reset, or can't do that: then it reboots as without a drill. */
static void take_drill_word(struct apply_step *step, Drover__UpdatePlan *plan, Drover__UpdateHost *host,
                            const Drover__UpdateWord *order)
{
    enter(step, plan, host, DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS);
    if (order->problem[0] == '\0' && host->drill == DROVER__DRILL_STEP__DRILL_STEP_PREPARES) {
        host->drill = DROVER__DRILL_STEP__DRILL_STEP_READY;
    } else {
        apply_drill_give_up(step, host, REASON_REPORTED(order->problem));
    }
}

int apply_update_word(struct apply_step *step, const Drover__UpdateWord *order)
{
    const Drover__UpdatePlan *open = update_plan_open(step->record);
    const Drover__UpdateHost *before =
        open != NULL && open->index == order->plan_index ? update_host(open, order->host_id) : NULL;
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    bool its = before != NULL && before->step_index == order->step_index &&
               (before->step == DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS ||
                before->step == DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS ||
                before->step == DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS);
    if (!its) {
        return step_refuse(step, DROVER_ECONFLICT, "update_step_ended", "this update step has already ended");
    }
    Drover__UpdatePlan *plan = edit_plan(step);
    if (plan == NULL) {
        return -ENOMEM;
    }
    if (before->drill != DROVER__DRILL_STEP__DRILL_STEP_NONE &&
        strcmp(before->boot_id, step_host(step, order->host_id)->boot_id) == 0) {
        take_drill_word(step, plan, apply_update_host(plan, order->host_id), order);
    } else if (order->problem[0] != '\0') {
        rv = stop(step, plan, order->host_id, step_host_name_of(step, order->host_id), order->problem);
    } else {
        rv = take_word(step, plan, apply_update_host(plan, order->host_id), order);
    }
    return rv != 0 ? rv : step->no_memory ? -ENOMEM : 0;
}

/* ---- judged ------------------------------------------------------------------------------ */

bool apply_updates_valid(const Drover__ClusterState *record, struct error *err)
{
    const Drover__UpdatePlan *plan = record->updates != NULL ? record->updates->plan : NULL;
    unsigned busy = 0;
    if (plan != NULL && plan->options == NULL) {
        return BROKEN("an update has no options");
    }
    if (record->updates != NULL && record->updates->n_drills > UPDATE_DRILLS_MAX) {
        return BROKEN("too many drill records");
    }
    for (size_t i = 0; plan != NULL && i < plan->n_hosts; i++) {
        if (plan->hosts[i]->step < DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS ||
            plan->hosts[i]->step > DROVER__UPDATE_STEP__UPDATE_STEP_DONE ||
            update_host(plan, plan->hosts[i]->host_id) != plan->hosts[i]) {
            return BROKEN("a host is updated twice, or in an unknown way");
        }
        if (plan->hosts[i]->drill != DROVER__DRILL_STEP__DRILL_STEP_NONE &&
            (plan->hosts[i]->step != DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS ||
             (unsigned)plan->hosts[i]->drill > DROVER__DRILL_STEP__DRILL_STEP_RESETS)) {
            return BROKEN("a host has a drill outside its reboot step");
        }
        busy += plan->ended_unix_ms == 0 && update_is_busy(plan->hosts[i]);
    }
    return busy <= 1 || BROKEN("%u hosts are updated at once", busy);
}
