/* SPDX-License-Identifier: Apache-2.0 */
/* /updates: all hosts are updated, one after the other. */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "consensus/commands/command.h"
#include "consensus/events/event.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/preflight.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/level_wait.h"
#include "consensus/state/update/update.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/json/json_alert.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/update/update_handlers.h"

#define SHORT_DAY 3u /* letters: "sat" */
#define WHEN_SIZE 64u
#define SUSPENDED "none, because a trial did not finish: run an update, or set the schedule again"

static const char *const days[] = {"sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "day"};

/* ---- shown ------------------------------------------------------------------------- */

static json_t *texts_json(char *const *texts, size_t count)
{
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, json_text(texts[i]));
    }
    return list;
}

/* "Sat 2026-12-26 02:00 CET": the clock of updates is that of the host that leads. */
static const char *when_text(uint64_t unix_ms, char ret_text[WHEN_SIZE])
{
    time_t at = (time_t)(unix_ms / 1000);
    struct tm parts = {0};
    if (localtime_r(&at, &parts) == NULL || strftime(ret_text, WHEN_SIZE, "%a %Y-%m-%d %H:%M %Z", &parts) == 0) {
        ret_text[0] = '\0';
    }
    return ret_text;
}

/* What does not change until its turn speaks for a drill (node-agent/decide/update/drill_plan.c has the rest). */
static bool may_be_reset(const struct cluster_state *state, const Drover__UpdatePlan *plan, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(state, host_id);
    return !plan->options->no_drill && cluster_state_view(state)->n_hosts > 2 && host != NULL && !host->witness &&
           host->watchdog_ms != 0;
}

static json_t *host_json(const struct cluster_state *state, const Drover__UpdatePlan *plan,
                         const Drover__UpdateHost *host)
{
    static const char *const steps[] = {[DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS] = "looks",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_WAITS] = "waits",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_EMPTIES] = "empties",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS] = "installs",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLED] = "installed",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS] = "reboots",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_RETURNS] = "returns",
                                        [DROVER__UPDATE_STEP__UPDATE_STEP_DONE] = "done"};
    const char *name = json_host_name(state, host->host_id);
    const char *step = plan->ended_unix_ms != 0 && update_is_busy(host) ? "stopped" : steps[host->step];
    return json_pack("{s:s, s:s, s:I, s:i, s:o, s:o, s:o, s:b, s:b}", "node", name != NULL ? name : "", "state", step,
                     "since_unix_ms", (json_int_t)host->step_unix_ms, "package_count", (int)host->package_count,
                     "packages", texts_json(host->packages, host->n_packages), "reboot", json_text(host->reboot),
                     "notes", texts_json(host->notes, host->n_notes), "may_drill",
                     may_be_reset(state, plan, host->host_id), "kept_back", update_has_kept_back(host));
}

static const char *state_text(const Drover__UpdatePlan *plan)
{
    return plan == NULL               ? "none"
           : plan->problem[0] != '\0' ? "stopped"
           : plan->ended_unix_ms == 0 ? (plan->look_only ? "looking" : "updating")
           : plan->look_only          ? "looked"
                                      : "done";
}

static json_t *options_into(json_t *object, const Drover__UpdateOptions *options)
{
    static const Drover__UpdateOptions none = DROVER__UPDATE_OPTIONS__INIT;
    char command[UPDATE_COMMAND_SIZE];
    options = options != NULL ? options : &none;
    json_t *more =
        json_pack("{s:b, s:b, s:b, s:b, s:i, s:i, s:s}", "security", options->security, "two_hosts", options->two_hosts,
                  "stop_vms", options->stop_vms, "no_drill", options->no_drill, "try_days", (int)options->try_days,
                  "debian", (int)options->debian, "command", update_command(options, command));
    (void)json_object_update(object, more);
    json_decref(more);
    return object;
}

static json_t *times_json(const struct api_call *call)
{
    const Drover__Updates *updates = cluster_state_view(api_state(call))->updates;
    const Drover__UpdateTimes *times = updates != NULL ? updates->times : NULL;
    char text[32], when[WHEN_SIZE];
    if (times == NULL) {
        return json_null();
    }
    bool suspended = update_schedule_is_suspended(cluster_state_view(api_state(call)));
    uint64_t next_ms = suspended ? 0 : update_next_time(times, api_now_ms(call->core));
    (void)snprintf(text, sizeof(text), "%s %02u:%02u", days[times->day], (unsigned)times->minute / 60,
                   (unsigned)times->minute % 60);
    return options_into(json_pack("{s:s, s:I, s:s}", "every", text, "next_unix_ms", (json_int_t)next_ms, "next",
                                  suspended ? SUSPENDED : when_text(next_ms, when)),
                        times->options);
}

