/* SPDX-License-Identifier: Apache-2.0 */
/* Users, access tokens, and where the page is. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/id.h"
#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_login.h"
#include "node-agent/api/auth/api_users.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"

#define SAME_PASSWORD     "new_password: must differ from the current password"
#define PASSWORD_LEAST    10u
#define PASSWORD_MOST     256u
#define TOKEN_DAYS        90u
#define TOKEN_DAYS_MOST   3650u
#define MS_PER_DAY        86400000u

static const Drover__ClusterState *view_of(const struct api_call *call)
{
    return cluster_state_view(api_state(call));
}

static int check_password(const char *password, struct error *err)
{
    size_t size = strlen(password);
    return size >= PASSWORD_LEAST && size <= PASSWORD_MOST
               ? 0
               : error_refuse_field(err, DROVER_EBADINPUT, "new_password_invalid", ERROR_CERTAIN "new_password",
                                    "new_password: must have %u to %u characters", PASSWORD_LEAST, PASSWORD_MOST);
}

/* ---- users ------------------------------------------------------------------------- */

const char *api_users_name(const struct api_call *call, const char *typed)
{
    char name[LIMIT_NAME_SIZE];
    directory_name(typed, name);
    const Drover__UserRecord *user = id_name_valid(typed) ? NULL : users_user(view_of(call), name);
    return user != NULL && directory_is_person(user) ? user->name : typed;
}

bool api_users_name_in_path(struct api_call *call)
{
    if (call->segment_count < 2 || strcmp(call->segments[0], "users") != 0 || (call->route->flags & API_ROUTE_OPEN) != 0) {
        return true;
    }
    const char *name = api_users_name(call, call->segments[1]);
    if (name != call->segments[1]) {
        if (!api_login_begin(call)) {
            return false;
        }
        (void)snprintf(api_login_of(call)->path_name, LIMIT_NAME_SIZE, "%s", name);
        call->segments[1] = api_login_of(call)->path_name;
    }
    return true;
}

static json_t *user_json(const Drover__UserRecord *user)
{
    json_t *groups = json_array();
    for (size_t i = 0; i < user->n_groups; i++) {
        (void)json_array_append_new(groups, json_text(user->groups[i]));
    }
    return json_pack("{s:s, s:s, s:o, s:b, s:I, s:I, s:b, s:b}", "name", user->name, "role", users_role_name(user->role), "groups", groups, "once", user->once,
                     "once_until_unix_ms", (json_int_t)(user->once ? users_once_until(user) : 0), "set_unix_ms",
                     (json_int_t)user->set_unix_ms, "second_factor", users_has_factor(user), "directory", directory_is_person(user));
}

void api_user_list(struct api_call *call)
{
    const Drover__ClusterState *view = view_of(call);
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_users; i++) {
        (void)json_array_append_new(list, user_json(view->users[i]));
    }
    api_finish(call, 200, json_pack("{s:o, s:b}", "users", list, "stale", !api_self_of(call).leads));
}

static const char *subject_of(const struct api_call *call)
{
    return call->segment_count > 1 ? call->segments[1]
                                   : json_string_value(json_object_get(call->body, "name"));
}

void api_users_answer_user(struct api_call *call, uint64_t result_id)
{
    const Drover__UserRecord *user = users_user(view_of(call), subject_of(call));
    (void)result_id;
    if (user == NULL) {
        api_refuse(call, DROVER_ECONFLICT, "user_removed", "the user has just been removed");
        return;
    }
    json_t *object = user_json(user);
    if (user->once && api_login_peek(call)->secret[0] != '\0') {
        (void)json_object_set_new(object, "password", json_string(api_login_of(call)->secret));
    }
    (void)json_object_set_new(object, "applied_index",
                              json_integer((json_int_t)cluster_state_applied_index(api_state(call))));
    api_finish(call, call->segment_count == 1 ? 201 : 200, object);
}

