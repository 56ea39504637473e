/* SPDX-License-Identifier: Apache-2.0 */
/* /events: the latest from this host's own copy of the state, older ones from its files; waits for the next one on request. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/monitor/api_query_text.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/history/event_page.h"
#include "node-agent/history/event_search.h"

#define LIMIT_DEFAULT 100
#define LIMIT_MOST    1000
#define WAIT_MS_MOST  60000
/* So long may this host be behind who answered before: some election timeouts. */
#define BEHIND_MS 10000
#define BUSY_MS   100 /* until the files are asked again */

/* The context of a request, which outlasts each search. */
struct polling {
    uint64_t until_ms; /* the end of wait_ms; 0: not begun */
    bool searched;     /* the files have no matching event */
};

static struct polling *polling_of(const struct api_call *call)
{
    return call->context;
}

struct query {
    bool has_after;
    uint64_t after, before, limit, wait_ms; /* before UINT64_MAX: not given */
    uint64_t applied_index;                 /* this host's copy must be as new as that */
    uint64_t since_unix_ms, until_unix_ms;  /* 0: any time */
};

/* A request, until it is answered or waits. */
struct asking {
    struct api_call *call;
    struct query query;
    struct event_search search;
    uint64_t oldest_index, written_index; /* of the files */
    uint64_t boundary;                    /* forwards: the files were searched before this entry */
    uint64_t newest_index;                /* of the state, when that was searched */
    void (*then)(struct asking *asking);  /* after the files */
};

/* ---- what is asked for ---- */

/* All but the names: this host may be too far behind to know them. */
static int read_numbers(const struct api_call *call, struct query *query,
                        struct error *err)
{
    char text[2];
    *query = (struct query){.limit = LIMIT_DEFAULT, .before = UINT64_MAX};
    int rv = api_query_number(call, "after", INT64_MAX, &query->after, err);
    rv = rv != 0 ? rv : api_query_number(call, "before", INT64_MAX, &query->before, err);
    rv = rv != 0 ? rv : api_query_number(call, "limit", LIMIT_MOST, &query->limit, err);
    rv = rv != 0 ? rv : api_query_number(call, "wait_ms", WAIT_MS_MOST, &query->wait_ms, err);
    rv = rv != 0 ? rv : api_query_number(call, "applied_index", INT64_MAX, &query->applied_index, err);
    rv = rv != 0 ? rv : api_query_number(call, "since_unix_ms", INT64_MAX, &query->since_unix_ms, err);
    rv = rv != 0 ? rv : api_query_number(call, "until_unix_ms", INT64_MAX, &query->until_unix_ms, err);
    if (rv == 0 && query->limit == 0) {
        rv = error_refuse_field(err, DROVER_EBADINPUT, "limit_invalid", ERROR_CERTAIN "limit", "limit: specify 1 to %d",
                                LIMIT_MOST);
    }
    query->has_after = api_query_get(call, "after", text, sizeof(text));
    return rv;
}

/* Whether the copy here is as new as asked for; else the call waits, or has failed. */
static bool is_current(struct api_call *call, const struct query *query)
{
    if (cluster_state_applied_index(api_state(call)) >= query->applied_index) {
        return true;
    }
    uint64_t now_ms = clock_now_ms();
    uint64_t until_ms = api_wait_began_ms(call, now_ms) + BEHIND_MS;
    if (now_ms < until_ms) {
        api_wait(call, until_ms);
        return false;
    }
    struct error err = {0};
    (void)error_refuse(&err, DROVER_ETIMEDOUT2, "host_behind",
                       "this host is catching up with the cluster: it has log entry %llu, but %llu was requested; try "
                       "again, or use another host",
                       (unsigned long long)cluster_state_applied_index(api_state(call)),
                       (unsigned long long)query->applied_index);
    api_fail_err(call, &err);
    return false;
}

static int read_words(const struct api_call *call, struct event_search *search, struct error *err)
{
    char text[API_PATH_SIZE];
    size_t used = api_query_text(call, "text", text);
    event_search_words(search, text);
    return used < EVENT_SEARCH_TEXT_SIZE
               ? 0
               : error_refuse_field(err, DROVER_EBADINPUT, "text_invalid", ERROR_CERTAIN "text",
                                    "text: specify at most %d bytes", EVENT_SEARCH_TEXT_SIZE - 1);
}

/* A name that no VM has is looked for among those that were deleted. */
static int read_names(const struct api_call *call, struct event_search *search, struct error *err)
{
    const struct cluster_state *state = api_state(call);
    char name[LIMIT_NAME_SIZE + 1];
    api_query_actor(call, "by", search->by);
    if (api_query_get(call, "node", name, sizeof(name)) && name[0] != '\0') {
        const Drover__HostRecord *host = cluster_state_host_by_name(state, name);
        if (host == NULL || api_permissions_limited(call)) {
            return error_refuse_field(err, DROVER_ENOTFOUND, "filter_host_not_found", ERROR_CERTAIN "node",
                                      "node: no such host: see 'drover node list'");
        }
        search->host_id = host->host_id;
    }
    search->only_vms = api_query_get(call, "vm", name, sizeof(name)) && name[0] != '\0';
    const Drover__VmRecord *vm = search->only_vms ? cluster_state_vm_by_name(state, name) : NULL;
    vm = vm != NULL && api_permissions_sees(call, vm->vm_id) ? vm : NULL;
    if (search->only_vms && vm == NULL && !api_permissions_limited(call)) {
        memcpy(search->deleted, name, sizeof(name));
    }
    return vm == NULL || event_search_add_vm(search, vm->vm_id) == 0 ? 0 : error_set(err, -ENOMEM, "out of memory");
}

