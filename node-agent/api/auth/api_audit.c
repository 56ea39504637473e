/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/auth/api_audit.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/event.h"
#include "consensus/spec/text.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/auth/local_actor.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/vm/vm_handlers.h"
#include "node-agent/history/audit_tally.h"

#define RESULT(name) DROVER__AUDIT_RESULT__AUDIT_RESULT_##name
#define API_PREFIX   "/api/v1/"
#define TOKEN_PREFIX "drover-"
#define TOKEN_DIGITS 64u

/* The type of the objects below a segment of a path. */
static const struct collection {
    const char *segment, *type;
    bool named_in_body; /* the path has only the number of a transfer */
} collections[] = {
    {"vms", "vm", false},         {"imports", "vm", false},
    {"nodes", "host", false},     {"members", "host", false},
    {"disks", "disk", false},     {"images", "image", false},
    {"uploads", "image", true},   {"downloads", "image", true},
    {"users", "user", false},     {"access-tokens", "token", false},
    {"backups", "backup", false}, {"sites", "site", false},
    {"tasks", "task", false},     {"networks", "network", false},
    {"pools", "pool", false},
};

static const struct collection *find_collection(const char *segment)
{
    for (size_t i = 0; i < sizeof(collections) / sizeof(collections[0]); i++) {
        if (strcmp(collections[i].segment, segment) == 0) {
            return &collections[i];
        }
    }
    return NULL;
}

/* A denied request may name anything, so only what looks like a name is kept. */
static void write_object(const char *type, const char *name, char ret_object[AUDIT_OBJECT_SIZE])
{
    if (name != NULL && text_word_valid(name, LIMIT_NAME_SIZE)) {
        (void)snprintf(ret_object, AUDIT_OBJECT_SIZE, "%s/%s", type, name);
    }
}

/* The first name in the path, the `name` of what is created, or the host that a local request changes. */
static void find_object(const struct api_call *call, char ret_object[AUDIT_OBJECT_SIZE])
{
    const char *pattern = call->route->pattern;
    const char *name = strchr(pattern, '@');
    unsigned position = 0;
    for (const char *at = pattern; name != NULL && at < name; at++) {
        position += *at == '/';
    }
    bool has_subject = position > 0 || call->segment_count == 1;
    const struct collection *collection =
        has_subject ? find_collection(call->segments[position > 0 ? position - 1 : 0]) : NULL;
    if (collection != NULL && position > 0 && !collection->named_in_body) {
        write_object(collection->type, call->segments[position], ret_object);
    } else if (collection != NULL) {
        write_object(collection->type, json_string_value(json_object_get(call->body, "name")), ret_object);
    } else if ((call->route->flags & API_ROUTE_LOCAL) != 0) {
        write_object("host", json_host_name(api_state(call), api_self_of(call).host_id), ret_object);
    }
}

/* `from` is "ADDRESS", "device:NUMBER ADDRESS" or "SOURCE ACTOR". */
static void find_source(const char *from, char ret_source[LIMIT_NAME_SIZE])
{
    const char *space = strchr(from, ' ');
    const char *source = space != NULL && local_actor_in(from)[0] == '\0' ? space + 1 : from;
    (void)snprintf(ret_source, LIMIT_NAME_SIZE, "%.*s", (int)strcspn(source, " "), source);
}

#define PREDICT_ACTION "vm.predict-migration"

/* A restart that brings a specification is a change, and must be found as one. A prediction is no migration. */
static const char *action_of(const struct api_call *call)
{
    if (call->route->handle == api_vm_migrate && json_is_true(json_object_get(call->body, "predict_only"))) {
        return PREDICT_ACTION;
    }
    bool changes = call->route->handle == api_vm_restart && json_is_object(json_object_get(call->body, "spec"));
    return changes ? "vm.set" : call->route->audit;
}

static void draft_init(struct api_audit_draft *draft, const struct api_call *call, Drover__AuditResult result)
{
    *draft = (struct api_audit_draft){.audit = DROVER__AUDIT__INIT};
    find_object(call, draft->object);
    find_source(call->from, draft->source);
    (void)snprintf(draft->request, sizeof(draft->request), "%s %.190s", call->method, call->path);
    draft->audit.action = (char *)(uintptr_t)action_of(call); /* only read */
    draft->audit.object = draft->object;
    draft->audit.source = draft->source;
    draft->audit.request = draft->request;
    draft->audit.result = result;
}

static bool is_audited(const struct api_call *call)
{
    return call->route != NULL && call->route->audit != NULL && call->route->audit[0] != '\0';
}

/* A one-time code is used up before the request proper, which may still fail. */
static bool only_uses_code(const Drover__Command *command)
{
    const Drover__UserCode *code = command->what_case == DROVER__COMMAND__WHAT_USER_CODE ? command->user_code : NULL;
    return code != NULL && code->key.len == 0 && (code->used_step != 0 || code->used_spare.len != 0);
}