static json_t *drills_json(const struct cluster_state *state)
{
    const Drover__Updates *updates = cluster_state_view(state)->updates;
    json_t *list = json_array();
    for (size_t i = 0; updates != NULL && i < updates->n_drills; i++) {
        const Drover__Drill *drill = updates->drills[i];
        const char *name = json_host_name(state, drill->host_id);
        if (name != NULL) {
            (void)json_array_append_new(
                list, json_pack("{s:s, s:I, s:o}", "node", name, "unix_ms", (json_int_t)drill->unix_ms, "took_ms",
                                drill->took_ms != 0 ? json_integer((json_int_t)drill->took_ms) : json_null()));
        }
    }
    return list;
}

static json_t *drill_json(const struct cluster_state *state, const json_t *ha)
{
    const Drover__Drill *drill = update_worst_drill(cluster_state_view(state));
    const char *name = drill != NULL ? json_host_name(state, drill->host_id) : NULL;
    if (drill != NULL && drill->took_ms == 0) {
        return json_sprintf("In the last drill of %s, the drill VM did not fail over", name);
    }
    if (drill == NULL || !json_is_true(json_object_get(ha, "on"))) {
        return json_null(); /* what was measured does not hold now */
    }
    return json_sprintf("If %s failed now, %s would be running again after %" PRIu64 " s", name,
                        json_array_size(json_object_get(ha, "not_for")) == 0 ? "all VMs" : "the VMs that HA protects",
                        update_drill_seconds(drill->took_ms));
}

static json_t *not_drilled_json(const struct cluster_state *state)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    json_t *names = json_array();
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (!record->hosts[i]->witness && update_last_drill(record, record->hosts[i]->host_id) == NULL) {
            (void)json_array_append_new(names, json_text(record->hosts[i]->name));
        }
    }
    return names;
}

/* Those that wait for their turn, as they would have it: the leader is the last. */
static json_t *order_json(const struct api_call *call, const Drover__UpdatePlan *plan)
{
    uint64_t leader_id = api_self_of(call).leader_host_id;
    json_t *names = json_array();
    for (unsigned last = 0; plan != NULL && last < 2; last++) {
        for (size_t i = 0; i < plan->n_hosts; i++) {
            const Drover__UpdateHost *host = plan->hosts[i];
            const char *name = json_host_name(api_state(call), host->host_id);
            if (name != NULL && host->step == DROVER__UPDATE_STEP__UPDATE_STEP_WAITS &&
                (host->host_id == leader_id) == (last == 1)) {
                (void)json_array_append_new(names, json_text(name));
            }
        }
    }
    return names;
}

/* The last failed migration of a VM that still has to leave that host, or to come back. */
static const Drover__Event *failed_migration(const struct cluster_state *state, const Drover__UpdateHost *host)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    bool returns = host->step == DROVER__UPDATE_STEP__UPDATE_STEP_RETURNS;
    for (size_t i = record->n_events; i > 0 && record->events[i - 1]->index > host->step_index; i--) {
        const Drover__Event *event = record->events[i - 1];
        const Drover__VmRecord *vm =
            strcmp(event->kind, "migration.aborted") == 0 ? cluster_state_vm(state, event->vm_id) : NULL;
        if (vm != NULL && (returns ? vm->home_host_id : vm->owner_host_id) == host->host_id) {
            return event;
        }
    }
    return NULL;
}

/* What keeps the plan from going on, and has not stopped it yet. */
static json_t *trouble_json(const struct cluster_state *state)
{
    const Drover__UpdatePlan *plan = update_plan_open(cluster_state_view(state));
    const Drover__UpdateHost *busy = plan != NULL ? update_busy_host(plan) : NULL;
    const Drover__Event *failed = busy != NULL ? failed_migration(state, busy) : NULL;
    for (size_t i = 0; plan != NULL && i < plan->n_hosts; i++) {
        const Drover__HostRecord *host = cluster_state_host(state, plan->hosts[i]->host_id);
        if (plan->hosts[i]->step == DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS && host != NULL &&
            host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
            return json_sprintf("host '%s' is not online: the update stops unless it is back within 5 minutes",
                                host->name);
        }
    }
    return failed != NULL ? json_text(event_text(failed, (char[ERROR_TEXT_SIZE]){0})) : json_null();
}

