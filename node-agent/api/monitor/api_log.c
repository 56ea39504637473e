/* SPDX-License-Identifier: Apache-2.0 */
/* /nodes/NAME/log: Drover's log of one host. /vms/NAME/log: the logs of a VM on all hosts, merged by time. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "consensus/spec/text.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/logs/log_entry.h"
#include "node-agent/logs/log_failover.h"
#include "node-agent/logs/log_lines.h"

#define LIMIT_DEFAULT 200u
#define RETRY_MS      50u
#define QUEUE_MS      15000u
#define HOST_KINDS    "host.dead,host.fenced,vm.frozen"
#define ERROR_KINDS   "host.dead,host.fenced,vm.unable,vm.lost,vm.down,vm.frozen,vm.panicked,vm.hung,migration.lost"
#define WARNING_KINDS "vm.problem,vm.waiting,vm.storage_trouble,vm.hang_reset,migration.aborted"

struct asked_host {
    struct api_call *call;
    char name[LIMIT_NAME_SIZE];
};

/* The context of a request. While `working`, the worker thread owns `lines` and `err`. */
struct reading {
    uv_work_t work;
    bool working;
    struct log_query query;
    uint64_t vm_id; /* 0: the host's log */
    const char *run_directory;
    json_t *lines, *unreachable;
    struct error err;
    struct asked_host hosts[LIMIT_HOSTS];
    unsigned awaited;
};

static void reading_done(void *context)
{
    const struct reading *reading = context;
    json_decref(reading->lines);
    json_decref(reading->unreachable);
}

static void merge(struct reading *reading, const json_t *lines)
{
    json_t *merged = log_lines_merge(reading->lines, lines, reading->query.limit);
    json_decref(reading->lines);
    reading->lines = merged;
}

static void answer_if_complete(struct api_call *call)
{
    const struct reading *reading = call->context;
    call->lent = reading->awaited > 0;
    if (!call->lent) {
        api_finish(call, 200, json_pack("{s:O, s:O}", "lines", reading->lines, "unreachable", reading->unreachable));
    }
}

/* ---- the other hosts ---- */

static void on_answered(void *request, int error, const char *text, unsigned status, const void *body, size_t size)
{
    const struct asked_host *host = request;
    struct reading *reading = host->call->context;
    json_t *object = error == 0 && status == 200 ? json_loadb(body, size, 0, NULL) : NULL;
    merge(reading, json_object_get(object, "lines"));
    (void)text;
    if (object == NULL) {
        (void)json_array_append_new(reading->unreachable, json_string(host->name));
    }
    json_decref(object);
    reading->awaited--;
    answer_if_complete(host->call);
}

/* The other host checks the user's permission again. */
static bool ask_host(struct api_call *call, const Drover__HostRecord *host, struct asked_host *asked)
{
    const struct api_core *core = call->core;
    struct api_silence silence = {0};
    Drover__ApiForward message = DROVER__API_FORWARD__INIT;
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP ||
        (core->backend->host_silent != NULL && core->backend->host_silent(core->owner, host->host_id, &silence))) {
        return false;
    }
    asked->call = call;
    (void)snprintf(asked->name, sizeof(asked->name), "%s", host->name);
    message.method = call->method;
    message.path = call->path;
    message.host_id = host->host_id;
    message.role = (char *)(uintptr_t)users_role_name(call->who.role); /* only packed from */
    message.user = call->who.name;
    message.from = call->from;
    message.session_until_unix_ms = call->who.until_unix_ms;
    return core->backend->forward(core->owner, &message, on_answered, asked, &(struct error){0}) == 0;
}

static void ask_hosts(struct api_call *call)
{
    struct reading *reading = call->context;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        if (host->witness || host->host_id == api_self_of(call).host_id) {
            continue;
        }
        if (ask_host(call, host, &reading->hosts[i])) {
            reading->awaited++;
        } else {
            (void)json_array_append_new(reading->unreachable, json_string(host->name));
        }
    }
}

/* ---- this host ---- */

static enum log_level level_of(const Drover__Event *event, bool is_failover)
{
    if (text_list_has(ERROR_KINDS, event->kind)) {
        return LOG_LEVEL_ERROR;
    }
    return is_failover || text_list_has(WARNING_KINDS, event->kind) ? LOG_LEVEL_WARN : LOG_LEVEL_NOTICE;
}

static bool is_in_log(const struct api_call *call, const Drover__Event *event)
{
    const struct reading *reading = call->context;
    return reading->vm_id != 0 ? event->vm_id == reading->vm_id && !access_audit_is_private(event->kind)
                               : event->host_id == api_self_of(call).host_id && text_list_has(HOST_KINDS, event->kind);
}

