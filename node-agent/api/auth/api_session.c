/* SPDX-License-Identifier: Apache-2.0 */
/* Logins of browsers, and their end. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/id.h"
#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_login.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/auth/api_users.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_catch_up.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/json/json_view.h"

#define BEHIND_MS 10000u

/* For whoever has not shown yet all that is asked for. */
static void ask_for(struct api_call *call, const char *name, const char *what)
{
    api_finish(call, 200, json_pack("{s:s, s:b}", "name", name, what, true));
}

static json_t *who_json(const char *name, Drover__UserRole role)
{
    return json_pack("{s:s, s:s}", "name", name, "role", users_role_name(role));
}

/* A page that is open asks this again and again: its session goes on. */
static void note_use(const struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    char text[API_SESSION_SIZE];
    if (call->session != NULL &&
        api_session_use(&call->core->signatures, view, call->shown.session, api_now_ms(call->core), text)) {
        (void)snprintf(call->session, API_SESSION_SIZE, "%s", text);
    }
}

void api_session_show(struct api_call *call)
{
    const Drover__UserRecord *user = users_user(cluster_state_view(api_state(call)), call->who.name);
    json_t *object = who_json(call->who.name, call->who.role);
    if (user != NULL && call->who.until_unix_ms != 0) {
        (void)json_object_set_new(object, "second_factor", json_boolean(users_has_factor(user)));
        (void)json_object_set_new(object, "directory", json_boolean(directory_is_person(user)));
    }
    api_permissions_tell(call, object);
    note_use(call);
    json_t *here = json_pack("{s:s?, s:I}", "node", json_host_name(api_state(call), api_self_of(call).host_id),
                             "unix_ms", (json_int_t)clock_wall_ms());
    (void)json_object_update(object, here);
    json_decref(here);
    api_finish(call, 200, object);
}

/* ---- its end ----------------------------------------------------------------------- */

static void answer_ended(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, who_json(call->who.name, call->who.role));
}

static void propose_end(struct api_call *call, const char *name, uint64_t until_unix_ms)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SessionEnd order = DROVER__SESSION_END__INIT;
    order.name = (char *)(uintptr_t)name;
    order.until_unix_ms = until_unix_ms;
    command.what_case = DROVER__COMMAND__WHAT_SESSION_END;
    command.session_end = &order;
    api_propose(call, &command, answer_ended);
}

static void answer_caught_up(struct api_call *call)
{
    answer_ended(call, 0);
}

static void on_told(struct api_call *call, unsigned status, int error, const char *text)
{
    if (status == 200) {
        if (!api_catch_up(call, answer_caught_up)) { /* this host must not let it in again */
            answer_ended(call, 0);
        }
    } else {
        api_fail(call, error != 0 ? error : DROVER_ENOLEADER, error != 0 ? text : NULL);
    }
}

/* The browser forgets it in any case; the hosts know it by its user and its end. */
void api_session_end(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    char body[64];
    call->audit_settled = true; /* SessionEnd carries the entry */
    if (call->session != NULL) {
        (void)snprintf(call->session, API_SESSION_SIZE, "-");
    }
    if (call->who.until_unix_ms == 0) { /* somebody on a host, or a token */
        answer_ended(call, 0);
    } else if (api_self_of(call).leads) {
        propose_end(call, call->who.name, call->who.until_unix_ms);
    } else {
        (void)snprintf(body, sizeof(body), "{\"until_unix_ms\":%llu}", (unsigned long long)call->who.until_unix_ms);
        api_users_tell(call, call->who.name, "session/end", body, on_told);
    }
}

/* From the host where somebody logs out. */
void api_session_ended(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "until_unix_ms");
    uint64_t until_unix_ms = json_reader_number(&reader, "until_unix_ms", 1, INT64_MAX, 1);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
    } else {
        propose_end(call, call->segments[1], until_unix_ms);
    }
}

/* ---- its begin --------------------------------------------------------------------- */

static const char *given(const struct api_call *call, const char *field)
{
    const char *text = json_string_value(json_object_get(call->body, field));
    return text != NULL ? text : "";
}

static struct api_signer signer_of(const struct api_call *call)
{
    const struct api_core *core = call->core;
    return (struct api_signer){
        .host_id = api_self_of(call).host_id, .sign = core->backend->session_sign, .owner = core->owner};
}

/* 0, or why this host can't begin a session for now. */
static int begin_session(struct api_call *call, const Drover__UserRecord *user, uint64_t now_unix_ms,
                         uint64_t *ret_until_unix_ms)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    struct api_signer signer = signer_of(call);
    const Drover__HostRecord *host = cluster_state_host(api_state(call), signer.host_id);
    if (view->level < 2) {
        *ret_until_unix_ms = now_unix_ms + API_SESSION_MS;
        return api_session_make(user, *ret_until_unix_ms, call->session);
    }
    /* Hosts whose clocks are behind must take it, too. */
    *ret_until_unix_ms = now_unix_ms + API_SESSION_MS - API_CLOCKS_MS;
    return host == NULL || host->session_key.len == 0
               ? DROVER_EWRONGSTATE
               : api_session_sign(&signer, user, *ret_until_unix_ms, now_unix_ms, call->session);
}