static bool assume_usable(const void *owner, uint64_t host_id)
{
    return true;
}

/* What would block the update that this dry run describes. Running backups and replica moves only delay it. */
static json_t *obstacle_json(const struct cluster_state *state, const Drover__UpdatePlan *plan)
{
    const struct placement_view hosts = {assume_usable, NULL};
    char why[ERROR_TEXT_SIZE];
    bool needed = false;
    for (size_t i = 0; i < plan->n_hosts; i++) {
        needed |= plan->hosts[i]->step == DROVER__UPDATE_STEP__UPDATE_STEP_WAITS;
    }
    if (needed && (!preflight_hosts(state, &hosts, 0, why) || !preflight_possible_replicas(state, why))) {
        return json_text(why);
    }
    return needed && cluster_state_view(state)->n_hosts == 2 && !plan->options->two_hosts
               ? json_string("VMs cannot fail over while one of two hosts is updated: accept this with --two-hosts")
               : json_null();
}

static json_t *left_json(const struct cluster_state *state)
{
    struct update_left left;
    if (!update_find_left(cluster_state_view(state), &left)) {
        return json_null();
    }
    return options_into(json_pack("{s:o, s:I, s:b}", "reason", json_text(left.reason), "unix_ms",
                                  (json_int_t)left.unix_ms, "by_hand", left.by_hand),
                        &left.options);
}

static json_t *upgrade_json(const Drover__ClusterState *record)
{
    char when[WHEN_SIZE];
    for (size_t i = 1; i < record->n_hosts; i++) {
        const char *first = record->hosts[0]->version, *other = record->hosts[i]->version;
        if (first[0] != '\0' && other[0] != '\0' && strcmp(first, other) != 0) {
            return json_string("the hosts run different Drover releases: see 'drover node list'");
        }
    }
    return record->level < LEVEL_NEWEST && level_wait_end(record) != 0
               ? json_sprintf("the new release's features will be enabled on %s: you can downgrade until then",
                              when_text(level_wait_end(record), when))
               : json_null();
}

/* One sentence on the update that goes on, or that somebody has ended. One that has failed is a warning. */
static json_t *summary_json(const struct cluster_state *state)
{
    const Drover__UpdatePlan *plan = update_plan_open(cluster_state_view(state));
    char when[WHEN_SIZE], command[UPDATE_COMMAND_SIZE];
    struct update_left left;
    size_t done = 0;
    if (plan == NULL || plan->look_only) {
        return update_find_left(cluster_state_view(state), &left) && left.by_hand
                   ? json_sprintf("the last update was cancelled on %s: '%s' resumes it", when_text(left.unix_ms, when),
                                  update_command(&left.options, command))
                   : upgrade_json(cluster_state_view(state));
    }
    if (update_trial_end(plan) != 0) {
        const Drover__UpdateHost *first = update_first_host(plan);
        const char *name = json_host_name(state, first->host_id);
        return json_sprintf("Drover %s is on trial on host '%s': the other hosts get no updates until %s",
                            first->drover, name != NULL ? name : "?", when_text(update_trial_end(plan), when));
    }
    for (size_t i = 0; i < plan->n_hosts; i++) {
        done += plan->hosts[i]->step == DROVER__UPDATE_STEP__UPDATE_STEP_DONE &&
                cluster_state_host(state, plan->hosts[i]->host_id) != NULL;
    }
    return json_sprintf("%s, %zu of %zu hosts done%s%s",
                        update_is_ending(plan) ? "the update was cancelled" : "a rolling update is running", done,
                        cluster_state_view(state)->n_hosts, plan->waits_for[0] != '\0' ? ": " : "", plan->waits_for);
}

static void add_alerts(json_t *list, const struct cluster_state *state)
{
    struct update_left left;
    char command[UPDATE_COMMAND_SIZE];
    json_t *trouble = trouble_json(state);
    if (json_is_string(trouble)) {
        json_alert_add(list, JSON_ALERT(.area = "update", .kind = "update_held"), "the rolling update is blocked: %s",
                       json_string_value(trouble));
    }
    json_decref(trouble);
    if (update_find_left(cluster_state_view(state), &left) && !left.by_hand) {
        json_alert_add(list, JSON_ALERT(.area = "update", .kind = "update_stopped"),
                       "the rolling update has stopped: %s", left.reason);
        json_alert_advise(list, ". Fix the cause, then resume with '%s'", update_command(&left.options, command));
    }
}

