/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries out overload relief (consensus/placement/relief.h). Each turn begins one migration, or those of one group,
 * and the next one plans again, so that every migration is checked against the failover capacity that the earlier ones have left.
 */
#include <stdio.h>

#include "base/cleanup.h"
#include "consensus/placement/relief.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/record.h"
#include "consensus/state/update/update.h"
#include "node-agent/decide/cluster/load_watch.h"
#include "node-agent/decide/leader/controller_private.h"

#define RELIEF_LEVEL     3u
#define BUSY_PERIOD_MS   2000u /* while migrations remain to begin */
#define IDLE_PERIOD_MS   10000u
#define WARN_AFTER_MS    60000u /* in which a host that was relieved has measured that */
#define WARN_AGAIN_MS    (UINT64_C(24) * 3600 * 1000)
#define LONG_STUCK_MS    900000u /* an overload that has lasted so long may outlast a replica move */
#define MEASUREMENT_SIZE 80

struct survey {
    const struct controller *controller;
    const struct load_watch *watch;
    uint64_t now_ms;
    const Drover__ClusterState *record;
};

static bool has_lease(const void *owner, uint64_t host_id)
{
    const struct survey *survey = owner;
    return controller_host_usable(survey->controller, host_id, survey->now_ms);
}

static bool measured(const void *owner, uint64_t vm_id, struct relief_vm *ret_vm)
{
    const struct survey *survey = owner;
    return load_watch_vm(survey->watch, vm_id, survey->now_ms, ret_vm);
}

static uint64_t cost(const void *owner, const Drover__VmRecord *vm)
{
    const struct survey *survey = owner;
    struct relief_vm load;
    uint64_t host_id = 0, at_ms = 0;
    if (vm->spec->container || vm->spec->no_balance || vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING ||
        !measured(owner, vm->vm_id, &load) || !controller_may_move(survey->controller, vm) ||
        pool_move_of_vm(survey->record, vm->vm_id) != NULL) {
        return RELIEF_NEVER;
    }
    return controller_move_cost(vm, controller_observed(survey->controller, vm->vm_id, &host_id, &at_ms));
}

static uint32_t find_long_stuck(const struct controller *controller, const Drover__ClusterState *record,
                                uint64_t now_ms)
{
    uint32_t hosts = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const struct controller_host *host = controller_host_find(controller, record->hosts[i]->host_id);
        hosts |= (uint32_t)(host != NULL && host->overloaded_ms != 0 && now_ms - host->overloaded_ms >= LONG_STUCK_MS)
                 << i;
    }
    return hosts;
}

int controller_relief_advise(const struct controller *controller, const struct cluster_state *state,
                             const struct load_watch *watch, uint64_t now_ms, struct relief_advice *ret_advice)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    bool any = false;
    *ret_advice = (struct relief_advice){0};
    for (size_t i = 0; i < record->n_hosts; i++) {
        ret_advice->hosts[i] = load_watch_host(watch, record->hosts[i]->host_id, now_ms);
        ret_advice->scarce[i] = RELIEF_RESOURCES;
        for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
            any = any || ret_advice->hosts[i].sustained[resource];
        }
    }
    if (!any || record->level < RELIEF_LEVEL) {
        return 0;
    }
    CLEANUP(placement_plan_done) struct placement_plan pending = {0};
    const struct survey survey = {controller, watch, now_ms, cluster_state_view(state)};
    const struct relief_view view = {.hosts = {has_lease, &survey},
                                     .pending = &pending,
                                     .measured = measured,
                                     .cost = cost,
                                     .owner = &survey,
                                     .now_unix_ms = controller_clock(controller, state, now_ms),
                                     .long_stuck = find_long_stuck(controller, record, now_ms)};
    controller_plan_add_all(controller, state, now_ms, &pending);
    int rv = controller_plan_solve(controller, state, now_ms, &pending);
    return rv != 0 ? rv : relief_advise(state, &view, ret_advice);
}

static bool is_automatic(const Drover__ClusterState *record)
{
    return record->balance == DROVER__BALANCE__BALANCE_AUTO || record->balance == DROVER__BALANCE__BALANCE_ON;
}

const char *controller_relief_hold(const Drover__ClusterState *record)
{
    if (!is_automatic(record) && !record->balance_now) {
        return record->balance == DROVER__BALANCE__BALANCE_OFF
                   ? "load balancing is off: 'drover cluster balance --now' migrates VMs once"
                   : "load balancing only suggests migrations: 'drover cluster balance --now' starts them";
    }
    if (update_plan_open(record) != NULL) {
        return "no VM migrates for its load during an update: see 'drover cluster update --status'";
    }
    return selftest_is_running(record->selftest) ? "no VM migrates for its load during the self-test" : NULL;
}

static int percent(double share)
{
    return share < 1 ? (int)(share * 100 + 0.5) : 100;
}

static const char *describe(const Drover__HostRecord *record, const struct relief_host *host,
                            enum relief_resource resource, char ret_text[MEASUREMENT_SIZE])
{
    static const char *const names[RELIEF_RESOURCES] = {"a CPU", "memory", "disk I/O"};
    if (host->has_pressure) {
        (void)snprintf(ret_text, MEASUREMENT_SIZE, "VMs wait for %s %d %% of the time", names[resource],
                       percent(host->pressure[resource]));
    } else {
        (void)snprintf(ret_text, MEASUREMENT_SIZE, "its CPUs are %d %% busy", percent(host->cpus / record->cpus));
    }
    return ret_text;
}

