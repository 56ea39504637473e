/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/update/update.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "consensus/events/event.h"
#include "consensus/events/event_template.h"
#include "consensus/events/legacy_record.h"
#include "consensus/events/reason.h"

#define DAY_MS UINT64_C(86400000)

const Drover__UpdatePlan *update_plan_open(const Drover__ClusterState *record)
{
    const Drover__UpdatePlan *plan = record->updates != NULL ? record->updates->plan : NULL;
    return plan != NULL && plan->ended_unix_ms == 0 ? plan : NULL;
}

const Drover__UpdateHost *update_host(const Drover__UpdatePlan *plan, uint64_t host_id)
{
    for (size_t i = 0; i < plan->n_hosts; i++) {
        if (plan->hosts[i]->host_id == host_id) {
            return plan->hosts[i];
        }
    }
    return NULL;
}

bool update_is_busy(const Drover__UpdateHost *host)
{
    return host->step >= DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES &&
           host->step <= DROVER__UPDATE_STEP__UPDATE_STEP_RETURNS;
}

const Drover__UpdateHost *update_busy_host(const Drover__UpdatePlan *plan)
{
    for (size_t i = 0; i < plan->n_hosts; i++) {
        if (update_is_busy(plan->hosts[i])) {
            return plan->hosts[i];
        }
    }
    return NULL;
}

bool update_keeps_empty(Drover__UpdateStep step)
{
    return step >= DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES && step <= DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS;
}

const Drover__UpdateHost *update_first_host(const Drover__UpdatePlan *plan)
{
    const Drover__UpdateHost *first = NULL;
    bool awaited = false;
    for (size_t i = 0; plan->options->try_days > 0 && i < plan->n_hosts; i++) {
        const Drover__UpdateHost *host = plan->hosts[i];
        if (host->drover[0] != '\0' && host->step == DROVER__UPDATE_STEP__UPDATE_STEP_DONE) {
            first = first == NULL || host->step_index < first->step_index ? host : first;
        }
        awaited |= host->drover[0] != '\0' && host->step == DROVER__UPDATE_STEP__UPDATE_STEP_WAITS;
    }
    return awaited ? first : NULL;
}

uint64_t update_trial_end(const Drover__UpdatePlan *plan)
{
    bool waits = !plan->look_only && !plan->tried && plan->problem[0] == '\0';
    const Drover__UpdateHost *first = waits ? update_first_host(plan) : NULL;
    return first != NULL ? first->step_unix_ms + plan->options->try_days * DAY_MS : 0;
}

bool update_is_ending(const Drover__UpdatePlan *plan)
{
    return plan->ended_unix_ms == 0 && plan->problem[0] != '\0';
}

/* ---- what is left of one that has stopped ------------------------------------------------ */

bool update_is_cancelled(const Drover__UpdatePlan *plan)
{
    const struct reason *problem = REASON_OF(plan, problem);
    return reason_is(problem, REASON_UPDATE_BY_HAND) || reason_is(problem, REASON_UPDATE_BY_USER);
}

/* The days are over for the Drover that the others get, or somebody has cut them short. */
static bool is_trial_behind(const Drover__UpdatePlan *plan)
{
    const Drover__UpdateHost *first = update_first_host(plan);
    if (!plan->tried) {
        return first != NULL && first->step_unix_ms < plan->ended_unix_ms && update_is_cancelled(plan);
    }
    for (size_t i = 0; first != NULL && i < plan->n_hosts; i++) {
        if (plan->hosts[i]->drover[0] != '\0' && strcmp(plan->hosts[i]->drover, first->drover) != 0) {
            return false;
        }
    }
    return true;
}

bool update_has_kept_back(const Drover__UpdateHost *host)
{
    return host->n_kept_back > 0 || legacy_record_kept_back(host) != NULL;
}

Drover__UpdateOptions update_options_left(const Drover__UpdatePlan *plan)
{
    Drover__UpdateOptions options = *plan->options;
    options.try_days = is_trial_behind(plan) ? 0 : options.try_days;
    return options;
}

const char *update_command(const Drover__UpdateOptions *options, char ret_text[UPDATE_COMMAND_SIZE])
{
    return event_template_command(options, ret_text);
}

static bool find_left_in_events(const Drover__ClusterState *record, struct update_left *ret_left)
{
    for (size_t i = record->n_events; i > 0; i--) {
        const Drover__Event *event = record->events[i - 1];
        bool by_hand = strcmp(event->kind, UPDATE_CANCELLED) == 0;
        if (strcmp(event->kind, "update.done") == 0) {
            return false;
        }
        if (!by_hand && strcmp(event->kind, UPDATE_STOPPED) != 0) {
            continue;
        }
        struct legacy_event_storage storage;
        const Drover__EventArguments *arguments = event_read(event, &storage);
        if (arguments->options != NULL) { /* else only a check has failed */
            *ret_left =
                (struct update_left){.options = *arguments->options, .unix_ms = event->unix_ms, .by_hand = by_hand};
            const struct reason why =
                by_hand ? *REASON(UPDATE_BY_HAND) : reason_from_host(arguments->host, arguments->reason);
            (void)snprintf(ret_left->reason, sizeof(ret_left->reason), "%s", REASON_SHOWN(&why));
            return true;
        }
    }
    return false;
}