void api_update_into_cluster(const struct api_call *call, json_t *cluster)
{
    const struct cluster_state *state = api_state(call);
    (void)json_object_set_new(cluster, "drill", drill_json(state, json_object_get(cluster, "ha")));
    (void)json_object_set_new(cluster, "not_drilled", not_drilled_json(state));
    const Drover__UpdatePlan *plan = update_plan_open(cluster_state_view(state));
    (void)json_object_set_new(cluster, "updating", json_boolean(plan != NULL && !plan->look_only));
    (void)json_object_set_new(cluster, "update", summary_json(state));
    (void)json_object_set_new(cluster, "update_times", times_json(call));
    add_alerts(json_object_get(cluster, "alerts"), state);
}

static json_t *updates_json(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__Updates *updates = cluster_state_view(state)->updates;
    const Drover__UpdatePlan *plan = updates != NULL ? updates->plan : NULL;
    json_t *hosts = json_array();
    for (size_t i = 0; plan != NULL && i < plan->n_hosts; i++) {
        if (cluster_state_host(state, plan->hosts[i]->host_id) != NULL) {
            (void)json_array_append_new(hosts, host_json(state, plan, plan->hosts[i]));
        }
    }
    json_t *object =
        json_pack("{s:s, s:o, s:o, s:I, s:I, s:o, s:o, s:o}", "state", state_text(plan), "reason",
                  json_text(plan != NULL ? REASON_TEXT(plan, problem) : ""), "waits_for",
                  json_text(plan != NULL ? plan->waits_for : ""), "begun_unix_ms",
                  (json_int_t)(plan != NULL ? plan->begun_unix_ms : 0), "ended_unix_ms",
                  (json_int_t)(plan != NULL ? plan->ended_unix_ms : 0), "nodes", hosts, "stays",
                  plan != NULL ? texts_json(plan->stays, plan->n_stays) : json_array(), "times", times_json(call));
    json_t *cluster = api_cluster_json(call);
    uint64_t trial_ms = plan != NULL ? update_trial_end(plan) : 0;
    (void)json_object_set_new(object, "trial_end_unix_ms", json_integer((json_int_t)trial_ms));
    (void)json_object_set_new(object, "order", order_json(call, plan));
    bool looked = plan != NULL && plan->look_only && plan->ended_unix_ms != 0;
    (void)json_object_set_new(object, "trouble", looked ? obstacle_json(state, plan) : trouble_json(state));
    (void)json_object_set_new(object, "left", left_json(state));
    (void)json_object_set_new(object, "drill", drill_json(state, json_object_get(cluster, "ha")));
    (void)json_object_set_new(object, "not_drilled", not_drilled_json(state));
    (void)json_object_set_new(object, "drills", drills_json(state));
    (void)json_object_set_new(object, "features_enabled",
                              json_boolean(cluster_state_view(state)->level >= LEVEL_NEWEST));
    json_decref(cluster);
    return options_into(object, plan != NULL ? plan->options : NULL);
}

void api_update_show(struct api_call *call)
{
    api_finish(call, 200, updates_json(call));
}

void api_update_answer(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, updates_json(call));
}

/* ---- ordered ------------------------------------------------------------------------- */

static void read_options(struct json_reader *reader, Drover__UpdateOptions *options)
{
    options->security = json_reader_bool(reader, "security", false);
    options->two_hosts = json_reader_bool(reader, "two_hosts", false);
    options->stop_vms = json_reader_bool(reader, "stop_vms", false);
    options->no_drill = json_reader_bool(reader, "no_drill", false);
    options->try_days = (uint32_t)json_reader_number(reader, "try_days", 0, UPDATE_TRY_DAYS_MAX, 0);
    options->debian = (uint32_t)json_reader_number(reader, "debian", 0, INT32_MAX, 0);
}

