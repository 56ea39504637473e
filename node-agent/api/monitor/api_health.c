/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/monitor/api_health.h"

#include <stdbool.h>
#include <string.h>

#include "base/buffer.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/monitor/uplinks.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"

#define METRIC       "drover_host_part_sick"
#define GRADE_METRIC "drover_host_grade"

json_t *api_health_json(const Drover__HostRecord *host)
{
    if (host->health == NULL) {
        return json_null();
    }
    json_t *ailments = json_array(), *unseen = json_array();
    for (size_t i = 0; i < host->health->n_ailments; i++) {
        const Drover__Ailment *ailment = host->health->ailments[i];
        (void)json_array_append_new(ailments,
                                    json_pack("{s:s, s:s, s:s, s:s, s:b, s:I, s:s, s:b}", "kind", ailment->kind, "part",
                                              ailment->part, "text", ailment->text, "advice", ailment->advice, "urgent",
                                              ailment->urgent, "since_unix_ms", (json_int_t)ailment->since_unix_ms,
                                              "grade", host_grade_name(host_grade_of_ailment(ailment)), "acknowledged",
                                              ailment->acknowledged));
    }
    for (size_t i = 0; i < host->health->n_unseen; i++) {
        (void)json_array_append_new(unseen, json_string(host->health->unseen[i]));
    }
    return json_pack("{s:o, s:o, s:b}", "ailments", ailments, "unseen", unseen, "check_pending",
                     health_check_pending(host));
}

static const char *evacuation_of(const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    static const char *const names[] = {[DROVER__EVACUATION__EVACUATION_WAITING] = "waiting",
                                        [DROVER__EVACUATION__EVACUATION_RUNNING] = "running",
                                        [DROVER__EVACUATION__EVACUATION_DONE] = "done",
                                        [DROVER__EVACUATION__EVACUATION_STUCK] = "stuck"};
    bool evacuates =
        host->grading != NULL && host_grade_in_force(view, host) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
    return evacuates && (size_t)host->grading->evacuation < sizeof(names) / sizeof(names[0])
               ? names[host->grading->evacuation]
               : NULL;
}

static json_t *time_or_null(uint64_t unix_ms)
{
    return unix_ms != 0 ? json_integer((json_int_t)unix_ms) : json_null();
}

json_t *api_health_grade_json(const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    static const Drover__HostGrading healthy = DROVER__HOST_GRADING__INIT;
    const Drover__HostGrading *grading = host->grading != NULL ? host->grading : &healthy;
    char reason[HOST_GRADE_REASON_SIZE];
    const char *limit = view->balance == DROVER__BALANCE__BALANCE_OFF ? "balance" : "failing_hosts";
    return json_pack("{s:s, s:s, s:s, s:o, s:o, s:s?, s:s, s:s?}", "name", host_grade_name(grading->grade), "in_force",
                     host_grade_name(host_grade_in_force(view, host)), "reason", host_grade_reason(host, reason),
                     "since_unix_ms", time_or_null(grading->since_unix_ms), "probation_until_unix_ms",
                     time_or_null(grading->probation_until_unix_ms), "evacuation", evacuation_of(view, host),
                     "obstacle", grading->obstacle, "limited_by",
                     host_grade_in_force(view, host) != grading->grade ? limit : NULL);
}

json_t *api_health_uplinks_json(const Drover__HostRecord *host)
{
    json_t *list = json_array();
    for (size_t i = 0; host->uplinks != NULL && i < host->uplinks->n_uplinks; i++) {
        const Drover__Uplink *uplink = host->uplinks->uplinks[i];
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "bridge", uplink->bridge, "port", uplink->port,
                                                    "state", uplinks_state_name(uplink->state)));
    }
    return list;
}

void api_health_regrade(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    Drover__HostRegrade order = DROVER__HOST_REGRADE__INIT;
    order.host_id = host->host_id;
    order.action = strcmp(call->segments[3], "clear") == 0 ? DROVER__REGRADE_ACTION__REGRADE_ACTION_CLEAR
                                                           : DROVER__REGRADE_ACTION__REGRADE_ACTION_ACKNOWLEDGE;
    if (strcmp(call->segments[3], "unacknowledge") == 0) {
        order.action = DROVER__REGRADE_ACTION__REGRADE_ACTION_UNACKNOWLEDGE;
        if (cluster_state_view(api_state(call))->level < 4) {
            (void)error_refuse(
                &err, DROVER_EWRONGSTATE, "level_too_low",
                "--unacknowledge requires this release on all hosts: complete the update, or use --clear");
            api_fail_err(call, &err);
            return;
        }
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_REGRADE;
    command.host_regrade = &order;
    api_propose(call, &command, api_node_drained);
}

/* A device may call itself anything. */
static void add_label(struct buffer *out, const char *text)
{
    for (const char *at = text; *at != '\0'; at++) {
        (void)buffer_printf(out, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
    }
}

/* Prometheus takes a series only once. */
static bool is_first(const Drover__HostHealth *health, size_t position)
{
    const Drover__Ailment *ailment = health->ailments[position];
    for (size_t i = 0; i < position; i++) {
        if (strcmp(health->ailments[i]->kind, ailment->kind) == 0 &&
            strcmp(health->ailments[i]->part, ailment->part) == 0) {
            return false;
        }
    }
    return true;
}

void api_health_metrics(struct buffer *out, const Drover__ClusterState *view)
{
    (void)buffer_printf(out, "# HELP " GRADE_METRIC " The host's grade: 0 healthy, 1 avoid, 2 evacuate.\n"
                             "# TYPE " GRADE_METRIC " gauge\n");
    for (size_t i = 0; i < view->n_hosts; i++) {
        (void)buffer_printf(out, GRADE_METRIC "{host=\"%s\"} %d\n", view->hosts[i]->name,
                            (int)host_grade(view->hosts[i]));
    }
    (void)buffer_printf(out, "# HELP " METRIC
                             " 1 for a degraded component of the host, 2 if the fault is urgent.\n# TYPE " METRIC
                             " gauge\n");
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostHealth *health = view->hosts[i]->health;
        for (size_t k = 0; health != NULL && k < health->n_ailments; k++) {
            if (is_first(health, k)) {
                (void)buffer_printf(out, METRIC "{host=\"%s\",kind=\"%s\",part=\"", view->hosts[i]->name,
                                    health->ailments[k]->kind);
                add_label(out, health->ailments[k]->part);
                (void)buffer_printf(out, "\"} %d\n", health->ailments[k]->urgent ? 2 : 1);
            }
        }
    }
}
