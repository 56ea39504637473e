/* SPDX-License-Identifier: Apache-2.0 */
/* /nodes/{name}/shutdown and /cluster/shutdown: prepare hosts for being switched off. */
#include <string.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/task/shutdown.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"

/* What shall become of the VMs; "keep": the host stays. `ret_plan` NULL: the request has no time limits. */
static bool read_leaving(struct api_call *call, Drover__HostLeaving *ret_leaving, Drover__ShutdownPlan *ret_plan)
{
    static const char *const words[] = {
        [DROVER__HOST_LEAVING__HOST_LEAVING_NO] = "keep",
        [DROVER__HOST_LEAVING__HOST_LEAVING_MOVE] = "move",
        [DROVER__HOST_LEAVING__HOST_LEAVING_STOP] = "stop",
        [DROVER__HOST_LEAVING__HOST_LEAVING_KILL] = "kill",
    };
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "vms");
    const char *text = json_reader_text(&reader, "vms", "");
    if (ret_plan != NULL) {
        const struct api_self self = api_self_of(call);
        ret_plan->move_s = (uint32_t)json_reader_number(&reader, "move_s", 0, SHUTDOWN_LIMIT_MAX_S, self.shutdown_move_s);
        ret_plan->stop_s = (uint32_t)json_reader_number(&reader, "stop_s", 0, SHUTDOWN_LIMIT_MAX_S, self.shutdown_stop_s);
        ret_plan->final = json_reader_bool(&reader, "final", false);
    }
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return false;
    }
    for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(words[i], text) == 0) {
            *ret_leaving = (Drover__HostLeaving)i;
            return true;
        }
    }
    api_refuse_field(call, DROVER_EBADINPUT, "shutdown_mode_invalid", "vms", "vms: specify move, stop, kill or keep");
    return false;
}

/* Clients of 0.2.0 send only "vms", and keep their own time limits, which may be longer than the host's. */
static bool has_plan(const struct api_call *call)
{
    return json_object_size(call->body) > 1;
}

void api_node_shutdown(struct api_call *call)
{
    Drover__HostLeave leave = DROVER__HOST_LEAVE__INIT;
    Drover__ShutdownPlan plan = DROVER__SHUTDOWN_PLAN__INIT;
    leave.plan = has_plan(call) ? &plan : NULL;
    if (!read_leaving(call, &leave.leaving, &plan)) {
        return;
    }
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    leave.host_id = host->host_id;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEAVE;
    command.host_leave = &leave;
    api_propose(call, &command, api_node_drained);
}

void api_cluster_shut(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    const Drover__TaskRecord *task = task_record_last(cluster_state_view(api_state(call)), TASK_TYPE(CLUSTER_SHUTDOWN));
    json_t *answer = api_node_list_json(call);
    if (task != NULL) {
        (void)json_object_set_new(answer, "task", json_string(TASK_RECORD_ID(task)));
    }
    api_finish(call, 200, answer);
}

void api_cluster_shutdown(struct api_call *call)
{
    Drover__ClusterShutdown order = DROVER__CLUSTER_SHUTDOWN__INIT;
    Drover__ShutdownPlan plan = DROVER__SHUTDOWN_PLAN__INIT;
    order.plan = has_plan(call) ? &plan : NULL;
    if (!read_leaving(call, &order.leaving, &plan)) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SHUTDOWN;
    command.cluster_shutdown = &order;
    api_propose(call, &command, api_cluster_shut);
}

/* By this host's own VMMs, not by the state, which may be old. */
static json_t *guests_here(const struct api_call *call)
{
    const struct api_core *core = call->core;
    json_t *guests = json_array();
    const Drover__VmStatus *status = NULL;
    for (size_t i = 0; core->backend->vmm_at(core->owner, i, &status); i++) {
        bool frozen = status != NULL &&
                      (status->run_state == DROVER__VM_RUN_STATE__VM_RUN_FROZEN ||
                       status->run_state == DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
        json_array_append_new(guests, json_pack("{s:s, s:b}", "name",
                                                status != NULL ? status->name : "",
                                                "frozen", frozen));
    }
    return guests;
}

/* How this very host is configured to be shut down, and what runs on it: for who does that. */
void api_shutdown_show(struct api_call *call)
{
    struct api_self self = api_self_of(call);
    api_finish(call, 200,
               json_pack("{s:s?, s:I, s:I, s:o, s:b, s:b}", "node",
                         json_host_name(api_state(call), self.host_id), "move_s",
                         (json_int_t)self.shutdown_move_s, "stop_s",
                         (json_int_t)self.shutdown_stop_s, "guests", guests_here(call), "leaving", self.leaving,
                         "tasks", cluster_state_view(api_state(call))->level >= TASK_RECORD_LEVEL));
}

void api_shutdown_alone(struct api_call *call)
{
    Drover__HostLeaving leaving = DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    if (!read_leaving(call, &leaving, NULL)) {
        return;
    }
    if (leaving == DROVER__HOST_LEAVING__HOST_LEAVING_MOVE) {
        api_refuse_field(call, DROVER_EBADINPUT, "shutdown_mode_invalid", "vms",
                         "vms: specify stop, kill or keep; POST /nodes/{name}/shutdown migrates them");
        return;
    }
    call->core->backend->leave_alone(call->core->owner, leaving);
    api_shutdown_show(call);
}