static unsigned moves_from(const struct cluster_state *state, uint64_t host_id)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    unsigned count = 0;
    for (size_t i = 0; i < vms->count; i++) {
        count += vms->at[i]->owner_host_id == host_id;
    }
    return count;
}

static bool begin(struct controller *controller, const struct cluster_state *state, const struct relief_advice *advice,
                  const struct relief_move *move, uint64_t now_ms)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, move->vm_id);
    const Drover__HostRecord *source = cluster_state_host(state, vm->owner_host_id);
    const struct relief_host *load = &advice->hosts[record_host_position(cluster_state_view(state), source->host_id)];
    struct controller_departure departure = {.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_OVERLOAD};
    char text[MEASUREMENT_SIZE];
    (void)snprintf(departure.why, sizeof(departure.why),
                   "its host is overloaded (%s). To undo: 'drover vm migrate %.63s --to %.63s'. %s",
                   describe(source, load, move->resource, text), vm->spec->name, source->name,
                   is_automatic(cluster_state_view(state)) ? "To turn this off: 'drover cluster balance --mode suggest'"
                                                           : "Requested with 'drover cluster balance --now'");
    return controller_migrate(controller, state, vm, move->to_host_id, &departure, now_ms);
}

/* Should a partner fail to follow, the repair of affinity rules reunites the group. */
static bool begin_group(struct controller *controller, const struct cluster_state *state,
                        const struct relief_advice *advice, const struct relief_move *moves, uint64_t now_ms)
{
    unsigned count = moves->group_count, begun = 0;
    if (moves_from(state, cluster_state_vm(state, moves->vm_id)->owner_host_id) + count > CONTROLLER_MOVES_PER_HOST ||
        controller_moves_to(state, moves->to_host_id) + count > CONTROLLER_MOVES_PER_HOST) {
        return false;
    }
    while (begun < count && begin(controller, state, advice, &moves[begun], now_ms)) {
        begun++;
    }
    return begun > 0;
}

/* Once a day for each host, and only on the kernel's own word that VMs wait. */
static void warn(struct controller *controller, const struct cluster_state *state, const struct relief_advice *advice,
                 size_t at, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const char *hold = controller_relief_hold(record);
    struct controller_host *host = controller_host_get(controller, record->hosts[at]->host_id);
    if (host == NULL) {
        return;
    }
    if (advice->scarce[at] == RELIEF_RESOURCES || !advice->hosts[at].has_pressure ||
        (hold == NULL && !advice->stuck[at])) {
        host->overloaded_ms = 0;
        return;
    }
    host->overloaded_ms = host->overloaded_ms != 0 ? host->overloaded_ms : now_ms;
    char text[MEASUREMENT_SIZE];
    (void)snprintf(host->overload, sizeof(host->overload), "%s, and %s",
                   describe(record->hosts[at], &advice->hosts[at], advice->scarce[at], text),
                   advice->stuck[at] ? "no permitted migration would help: see 'drover cluster balance'" : hold);
    if (now_ms - host->overloaded_ms < WARN_AFTER_MS || now_ms < host->overload_quiet_ms) {
        return;
    }
    host->overload_quiet_ms = now_ms + WARN_AGAIN_MS;
    controller_event(controller, EVENT_HOST_OVERLOADED, (struct controller_subject){.host_id = host->host_id},
                     EVENT_ARGUMENTS(.host = record->hosts[at]->name, .reason = host->overload));
}

const char *controller_relief_overload(const struct controller *controller, uint64_t host_id)
{
    for (unsigned i = 0; i < controller->host_count; i++) {
        if (controller->hosts[i].host_id == host_id && controller->hosts[i].overloaded_ms != 0) {
            return controller->hosts[i].overload;
        }
    }
    return NULL;
}

uint32_t controller_relieve(struct controller *controller, const struct cluster_state *state,
                            const struct load_watch *watch, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct relief_advice advice;
    if (now_ms < controller->relief_ms) {
        return (uint32_t)(controller->relief_ms - now_ms);
    }
    controller->relief_ms = now_ms + IDLE_PERIOD_MS;
    /* Without the cluster's time, the rest of a VM after its last migration cannot be judged. */
    if (!controller_leads(controller) || controller_clock(controller, state, now_ms) == 0 ||
        controller_relief_advise(controller, state, watch, now_ms, &advice) != 0) {
        return IDLE_PERIOD_MS;
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        warn(controller, state, &advice, i, now_ms);
    }
    bool waits = controller_relief_hold(record) != NULL || controller_flights(controller) > 0;
    for (unsigned i = 0; !waits && i < advice.move_count; i++) {
        if (begin_group(controller, state, &advice, &advice.moves[i], now_ms)) {
            controller->relief_ms = now_ms + BUSY_PERIOD_MS;
            break;
        }
    }
    return (uint32_t)(controller->relief_ms - now_ms);
}
