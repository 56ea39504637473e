/* SPDX-License-Identifier: Apache-2.0 */
/* UPSes are configured, and hosts report their states. After each change, the hosts' shutdowns follow these states. */
#include "consensus/commands/monitor/apply_ups.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/apply_leave.h"
#include "consensus/commands/step/step.h"
#include "consensus/events/reason.h"
#include "consensus/state/monitor/ups.h"
#include "consensus/state/record.h"

static Drover__UpsList *edit_list(struct apply_step *step)
{
    static const Drover__UpsList empty = DROVER__UPS_LIST__INIT;
    step->ups = record_copy(step->record->ups != NULL ? step->record->ups : &empty);
    return step->ups;
}

/* `least`: what the shutdown of the whole cluster asks of every host. */
static Drover__HostLeaving leaving_for(Drover__UpsState state, Drover__HostLeaving least)
{
    Drover__HostLeaving own = state == UPS_KILL   ? DROVER__HOST_LEAVING__HOST_LEAVING_KILL
                              : state == UPS_STOP ? DROVER__HOST_LEAVING__HOST_LEAVING_STOP
                              : state == UPS_LOW  ? DROVER__HOST_LEAVING__HOST_LEAVING_MOVE
                                                  : DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    return own > least ? own : least;
}

static Drover__HostLeaving least_leaving(const Drover__UpsList *list, const Drover__ClusterState *record)
{
    if (!ups_stops_cluster(list, record)) {
        return DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    }
    Drover__HostLeaving least = DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    for (size_t i = 0; i < record->n_hosts; i++) {
        least = leaving_for(ups_state_of_host(list, record->hosts[i]), least);
    }
    return least;
}

int apply_ups_host_up(struct apply_step *step)
{
    const Drover__UpsList *list = step->record->ups;
    int rv = 0;
    if (list == NULL || step->command->what_case != DROVER__COMMAND__WHAT_HOST_UP) {
        return 0;
    }
    for (size_t i = 0; rv == 0 && i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = step->hosts[i];
        Drover__UpsState state = host != NULL ? ups_state_of_host(list, host) : UPS_ONLINE;
        if (state >= UPS_LOW) {
            rv = apply_leave_for_ups(step, host->host_id, leaving_for(state, least_leaving(list, step->record)));
        }
    }
    return rv;
}

/*
 * A guest that powers off after its host has returned to service counts as stopped by its user, and stays off. So a host
 * first finishes stopping its VMs, unless `at_once`.
 */
static int follow(struct apply_step *step, bool at_once)
{
    const Drover__ClusterState *record = step->record;
    Drover__HostLeaving least = least_leaving(step->ups, record);
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        Drover__HostLeaving leaving = leaving_for(ups_state_of_host(step->ups, host), least);
        if (leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO || at_once || !ups_host_is_stopping(host)) {
            rv = apply_leave_for_ups(step, host->host_id, leaving);
        }
    }
    return rv;
}

static int take_reading(struct apply_step *step, Drover__UpsRecord *ups, const Drover__UpsReading *reading)
{
    const char *name = ups->settings->name;
    bool worn = ups_has_flag(reading, "RB");
    if (ups->problem[0] != '\0') {
        step_event(step, EVENT_UPS_REACHABLE, STEP_CLUSTER, .device = name);
    }
    if (worn != ups_has_flag(ups->reading, "RB")) {
        step_event(step, worn ? EVENT_UPS_BATTERY_WORN : EVENT_UPS_BATTERY_GOOD, STEP_CLUSTER, .device = name);
    }
    enum reason_code fault = ups_fault(reading);
    if (fault == REASON_NONE && ups_fault(ups->reading) != REASON_NONE) {
        step_event(step, EVENT_UPS_FAULT_CLEARED, STEP_CLUSTER, .device = name);
    } else if (fault != ups_fault(ups->reading)) {
        step_event(step, EVENT_UPS_FAULT, STEP_CLUSTER, .device = name, .why = REASON_BY_CODE(fault));
    }
    record_clear_string(&ups->problem);
    record_free(ups->reading);
    ups->reading = record_copy(reading);
    ups->read_index = step->index;
    ups->read_unix_ms = step->command->at_unix_ms;
    return ups->reading != NULL ? 0 : -ENOMEM;
}

static int add(struct apply_step *step, Drover__UpsList *list, const Drover__UpsSet *order)
{
    Drover__UpsRecord fresh = DROVER__UPS_RECORD__INIT;
    fresh.settings = order->settings;
    fresh.state_index = step->index;
    fresh.state_unix_ms = step->command->at_unix_ms;
    Drover__UpsRecord **grown = reallocarray(list->upses, list->n_upses + 1, sizeof(Drover__UpsRecord *));
    if (grown == NULL) {
        return -ENOMEM;
    }
    list->upses = grown;
    Drover__UpsRecord *ups = record_copy(&fresh);
    if (ups == NULL) {
        return -ENOMEM;
    }
    list->upses[list->n_upses++] = ups;
    step_event(step, EVENT_UPS_ADDED, STEP_CLUSTER, .device = ups->settings->name, .address = ups->settings->address);
    return order->reading != NULL ? take_reading(step, ups, order->reading) : 0;
}

