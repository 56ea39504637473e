/* SPDX-License-Identifier: Apache-2.0 */
/* The leader accepts an administrator's confirmation that a host is off, unless that host is still heard. */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/decide/leader/controller_private.h"

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* The last sign of life; a term's beginning counts as one, since nobody was heard of
 * before it. */
static uint64_t heard_ms(const struct controller *controller,
                         const struct controller_host *host)
{
    const struct lease_host *lease =
        lease_grantor_host(&controller->grantor, host->host_id);
    return later(lease != NULL ? lease->heard_ms : 0,
                 later(controller->grantor.lead_ms, host->up_ms));
}

/* What no waiting changes. */
static int check_statement(const struct controller *controller,
                           const Drover__HostRecord *record, struct error *err)
{
    if (record->host_id == controller->own_host_id) {
        return error_refuse(err, DROVER_EWRONGSTATE, "host_is_up",
                            "host '%s{host}' is the cluster leader, so it is not powered off", record->name);
    }
    if (record->state == DROVER__HOST_STATE__HOST_STATE_JOINING) {
        return error_refuse(err, DROVER_EWRONGSTATE, "host_never_up",
                            "host '%s{host}' has never been online: remove it ('drover cluster remove %s')",
                            record->name, record->name);
    }
    return 0;
}

int controller_operator_off(struct controller *controller,
                            const struct cluster_state *state,
                            const struct controller_statement *statement, uint64_t now_ms,
                            uint32_t *ret_wait_ms, struct error *err)
{
    const Drover__HostRecord *record = cluster_state_host(state, statement->host_id);
    struct controller_host *host =
        record == NULL ? NULL : controller_host_get(controller, record->host_id);
    if (!controller_leads(controller) || host == NULL) {
        return error_refuse(err, DROVER_ENOLEADER, "leader_changed",
                            "the cluster has just changed: try again");
    }
    int rv = check_statement(controller, record, err);
    if (rv != 0) {
        return rv;
    }
    uint64_t last_ms = heard_ms(controller, host);
    uint64_t silent_ms = now_ms > last_ms ? now_ms - last_ms : 0;
    bool up = record->state == DROVER__HOST_STATE__HOST_STATE_UP;
    /* A term that began meanwhile, or a run of the agent seen late, says nothing: a
     * request for a lease does. */
    const struct lease_host *lease =
        lease_grantor_host(&controller->grantor, host->host_id);
    if (up && lease != NULL && lease->heard_ms > statement->asked_ms) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "host_is_up",
            "host '%s{host}' is not powered off: it responded %llu ms ago. Power it off first, or drain it "
            "('drover node drain %s')",
            record->name, (unsigned long long)silent_ms, record->name);
    }
    *ret_wait_ms = controller->timing.confirm_retry_ms;
    /* A leader that was stalled first hears whether it still leads, and who else is
     * there. */
    bool deaf =
        lease_grantor_pending(&controller->grantor, host->host_id) ||
        controller->grantor.confirmed_ms + 2 * controller->timing.renew_ms < now_ms;
    if (host->death_proposal != 0 || now_ms < host->judge_again_ms || deaf) {
        return error_refuse(err, -EAGAIN, "host_busy", "another operation on host '%s{host}' is in progress: try again",
                            record->name);
    }
    rv = controller_power_objects(controller, record, host, statement->asked_ms, now_ms, err);
    if (rv != 0) {
        return rv;
    }
    /* If the operator is wrong, at least the VMs that need a lease have lost it by then.
     */
    if (up && silent_ms < controller->timing.grantor_ms) {
        *ret_wait_ms = (uint32_t)(controller->timing.grantor_ms - silent_ms);
        return error_refuse(err, -EAGAIN, "lease_not_expired",
                            "the lease of host '%s{host}' may not have expired yet: try again in %llu s", record->name,
                            (unsigned long long)*ret_wait_ms / MS_PER_S + 1);
    }
    Drover__Proof proof = DROVER__PROOF__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_OPERATOR;
    proof.detail = (char *)(uintptr_t)statement->detail; /* only packed from */
    proof.silent_ms = silent_ms;
    controller_call_dead(controller, record, host, &proof);
    return 0;
}
