/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that move disks to another pool. */
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/api/storage/api_disk.h"
#include "node-agent/api/storage/storage_handlers.h"

static int check_encryption(const Drover__ClusterState *record, const Drover__PoolMoveBegin *order, struct error *err)
{
    const Drover__PoolRecord *pool = pool_find_name(record, order->pool);
    for (size_t i = 0; pool != NULL && order->path[0] == '\0' && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        bool moves = order->vm_id != 0 ? disk->vm_id == order->vm_id : disk->disk_id == order->disk_id;
        if (moves && pool_move_decrypts(record, disk, pool)) {
            return error_refuse(err, DROVER_EWRONGSTATE, "pool_unencrypted",
                                "disk '%s{disk}' is on encrypted storage, but pool '%s{pool}' is not encrypted: "
                                "'drover disk move --decrypt' accepts that",
                                disk->name, pool->name);
        }
    }
    return 0;
}

/* `count`: the most disks that the request may move. */
static void propose(struct api_call *call, Drover__PoolMoveBegin order, size_t count)
{
    struct error err = {0};
    struct json_reader reader;
    struct api_new_disks targets;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "pool");
    order.pool = (char *)(uintptr_t)json_reader_text(&reader, "pool", ""); /* only packed from, like the next */
    order.path = (char *)(uintptr_t)(order.vm_id != 0 ? json_reader_text(&reader, "path", "") : "");
    order.leave_snapshots = json_reader_bool(&reader, "leave_snapshots", false);
    order.copies = (uint32_t)json_reader_number(&reader, "copies", 1, DISK_COPIES_MAX, 0);
    bool decrypts = json_reader_bool(&reader, "decrypt", false);
    int rv = json_reader_end(&reader);
    rv = rv != 0 || decrypts ? rv : check_encryption(cluster_state_view(api_state(call)), &order, &err);
    if (rv == 0 && order.pool[0] == '\0') {
        rv = error_refuse_field(&err, DROVER_EBADINPUT, "pool_not_found", "pool",
                                "pool: specify a name from 'drover pool list'");
    }
    order.new_disks = targets.list;
    for (size_t i = 0; rv == 0 && i < count && i < POOL_MOVE_ITEMS_MAX; i++) {
        targets.list[order.n_new_disks++] = &targets.orders[i];
        rv = api_disk_order(&targets.orders[i], &targets.names[i]);
    }
    if (rv != 0) {
        api_fail_as(call, rv, &err);
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_POOL_MOVE_BEGIN;
    command.pool_move_begin = &order;
    api_propose(call, &command, api_task_begun);
}

void api_pool_move_disk(struct api_call *call)
{
    const Drover__DiskRecord *disk = disk_find_name(cluster_state_view(api_state(call)), call->segments[1]);
    Drover__PoolMoveBegin order = DROVER__POOL_MOVE_BEGIN__INIT;
    if (disk == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "disk_not_found", "no such disk: see 'drover disk list'");
        return;
    }
    order.disk_id = call->subject_id = disk->disk_id;
    propose(call, order, 2); /* the UEFI variables may follow it */
}

void api_pool_move_vm(struct api_call *call)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    Drover__PoolMoveBegin order = DROVER__POOL_MOVE_BEGIN__INIT;
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    order.vm_id = call->subject_id = vm->vm_id;
    propose(call, order, vm->spec->n_disks + 1);
}
