/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/protection.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_loss.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/late_writes.h"
#include "fencing/death.h"
#include "fencing/power.h"
#include "fencing/timing.h"
#include "node-agent/status/availability.h"
#include "node-agent/status/status_view.h"

static bool is_usable(const void *owner, uint64_t host_id)
{
    return status_view_host(owner, host_id)->usable;
}

static int compare_ids(const void *left, const void *right)
{
    uint64_t one = *(const uint64_t *)left, other = *(const uint64_t *)right;
    return (one > other) - (one < other);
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

int protection_forecast(const struct cluster_state *state, const struct status_view *view,
                        struct protection_forecast *ret_forecast)
{
    const struct placement_view usable = {is_usable, view};
    ret_forecast->votes = protection_votes(state, view);
    ret_forecast->stranded_count = 0;
    ha_judge(state, &usable, &ret_forecast->votes, &ret_forecast->verdict);
    if (!view->leads || ret_forecast->verdict.losses > 0 || cluster_state_view(state)->n_hosts == 1) {
        return 0;
    }
    return placement_loss_stranded(state, &usable, ret_forecast->stranded_ids, &ret_forecast->stranded_count);
}

bool protection_is_stranded(const struct protection_forecast *forecast, uint64_t vm_id)
{
    return bsearch(&vm_id, forecast->stranded_ids, forecast->stranded_count, sizeof(vm_id), compare_ids) != NULL;
}

const char *protection_quorum_reason(const struct cluster_state *state, const struct protection_forecast *forecast)
{
    const struct ha_votes *votes = &forecast->votes;
    if (!votes->leads) {
        return "quorum is lost";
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
    const Drover__DiskRecord *single = ha_single_disk(cluster_state_view(state), vm);
    if (quorum != NULL) {
        set_inactive(ret_protection, "quorum", "%s", quorum);
    } else if (host->state == DROVER__HOST_STATE__HOST_STATE_UP && !placement_loss_provable(host)) {
        set_inactive(ret_protection, "fencing", "no fencing on %s", host->name);
    } else if (late_writes_block_failover(cluster_state_view(state), vm)) {
        ret_protection->state = PROTECTION_INACTIVE;
    } else if (ha_local_disk(vm) != NULL) {
        set_inactive(ret_protection, "local_disk", "a disk is a local file on %s", host->name);
    } else if (single != NULL) {
        set_inactive(ret_protection, "replica", "disk %s has only one in-sync replica", single->name);
    } else if (protection_is_stranded(forecast, vm->vm_id)) {
        set_inactive(ret_protection, "placement", "no other host has the capacity or is allowed to run it");
    } else {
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
