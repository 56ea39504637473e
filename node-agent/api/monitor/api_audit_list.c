/* SPDX-License-Identifier: Apache-2.0 */
/*
 * /audit: the events that have an actor, merged by time with the tallies of all hosts. /nodes/NAME/audit: the tallies
 * of one host. Both are newest first.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_audit.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_audit.h"
#include "node-agent/api/monitor/api_query_text.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/history/audit_filter.h"
#include "node-agent/history/event_page.h"
#include "node-agent/history/event_search.h"

#define LIMIT_DEFAULT 100u
#define LIMIT_MOST    1000
#define BUSY_MS       100u /* until the files are asked again */

#define NOT_ENABLED                                                                                                    \
    "logins and local commands are not recorded until one day after the last host is upgraded: to begin sooner, "      \
    "upgrade all hosts and run 'drover cluster update --finish'"

/* The two sources have different orders, so a cursor has a position in each: "INDEX-UNIX_MS", both exclusive. */
struct query {
    char user[LIMIT_NAME_SIZE + 1];
    struct audit_filter filter;
    uint64_t since_unix_ms, until_unix_ms, limit;
    uint64_t before_index, before_unix_ms;
};

struct asked_host {
    struct api_call *call;
    char name[LIMIT_NAME_SIZE];
};

/* The context of a request to /audit. Each source gives one entry more than the limit, to show whether more follow. */
struct listing {
    struct query query;
    struct event_search search;
    json_t *tallies, *unreachable;
    struct asked_host hosts[LIMIT_HOSTS];
    unsigned awaited;
    bool no_memory;
};

/* ---- the query ---- */

static int read_filter(const struct api_call *call, const char *name, char *ret_text, size_t size, struct error *err)
{
    char text[API_PATH_SIZE];
    size_t length = api_query_text(call, name, text);
    if (length >= size) {
        return error_refuse(err, DROVER_EBADINPUT, "audit_filter_invalid", "%s: specify at most %zu bytes", name,
                            size - 1);
    }
    memcpy(ret_text, text, length + 1);
    return 0;
}

static int read_cursor(const struct api_call *call, struct query *query, struct error *err)
{
    char text[API_PATH_SIZE];
    char *end = NULL;
    if (api_query_text(call, "cursor", text) == 0) {
        return 0;
    }
    query->before_index = strtoull(text, &end, 10);
    bool valid = strspn(text, "0123456789-") == strlen(text) && end != text && *end == '-' && end[1] != '\0';
    if (valid) {
        query->before_unix_ms = strtoull(end + 1, &end, 10);
    }
    return valid && *end == '\0' ? 0
                                 : error_refuse(err, DROVER_EBADINPUT, "audit_cursor_invalid",
                                                "cursor: specify the value of `next` from the previous response");
}

static int read_query(const struct api_call *call, struct query *query, struct error *err)
{
    *query = (struct query){.limit = LIMIT_DEFAULT, .before_index = INT64_MAX, .before_unix_ms = INT64_MAX};
    api_query_actor(call, "user", query->user);
    int rv = read_filter(call, "action", query->filter.action, sizeof(query->filter.action), err);
    rv = rv != 0 ? rv : read_filter(call, "object", query->filter.object, sizeof(query->filter.object), err);
    rv = rv != 0 ? rv : api_query_number(call, "since_unix_ms", INT64_MAX, &query->since_unix_ms, err);
    rv = rv != 0 ? rv : api_query_number(call, "until_unix_ms", INT64_MAX, &query->until_unix_ms, err);
    rv = rv != 0 ? rv : api_query_number(call, "limit", LIMIT_MOST, &query->limit, err);
    if (rv == 0 && query->limit == 0) {
        rv = error_refuse_field(err, DROVER_EBADINPUT, "limit_invalid", ERROR_CERTAIN "limit", "limit: specify 1 to %d",
                                LIMIT_MOST);
    }
    return rv != 0 ? rv : read_cursor(call, query, err);
}

/* ---- this host's tallies ---- */

static bool tally_fits(const struct query *query, const Drover__AuditTally *tally)
{
    return tally->first_unix_ms < query->before_unix_ms && tally->last_unix_ms >= query->since_unix_ms &&
           (query->until_unix_ms == 0 || tally->first_unix_ms <= query->until_unix_ms) &&
           (query->user[0] == '\0' || strcmp(tally->by, query->user) == 0) &&
           audit_filter_fits(&query->filter, tally->audit->action, tally->audit->object);
}

static int later_first(uint64_t one_ms, uint64_t other_ms)
{
    return (one_ms < other_ms) - (one_ms > other_ms);
}

