/* SPDX-License-Identifier: Apache-2.0 */
/* Sites and standbys as the API shows them. */
#include "node-agent/api/json/json_standby.h"

#include <inttypes.h>
#include <string.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "consensus/events/event.h"
#include "consensus/events/problem.h"
#include "consensus/events/reason.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_status.h"
#include "node-agent/api/json/json_alert.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/json/json_view.h"

static json_t *limit_json(uint32_t kib)
{
    char text[JSON_SIZE_TEXT_SIZE] = "";
    if (kib != 0) {
        json_size_text(kib * UINT64_C(1024), text);
    }
    return json_string(text);
}

/* Of the hosts that could keep a second site's versions; NULL: all are encrypted. */
static const Drover__HostRecord *plain_host(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostStorage *storage = record->hosts[i]->storage;
        if (storage != NULL && storage->pool_bytes != 0 && !storage->encrypted) {
            return record->hosts[i];
        }
    }
    return NULL;
}

json_t *json_standby_site(const Drover__ClusterState *record, const Drover__Site *site, uint64_t now_unix_ms)
{
    json_t *addresses = json_array(), *networks = json_array();
    for (size_t i = 0; i < site->n_addresses; i++) {
        (void)json_array_append_new(addresses, json_text(site->addresses[i]));
    }
    for (size_t i = 0; i < site->n_networks; i++) {
        (void)json_array_append_new(networks, json_sprintf("%s=%s", site->networks[i]->from, site->networks[i]->to));
    }
    const char *state = site->ended                               ? "ending"
                        : standby_site_answers(site, now_unix_ms) ? "answers"
                        : site->heard_unix_ms == 0                ? "never-heard"
                                                                  : "silent";
    return json_pack(
        "{s:s, s:s, s:s, s:o, s:I, s:b, s:o, s:i, s:i, s:o, s:o, s:i, s:i, s:o, s:b, s:b, s:o, s:b, s:s}", "name",
        site->name, "role", site->dials ? "first" : "second", "state", state, "reason", json_text(site->problem),
        "heard_unix_ms", (json_int_t)site->heard_unix_ms, "awaited", site->waits_index != 0, "addresses", addresses,
        "port", (int)site->port, "every_minutes", (int)site->every_minutes, "limit", limit_json(site->limit_kib),
        "limit_night", limit_json(site->limit_night_kib), "day_begin", (int)site->day_begin, "day_end",
        (int)site->day_end, "networks", networks, "take_new", site->takes_new, "moves", !site->no_moves,
        "carried_folder", json_text(site->carried_folder), "encrypted", plain_host(record) == NULL, "reason_kind",
        site->problem[0] == '\0'                        ? ""
        : PROBLEM_IS(site, problem, CONNECTION_REFUSED) ? "connection_refused"
                                                        : "other");
}

static const char *state_of(const Drover__Site *site, const Drover__Standby *standby, uint64_t now_unix_ms)
{
    const Drover__StandbyNews *news = standby_heard(standby);
    bool moves = standby->move != STANDBY_MOVE(NONE) || (!standby->ours && news->move != STANDBY_MOVE(NONE));
    return standby->leaves                               ? "removing"
           : standby->twice                              ? "twice"
           : moves                                       ? "moving"
           : !standby->ours && news->turn == 0           ? "gone"
           : !standby->ours && !news->ours               ? "nowhere"
           : standby->ours && news->ours                 ? "taken"
           : standby_is_late(site, standby, now_unix_ms) ? "late"
           : standby->fresh_unix_ms == 0                 ? "first-copy"
                                                         : "current";
}

static json_t *test_json(const Drover__Standby *standby)
{
    const Drover__StandbyTest *test = standby->test;
    if (test == NULL ||
        (test->ended_unix_ms == 0 && (standby->ours || standby_version_by_uid(standby, test->uid) == NULL))) {
        return json_null();
    }
    return json_pack("{s:s, s:I, s:i, s:o}", "state",
                     test->ended_unix_ms == 0   ? "running"
                     : test->problem[0] != '\0' ? "failed"
                                                : "done",
                     "begun_unix_ms", (json_int_t)test->begun_unix_ms, "took_ms", (int)test->took_ms, "reason",
                     json_text(test->problem));
}

