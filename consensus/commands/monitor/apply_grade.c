/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/monitor/apply_grade.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/record.h"

static struct step_subject subject_of(const Drover__HostRecord *host)
{
    return (struct step_subject){.host_id = host->host_id};
}

/* ---- the grade ---- */

static void announce(struct apply_step *step, const Drover__HostRecord *host)
{
    char reason[HOST_GRADE_REASON_SIZE];
    if (host->grading == NULL && health_check_pending(host)) {
        return; /* apply_grade_follow() announces the result of the check */
    }
    if (host->grading == NULL) {
        step_event(step, EVENT_HOST_HEALTHY, subject_of(host), .host = host->name);
    } else {
        const struct reason why = host_grade_why(host, reason);
        step_event(step, EVENT_HOST_GRADED, subject_of(host), .host = host->name,
                   .action = host_grade_name(host_grade(host)), .why = &why);
    }
}

static int regrade(struct apply_step *step, Drover__HostRecord *host, uint64_t probation_until_unix_ms)
{
    const Drover__Ailment *worst = host_grade_worst(host->health);
    Drover__HostGrading grading = DROVER__HOST_GRADING__INIT;
    grading.grade = worst != NULL                  ? host_grade_of_ailment(worst)
                    : probation_until_unix_ms != 0 ? DROVER__HOST_GRADE__HOST_GRADE_AVOID
                                                   : DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
    if (grading.grade != DROVER__HOST_GRADE__HOST_GRADE_EVACUATE) {
        grading.probation_until_unix_ms = probation_until_unix_ms;
    }
    if (host->witness || grading.grade == host_grade(host)) {
        if (host->grading != NULL) {
            host->grading->probation_until_unix_ms = grading.probation_until_unix_ms;
        }
        return 0;
    }
    grading.since_unix_ms = step->command->at_unix_ms;
    grading.since_index = step->index;
    bool healthy = grading.grade == DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
    Drover__HostGrading *copy = healthy ? NULL : record_copy(&grading);
    if (!healthy && copy == NULL) {
        return -ENOMEM;
    }
    record_free(host->grading);
    host->grading = copy;
    announce(step, host);
    return 0;
}

int apply_grade_follow(struct apply_step *step, Drover__HostRecord *host, bool was_pending)
{
    bool unannounced = was_pending && host->grading == NULL;
    uint64_t until_unix_ms = host->grading != NULL ? host->grading->probation_until_unix_ms : 0;
    if (host_grade(host) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE) {
        until_unix_ms = step->command->at_unix_ms + HOST_GRADE_PROBATION_MS;
    }
    int rv = regrade(step, host, until_unix_ms);
    if (rv == 0 && unannounced && host->grading == NULL) {
        announce(step, host);
    }
    return rv;
}

int apply_grade_note_return(const struct apply_step *step, Drover__HostRecord *host, const Drover__HostUp *order)
{
    bool rebooted = host->boot_id[0] != '\0' && strcmp(host->boot_id, order->boot_id) != 0;
    bool planned = host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO || cluster_state_host_left(host);
    if (step->record->level < HOST_GRADE_LEVEL || planned ||
        (!rebooted && host->state != DROVER__HOST_STATE__HOST_STATE_DEAD)) {
        return 0;
    }
    uint64_t *deaths = calloc(HOST_GRADE_DEATHS, sizeof(*deaths));
    if (deaths == NULL) {
        return -ENOMEM;
    }
    size_t kept = host->n_deaths_unix_ms < HOST_GRADE_DEATHS ? host->n_deaths_unix_ms : HOST_GRADE_DEATHS - 1;
    for (size_t i = 0; i < kept; i++) {
        deaths[i] = host->deaths_unix_ms[host->n_deaths_unix_ms - kept + i];
    }
    deaths[kept] = step->command->at_unix_ms;
    free(host->deaths_unix_ms);
    host->deaths_unix_ms = deaths;
    host->n_deaths_unix_ms = kept + 1;
    return 0;
}

/* ---- what an administrator says ---- */

static int acknowledge(struct apply_step *step, Drover__HostRecord *host)
{
    if (host->grading == NULL) {
        return 0;
    }
    for (size_t i = 0; host->health != NULL && i < host->health->n_ailments; i++) {
        Drover__Ailment *ailment = host->health->ailments[i];
        ailment->acknowledged = ailment->fault != DROVER__HOST_FAULT__HOST_FAULT_UNSPECIFIED;
        ailment->acknowledged_extent = ailment->extent;
    }
    step_event(step, EVENT_HOST_GRADE_ACKNOWLEDGED, subject_of(host), .host = host->name);
    return regrade(step, host, 0);
}

static int unacknowledge(struct apply_step *step, Drover__HostRecord *host)
{
    bool any = false;
    for (size_t i = 0; host->health != NULL && i < host->health->n_ailments; i++) {
        any |= host->health->ailments[i]->acknowledged;
        host->health->ailments[i]->acknowledged = false;
    }
    if (!any) {
        return 0;
    }
    step_event(step, EVENT_HOST_GRADE_UNACKNOWLEDGED, subject_of(host), .host = host->name);
    return apply_grade_follow(step, host, false);
}