/* Only events tell why a VMM has not started or was lost, or that a host was fenced. They survive its reboot. */
static void add_events(struct api_call *call)
{
    struct reading *reading = call->context;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    struct log_query query = reading->query;
    json_t *lines = json_array();
    query.limit = view->n_events;
    for (size_t i = 0; i < view->n_events; i++) {
        const Drover__Event *event = view->events[i];
        if (!is_in_log(call, event)) {
            continue;
        }
        const char *host = json_host_name(api_state(call), event->host_id);
        json_t *object = json_event(event, api_state(call));
        api_permissions_hide_event(call, object, event);
        char failover[LOG_LINES_TEXT_SIZE];
        bool is_failover = reading->vm_id != 0 && log_failover_text(api_state(call), i, failover, sizeof(failover));
        const struct log_entry entry = {.unix_ms = event->unix_ms,
                                        .level = level_of(event, is_failover),
                                        .text = is_failover ? failover
                                                            : json_string_value(json_object_get(object, "text"))};
        (void)snprintf(query.host, sizeof(query.host), "%s", host != NULL ? host : "");
        if (entry.text != NULL) {
            log_lines_add(&query, &entry, lines);
        }
        json_decref(object);
    }
    log_lines_sort(lines); /* a host that was cut off reports its events late */
    merge(reading, lines);
    json_decref(lines);
}

static void hide_other_vms(const struct api_call *call, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        json_t *line = json_array_get(lines, i);
        const char *text = json_string_value(json_object_get(line, "text"));
        const char *shown = api_permissions_text(call, text);
        if (shown != text && json_object_set_new(line, "text", json_string(shown)) != 0) {
            (void)json_object_del(line, "text");
        }
    }
}

/* Worker thread. */
static void read_lines(uv_work_t *work)
{
    struct reading *reading = ((const struct api_call *)work->data)->context;
    if (reading->vm_id != 0) {
        log_lines_of_vm(&reading->query, reading->run_directory, reading->vm_id, reading->lines);
    } else {
        (void)log_lines_of_host(&reading->query, reading->lines, &reading->err); /* `err` has the code */
    }
}

static void on_read(uv_work_t *work, int status)
{
    struct api_call *call = work->data;
    struct reading *reading = call->context;
    reading->working = call->lent = false;
    if (reading->err.code != 0) {
        api_fail_err(call, &reading->err);
        return;
    }
    hide_other_vms(call, reading->lines);
    if (reading->vm_id == 0 && call->answer != NULL) {
        add_events(call);
    } else if (!call->forwarded && call->answer != NULL) {
        add_events(call);
        ask_hosts(call);
    }
    answer_if_complete(call);
}

/* Logs take only one thread of the pool, which also starts VMs. */
static bool is_busy(const struct api_core *core)
{
    for (const struct api_call *call = core->calls; call != NULL; call = call->next) {
        if (call->context_done == reading_done && ((const struct reading *)call->context)->working) {
            return true;
        }
    }
    return false;
}

static int read_query(const struct api_call *call, struct log_query *ret_query, struct error *err)
{
    char level[LIMIT_NAME_SIZE] = "";
    const char *host = json_host_name(api_state(call), api_self_of(call).host_id);
    *ret_query = (struct log_query){.level = LOG_LEVEL_ERROR, .limit = LIMIT_DEFAULT};
    (void)snprintf(ret_query->host, sizeof(ret_query->host), "%s", host != NULL ? host : "");
    (void)api_query_get(call, "level", level, sizeof(level));
    while (ret_query->level < LOG_LEVEL_DEBUG && strcmp(log_lines_level_name(ret_query->level), level) != 0) {
        ret_query->level++;
    }
    int rv = api_query_number(call, "limit", LOG_LINES_MAX, &ret_query->limit, err);
    rv = rv != 0 ? rv : api_query_number(call, "since_unix_ms", INT64_MAX, &ret_query->since_unix_ms, err);
    return rv != 0 ? rv : api_query_number(call, "until_unix_ms", INT64_MAX, &ret_query->until_unix_ms, err);
}

static void begin(struct api_call *call, uint64_t vm_id)
{
    const struct api_core *core = call->core;
    struct reading *reading = api_context(call, sizeof(*reading), reading_done);
    uint64_t now_ms = clock_now_ms();
    if (reading == NULL) {
        return;
    }
    if (read_query(call, &reading->query, &reading->err) != 0) {
        api_fail_err(call, &reading->err);
    } else if (core->backend->run_directory == NULL || now_ms >= api_wait_began_ms(call, now_ms) + QUEUE_MS) {
        api_refuse(call, DROVER_EWRONGSTATE, "log_unavailable", "this host cannot read a log right now: try again");
    } else if (is_busy(core)) {
        api_wait(call, now_ms + RETRY_MS);
    } else {
        reading->vm_id = vm_id;
        reading->run_directory = core->backend->run_directory(core->owner);
        reading->lines = json_array();
        reading->unreachable = json_array();
        reading->work.data = call;
        reading->working = call->lent = true;
        CHECK(uv_queue_work(core->loop, &reading->work, read_lines, on_read) == 0);
    }
}

void api_log_host(struct api_call *call)
{
    begin(call, 0);
}

void api_log_vm(struct api_call *call)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse_late(call, DROVER_ENOTFOUND, "vm_not_found", API_NO_VM);
    } else {
        begin(call, vm->vm_id);
    }
}
