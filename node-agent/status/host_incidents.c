/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/host_incidents.h"

#include <string.h>

#include "base/cleanup.h"
#include "consensus/events/event.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_grade.h"
#include "fencing/power.h"
#include "node-agent/status/census.h"
#include "node-agent/status/drain_obstacle.h"
#include "node-agent/status/status_view.h"

#define FENCING_OVERDUE_MS 60000u /* beyond the expected time, an administrator has to step in */

enum fencing {
    FENCING_DONE,
    FENCING_RUNNING,
    FENCING_IMPOSSIBLE,
    FENCING_FAILED,
};

/* A host that has failed. */
struct outage {
    struct census *census;
    const Drover__HostRecord *host;
    const struct census_host *counted;
    const struct status_host_view *seen;
    enum fencing fencing;
};

static const Drover__ClusterState *record_of(const struct census *census)
{
    return cluster_state_view(census->availability.state);
}

/* The host's latest event of this kind, unless the host was back afterwards; NULL: none. */
static const Drover__Event *event_of_host(const Drover__ClusterState *record, uint64_t host_id, const char *kind)
{
    for (size_t i = record->n_events; i > 0; i--) {
        const Drover__Event *event = record->events[i - 1];
        if (event->host_id != host_id) {
            continue;
        }
        if (strcmp(event->kind, kind) == 0) {
            return event;
        }
        if (strcmp(event->kind, "host.heard") == 0 || strcmp(event->kind, "host.up") == 0 ||
            strcmp(event->kind, "host.rebooted") == 0 || strcmp(event->kind, "host.agent_restarted") == 0) {
            break;
        }
    }
    return NULL;
}

static const Drover__Event *event_of_outage(const struct outage *outage, const char *kind)
{
    return event_of_host(record_of(outage->census), outage->host->host_id, kind);
}

uint64_t host_incidents_suspect_since(const Drover__ClusterState *record, uint64_t host_id)
{
    struct legacy_event_storage storage;
    const Drover__Event *event = event_of_host(record, host_id, "host.suspect");
    return event != NULL ? event->unix_ms - event_read(event, &storage)->duration_ms : 0;
}

/* It still asks for leases, but the leader withholds them. */
static bool is_stalled(const struct outage *outage)
{
    return outage->fencing != FENCING_DONE && !outage->seen->unreachable &&
           outage->seen->silent_ms < outage->seen->unleased_ms / 2;
}

static uint64_t began_unix_ms(const struct outage *outage)
{
    uint64_t suspect_unix_ms = host_incidents_suspect_since(record_of(outage->census), outage->host->host_id);
    if (suspect_unix_ms != 0) {
        return suspect_unix_ms;
    }
    if (outage->fencing == FENCING_DONE) {
        const Drover__Event *event = event_of_outage(outage, "host.dead");
        return event != NULL ? event->unix_ms : 0;
    }
    return outage->census->availability.view->now_unix_ms - outage->seen->unleased_ms;
}

static enum fencing judge_fencing(const struct outage *outage, uint64_t *ret_remaining_ms)
{
    uint64_t needed_ms = protection_fencing_ms(outage->census->availability.state, outage->host);
    if (outage->host->state == DROVER__HOST_STATE__HOST_STATE_DEAD) {
        return FENCING_DONE;
    }
    if (needed_ms == 0) {
        return FENCING_IMPOSSIBLE;
    }
    if (outage->seen->unleased_ms > needed_ms + FENCING_OVERDUE_MS ||
        (outage->host->watchdog_ms == 0 && event_of_outage(outage, "host.power_unknown") != NULL)) {
        return FENCING_FAILED;
    }
    *ret_remaining_ms = needed_ms > outage->seen->unleased_ms ? needed_ms - outage->seen->unleased_ms : 0;
    return FENCING_RUNNING;
}

static bool is_blocked(const struct outage *outage)
{
    return outage->fencing == FENCING_IMPOSSIBLE || outage->fencing == FENCING_FAILED;
}

