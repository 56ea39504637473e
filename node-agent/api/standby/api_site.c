/* SPDX-License-Identifier: Apache-2.0 */
/* /standby/token and /standby/sites: who the other site is. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/id.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/standby/standby.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_secret.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/json/json_standby.h"
#include "node-agent/api/standby/site_token.h"
#include "node-agent/api/standby/standby_handlers.h"

#define NETWORKS_MAX 64u
#define SECOND_NAME  "second-site"
#define DAY_BEGIN    7u
#define DAY_END      19u

/* A site as it is to be. Points into itself, the state and the request. */
struct wanted {
    Drover__Site site;
    struct site_token token;
    char name[LIMIT_NAME_SIZE + 1], *addresses[SITE_TOKEN_ADDRESSES];
    Drover__SiteNetwork networks[NETWORKS_MAX], *network_list[NETWORKS_MAX];
    char network_text[NETWORKS_MAX * 34];
};

static const Drover__ClusterState *record_of(const struct api_call *call)
{
    return cluster_state_view(api_state(call));
}

static void begin(struct wanted *wanted, const Drover__Site *before, const char *name)
{
    static const Drover__Site fresh = DROVER__SITE__INIT;
    wanted->site = before != NULL ? *before : fresh;
    wanted->site.key = fresh.key;
    wanted->token.count = 0;
    if (before == NULL) {
        wanted->site.port = STANDBY_PORT;
        wanted->site.every_minutes = STANDBY_MINUTES;
        wanted->site.day_begin = DAY_BEGIN;
        wanted->site.day_end = DAY_END;
    }
    (void)snprintf(wanted->name, sizeof(wanted->name), "%s", name[0] != '\0' || before == NULL ? name : before->name);
    (void)id_name_typed(wanted->name); /* or it is refused later */
    wanted->site.name = wanted->name;
}

static void propose(struct api_call *call, struct wanted *wanted, void (*then)(struct api_call *call, uint64_t site_id))
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SiteSet set = DROVER__SITE_SET__INIT;
    for (size_t i = 0; i < wanted->token.count; i++) {
        wanted->addresses[i] = wanted->token.addresses[i];
        wanted->site.addresses = wanted->addresses;
        wanted->site.n_addresses = i + 1;
    }
    set.site = &wanted->site;
    command.what_case = DROVER__COMMAND__WHAT_SITE_SET;
    command.site_set = &set;
    api_propose(call, &command, then);
}

static void read_limit(struct json_reader *reader, const json_t *body, const char *name, uint32_t *kib)
{
    uint64_t wanted = (json_reader_size(reader, name, true) + 1023) / 1024;
    *kib = json_object_get(body, name) == NULL ? *kib : wanted < UINT32_MAX ? (uint32_t)wanted : 0;
}

/* NULL: there is none, which was answered. */
static const Drover__Site *site_named(struct api_call *call)
{
    const Drover__Site *site = standby_site_named(record_of(call), call->segments[2]);
    if (site == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "site_not_found", "no such site: see 'drover standby list'");
    }
    return site;
}

void api_site_answer(struct api_call *call, uint64_t site_id)
{
    const Drover__Site *site = standby_site(record_of(call), site_id);
    site = site != NULL || call->segment_count < 3 ? site : standby_site_named(record_of(call), call->segments[2]);
    api_finish(call, 200,
               site != NULL ? json_standby_site(record_of(call), site, api_now_ms(call->core))
                            : json_pack("{s:s}", "state", "ending"));
}

/* ---- at the first site ----------------------------------------------------------------- */

static void add_hosts(const Drover__ClusterState *record, unsigned port, struct site_token *token)
{
    for (size_t i = 0; i < record->n_hosts && token->count < SITE_TOKEN_ADDRESSES; i++) {
        const char *address = record->hosts[i]->api_address, *end = strrchr(address, ':');
        if (!record->hosts[i]->witness && end != NULL) {
            (void)snprintf(token->addresses[token->count++], LIMIT_ADDRESS_SIZE, "%.*s:%u", (int)(end - address),
                           address, port);
        }
    }
}

void api_site_token_answer(struct api_call *call, uint64_t site_id)
{
    CLEANUP(buffer_done) struct buffer open = {0};
    const Drover__Site *site = standby_site(record_of(call), site_id);
    const char *key = site != NULL ? api_secret_open(call, "site", site->key, strlen(site->key), &open) : NULL;
    struct site_token token = {.count = 0};
    char text[SITE_TOKEN_SIZE];
    if (key == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "secret_unavailable", "this host cannot show the token now: try again");
        return;
    }
    (void)snprintf(token.key, sizeof(token.key), "%s", key);
    for (; token.count < site->n_addresses && token.count < SITE_TOKEN_ADDRESSES; token.count++) {
        (void)snprintf(token.addresses[token.count], LIMIT_ADDRESS_SIZE, "%s", site->addresses[token.count]);
    }
    if (token.count == 0) {
        add_hosts(record_of(call), site->port, &token);
    }
    site_token_write(&token, text);
    api_finish(call, 200,
               json_pack("{s:s, s:o}", "token", text, "site",
                         json_standby_site(record_of(call), site, api_now_ms(call->core))));
}

