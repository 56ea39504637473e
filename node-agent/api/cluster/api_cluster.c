/* SPDX-License-Identifier: Apache-2.0 */
/* /cluster: how it stands, init, join, tokens, members. */
#include <errno.h>
#include <openssl/sha.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/storage/write_cache.h"
#include "consensus/state/vm/migration_defaults.h"
#include "consensus/state/vm/named_hosts.h"
#include "fencing/timing.h"
#include "node-agent/api/auth/api_audit.h"
#include "node-agent/api/auth/local_actor.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_alert.h"
#include "node-agent/api/json/json_encryption.h"
#include "node-agent/api/json/json_passwords.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/api/update/update_handlers.h"
#include "node-agent/peers/join_token.h"
#include "node-agent/peers/tls/pki.h"

#define AGENT_PORT        "7400"
#define API_PORT          "7401"
#define TOKEN_VALID_S_MIN 60
#define TOKEN_VALID_S_MAX 604800
#define TOKEN_VALID_S     3600
#define SETTING_RDMA      "allow_unencrypted_rdma"
#define SETTING_HEAL   "heal_minutes"
#define SETTING_FILL   "fill_mib_per_second"
#define SETTING_PROMISE "disk_promise_percent"
#define SETTING_IMPORTS "import_copies"
#define SETTING_CACHE "disk_cache"
#define SETTING_STRICT    "strict"
#define SETTING_FACTOR "second_factor"
#define SETTING_ENCRYPT "encrypt_replication"
#define SETTING_SNAPSHOTS "snapshots"
#define SETTING_FAILING "failing_hosts"

/* ---- show
 * ---------------------------------------------------------------------------------- */

struct census {
    unsigned voters, voters_up, vms, vms_running;
};

static struct census take_census(const struct api_call *call,
                                 const Drover__ClusterState *view)
{
    struct census census = {0};
    char reason[400];
    for (size_t i = 0; i < view->n_hosts; i++) {
        struct json_host_seen seen = api_host_seen(call, view->hosts[i]->host_id);
        census.voters += strcmp(seen.vote, "no") != 0;
        census.voters_up += seen.leads && seen.usable && strcmp(seen.vote, "no") != 0 &&
                            view->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP;
    }
    for (size_t i = 0; i < view->n_vms; i++) {
        struct json_vm_seen seen = api_vm_seen(call, view->vms[i]);
        const char *state =
            json_vm_state(view->vms[i], api_state(call), &seen, reason, sizeof(reason));
        census.vms++;
        census.vms_running +=
            strcmp(state, "running") == 0 || strcmp(state, "migrating") == 0;
    }
    return census;
}

static const char *const snapshot_words[] = {[DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_UNSPECIFIED] = "",
                                             [DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_OFF] = "off",
                                             [DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_NIGHTLY] = "nightly",
                                             [DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY] = "hourly"};

static const char *const failing_words[] = {[DROVER__FAILING_HOSTS__FAILING_HOSTS_EVACUATE] = "evacuate",
                                            [DROVER__FAILING_HOSTS__FAILING_HOSTS_AVOID] = "avoid",
                                            [DROVER__FAILING_HOSTS__FAILING_HOSTS_WARN] = "warn"};
static const char *const transport_words[] = {[DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_TCP] = "tcp",
                                              [DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA] = "rdma",
                                              [DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_AUTO] = "auto"};
static const char *const postcopy_words[] = {[DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NEVER] = "never",
                                             [DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_AUTO] = "auto"};
#define WORDS(words) (sizeof(words) / sizeof((words)[0]))

