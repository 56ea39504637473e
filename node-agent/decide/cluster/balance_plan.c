/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/cluster/balance_plan.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/legacy_record.h"
#include "consensus/placement/preflight.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/update/update.h"
#include "node-agent/decide/backup/backup_schedule.h"
#include "node-agent/decide/cluster/daily_schedule.h"

#define HOUR_MS        (UINT64_C(60) * 60 * 1000)
#define SETTLE_MS      (2 * HOUR_MS) /* in which a new host gets its devices and networks */
#define TELL_MS        (HOUR_MS / 6) /* until it has told what it keeps disks on */
#define NIGHT_BEGIN_MS (21 * HOUR_MS)
#define NIGHT_MS       (7 * HOUR_MS) /* so long moves begin */

#define SAY(text, ...) (void)snprintf(text, ERROR_TEXT_SIZE, __VA_ARGS__)

bool balance_plan_may_act(const Drover__ClusterState *record)
{
    bool any_new = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        any_new |= record->hosts[i]->new_unix_ms != 0;
    }
    return record->balance_now || record->balance == DROVER__BALANCE__BALANCE_ON ||
           (any_new && record->balance != DROVER__BALANCE__BALANCE_OFF);
}

static bool has_device(const Drover__HostRecord *host)
{
    return host->storage != NULL && host->storage->n_devices > 0 && strncmp(host->storage->devices[0], "/dev/", 5) == 0;
}

/* A time that lies far ahead was a wrong clock's. */
static bool joined_within(const Drover__HostRecord *host, uint64_t now_ms, uint64_t ms)
{
    return host->new_unix_ms + ms > now_ms && host->new_unix_ms < now_ms + ms;
}

/* Disks of the others' devices don't go to a file on its system disk unasked. */
static bool is_ready(const Drover__ClusterState *record, const Drover__HostRecord *host, char *ret_why)
{
    bool others_have = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        others_have |= has_device(record->hosts[i]);
    }
    if (balance_is_sick(host)) { /* nothing would move, which would count as its share */
        SAY(ret_why,
            "load balancing skips host '%s' until its hardware and storage alerts are resolved: see 'drover node "
            "health %s'",
            host->name, host->name);
        return false;
    }
    if (pool_disk_count(record, POOL_BUILTIN_ID) == 0) {
        return true; /* no replica would move */
    }
    if (host->storage == NULL || host->storage->problem[0] != '\0') {
        SAY(ret_why, "host '%s' cannot store disks yet: see 'drover storage show %s'", host->name, host->name);
        return false;
    }
    if (!record->balance_now && others_have && !has_device(host) && host->storage->pool_bytes != 0) {
        SAY(ret_why, "load balancing skips host '%s' until it has a storage device: run 'drover storage add %s DEVICE'",
            host->name, host->name);
        return false;
    }
    return true;
}

static bool is_not_updated(const Drover__ClusterState *record, char *ret_why)
{
    const Drover__UpdatePlan *plan = update_plan_open(record);
    if (plan != NULL) {
        SAY(ret_why, "a rolling update is running%s: see 'drover cluster update --status'",
            update_trial_end(plan) != 0 ? ", and load balancing is paused until the trial of the new release ends"
                                        : "");
    }
    return plan == NULL;
}

static bool is_calm(const struct cluster_state *state, const struct placement_view *hosts,
                    const struct daily_schedule_clock *clock, char *ret_why)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    if (selftest_is_running(record->selftest)) {
        SAY(ret_why, "%s", "the self-test is running");
        return false;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        if (record->vms[i]->migration != NULL) {
            SAY(ret_why, "VM '%s' is being migrated", record->vms[i]->spec->name);
            return false;
        }
    }
    if (!preflight_hosts(state, hosts, 0, ret_why) || !preflight_disks(state, ret_why)) {
        return false;
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        if (disk_health_has_surplus(record->disks[i])) {
            SAY(ret_why, "an old replica of disk '%s' is being removed", record->disks[i]->name);
            return false;
        }
    }
    return backup_schedule_is_idle(state, clock, ret_why);
}

static bool is_its_time(const Drover__ClusterState *record, const Drover__HostRecord *host,
                        const struct daily_schedule_clock *clock, char *ret_why)
{
    uint64_t now_ms = clock->now_unix_ms;
    if (record->balance_now) {
        return true;
    }
    if (record->balance == DROVER__BALANCE__BALANCE_OFF) {
        SAY(ret_why, "load balancing is off: 'drover cluster balance --now' runs it once");
        return false;
    }
    if (joined_within(host, now_ms, SETTLE_MS) || now_ms - daily_schedule_last(clock, NIGHT_BEGIN_MS) >= NIGHT_MS) {
        SAY(ret_why, "host '%s' receives VMs at night, from 21:00: 'drover cluster balance --now' starts immediately",
            host->name);
        return false;
    }
    return true;
}

