/* SPDX-License-Identifier: Apache-2.0 */
/* /backups/plan: what becomes of all VMs if they are restored now. /backups/restore carries out such a plan. */
#include <stdlib.h>

#include "base/clock.h"
#include "consensus/placement/restore/restore_plan.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/api/backup/api_excluded_disks.h"
#include "node-agent/api/backup/api_restore_list.h"
#include "node-agent/api/backup/backup_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_lost.h"
#include "node-agent/api/json/json_reader.h"

static const char *what_text(enum restore_plan_what what)
{
    static const char *const texts[] = {[RESTORE_PLAN_COMES] = "comes",
                                        [RESTORE_PLAN_IS_BACK] = "is_back",
                                        [RESTORE_PLAN_STAYS] = "stays",
                                        [RESTORE_PLAN_NONE] = "no_backup",
                                        [RESTORE_PLAN_OLD] = "deleted_before"};
    return texts[what];
}

/* One that was not to run then, and does not run now, stays stopped. */
static bool starts(const struct restore_plan_vm *entry)
{
    return entry->backup != NULL && (!entry->backup->stopped || (entry->vm != NULL && entry->vm->owner_host_id != 0));
}

static json_t *vm_json(const struct restore_plan_vm *entry)
{
    const Drover__BackupRecord *backup = entry->backup;
    bool taken = backup != NULL && entry->what != RESTORE_PLAN_STAYS;
    json_t *object =
        json_pack("{s:s, s:s, s:o, s:o, s:I, s:i, s:b, s:b, s:b, s:o, s:o, s:o}", "vm",
                  backup != NULL ? backup->spec->name : entry->vm->spec->name, "what", what_text(entry->what), "backup",
                  taken ? json_integer((json_int_t)backup->backup_id) : json_null(), "unix_ms",
                  taken ? json_integer((json_int_t)backup->unix_ms) : json_null(), "data_bytes",
                  (json_int_t)(taken ? restore_plan_data(backup) : 0), "start_order",
                  (int)(taken ? backup->spec->start_order : 0), "start", starts(entry), "runs",
                  entry->vm != NULL && entry->vm->owner_host_id != 0, "fits",
                  entry->what != RESTORE_PLAN_COMES || entry->fits, "reason", json_text(entry->why), "excluded_disks",
                  taken ? api_excluded_disks_json(backup, entry->vm) : json_array(), "excluded_since",
                  taken ? api_excluded_disks_since_json(backup, entry->vm) : json_array());
    return json_lost_add_backup(object, taken ? backup : NULL);
}

/* What a host's disks really take, which the leader sees. */
static json_t *hosts_json(const struct api_call *call, const struct restore_plan *plan, bool *ret_enough)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    const struct api_core *core = call->core;
    json_t *list = json_array();
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const Drover__PoolStatus *seen = api_self_of(call).leads && core->backend->pool_observed != NULL
                                             ? core->backend->pool_observed(core->owner, host->host_id)
                                             : NULL;
        uint64_t pool_bytes = host->storage != NULL ? host->storage->pool_bytes : 0;
        uint64_t free_bytes = seen != NULL && pool_bytes > seen->used_bytes ? pool_bytes - seen->used_bytes : 0;
        if (pool_bytes == 0) {
            continue;
        }
        *ret_enough &= seen == NULL || plan->host_bytes[i] <= free_bytes;
        (void)json_array_append_new(list, json_pack("{s:s, s:I, s:o}", "node", host->name, "needs_bytes",
                                                    (json_int_t)plan->host_bytes[i], "free_bytes",
                                                    seen != NULL ? json_integer((json_int_t)free_bytes) : json_null()));
    }
    return list;
}

/* null: nothing was measured yet. */
static json_t *seconds_json(uint64_t ms)
{
    return ms != 0 ? json_integer((json_int_t)((ms + MS_PER_S - 1) / MS_PER_S)) : json_null();
}

void api_restore_plan(struct api_call *call)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    struct restore_plan plan;
    uint64_t at_unix_ms = 0;
    bool read = false, enough = true;
    struct error err = {0};
    if (api_query_number(call, "at", INT64_MAX, &at_unix_ms, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (restore_plan_make(api_state(call), at_unix_ms, &plan) != 0) {
        api_fail(call, -ENOMEM, "out of memory");
        return;
    }
    json_t *vms = json_array();
    for (size_t i = 0; i < plan.count; i++) {
        (void)json_array_append_new(vms, vm_json(&plan.vms[i]));
        enough &= plan.vms[i].what != RESTORE_PLAN_COMES || plan.vms[i].fits;
    }
    json_t *hosts = hosts_json(call, &plan, &enough);
    uint64_t all_ms = restore_plan_ms(record, plan.all_bytes, &read);
    api_finish(call, 200,
               json_pack("{s:o, s:I, s:I, s:b, s:o, s:b, s:o, s:s?, s:{s:I, s:I, s:o}}", "vms", vms, "count",
                         (json_int_t)plan.comes, "data_bytes", (json_int_t)plan.data_bytes, "guessed", plan.guessed,
                         "nodes", hosts, "fits", enough, "takes_s",
                         seconds_json(restore_plan_ms(record, plan.data_bytes, &read)), "measured_by",
                         all_ms == 0 ? NULL
                         : read      ? "reads"
                                     : "restores",
                         "all", "count", (json_int_t)plan.all, "data_bytes", (json_int_t)plan.all_bytes, "takes_s",
                         seconds_json(all_ms)));
    restore_plan_done(&plan);
}

static int read_item(const struct api_call *call, struct json_reader *reader, Drover__RestoreItem *item,
                     struct error *err)
{
    (void)call; /* the log looks up the backup */
    (void)err;
    json_reader_require(reader, "backup");
    item->backup_id = json_reader_number(reader, "backup", 1, INT64_MAX, 0);
    item->start = json_reader_bool(reader, "start", false);
    return json_reader_end(reader);
}

void api_restore_list(struct api_call *call)
{
    api_restore_list_begin(call, TASK_ACTION(NONE), LIMIT_VMS, read_item);
}
