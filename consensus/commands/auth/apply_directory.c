/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/auth/apply_directory.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "consensus/commands/auth/apply_secrets.h"
#include "consensus/commands/auth/apply_users.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/text.h"
#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/record.h"

#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
#define NO_DIRECTORY "no LDAP directory is configured: set one with 'drover directory set'"

/* ---- what makes sense -------------------------------------------------------------- */

static bool is_line(const char *text, size_t size)
{
    return strlen(text) < size && text_line_valid(text);
}

/* "ldaps://dc1.example.org:636", "ldap://[fd00::1]" */
static bool is_server(const char *text)
{
    bool known = strncmp(text, "ldaps://", strlen("ldaps://")) == 0 || strncmp(text, "ldap://", strlen("ldap://")) == 0;
    if (!known || strlen(text) >= DIRECTORY_NAME_SIZE) {
        return false;
    }
    const char *host = strstr(text, "//") + 2;
    size_t length = host[0] == '[' ? strspn(host + 1, "0123456789abcdefABCDEF:.") : strspn(host, HOST_LETTERS);
    if (length == 0 || (host[0] == '[' && host[1 + length] != ']')) {
        return false;
    }
    const char *port = host + length + (host[0] == '[' ? 2 : 0);
    size_t digits = port[0] == ':' ? strspn(port + 1, "0123456789") : 0;
    return port[0] == '\0' ||
           (digits > 0 && digits <= 5 && port[1 + digits] == '\0' && strtoul(port + 1, NULL, 10) - 1 < 65535);
}

static bool is_domain(const char *text)
{
    size_t length = strlen(text);
    return length < DIRECTORY_NAME_SIZE && strspn(text, HOST_LETTERS) == length && strchr(text, '.') != NULL &&
           text[0] != '.' && text[length - 1] != '.' && strstr(text, "..") == NULL;
}

/* One pair of brackets around all of it: it stays one term beside those that it is joined with. */
static bool is_filter(const char *text)
{
    size_t depth = 0, at = 0;
    do {
        if (text[at] == '\0' || (depth == 0 && text[at] != '(')) {
            return false;
        }
        depth += text[at] == '(';
        depth -= text[at++] == ')';
    } while (depth > 0);
    return text[at] == '\0' && is_line(text, DIRECTORY_TEXT_SIZE);
}

static int check_groups(const Drover__Directory *directory, struct error *err)
{
    if (directory->n_groups > DIRECTORY_GROUPS_MOST) {
        return error_refuse(err, DROVER_ELIMIT, "directory_group_limit",
                            "at most %u groups can have a role: remove one first", DIRECTORY_GROUPS_MOST);
    }
    for (size_t i = 0; i < directory->n_groups; i++) {
        const Drover__DirectoryGroup *group = directory->groups[i];
        if (group->name[0] == '\0' || !is_line(group->name, DIRECTORY_NAME_SIZE) ||
            strpbrk(group->name, "=\\") != NULL) {
            return error_refuse_field(
                err, DROVER_EBADINPUT, "directory_group_invalid", "group",
                "group: specify the plain name, such as it-staff, without a domain and not as a DN");
        }
        if (group->role != DROVER__USER_ROLE__USER_ROLE_VIEWER &&
            group->role != DROVER__USER_ROLE__USER_ROLE_OPERATOR) {
            return error_refuse_field(
                err, DROVER_EBADINPUT, "directory_role_invalid", "role",
                "role: specify viewer or operator. Administrators must be local users: 'drover user "
                "add NAME --role admin'");
        }
    }
    return 0;
}