/* Some VMs wait for a power-off, which the host's fence agent is expected to confirm. */
static bool awaits_fence_agent(const struct outage *outage)
{
    return outage->counted->held.count > 0 && power_proven(outage->host) &&
           event_of_outage(outage, "host.power_unknown") == NULL;
}

static void add_stranded(const struct outage *outage, struct incident *incident)
{
    const Drover__VmRecord *vm = outage->counted->first_stranded;
    struct availability *availability = &outage->census->availability;
    enum availability_fault fault = availability_of_vm(availability, vm);
    char cause[INCIDENT_TEXT_SIZE];
    struct protection protection;
    if (fault == AVAILABILITY_HOST_DOWN &&
        protection_is_stranded(availability->state, outage->census->forecast, vm, &protection)) {
        bool alone = outage->counted->stranded.count == 1;
        incident_set(cause, "%s%s%s", alone ? "" : vm->spec->name, alone ? "" : ": ", protection.reason);
    } else {
        availability_explain(availability, vm, fault, cause, sizeof(cause));
    }
    incident_add_line(&incident->steps, INCIDENT_MARK_CRITICAL, "Cannot restart %s: %s",
                      INCIDENT_NAMES(&outage->counted->stranded), cause);
}

static void add_impact(const struct outage *outage, struct incident *incident)
{
    const struct census *census = outage->census;
    const struct census_host *counted = outage->counted;
    const struct ha_votes *votes = &census->forecast->votes;
    if (counted->unavailable.count > 0) {
        incident_add_line(&incident->impact, INCIDENT_MARK_CRITICAL, "Unavailable: %s.",
                          INCIDENT_NAMES(&counted->unavailable));
    }
    if (counted->unavailable.count > 0 && outage->fencing != FENCING_DONE) {
        incident_add_line(&incident->impact, INCIDENT_MARK_WARNING,
                          "%s is not fenced: its VMs may be stopped, frozen or still running.", outage->host->name);
    }
    if (counted->restarted.count > 0) {
        incident_add_line(&incident->impact, INCIDENT_MARK_OK, "Restarted on other hosts: %s.",
                          INCIDENT_NAMES(&counted->restarted));
    }
    if (counted->replica_count > 0) {
        incident_add_line(&incident->impact, INCIDENT_MARK_WARNING, "%s lost a replica.",
                          INCIDENT_COUNT(counted->replica_count, "disk"));
    }
    if (votes->voters_up <= votes->voters / 2 + 1) {
        incident_add_line(&incident->impact, INCIDENT_MARK_WARNING, "Another host failure would lose quorum.");
    }
    if (census->wanted_count > census->unavailable_count) {
        incident_add_line(&incident->impact, INCIDENT_MARK_OK, "%zu of %s available.",
                          census->wanted_count - census->unavailable_count, INCIDENT_COUNT(census->wanted_count, "VM"));
    }
}

static void add_fencing(const struct outage *outage, struct incident *incident)
{
    const char *name = outage->host->name;
    const char *means = outage->host->watchdog_ms != 0 ? "watchdog" : "fence agent";
    switch (outage->fencing) {
    case FENCING_DONE:
        incident_add_line(&incident->steps, INCIDENT_MARK_OK, "Fence %s", name);
        break;
    case FENCING_RUNNING:
        incident_add_line(&incident->steps, INCIDENT_MARK_RUNNING, "Fence %s by its %s", name, means);
        break;
    case FENCING_IMPOSSIBLE:
        incident_add_line(&incident->steps, INCIDENT_MARK_CRITICAL,
                          "Cannot fence %s: it has no watchdog and no tested fence agent", name);
        break;
    case FENCING_FAILED:
        incident_add_line(&incident->steps, INCIDENT_MARK_CRITICAL, "Cannot fence %s: its %s has not confirmed it",
                          name, means);
        break;
    }
}

