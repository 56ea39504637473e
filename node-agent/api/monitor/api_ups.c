/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/monitor/api_ups.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "consensus/events/event.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/ups.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_alert.h"

/* A worn battery overstates its runtime, so its charge counts as well. */
#define RUNTIME_S_DEFAULT      300u
#define CHARGE_PERCENT_DEFAULT 40u
#define RESUME_S_DEFAULT       60u

#define APPLY_WAIT_MS 5000u

/* The context of POST /ups. */
struct addition {
    struct upsc_result result;
    bool committed;
};

static const Drover__ClusterState *view_of(const struct api_call *call)
{
    return cluster_state_view(api_state(call));
}

/* ---- what is shown ---- */

static const char *state_name(const Drover__UpsRecord *ups)
{
    if (ups->state >= UPS_LOW) {
        bool failing = ups_is_on_battery(ups->reading) || ups_has_flag(ups->reading, "FSD");
        return ups->problem[0] != '\0' || failing ? "low" : "recovering";
    }
    return ups->state == UPS_BATTERY ? "on_battery" : ups->problem[0] != '\0' ? "unknown" : "online";
}

/* Figures are negative where they are unknown or stale. */
static Drover__UpsReading figures_of(const Drover__UpsRecord *ups)
{
    Drover__UpsReading none = DROVER__UPS_READING__INIT;
    none.charge_percent = none.runtime_s = none.load_percent = -1;
    return ups->reading != NULL && ups->problem[0] == '\0' ? *ups->reading : none;
}

static json_t *figure_json(int32_t figure)
{
    return figure >= 0 ? json_integer(figure) : json_null();
}

static json_t *ups_json(const Drover__UpsRecord *ups)
{
    const Drover__UpsSettings *settings = ups->settings;
    const Drover__UpsReading figures = figures_of(ups);
    return json_pack("{s:s, s:s, s:s?, s:s, s:i, s:i, s:i, s:i, s:s, s:s, s:s, s:o, s:o, s:o, s:b, s:s, s:s, s:I}",
                     "name", settings->name, "address", settings->address, "node",
                     settings->reader[0] != '\0' ? settings->reader : NULL, "feeds", settings->hosts,
                     "shutdown_runtime_s", (int)settings->runtime_s, "shutdown_charge_percent",
                     (int)settings->charge_percent, "shutdown_after_s", (int)settings->after_s, "resume_after_s",
                     (int)settings->resume_s, "state", state_name(ups), "status", figures.status, "model",
                     ups->reading != NULL ? ups->reading->model : "", "charge_percent",
                     figure_json(figures.charge_percent), "runtime_s", figure_json(figures.runtime_s), "load_percent",
                     figure_json(figures.load_percent), "replace_battery", ups_has_flag(ups->reading, "RB"), "fault",
                     REASON_SHOWN(REASON_BY_CODE(ups_fault(ups->reading))), "problem", ups->problem, "read_unix_ms",
                     (json_int_t)ups->read_unix_ms);
}

static void answer_list(struct api_call *call, unsigned status)
{
    const Drover__UpsList *list = view_of(call)->ups;
    json_t *upses = json_array();
    for (size_t i = 0; i < ups_count(list); i++) {
        (void)json_array_append_new(upses, ups_json(list->upses[i])); /* without memory it is left out */
    }
    api_finish(call, status, json_pack("{s:o}", "upses", upses));
}

void api_ups_list(struct api_call *call)
{
    answer_list(call, 200);
}