/* Nothing is left for a new host only because disks would depend on a sick one meanwhile: it has not got its share yet. */
static bool is_held_up(const struct cluster_state *state, struct balance_view view, const Drover__HostRecord *host,
                       char *ret_why)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct balance_advice advice;
    bool any_sick = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        any_sick = any_sick || balance_is_sick(record->hosts[i]);
    }
    view.as_if_well = true;
    if (!any_sick || (balance_advise(state, &view, &advice) == 0 && !advice.fills)) {
        return false;
    }
    SAY(ret_why,
        "host '%s' receives more VMs once the other hosts have no hardware or storage alerts: see 'drover node health'",
        host->name);
    return true;
}

static void order_change(const struct cluster_state *state, const struct placement_view *hosts,
                         struct balance_turn *turn)
{
    const struct placement_change *change = &turn->advice.change;
    const Drover__VmRecord *vm = cluster_state_vm(state, change->vm_id);
    if (change->from_host_id != 0) {
        drover__vm_copies_move__init(&turn->order.copies);
        turn->order.copies.vm_id = vm->vm_id;
        turn->order.copies.from_host_id = change->from_host_id;
        turn->order.copies.to_host_id = change->to_host_id;
        turn->command.what_case = DROVER__COMMAND__WHAT_VM_COPIES_MOVE;
        turn->command.vm_copies_move = &turn->order.copies;
        return;
    }
    struct placement_choice choice;
    placement_judge(state, hosts, vm, vm->owner_host_id, &choice);
    choice.host_id = change->to_host_id;
    bool typed = cluster_state_view(state)->level >= 3;
    placement_record(&choice,
                     typed ? "load balancing evens out the hosts ('drover cluster balance --mode off' turns it off)"
                           : LEGACY_PLACEMENT_BALANCE,
                     &turn->placement);
    if (typed) {
        turn->placement.placement.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_BALANCE;
    }
    drover__migration_begin__init(&turn->order.migration);
    turn->order.migration.vm_id = vm->vm_id;
    turn->order.migration.expected_epoch = vm->epoch;
    turn->order.migration.target_host_id = change->to_host_id;
    turn->order.migration.placement = &turn->placement.placement;
    turn->command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
    turn->command.migration_begin = &turn->order.migration;
}

/* That host has its share; or, without one, what somebody has asked for is done. */
static void order_end(const Drover__HostRecord *host, struct balance_turn *turn)
{
    if (host != NULL) {
        drover__host_filled__init(&turn->order.filled);
        turn->order.filled.host_id = host->host_id;
        turn->command.what_case = DROVER__COMMAND__WHAT_HOST_FILLED;
        turn->command.host_filled = &turn->order.filled;
        return;
    }
    drover__cluster_set__init(&turn->order.set);
    turn->order.set.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE_NOW;
    turn->command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    turn->command.cluster_set = &turn->order.set;
}

int balance_plan_next(const struct cluster_state *state, struct balance_view view,
                      const struct daily_schedule_clock *clock, struct balance_turn *ret_turn)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostRecord *newest = NULL;
    char unready[ERROR_TEXT_SIZE] = "";
    bool awaited = false;
    *ret_turn = (struct balance_turn){.command = DROVER__COMMAND__INIT};
    view.now_unix_ms = clock->now_unix_ms;
    view.fills = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (record->hosts[i]->new_unix_ms != 0 && is_ready(record, record->hosts[i], unready)) {
            view.fills |= UINT32_C(1) << i;
            newest = record->hosts[i];
        }
        awaited |= record->hosts[i]->new_unix_ms != 0 && joined_within(record->hosts[i], clock->now_unix_ms, TELL_MS);
    }
    int rv = balance_advise(state, &view, &ret_turn->advice);
    if (rv != 0) {
        return rv;
    }
    if (newest != NULL && !ret_turn->advice.fills && is_held_up(state, view, newest, unready)) {
        newest = NULL;
    }
    bool moves = ret_turn->advice.change.vm_id != 0 && (ret_turn->advice.fills || newest == NULL);
    if (newest == NULL && !record->balance_now && !(moves && record->balance == DROVER__BALANCE__BALANCE_ON)) {
        SAY(ret_turn->waits, "%s",
            moves ? "load balancing waits for a manual start: run 'drover cluster balance --now'" : unready);
        return 0;
    }
    if (newest == NULL && !moves && awaited) {
        SAY(ret_turn->waits, "%s", unready); /* what was asked for is not over */
        return 0;
    }
    ret_turn->due = is_not_updated(record, ret_turn->waits) &&
                    (newest == NULL || is_its_time(record, newest, clock, ret_turn->waits)) &&
                    is_calm(state, &view.hosts, clock, ret_turn->waits);
    if (ret_turn->due && moves) {
        order_change(state, &view.hosts, ret_turn);
    } else if (ret_turn->due) {
        order_end(newest, ret_turn);
    }
    return 0;
}