void api_audit_attach(struct api_call *call, Drover__Command *command, struct api_audit_draft *draft)
{
    if (!is_audited(call) || only_uses_code(command)) {
        return;
    }
    call->audit_settled = true;
    if (cluster_state_view(api_state(call))->level >= ACCESS_AUDIT_LEVEL) {
        draft_init(draft, call, RESULT(SUCCESS));
        command->audit = &draft->audit;
    }
}

static void record(const struct api_call *call, const char *by, Drover__AuditResult result)
{
    const struct api_core *core = call->core;
    struct api_audit_draft draft;
    if (core->backend->audit_record != NULL) {
        draft_init(&draft, call, result);
        core->backend->audit_record(core->owner, by, &draft.audit);
    }
}

static void count(const struct api_call *call, const char *by, const Drover__Audit *audit)
{
    const struct api_core *core = call->core;
    if (core->backend->audit_count != NULL) {
        core->backend->audit_count(core->owner, by, audit);
    }
}

/* A route without an action gets one from its path, such as "vm.read". */
static void count_denied(const struct api_call *call)
{
    struct api_audit_draft draft;
    char action[LIMIT_NAME_SIZE];
    const struct collection *collection = find_collection(call->segments[0]);
    const char *verb = strcmp(call->method, "GET") == 0 ? "read" : "request";
    if (api_vm_route_is_stream(call->route)) {
        verb = call->segments[2];
    }
    (void)snprintf(action, sizeof(action), "%s.%s", collection != NULL ? collection->type : call->segments[0], verb);
    draft_init(&draft, call, RESULT(DENIED));
    if (!is_audited(call)) {
        draft.audit.action = action;
    }
    count(call, local_actor_or_user(call), &draft.audit);
}

/* The name is kept only from a text that has the form of a token: any other may be a password. */
static void count_bad_token(const struct api_call *call)
{
    struct api_audit_draft draft = {.audit = DROVER__AUDIT__INIT};
    char name[LIMIT_NAME_SIZE];
    const char *token = call->shown.token;
    const char *dot = strncmp(token, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0 ? strchr(token, '.') : NULL;
    if (dot != NULL && strspn(dot + 1, "0123456789abcdef") == TOKEN_DIGITS) {
        token += strlen(TOKEN_PREFIX);
        (void)snprintf(name, sizeof(name), "%.*s", (int)(dot - token), token);
        write_object("token", name, draft.object);
    }
    find_source(call->from, draft.source);
    draft.audit.action = (char *)(uintptr_t)AUDIT_TALLY_TOKEN_ACTION; /* only read */
    draft.audit.object = draft.object;
    draft.audit.source = draft.source;
    draft.audit.result = RESULT(FAILED);
    count(call, "", &draft.audit);
}

void api_audit_finished(struct api_call *call)
{
    if (call->route == NULL || call->audit_settled || call->status == 0) {
        return;
    }
    call->audit_settled = true;
    bool succeeded = call->status < 300;
    bool named = call->who.name[0] != '\0';
    /* A repeatable route changes things by commands. Without one, it has found nothing to do. */
    if (is_audited(call) && (call->audit_begun || (succeeded && call->route->repeat == NULL))) {
        record(call, local_actor_or_user(call), succeeded ? RESULT(SUCCESS) : RESULT(FAILED));
    } else if (named && (call->status == 403 || (call->status == 404 && api_permissions_conceals(call)))) {
        count_denied(call);
    } else if (!named && call->status == 401 && call->shown.token[0] != '\0') {
        count_bad_token(call);
    }
}

void api_audit_abandoned(struct api_call *call)
{
    if (is_audited(call) && call->audit_begun && !call->audit_settled) {
        call->audit_settled = true;
        record(call, local_actor_or_user(call), RESULT(UNKNOWN));
    }
}

void api_audit_login(const struct api_call *call, const char *user)
{
    record(call, user, RESULT(SUCCESS));
}

/* Also of a password or code that another request asks for. Its path may have an unknown name, so that is left out. */
void api_audit_login_failed(const struct api_call *call, const char *user)
{
    struct api_audit_draft draft = {.audit = DROVER__AUDIT__INIT};
    write_object("host", json_host_name(api_state(call), api_self_of(call).host_id), draft.object);
    find_source(call->from, draft.source);
    draft.audit.action = (char *)(uintptr_t)ACCESS_AUDIT_LOGIN_ACTION; /* only read */
    draft.audit.object = draft.object;
    draft.audit.source = draft.source;
    draft.audit.result = RESULT(FAILED);
    count(call, user, &draft.audit);
}

void api_audit_access(const struct api_core *core, const char *by, const char *from, enum api_look look,
                      const char *vm_name)
{
    char source[LIMIT_NAME_SIZE];
    find_source(from, source);
    if (core->backend->looked != NULL) {
        core->backend->looked(core->owner, by, source, look, vm_name);
    }
}

void api_audit_exec(const struct api_core *core, const char *by, const char *from, const char *vm_name)
{
    struct api_audit_draft draft = {.audit = DROVER__AUDIT__INIT};
    write_object("vm", vm_name, draft.object);
    find_source(from, draft.source);
    (void)snprintf(draft.request, sizeof(draft.request), "GET " API_PREFIX "vms/%s/exec", vm_name);
    draft.audit.action = (char *)(uintptr_t)"vm.exec"; /* only read */
    draft.audit.object = draft.object;
    draft.audit.source = draft.source;
    draft.audit.request = draft.request;
    draft.audit.result = RESULT(SUCCESS);
    if (core->backend->audit_record != NULL) {
        core->backend->audit_record(core->owner, by, &draft.audit);
    }
}

bool api_audit_covers_read(const char *path)
{
    if (strncmp(path, API_PREFIX, strlen(API_PREFIX)) != 0) {
        return false;
    }
    for (size_t i = 0; api_route_at(i) != NULL; i++) {
        const struct api_route *route = api_route_at(i);
        if (route->audit != NULL && strcmp(route->method, "GET") == 0 &&
            strncmp(path + strlen(API_PREFIX), route->pattern, strlen(route->pattern)) == 0) {
            return true;
        }
    }
    return false;
}

/* ---- the names of actions ---- */

#define SIMILAR_SIZE 290u /* fits into an error, after its other words */

/* Whether `text` is `prefix`, or goes on after it with one of `separators`. */
static bool begins_with(const char *text, const char *prefix, size_t length, const char *separators)
{
    return text != NULL && strncmp(text, prefix, length) == 0 && strchr(separators, text[length]) != NULL;
}

/* An action that a denied request gets from its path, or the group of one. */
static bool is_path_action(const char *wanted)
{
    static const char *const verbs[] = {"", ".read", ".request", ".console", ".screen", ".exec"};
    size_t length = strcspn(wanted, ".");
    bool has_verb = false, has_group = false;
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        has_verb |= strcmp(wanted + length, verbs[i]) == 0;
    }
    for (size_t i = 0; has_verb && api_route_at(i) != NULL; i++) {
        char segment[LIMIT_NAME_SIZE];
        const char *pattern = api_route_at(i)->pattern;
        (void)snprintf(segment, sizeof(segment), "%.*s", (int)strcspn(pattern, "/"), pattern);
        const struct collection *collection = find_collection(segment);
        has_group |= begins_with(collection != NULL ? collection->type : segment, wanted, length, "");
    }
    return has_group;
}