static json_t *json_settings(const Drover__ClusterState *view)
{
    struct backup_rules rules = backup_rules(view);
    json_t *settings = json_pack("{s:b, s:b, s:b, s:b, s:i, s:i, s:i, s:s, s:i, s:i, s:i, s:i, s:i, s:s, s:s}", SETTING_FACTOR, (int)view->second_factor,
                     SETTING_ENCRYPT, (int)view->encrypt_replication, SETTING_RDMA, (int)view->allow_unencrypted_rdma,
                     SETTING_STRICT, (int)view->strict, SETTING_HEAL,
                     view->heal_minutes != 0 ? (int)view->heal_minutes : view->level >= 3 ? 5 : 30, SETTING_FILL, (int)view->fill_mib, SETTING_PROMISE,
                     (int)disk_capacity_promise_percent(view), SETTING_SNAPSHOTS, snapshot_words[snapshot_times(view)], "backup_minute", (int)view->backup_minute, "backup_days",
                     (int)rules.days, "backup_weeks", (int)rules.weeks, "backup_months", (int)rules.months,
                     SETTING_IMPORTS, (int)import_copies(view), SETTING_FAILING,
                     failing_words[(size_t)view->failing_hosts < WORDS(failing_words) ? view->failing_hosts : 0], "balance",
                     api_balance_mode_name(view));
    (void)json_object_update_new(
        settings, json_pack("{s:s, s:i, s:s}", "migration_transport", view->migration_transport != 0 ? "auto" : "tcp",
                            "migration_downtime_ms", (int)migration_defaults_downtime_ms(view), "migration_postcopy",
                            view->migration_postcopy != 0 ? "auto" : "never"));
    (void)json_object_set_new(settings, SETTING_CACHE, json_string(write_cache_mode_name(view->disk_cache)));
    return settings;
}

/* Who was shut down, and votes again once it is back. */
static json_t *without_vote(const struct api_call *call, const Drover__ClusterState *view)
{
    json_t *names = json_array();
    for (size_t i = 0; i < view->n_hosts; i++) {
        struct json_host_seen seen = api_host_seen(call, view->hosts[i]->host_id);
        if (strcmp(seen.vote, "no") == 0) {
            (void)json_array_append_new(names, json_string(view->hosts[i]->name));
        }
    }
    return names;
}

/* From the leader's memory: when every host is stalled, nothing can be recorded. */
static void add_leader_alerts(const struct api_call *call, const Drover__ClusterState *view, json_t *alerts)
{
    const struct api_backend *backend = call->core->backend;
    char text[ERROR_TEXT_SIZE];
    for (size_t i = 0; backend->host_stall != NULL && i < view->n_hosts; i++) {
        if (backend->host_stall(call->core->owner, view->hosts[i], text, sizeof(text))) {
            json_alert_add(alerts, JSON_ALERT(.area = "host", .kind = "host_stalled", .node = view->hosts[i]->name), "%s", text);
        }
    }
    for (size_t i = 0; backend->host_overload != NULL && i < view->n_hosts; i++) {
        const char *name = view->hosts[i]->name, *reason = backend->host_overload(call->core->owner, view->hosts[i]->host_id);
        if (reason != NULL) {
            json_alert_add(alerts, JSON_ALERT(.area = "placement", .kind = "host_overloaded", .node = name),
                           "host '%s' is overloaded: %s", name, reason);
        }
    }
}