static int check(const Drover__Directory *directory, struct error *err)
{
    bool servers = directory->n_servers > 0 && directory->n_servers <= DIRECTORY_SERVERS_MOST;
    for (size_t i = 0; servers && i < directory->n_servers; i++) {
        servers = is_server(directory->servers[i]);
    }
    if (!servers) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "directory_servers_invalid", "servers",
            "servers: specify 1 to %u URLs: ldaps://HOST[:PORT], or ldap://HOST[:PORT] for STARTTLS",
            DIRECTORY_SERVERS_MOST);
    }
    if (directory->domain[0] != '\0' && !is_domain(directory->domain)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "directory_domain_invalid", "domain",
                                  "domain: specify the full domain name, such as corp.example.org");
    }
    if (!is_line(directory->base_dn, DIRECTORY_TEXT_SIZE) ||
        (directory->base_dn[0] != '\0' ? strchr(directory->base_dn, '=') == NULL : directory->domain[0] == '\0')) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "directory_base_invalid", "base",
            "base: specify the search base for users and groups, such as dc=example,dc=org, or the "
            "Active Directory domain");
    }
    if (!is_line(directory->bind_name, DIRECTORY_TEXT_SIZE) ||
        (directory->domain[0] != '\0' && directory->bind_name[0] == '\0')) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "directory_bind_name_missing", ERROR_CERTAIN "bind_name",
            "bind_name: specify an account that can search for users; it needs no special privileges");
    }
    if ((directory->bind_name[0] == '\0') !=
        (directory->bind_password[0] == '\0')) { /* without one a bind is anonymous */
        return error_refuse_field(
            err, DROVER_EBADINPUT, "directory_bind_password_missing", ERROR_CERTAIN "bind_password",
            "bind_password: is required with bind_name, and again whenever the server, account or CA changes");
    }
    if (directory->people_filter[0] != '\0' && !is_filter(directory->people_filter)) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "directory_filter_invalid", "people_filter",
            "people_filter: specify one LDAP filter in parentheses, such as (employeeType=staff)");
    }
    if (directory->ca_pem.len > DIRECTORY_CA_SIZE) {
        return error_refuse_field(err, DROVER_EBADINPUT, "directory_ca_invalid", "ca",
                                  "ca: specify only the CA certificates of the LDAP servers, at most %u KiB",
                                  DIRECTORY_CA_SIZE / 1024);
    }
    return check_groups(directory, err);
}

static bool is_person(const char *dn, const char *id, const char *stamp)
{
    return is_line(dn, DIRECTORY_TEXT_SIZE) && id[0] != '\0' && is_line(id, DIRECTORY_NAME_SIZE) &&
           strpbrk(id, "()*") == NULL && is_line(stamp, DIRECTORY_NAME_SIZE);
}

/* ---- people ------------------------------------------------------------------------ */

static void end_sessions(Drover__UserRecord *user)
{
    for (size_t i = 0; i < user->session_key.len && ++user->session_key.data[i] == 0; i++) {
    }
}

static void drop(Drover__ClusterState *people, Drover__UserRecord *user)
{
    size_t at = 0;
    while (people->users[at] != user) {
        at++;
    }
    for (people->n_users--; at < people->n_users; at++) {
        people->users[at] = people->users[at + 1];
    }
    record_free(user);
}

static void drop_groups(Drover__UserRecord *user)
{
    for (; user->n_groups > 0; user->n_groups--) {
        record_clear_string(&user->groups[user->n_groups - 1]);
    }
    free(user->groups);
    user->groups = NULL;
}

static bool is_named(const Drover__ClusterState *record, const Drover__Directory *directory, char *const *groups,
                     size_t count)
{
    for (size_t i = 0; i < record->n_rights; i++) {
        for (size_t j = 0; j < count; j++) {
            if (strcmp(record->rights[i]->group, groups[j]) == 0) {
                return true;
            }
        }
    }
    return directory_role(directory, groups, count) != DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED;
}

/* Who has a second factor, or a right by name, keeps a record without groups: a day out of a group, or a wrong setting, must not take
 * these away. */
static void dismiss(const struct apply_step *step, Drover__ClusterState *people, Drover__UserRecord *user)
{
    if (!users_has_factor(user) && !role_binding_names_person(step->record, user->name)) {
        drop(people, user);
        return;
    }
    user->role = DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED;
    drop_groups(user);
    end_sessions(user);
}

static void renew(struct apply_step *step, Drover__UserRecord *user, const Drover__DirectoryPerson *order)
{
    if (strcmp(user->directory_stamp, order->stamp) != 0) {
        end_sessions(user);
    }
    step_set_string(step, &user->directory_dn, order->dn);
    step_set_string(step, &user->directory_id, order->id);
    step_set_string(step, &user->directory_stamp, order->stamp);
    drop_groups(user);
    user->groups = calloc(order->n_groups, sizeof(*user->groups));
    step->no_memory |= user->groups == NULL;
    for (size_t i = 0; !step->no_memory && i < order->n_groups; i++) {
        user->groups[i] = strdup(order->groups[i]);
        step->no_memory |= user->groups[i] == NULL;
        user->n_groups += user->groups[i] != NULL;
    }
    user->role = directory_role(step->record->directory, order->groups, order->n_groups);
}

static int check_new(struct apply_step *step, const Drover__DirectoryPerson *order)
{
    size_t count = 0;
    for (size_t i = 0; i < step->record->n_users; i++) {
        count += directory_is_person(step->record->users[i]);
    }
    if (order->session_key.len != USERS_KEY_SIZE ||
        !is_named(step->record, step->record->directory, order->groups, order->n_groups)) {
        return step_refuse(step, DROVER_ENOTFOUND, "directory_user_not_in_group",
                           "user '%s{user}' is not in any group that is allowed to log in", order->name);
    }
    return count < DIRECTORY_PEOPLE_MOST && step->record->n_users < LIMIT_USERS
               ? 0
               : step_refuse(step, DROVER_ELIMIT, "user_limit",
                             "the cluster has reached its user limit: an administrator must remove a user first");
}

