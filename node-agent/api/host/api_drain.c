/* SPDX-License-Identifier: Apache-2.0 */
/* What keeps a host from being empty: each VM that is there, is on its way there, or
 * needs memory there, with the reason. And what a drain would do to HA. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/vm/vm_hold.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/status/drain_obstacle.h"
#include "node-agent/status/drain_preview.h"

#define REPLICAS_JUDGED 16u /* each takes a pass over all disks */

static bool usable(const void *owner, uint64_t host_id)
{
    const struct api_core *core = owner;
    return core->backend->host_usable(core->owner, host_id);
}

/* The same, once hosts that were heard of lately have their leases again. */
static bool usable_soon(const void *owner, uint64_t host_id)
{
    const struct api_core *core = owner;
    return core->backend->host_expected(core->owner, host_id);
}

/* Of a VM that is the host's own, and not on its way. False: no other host can take it.
 */
static bool explain_owned(struct api_call *call, const struct placement_plan *plan, const Drover__VmRecord *vm,
                          char *ret_why, size_t size)
{
    char reason[ERROR_TEXT_SIZE];
    const struct json_vm_seen seen = api_vm_seen(call, vm);
    const char *state = json_vm_state(vm, api_state(call), &seen, reason, sizeof(reason));
    bool runs = strcmp(state, "running") == 0 || strcmp(state, "paused") == 0;
    const struct placement_view view = {usable, call->core};
    struct error err = {0};
    const Drover__HostRecord *host = cluster_state_host(api_state(call), vm->owner_host_id);
    if (runs && host->leaving > DROVER__HOST_LEAVING__HOST_LEAVING_MOVE) {
        (void)snprintf(ret_why, size, "it is shutting down");
        return true;
    }
    if (strcmp(state, "starting") == 0 && !vm_hold_is_on(vm, host->host_id)) {
        (void)snprintf(ret_why, size, "it is being released, so that another host can start it");
        return true;
    }
    if (!runs) {
        (void)snprintf(ret_why, size, "it is %s%s%s", state, reason[0] != '\0' ? ": " : "", reason);
        return true;
    }
    if (drain_obstacle_find(plan, api_state(call), &view, vm, seen.status, ret_why, size)) {
        return false;
    }
    const struct placement_request *request = placement_plan_find(plan, vm->vm_id);
    if (request != NULL && placement_replicas_are_missing(cluster_state_view(api_state(call)), vm, request->host_id)) {
        (void)snprintf(ret_why, size, "it is waiting for its turn to move its replicas to %s",
                       json_host_name(api_state(call), request->host_id));
        return true;
    }
    bool waits = placement_choose(api_state(call), &view, vm, vm->owner_host_id, &err) == 0;
    (void)snprintf(ret_why, size, "%s",
                   waits                 ? err.text
                   : vm->spec->container ? "it is a container, waiting for its turn to restart on another host"
                                         : "it is waiting for its turn to migrate");
    return true;
}

/* Nothing leaves a silent host, and what no proof will ever free waits for a person. False: the
 * host is heard of. */
static bool explain_silent(struct api_call *call, const Drover__HostRecord *host, const Drover__VmRecord *vm,
                           char *ret_why, size_t size, bool *ret_stuck)
{
    const struct json_vm_seen seen = api_vm_seen(call, vm);
    if (!seen.leads || !seen.owner_silent) {
        return false;
    }
    *ret_stuck =
        (!vm->spec->ha || host->watchdog_ms == 0 || vm->late_writes != NULL) && !usable_soon(call->core, host->host_id);
    (void)snprintf(ret_why, size,
                   *ret_stuck ? "host %s is not responding and cannot be fenced: if it is powered off, confirm it "
                                "('drover node fence %s --confirm-off')"
                              : "host %s is not responding: the VM fails over once the host is fenced",
                   host->name, host->name);
    return true;
}