json_t *api_cluster_json(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *view = cluster_state_view(state);
    struct api_self self = api_self_of(call);
    if (self.host_id == 0 || view->version == 0) {
        return json_pack("{s:b, s:n, s:s}", "formed", false, "node", "version",
                         DROVER_VERSION);
    }
    struct census census = take_census(call, view);
    unsigned majority = census.voters / 2 + 1;
    unsigned spare = census.voters_up > majority ? census.voters_up - majority : 0;
    json_t *object = json_pack(
        "{s:b, s:s, s:s?, s:s?, s:I, s:I, s:i, s:i, s:i, s:i}", "formed", true,
        "cluster_id", view->cluster_id, "node", json_host_name(state, self.host_id),
        "leader", json_host_name(state, self.leader_host_id), "term",
        (json_int_t)self.term, "applied_index",
        (json_int_t)cluster_state_applied_index(state), "lease_ms", (int)view->lease_ms,
        "voters", (int)census.voters, "voters_up", (int)census.voters_up,
        "failures_tolerated", (int)spare);
    if (api_status_into_cluster(call, object) != 0) {
        json_decref(object);
        return NULL;
    }
    json_t *rest = json_pack("{s:s, s:b, s:i, s:i, s:s, s:b, s:o, s:o, s:o}", "notice",
                             self.notice != NULL ? self.notice : "", "backups_go", view->backup_target != NULL && view->backup_target->folder[0] != '\0', "vms", (int)census.vms,
                             "vms_running", (int)census.vms_running, "version",
                             DROVER_VERSION, "stale", !self.leads, "settings",
                             json_settings(view), "alerts", api_alerts(api_state(call), api_now_ms(call->core)), "silent", api_unreachable(call));
    (void)json_object_set_new(object, "cut", api_links_cut(call));
    (void)json_object_set_new(object, "replication_encryption", json_encryption(view));
    (void)json_object_set_new(object, "paths", api_paths(view));
    char processor[PLACEMENT_PROCESSOR_NAME_SIZE];
    (void)json_object_set_new(object, "cpu_model", json_string(placement_processor_name(placement_processor_level(view), processor)));
    char hidden[CPU_TRAITS_NAMES_SIZE];
    placement_processor_hidden(view, hidden);
    (void)json_object_set_new(object, "cpu_hidden", json_string(hidden));
    (void)json_object_update(object, rest);
    json_decref(rest);
    add_leader_alerts(call, view, json_object_get(object, "alerts"));
    api_update_into_cluster(call, object);
    (void)json_object_set_new(object, "warnings", json_alert_texts(json_object_get(object, "alerts")));
    api_selftest_into_cluster(call, object);
    (void)json_object_set_new(object, "without_vote", without_vote(call, view));
    return object;
}

void api_cluster_show(struct api_call *call)
{
    api_finish(call, 200, api_cluster_json(call));
}

/* ---- settings
 * ------------------------------------------------------------------------------ */

void api_settings_answer(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_settings(cluster_state_view(api_state(call))));
}

/* One that the request names and that is not as it says yet. */
static bool setting_differs(const struct api_call *call, const char *name, bool is)
{
    const json_t *value = json_object_get(call->body, name);
    return value != NULL && json_is_true(value) != is;
}

static void set_the_other(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_cluster_set(call);
}

/* One that is a number. */
static void set_number(struct api_call *call, Drover__ClusterSetting setting, const char *name, uint64_t least, uint64_t most)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    api_reader_init(&reader, call, &err);
    order.setting = setting;
    order.value = json_reader_number(&reader, name, least, most, least);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    api_propose(call, &command, api_settings_answer);
}

static void set_flag(struct api_call *call, Drover__ClusterSetting setting, const char *name)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    api_reader_init(&reader, call, &err);
    order.setting = setting;
    order.value = json_reader_bool(&reader, name, false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    api_propose(call, &command, api_settings_answer);
}

/* One that is a word; its position in `words` is the value. */
static void set_word(struct api_call *call, Drover__ClusterSetting setting, const char *name, const char *const words[], size_t count)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    api_reader_init(&reader, call, &err);
    const char *word = json_reader_text(&reader, name, "");
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    order.setting = setting;
    while (order.value < count && strcmp(word, words[order.value]) != 0) {
        order.value++; /* none: refused when it is applied */
    }
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    api_propose(call, &command, api_settings_answer);
}

static void set_disk_cache(struct api_call *call)
{
    const char *word = json_string_value(json_object_get(call->body, SETTING_CACHE));
    Drover__DiskCacheMode mode = WRITE_CACHE_MODE(AUTO);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_DISK_CACHE;
    /* Any other value is refused when it is applied. */
    order.value = word != NULL && write_cache_mode_parse(word, &mode) ? (uint64_t)mode : UINT64_MAX;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    api_propose(call, &command, api_settings_answer);
}

