/* SPDX-License-Identifier: Apache-2.0 */
/* POST /nodes/NAME/reboot, on the host that the path names. */
#include "consensus/state/cluster_state.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_catch_up.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"

static void begun(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    const Drover__HostRecord *host = api_node_named(call);
    if (host != NULL) {
        api_finish(call, 202, json_pack("{s:s, s:s}", "node", host->name, "state", "leaves"));
    }
}

static void answer_task(struct api_call *call)
{
    const Drover__HostRecord *host = cluster_state_host(api_state(call), call->subject_id);
    const Drover__TaskRecord *task =
        host != NULL ? task_record_find(cluster_state_view(api_state(call)), host->task_id) : NULL;
    api_finish(
        call, 202,
        json_pack("{s:s, s:s, s:s*}", "node", call->segments[1], "state", "leaves", "task", TASK_RECORD_ID(task)));
}

static void committed(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    if (!api_catch_up(call, answer_task)) {
        answer_task(call);
    }
}

static void begin_task(struct api_call *call, const struct api_self *self, bool off, bool lose_majority)
{
    Drover__ShutdownPlan plan = DROVER__SHUTDOWN_PLAN__INIT;
    plan.move_s = self->shutdown_move_s;
    plan.stop_s = self->shutdown_stop_s;
    plan.action = off ? TASK_ACTION(POWER_OFF) : TASK_ACTION(REBOOT);
    plan.keep_quorum = !lose_majority;
    Drover__HostLeave leave = DROVER__HOST_LEAVE__INIT;
    leave.host_id = self->host_id;
    leave.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_MOVE;
    leave.plan = &plan;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEAVE;
    command.host_leave = &leave;
    api_propose(call, &command, committed);
}

void api_reboot(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const struct api_core *core = call->core;
    api_reader_init(&reader, call, &err);
    bool off = json_reader_bool(&reader, "off", false);
    bool lose_majority = json_reader_bool(&reader, "lose_majority", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (core->backend->reboot == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "reboot_unavailable", "this host cannot be rebooted through the API");
        return;
    }
    /* Without quorum, and while the cluster is being powered off, the host acts alone. */
    const struct api_self self = api_self_of(call);
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    if (self.can_reboot && self.leader_host_id != 0 && record->level >= TASK_RECORD_LEVEL &&
        !task_record_cluster_is_held(record)) {
        begin_task(call, &self, off, lose_majority);
        return;
    }
    call->then = begun;
    call->lent = true;
    if (core->backend->reboot(core->owner, off, api_backend_done, call, &err) != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}