/* It may start nowhere else, and waits for the next boot of a host that is shut down. */
static bool waits_there(struct api_call *call, const Drover__HostRecord *host, const Drover__VmRecord *vm)
{
    const struct json_vm_seen seen = api_vm_seen(call, vm);
    return host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO && !vm->spec->ha && vm->migration == NULL &&
           seen.leads && (seen.status == NULL || seen.host_id != host->host_id);
}

/* False: this VM has nothing to do with the host. */
static bool explain(struct api_call *call, const struct placement_plan *plan, const Drover__HostRecord *host,
                    const Drover__VmRecord *vm, char *ret_why, size_t size, bool *ret_stuck)
{
    const struct cluster_state *state = api_state(call);
    const Drover__Migration *migration = vm->migration;
    *ret_stuck = false;
    if (migration != NULL && migration->target_host_id == host->host_id) {
        (void)snprintf(ret_why, size, "it is migrating here from %s%s",
                       json_host_name(state, migration->source_host_id),
                       migration->cancel_wanted ? ", and the migration is being cancelled" : "");
    } else if (vm->dependence != NULL && vm->dependence->host_id == host->host_id) {
        (void)snprintf(ret_why, size, "it runs on %s, and post-copy is still transferring its memory from here",
                       json_host_name(state, vm->owner_host_id));
    } else if (vm_hold_is_on(vm, host->host_id) && vm->owner_host_id != host->host_id && !host->leaving) {
        *ret_stuck = record_failure(vm, host->host_id) != NULL && vm_hold_previous(vm) == NULL;
        (void)snprintf(ret_why, size,
                       *ret_stuck ? "it keeps its place here, but cannot start: repair it, or shut it down"
                                  : "it is restarting, and keeps its place here until it runs");
    } else if (vm->owner_host_id != host->host_id || waits_there(call, host, vm)) {
        return false;
    } else if (explain_silent(call, host, vm, ret_why, size, ret_stuck)) {
        return true;
    } else if (vm->pending_migration != NULL) {
        (void)snprintf(ret_why, size, "it migrates to %s once its replicas have moved there",
                       json_host_name(state, vm->pending_migration->order->target_host_id));
    } else if (migration != NULL) {
        const Drover__VmFailure *failure = record_failure(vm, migration->target_host_id);
        *ret_stuck = failure != NULL && migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
        (void)snprintf(ret_why, size,
                       *ret_stuck            ? "no other host could receive it: %s"
                       : vm->spec->container ? "it is a container, restarting on %s"
                                             : "it is migrating to %s",
                       *ret_stuck ? REASON_TEXT(failure, reason) : json_host_name(state, migration->target_host_id));
    } else {
        *ret_stuck = !explain_owned(call, plan, vm, ret_why, size);
    }
    return true;
}

json_t *api_drain_remaining(struct api_call *call, const Drover__HostRecord *host)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *list = json_array();
    CLEANUP(placement_plan_done) struct placement_plan plan = {0};
    drain_obstacle_plan(&plan, api_state(call), &(struct placement_view){usable_soon, call->core}, host);
    for (size_t i = 0; i < view->n_vms; i++) {
        char why[ERROR_TEXT_SIZE * 2];
        bool stuck = false;
        if (explain(call, &plan, host, view->vms[i], why, sizeof(why), &stuck)) {
            (void)json_array_append_new(list, json_pack("{s:s, s:o, s:b}", "vm", view->vms[i]->spec->name, "why",
                                                        json_text(why), "stuck", stuck));
        }
    }
    return list;
}