/* Each comes alone. */
static const struct {
    const char *name;
    Drover__ClusterSetting setting;
    uint64_t least, most;
} numbers[] = {
    {"backup_minute", DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_MINUTE, 0, 1439},
    {"backup_days", DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_DAYS, 1, BACKUP_DAYS_MAX},
    {"backup_weeks", DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_WEEKS, 1, BACKUP_WEEKS_MAX},
    {"backup_months", DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_MONTHS, 1, BACKUP_MONTHS_MAX},
    {SETTING_IMPORTS, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_IMPORT_COPIES, 1, IMPORT_COPIES_MAX},
    {"migration_downtime_ms", DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_DOWNTIME_MS, 1, MIGRATION_DEFAULTS_DOWNTIME_MS_MAX},
};

/* Each setting's own reader would call all the others unknown. */
static int check_setting_names(const struct api_call *call, struct error *err)
{
    json_t *known = json_settings(cluster_state_view(api_state(call))), *value;
    char names[ERROR_TEXT_SIZE] = "";
    const char *name, *unknown = NULL, *single = NULL;
    (void)json_object_del(known, "balance"); /* it has a route of its own */
    json_object_foreach(known, name, value)
    {
        size_t used = strlen(names);
        (void)snprintf(names + used, sizeof(names) - used, "%s%s", used > 0 ? ", " : "", name);
    }
    json_object_foreach(call->body, name, value)
    {
        unknown = json_object_get(known, name) == NULL ? name : unknown;
        single = strcmp(name, SETTING_RDMA) != 0 && strcmp(name, SETTING_STRICT) != 0 ? name : single;
    }
    json_decref(known);
    if (unknown != NULL) {
        return error_blame(err, error_refuse(err, DROVER_EBADINPUT, "field_unknown", "unknown field; valid fields: %s", names), unknown);
    }
    if (json_object_size(call->body) == 0) {
        return error_refuse(err, DROVER_EBADINPUT, "field_missing", "specify a setting: %s", names);
    }
    return single != NULL && json_object_size(call->body) > 1
               ? error_blame(err, error_refuse(err, DROVER_EBADINPUT, "field_unknown", "%s: change this setting in a separate request", single), single)
               : 0;
}

void api_cluster_set(struct api_call *call)
{
    struct error err = {0};
    if (check_setting_names(call, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (json_object_get(call->body, numbers[i].name) != NULL) {
            set_number(call, numbers[i].setting, numbers[i].name, numbers[i].least, numbers[i].most);
            return;
        }
    }
    if (json_object_get(call->body, SETTING_SNAPSHOTS) != NULL) {
        set_word(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES, SETTING_SNAPSHOTS, snapshot_words, WORDS(snapshot_words)); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_FAILING) != NULL) {
        set_word(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FAILING_HOSTS, SETTING_FAILING, failing_words, WORDS(failing_words)); /* alone */
        return;
    }
    if (json_object_get(call->body, "migration_transport") != NULL) {
        set_word(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_TRANSPORT, "migration_transport", transport_words, WORDS(transport_words)); /* alone */
        return;
    }
    if (json_object_get(call->body, "migration_postcopy") != NULL) {
        set_word(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_POSTCOPY, "migration_postcopy", postcopy_words, WORDS(postcopy_words)); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_CACHE) != NULL) {
        set_disk_cache(call); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_FACTOR) != NULL) {
        set_flag(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SECOND_FACTOR, SETTING_FACTOR); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_ENCRYPT) != NULL) {
        set_flag(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ENCRYPT_REPLICATION, SETTING_ENCRYPT); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_HEAL) != NULL) {
        set_number(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_HEAL_MINUTES, SETTING_HEAL, 1, 10080); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_FILL) != NULL) {
        set_number(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FILL_MIB, SETTING_FILL, 0, 1024); /* alone */
        return;
    }
    if (json_object_get(call->body, SETTING_PROMISE) != NULL) {
        set_number(call, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_PROMISE_PERCENT, SETTING_PROMISE, 100, 1000); /* alone */
        return;
    }
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    api_reader_init(&reader, call, &err);
    bool rdma = json_reader_bool(&reader, SETTING_RDMA, false);
    bool strict = json_reader_bool(&reader, SETTING_STRICT, false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    /* Each is a command of its own. */
    bool set_rdma = setting_differs(call, SETTING_RDMA, view->allow_unencrypted_rdma);
    bool set_strict = setting_differs(call, SETTING_STRICT, view->strict) ||
                      json_object_get(call->body, SETTING_RDMA) == NULL;
    order.setting = set_strict && !set_rdma
                        ? DROVER__CLUSTER_SETTING__CLUSTER_SETTING_STRICT
                        : DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ALLOW_UNENCRYPTED_RDMA;
    order.value = set_strict && !set_rdma ? strict : rdma;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    call->partly = set_rdma && set_strict;
    api_propose(call, &command, call->partly ? set_the_other : api_settings_answer);
}