static void add_steps(const struct outage *outage, struct incident *incident)
{
    const struct census_host *counted = outage->counted;
    incident_add_line(&incident->steps, INCIDENT_MARK_OK, "Detect the failure");
    if (outage->fencing == FENCING_DONE || counted->unavailable.count > 0) {
        add_fencing(outage, incident);
    }
    if (counted->restarting.count > 0) {
        incident_add_line(&incident->steps,
                          outage->fencing == FENCING_DONE ? INCIDENT_MARK_RUNNING : INCIDENT_MARK_WAITING,
                          "Restart %s on other hosts%s", INCIDENT_NAMES(&counted->restarting),
                          is_blocked(outage) ? " (blocked until the host is fenced)" : "");
    }
    if (counted->restarting.count == 0 && counted->restarted.count > 0) {
        incident_add_line(&incident->steps, INCIDENT_MARK_OK, "Restart %s on other hosts",
                          INCIDENT_NAMES(&counted->restarted));
    }
    if (counted->stranded.count > 0) {
        add_stranded(outage, incident);
    }
    if (counted->held.count > 0) {
        incident_add_line(&incident->steps, awaits_fence_agent(outage) ? INCIDENT_MARK_WAITING : INCIDENT_MARK_CRITICAL,
                          "Restart %s once %s is confirmed off: it may still write to shared storage",
                          INCIDENT_NAMES(&counted->held), outage->host->name);
    }
    if (counted->without_ha.count > 0) {
        incident_add_line(&incident->steps, INCIDENT_MARK_CRITICAL, "Cannot restart %s: HA is off for %s",
                          INCIDENT_NAMES(&counted->without_ha),
                          counted->without_ha.count == 1 ? "this VM" : "these VMs");
    }
    if (counted->replica_count > 0) {
        incident_add_line(&incident->steps, INCIDENT_MARK_WAITING,
                          "Rebuild its replicas on other hosts, if it stays away and they have space");
    }
}

static void set_outlook(const struct outage *outage, struct incident *incident)
{
    const struct census_host *counted = outage->counted;
    size_t restarting = incident->restarting_count;
    char when[INCIDENT_TEXT_SIZE] = "now";
    if ((outage->fencing == FENCING_RUNNING && outage->host->watchdog_ms == 0) || awaits_fence_agent(outage)) {
        incident_set(when, "once the fence agent has powered it off");
    } else if (incident->remaining_ms > 0) {
        incident_set(when, "in about %s", INCIDENT_DURATION(incident->remaining_ms));
    }
    if (counted->unavailable.count == 0) {
        incident_set(incident->outlook, counted->restarted.count > 0 ? "Failover complete" : "No VM needs a failover");
    } else if (restarting == 0) {
        incident_set(incident->outlook, "%s: action required",
                     counted->restarted.count > 0 ? "Failover incomplete" : "No automatic failover");
    } else if (restarting == counted->unavailable.count) {
        incident_set(incident->outlook, "Automatic failover: restarting %s", when);
    } else {
        incident_set(incident->outlook, "Restarting %s %s; %zu cannot fail over", INCIDENT_COUNT(restarting, "VM"),
                     when, counted->unavailable.count - restarting);
    }
}

/* Some VM restarts elsewhere only after an administrator has confirmed that the host is off. */
static bool needs_confirmation(const struct outage *outage)
{
    return outage->counted->without_ha.count > 0 || (is_blocked(outage) && outage->counted->restarting.count > 0) ||
           (outage->counted->held.count > 0 && !awaits_fence_agent(outage));
}

static void set_action(const struct outage *outage, struct incident *incident)
{
    const struct census_host *counted = outage->counted;
    const char *name = outage->host->name;
    char check[INCIDENT_TEXT_SIZE];
    if (outage->seen->refuses) {
        incident_set(check,
                     "Check droverd on %s ('systemctl status droverd'): the host refuses connections, so it is "
                     "probably on.",
                     name);
    } else if (needs_confirmation(outage)) {
        incident_set(check, "Bring %s back.", name);
    } else if (outage->fencing == FENCING_DONE) {
        incident_set(check, "Repair %s and power it on.", name);
    } else {
        incident_set(check, "Check the %s of %s.", is_stalled(outage) ? "disks" : "power and network", name);
    }
    if (needs_confirmation(outage)) {
        incident_set(incident->action,
                     "%s To restart its VMs elsewhere instead, make sure that %s is off, then confirm it.", check,
                     name);
        incident_set(incident->command, "drover node fence %s --confirm-off", name);
    } else if (counted->stranded.count > 0) {
        incident_set(incident->action, "Bring %s back, or remove the obstacle on the other hosts.%s%s", name,
                     outage->seen->refuses ? " " : "", outage->seen->refuses ? check : "");
        incident_set(incident->command, "drover vm show --why %s", counted->first_stranded->spec->name);
    } else if (outage->fencing == FENCING_DONE) {
        incident_set(incident->action, "%s It rejoins automatically.", check);
        incident_set(incident->command, "drover node show %s", name);
    } else {
        incident_set(incident->action, "%s%s", counted->restarting.count > 0 ? "Failover needs no input. " : "", check);
        incident_set(incident->command, is_stalled(outage) ? "drover node health" : "drover cluster links");
    }
}

