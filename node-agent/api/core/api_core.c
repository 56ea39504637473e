/* SPDX-License-Identifier: Apache-2.0 */
/* The API without HTTP: calls, their answers, the way to the leader. */
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_core.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/limits.h"
#include "node-agent/api/auth/api_audit.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/auth/local_actor.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_catch_up.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_forward.h"
#include "node-agent/api/core/api_list.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/vm/vm_handlers.h"
#include "node-agent/peers/tls/pki.h"

#define CALLS_MAX    1024
#define AGAIN_MS     100u   /* before a request is served once more */
#define AGAIN_MAX_MS 30000u /* how long */

static void on_timer(uv_timer_t *timer);

/* ---- calls ------------------------------------------------------------------------- */

static void call_free(struct api_call *call)
{
    struct api_core *core = call->core;
    if (call->previous == NULL) {
        core->calls = call->next;
    } else {
        call->previous->next = call->next;
    }
    if (call->next != NULL) {
        call->next->previous = call->previous;
    }
    core->call_count--;
    json_decref(call->body);
    free(call->raw_body);
    free(call->answer_text);
    api_list_free(call->list);
    explicit_bzero(&call->shown, sizeof(call->shown));
    if (call->context_done != NULL) {
        call->context_done(call->context);
    }
    if (call->context != NULL) {
        explicit_bzero(call->context, call->context_size);
        free(call->context);
    }
    free(call);
}

static void plan(struct api_core *core)
{
    uint64_t now_ms = clock_now_ms();
    uint64_t at_ms = UINT64_MAX;
    for (const struct api_call *call = core->calls; call != NULL; call = call->next) {
        if (call->state == API_CALL_STATE_DONE) {
            at_ms = now_ms;
        } else if (call->list != NULL) {
            at_ms = at_ms > now_ms ? now_ms + 1 : at_ms; /* the rest of the loop comes first */
        } else if (call->state == API_CALL_STATE_WAITING && call->wait_until_ms < at_ms) {
            at_ms = call->wait_until_ms;
        }
    }
    if (core->closed != NULL || at_ms == UINT64_MAX) {
        return;
    }
    uv_update_time(core->loop);
    int rv =
        uv_timer_start(&core->timer, on_timer, at_ms > now_ms ? at_ms - now_ms : 0, 0);
    CHECK(rv == 0);
}

/* Of an upload, whose begin and end are noted: a large one has thousands. */
static bool is_piece(const struct api_call *call)
{
    return call->status == 200 && call->route != NULL && (call->route->flags & API_ROUTE_DATA) != 0;
}

void api_finish_text(struct api_call *call, unsigned status, char *text)
{
    CHECK(call->state != API_CALL_STATE_DONE);
    static const char no_memory[] =
        "{\"error\":{\"code\":\"internal\",\"reason\":\"out_of_memory\",\"message\":\"out of memory\"}}";
    if (text == NULL) {
        text = strdup(no_memory);
        status = 500;
    }
    call->state = API_CALL_STATE_DONE;
    call->status = status;
    call->answer_text = text;
    call->answer_size = text == NULL ? 0 : strlen(text);
    const struct api_backend *backend = call->core->backend;
    if (call->who.name[0] != '\0' && !call->forwarded && strcmp(call->method, "GET") != 0 &&
        backend->asked != NULL && !is_piece(call)) {
        backend->asked(call->core->owner, call->who.name, call->method, call->path, status, call->from);
    }
    api_audit_finished(call);
    plan(call->core);
}

void api_finish_data(struct api_call *call, unsigned status, const void *data, size_t size)
{
    char *copy = malloc(size + 1);
    if (copy != NULL) {
        memcpy(copy, data, size);
        copy[size] = '\0';
    }
    api_finish_text(call, status, copy);
    if (copy != NULL) {
        call->answer_size = size; /* a file's bytes may have zeroes in them */
    }
}