void api_update_begin(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__UpdateOptions options = DROVER__UPDATE_OPTIONS__INIT;
    Drover__UpdateBegin order = DROVER__UPDATE_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    read_options(&reader, &options);
    order.look_only = json_reader_bool(&reader, "look_only", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    order.options = &options;
    command.what_case = DROVER__COMMAND__WHAT_UPDATE_BEGIN;
    command.update_begin = &order;
    api_propose(call, &command, api_update_answer);
}

void api_update_end(struct api_call *call)
{
    Drover__UpdateEnd order = DROVER__UPDATE_END__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_UPDATE_END;
    command.update_end = &order;
    api_propose(call, &command, api_update_answer);
}

/* It is the next word, or the next one's beginning: `at` goes past it, and past spaces. */
static bool skip(const char **at, const char *word)
{
    size_t size = strlen(word);
    if (strncasecmp(*at, word, size) != 0) {
        return false;
    }
    *at += size + strspn(*at + size, " ");
    return true;
}

/* "saturday", "saturdays", "sat"; "day", "daily" */
static bool read_day(const char **at, uint32_t *ret_day)
{
    size_t size = strcspn(*at, " ");
    for (uint32_t day = 0; day <= UPDATE_EACH_DAY; day++) {
        size_t whole = strlen(days[day]);
        bool many = size == whole + 1 && tolower((unsigned char)(*at)[whole]) == 's';
        if (((size == SHORT_DAY || size == whole || many) && strncasecmp(days[day], *at, size - many) == 0) ||
            (day == UPDATE_EACH_DAY && size == strlen("daily") && strncasecmp("daily", *at, size) == 0)) {
            *at += size + strspn(*at + size, " ");
            *ret_day = day;
            return true;
        }
    }
    return false;
}

/* Of one or two digits; returns how many it has. */
static unsigned read_digits(const char **at, unsigned *ret_number)
{
    unsigned count = 0;
    for (*ret_number = 0; count < 2 && isdigit((unsigned char)**at); count++, (*at)++) {
        *ret_number = *ret_number * 10 + (unsigned)(**at - '0');
    }
    return count;
}

/* "02:00", "2.00", "2", "2am", "8:30 pm" */
static bool read_clock(const char *at, uint32_t *ret_minute)
{
    unsigned hour = 0, minute = 0;
    if (read_digits(&at, &hour) == 0 || ((skip(&at, ":") || skip(&at, ".")) && read_digits(&at, &minute) == 0)) {
        return false;
    }
    at += strspn(at, " ");
    bool pm = skip(&at, "pm"), twelve = pm || skip(&at, "am");
    if (*at != '\0' || minute >= 60 || (twelve ? hour < 1 || hour > 12 : hour >= 24)) {
        return false;
    }
    *ret_minute = (twelve ? hour % 12 + (pm ? 12 : 0) : hour) * 60 + minute;
    return true;
}

/* "saturday 02:00", "Saturdays at 2am", "daily 2.00" */
static bool read_every(const char *text, Drover__UpdateTimes *times)
{
    if (!read_day(&text, &times->day)) {
        return false;
    }
    (void)skip(&text, "at "); /* it says nothing */
    return read_clock(text, &times->minute);
}

void api_update_times(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__UpdateOptions options = DROVER__UPDATE_OPTIONS__INIT;
    Drover__UpdateTimes times = DROVER__UPDATE_TIMES__INIT;
    Drover__UpdateTimesSet order = DROVER__UPDATE_TIMES_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "every");
    const char *every = json_reader_text(&reader, "every", "");
    read_options(&reader, &options);
    int rv = json_reader_end(&reader);
    bool never = every[0] == '\0' || strcasecmp(every, "never") == 0 || strcasecmp(every, "off") == 0 ||
                 strcasecmp(every, "none") == 0;
    if (rv == 0 && !never && !read_every(every, &times)) {
        rv = error_refuse_field(&err, DROVER_EBADINPUT, "update_schedule_invalid", "every",
                                "every: specify a day and a time, such as 'saturday 02:00' or 'day 02:00', or 'never'");
    }
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    times.options = &options;
    order.times = never ? NULL : &times;
    command.what_case = DROVER__COMMAND__WHAT_UPDATE_TIMES_SET;
    command.update_times_set = &order;
    api_propose(call, &command, api_update_answer);
}

/* The leader sees the event, and takes the step once all hosts know it (consensus/state/update/level_wait.h). */
void api_update_finish(struct api_call *call)
{
    uint32_t level = cluster_state_view(api_state(call))->level;
    if (level >= LEVEL_NEWEST) {
        api_finish(call, 200, updates_json(call));
        return;
    }
    struct event_draft draft;
    event_draft_init(&draft, level, EVENT_LEVEL_WAIT_ENDED, EVENT_ARGUMENTS(EVENT_NO_ARGUMENTS));
    Drover__Command command = event_draft_command(&draft);
    api_propose(call, &command, api_update_answer);
}