/* The new password is hashed: it goes to all hosts. */
static void on_hashed(void *request, int error, const char *text, uint64_t result_id)
{
    struct api_call *call = api_password_answered(request);
    uint8_t key[USERS_KEY_SIZE];
    (void)result_id;
    int rv = error != 0 ? error : id_random_bytes(key, sizeof(key));
    if (rv != 0) {
        api_fail(call, rv, error != 0 ? text : "cannot generate random numbers");
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__UserSet order = DROVER__USER_SET__INIT;
    const char *role = json_string_value(json_object_get(call->body, "role"));
    order.name = (char *)(uintptr_t)subject_of(call);
    order.fresh = call->segment_count == 1;
    order.role = order.fresh && role != NULL ? users_role(role) : DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED;
    order.password_hash = (char *)(uintptr_t)text;
    order.session_key = (ProtobufCBinaryData){.data = key, .len = sizeof(key)};
    order.once = api_login_of(call)->secret[0] != '\0';
    if (order.once && view_of(call)->level >= 2) {
        order.once_until_unix_ms = api_now_ms(call->core) + (uint64_t)USERS_ONCE_DAYS * MS_PER_DAY;
    }
    command.what_case = DROVER__COMMAND__WHAT_USER_SET;
    command.user_set = &order;
    api_propose(call, &command, api_users_answer_user);
    explicit_bzero(key, sizeof(key));
}

/* `password` "": one for a single login is made, and told. */
static void set_password(struct api_call *call, const char *password)
{
    struct api_login *login = api_login_of(call);
    struct error err = {0};
    login->secret[0] = '\0';
    int rv = password[0] != '\0' ? check_password(password, &err) : api_one_time(login->secret);
    if (rv != 0) {
        api_fail_as(call, rv, &err);
        return;
    }
    api_password_make(call, password[0] != '\0' ? password : login->secret, on_hashed);
}

static int check_role(const struct api_call *call, const char *role, struct error *err)
{
    if (strcmp(role, "none") == 0) {
        return view_of(call)->level >= ROLE_BINDING_LEVEL
                   ? 0
                   : error_refuse(err, DROVER_EWRONGSTATE, "level_too_low",
                                  "role: none requires this release on all hosts: update them first");
    }
    return users_role(role) != DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED
               ? 0
               : error_refuse_field(err, DROVER_EBADINPUT, "role_invalid", "role",
                                    "role: specify viewer, operator or admin, or none for a user with permissions for "
                                    "specific VMs only");
}

void api_user_add(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    json_reader_require(&reader, "role");
    const char *name = json_reader_text(&reader, "name", "");
    const char *role = json_reader_text(&reader, "role", "");
    const char *password = json_reader_text(&reader, "password", "");
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : check_role(call, role, &err);
    if (rv == 0 && users_user(view_of(call), name) != NULL) {
        rv = error_refuse_field(&err, DROVER_EEXISTS, "user_exists", "name",
                                "user '%s{user}' already exists: choose another name", name);
    }
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    set_password(call, password);
}

void api_user_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "role");
    const char *role = json_reader_text(&reader, "role", "");
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : check_role(call, role, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__UserSet order = DROVER__USER_SET__INIT;
    order.name = (char *)(uintptr_t)call->segments[1];
    order.role = users_role(role);
    command.what_case = DROVER__COMMAND__WHAT_USER_SET;
    command.user_set = &order;
    api_propose(call, &command, api_users_answer_user);
}

static void removed(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:s, s:s}", "name", call->segments[1], "state", "deleted"));
}

void api_user_remove(struct api_call *call)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__UserRemove order = DROVER__USER_REMOVE__INIT;
    order.name = (char *)(uintptr_t)call->segments[1];
    command.what_case = DROVER__COMMAND__WHAT_USER_REMOVE;
    command.user_remove = &order;
    api_propose(call, &command, removed);
}

/* The password until now is known to be right. One for one login has gone through other hands, so it stays none in another spelling. */
static void set_new_password(struct api_call *call)
{
    const Drover__UserRecord *user = users_user(view_of(call), call->segments[1]);
    const char *password = json_string_value(json_object_get(call->body, "new_password"));
    char old[API_ONE_TIME_SIZE], again[API_ONE_TIME_SIZE];
    if (user != NULL && user->once && api_one_time_read(password, again) &&
        api_one_time_read(json_string_value(json_object_get(call->body, "password")), old) && strcmp(old, again) == 0) {
        api_refuse_field(call, DROVER_EBADINPUT, "new_password_unchanged", "new_password", SAME_PASSWORD);
        return;
    }
    set_password(call, password);
}

/* Whoever shows what a login asks for may set another one. For somebody else an administrator needs none of it. */
void api_user_password(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    const char *old = json_reader_text(&reader, "password", "");
    const char *password = json_reader_text(&reader, "new_password", "");
    const char *code = json_reader_text(&reader, "code", "");
    bool by_admin = old[0] == '\0' && call->who.role == DROVER__USER_ROLE__USER_ROLE_ADMIN && !api_users_is_self(call);
    int rv = json_reader_end(&reader);
    if (rv == 0 && old[0] == '\0' && api_users_is_self(call)) {
        rv = error_refuse_field(&err, DROVER_EBADINPUT, "password_missing", ERROR_CERTAIN "password",
                                "password: specify your current password, and the new one as new_password");
    }
    rv = rv != 0 || by_admin ? rv : check_password(password, &err);
    if (rv == 0 && !by_admin && strcmp(old, password) == 0) {
        rv = error_refuse_field(&err, DROVER_EBADINPUT, "new_password_unchanged", "new_password", SAME_PASSWORD);
    }
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__UserRecord *user = users_user(view_of(call), call->segments[1]);
    if (!by_admin) {
        api_users_reauthenticate(call, code, set_new_password);
    } else if (user == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "user_not_found", "no such user: see 'drover user list'");
    } else {
        set_password(call, password);
    }
}

