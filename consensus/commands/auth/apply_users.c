/* SPDX-License-Identifier: Apache-2.0 */
/* The lists are short and change seldom: a step copies both, and swaps them in at its end. */

#include "consensus/commands/auth/apply_users.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/auth/apply_directory.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/record.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/auth/secrets.h"

#define BROKEN(...)    (error_set(err, DROVER_EMALFORMED, __VA_ARGS__), false)
#define HASH_SIZE_MAX 384u /* of crypt(3): CRYPT_OUTPUT_SIZE */

/* ---- the lists in a step ----------------------------------------------------------- */

/* Copies with room for one more; returns how many were copied. */
static size_t copy_records(void *records, size_t count, void *ret_records)
{
    void **from = records, **copies = calloc(count + 1, sizeof(void *));
    size_t done = 0;
    while (copies != NULL && done < count) {
        copies[done] = record_copy(from[done]);
        if (copies[done] == NULL) {
            break;
        }
        done++;
    }
    *(void ***)ret_records = copies;
    return done;
}

/* NULL: no memory. */
static Drover__ClusterState *edit_people(struct apply_step *step)
{
    const Drover__ClusterState *record = step->record;
    Drover__ClusterState *people = malloc(sizeof(*people));
    if (people == NULL) {
        return NULL;
    }
    drover__cluster_state__init(people);
    people->n_users = copy_records(record->users, record->n_users, &people->users);
    people->n_access_tokens =
        copy_records(record->access_tokens, record->n_access_tokens, &people->access_tokens);
    if (people->users == NULL || people->access_tokens == NULL || people->n_users < record->n_users ||
        people->n_access_tokens < record->n_access_tokens) {
        record_free(people);
        return NULL;
    }
    step->people = people;
    return people;
}

Drover__ClusterState *apply_users_edit(struct apply_step *step)
{
    return edit_people(step);
}

static void drop_record(void *list, size_t *count, const void *gone)
{
    void **records = list;
    size_t kept = 0;
    for (size_t i = 0; i < *count; i++) {
        if (records[i] == gone) {
            record_free(records[i]);
        } else {
            records[kept++] = records[i];
        }
    }
    *count = kept;
}

/* ---- users ------------------------------------------------------------------------- */

/* Without a role somebody has only what rights give. */
static bool role_valid(const Drover__ClusterState *record, Drover__UserRole role)
{
    return role == DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED
               ? record->level >= ROLE_BINDING_LEVEL
               : users_role(users_role_name(role)) != DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED;
}

static const char *role_keyword(Drover__UserRole role)
{
    return role != DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED ? users_role_name(role) : NULL;
}

static int check_name(struct apply_step *step, const char *name)
{
    return id_name_valid(name)
               ? 0
               : step_refuse_field(step, DROVER_EBADINPUT, "name_invalid", "name",
                                   "invalid name '%.70s': use 1 to 63 of a-z, 0-9 and '-', starting and "
                                   "ending with a letter or digit",
                                   name);
}

static int check_user(struct apply_step *step, const Drover__UserSet *order)
{
    const Drover__UserRecord *before = users_user(step->record, order->name);
    int rv = check_name(step, order->name);
    rv = rv != 0 ? rv : apply_directory_refuse_change(step, before);
    if (rv != 0) {
        return rv;
    }
    if (before != NULL && order->fresh) {
        return step_refuse_field(step, DROVER_EEXISTS, "user_exists", "name",
                                 "user '%s{user}' already exists: choose another name", order->name);
    }
    if (before == NULL && !order->fresh) {
        return step_refuse(step, DROVER_ENOTFOUND, "user_not_found",
                           "user '%s{user}' does not exist: see 'drover user list'", order->name);
    }
    bool with_password = order->password_hash[0] != '\0';
    if ((order->fresh && !with_password) || (with_password && order->session_key.len != USERS_KEY_SIZE) ||
        strlen(order->password_hash) >= HASH_SIZE_MAX) {
        return step_refuse_field(step, DROVER_EBADINPUT, "password_invalid", "password",
                                 "a user needs a password and a matching key");
    }
    if (!role_valid(step->record, order->role) && (order->fresh || order->role != 0)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "role_invalid", "role",
                                 "the role of a user must be viewer, operator or admin");
    }
    return step->record->n_users < LIMIT_USERS || !order->fresh
               ? 0
               : step_refuse(step, DROVER_ELIMIT, "user_limit",
                             "the cluster has reached its limit of %d users: remove one first",
                             LIMIT_USERS);
}

