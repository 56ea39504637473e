/* SPDX-License-Identifier: Apache-2.0 */
/* POST /cluster/leave: this host forgets its cluster. */
#include "consensus/state/cluster_state.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"

static void left(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:b}", "formed", 0));
}

void api_cluster_leave(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    bool force = json_reader_bool(&reader, "force", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    call->then = left;
    call->lent = true;
    int rv = call->core->backend->cluster_leave(call->core->owner, force,
                                                api_backend_done, call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_as(call, rv, &err);
    }
}