/* An event without a request has its kind as its action. */
static bool is_action(const char *wanted)
{
    size_t length = strlen(wanted);
    bool known =
        is_path_action(wanted) || strcmp(wanted, AUDIT_TALLY_TOKEN_ACTION) == 0 || strcmp(wanted, PREDICT_ACTION) == 0;
    for (size_t i = 0; !known && api_route_at(i) != NULL; i++) {
        known = begins_with(api_route_at(i)->audit, wanted, length, ".");
    }
    for (uint32_t i = 0; !known && i < EVENT_MESSAGES_MAX; i++) {
        known = event_row(i) != NULL && begins_with(event_row(i)->kind, wanted, length, ".");
    }
    return known;
}

/* Adds " NAME," unless the list has it or is full. */
static void add_similar(char list[SIMILAR_SIZE], const char *name, size_t length)
{
    char item[LIMIT_NAME_SIZE + 2];
    size_t used = strlen(list);
    size_t size = (size_t)snprintf(item, sizeof(item), " %.*s,", (int)length, name) + 1;
    if (strstr(list, item) == NULL && used + size <= SIMILAR_SIZE) {
        memcpy(list + used, item, size);
    }
}

/* The actions of the same group, then those with the same verb; if there are none, all groups. */
static void list_similar(const char *wanted, char ret_list[SIMILAR_SIZE])
{
    enum { SAME_GROUP, SAME_VERB, GROUPS };
    const char *dot = strchr(wanted, '.');
    const char *verb = dot != NULL ? dot + 1 : wanted;
    ret_list[0] = '\0';
    for (int pass = SAME_GROUP; pass < GROUPS || (pass == GROUPS && ret_list[0] == '\0'); pass++) {
        for (size_t i = 0; api_route_at(i) != NULL; i++) {
            const char *action = api_route_at(i)->audit;
            const char *own_dot = action != NULL ? strchr(action, '.') : NULL;
            if (own_dot != NULL && pass == GROUPS) {
                add_similar(ret_list, action, (size_t)(own_dot - action));
            } else if (own_dot != NULL &&
                       (pass == SAME_VERB ? strcmp(own_dot + 1, verb) == 0
                                          : begins_with(action, wanted, strcspn(wanted, "."), "."))) {
                add_similar(ret_list, action, strlen(action));
            }
        }
    }
}

int api_audit_check_action(const char *wanted, struct error *err)
{
    char similar[SIMILAR_SIZE];
    if (wanted[0] == '\0' || is_action(wanted)) {
        return 0;
    }
    list_similar(wanted, similar);
    return error_refuse(err, DROVER_EBADINPUT, "audit_filter_invalid", "action: unknown action: try%.*s",
                        (int)strlen(similar) - 1, similar);
}