/* So that others' guesses do not hold this one up here next time. */
static void know_browser(struct api_call *call, const Drover__UserRecord *user)
{
    char number[17];
    struct api_signer signer = signer_of(call);
    if (call->device != NULL &&
        !api_device_check(cluster_state_view(api_state(call)), call->device, user->name, number)) {
        (void)api_device_sign(&signer, user, call->device); /* without one, the address counts as before */
    }
}

/* All that was asked for was right. */
static void let_in(struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    const Drover__UserRecord *user = users_user(view, api_login_of(call)->name);
    uint64_t until_unix_ms = 0;
    if (user == NULL || (directory_is_person(user) && user->n_groups == 0)) {
        api_refuse(call, DROVER_ECONFLICT, "user_removed", "the user has just been removed");
        return;
    }
    api_password_right(call, user->name, users_has_factor(user));
    if (!user->once && view->second_factor && !users_has_factor(user)) {
        ask_for(call, user->name, "set_second_factor");
        return;
    }
    json_t *who = who_json(user->name, user->role);
    if (user->once) {
        (void)json_object_set_new(who, "choose_password", json_true());
    } else if (call->session != NULL) {
        if (begin_session(call, user, api_now_ms(call->core), &until_unix_ms) != 0) {
            json_decref(who);
            api_refuse(call, DROVER_ENOLEADER, "host_not_ready",
                       "this host has not registered with the cluster yet: try again in a moment");
            return;
        }
        (void)json_object_set_new(who, "until_unix_ms", json_integer((json_int_t)until_unix_ms));
        know_browser(call, user);
    }
    api_password_logged_in(call, user->name);
    api_finish(call, 200, who);
}

static void on_password_right(struct api_call *call, const Drover__UserRecord *user)
{
    (void)snprintf(api_login_of(call)->name, sizeof(api_login_of(call)->name), "%s", user->name);
    if (!users_has_factor(user) || user->once) { /* whoever has to choose a password first gets no session yet */
        let_in(call);
    } else if (given(call, "code")[0] == '\0') {
        ask_for(call, user->name, "second_factor");
    } else {
        api_two_factor_use(call, user, given(call, "code"), let_in);
    }
}

static void on_login(void *request, int error, const char *text, uint64_t result_id)
{
    struct api_call *call = api_password_answered(request);
    const Drover__UserRecord *user = api_password_judge(call, api_login_of(call)->name, error, text);
    (void)result_id;
    if (user != NULL) {
        on_password_right(call, user);
    }
}

static void ask_directory(struct api_call *call, const char *password)
{
    static const char blanks[] = " \t\r\n";
    char typed[DIRECTORY_NAME_SIZE + 1]; /* one that is cut off is too long */
    const char *name = given(call, "name");
    (void)snprintf(typed, sizeof(typed), "%s", name + strspn(name, blanks));
    for (size_t size = strlen(typed); size > 0 && strchr(blanks, typed[size - 1]) != NULL; size--) {
        typed[size - 1] = '\0';
    }
    api_directory_check(call, typed, password, on_password_right);
}

/* The page's form makes "anna-mueller" of "Anna Müller". With a domain it is somebody of the directory. */
static void spell_local(struct api_call *call, char name[LIMIT_NAME_SIZE + 1])
{
    const char *typed = given(call, "name");
    char spelled[LIMIT_NAME_SIZE];
    bool ascii = true;
    for (const char *at = typed; *at != '\0'; at++) {
        ascii = ascii && (unsigned char)*at < 0x80;
    }
    if (ascii || strlen(typed) >= LIMIT_NAME_SIZE || strpbrk(typed, "\\@") != NULL) {
        return;
    }
    directory_name(typed, spelled);
    const Drover__UserRecord *user = users_user(cluster_state_view(api_state(call)), spelled);
    if (user != NULL && !directory_is_person(user)) {
        memcpy(name, spelled, strlen(spelled) + 1);
    }
}

void api_session_begin(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    char name[LIMIT_NAME_SIZE + 1];
    struct error err = {0};
    call->audit_settled = true; /* an answer that asks for a code is no login yet: let_in() writes the entry */
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    json_reader_require(&reader, "password");
    id_name_tidy(json_reader_text(&reader, "name", ""), name);
    const char *password = json_reader_text(&reader, "password", "");
    (void)json_reader_text(&reader, "code", "");
    uint64_t applied_index = json_reader_number(&reader, "applied_index", 0, INT64_MAX, 0);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__HostRecord *host = cluster_state_host(api_state(call), api_self_of(call).host_id);
    bool unknown = cluster_state_view(api_state(call))->level >= 2 && host != NULL &&
                   host->session_key.len == 0; /* for a moment */
    uint64_t now_ms = clock_now_ms();
    uint64_t until_ms = api_wait_began_ms(call, now_ms) + BEHIND_MS;
    if ((unknown || cluster_state_applied_index(api_state(call)) < applied_index) && now_ms < until_ms) {
        api_wait(call, until_ms);
        return;
    }
    spell_local(call, name);
    if (directory_judges(cluster_state_view(api_state(call)), name)) {
        ask_directory(call, password);
        return;
    }
    memcpy(api_login_of(call)->name, name, sizeof(name));
    api_password_check(call, name, password, on_login);
}