static int check_person(struct apply_step *step, const Drover__DirectoryPerson *order)
{
    const Drover__UserRecord *before = users_user(step->record, order->name);
    bool valid = id_name_valid(order->name) && is_person(order->dn, order->id, order->stamp) &&
                 order->n_groups <= DIRECTORY_GROUPS_MOST;
    for (size_t i = 0; valid && i < order->n_groups; i++) {
        valid = order->groups[i][0] != '\0' && is_line(order->groups[i], DIRECTORY_NAME_SIZE);
    }
    if (!valid || (order->dn[0] == '\0' && order->n_groups > 0)) {
        return step_refuse(step, DROVER_EBADINPUT, "directory_user_name_invalid",
                           "the names of this LDAP account are not valid as a Drover user name");
    }
    if (step->record->directory == NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "directory_not_configured", NO_DIRECTORY);
    }
    if (before != directory_person(step->record, order->id)) {
        return step_refuse(
            step, DROVER_EEXISTS, "user_name_taken",
            "the user name '%s' belongs to another account: an administrator must remove that user first", order->name);
    }
    return before == NULL ? check_new(step, order) : 0;
}

static const char *role_keyword(Drover__UserRole role)
{
    return role != DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED ? users_role_name(role) : NULL;
}

static Drover__UserRecord *add_person(struct apply_step *step, Drover__ClusterState *people,
                                      const Drover__DirectoryPerson *order)
{
    Drover__UserRecord *user = malloc(sizeof(*user));
    if (user != NULL) {
        drover__user_record__init(user);
        people->users[people->n_users++] = user;
        user->set_unix_ms = step->command->at_unix_ms;
        step_set_string(step, &user->name, order->name);
        step_set_bytes(step, &user->session_key, &order->session_key);
    }
    return user;
}

/* Each of `one` that `other` is not in: rights come and go with groups. */
static void tell_groups_of(struct apply_step *step, const Drover__UserRecord *one, const Drover__UserRecord *other,
                           enum event_message message)
{
    for (size_t i = 0; i < one->n_groups; i++) {
        if (!role_binding_is_in_group(other, one->groups[i])) {
            step_event(step, message, STEP_CLUSTER, .user = one->name, .group = one->groups[i]);
        }
    }
}

int apply_directory_person(struct apply_step *step, const Drover__DirectoryPerson *order)
{
    int rv = check_person(step, order);
    if (rv != 0) {
        return rv;
    }
    const Drover__UserRecord *before = users_user(step->record, order->name);
    Drover__ClusterState *people = apply_users_edit(step);
    Drover__UserRecord *user =
        people == NULL   ? NULL
        : before == NULL ? add_person(step, people, order)
                         : (Drover__UserRecord *)(uintptr_t)users_user(people, order->name); /* our own copy */
    if (user == NULL) {
        return -ENOMEM;
    }
    if (!is_named(step->record, step->record->directory, order->groups, order->n_groups)) {
        dismiss(step, people, user);
        step_event(step, EVENT_DIRECTORY_USER_REMOVED, STEP_CLUSTER, .user = order->name);
        return 0;
    }
    renew(step, user, order);
    if (before == NULL || before->n_groups == 0) {
        step_event(step, EVENT_DIRECTORY_USER_ADDED, STEP_CLUSTER, .user = order->name,
                   .role = role_keyword(user->role));
    } else if (before->role != user->role) {
        step_event(step, EVENT_DIRECTORY_USER_ROLE_SET, STEP_CLUSTER, .user = order->name,
                   .role = role_keyword(user->role));
    } else {
        tell_groups_of(step, user, before, EVENT_DIRECTORY_GROUP_JOINED);
        tell_groups_of(step, before, user, EVENT_DIRECTORY_GROUP_LEFT);
    }
    return 0;
}

int apply_directory_refuse_change(struct apply_step *step, const Drover__UserRecord *user)
{
    return !directory_is_person(user)
               ? 0
               : step_refuse(step, DROVER_EWRONGSTATE, "user_managed_by_directory",
                             "'%s' is an LDAP user: change the password and groups in the directory. To create a local "
                             "user with this name, remove this user first",
                             user->name);
}

/* ---- the directory ----------------------------------------------------------------- */