void api_finish(struct api_call *call, unsigned status, json_t *object)
{
    if (call->notice[0] != '\0' && !api_permissions_limited(call) && json_is_object(object)) {
        (void)json_object_set_new(object, "made_room", json_text(call->notice));
    }
    char *text = object == NULL ? NULL : json_dumps(object, JSON_COMPACT);
    json_decref(object);
    api_finish_text(call, status, text);
}

void api_fail(struct api_call *call, int error, const char *text)
{
    const struct error err = error_of_text(error, NULL, text);
    api_fail_err(call, &err);
}

void api_fail_err(struct api_call *call, const struct error *err)
{
    unsigned status = 0;
    struct error shown = *err;
    const char *text = api_permissions_error(call, err);
    if (text != err->text) {
        (void)snprintf(shown.text, sizeof(shown.text), "%s", text);
        shown.detail.arguments_size = 0;
    }
    char *body = api_error_text(&shown, call->body, &status);
    api_finish_text(call, status, body);
}

void api_fail_as(struct api_call *call, int error, const struct error *err)
{
    struct error coded = *err;
    coded.code = error;
    api_fail_err(call, &coded);
}

void api_refuse_field(struct api_call *call, int error, const char *reason, const char *field, const char *format, ...)
{
    struct error err = {0};
    va_list values;
    va_start(values, format);
    (void)error_refuse_va(&err, error, reason, field, format, values);
    va_end(values);
    api_fail_err(call, &err);
}

void api_reader_init(struct json_reader *reader, const struct api_call *call, struct error *err)
{
    json_reader_init(reader, call->body, "", err);
}

void *api_context(struct api_call *call, size_t size, void (*done)(void *context))
{
    if (call->context == NULL) {
        call->context = calloc(1, size);
        if (call->context == NULL) {
            api_finish_text(call, 500, NULL);
            return NULL;
        }
        call->context_size = size;
        call->context_done = done;
    }
    CHECK(call->context_size == size && call->context_done == done);
    return call->context;
}

uint64_t api_wait_began_ms(struct api_call *call, uint64_t now_ms)
{
    call->wait_began_ms = call->wait_began_ms != 0 ? call->wait_began_ms : now_ms;
    return call->wait_began_ms;
}

void api_wait(struct api_call *call, uint64_t until_ms)
{
    call->state = API_CALL_STATE_WAITING;
    call->wait_until_ms = until_ms;
    plan(call->core);
}

/* ---- requests with a key ----------------------------------------------------------- */

/* FNV-1a: it finds a mistake, not an attack. */
static uint64_t digest_add(uint64_t digest, const void *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        digest = (digest ^ ((const uint8_t *)data)[i]) * UINT64_C(0x100000001b3);
    }
    return digest;
}

static uint64_t digest_of(const struct api_call *call)
{
    uint64_t digest = UINT64_C(0xcbf29ce484222325);
    digest = digest_add(digest, call->method, strlen(call->method) + 1);
    digest = digest_add(digest, call->path, strlen(call->path) + 1);
    if (api_permissions_needed(call)) { /* nobody else's request is repeated by a right: it may have been about another VM of that name */
        digest = digest_add(digest, call->who.name, strlen(call->who.name) + 1);
    }
    return digest_add(digest, call->raw_body, call->raw_size);
}

static bool call_keyed(const struct api_call *call)
{
    return call->key[0] != '\0' && call->route->repeat != NULL;
}

/* Here, unless it was carried out before. */
static void handle(struct api_call *call)
{
    struct error err = {0};
    const Drover__RequestRecord *before =
        call_keyed(call) ? cluster_state_request(api_state(call), call->key) : NULL;
    if (api_permissions_check(call, &err) != 0) {
        api_fail_late(call, &err);
    } else if (before == NULL) {
        call->route->handle(call);
    } else if (before->digest != call->digest) {
        api_refuse(call, DROVER_EEXISTS, "request_id_reused",
                   "the Idempotency-Key was used for another request: choose another");
    } else {
        call->subject_id = before->subject_id;
        call->audit_settled = true;
        call->route->repeat(call, before->subject_id);
    }
}

