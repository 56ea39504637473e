/* SPDX-License-Identifier: Apache-2.0 */
/* POST /nodes/NAME/reboot, on the host that the path names. */
#include "node-agent/api/core/api_call.h"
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

void api_reboot(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const struct api_core *core = call->core;
    api_reader_init(&reader, call, &err);
    bool off = json_reader_bool(&reader, "off", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (core->backend->reboot == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "reboot_unavailable", "this host cannot be rebooted through the API");
        return;
    }
    call->then = begun;
    call->lent = true;
    if (core->backend->reboot(core->owner, off, api_backend_done, call, &err) != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}
