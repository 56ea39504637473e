/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/{name}/restart: stopped, or ended at once, and started again, perhaps with another
 * description. The cluster sees to it, whatever becomes of who asked. */
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/api_disk.h"
#include "node-agent/api/vm/api_describe.h"
#include "node-agent/api/vm/vm_handlers.h"

static int read_body(struct api_call *call, Drover__VmRestart *order, struct error *err)
{
    struct json_reader reader;
    api_reader_init(&reader, call, err);
    order->kill = json_reader_bool(&reader, "kill", false);
    const json_t *spec = json_reader_object(&reader, "spec");
    int rv = json_reader_end(&reader);
    bool start = true;
    rv = rv != 0 ? rv : api_revision_read(call, &order->revision, err);
    return rv != 0 || spec == NULL
               ? rv
               : api_describe_read(call, spec, call->segments[1], &order->spec, &start, err);
}

static bool is_expected(const void *owner, uint64_t host_id)
{
    const struct api_core *core = owner;
    return core->backend->host_expected(core->owner, host_id);
}

/* A running VM is not stopped for a change that no host could start. */
static int check_next_start(const struct api_call *call, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                            struct error *err)
{
    const struct placement_view view = {is_expected, call->core};
    bool changes = spec != NULL || vm->spec->next_memory_bytes != 0 || vm->spec->hosts[0] != '\0' || vm->spec->not_hosts[0] != '\0';
    return vm->owner_host_id != 0 && vm->started_epoch == vm->epoch && changes
               ? placement_check_restart(api_state(call), &view, vm, spec != NULL ? spec : vm->spec, err)
               : 0;
}

void api_vm_restart(struct api_call *call)
{
    struct error err = {0};
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    struct api_new_disks new_disks = {.count = 0};
    if (read_body(call, &order, &err) != 0 ||
        (order.spec != NULL && api_disks_of(call, vm, order.spec, &new_disks, &err) != 0) ||
        check_next_start(call, vm, order.spec, &err) != 0) {
        json_vm_spec_free(order.spec);
        api_fail_err(call, &err);
        return;
    }
    if (order.spec != NULL && order.revision == 0 && call->who.role != DROVER__USER_ROLE__USER_ROLE_ADMIN &&
        cluster_state_view(api_state(call))->n_rights > 0) {
        order.revision = vm_revision(vm->spec); /* its tags were judged by this one: an administrator's change may be on its way */
    }
    order.new_disks = new_disks.list;
    order.n_new_disks = new_disks.count;
    Drover__Command command = DROVER__COMMAND__INIT;
    call->subject_id = vm->vm_id;
    order.vm_id = vm->vm_id;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &order;
    api_propose(call, &command, api_vm_answer_200);
    json_vm_spec_free(order.spec);
}