bool host_incidents_down(struct census *census, size_t position, struct incident *incident)
{
    const Drover__HostRecord *host = record_of(census)->hosts[position];
    struct outage outage = {.census = census,
                            .host = host,
                            .counted = &census->hosts[position],
                            .seen = status_view_host(census->availability.view, host->host_id)};
    if (!outage.counted->down) {
        return false;
    }
    outage.fencing = judge_fencing(&outage, &incident->remaining_ms);
    incident->kind = INCIDENT_HOST_DOWN;
    incident->host = host->name;
    incident->vms = outage.counted->unavailable;
    incident->critical = incident->vms.count > 0;
    incident->restarting_count = is_blocked(&outage) ? 0 : outage.counted->restarting.count;
    incident->restarting_count += awaits_fence_agent(&outage) ? outage.counted->held.count : 0;
    incident->since_unix_ms = began_unix_ms(&outage);
    const char *condition = is_stalled(&outage) ? "has stalled" : "is not responding";
    incident_set(incident->title, "%s %s %s%s%s%s", host->witness ? "Witness" : "Host", host->name,
                 outage.fencing == FENCING_DONE ? "is offline" : condition, incident->critical ? ": " : "",
                 incident->critical ? INCIDENT_COUNT(incident->vms.count, "VM") : "",
                 incident->critical ? " unavailable" : "");
    add_impact(&outage, incident);
    add_steps(&outage, incident);
    set_outlook(&outage, incident);
    set_action(&outage, incident);
    return true;
}

