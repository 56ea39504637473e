/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hosts that ask for a lease and cannot use it: their log lags, or their storage pool does not answer. The leader withholds
 * the lease where that brings a VM back, and the usual proof of death follows (docs/internals/safety.md, "A stalled host"). The
 * leader decides, because the stalled host's own state is out of date.
 */
#include <stdio.h>

#include "base/err.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/late_writes.h"
#include "fencing/death.h"
#include "fencing/power.h"
#include "node-agent/decide/leader/controller_private.h"

struct moment {
    const struct controller *controller;
    const struct cluster_state *state;
    uint64_t now_ms;
};

static const Drover__HostStall *stall_of(const struct controller_host *host)
{
    return host != NULL && host->report != NULL ? host->report->stall : NULL;
}

/* Whether a majority of the voters is there and can write the log. */
static bool log_advances(const struct moment *at)
{
    const struct controller *controller = at->controller;
    uint64_t voters[LIMIT_HOSTS];
    unsigned count = controller->ops->voters(controller->owner, voters, LIMIT_HOSTS);
    unsigned writing = 0;
    for (unsigned i = 0; i < count && i < LIMIT_HOSTS; i++) {
        const Drover__HostStall *stall = stall_of(controller_host_find(controller, voters[i]));
        writing += controller_host_silent_ms(controller, voters[i], at->now_ms) <= controller->timing.lease_ms &&
                   (stall == NULL || (stall->log[0] == '\0' && !stall->behind));
    }
    return writing > count / 2;
}

static bool is_sound(const void *owner, uint64_t host_id)
{
    const struct moment *at = owner;
    return controller_host_usable(at->controller, host_id, at->now_ms) &&
           stall_of(controller_host_find(at->controller, host_id)) == NULL;
}

static bool is_wanted(const Drover__VmRecord *vm)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
}

/* Whether the VM is down because of the stall, and the host's death would release it. */
static bool is_affected(const Drover__HostStall *stall, const Drover__VmRecord *vm)
{
    bool down = stall->behind;
    for (size_t i = 0; i < stall->n_stranded_vm_ids && !down; i++) {
        down = stall->stranded_vm_ids[i] == vm->vm_id;
    }
    return down && vm->spec->ha && is_wanted(vm);
}

static bool can_start_elsewhere(const struct moment *at, const Drover__VmRecord *vm, uint64_t host_id)
{
    if (vm->owner_host_id != host_id) {
        return is_sound(at, vm->owner_host_id); /* it migrates to the stalled host, and falls back to its source */
    }
    const struct placement_view view = {.usable = is_sound, .owner = at};
    struct error err = {0};
    return placement_choose(at->state, &view, vm, host_id, &err) != 0;
}

static bool can_fail_over(const struct moment *at, const Drover__VmRecord *vm, const Drover__HostRecord *host)
{
    return vm->spec->ha && (power_proven(host) || !late_writes_from(vm, host->host_id)) &&
           can_start_elsewhere(at, vm, host->host_id);
}

/* The replicated pools of the VM's disks, with one bit for each pool_slot(). */
static unsigned pools_of(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    unsigned pools = 0;
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(record, vm->spec->disks[i]->disk_id);
        pools |= disk != NULL && disk->shared == NULL ? 1u << pool_slot(record, disk->pool_id) : 0;
    }
    return pools;
}

/* The pools that report a problem. If none of them explains the stall, also all pools of the stranded VMs. */
static unsigned failed_pools(const Drover__ClusterState *record, const Drover__HostRecord *host,
                             const struct cluster_vms *vms, const Drover__HostStall *stall)
{
    unsigned reported = 0, stranded = 0;
    for (size_t i = 0; i < pool_count(record); i++) {
        const Drover__PoolRecord *pool = pool_at(record, i);
        if (!pool_is_shared(pool) && !pool_works_on(host, pool->pool_id)) {
            reported |= 1u << pool_slot(record, pool->pool_id);
        }
    }
    for (size_t i = 0; i < vms->count; i++) {
        stranded |= is_affected(stall, vms->at[i]) ? pools_of(record, vms->at[i]) : 0;
    }
    return (reported & stranded) != 0 ? reported : reported | stranded;
}

/*
 * A VM that does not need a failed pool keeps working, and would stop with the lease or with a reset. That is accepted only
 * for one in another replicated pool that fails over too.
 */
static bool has_bystander(const struct moment *at, const Drover__HostRecord *host, const struct cluster_vms *vms,
                          const Drover__HostStall *stall)
{
    const Drover__ClusterState *record = cluster_state_view(at->state);
    unsigned failed = failed_pools(record, host, vms, stall);
    bool found = false;
    for (size_t i = 0; i < vms->count && !found; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        unsigned pools = pools_of(record, vm);
        bool works = is_wanted(vm) && (pools & failed) == 0 && !is_affected(stall, vm);
        found = works && (pools == 0 || !can_fail_over(at, vm, host));
    }
    return found;
}

static bool is_other_withheld(const struct moment *at, uint64_t host_id)
{
    bool found = false;
    for (unsigned i = 0; i < at->controller->host_count && !found; i++) {
        const struct controller_host *other = &at->controller->hosts[i];
        const Drover__HostRecord *record = cluster_state_host(at->state, other->host_id);
        found = other->host_id != host_id && other->stall.verdict == CONTROLLER_STALL_WITHHELD && record != NULL &&
                record->state == DROVER__HOST_STATE__HOST_STATE_UP;
    }
    return found;
}