/* ---- addresses
 * ------------------------------------------------------------------------------ */

/* "HOST" or "HOST:PORT" to "HOST:PORT"; IPv6 in brackets. */
static int full_address(const char *field, const char *text, const char *port,
                        char ret_address[LIMIT_ADDRESS_SIZE], struct error *err)
{
    const char *reason = strcmp(field, "address") == 0 ? "address_invalid" : "api_address_invalid";
    const char *bracket = strrchr(text, ']');
    const char *colon = strchr(bracket == NULL ? text : bracket, ':');
    bool bare_ipv6 = bracket == NULL && colon != NULL && strchr(colon + 1, ':') != NULL;
    if (text[0] == '\0' || text[0] == ':' || strpbrk(text, " /,\t\n") != NULL ||
        bare_ipv6) {
        return error_refuse_field(err, DROVER_EBADINPUT, reason, field,
                                  "%s: invalid address '%.60s': specify HOST or HOST:PORT, with IPv6 in brackets",
                                  field, text);
    }
    if (colon != NULL) {
        char *end = NULL;
        unsigned long number = strtoul(colon + 1, &end, 10);
        if (colon[1] < '0' || colon[1] > '9' || *end != '\0' || number == 0 ||
            number > 65535) {
            return error_refuse_field(err, DROVER_EBADINPUT, reason, field, "%s: specify a port from 1 to 65535",
                                      field);
        }
    }
    int length = colon != NULL
                     ? snprintf(ret_address, LIMIT_ADDRESS_SIZE, "%s", text)
                     : snprintf(ret_address, LIMIT_ADDRESS_SIZE, "%s:%s", text, port);
    if (length < 0 || length >= LIMIT_ADDRESS_SIZE) {
        return error_refuse_field(err, DROVER_ELIMIT, reason, field, "%s: exceeds %d characters: shorten it", field,
                                  LIMIT_ADDRESS_SIZE - 1);
    }
    return 0;
}

/* What init and join have in common. */
struct own_place {
    char name[LIMIT_NAME_SIZE];
    char address[LIMIT_ADDRESS_SIZE];
    char api_address[LIMIT_ADDRESS_SIZE];
    char address2[INET6_ADDRSTRLEN];
};

static int host_name(const char *given, char ret_name[LIMIT_NAME_SIZE], struct error *err)
{
    if (!id_name_valid(given)) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "name_invalid", "name",
            "name: '%.70s' is invalid: use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit",
            given);
    }
    (void)snprintf(ret_name, LIMIT_NAME_SIZE, "%s", given);
    return 0;
}

static int read_place(struct json_reader *reader, struct own_place *place,
                      struct error *err)
{
    const char *name = json_reader_text(reader, "name", "");
    const char *address = json_reader_text(reader, "address", "");
    const char *api_address = json_reader_text(reader, "api_address", "");
    const char *address2 = json_reader_text(reader, "address2", "");
    int rv = json_reader_end(reader);
    if (rv == 0 && snprintf(place->address2, sizeof(place->address2), "%s", address2) >= (int)sizeof(place->address2)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "second_address_invalid", "address2",
                                  "address2: specify an IP address of this host");
    }
    /* What is not given is as droverd is configured. */
    if (rv == 0 && name[0] != '\0') {
        rv = host_name(name, place->name, err);
    }
    if (rv == 0 && address[0] != '\0') {
        rv = full_address("address", address, AGENT_PORT, place->address, err);
    }
    if (rv != 0 || (api_address[0] == '\0' && address[0] == '\0')) {
        return rv;
    }
    char host[LIMIT_ADDRESS_SIZE];
    if (api_address[0] == '\0') {
        (void)snprintf(host, sizeof(host), "%.*s",
                       (int)(strrchr(place->address, ':') - place->address),
                       place->address);
        api_address = host;
    }
    return full_address("api_address", api_address, API_PORT, place->api_address, err);
}

