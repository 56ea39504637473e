/* SPDX-License-Identifier: Apache-2.0 */
/* /directory: the company's directory, the roles of its groups, and a test of it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_catch_up.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/peers/tls/own_certificate.h"

#define NO_DIRECTORY "no LDAP directory is configured: set one with 'drover directory set'"
#define BETWEEN      ", \t"

static const Drover__Directory *directory_of(const struct api_call *call)
{
    static const Drover__Directory none = DROVER__DIRECTORY__INIT;
    const Drover__Directory *directory = cluster_state_view(api_state(call))->directory;
    return directory != NULL ? directory : &none;
}

/* Without the password. */
void api_directory_show(struct api_call *call)
{
    const Drover__Directory *directory = directory_of(call);
    CLEANUP(buffer_done) struct buffer servers = {0};
    json_t *groups = json_array();
    char authority[ERROR_TEXT_SIZE];
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < directory->n_servers; i++) {
        rv = buffer_printf(&servers, "%s%s", i > 0 ? "," : "", directory->servers[i]);
    }
    rv = rv != 0 ? rv : buffer_append(&servers, "", 1);
    for (size_t i = 0; i < directory->n_groups; i++) {
        (void)json_array_append_new(groups, json_pack("{s:s, s:s}", "group", directory->groups[i]->name, "role",
                                                      users_role_name(directory->groups[i]->role)));
    }
    own_certificate_names(directory->ca_pem.data, directory->ca_pem.len, authority, sizeof(authority));
    api_finish(call, 200,
               json_pack("{s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:o}", "servers",
                         rv == 0 ? (const char *)servers.data : NULL, "domain", directory->domain, "base",
                         directory->base_dn, "bind_name", directory->bind_name, "people_filter",
                         directory->people_filter, "authorities", json_text(authority), "groups", groups, "problem",
                         json_text(directory->problem)));
}

static void changed(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_directory_show(call);
}

/* NULL: there is none from now on. */
static void propose(struct api_call *call, Drover__Directory *directory)
{
    Drover__DirectorySet order = DROVER__DIRECTORY_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.directory = directory;
    order.seen_index = directory_of(call)->since_index;
    command.what_case = DROVER__COMMAND__WHAT_DIRECTORY_SET;
    command.directory_set = &order;
    api_propose(call, &command, changed);
}

void api_directory_remove(struct api_call *call)
{
    propose(call, NULL);
}

/* ---- its settings ------------------------------------------------------------------ */

struct servers {
    char texts[DIRECTORY_SERVERS_MOST + 1]
              [DIRECTORY_NAME_SIZE + 1]; /* one more of both: the state refuses what is too much */
    char *list[DIRECTORY_SERVERS_MOST + 1];
};

/* "dc1, LDAP://dc2/" is ldaps://dc1 and ldap://dc2. Returns how many. */
static size_t read_servers(const char *text, struct servers *ret_servers)
{
    size_t count = 0;
    for (text += strspn(text, BETWEEN); *text != '\0' && count <= DIRECTORY_SERVERS_MOST;
         text += strspn(text, BETWEEN)) {
        size_t length = strcspn(text, BETWEEN), used = length - (text[length - 1] == '/');
        const char *scheme = memmem(text, length, "://", 3) != NULL                ? ""
                             : used > 4 && memcmp(text + used - 4, ":389", 4) == 0 ? "ldap://"
                                                                                   : "ldaps://";
        ret_servers->list[count] = ret_servers->texts[count];
        (void)snprintf(ret_servers->list[count], DIRECTORY_NAME_SIZE + 1, "%s%.*s", scheme, (int)used, text);
        directory_fold(ret_servers->list[count++]);
        text += length;
    }
    return count;
}

/* The password goes to no server that it was not given for, and to none that another authority vouches for. */
static bool keeps_password(const Drover__Directory *before, const Drover__Directory *wanted)
{
    bool keeps = strcmp(before->bind_name, wanted->bind_name) == 0 && before->ca_pem.len == wanted->ca_pem.len &&
                 (wanted->ca_pem.len == 0 || memcmp(before->ca_pem.data, wanted->ca_pem.data, wanted->ca_pem.len) == 0);
    for (size_t i = 0; keeps && i < wanted->n_servers; i++) {
        keeps = false;
        for (size_t j = 0; j < before->n_servers; j++) {
            keeps = keeps || strcmp(wanted->servers[i], before->servers[j]) == 0;
        }
    }
    return keeps;
}

