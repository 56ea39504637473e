/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/drain_preview.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "node-agent/status/drain_obstacle.h"
#include "node-agent/status/status_view.h"

#define FAILOVER_HOSTS_MIN 3u

/* The cluster after the drain. */
struct drained {
    uint64_t host_id;
    const struct status_view *view;
    struct cluster_state *state;
    Drover__ClusterState *record; /* of `state`; its disks are not indexed, so they may still be changed */
    struct protection_forecast forecast;
};

static bool is_usable(const void *owner, uint64_t host_id)
{
    return status_view_host(owner, host_id)->usable;
}

/* A VM that no other host can take stays where it is. */
static int drain(struct drained *drained, const struct cluster_state *state, struct drain_preview *preview)
{
    Drover__ClusterState *record = drained->record = record_copy(cluster_state_view(state));
    if (record == NULL) {
        return -ENOMEM;
    }
    CLEANUP(placement_plan_done) struct placement_plan plan = {0};
    drain_obstacle_plan(&plan, state, &(struct placement_view){is_usable, drained->view},
                        cluster_state_host(state, drained->host_id));
    record->hosts[record_host_position(record, drained->host_id)]->draining = true;
    for (size_t i = 0; i < plan.count; i++) {
        const struct placement_request *request = &plan.requests[i];
        Drover__VmRecord *vm = record->vms[record_vm_position(record, request->vm_id)];
        if (request->need != PLACEMENT_NEED_LEAVE) {
            continue;
        }
        if (request->host_id == 0 || vm->spec->no_restart) {
            if (vm->owner_host_id == drained->host_id && preview->blocked_count < DRAIN_PREVIEW_LISTED) {
                preview->blocked_ids[preview->blocked_count++] = vm->vm_id;
            }
            continue;
        }
        bool moves_replicas = placement_replicas_are_missing(record, vm, request->host_id);
        if (vm->owner_host_id == drained->host_id && preview->migration_count < LIMIT_VMS) {
            preview->migrations[preview->migration_count++] =
                (struct drain_preview_migration){vm->vm_id, request->host_id, moves_replicas};
        }
        if (moves_replicas) {
            placement_replicas_suppose_moved(record, vm->vm_id, placement_replicas_source(record, vm),
                                             request->host_id);
        }
        vm->owner_host_id = request->host_id;
    }
    int rv = cluster_state_load_supposed(record, &drained->state);
    return rv != 0 ? rv : protection_forecast(drained->state, drained->view, &drained->forecast);
}

static struct protection protection_after(const struct drained *drained, uint64_t vm_id)
{
    struct protection protection;
    protection_of_vm(drained->state, drained->view, &drained->forecast, cluster_state_vm(drained->state, vm_id),
                     &protection);
    return protection;
}

/* The host may be in maintenance mode already. */
static bool is_lost_to_maintenance(const struct cluster_state *state, const struct protection_forecast *forecast,
                                   const Drover__VmRecord *vm, uint64_t host_id)
{
    const struct failover_stranded *stranded = failover_find(&forecast->failover, vm->vm_id);
    return cluster_state_host(state, host_id)->draining && protection_quorum_reason(state, forecast) == NULL &&
           stranded != NULL && stranded->cause == HA_CAUSE_MAINTENANCE &&
           !placement_replicas_are_missing(cluster_state_view(state), vm, host_id);
}

/* The VM's status would say that the host is in maintenance mode, which it is not yet. */
static void word_as_forecast(const struct drained *drained, uint64_t vm_id, struct protection *protection)
{
    const Drover__VmRecord *vm = cluster_state_vm(drained->state, vm_id);
    const char *host = cluster_state_host(drained->state, drained->host_id)->name;
    if (vm->owner_host_id == drained->host_id ||
        !is_lost_to_maintenance(drained->state, &drained->forecast, vm, drained->host_id)) {
        return;
    }
    (void)snprintf(protection->reason, sizeof(protection->reason), "%s %s, which takes no VMs during maintenance",
                   placement_replicas_source(drained->record, vm) == drained->host_id ? "its second replica would be on"
                                                                                      : "a failover would need",
                   host);
}

