/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/{name}/restart: stopped, or ended at once, and started again, perhaps with another
 * description. The cluster sees to it, whatever becomes of who asked. */
#include "consensus/placement/placement.h"
#include "consensus/spec/vm_firmware.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/vm_hold.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/api_disk.h"
#include "node-agent/api/vm/api_describe.h"
#include "node-agent/api/vm/api_file_check.h"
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
    return rv != 0 || spec == NULL ? rv : api_describe_read(call, spec, call->segments[1], &order->spec, &start, err);
}

static bool is_expected(const void *owner, uint64_t host_id)
{
    const struct api_core *core = owner;
    return core->backend->host_expected(core->owner, host_id);
}

/* Whether the request stops a running guest, or changes how it starts again. */
static bool is_at_stake(const Drover__VmRecord *vm, const Drover__VmRestart *order)
{
    bool plain = order->spec == NULL && order->back == NULL;
    return vm->owner_host_id != 0 && vm->started_epoch == vm->epoch && (!plain || vm->next_start == NULL);
}

static bool keeps_its_host(const struct cluster_state *state, const Drover__VmRecord *vm,
                           const Drover__VmRestart *order)
{
    return order->spec == NULL && vm->spec->next_memory_bytes == 0 && vm->spec->hosts[0] == '\0' &&
           vm->spec->not_hosts[0] == '\0' && !cluster_state_host_empties(cluster_state_host(state, vm->owner_host_id));
}

static int check_placement(const struct api_call *call, const Drover__VmRestart *order,
                           const struct placement_view *view, struct error *err)
{
    const struct cluster_state *state = api_state(call);
    Drover__VmRecord vm = *cluster_state_vm(state, order->vm_id);
    bool holds = cluster_state_view(state)->level >= VM_HOLD_LEVEL;
    Drover__VmHold hold = DROVER__VM_HOLD__INIT;
    hold.host_id = vm.owner_host_id;
    hold.memory_bytes = vm.spec->memory_bytes;
    hold.huge_pages = vm.spec->huge_pages;
    vm.hold = holds && order->n_new_disks == 0 ? &hold : NULL; /* a host in maintenance mode gets no new disks */
    return placement_check_restart(state, view, &vm, order->spec != NULL ? order->spec : vm.spec, err);
}

/* A running VM is not stopped if no host could start it again. */
static int check_next_start(const struct api_call *call, const Drover__VmRestart *order, struct error *err)
{
    const struct cluster_state *state = api_state(call);
    Drover__VmRecord vm = *cluster_state_vm(state, order->vm_id);
    bool holds = cluster_state_view(state)->level >= VM_HOLD_LEVEL;
    if (!holds && vm.next_start != NULL && (vm.next_start->spec != NULL || vm.next_start->back != NULL)) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "task_conflict",
            "VM '%s{vm}' is restarting for a change that this would discard: wait, or run 'drover vm kill %s'",
            vm.spec->name, vm.spec->name);
    }
    if (!is_at_stake(&vm, order) || keeps_its_host(state, &vm, order)) {
        return 0;
    }
    return check_placement(call, order, &(struct placement_view){is_expected, call->core}, err);
}

static bool is_owner(const void *vm, uint64_t host_id)
{
    return ((const Drover__VmRecord *)vm)->owner_host_id == host_id;
}

static bool has_files(const void *owner, uint64_t host_id)
{
    const struct api_file_check *files = owner;
    return is_expected(files->call->core, host_id) && api_file_check_can_open(files, host_id);
}

/* The other hosts are asked only if the VM's own cannot start it. */
static bool files_allow(struct api_call *call, const Drover__VmRestart *order)
{
    const Drover__VmRecord *vm = cluster_state_vm(api_state(call), order->vm_id);
    const Drover__VmSpec *spec = order->spec != NULL ? order->spec : vm->spec;
    struct error err = {0};
    if (!is_at_stake(vm, order)) {
        return true;
    }
    struct api_file_check *files = api_context(call, sizeof(*files), NULL);
    if (files == NULL) {
        return false;
    }
    bool restores = order->n_new_disks > 0 && order->new_disks[0]->backup != NULL;
    files->scope = restores ? API_FILE_CHECK_RESTORE : API_FILE_CHECK_START;
    if (api_file_check_ask(files, call, vm, spec, vm->owner_host_id)) {
        return false;
    }
    if (api_file_check_problem(files, vm->owner_host_id) == NULL &&
        (keeps_its_host(api_state(call), vm, order) ||
         check_placement(call, order, &(struct placement_view){is_owner, vm}, &err) == 0)) {
        return true;
    }
    if (api_file_check_ask(files, call, vm, spec, 0)) {
        return false;
    }
    const struct api_file_check_host *host = api_file_check_problem(files, 0);
    if (host == NULL || check_placement(call, order, &(struct placement_view){has_files, files}, &err) == 0) {
        return true;
    }
    const char *name = json_host_name(api_state(call), host->host_id);
    api_refuse(call, DROVER_ENOCAPACITY, "no_host_for_restart",
               "VM '%s{vm}' keeps running, because no host could start it again. Check the path: host '%s{host}' "
               "cannot open %s",
               vm->spec->name, name != NULL ? name : "?", host->problem);
    return false;
}

bool api_vm_keeps_vars(struct api_call *call, const Drover__VmRecord *vm, const Drover__VmSpec *spec)
{
    if (vm->spec->vars_disk_id == 0 || !vm_firmware_keeps_vars(spec, 4) ||
        vm_firmware_keeps_vars(spec, cluster_state_view(api_state(call))->level)) {
        return true;
    }
    api_refuse(call, DROVER_EWRONGSTATE, "level_too_low",
               "a firmware file would detach the VM's UEFI variables and TPM: first update all hosts, and run "
               "'drover cluster update --finish'");
    return false;
}

bool api_vm_restart_allowed(struct api_call *call, const Drover__VmRestart *order)
{
    struct error err = {0};
    if (order->spec != NULL && !api_vm_keeps_vars(call, cluster_state_vm(api_state(call), order->vm_id), order->spec)) {
        return false;
    }
    if (check_next_start(call, order, &err) != 0) {
        api_fail_err(call, &err);
        return false;
    }
    return files_allow(call, order);
}

void api_vm_restart_propose(struct api_call *call, Drover__VmRestart *order)
{
    if (!api_vm_restart_allowed(call, order)) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = order;
    call->subject_id = order->vm_id;
    api_propose(call, &command, api_vm_answer_200);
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
        (order.spec != NULL && api_disks_of(call, vm, order.spec, &new_disks, &err) != 0)) {
        json_vm_spec_free(order.spec);
        api_fail_err(call, &err);
        return;
    }
    if (order.spec != NULL && order.revision == 0 && call->who.role != DROVER__USER_ROLE__USER_ROLE_ADMIN &&
        cluster_state_view(api_state(call))->n_rights > 0) {
        order.revision =
            vm_revision(vm->spec); /* its tags were judged by this one: an administrator's change may be on its way */
    }
    order.new_disks = new_disks.list;
    order.n_new_disks = new_disks.count;
    order.vm_id = vm->vm_id;
    api_vm_restart_propose(call, &order);
    json_vm_spec_free(order.spec);
}
