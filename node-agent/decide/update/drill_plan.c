/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/update/drill_plan.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/preflight.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/update.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/update/update_decision.h"

#define PREPARE_MS (UINT64_C(5) * 60 * 1000) /* for each of its steps before the reset */
#define RESET_MS   (UINT64_C(2) * 60 * 1000) /* until the host is silent */

static bool has_room(const struct update_view *view, const Drover__HostRecord *host)
{
    const struct cluster_vms *vms = cluster_state_host_vms(view->state, host->host_id);
    uint64_t bytes = UPDATE_DRILL_MEMORY_BYTES;
    for (size_t i = 0; i < vms->count; i++) {
        bytes += vms->at[i]->spec->memory_bytes;
    }
    return !host->witness && bytes <= host->memory_bytes;
}

/* Why its reset could harm, or would show nothing; NULL: it would not. `own`: so many VMs there are the drill's. */
static const char *obstacle(const struct update_view *view, const Drover__HostRecord *host, size_t own, char *ret_text)
{
    const struct placement_view hosts = {view->usable, view->owner};
    const Drover__ClusterState *record = cluster_state_view(view->state);
    bool room = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        room = room || (record->hosts[i] != host && has_room(view, record->hosts[i]));
    }
    if (2 * (record->n_hosts - 1) <= record->n_hosts) {
        return "the remaining hosts would have no quorum";
    }
    if (!preflight_hosts(view->state, &hosts, host->host_id, ret_text)) {
        return ret_text;
    }
    if (host->host_id == view->leader_id) {
        return "it is the cluster leader";
    }
    if (host->watchdog_ms == 0) { /* a fence agent would switch it off, and it would stay so */
        return "it has no watchdog";
    }
    if (!host->draining || host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO ||
        cluster_state_host_vms(view->state, host->host_id)->count > own) {
        return "it is no longer in maintenance mode";
    }
    return room ? NULL : "no other host has capacity for the drill VM";
}

bool drill_plan_fits(const struct update_view *view, uint64_t host_id)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    const Drover__HostRecord *host = cluster_state_host(view->state, host_id);
    char text[ERROR_TEXT_SIZE];
    return !update_plan_open(record)->options->no_drill && update_drill_vm(record) == 0 && has_room(view, host) &&
           view->usable(view->owner, host_id) && obstacle(view, host, 0, text) == NULL &&
           preflight_disks(view->state, text);
}

static bool give_up(struct update_decision *turn, const char *why)
{
    turn->drill = DROVER__DRILL_STEP__DRILL_STEP_NONE;
    (void)snprintf(turn->note, sizeof(turn->note), "%s", why);
    return true;
}

bool drill_plan_next(const struct update_view *view, const Drover__UpdateHost *host, struct update_decision *turn)
{
    const Drover__HostRecord *record = cluster_state_host(view->state, host->host_id);
    const Drover__VmRecord *vm = cluster_state_vm(view->state, update_drill_vm(cluster_state_view(view->state)));
    bool there = view->usable(view->owner, host->host_id) && strcmp(record->boot_id, host->boot_id) == 0;
    uint64_t now_ms = view->clock->now_unix_ms;
    char text[ERROR_TEXT_SIZE];
    if (host->drill == DROVER__DRILL_STEP__DRILL_STEP_RESETS) {
        return there && now_ms >= host->step_unix_ms + RESET_MS && give_up(turn, "it did not reset itself");
    }
    const char *why = obstacle(view, record, 1, text);
    if (why != NULL) {
        return give_up(turn, why);
    }
    if (vm == NULL || vm->owner_host_id != host->host_id || vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING ||
        vm->migration != NULL || !vm->spec->ha) {
        return give_up(turn, vm != NULL && vm->n_failures > 0 ? REASON_TEXT(vm->failures[0], reason)
                                                              : "the drill VM no longer exists");
    }
    if (there && host->drill == DROVER__DRILL_STEP__DRILL_STEP_READY && vm->started_epoch == vm->epoch) {
        turn->drill = DROVER__DRILL_STEP__DRILL_STEP_RESETS;
        return true;
    }
    return now_ms >= host->step_unix_ms + PREPARE_MS && give_up(turn, "it was not ready after five minutes");
}

uint64_t drill_plan_leftover(const struct cluster_state *state)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t vm_id = update_drilled_host(record) == NULL ? update_drill_vm(record) : 0;
    const Drover__VmRecord *vm = vm_id != 0 ? cluster_state_vm(state, vm_id) : NULL;
    bool stops = vm != NULL && vm->owner_host_id != 0 && vm->wanted == DROVER__VM_WANTED__VM_WANTED_KILLED;
    return stops ? 0 : vm_id;
}