static void set_password(struct apply_step *step, Drover__UserRecord *user, const Drover__UserSet *order)
{
    step_set_string(step, &user->password_hash, order->password_hash);
    step_set_bytes(step, &user->session_key, &order->session_key);
    user->once = order->once;
    user->once_until_unix_ms = order->once_until_unix_ms;
    user->set_unix_ms = step->command->at_unix_ms;
}

int apply_users_user_set(struct apply_step *step, const Drover__UserSet *order)
{
    int rv = check_user(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__ClusterState *people = edit_people(step);
    if (people == NULL) {
        return -ENOMEM;
    }
    Drover__UserRecord *user =
        (Drover__UserRecord *)(uintptr_t)users_user(people, order->name); /* our own copy */
    if (user == NULL) {
        user = malloc(sizeof(*user));
        if (user == NULL) {
            return -ENOMEM;
        }
        drover__user_record__init(user);
        people->users[people->n_users++] = user;
        step_set_string(step, &user->name, order->name);
    }
    /* An order that names neither a role nor a password takes the role away. */
    bool sets_role = order->role != 0 || (order->password_hash[0] == '\0' && step->record->level >= ROLE_BINDING_LEVEL);
    user->role = sets_role ? order->role : user->role;
    if (order->password_hash[0] != '\0') {
        set_password(step, user, order);
    }
    if (order->fresh) {
        step_event(step, EVENT_USER_ADDED, STEP_CLUSTER, .user = order->name, .role = role_keyword(user->role));
    } else if (sets_role) {
        step_event(step, EVENT_USER_ROLE_SET, STEP_CLUSTER, .user = order->name, .role = role_keyword(user->role));
    } else {
        step_event(step, EVENT_USER_PASSWORD_SET, STEP_CLUSTER, .user = order->name);
    }
    return 0;
}

int apply_users_user_remove(struct apply_step *step, const Drover__UserRemove *order)
{
    if (users_user(step->record, order->name) == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "user_not_found",
                           "user '%.70s{user}' does not exist: see 'drover user list'", order->name);
    }
    Drover__ClusterState *people = edit_people(step);
    if (people == NULL) {
        return -ENOMEM;
    }
    drop_record(people->users, &people->n_users, users_user(people, order->name));
    step_event(step, EVENT_USER_REMOVED, STEP_CLUSTER, .user = order->name);
    apply_role_binding_report_orphans(step);
    return 0;
}

/* ---- second factors, and sessions that were logged out ------------------------------ */

static bool factor_valid(const ProtobufCBinaryData *key, const ProtobufCBinaryData *spare)
{
    return (key->len <= USERS_CODE_KEY_MOST || secret_is_sealed(key->data, key->len)) && spare->len % USERS_KEY_SIZE == 0 &&
           spare->len <= (size_t)USERS_SPARES_MOST * USERS_KEY_SIZE && (key->len > 0 || spare->len == 0);
}

static int check_code(struct apply_step *step, const Drover__UserRecord *user, const Drover__UserCode *order)
{
    if (!factor_valid(&order->key, &order->spare_sha256)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "two_factor_key_invalid", "key",
                                 "two-factor authentication needs a key and at most %d recovery codes",
                                 USERS_SPARES_MOST);
    }
    bool old_code = order->used_step != 0 && (user->code_key.len == 0 || order->used_step <= user->code_step);
    bool old_spare = order->used_spare.len != 0 &&
                     (order->used_spare.len != USERS_KEY_SIZE || !users_has_spare(user, order->used_spare.data));
    return order->key.len == 0 && (old_code || old_spare) ? step_refuse(step, DROVER_ECONFLICT, "two_factor_code_used",
                                                                        "this code was already used") : 0;
}

static void drop_spare(Drover__UserRecord *user, const uint8_t *digest)
{
    ProtobufCBinaryData *spare = &user->spare_sha256;
    size_t at = 0;
    while (memcmp(spare->data + at, digest, USERS_KEY_SIZE) != 0) {
        at += USERS_KEY_SIZE;
    }
    spare->len -= USERS_KEY_SIZE;
    memmove(spare->data + at, spare->data + at + USERS_KEY_SIZE, spare->len - at);
}

/* Our own copy of a user in this step; NULL: no memory. */
static Drover__UserRecord *edit_user(struct apply_step *step, const char *name)
{
    const Drover__ClusterState *people = edit_people(step);
    return people == NULL ? NULL : (Drover__UserRecord *)(uintptr_t)users_user(people, name);
}