static int make_key(char ret_key[STANDBY_KEY_SIZE], struct error *err)
{
    char halves[2][ID_TEXT_SIZE];
    if (id_random_text(halves[0]) != 0 || id_random_text(halves[1]) != 0) {
        return error_refuse(err, -EIO, "random_unavailable", "cannot generate random numbers");
    }
    (void)snprintf(ret_key, STANDBY_KEY_SIZE, "%.32s%.32s", halves[0], halves[1]);
    return 0;
}

void api_site_token(struct api_call *call)
{
    const Drover__Site *before = standby_second_site(record_of(call));
    struct error err = {0};
    struct json_reader reader;
    struct wanted wanted;
    api_reader_init(&reader, call, &err);
    begin(&wanted, before, json_reader_text(&reader, "name", before == NULL ? SECOND_NAME : ""));
    wanted.site.port = (uint32_t)json_reader_number(&reader, "port", 1, UINT16_MAX, wanted.site.port);
    const char *addresses = json_reader_text(&reader, "addresses", "");
    bool anew = json_reader_bool(&reader, "new", false), fresh = anew || before == NULL;
    int rv = json_reader_end(&reader);
    if (rv == 0 && anew && before == NULL) {
        rv = error_refuse(&err, DROVER_ENOTFOUND, "site_token_not_found",
                          "this cluster has no token to replace: run the command at the primary site, or omit --new");
    }
    rv = rv != 0 ? rv : site_token_addresses(&wanted.token, addresses, wanted.site.port, &err);
    rv = rv != 0 || !fresh ? rv : make_key(wanted.token.key, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    wanted.site.key = fresh ? wanted.token.key : wanted.site.key;
    if (!fresh && !before->ended && wanted.token.count == 0 && wanted.site.port == before->port &&
        strcmp(wanted.name, before->name) == 0) {
        api_site_token_answer(call, before->site_id);
    } else {
        propose(call, &wanted, api_site_token_answer);
    }
}

void api_site_carry(struct api_call *call)
{
    const Drover__Site *site = site_named(call);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__StandbyTurn turn = DROVER__STANDBY_TURN__INIT;
    if (site != NULL) {
        turn.step = STANDBY_STEP(CARRY);
        turn.site_id = site->site_id;
        command.what_case = DROVER__COMMAND__WHAT_STANDBY_TURN;
        command.standby_turn = &turn;
        api_propose(call, &command, api_site_answer);
    }
}

/* ---- at the second site ---------------------------------------------------------------- */

/* Nobody follows himself, and nobody follows one site twice. */
static int check_other(struct api_call *call, const struct wanted *wanted, struct error *err)
{
    for (size_t i = 0; i < record_of(call)->n_sites; i++) {
        CLEANUP(buffer_done) struct buffer open = {0};
        const Drover__Site *site = record_of(call)->sites[i];
        const char *key = api_secret_open(call, "site", site->key, strlen(site->key), &open);
        if (key == NULL || strcmp(key, wanted->token.key) != 0 ||
            (site->dials && site->site_id == wanted->site.site_id)) {
            continue;
        }
        return site->dials
                   ? error_refuse(err, DROVER_EEXISTS, "site_exists",
                                  "this cluster already replicates that site as '%s': use that name", site->name)
                   : error_refuse_field(err, DROVER_EBADINPUT, "site_token_is_own", "token",
                                        "this token belongs to this cluster: enter it at the DR site");
    }
    return 0;
}

void api_site_add(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct wanted wanted;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "token");
    json_reader_require(&reader, "name");
    begin(&wanted, NULL, json_reader_text(&reader, "name", ""));
    const Drover__Site *before = standby_site_named(record_of(call), wanted.name);
    if (before != NULL && before->dials) {
        begin(&wanted, before, "");
    }
    const char *token = json_reader_text(&reader, "token", ""), *addresses = json_reader_text(&reader, "addresses", "");
    read_limit(&reader, call->body, "limit", &wanted.site.limit_kib);
    read_limit(&reader, call->body, "limit", &wanted.site.limit_night_kib);
    bool look = json_reader_bool(&reader, "look", false);
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : site_token_read(token, &wanted.token, &err);
    rv = rv != 0 || addresses[0] == '\0' ? rv : site_token_addresses(&wanted.token, addresses, STANDBY_PORT, &err);
    rv = rv != 0 ? rv : check_other(call, &wanted, &err);
    if (rv == 0 && !id_name_valid(wanted.name)) {
        rv = error_refuse_field(&err, DROVER_EBADINPUT, "name_invalid", "name",
                                "name: use 1 to 63 of a-z, 0-9 and '-', such as office");
    }
    wanted.site.dials = true;
    wanted.site.key = wanted.token.key;
    if (rv != 0) {
        api_fail_err(call, &err);
    } else if (look) {
        api_finish(call, 200, json_standby_site(record_of(call), &wanted.site, api_now_ms(call->core)));
    } else {
        propose(call, &wanted, api_site_answer);
    }
}

