/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/pool_move/copy_vmm.h"

#include "base/err.h"
#include "proto/unix_files.h"

#define WAIT_S 60u

static int refuse_silence(int error, struct error *err)
{
    return error_set(err, DROVER_ECLOSED, "the VM's process has exited or is not responding: %s", err_text(error));
}

static int ask(struct copy_vmm *vmm, Drover__ControlRequest *request, const struct unix_files *files,
               const Drover__ControlReply **ret_reply, struct error *err)
{
    int rv = control_call_ask(&vmm->call, request, files, ret_reply);
    if (rv != 0) {
        return refuse_silence(rv, err);
    }
    rv = (*ret_reply)->error;
    return rv == 0 ? 0 : error_set(err, rv < 0 ? rv : DROVER_EMALFORMED, "%s", (*ret_reply)->message);
}

static int order_step(struct copy_vmm *vmm, Drover__ControlMoveStep step, struct error *err)
{
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlMove order = DROVER__CONTROL_MOVE__INIT;
    const Drover__ControlReply *reply = NULL;
    order.move_id = vmm->move_id;
    order.step = step;
    order.path = vmm->path;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_MOVE;
    request.move = &order;
    return ask(vmm, &request, NULL, &reply, err);
}

int copy_vmm_begin(struct copy_vmm *vmm, const char *socket_path, struct error *err)
{
    int rv = control_call_connect(&vmm->call, socket_path, WAIT_S);
    rv = rv != 0 ? refuse_silence(rv, err) : order_step(vmm, DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_BEGIN, err);
    return rv != DROVER_EBADINPUT
               ? rv
               : error_set(err, rv, "the VM runs in a drover-vmm of an older release: migrate or restart it first");
}

int copy_vmm_take(struct copy_vmm *vmm, uint32_t most, uint32_t hold_ms, const Drover__DiskChanges **ret_changes,
                  struct error *err)
{
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
    const Drover__ControlReply *reply = NULL;
    order.move_id = vmm->move_id;
    order.path = vmm->path;
    order.take = most;
    order.hold_ms = hold_ms;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_CHANGES;
    request.changes = &order;
    int rv = ask(vmm, &request, NULL, &reply, err);
    if (rv != 0) {
        return rv;
    }
    if (reply->changes == NULL || reply->changes->n_chunks > most || reply->changes->marked_count > UINT32_MAX) {
        return error_set(err, DROVER_EMALFORMED, "unexpected reply from the VM's process");
    }
    *ret_changes = reply->changes;
    return 0;
}

int copy_vmm_seal(struct copy_vmm *vmm, struct error *err)
{
    return order_step(vmm, DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_SEAL, err);
}

int copy_vmm_read_image(struct copy_vmm *vmm, int channel, struct error *err)
{
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlReadImage order = DROVER__CONTROL_READ_IMAGE__INIT;
    const struct unix_files files = {.count = 1, .fds = {channel}};
    const Drover__ControlReply *reply = NULL;
    order.path = vmm->path;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_READ_IMAGE;
    request.read_image = &order;
    return ask(vmm, &request, &files, &reply, err);
}