void api_ups_add_alerts(json_t *alerts, const Drover__UpsList *list)
{
    char line[ERROR_TEXT_SIZE];
    for (size_t i = 0; i < ups_count(list); i++) {
        const Drover__UpsRecord *ups = list->upses[i];
        const struct event_arguments arguments = {.device = ups->settings->name, .reason = ups->problem};
        if (ups->problem[0] != '\0') {
            json_alert_add(alerts, JSON_ALERT(.area = "health", .kind = "ups_unreachable"), "%s",
                           event_format(EVENT_UPS_UNREACHABLE, &arguments, line));
        }
        const struct event_arguments fault = {.device = ups->settings->name,
                                              .reason = REASON_SHOWN(REASON_BY_CODE(ups_fault(ups->reading)))};
        if (fault.reason[0] != '\0') {
            json_alert_add(alerts, JSON_ALERT(.area = "health", .kind = "ups_fault"), "%s",
                           event_format(EVENT_UPS_FAULT, &fault, line));
        }
        if (ups_has_flag(ups->reading, "RB")) {
            json_alert_add(alerts, JSON_ALERT(.area = "health", .kind = "ups_battery_worn"), "%s",
                           event_format(EVENT_UPS_BATTERY_WORN, &arguments, line));
        }
    }
}

void api_ups_add_metrics(struct buffer *out, const Drover__UpsList *list)
{
    static const char *const metrics[][2] = {
        {"drover_ups_reachable", "Whether a host can read the UPS."},
        {"drover_ups_on_battery", "Whether the UPS was on battery when it was last read."},
        {"drover_ups_low", "Whether the UPS keeps VMs off the hosts that it alone feeds."},
        {"drover_ups_replace_battery", "Whether the UPS reports a worn battery."},
        {"drover_ups_charge_percent", "Charge of the battery."},
        {"drover_ups_runtime_seconds", "Time that the battery would last."},
        {"drover_ups_load_percent", "Load of the UPS."},
    };
    for (size_t m = 0; ups_count(list) > 0 && m < sizeof(metrics) / sizeof(metrics[0]); m++) {
        const char *name = metrics[m][0];
        (void)buffer_printf(out, "# HELP %s %s\n# TYPE %s gauge\n", name, metrics[m][1], name);
        for (size_t i = 0; i < list->n_upses; i++) {
            const Drover__UpsRecord *ups = list->upses[i];
            const Drover__UpsReading figures = figures_of(ups);
            const int32_t values[] = {ups->problem[0] == '\0', ups_is_on_battery(ups->reading),
                                      ups->state >= UPS_LOW,   ups_has_flag(ups->reading, "RB"),
                                      figures.charge_percent,  figures.runtime_s,
                                      figures.load_percent};
            if (values[m] >= 0) {
                (void)buffer_printf(out, "%s{ups=\"%s\"} %d\n", name, ups->settings->name, values[m]);
            }
        }
    }
}

/* ---- what is changed ---- */

/* The texts are borrowed from the request and the state. */
static char *borrow(const char *text)
{
    return (char *)(uintptr_t)text; /* only packed from */
}

static void read_settings(struct json_reader *reader, Drover__UpsSettings *settings)
{
    settings->hosts = borrow(json_reader_text(reader, "feeds", settings->hosts));
    settings->runtime_s =
        (uint32_t)json_reader_number(reader, "shutdown_runtime_s", 0, UPS_SECONDS_MAX, settings->runtime_s);
    settings->charge_percent =
        (uint32_t)json_reader_number(reader, "shutdown_charge_percent", 0, 100, settings->charge_percent);
    settings->after_s = (uint32_t)json_reader_number(reader, "shutdown_after_s", 0, UPS_SECONDS_MAX, settings->after_s);
    settings->resume_s = (uint32_t)json_reader_number(reader, "resume_after_s", 0, UPS_SECONDS_MAX, settings->resume_s);
}