void api_handle_again(struct api_call *call)
{
    struct error err = {0};
    /* While it has waited, its person may have been removed, and the name given to somebody else. */
    if (call->route->scope != API_SCOPE_CLUSTER && api_shown_any(&call->shown) &&
        !api_core_knows(call->core, &call->shown, &call->who)) {
        call->who = (struct api_who){0};
    }
    if (api_permissions_check(call, &err) != 0) {
        api_fail_err(call, &err);
    } else {
        call->route->handle(call);
    }
}

/* ---- the backend's answers --------------------------------------------------------- */

/*
 * The leadership has moved. The request may be repeated if nothing of it was done, and with
 * a key also if that is not known: here, or by the host that has passed it on. Returns
 * whether it will be.
 */
static bool serve_again(struct api_call *call, int error, bool untouched)
{
    uint64_t now_ms = clock_now_ms();
    bool unknown = error == DROVER_ETIMEDOUT2;
    if ((!call_keyed(call) && !untouched) || (!unknown && error != DROVER_ENOTLEADER)) {
        return false;
    }
    if (call->forwarded) {
        api_finish_text(call, 0, strdup(""));
        return true;
    }
    call->again_until_ms =
        call->again_until_ms == 0 ? now_ms + AGAIN_MAX_MS : call->again_until_ms;
    if (now_ms >= call->again_until_ms) {
        return false;
    }
    call->again = true;
    api_wait(call, now_ms + AGAIN_MS);
    return true;
}

void api_fail_untouched(struct api_call *call, int error, const struct error *err)
{
    if (!serve_again(call, error, error == DROVER_ENOTLEADER)) {
        api_fail_as(call, error, err);
    }
}

void api_backend_done(void *request, int error, const char *text, uint64_t result_id)
{
    ((struct api_call *)request)->audit_begun = true;
    const struct error outcome = error_of_text(error, NULL, text);
    api_backend_committed(request, &outcome, result_id);
}

void api_backend_committed(void *request, const struct error *outcome, uint64_t result_id)
{
    struct api_call *call = request;
    CHECK(call->lent);
    call->lent = false;
    if (outcome->code != 0 && call->answer != NULL && serve_again(call, outcome->code, false)) {
        return;
    }
    if (outcome->code != 0 && call->refused != NULL && call->refused(call, outcome->code)) {
        return;
    }
    if (outcome->code != 0) {
        api_fail_err(call, outcome);
    } else {
        (void)snprintf(call->notice, sizeof(call->notice), "%s", outcome->text);
        call->then(call, result_id);
    }
}

void api_propose(struct api_call *call, const Drover__Command *command,
                 void (*then)(struct api_call *call, uint64_t result_id))
{
    struct error err = {0};
    Drover__Command tagged = *command;
    struct api_audit_draft audit;
    tagged.by = (char *)(uintptr_t)local_actor_or_user(call);
    api_audit_attach(call, &tagged, &audit);
    if (call_keyed(call) && !call->partly) {
        tagged.request_id = call->key;
        tagged.request_digest = call->digest;
    }
    call->then = then;
    call->lent = true;
    int rv = call->core->backend->propose(call->core->owner, &tagged, api_backend_committed,
                                          call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_untouched(call, rv, &err); /* a leader that loses its office later on says that it does not know */
    }
}

/* ---- what the handlers ask --------------------------------------------------------- */

const struct cluster_state *api_state(const struct api_call *call)
{
    return call->core->backend->state(call->core->owner);
}

struct api_self api_self_of(const struct api_call *call)
{
    struct api_self self = {0};
    call->core->backend->self(call->core->owner, &self);
    self.leads = self.leads && !call->unconfirmed;
    return self;
}

static const char *vote_of(const struct api_self *self, uint64_t host_id)
{
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        if (self->without_vote[i] == host_id) {
            return "no";
        }
    }
    return self->gives_up_vote == host_id ? "leaves" : "yes";
}