int apply_users_user_code(struct apply_step *step, const Drover__UserCode *order)
{
    const Drover__UserRecord *before = users_user(step->record, order->name);
    int rv = before == NULL ? step_refuse(step, DROVER_ENOTFOUND, "user_not_found",
                                          "user '%.70s{user}' does not exist: see 'drover user list'", order->name)
                            : check_code(step, before, order);
    if (rv != 0) {
        return rv;
    }
    Drover__UserRecord *user = edit_user(step, order->name);
    if (user == NULL) {
        return -ENOMEM;
    }
    if (order->key.len == 0 && order->used_step != 0) {
        user->code_step = order->used_step;
        return 0;
    }
    if (order->key.len == 0 && order->used_spare.len != 0) {
        drop_spare(user, order->used_spare.data);
        step_event(step, EVENT_USER_RECOVERY_CODE_USED, STEP_CLUSTER, .user = order->name,
                   .count = user->spare_sha256.len / USERS_KEY_SIZE);
        return 0;
    }
    step_set_bytes(step, &user->code_key, &order->key);
    step_set_bytes(step, &user->spare_sha256, &order->spare_sha256);
    user->code_step = order->used_step;
    step_event(step, EVENT_USER_TWO_FACTOR_SET, STEP_CLUSTER, .user = order->name, .enabled = order->key.len > 0);
    return 0;
}

int apply_users_session_end(struct apply_step *step, const Drover__SessionEnd *order)
{
    const Drover__UserRecord *before = users_user(step->record, order->name);
    if (before == NULL || users_session_ended(before, order->until_unix_ms) || order->until_unix_ms <= step->command->at_unix_ms) {
        return 0; /* it has ended */
    }
    Drover__UserRecord *user = edit_user(step, order->name);
    uint64_t *ended = user == NULL ? NULL : realloc(user->ended_sessions, (user->n_ended_sessions + 1) * sizeof(*ended));
    if (ended == NULL) {
        return -ENOMEM;
    }
    user->ended_sessions = ended;
    size_t kept = 0;
    for (size_t i = 0; i < user->n_ended_sessions; i++) {
        if (ended[i] > step->command->at_unix_ms) {
            ended[kept++] = ended[i];
        }
    }
    if (kept == USERS_SESSIONS_MOST) { /* another key: all of them end */
        for (size_t i = 0; i < user->session_key.len && ++user->session_key.data[i] == 0; i++) {
        }
        kept = 0;
    } else {
        ended[kept++] = order->until_unix_ms;
    }
    user->n_ended_sessions = kept;
    return 0;
}

/* ---- groups ------------------------------------------------------------------------ */

static int check_groups(struct apply_step *step, const Drover__UserGroups *order)
{
    const Drover__UserRecord *user = users_user(step->record, order->name);
    if (user == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "user_not_found",
                           "user '%.70s{user}' does not exist: see 'drover user list'", order->name);
    }
    if (user->directory_dn[0] != '\0') {
        return step_refuse(step, DROVER_EWRONGSTATE, "user_managed_by_directory",
                           "the groups of user '%s{user}' come from the LDAP directory: change them there", user->name);
    }
    if (order->n_groups > ROLE_BINDING_GROUPS_MOST) {
        return step_refuse(step, DROVER_ELIMIT, "group_limit", "groups: specify at most %d", ROLE_BINDING_GROUPS_MOST);
    }
    for (size_t i = 0; i < order->n_groups; i++) {
        bool valid = role_binding_group_valid(order->groups[i]);
        for (size_t k = 0; valid && k < i; k++) {
            valid = strcmp(order->groups[k], order->groups[i]) != 0;
        }
        if (!valid) {
            return step_refuse(step, DROVER_EBADINPUT, "group_invalid",
                               "groups: list each group once, as one line of at most 255 bytes, without '=' and "
                               "without leading or trailing spaces");
        }
    }
    return 0;
}

