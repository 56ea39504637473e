/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/cluster_state_apply.h"

#include <errno.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/auth/apply_audit.h"
#include "consensus/commands/cluster/apply_request.h"
#include "consensus/commands/cluster/apply_selftest.h"
#include "consensus/commands/command.h"
#include "consensus/commands/host/apply_drain.h"
#include "consensus/commands/image/apply_image.h"
#include "consensus/commands/migration/apply_migration_pending.h"
#include "consensus/commands/migration/apply_migration_tries.h"
#include "consensus/commands/migration/passed_figures.h"
#include "consensus/commands/pool/apply_grant.h"
#include "consensus/commands/pool/apply_pool_move.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/storage/apply_bin_evict.h"
#include "consensus/commands/storage/apply_disk_plug.h"
#include "consensus/commands/storage/apply_disk_task.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/storage/apply_replica_move.h"
#include "consensus/commands/storage/lost_record.h"
#include "consensus/commands/task/apply_task.h"
#include "consensus/commands/vm/apply_vm_device.h"
#include "consensus/commands/vm/apply_vm_rollback.h"
#include "consensus/commands/vm/restart_task.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/commands/vm/vm_container.h"
#include "consensus/commands/vm/vm_copy.h"
#include "consensus/commands/vm/vm_gate.h"
#include "consensus/commands/vm/vm_live.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/record.h"
#include "consensus/state/update/level_wait.h"

static int check_level(struct apply_step *step, const Drover__Command *command)
{
    if (command->what_case == DROVER__COMMAND__WHAT_CLUSTER_INIT ||
        command_logged_level(command) <= step->record->level) {
        return 0;
    }
    /* An older leader has logged the fields of another site or of a newer program without knowing them. Its hosts
     * accept the entry, so the handlers must arrive at the same state. */
    bool passed_on = command->what_case == DROVER__COMMAND__WHAT_SITE_HEARD ||
                     command->what_case == DROVER__COMMAND__WHAT_STANDBY_WORD || passed_figures_of(command) != NULL;
    if (passed_on && command->level <= step->record->level) {
        return 0;
    }
    if (level_wait_end(step->record) != 0) {
        return step_refuse(step, DROVER_EWRONGSTATE, "level_too_low",
                           "this needs the new release's features, which are enabled one day after the upgrade: "
                           "'drover cluster update --finish' enables them now, and rules out a downgrade");
    }
    return step_refuse(step, DROVER_EWRONGSTATE, "level_too_low",
                       "a host runs an older release, or has not been online since the update: update all hosts "
                       "first (see 'drover node list')");
}

static int judge(struct apply_step *step, Drover__Command *command)
{
    bool begins = command->what_case == DROVER__COMMAND__WHAT_CLUSTER_INIT;
    if (step->record->version == 0 && !begins) {
        return step_refuse(step, DROVER_EWRONGSTATE, "no_cluster",
                           "no cluster exists yet: create one with 'drover cluster init'");
    }
    int rv = check_level(step, command);
    if (rv != 0) {
        return rv;
    }
    rv = apply_request_judge(step, command);
    if (rv != 0) {
        return rv < 0 ? rv : 0;
    }
    rv = apply_selftest_guard(step, command);
    rv = rv != 0 ? rv : vm_container_guard(step, command);
    rv = rv != 0 ? rv : apply_image_describe(step, command);
    rv = rv != 0 ? rv : apply_disk_vm_describe(step, command);
    rv = rv != 0 ? rv : vm_copy_prepare(step, command);
    rv = rv != 0 ? rv : apply_task_guard(step);
    rv = rv != 0 ? rv : command_apply(step, command);
    rv = rv != 0 ? rv : apply_vm_rollback_follow_disks(step);
    rv = rv != 0 ? rv : apply_task_follow(step);
    rv = rv != 0 ? rv : restart_task_follow(step);
    if (rv == 0) {
        vm_affinity_follow(step);
        apply_vm_device_follow(step);
        rv = vm_gate_follow(step);
    }
    rv = rv != 0 ? rv : vm_live_follow(step);
    rv = rv != 0 ? rv : apply_disk_vm_follow(step, command);
    rv = rv != 0 ? rv : apply_disk_task_follow(step);
    rv = rv != 0 ? rv : apply_migration_pending_follow(step);
    rv = rv != 0 ? rv : apply_migration_tries_follow(step);
    rv = rv != 0 ? rv : apply_pool_move_follow(step);
    if (rv == 0) {
        apply_disk_vm_follow_closed(step);
    }
    rv = rv != 0 ? rv : apply_disk_plug(step);
    rv = rv != 0 ? rv : apply_bin_evict(step);
    rv = rv != 0 ? rv : apply_replica_move_follow(step);
    rv = rv != 0 ? rv : lost_record_follow(step);
    rv = rv != 0 ? rv : apply_grant_follow(step);
    rv = rv != 0 ? rv : apply_drain_follow(step);
    rv = rv != 0 ? rv : apply_audit_follow(step);
    return rv != 0 ? rv : apply_request_remember(step, command);
}

static void command_free(Drover__Command **command)
{
    record_free(*command);
}

/* -ENOMEM or DROVER_EVERSION: not judged. `keep`: what the command changes becomes the state. */
static int run(struct cluster_state *state, uint64_t index, const void *data, size_t size, bool keep,
               struct apply_result *ret_result)
{
    struct apply_result result = {0};
    CLEANUP(command_free) Drover__Command *command = NULL;
    CLEANUP(step_done)
    struct apply_step step = {.record = state->record,
                              .packed_most = &state->packed_most,
                              .state_index = state->state_index,
                              .index = index,
                              .result = &result};

    int rv = size > COMMAND_BYTES_MAX ? DROVER_EMALFORMED
                                      : record_unpack(&drover__command__descriptor, data, size, &command);
    if (rv == 0 && command->level > LEVEL_NEWEST) {
        return DROVER_EVERSION;
    }
    if (rv == 0) {
        step.command = command;
        rv = judge(&step, command);
    } else if (rv == DROVER_EMALFORMED) {
        (void)step_refuse(&step, rv, "command_malformed", "cannot decode the command: it is incomplete or malformed");
    }
    if (rv == 0 && keep) {
        rv = step_commit(&step);
    }
    if (rv == -ENOMEM) {
        return rv;
    }
    if (rv != 0) {
        CHECK(result.text[0] != '\0');
        result.result_id = 0;
    }
    result.error = rv;
    result.reason = rv != 0 ? result.reason : NULL; /* a handler may have absorbed a refusal */
    *ret_result = result;
    return 0;
}

int cluster_state_apply(struct cluster_state *state, uint64_t index, const void *data, size_t size,
                        struct apply_result *ret_result)
{
    CHECK(index > state->record->applied_index);
    int rv = run(state, index, data, size, true, ret_result);
    if (rv == 0) {
        state->record->applied_index = index;
    }
    return rv;
}

int cluster_state_apply_try(struct cluster_state *state, const void *data, size_t size, struct apply_result *ret_result)
{
    return run(state, state->record->applied_index + 1, data, size, false, ret_result);
}