/* The host sees `cleared_index`, forgets what it has counted, and reports anew. */
static int clear(struct apply_step *step, Drover__HostRecord *host)
{
    size_t kept = 0;
    for (size_t i = 0; host->health != NULL && i < host->health->n_ailments; i++) {
        Drover__Ailment *ailment = host->health->ailments[i];
        if (ailment->fault == DROVER__HOST_FAULT__HOST_FAULT_UNSPECIFIED) {
            host->health->ailments[kept++] = ailment;
        } else {
            record_free(ailment);
        }
    }
    if (host->health != NULL) {
        host->health->n_ailments = kept;
    }
    record_free(host->uplinks);
    host->uplinks = NULL;
    free(host->deaths_unix_ms);
    host->deaths_unix_ms = NULL;
    host->n_deaths_unix_ms = 0;
    host->cleared_index = step->index;
    step_event(step, EVENT_HOST_GRADE_CLEARED, subject_of(host), .host = host->name);
    return regrade(step, host, 0);
}

int apply_grade_set(struct apply_step *step, const Drover__ClusterSet *order)
{
    static const enum event_message news[] = {
        [DROVER__FAILING_HOSTS__FAILING_HOSTS_EVACUATE] = EVENT_SETTING_FAILING_EVACUATE,
        [DROVER__FAILING_HOSTS__FAILING_HOSTS_AVOID] = EVENT_SETTING_FAILING_AVOID,
        [DROVER__FAILING_HOSTS__FAILING_HOSTS_WARN] = EVENT_SETTING_FAILING_WARN,
    };
    if (order->value > DROVER__FAILING_HOSTS__FAILING_HOSTS_WARN) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "failing-hosts must be evacuate, avoid or warn");
    }
    if (order->value != (uint64_t)step->record->failing_hosts) {
        step->setting = order;
        step_event(step, news[order->value], STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    return 0;
}

/* ---- what the leader says ---- */

static int refuse_outdated(struct apply_step *step, const Drover__HostRecord *host)
{
    return step_refuse(step, DROVER_ECONFLICT, "grade_changed", "the grade of host '%s{host}' has just changed",
                       host->name);
}

static int begin_evacuation(struct apply_step *step, Drover__HostRecord *host)
{
    const Drover__HostRecord *other = host_grade_evacuating(step->record);
    char reason[HOST_GRADE_REASON_SIZE];
    if (other != NULL) {
        return step_refuse(step, DROVER_ECONFLICT, "evacuation_in_progress",
                           "host '%s{host}' is being evacuated, and only one host is evacuated at a time", other->name);
    }
    host->grading->evacuation = DROVER__EVACUATION__EVACUATION_RUNNING;
    record_clear_string(&host->grading->obstacle);
    const struct reason why = host_grade_why(host, reason);
    step_event(step, EVENT_HOST_EVACUATING, subject_of(host), .host = host->name, .why = &why);
    return 0;
}

static void end_evacuation(struct apply_step *step, Drover__HostRecord *host, const char *obstacle)
{
    Drover__HostGrading *grading = host->grading;
    Drover__Evacuation before = grading->evacuation;
    grading->evacuation =
        obstacle[0] != '\0' ? DROVER__EVACUATION__EVACUATION_STUCK : DROVER__EVACUATION__EVACUATION_DONE;
    step_set_text(step, &grading->obstacle, obstacle);
    if (grading->evacuation == before) {
        return;
    }
    if (obstacle[0] != '\0') {
        step_event(step, EVENT_HOST_EVACUATION_STUCK, subject_of(host), .host = host->name,
                   .reason = grading->obstacle);
    } else if (before != DROVER__EVACUATION__EVACUATION_WAITING) {
        step_event(step, EVENT_HOST_EVACUATED, subject_of(host), .host = host->name);
    }
}

int apply_grade_regrade(struct apply_step *step, const Drover__HostRegrade *order)
{
    if (step_host(step, order->host_id) == NULL) {
        return host_check_refuse_unknown(step, order->host_id);
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    bool current = host->grading != NULL && host->grading->since_index == order->since_index;
    bool evacuates = current && host_grade(host) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
    if (order->action == DROVER__REGRADE_ACTION__REGRADE_ACTION_UNACKNOWLEDGE && step->record->level >= 4) {
        return unacknowledge(step, host);
    }
    switch (order->action) {
    case DROVER__REGRADE_ACTION__REGRADE_ACTION_ACKNOWLEDGE:
        return acknowledge(step, host);
    case DROVER__REGRADE_ACTION__REGRADE_ACTION_CLEAR:
        return clear(step, host);
    case DROVER__REGRADE_ACTION__REGRADE_ACTION_END_PROBATION:
        return current ? regrade(step, host, 0) : refuse_outdated(step, host);
    case DROVER__REGRADE_ACTION__REGRADE_ACTION_BEGIN_EVACUATION:
        return evacuates ? begin_evacuation(step, host) : refuse_outdated(step, host);
    case DROVER__REGRADE_ACTION__REGRADE_ACTION_END_EVACUATION:
        if (!evacuates) {
            return refuse_outdated(step, host);
        }
        end_evacuation(step, host, order->obstacle);
        return 0;
    default:
        return step_refuse(step, DROVER_EBADINPUT, "grade_action_unknown",
                           "the grade action must be acknowledge or clear");
    }
}