/* ---- init, join
 * ------------------------------------------------------------------------------ */

static void formed(struct api_call *call, uint64_t result_id)
{
    const struct cluster_state *state = api_state(call);
    uint64_t host_id = result_id != 0 ? result_id : api_self_of(call).host_id;
    api_finish(call, 201,
               json_pack("{s:s?, s:I, s:s}", "name", json_host_name(state, host_id),
                         "host_id", (json_int_t)host_id, "cluster_id",
                         cluster_state_view(state)->cluster_id));
}

static bool refuse_if_formed(struct api_call *call)
{
    struct api_self self = api_self_of(call);
    if (self.host_id != 0) {
        api_refuse(call, DROVER_EWRONGSTATE, "cluster_exists",
                   "this host is already in a cluster ('drover cluster status'): run 'drover cluster leave' first");
    }
    return self.host_id != 0;
}

void api_cluster_init(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct own_place place = {0};
    if (refuse_if_formed(call)) {
        return;
    }
    api_reader_init(&reader, call, &err);
    struct api_init init = {
        .name = place.name, .address = place.address, .api_address = place.api_address, .address2 = place.address2};
    init.lease_ms = (uint32_t)json_reader_number(&reader, "lease_ms", TIMING_LEASE_MS_MIN,
                                                 TIMING_LEASE_MS_MAX, 0);
    if (read_place(&reader, &place, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    call->then = formed;
    call->lent = true;
    int rv = call->core->backend->cluster_init(call->core->owner, &init, api_backend_done,
                                               call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_as(call, rv, &err);
    }
}

/* The token that this very host has joined by: who asks again has missed the answer. */
static bool joined_by(const struct api_call *call, const struct join_token *token)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint64_t own_id = api_self_of(call).host_id;
    for (size_t i = 0; own_id != 0 && i < view->n_tokens; i++) {
        const Drover__TokenRecord *known = view->tokens[i];
        if (known->used_by_host_id == own_id &&
            strcmp(known->token_id, token->token_id) == 0) {
            return true;
        }
    }
    return false;
}

/* Whoever types the command once more, to be sure, must not be told how to leave. */
static bool refuse_member(struct api_call *call, const struct join_token *token)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint8_t own[PKI_SHA256_SIZE];
    struct error err = {0};
    if (api_self_of(call).host_id == 0) {
        return false;
    }
    if (view->version == 0) {
        api_refuse(call, DROVER_EWRONGSTATE, "join_in_progress",
                   "this host has already joined, and comes online when it reaches the other hosts: see 'drover "
                   "cluster status'");
        return true;
    }
    if (pki_fingerprint(view->ca_certificate_pem.data, view->ca_certificate_pem.len, own, &err) != 0 ||
        memcmp(own, token->ca_sha256, sizeof(own)) != 0) {
        return false;
    }
    api_refuse(call, DROVER_EWRONGSTATE, "already_member",
               "this host is already a member of this cluster: there is nothing to do");
    return true;
}

void api_cluster_join(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct join_token token;
    struct own_place place = {0};
    api_reader_init(&reader, call, &err);
    struct api_join join = {
        .name = place.name, .address = place.address, .api_address = place.api_address, .address2 = place.address2};
    json_reader_require(&reader, "token");
    join.token = json_reader_text(&reader, "token", "");
    join.witness = json_reader_bool(&reader, "witness", false);
    int rv = read_place(&reader, &place, &err);
    rv = rv != 0 ? rv : join_token_decode(join.token, &token, &err);
    bool before = rv == 0 && joined_by(call, &token);
    bool refused = rv == 0 && !before && refuse_member(call, &token);
    explicit_bzero(&token,
                   sizeof(token)); /* only looked at: the backend reads it itself */
    if (before) {
        formed(call, 0);
        return;
    }
    if (refused || refuse_if_formed(call)) {
        return;
    }
    if (rv != 0) {
        api_fail_as(call, rv, &err);
        return;
    }
    call->then = formed;
    call->lent = true;
    rv = call->core->backend->cluster_join(call->core->owner, &join, api_backend_done,
                                           call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_as(call, rv, &err);
    }
}