static int add_deleted(const Drover__ClusterState *view, struct event_search *search)
{
    char name[LIMIT_NAME_SIZE];
    int rv = 0;
    for (size_t i = 0; rv == 0 && search->deleted[0] != '\0' && i < view->n_events; i++) {
        if (event_page_deleted(view->events[i], name, sizeof(name)) && strcmp(name, search->deleted) == 0) {
            rv = event_search_add_vm(search, view->events[i]->vm_id);
        }
    }
    search->deleted[0] = '\0';
    return rv;
}

/* ---- the answer ---- */

static void asking_free(struct asking *asking)
{
    event_search_done(&asking->search);
    free(asking);
}

static void fail_err(struct asking *asking, const struct error *err)
{
    struct api_call *call = asking->call;
    asking_free(asking);
    if (err->code == DROVER_ENOTFOUND) {
        api_fail_late(call, err);
    } else if (err->code == -EBUSY) {
        api_wait(call, clock_now_ms() + BUSY_MS);
    } else {
        api_fail_err(call, err);
    }
}

static void fail(struct asking *asking, int error, const char *text)
{
    const struct error err = error_of_text(error, NULL, text);
    fail_err(asking, &err);
}

/* Several events may come of one entry of the log. They are not torn apart, since "after" and "before" would skip the rest; but
 * whoever gives neither gets exactly as many as asked for. */
static json_t *answer_json(const struct asking *asking)
{
    const struct query *query = &asking->query;
    const struct event_search *search = &asking->search;
    const struct cluster_state *state = api_state(asking->call);
    const Drover__ClusterState *view = cluster_state_view(state);
    bool full = search->count >= query->limit;
    size_t count = full && search->backwards && query->before == UINT64_MAX ? query->limit : search->count;
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) {
        const Drover__Event *event = search->found[search->backwards ? count - 1 - i : i];
        if (api_permissions_sees(asking->call, event->vm_id)) { /* a right may have gone while the files were read */
            json_t *shown = json_event(event, state);
            api_permissions_hide_event(asking->call, shown, event);
            (void)json_array_append_new(list, shown);
        }
    }
    uint64_t last_index = full ? search->found[search->backwards ? 0 : count - 1]->index : asking->newest_index;
    last_index = last_index < query->before ? last_index : query->before - (query->before > 0);
    uint64_t before_index = full && search->backwards ? search->found[count - 1]->index + (count < search->count) : 0;
    uint64_t oldest = view->n_events == 0 ? 0 : view->events[0]->index;
    oldest = asking->oldest_index != 0 && asking->oldest_index < oldest ? asking->oldest_index : oldest;
    return json_pack("{s:o, s:I, s:I, s:I}", "events", list, "last_index",
                     (json_int_t)(last_index < query->after ? query->after : last_index), "oldest_index", (json_int_t)oldest,
                     "before_index", (json_int_t)before_index);
}

static void finish(struct asking *asking)
{
    struct api_call *call = asking->call;
    if (asking->search.count == 0 && clock_now_ms() < polling_of(call)->until_ms) {
        api_wait(call, polling_of(call)->until_ms);
    } else {
        api_finish(call, 200, answer_json(asking));
    }
    asking_free(asking);
}

/* ---- the search ---- */

static uint64_t newest_of(const Drover__ClusterState *view)
{
    return view->n_events == 0 ? 0 : view->events[view->n_events - 1]->index;
}

/* Entries before this one are looked for in the files, the others in the state; 0: all in the state. */
static uint64_t boundary_of(const struct asking *asking, const Drover__ClusterState *view)
{
    return polling_of(asking->call)->searched
               ? 0
               : event_page_boundary(view, asking->search.first_index, asking->oldest_index, asking->written_index);
}

static void note_files(struct asking *asking)
{
    const struct api_core *core = asking->call->core;
    if (core->backend->events_kept != NULL) {
        core->backend->events_kept(core->owner, &asking->oldest_index, &asking->written_index);
    }
}

static void on_searched(void *request, int error, const char *text, uint64_t result_id)
{
    struct asking *asking = request;
    (void)result_id;
    asking->call->lent = false;
    if (error != 0) {
        fail(asking, error, text);
        return;
    }
    note_files(asking);
    asking->then(asking);
}

static void ask_files(struct asking *asking, void (*then)(struct asking *asking))
{
    const struct api_core *core = asking->call->core;
    asking->then = then;
    int rv = core->backend->events_search(core->owner, &asking->search, on_searched, asking);
    asking->call->lent = rv == 0;
    if (rv != 0) {
        fail(asking, rv, err_text(rv));
    }
}

