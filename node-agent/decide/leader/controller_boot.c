/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hosts that stay off after a shutdown. Their VMs start elsewhere, or raise an alert.
 *
 * A cluster shutdown ends when a quorum has booted, but a witness often stays on. So it also ends when the hosts that
 * have not booted are all unreachable: none is then left whose power the administrator is about to cut. Placement
 * still starts a VM only on replicas that are in sync.
 */
#include <stdio.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/task/shutdown.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/decide/leader/controller_private.h"

#define OTHERS_MS    300000u /* by which the boot times of servers differ */
#define REBOOT_MS    600000u /* a host that is rebooted raises no alert */
#define QUIET_LEASES 2u      /* for hosts to report up, and to activate their disks */
#define ALERTS_MAX   32u     /* per host and look */

static void track(uint64_t *since_ms, bool holds, uint64_t now_ms)
{
    *since_ms = !holds ? 0 : *since_ms != 0 ? *since_ms : now_ms;
}

static bool has_lasted(uint64_t since_ms, uint64_t limit_ms, uint64_t now_ms)
{
    return since_ms != 0 && now_ms - since_ms >= limit_ms;
}

static bool is_unreachable(const struct controller *controller, uint64_t host_id)
{
    return host_id != controller->own_host_id && controller->ops->is_unreachable != NULL &&
           controller->ops->is_unreachable(controller->owner, host_id);
}

bool controller_boot_is_quiet(const struct controller *controller, uint64_t now_ms)
{
    const struct controller_boot *boot = &controller->boot;
    if (boot->down) {
        return boot->alone_ms != 0 || !has_lasted(boot->booted_ms, OTHERS_MS, now_ms);
    }
    return boot->up_ms != 0 && now_ms - boot->up_ms < (uint64_t)QUIET_LEASES * controller->timing.lease_ms;
}

bool controller_boot_delays_starts(const struct controller *controller, const struct cluster_state *state,
                                   uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    bool recent = controller->boot.up_ms != 0 && now_ms - controller->boot.up_ms < controller->timing.lease_ms;
    for (size_t i = 0; recent && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (!host->witness && !cluster_state_host_empties(host) && !is_unreachable(controller, host->host_id) &&
            !controller_host_usable(controller, host->host_id, now_ms)) {
            return true;
        }
    }
    return false;
}

static void look_at_hold(struct controller *controller, const Drover__ClusterState *record, uint64_t now_ms)
{
    Drover__ClusterResume order = DROVER__CLUSTER_RESUME__INIT;
    bool booted = false, one_is_on = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        bool has_booted = !host->witness && host->shutdown_hold == SHUTDOWN_HOLD(BOOTED);
        bool is_on = !host->witness && !is_unreachable(controller, host->host_id);
        booted |= has_booted;
        one_is_on |= is_on && !has_booted;
        order.host_id = is_on && has_booted ? host->host_id : order.host_id;
    }
    track(&controller->boot.booted_ms, booted, now_ms);
    track(&controller->boot.alone_ms, order.host_id != 0 && !one_is_on, now_ms);
    if (has_lasted(controller->boot.alone_ms, OTHERS_MS, now_ms)) {
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_CLUSTER_RESUME;
        command.cluster_resume = &order;
        (void)controller_propose(controller, &command); /* the next look repeats a lost one */
    }
}

/* VMs without HA keep their host, so the search for one never reports them. */
static void tell_stranded(struct controller *controller, const struct cluster_state *state,
                          const Drover__HostRecord *host)
{
    static const char *const ends[] = {"vm.started", "vm.wanted", NULL};
    const struct cluster_vms *vms = cluster_state_host_vms(state, host->host_id);
    char why[ERROR_TEXT_SIZE];
    if (task_record_cluster_is_held(cluster_state_view(state))) {
        (void)snprintf(why, sizeof(why), "too few hosts have booted: run 'drover cluster shutdown --undo'");
    } else {
        (void)snprintf(why, sizeof(why),
                       "HA is off, and host '%s' is shut down: boot it, or run 'drover node fence %s --confirm-off'",
                       host->name, host->name);
    }
    for (size_t i = 0, told = 0; i < vms->count && told < ALERTS_MAX; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        const struct controller_subject subject = {.vm_id = vm->vm_id};
        if (vm->owner_host_id == host->host_id && controller_wants_host(vm) &&
            !controller_is_told(state, "vm.waiting", subject, ends)) {
            controller_event(controller, EVENT_VM_WAITING, subject,
                             EVENT_ARGUMENTS(.vm = vm->spec->name, .reason = why));
            told++;
        }
    }
}

void controller_boot(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct controller_boot *boot = &controller->boot;
    bool down = shutdown_covers_cluster(record);
    if (down != boot->down) {
        *boot = (struct controller_boot){.down = down, .up_ms = down ? 0 : now_ms};
    }
    if (now_ms < boot->look_ms) {
        return;
    }
    boot->look_ms = now_ms + controller->timing.lease_ms;
    look_at_hold(controller, record, now_ms);
    for (size_t i = 0; i < record->n_hosts; i++) {
        struct controller_host *host = controller_host_get(controller, record->hosts[i]->host_id);
        if (host == NULL) {
            continue;
        }
        track(&host->off_ms, cluster_state_host_left(record->hosts[i]) && !controller_boot_is_quiet(controller, now_ms),
              now_ms);
        if (has_lasted(host->off_ms, REBOOT_MS, now_ms)) {
            tell_stranded(controller, state, record->hosts[i]);
        }
    }
}
