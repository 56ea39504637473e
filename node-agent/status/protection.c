/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/protection.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/bridges.h"
#include "consensus/state/monitor/host_files.h"
#include "consensus/state/network/network_reach.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/late_writes.h"
#include "fencing/death.h"
#include "fencing/power.h"
#include "fencing/timing.h"
#include "node-agent/status/availability.h"
#include "node-agent/status/status_view.h"

static bool is_usable(const void *owner, uint64_t host_id)
{
    const struct status_view *view = owner;
    return !view->leads || status_view_host(view, host_id)->usable; /* only the leader knows the leases */
}

__attribute__((format(printf, 3, 4))) static void set_inactive(struct protection *protection, const char *kind,
                                                               const char *format, ...)
{
    va_list values;
    va_start(values, format);
    (void)vsnprintf(protection->reason, sizeof(protection->reason), format, values); /* cut is fine */
    va_end(values);
    protection->state = PROTECTION_INACTIVE;
    protection->reason_kind = kind;
}

struct ha_votes protection_votes(const struct cluster_state *state, const struct status_view *view)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct ha_votes votes = {.leads = view->leads};
    for (size_t i = 0; i < record->n_hosts; i++) {
        const struct status_host_view *seen = status_view_host(view, record->hosts[i]->host_id);
        votes.voters += seen->votes;
        votes.voters_up += seen->votes && seen->usable && record->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP;
    }
    /* A host that decides alone, because the others are shut down, is not a cluster of one host. */
    votes.voters = votes.voters > 1 ? votes.voters : (unsigned)record->n_hosts;
    return votes;
}

/* ---- causes in words ---- */

/* `text` follows the name of the host that the cause is about, and is followed by its detail. */
static const struct {
    const char *kind, *text, *remedy;
} causes[] = {
    [HA_CAUSE_NO_HOST] = {"placement", "no other host is available", "Add a host, or bring all hosts online."},
    [HA_CAUSE_RULE] = {"placement", "is excluded by the VM's host rules",
                       "Allow a second host in the VM's host rules."},
    [HA_CAUSE_NO_REPLICA] = {"placement", "lacks an in-sync replica of its disks",
                             "Move the replicas of all the VM's disks to the same two hosts."},
    [HA_CAUSE_OFFLINE] = {"placement", "is offline", "Bring all hosts online."},
    [HA_CAUSE_MAINTENANCE] = {"placement", "is in maintenance mode or shutting down", "Exit maintenance mode."},
    [HA_CAUSE_MACHINE] = {"placement", "does not support its machine version", "Update all hosts."},
    [HA_CAUSE_CPU_MODEL] = {"placement", "lacks features of its CPU model", "Choose a lower --cpu-model."},
    [HA_CAUSE_CPU_AFFINITY] = {"placement", "lacks the CPUs of its CPU affinity", "Change the VM's --cpu-affinity."},
    [HA_CAUSE_FILE] = {"file", "lacks ", "Provide the file at the same path on the other hosts."},
    [HA_CAUSE_BRIDGE] = {"bridge", "lacks ", "Create the bridge on the other hosts ('drover node bridge')."},
    [HA_CAUSE_NETWORK] = {"bridge", "is not connected to ", "Check the switch ports ('drover network check')."},
    [HA_CAUSE_START_FAILED] = {"placement",
                               "has failed to start it: ", "Fix the cause, then migrate the VM to that host once."},
    [HA_CAUSE_MEMORY] = {"placement", "would have too little free memory",
                         "Stop a VM, add memory, or raise the VM's --ha-priority."},
    [HA_CAUSE_DEVICE] = {"device", "a hot-plugged device is not attached yet: ", "Wait for the device, or remove it."},
    [HA_CAUSE_SITE] = {"site", "the other site may be running it", "Check the link to the other site."},
    [HA_CAUSE_SINGLE_REPLICA] = {"replica", "", "Give each disk two in-sync replicas ('drover disk list')."},
    [HA_CAUSE_LOCAL_DISK] = {"local_disk", "a disk is a local file on ", "Give the VM replicated or shared disks."},
    [HA_CAUSE_LATE_WRITES] = {"late_writes", "", NULL},
};

/* A kept forecast may be older than the state, so both functions expect that the cause is gone. */
static void detail_of_host(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                           const Drover__HostRecord *host, enum ha_cause cause, char ret_text[LIMIT_PATH_SIZE])
{
    const Drover__VmFailure *failure = record_failure(vm, host->host_id);
    if (cause == HA_CAUSE_FILE && !host_files_missing(record, host, vm->spec, ret_text)) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "a file");
    } else if (cause == HA_CAUSE_BRIDGE) {
        const Drover__NicSpec *nic = bridges_missing(host, vm->spec);
        const char *name = nic != NULL ? bridges_of_nic(host, nic) : "";
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "%s%s", name[0] != '\0' ? "bridge " : "a bridge", name);
    } else if (cause == HA_CAUSE_NETWORK) {
        const Drover__Network *network = network_reach_lacking(record, host, vm->spec);
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "%s%s", network != NULL ? "network " : "a network",
                       network != NULL ? network->name : "");
    } else if (cause == HA_CAUSE_START_FAILED && failure != NULL) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "%s", REASON_TEXT(failure, reason));
    }
}