static enum controller_stall_verdict judge(const struct moment *at, const Drover__HostRecord *record,
                                           const Drover__HostStall *stall)
{
    const struct cluster_vms *vms = cluster_state_host_vms(at->state, record->host_id);
    bool affected = false;
    bool movable = false;
    if (!log_advances(at)) {
        return CONTROLLER_STALL_NO_QUORUM;
    }
    for (size_t i = 0; i < vms->count && !movable; i++) {
        if (is_affected(stall, vms->at[i])) {
            affected = true;
            movable = can_fail_over(at, vms->at[i], record);
        }
    }
    if (!affected) {
        return CONTROLLER_STALL_HARMLESS;
    }
    if (!death_watchdog_armed(&at->controller->timing, record) && !power_proven(record)) {
        return CONTROLLER_STALL_NO_FENCE;
    }
    if (!movable) {
        return CONTROLLER_STALL_NO_TARGET;
    }
    if (stall->behind) {
        return CONTROLLER_STALL_WITHHELD; /* all its HA VMs are frozen already */
    }
    if (has_bystander(at, record, vms, stall)) {
        return CONTROLLER_STALL_BYSTANDERS;
    }
    return is_other_withheld(at, record->host_id) ? CONTROLLER_STALL_QUEUED : CONTROLLER_STALL_WITHHELD;
}

/* One event for each verdict that has lasted for a moment. */
static void tell(struct controller *controller, const struct moment *at, const Drover__HostRecord *record,
                 struct controller_stall *stall)
{
    static const char *const ends[] = {"host.stall_ended", NULL};
    if (!stall->told_known) {
        const struct controller_subject subject = {.host_id = record->host_id};
        stall->told_known = true;
        stall->told = controller_is_told(at->state, "host.stalled", subject, ends) ? CONTROLLER_STALL_HARMLESS
                                                                                   : CONTROLLER_STALL_NONE;
    }
    if (stall->told == stall->verdict || at->now_ms < stall->since_ms + controller->timing.suspect_ms ||
        !log_advances(at)) {
        return;
    }
    stall->told = stall->verdict;
    char text[ERROR_TEXT_SIZE];
    bool stalled = controller_stall_describe(controller, record, text, sizeof(text));
    controller_event(controller, stalled ? EVENT_HOST_STALLED : EVENT_HOST_STALL_ENDED,
                     (struct controller_subject){.host_id = record->host_id},
                     EVENT_ARGUMENTS(.host = record->name, .reason = stalled ? text : NULL));
}

void controller_stall_judge(struct controller *controller, const struct cluster_state *state,
                            struct controller_host *host, uint64_t now_ms)
{
    const struct moment at = {.controller = controller, .state = state, .now_ms = now_ms};
    const Drover__HostRecord *record = cluster_state_host(state, host->host_id);
    const Drover__HostStall *stall = stall_of(host);
    enum controller_stall_verdict verdict = stall != NULL ? judge(&at, record, stall) : CONTROLLER_STALL_NONE;
    if (verdict != host->stall.verdict) {
        char text[ERROR_TEXT_SIZE];
        host->stall.verdict = verdict;
        host->stall.since_ms = now_ms;
        if (controller_stall_describe(controller, record, text, sizeof(text))) {
            controller->ops->note(controller->owner, text);
        }
    }
    tell(controller, &at, record, &host->stall);
}

bool controller_stall_withholds(const struct controller *controller, const struct controller_host *host)
{
    return stall_of(host) != NULL && host->stall.verdict == CONTROLLER_STALL_WITHHELD &&
           host->host_id != controller->own_host_id;
}

bool controller_stall_needs_successor(const struct controller *controller)
{
    const struct controller_host *self = controller_host_find(controller, controller->own_host_id);
    return self != NULL && self->stall.verdict == CONTROLLER_STALL_WITHHELD;
}

void controller_stall_cause(const struct controller_host *host, char *ret_text, size_t size)
{
    const Drover__HostStall *stall = stall_of(host);
    if (stall->log[0] != '\0') {
        (void)snprintf(ret_text, size, "cannot write the cluster log (%.120s)", stall->log);
    } else {
        (void)snprintf(ret_text, size, "%s",
                       stall->behind ? "does not keep up with the cluster log (see journalctl -u droverd there)"
                                     : "gets no response from its storage pool (see dmesg there)");
    }
}

bool controller_stall_describe(const struct controller *controller, const Drover__HostRecord *record, char *ret_text,
                               size_t size)
{
    static const char *const consequences[] = {
        [CONTROLLER_STALL_HARMLESS] = "no HA VM is down because of it",
        [CONTROLLER_STALL_WITHHELD] = "it gets no lease, so that its HA VMs fail over",
        [CONTROLLER_STALL_NO_QUORUM] =
            "no quorum of hosts can write the cluster log, so nothing can be changed and no VM fails over",
        [CONTROLLER_STALL_NO_FENCE] = "its HA VMs wait, because it has no watchdog and no tested fence agent",
        [CONTROLLER_STALL_NO_TARGET] = "its HA VMs wait, because no other host can run them",
        [CONTROLLER_STALL_BYSTANDERS] =
            "its HA VMs wait until the VMs that still work there have left (drover node drain)",
        [CONTROLLER_STALL_QUEUED] = "its HA VMs wait until those of another stalled host have failed over",
    };
    const struct controller_host *host = controller_host_find(controller, record->host_id);
    if (stall_of(host) == NULL || host->stall.verdict == CONTROLLER_STALL_NONE) {
        return false;
    }
    char cause[ERROR_TEXT_SIZE];
    controller_stall_cause(host, cause, sizeof(cause));
    (void)snprintf(ret_text, size, "host '%s' %s: %s", record->name, cause, consequences[host->stall.verdict]);
    return true;
}
