/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/vm/api_vm_trial.h"

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/command.h"
#include "consensus/placement/admission.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/write_cache.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/storage/api_disk.h"

static int try_command(const struct api_call *call, Drover__Command *command, struct error *err)
{
    CLEANUP(buffer_done) struct buffer data = {0};
    struct apply_result result = {0};
    struct cluster_state *state = (struct cluster_state *)(uintptr_t)api_state(call); /* it stays unchanged */
    command->at_unix_ms = api_now_ms(call->core);
    int rv = command_encode(command, &data);
    rv = rv != 0 ? rv : cluster_state_apply_try(state, data.data, data.size, &result);
    if (rv != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    *err = apply_result_error(&result);
    return result.error;
}

static int try_change(const struct api_call *call, const struct api_vm_trial *trial, struct error *err)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__VmRestart restart = DROVER__VM_RESTART__INIT;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    create.spec = restart.spec = update.spec = trial->spec;
    create.new_disks = restart.new_disks = update.new_disks = trial->new_disks->list;
    create.n_new_disks = restart.n_new_disks = update.n_new_disks = trial->new_disks->count;
    if (trial->vm == NULL) {
        create.wanted = trial->starts ? DROVER__VM_WANTED__VM_WANTED_RUNNING : DROVER__VM_WANTED__VM_WANTED_STOPPED;
        command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
        command.vm_create = &create;
    } else if (trial->restarts) {
        restart.vm_id = trial->vm->vm_id;
        command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
        command.vm_restart = &restart;
    } else {
        update.vm_id = trial->vm->vm_id;
        command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
        command.vm_update = &update;
    }
    return try_command(call, &command, err);
}

json_t *api_vm_trial_refusal(const struct api_call *call, const struct api_vm_trial *trial)
{
    struct error err = {0};
    int rv = trial->changes ? try_change(call, trial, &err) : 0;
    if (rv == 0 && trial->starts && trial->vm != NULL && trial->vm->owner_host_id == 0) {
        Drover__VmRecord changed = *trial->vm;
        struct write_cache_supposed cached;
        write_cache_suppose_new(cluster_state_view(api_state(call)), trial->spec, trial->new_disks->list,
                                trial->new_disks->count, &cached);
        changed.spec = &cached.spec;
        changed.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
        rv = admission_check_start(api_state(call), &changed, &err);
    }
    if (rv == 0) {
        return NULL;
    }
    return json_pack("{s:s, s:s}", "reason", err.reason != NULL ? err.reason : "", "message",
                     api_permissions_error(call, &err));
}