/* Its address stays. */
static void change(struct apply_step *step, Drover__UpsSettings *settings, const Drover__UpsSettings *wanted)
{
    step_set_string(step, &settings->hosts, wanted->hosts);
    settings->runtime_s = wanted->runtime_s;
    settings->charge_percent = wanted->charge_percent;
    settings->after_s = wanted->after_s;
    settings->resume_s = wanted->resume_s;
    step_event(step, EVENT_UPS_CHANGED, STEP_CLUSTER, .device = settings->name);
}

static int refuse_malformed(struct apply_step *step)
{
    return step_refuse(step, DROVER_EBADINPUT, "ups_report_invalid", "the data about the UPS is malformed");
}

int apply_ups_set(struct apply_step *step, const Drover__UpsSet *order)
{
    struct error err = {0};
    if (order->settings == NULL || (order->reading != NULL && !ups_reading_valid(order->reading))) {
        return refuse_malformed(step);
    }
    if (ups_settings_check(step->record, order->settings, order->add, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    Drover__UpsList *list = edit_list(step);
    int rv = list == NULL ? -ENOMEM : order->add ? add(step, list, order) : 0;
    if (rv == 0 && !order->add) {
        change(step, ups_find(list, order->settings->name)->settings, order->settings);
    }
    return rv != 0 ? rv : follow(step, false);
}

int apply_ups_remove(struct apply_step *step, const Drover__UpsRemove *order)
{
    if (ups_find(step->record->ups, order->name) == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "ups_not_found", "no such UPS: see 'drover ups list'");
    }
    Drover__UpsList *list = edit_list(step);
    if (list == NULL) {
        return -ENOMEM;
    }
    size_t count = 0;
    for (size_t i = 0; i < list->n_upses; i++) {
        if (strcmp(list->upses[i]->settings->name, order->name) == 0) {
            record_free(list->upses[i]);
        } else {
            list->upses[count++] = list->upses[i];
        }
    }
    list->n_upses = count;
    step_event(step, EVENT_UPS_REMOVED, STEP_CLUSTER, .device = order->name);
    return follow(step, true);
}

static const char *consequence(const struct apply_step *step, const Drover__UpsRecord *ups)
{
    bool drains = false;
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = step->record->hosts[i];
        drains |= ups_feeds(ups->settings, host) && ups_state_of_host(step->ups, host) >= UPS_LOW;
    }
    return !drains ? "none" : ups_stops_cluster(step->ups, step->record) ? "cluster" : "hosts";
}

static void take_state(struct apply_step *step, Drover__UpsRecord *ups, const Drover__UpsReport *order)
{
    const char *name = ups->settings->name;
    const Drover__UpsReading *reading = order->reading;
    bool was_low = ups->state >= UPS_LOW;
    ups->state = order->state;
    ups->state_index = step->index;
    ups->state_unix_ms = step->command->at_unix_ms;
    if (ups->state == UPS_ONLINE) {
        step_event(step, EVENT_UPS_ON_MAINS, STEP_CLUSTER, .device = name, .reason = ups->problem, .restarts = was_low);
    } else if (ups->state == UPS_BATTERY) {
        step_event(step, EVENT_UPS_ON_BATTERY, STEP_CLUSTER, .device = name,
                   .percent = reading != NULL && reading->charge_percent > 0 ? (uint64_t)reading->charge_percent : 0,
                   .duration_ms =
                       reading != NULL && reading->runtime_s > 0 ? (uint64_t)reading->runtime_s * MS_PER_S : 0);
    } else if (!was_low) {
        step_event(step, EVENT_UPS_LOW, STEP_CLUSTER, .device = name, .reason = ups->problem,
                   .cause = consequence(step, ups));
    }
}

int apply_ups_report(struct apply_step *step, const Drover__UpsReport *order)
{
    const Drover__UpsRecord *before = ups_find(step->record->ups, order->name);
    if (before == NULL || before->state_index != order->state_index ||
        (order->reading == NULL && before->read_index != order->read_index)) {
        return 0; /* another host was quicker */
    }
    if ((unsigned)order->state > UPS_KILL || (order->state != UPS_ONLINE && order->state < before->state) ||
        (order->reading != NULL ? !ups_reading_valid(order->reading) : order->problem[0] == '\0')) {
        return refuse_malformed(step);
    }
    Drover__UpsRecord *ups = ups_find(edit_list(step), order->name);
    int rv = ups == NULL ? -ENOMEM : order->reading != NULL ? take_reading(step, ups, order->reading) : 0;
    if (rv != 0) {
        return rv;
    }
    if (order->reading == NULL && ups->problem[0] == '\0') {
        step_set_text(step, &ups->problem, order->problem);
        step_event(step, EVENT_UPS_UNREACHABLE, STEP_CLUSTER, .device = order->name, .reason = ups->problem);
    }
    if (order->state != before->state) {
        take_state(step, ups, order);
    }
    return follow(step, before->state == UPS_KILL && order->state == UPS_ONLINE);
}