struct json_host_seen api_host_seen(const struct api_call *call, uint64_t host_id)
{
    const struct api_core *core = call->core;
    struct api_self self = api_self_of(call);
    struct json_host_seen seen = {
        .leads = self.leads,
        .silent_ms = UINT64_MAX,
        .leader_host_id = self.leader_host_id,
        .vote = vote_of(&self, host_id),
    };
    if (self.leads) {
        seen.usable = core->backend->host_usable(core->owner, host_id);
        seen.silent_ms = core->backend->host_silent_ms(core->owner, host_id);
        seen.power_busy =
            core->backend->power_busy(core->owner, host_id, &seen.power_text);
    }
    return seen;
}

/* Of the VM's disks that are filled while it uses them, the one that lacks most. */
static void see_filling(const struct api_call *call, const Drover__VmRecord *vm, struct json_vm_seen *seen)
{
    const struct api_core *core = call->core;
    for (size_t i = 0; i < vm->spec->n_disks && core->backend->disk_observed != NULL; i++) {
        uint64_t disk_id = vm->spec->disks[i]->disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(cluster_state_view(api_state(call)), disk_id) : NULL;
        if (disk == NULL || !disk_is_live(disk, vm->owner_host_id)) {
            continue;
        }
        const Drover__DiskStatus *status = core->backend->disk_observed(core->owner, disk_id, vm->owner_host_id);
        uint32_t permille = status != NULL ? status->task_permille : 0;
        if (seen->filled == NULL || permille < seen->filled_permille) {
            seen->filled = disk;
            seen->filled_permille = permille;
        }
    }
}

struct json_vm_seen api_vm_seen(const struct api_call *call, const Drover__VmRecord *vm)
{
    const struct api_core *core = call->core;
    struct json_vm_seen seen = {.leads = api_self_of(call).leads,
                                .owner_silent_ms = UINT64_MAX};
    uint64_t at_ms = 0;
    if (!seen.leads) {
        return seen;
    }
    seen.status = core->backend->observed(core->owner, vm->vm_id, &seen.host_id, &at_ms);
    if (vm->owner_host_id != 0) {
        const Drover__ClusterState *view = cluster_state_view(api_state(call));
        seen.owner_silent_ms =
            core->backend->host_silent_ms(core->owner, vm->owner_host_id);
        seen.owner_silent = seen.owner_silent_ms > view->lease_ms;
        see_filling(call, vm, &seen);
    }
    return seen;
}

/* ---- serve ------------------------------------------------------------------------- */

static int read_body(struct api_call *call, struct error *err)
{
    if (call->raw_size == 0 || (call->route->flags & API_ROUTE_DATA) != 0) {
        call->body = json_object();
        return call->body == NULL ? -ENOMEM : 0;
    }
    if (call->raw_size > LIMIT_API_BODY_BYTES) {
        return error_refuse(err, -EMSGSIZE, "body_too_large", "the request body exceeds %u bytes",
                            LIMIT_API_BODY_BYTES);
    }
    if (strcmp(call->method, "GET") == 0 || strcmp(call->method, "DELETE") == 0) {
        return error_refuse(err, DROVER_EBADINPUT, "body_not_allowed", "a %s request must not have a body",
                            call->method);
    }
    return json_parse_object(call->raw_body, call->raw_size, &call->body, err);
}

static void serve(struct api_call *call);

static void on_confirmed(void *request, int error, const char *text, uint64_t result_id)
{
    struct api_call *call = request;
    (void)text;
    (void)result_id;
    CHECK(call->lent);
    call->lent = false;
    if (error == 0) {
        handle(call);
    } else if (call->forwarded) {
        api_finish_text(call, 0, strdup("")); /* who has passed it on asks the next leader */
    } else {
        call->unconfirmed = true;
        serve(call);
    }
}

