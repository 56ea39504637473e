/* SPDX-License-Identifier: Apache-2.0 */
/* What the agent inside a VM's guest is asked: /vms/{name}/password. Answered by the host that the VM is on. */
#include <string.h>

#include "base/check.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/vm/vm_handlers.h"

const Drover__HostRecord *api_vm_host_named(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(state, call->segments[1]);
    if (vm == NULL) {
        api_refuse_late(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return NULL;
    }
    call->subject_id = vm->vm_id;
    const Drover__HostRecord *host = cluster_state_host(state, vm->owner_host_id);
    if (host == NULL) {
        api_refuse_late(call, DROVER_EWRONGSTATE, "vm_not_running", "the VM is not running: start it first");
    } else if (call->forwarded && host->host_id != api_self_of(call).host_id) {
        api_refuse(call, DROVER_EWRONGSTATE, "vm_migrating", "the VM is migrating: try again in a moment");
        return NULL;
    }
    return host;
}

static void password_set(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:s, s:s}", "name", call->segments[1], "password", "set"));
}

/* What a guest's tools would take for something else. */
static int check_login(const char *user, const char *password, struct error *err)
{
    if (user[0] == '\0' || strlen(user) >= API_GUEST_TEXT_SIZE || strpbrk(user, ":\n\r") != NULL) {
        return error_refuse_field(err, DROVER_EBADINPUT, "user_invalid", "user",
                                  "user: specify a guest user, such as root or Administrator");
    }
    if (password[0] == '\0' || strlen(password) >= API_GUEST_TEXT_SIZE || strpbrk(password, "\n\r") != NULL) {
        return error_refuse_field(err, DROVER_EBADINPUT, "password_invalid", "password",
                                  "password: must be one line of at most 255 bytes");
    }
    return 0;
}

void api_vm_password(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "password");
    struct api_guest_password order = {.user = json_reader_text(&reader, "user", "root"),
                                       .password = json_reader_text(&reader, "password", "")};
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (check_login(order.user, order.password, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__VmRecord *vm = cluster_state_vm(api_state(call), call->subject_id);
    const struct api_backend *backend = call->core->backend;
    CHECK(vm != NULL); /* as api_vm_host_named() found it, just now */
    order.vm_id = vm->vm_id;
    order.epoch = vm->epoch;
    call->then = password_set;
    call->lent = true;
    int rv = backend->guest_password != NULL
                 ? backend->guest_password(call->core->owner, &order, api_backend_done, call, &err)
                 : error_refuse(&err, DROVER_EWRONGSTATE, "guest_agent_unavailable",
                                "this host cannot communicate with guest agents");
    if (rv != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}