/* Oldest first: the files, then the state. That may have dropped further events meanwhile, which are in the files by then. */
static void go_forwards(struct asking *asking)
{
    struct event_search *search = &asking->search;
    const Drover__ClusterState *view = cluster_state_view(api_state(asking->call));
    search->first_index = asking->boundary > asking->query.after ? asking->boundary : asking->query.after + 1;
    asking->boundary = search->count < search->limit ? boundary_of(asking, view) : 0;
    if (asking->boundary != 0) {
        search->end_index = asking->boundary < asking->query.before ? asking->boundary : asking->query.before;
        ask_files(asking, go_forwards);
        return;
    }
    search->end_index = asking->query.before;
    polling_of(asking->call)->searched = search->count == 0;
    asking->newest_index = newest_of(view);
    if (event_search_look(search, view->events, view->n_events) != 0) {
        fail(asking, -ENOMEM, "out of memory");
    } else {
        finish(asking);
    }
}

/* The state may have news by now, of which nobody has told this call. */
static void end_backwards(struct asking *asking)
{
    struct api_call *call = asking->call;
    polling_of(call)->searched = asking->search.count == 0;
    if (polling_of(call)->searched && clock_now_ms() < polling_of(call)->until_ms) {
        asking_free(asking);
        api_wait(call, 0);
    } else {
        finish(asking);
    }
}

/* Newest first: the state, then the files. */
static void go_backwards(struct asking *asking)
{
    struct event_search *search = &asking->search;
    const Drover__ClusterState *view = cluster_state_view(api_state(asking->call));
    uint64_t boundary = boundary_of(asking, view);
    search->first_index = boundary;
    asking->newest_index = newest_of(view);
    if (event_search_look(search, view->events, view->n_events) != 0) {
        fail(asking, -ENOMEM, "out of memory");
    } else if (boundary == 0 || search->count >= search->limit) {
        finish(asking);
    } else {
        search->first_index = 0;
        search->end_index = boundary < search->end_index ? boundary : search->end_index;
        ask_files(asking, end_backwards);
    }
}

/* Whoever sees some VMs only searches their events, and no text that would be hidden. */
static int keep_to_rights(const struct api_call *call, struct event_search *search)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    bool named = search->only_vms;
    int rv = 0;
    if (!api_permissions_limited(call)) {
        return 0;
    }
    search->only_vms = search->only_names = true;
    for (size_t i = 0; rv == 0 && i < view->n_vms; i++) {
        const Drover__VmRecord *vm = view->vms[i];
        if (api_permissions_sees(call, vm->vm_id)) {
            rv = named ? 0 : event_search_add_vm(search, vm->vm_id);
            rv = rv != 0 || search->words[0] == '\0' ? rv : buffer_printf(&search->names, "'%s'", vm->spec->name);
        }
    }
    return rv;
}

/* From here on `only_vms` and `vm_ids` alone say whose events get through, in the state and in the files, before any limit counts. */
static void begin(struct asking *asking)
{
    struct event_search *search = &asking->search;
    bool named = search->only_vms;
    if (add_deleted(cluster_state_view(api_state(asking->call)), search) != 0 || keep_to_rights(asking->call, search) != 0) {
        fail(asking, -ENOMEM, "out of memory");
    } else if (named && search->vm_count == 0) {
        struct error err = {0};
        (void)error_refuse_field(&err, DROVER_ENOTFOUND, "filter_vm_not_found", ERROR_CERTAIN "vm",
                                 "vm: no such VM: see 'drover vm list'");
        fail_err(asking, &err);
    } else if (search->backwards) {
        go_backwards(asking);
    } else {
        go_forwards(asking);
    }
}

void api_event_list(struct api_call *call)
{
    struct polling *polling = api_context(call, sizeof(*polling), NULL);
    if (polling == NULL) {
        return;
    }
    struct error err = {0};
    struct query query;
    if (read_numbers(call, &query, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (!is_current(call, &query)) {
        return;
    }
    struct asking *asking = malloc(sizeof(*asking));
    if (asking == NULL) {
        api_fail(call, -ENOMEM, "out of memory");
        return;
    }
    polling->until_ms = polling->until_ms == 0 ? clock_now_ms() + query.wait_ms : polling->until_ms;
    *asking = (struct asking){.call = call,
                              .query = query,
                              .search = {.first_index = query.has_after ? query.after + 1 : 0,
                                         .end_index = query.before,
                                         .backwards = !query.has_after,
                                         .limit = query.limit,
                                         .since_unix_ms = query.since_unix_ms,
                                         .until_unix_ms = query.until_unix_ms}};
    note_files(asking);
    if (read_words(call, &asking->search, &err) != 0 || read_names(call, &asking->search, &err) != 0) {
        fail_err(asking, &err);
    } else if (asking->search.deleted[0] != '\0' && asking->oldest_index != 0) {
        ask_files(asking, begin);
    } else {
        begin(asking);
    }
}