bool update_find_left(const Drover__ClusterState *record, struct update_left *ret_left)
{
    const Drover__UpdatePlan *plan = record->updates != NULL ? record->updates->plan : NULL;
    if (plan != NULL && plan->look_only) {
        return find_left_in_events(record, ret_left);
    }
    if (plan == NULL || plan->problem[0] == '\0') {
        return false;
    }
    *ret_left = (struct update_left){
        .options = update_options_left(plan), .unix_ms = plan->ended_unix_ms, .by_hand = update_is_cancelled(plan)};
    (void)snprintf(ret_left->reason, sizeof(ret_left->reason), "%s", REASON_TEXT(plan, problem));
    return true;
}

/* ---- by the clock -------------------------------------------------------------------------- */

static bool ended_in_trial(const Drover__ClusterState *record)
{
    const Drover__UpdatePlan *plan = record->updates->plan;
    if (!plan->look_only) {
        bool installed = false;
        for (size_t i = 0; i < plan->n_hosts; i++) {
            installed |=
                plan->hosts[i]->drover[0] != '\0' && plan->hosts[i]->step >= DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS;
        }
        return installed && plan->options->try_days > 0 && !plan->tried;
    }
    for (size_t i = record->n_events; i > 0 && strcmp(record->events[i - 1]->kind, "update.begun") != 0; i--) {
        if (strcmp(record->events[i - 1]->kind, "update.first") == 0) {
            return true;
        }
    }
    return false;
}

bool update_schedule_is_suspended(const Drover__ClusterState *record)
{
    const Drover__UpdatePlan *plan = record->updates != NULL ? record->updates->plan : NULL;
    struct update_left left;
    if (plan != NULL && plan->look_only && record->level >= UPDATE_SUSPENDED_LEVEL) {
        return record->updates->suspended;
    }
    return update_find_left(record, &left) && record->updates->times != NULL &&
           record->updates->times->set_unix_ms <= left.unix_ms && (left.by_hand || left.options.try_days > 0) &&
           ended_in_trial(record);
}

/* Minutes count from midnight, also on a day of 23 or 25 hours, as they do for the leader. */
uint64_t update_next_time(const Drover__UpdateTimes *times, uint64_t now_unix_ms)
{
    time_t now = (time_t)(now_unix_ms / 1000);
    struct tm today = {0};
    for (int days = 0; days <= 7 && localtime_r(&now, &today) != NULL; days++) {
        struct tm day = {
            .tm_year = today.tm_year, .tm_mon = today.tm_mon, .tm_mday = today.tm_mday + days, .tm_isdst = -1};
        time_t at = mktime(&day) + (time_t)times->minute * 60;
        if (at > now && (times->day == UPDATE_EACH_DAY || (uint32_t)day.tm_wday == times->day)) {
            return (uint64_t)at * 1000;
        }
    }
    return 0;
}

bool update_checks_are_failing(const Drover__HostRecord *host, uint64_t now_unix_ms)
{
    return host->updates != NULL && host->updates->problem[0] != '\0' && host->updates->checked_unix_ms != 0 &&
           host->updates->checked_unix_ms + 3 * DAY_MS <= now_unix_ms;
}

/* ---- drills -------------------------------------------------------------------------------- */

const Drover__UpdateHost *update_drilled_host(const Drover__ClusterState *record)
{
    const Drover__UpdatePlan *plan = update_plan_open(record);
    const Drover__UpdateHost *host = plan != NULL ? update_busy_host(plan) : NULL;
    return host != NULL && host->drill != DROVER__DRILL_STEP__DRILL_STEP_NONE ? host : NULL;
}

uint64_t update_drill_vm(const Drover__ClusterState *record)
{
    return record->updates != NULL ? record->updates->drill_vm_id : 0;
}

const Drover__Drill *update_last_drill(const Drover__ClusterState *record, uint64_t host_id)
{
    const Drover__Drill *last = NULL;
    for (size_t i = 0; record->updates != NULL && i < record->updates->n_drills; i++) {
        last = record->updates->drills[i]->host_id == host_id ? record->updates->drills[i] : last;
    }
    return last;
}

const Drover__Drill *update_worst_drill(const Drover__ClusterState *record)
{
    const Drover__Drill *worst = NULL;
    for (size_t h = 0; h < record->n_hosts; h++) {
        const Drover__Drill *last = update_last_drill(record, record->hosts[h]->host_id);
        if (last != NULL && last->took_ms == 0) {
            return last;
        }
        worst = last != NULL && (worst == NULL || last->took_ms > worst->took_ms) ? last : worst;
    }
    return worst;
}

uint64_t update_drill_seconds(uint64_t took_ms)
{
    return took_ms / 1000 + (took_ms % 1000 != 0);
}