/* At the host that the path names, or the one that its VM is on. */
static void serve_at_host(struct api_call *call)
{
    bool by_vm = (call->route->flags & API_ROUTE_AT_VM) != 0;
    const Drover__HostRecord *host = by_vm ? api_vm_host_named(call) : api_node_named(call);
    if (host == NULL) {
        return;
    }
    if (host->host_id == api_self_of(call).host_id) {
        handle(call);
    } else {
        call->at_host_id = host->host_id;
        api_forward(call);
    }
}

/* Here, or at the leader. */
static void serve(struct api_call *call)
{
    struct api_self self = api_self_of(call);
    if ((call->route->flags & (API_ROUTE_AT_HOST | API_ROUTE_AT_VM)) != 0) {
        serve_at_host(call);
        return;
    }
    bool local = self.host_id == 0 || (call->route->flags & API_ROUTE_LOCAL) != 0;
    struct error err = {0};
    if (!local && self.leads && strcmp(call->method, "GET") == 0) {
        call->lent = true;
        if (call->core->backend->confirm(call->core->owner, on_confirmed, call, &err) !=
            0) {
            call->lent = false;
            api_fail_err(call, &err);
        }
    } else if (self.leads || local) {
        handle(call);
    } else if (call->forwarded) {
        api_finish_text(call, 0, strdup("")); /* leadership has just moved: nothing was done */
    } else {
        api_forward(call);
    }
}

void api_fail_late(struct api_call *call, const struct error *err)
{
    unsigned anywhere = API_ROUTE_LOCAL | API_ROUTE_AT_HOST | API_ROUTE_AT_VM;
    if ((call->route->flags & anywhere) == 0 || !api_catch_up(call, serve)) {
        api_fail_err(call, err);
    }
}

void api_refuse_late(struct api_call *call, int error, const char *reason, const char *text)
{
    const struct error err = error_of_text(error, reason, text);
    api_fail_late(call, &err);
}

static void dispatch(struct api_call *call);

/* Another host may have made the token, or the password, a moment ago. */
static void identify_again(struct api_call *call)
{
    (void)api_core_knows(call->core, &call->shown, &call->who);
    dispatch(call);
}

/* Whoever names the state that the request is about relies on a refusal if it is another one by now. */
static int check_revision(const struct api_call *call, struct error *err)
{
    bool idle = call->revision[0] != '\0' && (call->route->flags & API_ROUTE_REVISION) == 0 && strcmp(call->method, "GET") != 0;
    return idle ? error_refuse(err, DROVER_EBADINPUT, "if_match_not_supported",
                               "If-Match: applies only to PUT, DELETE and restart of a VM: omit it")
                : 0;
}

static void dispatch(struct api_call *call)
{
    struct error err = {0};
    int rv = api_route_cut(call, &err);
    if (rv == 0 && call->key[0] != '\0' && !cluster_state_request_id_valid(call->key)) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "request_id_invalid",
                          "an Idempotency-Key must have 1 to %d of A-Z, a-z, 0-9, '.', '_', '-'",
                          LIMIT_REQUEST_ID_SIZE - 1);
    }
    if (rv == 0) {
        call->route = api_route_find(call, &err);
        rv = call->route == NULL ? err.code : api_permissions_check_route(call, &err);
        if ((rv == API_ELOGIN || rv == API_EROLE) && api_shown_any(&call->shown) && api_catch_up(call, identify_again)) {
            return;
        }
        rv = rv != 0 ? rv : api_query_check(call, &err);
        rv = rv != 0 ? rv : check_revision(call, &err);
        rv = rv != 0 ? rv : read_body(call, &err);
    }
    if (rv != 0) {
        api_fail_as(call, rv, &err);
        return;
    }
    struct api_self self = api_self_of(call);
    unsigned flags = call->route->flags;
    if (self.host_id == 0 && (flags & API_ROUTE_NO_CLUSTER) == 0) {
        api_refuse(call, -ENOTCONN, "no_cluster",
                   "this host is not in a cluster: create one with 'drover cluster init', or join one with 'drover "
                   "cluster join'");
        return;
    }
    if (self.host_id != 0 && self.failure != NULL && (flags & API_ROUTE_FAILED) == 0) {
        /* It has no state to answer from: "no VMs" or "no cluster" would be a lie. */
        api_refuse(call, DROVER_ENOLEADER, "host_failed", "%s", self.failure);
        return;
    }
    if (self.host_id != 0 && !api_users_name_in_path(call)) {
        return;
    }
    call->digest = digest_of(call);
    serve(call);
}