static size_t count_held(const Drover__Standby *standby)
{
    size_t held = 0;
    for (size_t i = 0; i < standby->n_versions; i++) {
        held += standby->versions[i]->held;
    }
    return held;
}

json_t *json_standby(const Drover__ClusterState *record, const Drover__Standby *standby, uint64_t now_unix_ms)
{
    static const char *const steps[] = {"", "copying", "stopping", "given"};
    const Drover__Site *site = standby_site(record, standby->site_id);
    const Drover__StandbyNews *news = standby_heard(standby);
    const Drover__VmRecord *vm = standby_vm(record, standby);
    const Drover__StandbyVersion *newest = standby_latest(record, standby);
    bool sending =
        (standby->ours ? news->gets[0] != '\0' : standby->incoming != NULL) && standby_site_answers(site, now_unix_ms);
    char buffer[ERROR_TEXT_SIZE];
    Drover__ProblemCode code;
    const char *trouble = standby_trouble(record, standby, buffer, &code);
    if (trouble[0] == '\0') {
        trouble = reason_text(REASON_REPORTED(news->problem), buffer);
        code = news->problem_code;
    }
    unsigned move = standby->move != STANDBY_MOVE(NONE) || standby->ours ? standby->move : news->move;
    return json_pack(
        "{s:s, s:s, s:s, s:b, s:s?, s:s, s:s, s:b, s:b, s:I, s:I, s:I, s:i, s:i, s:b, s:b, s:i, s:s?, s:o, s:o, s:i, "
        "s:s, s:o}",
        "name", standby->ours && vm != NULL ? vm->spec->name : standby->name, "site", site->name, "key", standby->key,
        "here", standby->ours, "vm", vm != NULL ? vm->spec->name : NULL, "state", state_of(site, standby, now_unix_ms),
        "move", move < sizeof(steps) / sizeof(steps[0]) ? steps[move] : "", "runs_there", news->ours && news->runs,
        "starts_there", news->ours && news->starts, "fresh_unix_ms", (json_int_t)standby->fresh_unix_ms,
        "newest_unix_ms", (json_int_t)(newest != NULL ? newest->unix_ms : 0), "oldest_unix_ms",
        (json_int_t)(standby->n_versions > 0 ? standby->versions[0]->unix_ms : 0), "version_count",
        (int)standby->n_versions, "held", (int)count_held(standby), "asked", standby->awaits, "sending", sending,
        "permille", (int)standby->permille, "node", standby->host[0] != '\0' ? standby->host : NULL, "reason",
        json_text(trouble), "test", test_json(standby), "start_order",
        (int)(newest != NULL ? standby_version_machine(standby, newest)->spec->start_order : 0), "reason_kind",
        trouble[0] != '\0' ? (problem_is(code, trouble, PROBLEM(INTERRUPTED)) ? "interrupted" : "other") : "",
        "tracking_problem",
        json_text(standby->tracking_failures >= STANDBY_TRACKING_FAILURES ? standby->tracking_problem : ""));
}

json_t *json_standby_versions(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    json_t *list = json_array();
    for (size_t i = 0; i < standby->n_versions; i++) {
        const Drover__StandbyVersion *version = standby->versions[i];
        if (standby_version_state(record, version) == STANDBY_VERSION_THERE) {
            (void)json_array_append_new(
                list, json_pack("{s:s, s:I, s:b, s:b, s:b, s:I, s:I}", "id", version->uid, "unix_ms",
                                (json_int_t)version->unix_ms, "received", version->snapshot_id == 0, "held",
                                version->held, "stopped", version->stopped, "changed_bytes",
                                (json_int_t)version->changed_bytes, "sent_bytes", (json_int_t)version->sent_bytes));
        }
    }
    return list;
}

#define ALERT(name)             JSON_ALERT(.area = "standby", .kind = (name))
#define VM_ALERT(what, standby) JSON_ALERT(.area = "standby", .kind = (what), .vm = (standby)->name)