/* ---- at either ------------------------------------------------------------------------- */

/* "10=110, br1=br0" */
static int read_networks(struct wanted *wanted, const char *text, struct error *err)
{
    char *rest = NULL;
    bool fits =
        (size_t)snprintf(wanted->network_text, sizeof(wanted->network_text), "%s", text) < sizeof(wanted->network_text);
    wanted->site.networks = wanted->network_list;
    wanted->site.n_networks = 0;
    for (char *pair = strtok_r(wanted->network_text, ", ", &rest); pair != NULL; pair = strtok_r(NULL, ", ", &rest)) {
        char *to = strchr(pair, '=');
        if (!fits || to == NULL || wanted->site.n_networks == NETWORKS_MAX) {
            return error_refuse_field(err, DROVER_EBADINPUT, "site_network_map_invalid", "networks",
                                      "networks: specify at most %u pairs of VLANs (10=110) or bridges (br1=br0)",
                                      NETWORKS_MAX);
        }
        Drover__SiteNetwork *network = wanted->network_list[wanted->site.n_networks] =
            &wanted->networks[wanted->site.n_networks];
        drover__site_network__init(network);
        *to = '\0';
        network->from = pair;
        network->to = to + 1;
        wanted->site.n_networks++;
    }
    return 0;
}

static int check_role(const struct api_call *call, const Drover__Site *site, struct error *err)
{
    static const char *const dialler[] = {"every_minutes", "limit",     "limit_night",   "day_begin",
                                          "day_end",       "addresses", "carried_folder"};
    for (size_t i = 0; !site->dials && i < sizeof(dialler) / sizeof(dialler[0]); i++) {
        if (json_object_get(call->body, dialler[i]) != NULL) {
            return error_blame(err,
                               error_refuse(err, DROVER_EBADINPUT, "setting_belongs_to_other_site",
                                            "%s: is a setting of the DR site: set it at site '%s{site}'", dialler[i],
                                            site->name),
                               dialler[i]);
        }
    }
    return 0;
}

void api_site_set(struct api_call *call)
{
    const Drover__Site *before = site_named(call);
    struct error err = {0};
    struct json_reader reader;
    struct wanted wanted;
    Drover__Site *site = &wanted.site;
    if (before == NULL) {
        return;
    }
    api_reader_init(&reader, call, &err);
    begin(&wanted, before, json_reader_text(&reader, "name", ""));
    site->every_minutes = (uint32_t)json_reader_number(&reader, "every_minutes", 1, 1440, site->every_minutes);
    site->day_begin = (uint32_t)json_reader_number(&reader, "day_begin", 0, 24, site->day_begin);
    site->day_end = (uint32_t)json_reader_number(&reader, "day_end", 0, 24, site->day_end);
    site->takes_new = json_reader_bool(&reader, "take_new", site->takes_new);
    site->no_moves = !json_reader_bool(&reader, "moves", !site->no_moves);
    site->carried_folder =
        (char *)(uintptr_t)json_reader_text(&reader, "carried_folder", site->carried_folder); /* only packed from */
    site->carried_host = (char *)(uintptr_t)json_reader_text(&reader, "carried_node",
                                                             site->carried_folder[0] != '\0' ? site->carried_host : "");
    read_limit(&reader, call->body, "limit", &site->limit_kib);
    read_limit(&reader, call->body, "limit_night", &site->limit_night_kib);
    const char *addresses = json_reader_text(&reader, "addresses", ""),
               *networks = json_reader_text(&reader, "networks", NULL);
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : check_role(call, before, &err);
    rv = rv != 0 ? rv : site_token_addresses(&wanted.token, addresses, STANDBY_PORT, &err);
    rv = rv != 0 || networks == NULL ? rv : read_networks(&wanted, networks, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
    } else {
        propose(call, &wanted, api_site_answer);
    }
}

bool api_site_may_delete(struct api_call *call)
{
    if (call->who.name[0] != '\0') {
        api_refuse(call, API_EROLE, "root_required",
                   "deleting recovery points requires root on a host, to protect them from a stolen password: run the "
                   "command there");
    }
    return call->who.name[0] == '\0';
}

void api_site_end(struct api_call *call)
{
    const Drover__Site *before = site_named(call);
    struct wanted wanted;
    if (before != NULL && (!before->dials || api_site_may_delete(call))) {
        begin(&wanted, before, "");
        wanted.site.ended = true;
        propose(call, &wanted, api_site_answer);
    }
}