/* The last health report of a host that is away says nothing about the present. */
static bool is_online(const struct census *census, size_t position)
{
    return !census->hosts[position].down &&
           record_of(census)->hosts[position]->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

bool host_incidents_uplink(struct census *census, size_t position, struct incident *incident)
{
    const Drover__HostRecord *host = record_of(census)->hosts[position];
    const struct incident_names *owned = &census->hosts[position].owned;
    struct incident_names bridges = {0};
    for (size_t i = 0; host->uplinks != NULL && i < host->uplinks->n_uplinks; i++) {
        if (host->uplinks->uplinks[i]->state == DROVER__UPLINK_STATE__UPLINK_STATE_DOWN) {
            incident_names_add(&bridges, host->uplinks->uplinks[i]->bridge);
        }
    }
    if (bridges.count == 0 || !is_online(census, position)) {
        return false;
    }
    incident->kind = INCIDENT_UPLINK_DOWN;
    incident->host = host->name;
    incident->critical = owned->count > 0;
    incident_set(incident->title, "Host %s has lost the uplink of %s", host->name, INCIDENT_NAMES(&bridges));
    incident_set(incident->outlook, incident->critical ? "Its VMs may be unreachable" : "No VM runs on it");
    if (incident->critical) {
        incident_add_line(&incident->impact, INCIDENT_MARK_CRITICAL, "On this host: %s.", INCIDENT_NAMES(owned));
    }
    if (host_grade_limit(record_of(census)) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE && incident->critical) {
        incident_add_line(&incident->steps, INCIDENT_MARK_WAITING,
                          "Migrate the VMs on that network, if their rules permit a host that has its uplink");
    }
    incident_set(incident->action, "Check the NIC, the cable and the switch port of %s.", host->name);
    incident_set(incident->command, "drover node health %s", host->name);
    return true;
}

static void add_evacuation(const struct census *census, size_t position, struct incident *incident)
{
    const Drover__HostRecord *host = record_of(census)->hosts[position];
    const struct incident_names *owned = &census->hosts[position].owned;
    Drover__HostGrade grade = host_grade_in_force(record_of(census), host);
    if (grade != DROVER__HOST_GRADE__HOST_GRADE_HEALTHY) {
        incident_add_line(&incident->steps, INCIDENT_MARK_OK, "Prefer other hosts for new VMs");
    }
    if (owned->count == 0) {
        incident_set(incident->outlook, "No VM runs on it");
    } else if (grade != DROVER__HOST_GRADE__HOST_GRADE_EVACUATE) {
        incident_set(incident->outlook, "Its VMs keep running there");
    } else if (host->grading->evacuation == DROVER__EVACUATION__EVACUATION_STUCK) {
        incident_set(incident->outlook, "Evacuation is blocked: action required");
        incident_add_line(&incident->steps, INCIDENT_MARK_WARNING, "Cannot migrate its VMs: %s",
                          host->grading->obstacle);
    } else {
        bool runs = host->grading->evacuation == DROVER__EVACUATION__EVACUATION_RUNNING;
        incident_set(incident->outlook, runs ? "Its VMs are migrating away" : "Its evacuation is queued");
        incident_add_line(&incident->steps, runs ? INCIDENT_MARK_RUNNING : INCIDENT_MARK_WAITING,
                          "Migrate its VMs to other hosts");
    }
}

bool host_incidents_failing(struct census *census, size_t position, struct incident *incident)
{
    const Drover__HostRecord *host = record_of(census)->hosts[position];
    const struct incident_names *owned = &census->hosts[position].owned;
    const Drover__Ailment *worst = host_grade_worst(host->health);
    for (size_t i = 0; worst == NULL && host->health != NULL && i < host->health->n_ailments; i++) {
        const Drover__Ailment *ailment = host->health->ailments[i];
        worst = ailment->urgent && !ailment->acknowledged ? ailment : NULL;
    }
    if (worst == NULL || !is_online(census, position)) {
        return false;
    }
    bool severe = worst->urgent || host_grade(host) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
    incident->kind = INCIDENT_HOST_FAILING;
    incident->host = host->name;
    incident->since_unix_ms = worst->since_unix_ms;
    incident_set(incident->title, "Host %s is %s: %s %s", host->name, severe ? "failing" : "degraded", worst->part,
                 worst->text);
    if (owned->count > 0) {
        incident_add_line(&incident->impact, INCIDENT_MARK_WARNING, "At risk: %s.", INCIDENT_NAMES(owned));
    }
    add_evacuation(census, position, incident);
    bool blocked = owned->count > 0 &&
                   host_grade_in_force(record_of(census), host) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE &&
                   host->grading->evacuation == DROVER__EVACUATION__EVACUATION_STUCK;
    incident_set(incident->action, "%s %s%s%s.", blocked ? "Unblock or shut down its VMs first. Then repair" : "Repair",
                 host->name, worst->advice[0] != '\0' ? ": " : "", worst->advice);
    incident_set(incident->command, "drover node health %s", host->name);
    return true;
}

static bool is_not_down(const void *owner, uint64_t host_id)
{
    const struct census *census = owner;
    return !status_view_host_is_down(census->availability.state, census->availability.view,
                                     cluster_state_host(census->availability.state, host_id));
}

/* Describes the drain if a running VM cannot leave the host. */
static bool describe_blocked_drain(const struct census *census, const Drover__HostRecord *host,
                                   struct incident *incident)
{
    const struct cluster_state *state = census->availability.state;
    const struct status_view *view = census->availability.view;
    const struct cluster_vms *vms = cluster_state_host_vms(state, host->host_id);
    const struct placement_view hosts = {is_not_down, census};
    struct incident_names blocked = {0};
    char first[INCIDENT_TEXT_SIZE], other[INCIDENT_TEXT_SIZE];
    for (size_t i = 0; i < vms->count; i++) {
        if (vms->at[i]->migration != NULL ||
            vms->at[i]->pending_migration != NULL) { /* it makes progress, which spares the planner */
            return false;
        }
    }
    CLEANUP(placement_plan_done) struct placement_plan plan = {0};
    drain_obstacle_plan(&plan, state, &hosts, host);
    for (size_t i = 0; i < vms->count; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        uint64_t host_id = 0, at_ms = 0;
        if (vm->owner_host_id == host->host_id && vm->started_epoch == vm->epoch && availability_is_wanted(vm) &&
            drain_obstacle_find(&plan, state, &hosts, vm, view->vm_report(view->owner, vm->vm_id, &host_id, &at_ms),
                                blocked.count == 0 ? first : other, INCIDENT_TEXT_SIZE)) {
            incident_names_add(&blocked, vm->spec->name);
        }
    }
    if (blocked.count == 0) {
        return false;
    }
    incident_set(incident->outlook, "The drain is blocked: action required");
    incident_add_line(&incident->steps, INCIDENT_MARK_WARNING, "Cannot migrate %s: %s", blocked.first[0], first);
    incident_set(incident->action, "Unblock or shut down %s. The drain then continues.", INCIDENT_NAMES(&blocked));
    incident_set(incident->command, "drover node show %s", host->name);
    return true;
}

/* Of an even number of voters, the one that shuts down gives up its vote first. */
static bool is_needed_for_quorum(const struct census *census, const Drover__HostRecord *host)
{
    const struct ha_votes *votes = &census->forecast->votes;
    const struct status_host_view *seen = status_view_host(census->availability.view, host->host_id);
    return record_of(census)->n_hosts > 1 && seen->votes && seen->usable &&
           votes->voters_up - 1 <= (votes->voters - 1) / 2;
}

bool host_incidents_maintenance(struct census *census, size_t position, struct incident *incident)
{
    const Drover__HostRecord *host = record_of(census)->hosts[position];
    const struct incident_names *owned = &census->hosts[position].owned;
    bool off = cluster_state_host_left(host), online = is_online(census, position) && census->availability.view->leads;
    if (host->ups_held || (!off && !cluster_state_host_empties(host))) {
        return false;
    }
    bool drains = online && owned->count > 0;
    const char *condition = drains ? "is entering maintenance mode" : "is in maintenance mode";
    if (!host->draining) {
        condition = off ? "is shut down" : "is shutting down";
    }
    incident->kind = INCIDENT_HOST_MAINTENANCE;
    incident->host = host->name;
    incident_set(incident->title, "Host %s %s%s", host->name, condition,
                 host->draining && off ? ", and shut down" : "");
    incident_set(incident->outlook, "Planned");
    incident_add_line(&incident->impact, INCIDENT_MARK_WARNING, "It starts no VMs, and is no failover target.");
    if (online && host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO && is_needed_for_quorum(census, host)) {
        incident_add_line(&incident->impact, INCIDENT_MARK_CRITICAL,
                          "Do not power off or reboot %s now: the cluster would lose quorum.", host->name);
    }
    if (drains && host->leaving <= DROVER__HOST_LEAVING__HOST_LEAVING_MOVE &&
        describe_blocked_drain(census, host, incident)) {
        return true;
    }
    if (drains) {
        incident_set(incident->outlook, "Planned: %s left on it", INCIDENT_COUNT(owned->count, "VM"));
        incident_add_line(&incident->steps, INCIDENT_MARK_RUNNING, "Migrate %s to other hosts", INCIDENT_NAMES(owned));
    } else if (owned->count == 0) {
        incident_set(incident->outlook, "Planned: no VM runs on it");
        incident_add_line(&incident->steps, INCIDENT_MARK_OK, "Its VMs have left");
    }
    if (host->draining && !off) {
        incident_set(incident->action, "Exit maintenance mode when the work on %s is done.", host->name);
        incident_set(incident->command, "drover node maintenance %s --off", host->name);
    } else {
        incident_set(incident->action, "Power %s on when the work is done. It rejoins automatically.", host->name);
        incident_set(incident->command, "drover node show %s", host->name);
    }
    return true;
}