bool api_core_admits(const struct api_core *core, const struct pki_identity *identity)
{
    const struct cluster_state *state = core->backend->state(core->owner);
    const char *cluster_id = cluster_state_view(state)->cluster_id;
    return (cluster_id[0] == '\0' || strcmp(identity->cluster_id, cluster_id) == 0) &&
           cluster_state_admits(state, identity->host_id, identity->key_sha256);
}

uint64_t api_now_ms(const struct api_core *core)
{
    return core->backend->unix_ms != NULL ? core->backend->unix_ms(core->owner) : clock_wall_ms();
}

bool api_core_knows(struct api_core *core, const struct api_shown *shown, struct api_who *ret_who)
{
    const Drover__ClusterState *view = cluster_state_view(core->backend->state(core->owner));
    return api_shown_judge(&core->signatures, shown, view, api_now_ms(core), ret_who);
}

bool api_core_still_knows(struct api_core *core, struct api_shown *shown, struct api_who *ret_who)
{
    const Drover__ClusterState *view = cluster_state_view(core->backend->state(core->owner));
    char text[API_SESSION_SIZE];
    if (!api_core_knows(core, shown, ret_who)) {
        return false;
    }
    if (api_session_use(&core->signatures, view, shown->session, api_now_ms(core), text)) {
        memcpy(shown->session, text, sizeof(text));
    }
    return true;
}

int api_core_serve(struct api_core *core, const struct api_incoming *incoming,
                   api_answer answer, void *request, struct api_call **ret_call)
{
    CHECK(core->closed == NULL);
    if (core->call_count == CALLS_MAX) {
        return DROVER_ELIMIT;
    }
    struct api_call *call = calloc(1, sizeof(*call));
    void *raw = incoming->body_size == 0 ? NULL : malloc(incoming->body_size);
    if (call == NULL || (raw == NULL && incoming->body_size != 0)) {
        free(raw);
        free(call);
        return -ENOMEM;
    }
    if (raw != NULL) {
        memcpy(raw, incoming->body, incoming->body_size);
    }
    call->core = core;
    call->raw_body = raw;
    call->raw_size = incoming->body_size;
    call->forwarded = incoming->forwarded;
    call->answer = answer;
    call->request = request;
    call->session = incoming->session;
    call->device = incoming->device;
    call->who = incoming->who != NULL
                    ? *incoming->who
                    : (struct api_who){.role = DROVER__USER_ROLE__USER_ROLE_ADMIN};
    if (incoming->shown != NULL) {
        call->shown = *incoming->shown;
    }
    (void)snprintf(call->from, sizeof(call->from), "%s", incoming->from == NULL ? "" : incoming->from);
    (void)snprintf(call->method, sizeof(call->method), "%s", incoming->method);
    bool key_fits = incoming->key == NULL || strlen(incoming->key) < sizeof(call->key);
    (void)snprintf(call->key, sizeof(call->key), "%s",
                   !key_fits               ? "?"
                   : incoming->key == NULL ? ""
                                           : incoming->key);
    (void)snprintf(call->revision, sizeof(call->revision), "%s",
                   incoming->revision == NULL ? "" : incoming->revision);
    (void)snprintf(call->path, sizeof(call->path), "%s", incoming->path);
    call->next = core->calls;
    if (call->next != NULL) {
        call->next->previous = call;
    }
    core->calls = call;
    core->call_count++;
    if (ret_call != NULL) {
        *ret_call = call;
    }
    if (strlen(incoming->path) >= sizeof(call->path)) {
        api_refuse(call, DROVER_EBADINPUT, "path_too_long", "the path is too long");
    } else {
        dispatch(call);
    }
    return 0;
}