/* ---- access tokens ----------------------------------------------------------------- */

static json_t *token_json(const Drover__AccessTokenRecord *token)
{
    return json_pack("{s:s, s:s, s:I, s:I}", "name", token->name, "role", users_role_name(token->role),
                     "expires_unix_ms", (json_int_t)token->expires_unix_ms, "created_unix_ms",
                     (json_int_t)token->created_unix_ms);
}

void api_access_token_list(struct api_call *call)
{
    const Drover__ClusterState *view = view_of(call);
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_access_tokens; i++) {
        (void)json_array_append_new(list, token_json(view->access_tokens[i]));
    }
    api_finish(call, 200, json_pack("{s:o, s:b}", "access_tokens", list, "stale", !api_self_of(call).leads));
}

static void token_added(struct api_call *call, uint64_t result_id)
{
    const Drover__AccessTokenRecord *token = users_token(view_of(call), subject_of(call));
    (void)result_id;
    if (token == NULL) {
        api_refuse(call, DROVER_ECONFLICT, "token_removed", "the API token has just been revoked");
        return;
    }
    json_t *object = token_json(token);
    (void)json_object_set_new(object, "token", json_string(api_login_of(call)->secret));
    api_finish(call, 201, object);
}

void api_access_token_add(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    uint8_t digest[USERS_KEY_SIZE];
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    json_reader_require(&reader, "role");
    const char *name = json_reader_text(&reader, "name", "");
    const char *role = json_reader_text(&reader, "role", "");
    uint64_t days = json_reader_number(&reader, "valid_days", 0, TOKEN_DAYS_MOST, TOKEN_DAYS);
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : check_role(call, role, &err);
    rv = rv != 0 || id_name_valid(name)
             ? rv
             : error_refuse_field(&err, DROVER_EBADINPUT, "name_invalid", "name",
                                  "name: use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit");
    if (rv == 0 && api_access_token_make(name, api_login_of(call)->secret, digest) != 0) {
        rv = error_refuse(&err, -EIO, "random_unavailable", "cannot generate random numbers");
    }
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__AccessTokenAdd order = DROVER__ACCESS_TOKEN_ADD__INIT;
    order.name = (char *)(uintptr_t)name;
    order.role = users_role(role);
    order.secret_sha256 = (ProtobufCBinaryData){.data = digest, .len = sizeof(digest)};
    order.expires_unix_ms = days == 0 ? 0 : api_now_ms(call->core) + days * MS_PER_DAY;
    command.what_case = DROVER__COMMAND__WHAT_ACCESS_TOKEN_ADD;
    command.access_token_add = &order;
    api_propose(call, &command, token_added);
}

void api_access_token_remove(struct api_call *call)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__AccessTokenRemove order = DROVER__ACCESS_TOKEN_REMOVE__INIT;
    order.name = (char *)(uintptr_t)call->segments[1];
    command.what_case = DROVER__COMMAND__WHAT_ACCESS_TOKEN_REMOVE;
    command.access_token_remove = &order;
    api_propose(call, &command, removed);
}

/* ---- the page ---------------------------------------------------------------------- */

void api_web_show(struct api_call *call)
{
    struct api_web web = {.open = false};
    char url[LIMIT_ADDRESS_SIZE + 8] = "";
    if (call->core->backend->web != NULL) {
        call->core->backend->web(call->core->owner, &web);
    }
    if (web.address[0] != '\0') {
        (void)snprintf(url, sizeof(url), "https://%s", web.address);
    }
    api_finish(call, 200,
               json_pack("{s:s, s:s, s:b, s:b, s:I}", "url", url, "sha256", web.sha256, "open", web.open, "own", web.own,
                         "until_unix_ms", (json_int_t)web.until_unix_ms));
}

/* PUT: one's own. DELETE: this host's again. */
void api_web_certificate(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    bool own = strcmp(call->method, "PUT") == 0;
    api_reader_init(&reader, call, &err);
    if (own) {
        json_reader_require(&reader, "certificate");
    }
    const char *certificate = own ? json_reader_text(&reader, "certificate", "") : NULL;
    const char *key = own ? json_reader_text(&reader, "key", "") : NULL;
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : call->core->backend->web_certificate(call->core->owner, certificate, key, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    api_web_show(call);
}