int apply_users_user_groups(struct apply_step *step, const Drover__UserGroups *order)
{
    int rv = check_groups(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__UserRecord *user = edit_user(step, order->name);
    char **groups = user != NULL ? calloc(order->n_groups + 1, sizeof(*groups)) : NULL;
    if (groups == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < user->n_groups; i++) {
        free(user->groups[i]);
    }
    free(user->groups);
    user->groups = groups;
    for (user->n_groups = 0; user->n_groups < order->n_groups; user->n_groups++) {
        const char *group = order->groups[user->n_groups];
        groups[user->n_groups] = strdup(group);
        if (groups[user->n_groups] == NULL) {
            return -ENOMEM;
        }
    }
    step_event(step, EVENT_USER_GROUPS_SET, STEP_CLUSTER, .user = order->name, .names = order->groups,
               .name_count = order->n_groups);
    return 0;
}

/* ---- access tokens ----------------------------------------------------------------- */

/* The one that expired first: it makes room for another one. NULL: none did. Hosts of level 1 apply this log by the older rule. */
static const Drover__AccessTokenRecord *find_expired(const struct apply_step *step)
{
    const Drover__AccessTokenRecord *found = NULL;
    for (size_t i = 0; step->record->level >= 2 && i < step->record->n_access_tokens; i++) {
        const Drover__AccessTokenRecord *token = step->record->access_tokens[i];
        bool expired = token->expires_unix_ms != 0 && token->expires_unix_ms <= step->command->at_unix_ms;
        found = expired && (found == NULL || token->expires_unix_ms < found->expires_unix_ms) ? token : found;
    }
    return found;
}

static int check_token(struct apply_step *step, const Drover__AccessTokenAdd *order)
{
    int rv = check_name(step, order->name);
    if (rv != 0) {
        return rv;
    }
    if (users_token(step->record, order->name) != NULL) {
        return step_refuse_field(step, DROVER_EEXISTS, "token_exists", "name",
                                 "API token '%s{token}' already exists: choose another name", order->name);
    }
    if (!role_valid(step->record, order->role) || order->secret_sha256.len != USERS_KEY_SIZE) {
        return step_refuse(step, DROVER_EBADINPUT, "token_invalid",
                           "an API token needs a secret and a role: viewer, operator or admin");
    }
    return step->record->n_access_tokens < LIMIT_ACCESS_TOKENS || find_expired(step) != NULL
               ? 0
               : step_refuse(step, DROVER_ELIMIT, "token_limit",
                             "the cluster has reached its limit of %d API tokens: revoke one first",
                             LIMIT_ACCESS_TOKENS);
}

int apply_users_token_add(struct apply_step *step, const Drover__AccessTokenAdd *order)
{
    int rv = check_token(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__ClusterState *people = edit_people(step);
    Drover__AccessTokenRecord *token = people != NULL ? malloc(sizeof(*token)) : NULL;
    if (token == NULL) {
        return -ENOMEM;
    }
    if (people->n_access_tokens >= LIMIT_ACCESS_TOKENS) {
        drop_record(people->access_tokens, &people->n_access_tokens, users_token(people, find_expired(step)->name));
        apply_role_binding_report_orphans(step);
    }
    drover__access_token_record__init(token);
    people->access_tokens[people->n_access_tokens++] = token;
    token->role = order->role;
    token->expires_unix_ms = order->expires_unix_ms;
    token->created_unix_ms = step->command->at_unix_ms;
    step_set_string(step, &token->name, order->name);
    step_set_bytes(step, &token->secret_sha256, &order->secret_sha256);
    step_event(step, EVENT_API_TOKEN_ADDED, STEP_CLUSTER, .token = order->name, .role = role_keyword(token->role));
    return 0;
}

int apply_users_token_remove(struct apply_step *step, const Drover__AccessTokenRemove *order)
{
    if (users_token(step->record, order->name) == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "token_not_found",
                           "API token '%.70s{token}' does not exist: see 'drover token list'", order->name);
    }
    Drover__ClusterState *people = edit_people(step);
    if (people == NULL) {
        return -ENOMEM;
    }
    drop_record(people->access_tokens, &people->n_access_tokens, users_token(people, order->name));
    step_event(step, EVENT_API_TOKEN_REMOVED, STEP_CLUSTER, .token = order->name);
    apply_role_binding_report_orphans(step);
    return 0;
}

/* ---- rules ------------------------------------------------------------------------- */

bool apply_users_valid(const Drover__ClusterState *record, struct error *err)
{
    if (record->n_users > LIMIT_USERS || record->n_access_tokens > LIMIT_ACCESS_TOKENS) {
        return BROKEN("too many users or API tokens");
    }
    for (size_t i = 0; i < record->n_users; i++) {
        const Drover__UserRecord *user = record->users[i];
        if (!id_name_valid(user->name) ||
            (user->directory_dn[0] == '\0' && (!role_valid(record, user->role) || user->password_hash[0] == '\0')) ||
            user->session_key.len != USERS_KEY_SIZE || users_user(record, user->name) != user) {
            return BROKEN("a user lacks a unique name, a role or a password");
        }
        if (!factor_valid(&user->code_key, &user->spare_sha256) || user->n_ended_sessions > USERS_SESSIONS_MOST) {
            return BROKEN("a user's two-factor settings or sessions are malformed");
        }
    }
    for (size_t i = 0; i < record->n_access_tokens; i++) {
        const Drover__AccessTokenRecord *token = record->access_tokens[i];
        if (!id_name_valid(token->name) || !role_valid(record, token->role) ||
            token->secret_sha256.len != USERS_KEY_SIZE || users_token(record, token->name) != token) {
            return BROKEN("an API token lacks a unique name, a role or a secret");
        }
    }
    return apply_role_binding_valid(record, err);
}