static int compare_tallies(const void *one, const void *other)
{
    return later_first((*(const Drover__AuditTally *const *)one)->first_unix_ms,
                       (*(const Drover__AuditTally *const *)other)->first_unix_ms);
}

/* Tallies of the same millisecond stay together, because the cursor cannot part them. NULL: out of memory. */
static json_t *own_tallies(const struct api_call *call, const struct query *query)
{
    const struct api_core *core = call->core;
    const Drover__HostAudit *log = core->backend->audit_local != NULL ? core->backend->audit_local(core->owner) : NULL;
    size_t all = log != NULL ? log->n_tallies : 0;
    size_t count = 0;
    CLEANUP(cleanup_free) void *memory = calloc(all + 1, sizeof(Drover__AuditTally *));
    const Drover__AuditTally **found = (const Drover__AuditTally **)memory;
    if (found == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < all; i++) {
        found[count] = log->tallies[i];
        count += tally_fits(query, log->tallies[i]);
    }
    qsort(memory, count, sizeof(Drover__AuditTally *), compare_tallies);
    json_t *list = json_array();
    for (size_t i = 0; i < count && (i <= query->limit || found[i]->first_unix_ms == found[i - 1]->first_unix_ms);
         i++) {
        if (json_array_append_new(list, json_audit_tally(found[i])) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

void api_audit_list_host(struct api_call *call)
{
    struct error err = {0};
    struct query query;
    if (read_query(call, &query, &err) != 0) {
        api_fail_err(call, &err);
    } else {
        api_finish(call, 200, json_pack("{s:o}", "entries", own_tallies(call, &query)));
    }
}

/* ---- the answer ---- */

static uint64_t time_of(const json_t *entry)
{
    return (uint64_t)json_integer_value(json_object_get(entry, "unix_ms"));
}

static int compare_entries(const void *one, const void *other)
{
    return later_first(time_of(*(const json_t *const *)one), time_of(*(const json_t *const *)other));
}

/* Takes the newest entries of both sources, and moves the cursor past them. Returns whether more may follow. */
static bool merge(struct listing *listing, json_t *const *tallies, size_t tally_count, json_t *entries)
{
    struct query *query = &listing->query;
    const struct event_search *search = &listing->search;
    size_t event = 0;
    size_t tally = 0;
    while (event + tally < query->limit && (event < search->count || tally < tally_count)) {
        if (tally == tally_count ||
            (event < search->count && search->found[event]->unix_ms >= time_of(tallies[tally]))) {
            query->before_index = search->found[event]->index;
            for (; event < search->count && search->found[event]->index == query->before_index; event++) {
                listing->no_memory |= json_array_append_new(entries, json_audit_event(search->found[event])) != 0;
            }
        } else {
            query->before_unix_ms = time_of(tallies[tally]);
            for (; tally < tally_count && time_of(tallies[tally]) == query->before_unix_ms; tally++) {
                listing->no_memory |= json_array_append(entries, tallies[tally]) != 0;
            }
        }
    }
    return event < search->count || tally < tally_count || search->count > query->limit || tally_count > query->limit;
}

static void answer(struct api_call *call)
{
    struct listing *listing = call->context;
    char next[48];
    size_t count = json_array_size(listing->tallies);
    CLEANUP(cleanup_free) void *memory = calloc(count + 1, sizeof(json_t *));
    json_t **tallies = (json_t **)memory;
    if (tallies == NULL) {
        api_finish_text(call, 500, NULL);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        tallies[i] = json_array_get(listing->tallies, i);
    }
    qsort(memory, count, sizeof(json_t *), compare_entries);
    json_t *entries = json_array();
    bool more = merge(listing, tallies, count, entries);
    (void)snprintf(next, sizeof(next), "%" PRIu64 "-%" PRIu64, listing->query.before_index,
                   listing->query.before_unix_ms);
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint64_t begins_unix_ms = more ? 0 : listing->search.begins_unix_ms;
    json_t *object = json_pack("{s:o, s:s?, s:O, s:o, s:s?}", "entries", entries, "next", more ? next : NULL,
                               "unreachable", listing->unreachable, "begins_unix_ms",
                               begins_unix_ms > listing->query.since_unix_ms ? json_integer((json_int_t)begins_unix_ms)
                                                                             : json_null(),
                               "notice", view->version != 0 && view->level < ACCESS_AUDIT_LEVEL ? NOT_ENABLED : NULL);
    if (listing->no_memory) {
        json_decref(TAKE(object)); /* an incomplete audit log must not look complete */
    }
    api_finish(call, 200, object);
}

/* ---- the other hosts' tallies ---- */

static void note_unreachable(struct listing *listing, const char *name)
{
    listing->no_memory |= json_array_append_new(listing->unreachable, json_string(name)) != 0;
}

static void on_host_answered(void *request, int error, const char *text, unsigned status, const void *body, size_t size)
{
    const struct asked_host *host = request;
    struct api_call *call = host->call;
    struct listing *listing = call->context;
    json_t *object = error == 0 && status == 200 ? json_loadb(body, size, 0, NULL) : NULL;
    (void)text;
    if (json_array_extend(listing->tallies, json_object_get(object, "entries")) != 0) {
        note_unreachable(listing, host->name);
    }
    json_decref(object);
    if (--listing->awaited == 0) {
        call->lent = false;
        answer(call);
    }
}

static bool ask_host(struct api_call *call, const Drover__HostRecord *host, struct asked_host *asked)
{
    const struct api_core *core = call->core;
    char path[2 * API_PATH_SIZE];
    struct error err = {0};
    struct api_silence silence = {0};
    Drover__ApiForward message = DROVER__API_FORWARD__INIT;
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP ||
        (core->backend->host_silent != NULL && core->backend->host_silent(core->owner, host->host_id, &silence))) {
        return false;
    }
    asked->call = call;
    (void)snprintf(asked->name, sizeof(asked->name), "%s", host->name);
    (void)snprintf(path, sizeof(path), "/api/v1/nodes/%s/audit?%s", host->name, call->query);
    message.method = call->method;
    message.path = path;
    message.host_id = host->host_id;
    message.role = (char *)(uintptr_t)users_role_name(call->who.role); /* only packed from */
    message.user = call->who.name;
    return core->backend->forward(core->owner, &message, on_host_answered, asked, &err) == 0;
}

static void ask_hosts(struct api_call *call)
{
    struct listing *listing = call->context;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    listing->tallies = own_tallies(call, &listing->query);
    listing->unreachable = json_array();
    listing->no_memory = listing->tallies == NULL;
    for (size_t i = 0; i < view->n_hosts && i < LIMIT_HOSTS; i++) {
        if (view->hosts[i]->host_id == api_self_of(call).host_id) {
            continue;
        }
        if (ask_host(call, view->hosts[i], &listing->hosts[i])) {
            listing->awaited++;
        } else {
            note_unreachable(listing, view->hosts[i]->name);
        }
    }
    call->lent = listing->awaited > 0;
    if (!call->lent) {
        answer(call);
    }
}

/* ---- events: the state, then the files ---- */

static void on_searched(void *request, int error, const char *text, uint64_t result_id)
{
    struct api_call *call = request;
    (void)result_id;
    call->lent = false;
    if (error != 0) {
        api_fail(call, error, text);
    } else {
        ask_hosts(call);
    }
}

static void search_events(struct api_call *call)
{
    const struct api_core *core = call->core;
    struct event_search *search = &((struct listing *)call->context)->search;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint64_t oldest_index = 0;
    uint64_t written_index = 0;
    if (core->backend->events_kept != NULL) {
        core->backend->events_kept(core->owner, &oldest_index, &written_index);
    }
    uint64_t boundary = event_page_boundary(view, 0, oldest_index, written_index);
    search->first_index = boundary;
    if (view->n_events > 0 && strcmp(view->events[0]->kind, "cluster.created") != 0) {
        search->begins_unix_ms = view->events[0]->unix_ms; /* unless the files have more */
    }
    if (event_search_look(search, view->events, view->n_events) != 0) {
        api_finish_text(call, 500, NULL);
        return;
    }
    if (boundary == 0 || search->count >= search->limit) {
        ask_hosts(call);
        return;
    }
    search->first_index = 0;
    search->end_index = boundary < search->end_index ? boundary : search->end_index;
    call->lent = core->backend->events_search(core->owner, search, on_searched, call) == 0;
    if (!call->lent) {
        api_wait(call, clock_now_ms() + BUSY_MS);
    }
}

static void listing_done(void *context)
{
    struct listing *listing = context;
    event_search_done(&listing->search);
    json_decref(listing->tallies);
    json_decref(listing->unreachable);
}

void api_audit_list(struct api_call *call)
{
    struct error err = {0};
    struct listing *listing = api_context(call, sizeof(*listing), listing_done);
    if (listing == NULL) {
        return;
    }
    const struct query *query = &listing->query;
    if (read_query(call, &listing->query, &err) != 0 || api_audit_check_action(query->filter.action, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    event_search_done(&listing->search); /* of a try that found the files busy */
    listing->search = (struct event_search){.end_index = query->before_index,
                                            .backwards = true,
                                            .limit = query->limit + 1,
                                            .since_unix_ms = query->since_unix_ms,
                                            .until_unix_ms = query->until_unix_ms,
                                            .audit = &query->filter};
    memcpy(listing->search.by, query->user, sizeof(query->user));
    search_events(call);
}