void api_call_cancel(struct api_call *call)
{
    call->answer = NULL;
    call->session = NULL;
    call->device = NULL;
    if (!call->lent) {
        api_audit_abandoned(call);
        call_free(call);
    }
}

/* ---- answers, later ---------------------------------------------------------------- */

/* One call whose answer is ready; NULL: none. */
static struct api_call *find_done(const struct api_core *core)
{
    struct api_call *call = core->calls;
    while (call != NULL && call->state != API_CALL_STATE_DONE) {
        call = call->next;
    }
    return call;
}

static void wake(struct api_core *core, uint64_t now_ms, bool all)
{
    struct api_call *next = NULL;
    api_catch_up_work(core, now_ms);
    for (struct api_call *call = core->calls; call != NULL; call = next) {
        next = call->next;
        if (call->state == API_CALL_STATE_WAITING && call->list == NULL && call->catch_up.then == NULL &&
            (all || call->wait_until_ms <= now_ms)) {
            call->state = API_CALL_STATE_HANDLING;
            if (call->again) {
                call->again = false;
                serve(call);
            } else {
                api_handle_again(call);
            }
        }
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct api_core *core = timer->data;
    wake(core, clock_now_ms(), false);
    api_list_work(core);
    struct api_call *call = NULL;
    /* Each answer may bring the next request of its connection, or the end of others. */
    for (unsigned i = 0; i < CALLS_MAX && (call = find_done(core)) != NULL; i++) {
        api_answer answer = call->answer;
        void *request = call->request;
        unsigned status = call->status;
        char *text = TAKE(call->answer_text);
        size_t size = call->answer_size;
        call_free(call);
        if (answer != NULL) {
            answer(request, status, text == NULL ? "" : text, size);
        }
        free(text);
    }
    plan(core);
}

void api_core_changed(struct api_core *core)
{
    if (core->closed == NULL) {
        wake(core, clock_now_ms(), true);
    }
}

/* ---- life -------------------------------------------------------------------------- */

int api_core_create(uv_loop_t *loop, const struct api_backend *backend, void *owner,
                    struct api_core **ret_core)
{
    struct api_core *core = calloc(1, sizeof(*core));
    if (core == NULL) {
        return -ENOMEM;
    }
    core->loop = loop;
    core->backend = backend;
    core->owner = owner;
    int rv = uv_timer_init(loop, &core->timer);
    CHECK(rv == 0); /* libuv: always */
    core->timer.data = core;
    *ret_core = core;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct api_core *core = handle->data;
    core->timer_closed = true;
    core->closed(core->closed_owner);
}

void api_core_end_calls(struct api_core *core, api_answer only)
{
    static const char ends[] = "{\"error\":{\"code\":\"leader_lost\",\"reason\":\"agent_stopping\",\"message\":"
                               "\"droverd is stopping on this host: use another host\"}}";
    for (struct api_call *call = core->calls; call != NULL; call = call->next) {
        if (call->answer != NULL && (only == NULL || call->answer == only)) {
            api_answer answer = call->answer;
            call->answer = NULL;
            call->session = NULL;
            call->device = NULL;
            answer(call->request, 503, ends, strlen(ends));
        }
    }
}

void api_core_close(struct api_core *core, void (*closed)(void *owner), void *owner)
{
    CHECK(core->closed == NULL && closed != NULL);
    core->closed = closed;
    core->closed_owner = owner;
    api_core_end_calls(core, NULL);
    uv_close((uv_handle_t *)&core->timer, on_closed);
}

/* The backend must have given back all calls that were lent to it. */
void api_core_free(struct api_core *core)
{
    if (core == NULL) {
        return;
    }
    while (core->calls != NULL) {
        call_free(core->calls);
    }
    free(core->stats);
    free(core->vms.ids);
    api_status_free(core->status);
    free(core);
}