/* Roles follow at once, without a word of the directory's. */
static void judge_all(const struct apply_step *step, Drover__ClusterState *people, const Drover__Directory *directory)
{
    for (size_t i = people->n_users; i > 0; i--) {
        Drover__UserRecord *user = people->users[i - 1];
        if (!directory_is_person(user)) {
            continue;
        }
        if (directory == NULL) {
            drop(people, user);
        } else if (is_named(step->record, directory, user->groups, user->n_groups)) {
            user->role = directory_role(directory, user->groups, user->n_groups);
        } else {
            dismiss(step, people, user);
        }
    }
}

static Drover__UserRole role_of(const Drover__Directory *directory, char *const *group)
{
    return directory != NULL ? directory_role(directory, group, 1) : DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED;
}

/* Of those that `named` has, each whose role changes. Returns how many. */
static size_t tell_groups(struct apply_step *step, const Drover__Directory *named, const Drover__Directory *directory)
{
    size_t count = 0;
    for (size_t i = 0; named != NULL && i < named->n_groups; i++) {
        char *const *name = &named->groups[i]->name;
        Drover__UserRole role = role_of(directory, name);
        if (role != role_of(step->record->directory, name) && (named == directory || role == 0)) {
            step_event(step, EVENT_DIRECTORY_GROUP_ROLE_SET, STEP_CLUSTER, .group = *name, .role = role_keyword(role));
            count++;
        }
    }
    return count;
}

int apply_directory_set(struct apply_step *step, const Drover__DirectorySet *order)
{
    static const Drover__Directory none = DROVER__DIRECTORY__INIT;
    const Drover__Directory *before = step->record->directory, *directory = order->directory;
    struct error err = {0};
    if (order->seen_index != (before != NULL ? before->since_index : 0)) {
        return step_refuse(step, DROVER_ECONFLICT, "directory_changed",
                           "another user has just changed the LDAP settings: review them and try again");
    }
    if (directory == NULL && before == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "directory_not_configured", NO_DIRECTORY);
    }
    if (directory != NULL && check(directory, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    if (directory != NULL && !apply_secrets_has_taken(step, directory->bind_password) &&
        !is_line(directory->bind_password, DIRECTORY_TEXT_SIZE)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "directory_bind_password_invalid", "bind_password",
                                 "bind_password: must be one line of at most %u bytes", DIRECTORY_TEXT_SIZE - 1);
    }
    step->directory = record_copy(directory != NULL ? directory : &none);
    Drover__ClusterState *people = step->directory != NULL ? apply_users_edit(step) : NULL;
    if (people == NULL) {
        return -ENOMEM;
    }
    step->directory->since_index = step->index;
    step_set_string(step, &step->directory->problem, before != NULL ? before->problem : ""); /* until it has answered */
    judge_all(step, people, directory);
    apply_role_binding_report_orphans(step);
    if (directory == NULL) {
        step_event(step, EVENT_DIRECTORY_REMOVED, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    } else if (tell_groups(step, directory, directory) + tell_groups(step, before, directory) == 0) {
        step_event(step, EVENT_DIRECTORY_SET, STEP_CLUSTER, .location = directory->servers[0],
                   .more = directory->n_servers - 1);
    }
    return 0;
}

int apply_directory_problem(struct apply_step *step, const Drover__DirectoryProblem *order)
{
    const Drover__Directory *before = step->record->directory;
    if (before == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "directory_not_configured", NO_DIRECTORY);
    }
    step->directory = record_copy(before);
    if (step->directory == NULL) {
        return -ENOMEM;
    }
    step_set_text(step, &step->directory->problem, order->problem);
    const char *problem = step->directory->problem;
    if (problem[0] != '\0' && before->problem[0] == '\0') {
        step_event(step, EVENT_DIRECTORY_UNREACHABLE, STEP_CLUSTER, .reason = problem);
    } else if (problem[0] == '\0' && before->problem[0] != '\0') {
        step_event(step, EVENT_DIRECTORY_REACHABLE, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    return 0;
}

/* ---- rules ------------------------------------------------------------------------- */

bool apply_directory_valid(const Drover__ClusterState *record, struct error *err)
{
    bool valid = record->directory == NULL || check(record->directory, NULL) == 0;
    for (size_t i = 0; valid && i < record->n_users; i++) {
        const Drover__UserRecord *user = record->users[i];
        valid = !directory_is_person(user) ||
                (record->directory != NULL &&
                 user->role == directory_role(record->directory, user->groups, user->n_groups) &&
                 user->password_hash[0] == '\0' && !user->once &&
                 is_person(user->directory_dn, user->directory_id, user->directory_stamp) &&
                 directory_person(record, user->directory_id) == user);
    }
    if (!valid) {
        (void)error_set(err, DROVER_EMALFORMED, "the LDAP settings or an LDAP user are malformed");
    }
    return valid;
}