static void read_text(struct json_reader *reader, const char *name, char **field)
{
    *field = (char *)(uintptr_t)json_reader_text(reader, name, *field); /* only packed from */
}

/* What the request does not name stays. */
void api_directory_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct servers servers;
    CLEANUP(buffer_done) struct buffer authorities = {0};
    const Drover__Directory *before = directory_of(call);
    Drover__Directory wanted = *before;
    api_reader_init(&reader, call, &err);
    const char *named = json_reader_text(&reader, "servers", NULL);
    const char *ca = json_reader_text(&reader, "ca", NULL);
    const char *password = json_reader_text(&reader, "bind_password", NULL);
    read_text(&reader, "domain", &wanted.domain);
    read_text(&reader, "base", &wanted.base_dn);
    read_text(&reader, "bind_name", &wanted.bind_name);
    read_text(&reader, "people_filter", &wanted.people_filter);
    int rv = json_reader_end(&reader);
    rv = rv != 0 || ca == NULL || ca[0] == '\0' ? rv : own_certificate_authorities(ca, &authorities, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (named != NULL) {
        wanted.n_servers = read_servers(named, &servers);
        wanted.servers = servers.list;
    }
    if (ca != NULL) {
        wanted.ca_pem = (ProtobufCBinaryData){.data = authorities.data, .len = authorities.size};
    }
    wanted.bind_password = (char *)(uintptr_t)(password != NULL                  ? password
                                               : keeps_password(before, &wanted) ? before->bind_password
                                                                                 : "");
    propose(call, &wanted);
}

void api_directory_group(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    char name[DIRECTORY_NAME_SIZE + 1];
    Drover__Directory wanted = *directory_of(call);
    Drover__DirectoryGroup group = DROVER__DIRECTORY_GROUP__INIT, *groups[DIRECTORY_GROUPS_MOST + 1];
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "group");
    json_reader_require(&reader, "role");
    (void)snprintf(name, sizeof(name), "%s", directory_account(json_reader_text(&reader, "group", "")));
    const char *role = json_reader_text(&reader, "role", "");
    if (json_reader_end(&reader) != 0 ||
        (wanted.n_servers == 0 &&
         error_refuse(&err, DROVER_EWRONGSTATE, "directory_not_configured", NO_DIRECTORY) != 0)) {
        api_fail_err(call, &err);
        return;
    }
    CHECK(wanted.n_groups <= DIRECTORY_GROUPS_MOST);
    size_t count = 0;
    for (size_t i = 0; i < wanted.n_groups; i++) {
        groups[count] = wanted.groups[i];
        count += !directory_same(wanted.groups[i]->name, name);
    }
    directory_fold(name);
    group.name = name;
    group.role = users_role(role);
    if (strcmp(role, "none") != 0) {
        groups[count++] = &group;
    } else if (count == wanted.n_groups) {
        api_refuse_field(call, DROVER_ENOTFOUND, "directory_group_not_found", "group",
                         "the group has no role: 'drover directory show' lists the groups that have one");
        return;
    }
    wanted.groups = groups;
    wanted.n_groups = count;
    propose(call, &wanted);
}

/* ---- a test ------------------------------------------------------------------------ */

static void on_tested(void *request, const struct error *outcome, const char *answer)
{
    struct api_call *call = request;
    CHECK(call->lent);
    call->lent = false;
    if (outcome->code != 0) {
        api_fail_err(call, outcome);
    } else {
        api_finish(call, 200, json_pack("{s:o}", "servers", json_loads(answer, 0, NULL)));
    }
}

/* By the host that is asked: each has a way of its own to the servers. */
void api_directory_test(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const struct api_core *core = call->core;
    api_reader_init(&reader, call, &err);
    const struct api_directory_order order = {.name = json_reader_text(&reader, "name", "")};
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
    } else if (api_catch_up(call, api_directory_test)) {
        return; /* the settings may be a moment old */
    } else if (directory_of(call)->n_servers == 0 || core->backend->directory_ask == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "directory_not_configured", NO_DIRECTORY);
    } else if (strlen(order.name) >= DIRECTORY_NAME_SIZE) {
        api_refuse_field(call, DROVER_EBADINPUT, "name_invalid", "name", "name: specify at most 255 bytes");
    } else {
        call->lent = core->backend->directory_ask(core->owner, &order, on_tested, call, &err) == 0;
        if (!call->lent) {
            api_fail_err(call, &err);
        }
    }
}
