/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/backup/apply_backup_policy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_backup.h"
#include "consensus/state/backup/backup_policy.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/* ---- setting a policy -------------------------------------------------------------- */

/* A deleted VM gets its policy back if it is undeleted or restored. */
static bool is_obsolete(const struct apply_step *step, const Drover__BackupPolicy *policy)
{
    const Drover__ClusterState *record = step->record;
    bool used =
        policy->vm_id == 0 || step_vm(step, policy->vm_id) != NULL || bin_find_vm(record, policy->vm_id) != NULL;
    for (size_t i = 0; !used && i < record->n_backups; i++) {
        used = record->backups[i]->vm_id == policy->vm_id;
    }
    return !used;
}

static int append(Drover__BackupPolicies *list, const Drover__BackupPolicy *policy)
{
    Drover__BackupPolicy *copy = record_copy(policy);
    if (copy == NULL) {
        return -ENOMEM;
    }
    list->policies[list->n_policies++] = copy;
    return 0;
}

/* The step's list, without the policy of the same tag or VM, and with space for one more. */
static int keep_others(struct apply_step *step, const Drover__BackupPolicy *policy, bool *ret_found)
{
    static const Drover__BackupPolicies empty = DROVER__BACKUP_POLICIES__INIT;
    size_t count = backup_policy_count(step->record);
    Drover__BackupPolicies *list = step->backups.policies = record_copy(&empty);
    if (list == NULL || (list->policies = calloc(count + 1, sizeof(Drover__BackupPolicy *))) == NULL) {
        return -ENOMEM;
    }
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < count; i++) {
        const Drover__BackupPolicy *other = step->record->backup_policies->policies[i];
        bool same = other->vm_id == policy->vm_id && strcmp(other->tag, policy->tag) == 0;
        *ret_found |= same;
        rv = same || is_obsolete(step, other) ? 0 : append(list, other);
    }
    return rv;
}

int apply_backup_policy_set(struct apply_step *step, const Drover__BackupPolicySet *order)
{
    const Drover__BackupPolicy *policy = order->policy;
    if (policy == NULL || !backup_policy_valid(policy)) {
        return step_refuse(step, DROVER_EBADINPUT, "backup_policy_invalid",
                           "invalid backup policy: specify either a VM or a tag (a-z, 0-9 and '-'), and at most %u "
                           "days, %u weeks and %u months",
                           BACKUP_DAYS_MAX, BACKUP_WEEKS_MAX, BACKUP_MONTHS_MAX);
    }
    const Drover__VmRecord *vm = policy->vm_id != 0 ? step_vm(step, policy->vm_id) : NULL;
    if (policy->vm_id != 0 && vm == NULL) {
        return step_refuse(step, DROVER_ENOTFOUND, "vm_not_found", "no VM has the ID %" PRIu64 ": see 'drover vm list'",
                           policy->vm_id);
    }
    bool found = false, removes = !policy->timed && !backup_policy_has_retention(policy);
    int rv = keep_others(step, policy, &found);
    if (rv != 0) {
        return rv;
    }
    if (removes && !found) {
        return step_refuse(step, DROVER_ENOTFOUND, "backup_policy_not_found",
                           vm != NULL ? "VM '%s{vm}' has no backup policy: see 'drover backup schedule'"
                                      : "tag '%s{tag}' has no backup policy: see 'drover backup schedule'",
                           vm != NULL ? vm->spec->name : policy->tag);
    }
    if (step->backups.policies->n_policies >= BACKUP_POLICIES_MAX) {
        return step_refuse(step, DROVER_ELIMIT, "backup_policy_limit",
                           "the cluster has reached its limit of %u backup policies: use one tag for several VMs",
                           BACKUP_POLICIES_MAX);
    }
    step_event(step, removes ? EVENT_BACKUP_POLICY_REMOVED : EVENT_BACKUP_POLICY_SET,
               STEP_SUBJECT(.vm_id = policy->vm_id), .vm = vm != NULL ? vm->spec->name : NULL, .tag = policy->tag,
               .scheduled = policy->timed, .minute = policy->minute, .days = policy->days, .count = policy->weeks,
               .total = policy->months);
    return removes ? 0 : append(step->backups.policies, policy);
}

/* ---- the retention of backups ------------------------------------------------------ */

static int set_retention(Drover__BackupRecord *backup, struct backup_rules rules)
{
    Drover__BackupRetention retention = DROVER__BACKUP_RETENTION__INIT;
    if (backup == NULL) {
        return -ENOMEM;
    }
    retention.days = rules.days;
    retention.weeks = rules.weeks;
    retention.months = rules.months;
    record_free(backup->retention);
    backup->retention = record_copy(&retention);
    return backup->retention != NULL ? 0 : -ENOMEM;
}

int apply_backup_policy_record(struct apply_step *step, const Drover__VmRecord *vm, Drover__BackupRecord *backup)
{
    struct backup_rules rules;
    if (!backup_policy_of_vm(step->record, vm, &rules)) {
        return 0;
    }
    int rv = set_retention(backup, rules);
    for (size_t i = 0; rv == 0 && i < step->record->n_backups; i++) {
        const Drover__BackupRecord *older = step->record->backups[i];
        if (older->vm_id != vm->vm_id || older->state != DROVER__BACKUP_STATE__BACKUP_STATE_DONE) {
            continue;
        }
        struct backup_rules had = backup_policy_of_backup(step->record, older);
        if (older->retention == NULL || had.days < rules.days || had.weeks < rules.weeks || had.months < rules.months) {
            rv = set_retention(step_backup_edit(step, older), backup_policy_longest(had, rules));
        }
    }
    return rv;
}

void apply_backup_policy_count_day(const struct apply_step *step, Drover__BackupTarget *target,
                                   Drover__BackupRecord *backup)
{
    uint32_t day = (uint32_t)(step->command->at_unix_ms / DAY_MS);
    if (step->record->level < 3) {
        return;
    }
    target->day_count += day > target->last_day;
    target->last_day = day;
    backup->day_count = target->day_count;
}

bool apply_backup_policy_valid(const Drover__ClusterState *record, struct error *err)
{
    bool valid = backup_policy_count(record) <= BACKUP_POLICIES_MAX;
    for (size_t i = 0; valid && i < backup_policy_count(record); i++) {
        valid = backup_policy_valid(record->backup_policies->policies[i]);
    }
    if (!valid) {
        (void)error_set(err, DROVER_EMALFORMED, "too many backup policies, or an invalid one");
    }
    return valid;
}