/* True: the replica will not move without an administrator's help. `replicas` NULL: no target is looked for. */
static bool explain_replica(struct api_call *call, const struct placement_replicas *replicas,
                            const Drover__HostRecord *host, const Drover__DiskRecord *disk, struct error *err)
{
    const Drover__ReplicaMoveRecord *move = disk->move;
    if (replica_move_of_disk(disk) != NULL) {
        (void)error_set(err, -EAGAIN, "it is being copied to %s", json_host_name(api_state(call), move->to_host_id));
    } else if (disk_is_leaving(disk, host->host_id) && replica_move_is_unverified(disk)) {
        (void)error_set(err, -EAGAIN, "it is kept until the new replica is verified: see 'drover disk show %s'",
                        disk->name);
    } else if (move != NULL && move->run != NULL && !move->run->complete && move->run->index > host->drain->index) {
        (void)error_refuse(err, DROVER_EWRONGSTATE, "replica_move_failed",
                           "its move %s%.200s, and is retried after 10 minutes",
                           move->reason[0] != '\0' ? "has failed: " : "was cancelled", REASON_TEXT(move, reason));
    } else if (replicas == NULL ||
               placement_replicas_drain_to(replicas, &(struct placement_view){usable_soon, call->core}, disk,
                                           host->host_id, err) != 0) {
        (void)error_set(err, -EAGAIN, "it is waiting for its turn");
    }
    return err->code != -EAGAIN;
}

json_t *api_drain_remaining_replicas(struct api_call *call, const Drover__HostRecord *host)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    json_t *list = json_array();
    struct placement_replicas replicas;
    if (!host->drains_replicas || host->drain == NULL) {
        return list;
    }
    placement_replicas_init(&replicas, api_state(call));
    for (size_t i = 0; i < record->n_disks; i++) {
        struct error err = {0};
        if (placement_replicas_holds(record->disks[i], host->host_id)) {
            bool stuck = explain_replica(call, json_array_size(list) < REPLICAS_JUDGED ? &replicas : NULL, host,
                                         record->disks[i], &err);
            (void)json_array_append_new(list, json_pack("{s:s, s:o, s:b}", "disk", record->disks[i]->name, "why",
                                                        json_text(err.text), "stuck", stuck));
        }
    }
    return list;
}

static json_t *migrations_json(const struct cluster_state *state, const struct drain_preview *preview)
{
    json_t *list = json_array();
    for (size_t i = 0; i < preview->migration_count; i++) {
        const struct drain_preview_migration *one = &preview->migrations[i];
        const Drover__VmSpec *spec = cluster_state_vm(state, one->vm_id)->spec;
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:b, s:b}", "vm", spec->name, "to",
                                                    json_host_name(state, one->target_id), "restarts", spec->container,
                                                    "moves_replicas", one->moves_replicas));
    }
    return list;
}

void api_drain_preview(struct api_call *call)
{
    struct drain_preview preview;
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    if (api_status_drain_preview(call, host->host_id, &preview) != 0) {
        api_fail(call, -ENOMEM, "out of memory");
        return;
    }
    json_t *list = json_array();
    for (size_t i = 0; i < preview.listed; i++) {
        const struct drain_preview_vm *one = &preview.vms[i];
        (void)json_array_append_new(
            list, json_pack("{s:s, s:o, s:b}", "vm", cluster_state_vm(api_state(call), one->vm_id)->spec->name, "why",
                            json_text(one->protection.reason), "replica_move_helps", one->replica_move_helps));
    }
    json_t *blocked = json_array();
    for (size_t i = 0; i < preview.blocked_count; i++) {
        (void)json_array_append_new(blocked,
                                    json_string(cluster_state_vm(api_state(call), preview.blocked_ids[i])->spec->name));
    }
    api_finish(call, 200,
               json_pack("{s:o, s:I, s:I, s:o, s:b, s:b, s:b, s:o}", "ha_lost", list, "ha_lost_count",
                         (json_int_t)preview.count, "ha_inactive_count", (json_int_t)preview.inactive_count, "blocked",
                         blocked, "power_off_ends_ha", preview.power_off_ends_ha, "replicas_movable",
                         preview.replicas_movable, "stale", !api_self_of(call).leads, "migrations",
                         migrations_json(api_state(call), &preview)));
}
