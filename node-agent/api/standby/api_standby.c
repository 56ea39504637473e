/* SPDX-License-Identifier: Apache-2.0 */
/* /standby and /standby/vms: the VMs that two sites have. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/id.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_start.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/api/backup/api_restore_list.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/json/json_standby.h"
#include "node-agent/api/standby/standby_handlers.h"
#include "node-agent/api/vm/vm_handlers.h"

static const Drover__ClusterState *record_of(const struct api_call *call)
{
    return cluster_state_view(api_state(call));
}

/* By its key, its name, or "SITE.NAME". */
static bool is_named(const Drover__ClusterState *record, const Drover__Standby *standby, const char *text)
{
    const char *site = standby_site(record, standby->site_id)->name, *dot = strchr(text, '.'),
               *name = dot != NULL ? dot + 1 : text;
    const Drover__VmRecord *vm = standby_vm(record, standby);
    return !standby->leaves &&
           (dot == NULL || (strlen(site) == (size_t)(dot - text) && strncmp(site, text, strlen(site)) == 0)) &&
           (strcmp(standby->key, name) == 0 || strcmp(standby->name, name) == 0 ||
            (vm != NULL && strcmp(vm->spec->name, name) == 0));
}

/* An attacker may delete a VM and make another one of its name: then nobody must take one for the other. */
static int find_named(const struct api_call *call, const char *name, const Drover__Standby **ret_standby,
                      struct error *err)
{
    const Drover__ClusterState *record = record_of(call);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), name);
    size_t count = 0;
    for (size_t i = 0; i < record->n_standbys; i++) {
        if (is_named(record, record->standbys[i], name)) {
            *ret_standby = record->standbys[i];
            count++;
        }
    }
    if (count == 0 && vm != NULL && standby_second_site(record) != NULL && standby_vm_unfit(record, vm) != NULL) {
        return error_refuse(err, DROVER_ENOTFOUND, "standby_not_possible", "VM '%s{vm}' has no standby: %s",
                            vm->spec->name, standby_vm_unfit(record, vm));
    }
    return count == 1 ? 0
           : count == 0
               ? error_refuse(err, DROVER_ENOTFOUND, "standby_not_found", "no such standby: see 'drover standby list'")
               : error_refuse(err, DROVER_EBADINPUT, "standby_ambiguous",
                              "%zu standbys have that name: specify one as 'drover standby list' shows it", count);
}

static int find(const struct api_call *call, const Drover__Standby **ret_standby, struct error *err)
{
    return find_named(call, call->segments[2], ret_standby, err);
}

void api_standby_list(struct api_call *call)
{
    const Drover__ClusterState *record = record_of(call);
    uint64_t now_ms = api_now_ms(call->core);
    json_t *sites = json_array(), *vms = json_array(), *without = json_array();
    for (size_t i = 0; i < record->n_sites; i++) {
        (void)json_array_append_new(sites, json_standby_site(record, record->sites[i], now_ms));
    }
    for (size_t i = 0; i < record->n_standbys; i++) {
        (void)json_array_append_new(vms, json_standby(record, record->standbys[i], now_ms));
    }
    for (size_t i = 0; standby_second_site(record) != NULL && i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        const char *why = standby_vm_unfit(record, vm);
        why = why == NULL && record->n_standbys >= STANDBYS_MAX ? "the cluster has reached its standby limit" : why;
        if (why != NULL && standby_of_vm(record, vm->vm_id) == NULL) {
            (void)json_array_append_new(without, json_pack("{s:s, s:s}", "name", vm->spec->name, "reason", why));
        }
    }
    api_finish(call, 200,
               json_pack("{s:o, s:o, s:o, s:I}", "sites", sites, "vms", vms, "without", without, "now_unix_ms",
                         (json_int_t)now_ms));
}

static void show(struct api_call *call, const Drover__Standby *standby)
{
    json_t *answer = json_standby(record_of(call), standby, api_now_ms(call->core));
    (void)json_object_set_new(answer, "versions", json_standby_versions(record_of(call), standby));
    api_finish(call, 200, answer);
}

void api_standby_show(struct api_call *call)
{
    const Drover__Standby *standby = NULL;
    struct error err = {0};
    if (find(call, &standby, &err) != 0 || standby == NULL) {
        api_fail_err(call, &err);
    } else {
        show(call, standby);
    }
}

void api_standby_answer(struct api_call *call, uint64_t result_id)
{
    const Drover__Standby *standby = NULL;
    (void)result_id;
    if (find(call, &standby, NULL) != 0 || standby == NULL) {
        api_finish(call, 200, json_pack("{s:s}", "state", "removing"));
    } else {
        show(call, standby);
    }
}

static Drover__StandbyStep step_of(const struct api_call *call)
{
    static const struct {
        const char *action;
        Drover__StandbyStep step;
    } rows[] = {{"move", STANDBY_STEP(MOVE)},       {"stay", STANDBY_STEP(STAY)}, {"follow", STANDBY_STEP(FOLLOW)},
                {"release", STANDBY_STEP(RELEASE)}, {"now", STANDBY_STEP(ASK)},   {"test", STANDBY_STEP(TEST)}};
    for (size_t i = 0; call->segment_count > 3 && i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(call->segments[3], rows[i].action) == 0) {
            return rows[i].step;
        }
    }
    return STANDBY_STEP(FORGET);
}

