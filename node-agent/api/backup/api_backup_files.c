/* SPDX-License-Identifier: Apache-2.0 */
/* Files out of backups: the host that is asked reads them, and whoever asked takes them there in pieces. */
#include <inttypes.h>
#include <string.h>

#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_audit.h"
#include "node-agent/api/auth/local_actor.h"
#include "node-agent/api/backup/backup_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"

#define GONE "the file restore session has ended: start it again"

void api_backup_files(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    const char *path = json_reader_text(&reader, "path", "");
    bool whole = json_reader_bool(&reader, "whole", false);
    uint64_t id = 0;
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__BackupRecord *backup =
        backup_find(cluster_state_view(api_state(call)), strtoull(call->segments[1], NULL, 10));
    if (backup == NULL || backup->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
        api_refuse_late(call, backup == NULL ? DROVER_ENOTFOUND : DROVER_EWRONGSTATE,
                        backup == NULL ? "backup_not_found" : "backup_not_done",
                        backup == NULL ? "no such backup: see 'drover backup status'"
                                       : "this backup is not complete: choose another ('drover backup status')");
    } else if (strlen(path) >= LIMIT_PATH_SIZE) {
        api_refuse_field(call, DROVER_EBADINPUT, "path_invalid", "path",
                         "path: is too long: restore one of its parent directories instead");
    } else if (call->core->backend->files_begin(call->core->owner, backup->backup_id, path, whole, &id, &err) != 0) {
        api_fail_err(call, &err);
    } else {
        api_audit_access(call->core, local_actor_or_user(call), call->from, API_LOOK_FILES, backup->spec->name);
        api_finish(call, 202,
                   json_pack("{s:I, s:s?}", "id", (json_int_t)id, "node", json_host_name(api_state(call), api_self_of(call).host_id)));
    }
}

/* False: it is missing, which was answered. */
static bool read_query(struct api_call *call, uint64_t *ret_id, uint64_t *ret_offset)
{
    struct error err = {0};
    if (api_query_number(call, "id", INT64_MAX, ret_id, &err) != 0 || api_query_number(call, "offset", INT64_MAX, ret_offset, &err) != 0) {
        api_fail_err(call, &err);
        return false;
    }
    return true;
}

void api_files_show(struct api_call *call)
{
    struct api_reading reading = {.problem = ""};
    uint64_t id = 0, offset = 0;
    if (!read_query(call, &id, &offset)) {
        return;
    }
    if (!call->core->backend->files_seen(call->core->owner, id, &reading)) {
        api_refuse(call, DROVER_ENOTFOUND, "file_restore_not_found", GONE);
        return;
    }
    const char *state = !reading.over ? "running" : reading.problem[0] != '\0' ? "failed" : "done";
    api_finish(call, 200,
               json_pack("{s:s, s:I, s:o}", "state", state, "bytes", (json_int_t)reading.bytes, "error", json_text(reading.problem)));
}

void api_files_data(struct api_call *call)
{
    uint64_t id = 0, offset = 0;
    size_t size = 0;
    if (!read_query(call, &id, &offset)) {
        return;
    }
    const void *data = call->core->backend->files_take(call->core->owner, id, offset, &size);
    if (data != NULL) {
        api_finish_data(call, 200, data, size);
    } else {
        api_refuse(call, DROVER_ENOTFOUND, "file_restore_not_found", GONE);
    }
}

void api_files_drop(struct api_call *call)
{
    uint64_t id = 0, offset = 0;
    if (read_query(call, &id, &offset)) {
        call->core->backend->files_drop(call->core->owner, id);
        api_finish(call, 200, json_pack("{s:s}", "state", "deleted"));
    }
}