/* ---- tokens
 * ---------------------------------------------------------------------------------- */

/* The context of POST /cluster/tokens. */
struct made_token {
    char text[1024];
    uint64_t expires_unix_ms;
};

static void token_created(struct api_call *call, uint64_t result_id)
{
    const struct made_token *made = call->context;
    struct join_token token;
    struct error err = {0};
    (void)result_id;
    if (join_token_decode(made->text, &token, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    api_finish(call, 201,
               json_pack("{s:s, s:s, s:I}", "token", made->text, "token_id",
                         token.token_id, "expires_unix_ms", (json_int_t)made->expires_unix_ms));
    explicit_bzero(&token, sizeof(token));
}

/* The leader first: it answers at once. */
static void add_addresses(const struct api_call *call, struct join_token *token)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint64_t leader = api_self_of(call).leader_host_id;
    for (unsigned round = 0; round < 2; round++) {
        for (size_t i = 0; i < view->n_hosts; i++) {
            const Drover__HostRecord *host = view->hosts[i];
            bool now = round == 0 ? host->host_id == leader : host->host_id != leader;
            if (now && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                token->address_count < JOIN_TOKEN_ADDRESSES) {
                (void)snprintf(token->addresses[token->address_count],
                               sizeof(token->addresses[0]), "%s", host->address);
                token->address_count++;
            }
        }
    }
}

static int make_token(struct api_call *call, struct join_token *token, struct error *err)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    char id[ID_TEXT_SIZE];
    int rv = id_random_bytes(token->secret, sizeof(token->secret));
    rv = rv != 0 ? rv : id_random_text(id);
    if (rv != 0) {
        return error_refuse(err, rv, "random_unavailable", "cannot generate random numbers: %s", err_text(rv));
    }
    (void)snprintf(token->token_id, sizeof(token->token_id), "%.16s", id);
    rv = pki_fingerprint(view->ca_certificate_pem.data, view->ca_certificate_pem.len,
                         token->ca_sha256, err);
    if (rv != 0) {
        return rv;
    }
    struct made_token *made = call->context;
    add_addresses(call, token);
    rv = join_token_encode(token, made->text, sizeof(made->text));
    return rv == 0 ? 0 : error_refuse(err, rv, "join_token_too_long", "the join token is too long: %s", err_text(rv));
}