static void detail_of_vm(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                         const Drover__HostRecord *owner, enum ha_cause cause, char ret_text[LIMIT_PATH_SIZE])
{
    const Drover__DiskRecord *disk = cause == HA_CAUSE_SINGLE_REPLICA ? ha_single_disk(record, vm) : NULL;
    const Drover__HostRecord *failed = disk != NULL ? disk_unsound_host(record, disk) : NULL;
    const char *device = cause == HA_CAUSE_DEVICE ? ha_untried_device(vm, owner) : NULL;
    if (failed != NULL) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE,
                       "disk %s has only one in-sync replica: the storage of %s is unavailable", disk->name,
                       failed->name);
    } else if (disk != NULL && disk->shared != NULL && disk->shared->stored_bytes == 0) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "disk %s is still being created", disk->name);
    } else if (disk != NULL && disk->shared != NULL) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "no other host reaches the pool of disk %s", disk->name);
    } else if (disk != NULL) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "disk %s has only one in-sync replica", disk->name);
    } else if (device != NULL || cause == HA_CAUSE_LOCAL_DISK) {
        (void)snprintf(ret_text, LIMIT_PATH_SIZE, "%s", device != NULL ? device : owner->name);
    } else if (cause == HA_CAUSE_LATE_WRITES && vm->late_writes != NULL) {
        late_writes_explain(record, vm, ret_text, LIMIT_PATH_SIZE);
    }
}

bool protection_is_stranded(const struct cluster_state *state, const struct protection_forecast *forecast,
                            const Drover__VmRecord *vm, struct protection *ret_protection)
{
    const struct failover_stranded *stranded = failover_find(&forecast->failover, vm->vm_id);
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    if (stranded == NULL || owner == NULL) {
        return false;
    }
    const Drover__HostRecord *host = cluster_state_host(state, stranded->host_id);
    const char *kind = causes[stranded->cause].kind, *text = causes[stranded->cause].text;
    const Drover__HostRecord *second =
        cluster_state_host(state, placement_replicas_source(cluster_state_view(state), vm));
    if (stranded->cause == HA_CAUSE_MAINTENANCE && second != NULL && second != owner && second->draining) {
        set_inactive(ret_protection, kind, "its second replica is on %s, which is in maintenance mode", second->name);
        ret_protection->remedy = "Exit maintenance mode, or move that host's replicas away ('drover node maintenance "
                                 "HOST --replicas').";
        return true;
    }
    char detail[LIMIT_PATH_SIZE] = "";
    if (host != NULL) {
        struct ha_released copy;
        detail_of_host(cluster_state_view(state), ha_release(vm, &copy), host, stranded->cause, detail);
        set_inactive(ret_protection, kind, "no other host can run it: %s %s%s", host->name, text, detail);
    } else {
        detail_of_vm(cluster_state_view(state), vm, owner, stranded->cause, detail);
        set_inactive(ret_protection, kind, "%s%s", text, detail);
    }
    ret_protection->remedy = causes[stranded->cause].remedy;
    return true;
}

/* ---- the cluster ---- */

static void describe_limit(const struct cluster_state *state, struct protection_forecast *forecast)
{
    const struct failover_forecast *failover = &forecast->failover;
    const Drover__VmRecord *vm = cluster_state_vm(state, failover->limit.vm_id);
    enum ha_cause cause = failover->limit.cause;
    struct protection protection = {0};
    char hosts[100] = "";
    for (unsigned i = 0; i < FAILOVER_LOSSES_MAX && failover->limit_host_ids[i] != 0; i++) {
        size_t used = strlen(hosts);
        (void)snprintf(hosts + used, sizeof(hosts) - used, "%s%.63s", i == 0 ? "" : " and ",
                       cluster_state_host(state, failover->limit_host_ids[i])->name);
    }
    if (cause == HA_CAUSE_LATE_WRITES) {
        (void)snprintf(forecast->verdict.limit, HA_WHY_SIZE,
                       "the storage of VM '%.63s' requires a fence agent for host %s", vm->spec->name, hosts);
    } else if ((cause == HA_CAUSE_SINGLE_REPLICA || cause == HA_CAUSE_LOCAL_DISK) &&
               protection_is_stranded(state, forecast, vm, &protection)) {
        (void)snprintf(forecast->verdict.limit, HA_WHY_SIZE, "VM '%.63s': %.160s", vm->spec->name, protection.reason);
    } else if (cause != HA_CAUSE_NONE) {
        (void)snprintf(forecast->verdict.limit, HA_WHY_SIZE, "no host could restart VM '%.63s' if %s %s lost",
                       vm->spec->name, hosts, failover->losses == 0 ? "is" : "are");
    }
}