/* False: the call has been answered. */
static bool read_new(struct api_call *call, Drover__UpsSettings *settings)
{
    struct error err = {0};
    struct json_reader reader;
    const Drover__HostRecord *self = cluster_state_host(api_state(call), api_self_of(call).host_id);
    drover__ups_settings__init(settings);
    settings->runtime_s = RUNTIME_S_DEFAULT;
    settings->charge_percent = CHARGE_PERCENT_DEFAULT;
    settings->resume_s = RESUME_S_DEFAULT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    json_reader_require(&reader, "address");
    settings->name = borrow(json_reader_text(&reader, "name", ""));
    settings->address = borrow(json_reader_text(&reader, "address", ""));
    settings->reader = self != NULL && ups_address_is_local(settings->address) ? self->name : settings->reader;
    read_settings(&reader, settings);
    if (json_reader_end(&reader) != 0 || ups_settings_check(view_of(call), settings, true, &err) != 0) {
        api_fail_err(call, &err);
        return false;
    }
    /* A host that wrongly counts on a second UPS would lose power with its VMs running. */
    if (ups_count(view_of(call)->ups) > 0 && json_object_get(call->body, "feeds") == NULL) {
        api_refuse_field(
            call, DROVER_EBADINPUT, "ups_feeds_missing", ERROR_CERTAIN "feeds",
            "the cluster already has a UPS: specify which hosts this one feeds (--feeds HOST,HOST or --feeds all)");
        return false;
    }
    return true;
}

/* A follower may not have applied the command yet. */
static void on_added(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    uint64_t now_ms = clock_now_ms();
    uint64_t until_ms = api_wait_began_ms(call, now_ms) + APPLY_WAIT_MS;
    ((struct addition *)call->context)->committed = true;
    if (ups_find(view_of(call)->ups, json_string_value(json_object_get(call->body, "name"))) == NULL &&
        now_ms < until_ms) {
        api_wait(call, until_ms);
    } else {
        answer_list(call, 201);
    }
}

static void on_changed(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    answer_list(call, 200);
}

/* `reading`: of a new UPS; NULL: one is changed. */
static void propose_set(struct api_call *call, Drover__UpsSettings *settings, Drover__UpsReading *reading)
{
    Drover__UpsSet order = DROVER__UPS_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.settings = settings;
    order.add = reading != NULL;
    order.reading = reading;
    command.what_case = DROVER__COMMAND__WHAT_UPS_SET;
    command.ups_set = &order;
    api_propose(call, &command, order.add ? on_added : on_changed);
}

static void add_probed(struct api_call *call, uint64_t result_id)
{
    struct upsc_result *result = &((struct addition *)call->context)->result;
    Drover__UpsSettings settings;
    (void)result_id;
    if (!read_new(call, &settings)) { /* the state may have changed */
        return;
    }
    if (result->problem[0] != '\0') {
        api_refuse_field(call, DROVER_EWRONGSTATE, "ups_unreachable", "address", "cannot read UPS %s{address}: %s",
                         settings.address, result->problem);
        return;
    }
    propose_set(call, &settings, &result->reading);
}

static void on_probed(void *request)
{
    api_backend_committed(request, &(struct error){0}, 0);
}

void api_ups_add(struct api_call *call)
{
    const struct api_core *core = call->core;
    Drover__UpsSettings settings;
    struct addition *addition = api_context(call, sizeof(*addition), NULL);
    if (addition != NULL && addition->committed) {
        on_added(call, 0);
        return;
    }
    if (addition == NULL || !read_new(call, &settings)) {
        return;
    }
    call->then = add_probed;
    call->lent = true;
    if (core->backend->ups_probe == NULL ||
        core->backend->ups_probe(core->owner, settings.address, &addition->result, on_probed, call) != 0) {
        call->lent = false;
        api_refuse(call, DROVER_EWRONGSTATE, "ups_probe_busy",
                   "this host cannot read another UPS right now: try again");
    }
}

void api_ups_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const Drover__UpsRecord *ups = ups_find(view_of(call)->ups, call->segments[1]);
    if (ups == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "ups_not_found", "no such UPS: see 'drover ups list'");
        return;
    }
    Drover__UpsSettings settings = *ups->settings;
    api_reader_init(&reader, call, &err);
    read_settings(&reader, &settings);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    propose_set(call, &settings, NULL);
}

void api_ups_remove(struct api_call *call)
{
    Drover__UpsRemove order = DROVER__UPS_REMOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.name = borrow(call->segments[1]);
    command.what_case = DROVER__COMMAND__WHAT_UPS_REMOVE;
    command.ups_remove = &order;
    api_propose(call, &command, on_changed);
}