void api_token_create(struct api_call *call)
{
    struct made_token *made = api_context(call, sizeof(*made), NULL);
    if (made == NULL) {
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    struct join_token token = {0};
    uint8_t digest[SHA256_DIGEST_LENGTH];
    api_reader_init(&reader, call, &err);
    uint64_t valid_s = json_reader_number(&reader, "valid_s", TOKEN_VALID_S_MIN,
                                          TOKEN_VALID_S_MAX, TOKEN_VALID_S);
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : make_token(call, &token, &err);
    if (rv != 0) {
        explicit_bzero(&token, sizeof(token));
        api_fail_as(call, rv, &err);
        return;
    }
    (void)SHA256(token.secret, sizeof(token.secret), digest);
    made->expires_unix_ms = api_now_ms(call->core) + valid_s * MS_PER_S;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__TokenCreate create = DROVER__TOKEN_CREATE__INIT;
    create.token_id = token.token_id;
    create.secret_sha256.data = digest;
    create.secret_sha256.len = sizeof(digest);
    create.expires_unix_ms = made->expires_unix_ms;
    command.what_case = DROVER__COMMAND__WHAT_TOKEN_CREATE;
    command.token_create = &create;
    api_propose(call, &command, token_created);
    explicit_bzero(&token, sizeof(token));
}

void api_token_list(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *view = cluster_state_view(state);
    json_t *list = json_array();
    uint64_t now_ms = api_now_ms(call->core);
    for (size_t i = 0; i < view->n_tokens; i++) {
        const Drover__TokenRecord *token = view->tokens[i];
        const char *text = token->used_unix_ms != 0          ? "used"
                           : token->expires_unix_ms < now_ms ? "expired"
                                                             : "unused";
        (void)json_array_append_new(
            list,
            json_pack("{s:s, s:I, s:s, s:s?}", "token_id", token->token_id,
                      "expires_unix_ms", (json_int_t)token->expires_unix_ms, "state",
                      text, "used_by", json_host_name(state, token->used_by_host_id)));
    }
    api_finish(
        call, 200,
        json_pack("{s:o, s:b}", "tokens", list, "stale", !api_self_of(call).leads));
}

/* ---- members
 * --------------------------------------------------------------------------------- */

/* The context of a member's removal: its record is gone when the answer is due. */
struct removed_member {
    json_t *host;
    bool knew_secrets;
};

static void removed_member_done(void *context)
{
    json_decref(((struct removed_member *)context)->host);
}

static json_t *naming_vms(const struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *names = json_array();
    for (size_t i = 0; i < view->n_vms; i++) {
        if (named_hosts_has(view->vms[i]->spec, call->segments[2])) {
            (void)json_array_append_new(names, json_string(view->vms[i]->spec->name));
        }
    }
    return names;
}

static void removed(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    const struct removed_member *member = call->context;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *last = json_incref(member->host);
    bool knew = member->knew_secrets;
    (void)json_object_set_new(last, "passwords", knew ? json_passwords(view) : json_array()); /* fails for NULL, too */
    (void)json_object_set_new(last, "backups_key", json_boolean(knew && view->backup_target != NULL));
    (void)json_object_set_new(last, "named_by", naming_vms(call));
    api_finish(call, 200, last);
}

void api_member_removed_before(struct api_call *call, uint64_t host_id)
{
    api_finish(call, 200,
               json_pack("{s:s, s:I, s:s, s:o}", "name", call->segments[2], "id", (json_int_t)host_id, "state",
                         "removed", "named_by", naming_vms(call)));
}

void api_member_remove(struct api_call *call)
{
    struct error err = {0};
    uint64_t lose_disks = 0, lose_majority = 0;
    if (api_query_number(call, "lose_disks", 1, &lose_disks, &err) != 0 ||
        api_query_number(call, "lose_majority", 1, &lose_majority, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__HostRecord *host =
        cluster_state_host_by_name(api_state(call), call->segments[2]);
    if (host == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "host_not_found", "no such host: see 'drover node list'");
        return;
    }
    struct removed_member *member = api_context(call, sizeof(*member), removed_member_done);
    if (member == NULL) {
        return;
    }
    /* A witness knows no secret that is sealed. */
    member->knew_secrets = !host->witness || cluster_state_view(api_state(call))->secrets_key_sha256.len == 0;
    json_t *last = json_pack("{s:s, s:I, s:s, s:s}", "name", host->name, "id",
                             (json_int_t)host->host_id, "state", "removed", "address",
                             host->address);
    json_decref(member->host);
    member->host = last;
    call->then = removed;
    call->lent = true;
    struct api_audit_draft draft;
    Drover__Command audited = DROVER__COMMAND__INIT;
    api_audit_attach(call, &audited, &draft);
    const struct api_removal removal = {
        .audit = audited.audit,
        .host_id = host->host_id,
        .request_id = call->key,
        .request_digest = call->digest,
        .lose_disks = lose_disks != 0,
        .lose_majority = lose_majority != 0,
        .by = local_actor_or_user(call),
    };
    int rv = call->core->backend->member_remove(call->core->owner, &removal,
                                                api_backend_committed, call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_as(call, rv, &err);
    }
}