void api_standby_order(struct api_call *call)
{
    const Drover__Standby *standby = NULL;
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__StandbyTurn turn = DROVER__STANDBY_TURN__INIT;
    api_reader_init(&reader, call, &err);
    if (json_reader_end(&reader) != 0 || find(call, &standby, &err) != 0 || standby == NULL) {
        api_fail_err(call, &err);
        return;
    }
    turn.step = step_of(call);
    turn.site_id = standby->site_id;
    turn.key = standby->key;
    command.what_case = DROVER__COMMAND__WHAT_STANDBY_TURN;
    command.standby_turn = &turn;
    if (turn.step != STANDBY_STEP(FORGET) || api_site_may_delete(call)) {
        api_propose(call, &command, api_standby_answer);
    }
}

static int choose_version(const Drover__ClusterState *record, uint64_t at_unix_ms, const char *id,
                          struct standby_start_order *order, struct error *err)
{
    const Drover__Standby *standby = order->standby;
    char oldest[TEXT_TIME_SIZE];
    order->version =
        id[0] != '\0' ? standby_version_by_uid(standby, id) : standby_version_at(record, standby, at_unix_ms);
    if (order->version != NULL) {
        return 0;
    }
    if (standby->n_versions == 0 || id[0] != '\0') {
        return error_refuse(err, DROVER_ENOTFOUND, "recovery_point_not_found",
                            "VM '%s{vm}' has no %srecovery point here: see 'drover standby show %s'", standby->name,
                            standby->n_versions > 0 ? "such " : "", standby->name);
    }
    text_time(standby->versions[0]->unix_ms, oldest);
    return error_refuse(err, DROVER_ENOTFOUND, "recovery_point_not_found",
                        "VM '%s{vm}' has no recovery point before that time: the oldest is from %s", standby->name,
                        oldest);
}

void api_standby_started(struct api_call *call, uint64_t vm_id)
{
    call->subject_id = vm_id;
    api_vm_answer(call, 200);
}

void api_standby_start(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    char random[STANDBY_START_RANDOM + ID_TEXT_SIZE], name[LIMIT_NAME_SIZE + 1];
    bool tried = strcmp(call->segments[3], "try") == 0;
    struct standby_start_order order = {.name = name, .random = random};
    CLEANUP(standby_start_done) struct standby_start start = {.spec = NULL};
    api_reader_init(&reader, call, &err);
    uint64_t at_unix_ms = json_reader_number(&reader, "at_unix_ms", 1, INT64_MAX, INT64_MAX);
    const char *id = json_reader_text(&reader, "version", "");
    (void)snprintf(name, sizeof(name), "%s", json_reader_text(&reader, "name", ""));
    order.runs = json_reader_bool(&reader, "start", true);
    order.why = tried                                        ? STANDBY_WHY(TRY)
                : json_reader_bool(&reader, "anyway", false) ? STANDBY_WHY(ANYWAY)
                                                             : STANDBY_WHY(DECIDED);
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : find(call, &order.standby, &err);
    if (rv != 0 || order.standby == NULL) {
        api_fail_err(call, &err);
        return;
    }
    if (tried && name[0] == '\0') {
        (void)snprintf(name, sizeof(name), "%.59s-try", order.standby->name);
    }
    for (size_t i = 0; rv == 0 && i < STANDBY_START_RANDOM; i += 32) {
        rv = id_random_text(random + i) != 0
                 ? error_refuse(&err, -EIO, "random_unavailable", "cannot generate random numbers")
                 : 0;
    }
    rv = rv != 0 ? rv : choose_version(record_of(call), at_unix_ms, id, &order, &err);
    rv = rv != 0 ? rv : standby_start_make(record_of(call), &order, &start, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
    } else {
        api_propose(call, &start.command, api_standby_started);
    }
}

static bool fails_over(const struct api_call *call)
{
    return strcmp(call->segments[1], "failover") == 0;
}

static int read_item(const struct api_call *call, struct json_reader *reader, Drover__RestoreItem *item,
                     struct error *err)
{
    const Drover__Standby *standby = NULL;
    json_reader_require(reader, "standby");
    const char *name = json_reader_text(reader, "standby", "");
    item->start = !fails_over(call) || json_reader_bool(reader, "start", true);
    if (fails_over(call)) {
        json_reader_require(reader, "version");
        item->uid = (char *)(uintptr_t)json_reader_text(reader, "version", ""); /* only packed from */
    }
    int rv = json_reader_end(reader);
    rv = rv != 0 ? rv : find_named(call, name, &standby, err);
    if (rv == 0 && standby != NULL) {
        item->site_id = standby->site_id;
        item->key = standby->key;
        if (standby_version_by_uid(standby, item->uid) == NULL) {
            item->uid = (char *)(uintptr_t)""; /* it may just have expired, so the task skips only this VM */
        }
    }
    return rv;
}

void api_standby_task(struct api_call *call)
{
    api_restore_list_begin(call, fails_over(call) ? TASK_ACTION(FAILOVER) : TASK_ACTION(SWITCHOVER), STANDBYS_MAX,
                           read_item);
}