static void list_losses(const struct drained *drained, const struct cluster_state *state,
                        const struct protection_forecast *forecast, struct drain_preview *preview)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    unsigned others = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        others += record->hosts[i]->host_id != drained->host_id &&
                  record->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP;
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        struct protection now, then = protection_after(drained, vm->vm_id);
        protection_of_vm(state, drained->view, forecast, vm, &now);
        bool had_ha = now.state == PROTECTION_ACTIVE || is_lost_to_maintenance(state, forecast, vm, drained->host_id);
        preview->power_off_ends_ha |= had_ha && others < FAILOVER_HOSTS_MIN;
        preview->inactive_count += !had_ha && then.state == PROTECTION_INACTIVE;
        if (had_ha && then.state == PROTECTION_INACTIVE && preview->count++ < DRAIN_PREVIEW_LISTED) {
            if (!cluster_state_host(state, drained->host_id)->draining) {
                word_as_forecast(drained, vm->vm_id, &then);
            }
            preview->vms[preview->listed++] = (struct drain_preview_vm){.vm_id = vm->vm_id, .protection = then};
        }
    }
}

static bool has_movable_replica(const Drover__ClusterState *record, uint64_t host_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        for (size_t k = 0; k < record->n_hosts && placement_replicas_holds(record->disks[i], host_id); k++) {
            const Drover__HostRecord *host = record->hosts[k];
            const Drover__HostStorage *part = pool_on_host(host, record->disks[i]->pool_id);
            if (part != NULL && part->pool_bytes > 0 && !cluster_state_host_empties(host) &&
                host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                !placement_replicas_holds(record->disks[i], host->host_id)) {
                return true;
            }
        }
    }
    return false;
}

/* 0: the VM has no replica on the drained host, or no host can take it. */
static uint64_t replica_target(const struct drained *drained, uint64_t vm_id)
{
    for (size_t i = 0; i < drained->record->n_disks; i++) {
        const Drover__DiskRecord *disk = drained->record->disks[i];
        if (disk->vm_id == vm_id && placement_replicas_holds(disk, drained->host_id)) {
            struct placement_replicas replicas;
            placement_replicas_init(&replicas, drained->state);
            return placement_replicas_drain_to(&replicas, &(struct placement_view){is_usable, drained->view}, disk,
                                               drained->host_id, NULL);
        }
    }
    return 0;
}

static int try_replica_moves(struct drained *drained, struct drain_preview *preview)
{
    bool moved = false;
    for (size_t i = 0; i < preview->listed; i++) {
        uint64_t target_id = replica_target(drained, preview->vms[i].vm_id);
        if (target_id != 0) {
            placement_replicas_suppose_moved(drained->record, preview->vms[i].vm_id, drained->host_id, target_id);
            moved = true;
        }
    }
    int rv = moved ? protection_forecast(drained->state, drained->view, &drained->forecast) : 0;
    for (size_t i = 0; rv == 0 && i < preview->listed; i++) {
        preview->vms[i].replica_move_helps =
            protection_after(drained, preview->vms[i].vm_id).state == PROTECTION_ACTIVE;
    }
    return rv;
}

int drain_preview_make(const struct cluster_state *state, const struct status_view *view,
                       const struct protection_forecast *forecast, uint64_t host_id, struct drain_preview *ret_preview)
{
    struct drained *drained = calloc(1, sizeof(*drained));
    if (drained == NULL) {
        return -ENOMEM;
    }
    drained->host_id = host_id;
    drained->view = view;
    *ret_preview = (struct drain_preview){0};
    int rv = drain(drained, state, ret_preview);
    if (rv == 0) {
        ret_preview->replicas_movable = has_movable_replica(drained->record, host_id);
        list_losses(drained, state, forecast, ret_preview);
        rv = try_replica_moves(drained, ret_preview);
    }
    cluster_state_free(drained->state);
    free(drained);
    return rv;
}
