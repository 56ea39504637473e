/* SPDX-License-Identifier: Apache-2.0 */
/* /cluster/balance: how full each host is, and what moves to even that out. */
#include <string.h>

#include "consensus/placement/affinity.h"
#include "consensus/placement/balance.h"
#include "consensus/placement/relief.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"

static const struct {
    const char *name;
    Drover__Balance value;
} modes[] = {{"suggest", DROVER__BALANCE__BALANCE_SUGGEST},
             {"off", DROVER__BALANCE__BALANCE_OFF},
             {"on", DROVER__BALANCE__BALANCE_ON},
             {"auto", DROVER__BALANCE__BALANCE_AUTO}};
#define MODES (sizeof(modes) / sizeof(modes[0]))

const char *api_balance_mode_name(const Drover__ClusterState *record)
{
    size_t at = MODES - 1;
    while (at > 0 && modes[at].value != record->balance) {
        at--;
    }
    return modes[at].name;
}

static int percent(uint32_t share)
{
    return (int)((share + BALANCE_WHOLE / 200) / (BALANCE_WHOLE / 100));
}

static json_t *json_pressure(const struct relief_host *host)
{
    json_t *object = host->has_pressure ? json_object() : json_null();
    for (enum relief_resource resource = 0; host->has_pressure && resource < RELIEF_RESOURCES; resource++) {
        (void)json_object_set_new(object, relief_resource_name(resource),
                                  json_integer(percent((uint32_t)(host->pressure[resource] * BALANCE_WHOLE))));
    }
    return object;
}

static json_t *json_busy(const Drover__HostRecord *host, const struct relief_host *load)
{
    if (!load->known || host->cpus == 0) {
        return json_null();
    }
    return json_integer(load->cpus < host->cpus ? percent((uint32_t)(load->cpus / host->cpus * BALANCE_WHOLE)) : 100);
}

static void count_rule(void *owner, const struct affinity_rule *rule)
{
    (*(json_int_t *)owner)++;
    (void)rule;
}

static json_t *json_shares(const struct cluster_state *state, const struct balance_advice *advice,
                           const struct relief_advice *relief)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t spare_bytes[LIMIT_HOSTS];
    json_t *list = json_array();
    placement_spare(state, spare_bytes);
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const struct balance_share *share = &advice->shares[i];
        const char *scarce = relief->scarce[i] != RELIEF_RESOURCES ? relief_resource_name(relief->scarce[i]) : NULL;
        if (!host->witness) {
            (void)json_array_append_new(
                list, json_pack("{s:s, s:b, s:i, s:i, s:i, s:I, s:o, s:s?, s:b, s:o}", "node", host->name, "new",
                                host->new_unix_ms != 0, "room_percent", percent(share->room), "memory_percent",
                                percent(share->memory), "cpu_percent", percent(share->cpu), "memory_spare_bytes",
                                (json_int_t)spare_bytes[i], "pressure_percent", json_pressure(&relief->hosts[i]),
                                "overloaded", scarce, "stuck", (int)relief->stuck[i], "cpu_busy_percent",
                                json_busy(host, &relief->hosts[i])));
        }
    }
    return list;
}

static json_t *json_relief(const struct cluster_state *state, const struct relief_advice *relief)
{
    json_t *list = json_array();
    for (unsigned i = 0; i < relief->move_count; i++) {
        const struct relief_move *move = &relief->moves[i];
        const Drover__VmRecord *vm = cluster_state_vm(state, move->vm_id);
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s}", "vm", vm->spec->name, "from",
                                                    cluster_state_host(state, vm->owner_host_id)->name, "to",
                                                    cluster_state_host(state, move->to_host_id)->name, "resource",
                                                    relief_resource_name(move->resource)));
    }
    return list;
}

static json_t *json_change(const struct cluster_state *state, const struct placement_change *change)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, change->vm_id);
    if (vm == NULL) {
        return json_null();
    }
    bool copies = change->from_host_id != 0;
    return json_pack("{s:s, s:s, s:s, s:s}", "what", copies ? "copies" : "vm", "vm", vm->spec->name, "from",
                     cluster_state_host(state, copies ? change->from_host_id : vm->owner_host_id)->name, "to",
                     cluster_state_host(state, change->to_host_id)->name);
}

void api_balance_show(struct api_call *call)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    struct balance_advice advice;
    struct relief_advice relief;
    char waits[ERROR_TEXT_SIZE];
    const struct api_core *core = call->core;
    int rv = core->backend->balance == NULL ? DROVER_ENOTLEADER
                                            : core->backend->balance(core->owner, &advice, &relief, waits);
    if (rv != 0) {
        api_refuse(call, rv, "balance_unavailable", "the leader cannot evaluate the load balance yet: try again");
        return;
    }
    json_int_t violated = 0;
    affinity_each_broken(api_state(call), count_rule, &violated);
    api_finish(call, 200,
               json_pack("{s:I, s:s, s:b, s:o, s:o, s:o, s:o}", "violated_rules", violated, "mode",
                         api_balance_mode_name(record), "now", (int)record->balance_now, "nodes",
                         json_shares(api_state(call), &advice, &relief), "relief",
                         json_relief(api_state(call), &relief), "next", json_change(api_state(call), &advice.change),
                         "waits", waits[0] != '\0' ? json_text(waits) : json_null()));
}

void api_balance_answer(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_balance_show(call);
}

void api_balance_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    api_reader_init(&reader, call, &err);
    if (json_object_get(call->body, "now") != NULL) { /* each comes alone */
        order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE_NOW;
        order.value = json_reader_bool(&reader, "now", false);
    } else {
        json_reader_require(&reader, "mode");
        const char *mode = json_reader_text(&reader, "mode", "");
        order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE;
        order.value = UINT64_MAX;
        for (size_t i = 0; i < MODES; i++) {
            order.value = strcmp(mode, modes[i].name) == 0 ? modes[i].value : order.value;
        }
    }
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (order.value == UINT64_MAX) {
        api_refuse(call, DROVER_EBADINPUT, "setting_value_invalid", "the mode is auto, suggest, on or off");
        return;
    }
    if (order.value == DROVER__BALANCE__BALANCE_AUTO && cluster_state_view(api_state(call))->level < 3) {
        api_refuse(call, DROVER_EWRONGSTATE, "level_too_low",
                   "the mode auto needs the new release on all hosts: see 'drover cluster update --status'");
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    api_propose(call, &command, api_balance_answer);
}
