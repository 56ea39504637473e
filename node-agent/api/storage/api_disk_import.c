/* SPDX-License-Identifier: Apache-2.0 */
/* A disk of the cluster's as a file: one host writes it, and whoever asked reads it there in pieces. The other way, a new disk is written
 * to as its data are sent. */
#include <string.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/storage_handlers.h"

static const char *const formats[] = {"qcow2", "raw", "vmdk", "vpc", "vhdx", "vdi"};

static void begun(struct api_call *call, uint64_t result_id)
{
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(api_state(call)), result_id);
    if (disk == NULL || disk->task == NULL) {
        api_refuse(call, DROVER_ECONFLICT, "disk_task_ended", "the export was aborted: see 'drover events'");
        return;
    }
    api_finish(call, 202,
               json_pack("{s:I, s:s?}", "id", (json_int_t)disk->task->index, "node",
                         json_host_name(api_state(call), disk->task->host_id)));
}

void api_disk_export(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    api_reader_init(&reader, call, &err);
    const char *format = json_reader_text(&reader, "format", "qcow2");
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    format = strcmp(format, "vhd") == 0 ? "vpc" : format;
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        order.format = strcmp(format, formats[i]) == 0 ? (char *)(uintptr_t)formats[i] : order.format;
    }
    const Drover__DiskRecord *disk = disk_find_name(cluster_state_view(api_state(call)), call->segments[1]);
    if (disk == NULL || order.format[0] == '\0') {
        api_refuse_field(call, disk == NULL ? DROVER_ENOTFOUND : DROVER_EBADINPUT,
                         disk == NULL ? "disk_not_found" : "format_invalid", disk == NULL ? "" : ERROR_CERTAIN "format",
                         disk == NULL ? "no such disk: see 'drover disk list'"
                                      : "format: specify qcow2, raw, vmdk, vhd, vhdx or vdi");
        return;
    }
    order.disk_id = disk->disk_id;
    order.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT;
    order.host_id = api_self_of(call).host_id;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &order;
    api_propose(call, &command, begun);
}

/* False: it is missing, which was answered. */
static bool read_id(struct api_call *call, uint64_t *ret_id)
{
    struct error err = {0};
    if (api_query_number(call, "id", INT64_MAX, ret_id, &err) != 0) {
        api_fail_err(call, &err);
        return false;
    }
    return true;
}

/* ---- the other way ----------------------------------------------------------------- */

void api_disk_receive(struct api_call *call)
{
    const Drover__DiskRecord *disk = disk_find_name(cluster_state_view(api_state(call)), call->segments[1]);
    if (disk == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "disk_not_found", "no such disk: see 'drover disk list'");
        return;
    }
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = disk->disk_id;
    order.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE;
    order.host_id = api_self_of(call).host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &order;
    api_propose(call, &command, begun);
}

static void on_piece(struct api_call *call, uint64_t result_id)
{
    api_finish(call, 200, json_pack("{s:I}", "id", (json_int_t)result_id));
}

static void give(struct api_call *call, const struct api_upload *order)
{
    struct error err = {0};
    call->then = on_piece;
    call->lent = true;
    if (call->core->backend->upload(call->core->owner, order, api_backend_done, call, &err) != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}

void api_receive_write(struct api_call *call)
{
    struct error err = {0};
    struct api_upload order = {
        .kind = API_UPLOAD_WRITE, .to_disk = true, .data = call->raw_body, .size = call->raw_size};
    if (api_query_number(call, "id", INT64_MAX, &order.id, &err) != 0 ||
        api_query_number(call, "offset", INT64_MAX, &order.offset, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    give(call, &order);
}

void api_receive_finish(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct api_upload order = {.kind = API_UPLOAD_FINISH, .to_disk = true};
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "id");
    order.id = json_reader_number(&reader, "id", 0, INT64_MAX, 0);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    give(call, &order);
}

/* ---- a file ------------------------------------------------------------------------ */

void api_export_show(struct api_call *call)
{
    struct api_export export = {.error = ""};
    uint64_t id = 0;
    if (!read_id(call, &id)) {
        return;
    }
    /* It begins once the disk is open there. */
    bool seen = call->core->backend->export_seen(call->core->owner, id, &export);
    const char *state = !seen                   ? "waiting"
                        : export.error[0] != '\0' ? "failed"
                        : export.ready          ? "ready"
                                                : "running";
    api_finish(call, 200,
               json_pack("{s:s, s:i, s:I, s:o}", "state", state, "permille", (int)export.permille, "bytes",
                         (json_int_t)export.size_bytes, "error", json_text(export.error)));
}

void api_export_drop(struct api_call *call)
{
    uint64_t id = 0;
    if (read_id(call, &id)) {
        call->core->backend->export_drop(call->core->owner, id);
        api_finish(call, 200, json_pack("{s:s}", "state", "deleted"));
    }
}