static void warn_site(json_t *list, const Drover__ClusterState *record, const Drover__Site *site, uint64_t now_unix_ms)
{
    size_t late = 0;
    for (size_t i = 0; i < record->n_standbys; i++) {
        const Drover__Standby *standby = record->standbys[i];
        if (standby->site_id != site->site_id) {
            continue;
        }
        late += standby_is_late(site, standby, now_unix_ms);
        if (standby->twice) {
            char text[ERROR_TEXT_SIZE];
            (void)event_format(standby->ours ? EVENT_SPLIT_BRAIN : EVENT_SPLIT_BRAIN_STILL_RUNS,
                               EVENT_ARGUMENTS(.vm = standby->name, .site = site->name), text);
            json_alert_add(list, VM_ALERT("split_brain", standby), "%s", text);
        }
        if (strcmp(state_of(site, standby, now_unix_ms), "nowhere") == 0 &&
            now_unix_ms > standby->since_unix_ms + STANDBY_WAIT_MS) {
            json_alert_add(list, VM_ALERT("standby_not_running", standby),
                           "neither this site nor '%s' is running VM '%s'", site->name, standby->name);
            json_alert_advise(list, ": run 'drover standby failover %s' at one of them", standby->name);
        }
        if (!standby->ours && standby_heard(standby)->ours && standby->test != NULL &&
            standby->test->problem[0] != '\0') {
            json_alert_add(list, VM_ALERT("standby_test_failed", standby),
                           "the standby of VM '%s' failed its boot test", standby->name);
            json_alert_advise(list, ": see 'drover standby show %s', and retry with 'drover standby test %s'",
                              standby->name, standby->name);
        }
        if (!standby->ours && standby->vm_id != 0 && !site->dials && standby_heard(standby)->starts &&
            standby_heard(standby)->problem[0] != '\0') {
            json_alert_add(list, VM_ALERT("standby_start_failed", standby), "VM '%s' cannot start at site '%s': %s",
                           standby->name, site->name, REASON_SHOWN(REASON_REPORTED(standby_heard(standby)->problem)));
        }
        if (standby_status_is_withheld(standby)) {
            json_alert_add(list, VM_ALERT("standby_late", standby), "the replication of VM '%s' is suspended",
                           standby->name);
            json_alert_advise(list, ": %s", standby_heard(standby)->problem);
        }
        if (count_held(standby) > 0) {
            json_alert_add(list, VM_ALERT("ransomware_suspected", standby),
                           "suspected ransomware: VM '%s' of site '%s' has written a lot of data that looks encrypted",
                           standby->name, site->name);
            json_alert_advise(list, ": examine the VM, then run 'drover standby release %s'", standby->name);
        }
    }
    if (late > 0) {
        json_alert_add(list, ALERT("standby_late"), "%zu standby%s between this site and '%s' %s lagging", late,
                       late == 1 ? "" : "s", site->name, late == 1 ? "is" : "are");
        json_alert_advise(list, ": see 'drover standby list'");
    }
    if (site->waits_index != 0) {
        json_alert_add(
            list, ALERT("site_awaited"),
            "all hosts were off: VMs that site '%s' may have started wait up to 3 minutes for contact with it",
            site->name);
    }
}

void json_standby_alerts(json_t *list, const Drover__ClusterState *record, uint64_t now_unix_ms)
{
    for (size_t i = 0; i < record->n_sites; i++) {
        if (!record->sites[i]->ended) {
            warn_site(list, record, record->sites[i], now_unix_ms);
        }
    }
}

void json_standby_metrics(struct buffer *out, const Drover__ClusterState *record)
{
    static const char name[] = "drover_standby_fresh_timestamp_seconds";
    if (record->n_standbys > 0) {
        (void)buffer_printf(
            out,
            "# HELP %s Time of the VM's latest recovery point at the DR site; 0 if there is none.\n# TYPE %s gauge\n",
            name, name);
    }
    for (size_t i = 0; i < record->n_standbys; i++) {
        const Drover__Standby *standby = record->standbys[i];
        if (!standby->leaves && (standby->ours || standby_heard(standby)->ours)) {
            (void)buffer_printf(out, "%s{site=\"%s\",vm=\"%s\",key=\"%s\"} %" PRIu64 "\n", name,
                                standby_site(record, standby->site_id)->name, standby->name, standby->key,
                                standby->fresh_unix_ms / MS_PER_S);
        }
    }
}
