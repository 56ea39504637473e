/* SPDX-License-Identifier: Apache-2.0 */
/* /backups/policies: the start time and retention of a VM, or of the VMs with a tag. */
#include <stdint.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/state/backup/backup_policy.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/backup/backup_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_list.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/json/json_reader.h"

static json_t *number_if(bool set, uint32_t number)
{
    return set ? json_integer(number) : NULL;
}

static json_t *policy_json(const Drover__ClusterState *record, const Drover__BackupPolicy *policy,
                           const Drover__VmRecord *vm)
{
    int count = vm != NULL;
    for (size_t i = 0; vm == NULL && i < record->n_vms; i++) {
        count += backup_policy_covers(policy, record->vms[i]);
    }
    return json_pack("{s:s, s:o*, s:o*, s:o*, s:o*, s:i}", vm != NULL ? "vm" : "tag",
                     vm != NULL ? vm->spec->name : policy->tag, "minute", number_if(policy->timed, policy->minute),
                     "days", number_if(policy->days != 0, policy->days), "weeks",
                     number_if(policy->weeks != 0, policy->weeks), "months",
                     number_if(policy->months != 0, policy->months), "vm_count", count);
}

static json_t *effective_json(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    struct backup_rules rules;
    bool due[BACKUP_POLICY_MINUTES] = {false};
    json_t *minutes = json_array();
    for (size_t i = 0; i < backup_policy_count(record); i++) {
        const Drover__BackupPolicy *policy = record->backup_policies->policies[i];
        due[policy->minute] |= policy->timed && backup_policy_covers(policy, vm);
    }
    bool timed = memchr(due, true, sizeof(due)) != NULL;
    for (uint32_t minute = 0; minute < BACKUP_POLICY_MINUTES; minute++) {
        if (timed ? due[minute] : minute == record->backup_minute) {
            (void)json_array_append_new(minutes, json_integer(minute));
        }
    }
    (void)backup_policy_of_vm(record, vm, &rules); /* else they are the cluster's */
    return json_pack("{s:b, s:o, s:b, s:i, s:i, s:i}", "scheduled",
                     record->backup_target != NULL && backup_is_wanted(record, vm), "minutes", minutes, "spread",
                     !timed, "days", (int)rules.days, "weeks", (int)rules.weeks, "months", (int)rules.months);
}

void api_backup_policy_list(struct api_call *call)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    char name[2 * LIMIT_NAME_SIZE];
    const Drover__VmRecord *only = NULL;
    if (api_query_get(call, "vm", name, sizeof(name)) &&
        (only = cluster_state_vm_by_name(api_state(call), name)) == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    json_t *list = json_array();
    for (size_t i = 0; i < backup_policy_count(record); i++) {
        const Drover__BackupPolicy *policy = record->backup_policies->policies[i];
        const Drover__VmRecord *vm = cluster_state_vm(api_state(call), policy->vm_id);
        if (only != NULL ? backup_policy_covers(policy, only) : policy->vm_id == 0 || vm != NULL) {
            (void)json_array_append_new(list, policy_json(record, policy, vm));
        }
    }
    api_finish(
        call, 200,
        json_pack("{s:o, s:o*}", "policies", list, "effective", only != NULL ? effective_json(record, only) : NULL));
}

static void answer(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_backup_policy_list(call);
}

void api_backup_policy_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__BackupPolicy policy = DROVER__BACKUP_POLICY__INIT;
    Drover__BackupPolicySet order = DROVER__BACKUP_POLICY_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    const char *name = json_reader_text(&reader, "vm", NULL);
    uint64_t minute = json_reader_number(&reader, "minute", 0, BACKUP_POLICY_MINUTES - 1, BACKUP_POLICY_MINUTES);
    policy.tag = (char *)(uintptr_t)json_reader_text(&reader, "tag", ""); /* only packed from */
    policy.timed = minute < BACKUP_POLICY_MINUTES;
    policy.minute = policy.timed ? (uint32_t)minute : 0;
    policy.days = (uint32_t)json_reader_number(&reader, "days", 1, BACKUP_DAYS_MAX, 0);
    policy.weeks = (uint32_t)json_reader_number(&reader, "weeks", 1, BACKUP_WEEKS_MAX, 0);
    policy.months = (uint32_t)json_reader_number(&reader, "months", 1, BACKUP_MONTHS_MAX, 0);
    (void)json_reader_number(&reader, "vm_count", 0, INT64_MAX, 0); /* a listed policy can be sent back */
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__VmRecord *vm = name != NULL ? cluster_state_vm_by_name(api_state(call), name) : NULL;
    if (name != NULL && vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    policy.vm_id = vm != NULL ? vm->vm_id : 0;
    order.policy = &policy;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_POLICY_SET;
    command.backup_policy_set = &order;
    api_propose(call, &command, answer);
}