static const char *quorum_advice(const Drover__ClusterState *record, const struct ha_votes *votes)
{
    if (votes->leads && task_record_cluster_is_held(record)) {
        return "the cluster is shut down";
    }
    if (votes->voters <= 2) {
        return votes->voters == 2 ? "two hosts lose quorum when one fails: add a third host or a witness"
                                  : "the cluster has only one host: add two more, or one host and a witness";
    }
    return votes->leads ? "one more host failure would lose quorum: bring the offline hosts back"
                        : "the cluster currently has no leader";
}

static void judge_cluster(const struct cluster_state *state, struct protection_forecast *forecast)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct ha_verdict *verdict = &forecast->verdict;
    *verdict = (struct ha_verdict){.why_kind = ""};
    if (protection_quorum_reason(state, forecast) != NULL) {
        verdict->why_kind = "quorum";
        (void)snprintf(verdict->why, HA_WHY_SIZE, "%s", quorum_advice(record, &forecast->votes));
        return;
    }
    describe_limit(state, forecast);
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (protection_lacks_fencing(state, record->hosts[i])) {
            verdict->why_kind = "fencing";
            (void)snprintf(verdict->why, HA_WHY_SIZE, "host %s: " HA_UNPROVABLE, record->hosts[i]->name);
            return;
        }
    }
    verdict->losses = forecast->failover.losses;
    if (verdict->losses == 0) {
        verdict->why_kind = forecast->failover.limit.cause == HA_CAUSE_LATE_WRITES ? "fencing" : "placement";
        memcpy(verdict->why, verdict->limit, HA_WHY_SIZE);
    }
}

int protection_forecast(const struct cluster_state *state, const struct status_view *view,
                        struct protection_forecast *ret_forecast)
{
    const struct placement_view usable = {is_usable, view};
    const struct ha_votes votes = ret_forecast->votes = protection_votes(state, view);
    unsigned spare =
        protection_quorum_reason(state, ret_forecast) == NULL ? votes.voters_up - (votes.voters / 2 + 1) : 0;
    int rv = failover_forecast(state, &usable, spare, &ret_forecast->failover);
    if (rv == 0) {
        judge_cluster(state, ret_forecast);
    }
    return rv;
}

const char *protection_quorum_reason(const struct cluster_state *state, const struct protection_forecast *forecast)
{
    const struct ha_votes *votes = &forecast->votes;
    if (!votes->leads) {
        return "quorum is lost";
    }
    if (votes->voters_up <= votes->voters / 2 + 1 && task_record_cluster_is_held(cluster_state_view(state))) {
        return "the cluster is shut down";
    }
    if (cluster_state_view(state)->n_hosts < 3) {
        return "the cluster has fewer than three hosts";
    }
    return votes->voters_up <= votes->voters / 2 + 1 ? "another host failure would lose quorum" : NULL;
}

void protection_of_vm(const struct cluster_state *state, const struct status_view *view,
                      const struct protection_forecast *forecast, const Drover__VmRecord *vm,
                      struct protection *ret_protection)
{
    const Drover__HostRecord *host = cluster_state_host(state, vm->owner_host_id);
    *ret_protection =
        (struct protection){.state = vm->spec->ha ? PROTECTION_ENABLED : PROTECTION_OFF, .reason_kind = ""};
    if (!vm->spec->ha || !availability_is_wanted(vm) || host == NULL) {
        return;
    }
    /* The host of this VM has failed already, and the quorum has survived that. */
    bool fails_over = view->leads && status_view_host_is_down(state, view, host);
    const char *quorum = fails_over ? NULL : protection_quorum_reason(state, forecast);
    if (quorum != NULL) {
        set_inactive(ret_protection, "quorum", "%s", quorum);
    } else if (protection_lacks_fencing(state, host)) {
        set_inactive(ret_protection, "fencing", "no fencing on %s", host->name);
    } else if (!protection_is_stranded(state, forecast, vm, ret_protection)) {
        ret_protection->state = PROTECTION_ACTIVE;
    }
    if (vm->late_writes != NULL && ret_protection->reason_kind[0] == '\0') {
        ret_protection->reason_kind = "late_writes";
        late_writes_explain(cluster_state_view(state), vm, ret_protection->reason, sizeof(ret_protection->reason));
    }
}

const char *protection_state_name(enum protection_state state)
{
    static const char *const names[] = {[PROTECTION_OFF] = "off",
                                        [PROTECTION_ENABLED] = "enabled",
                                        [PROTECTION_ACTIVE] = "active",
                                        [PROTECTION_INACTIVE] = "inactive"};
    return names[state];
}

uint32_t protection_fencing_ms(const struct cluster_state *state, const Drover__HostRecord *host)
{
    struct timing timing;
    struct error err;
    if (timing_from_lease(cluster_state_view(state)->lease_ms, &timing, &err) != 0) {
        return 0;
    }
    if (death_watchdog_armed(&timing, host)) {
        return timing_proof_ms(&timing, (uint32_t)host->watchdog_ms);
    }
    return power_proven(host) ? timing_power_off_ms(&timing) : 0;
}

bool protection_lacks_fencing(const struct cluster_state *state, const Drover__HostRecord *host)
{
    return !host->witness && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           protection_fencing_ms(state, host) == 0;
}
