/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/raft/raft_node.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_quorum_recovery.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "node-agent/agent/cluster/agent_cluster.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_member.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/agent_waiter.h"
#include "node-agent/agent/core/member_context.h"

#define REFILL_MS  60000u /* for the others to send all of it */
#define RECOVER_MS 60000u

struct agent_quorum_recovery {
    struct agent_cluster *cluster;
    struct agent_turn *turn;
    struct agent_waiter waiter;
    bool recovers; /* it waits for that, not for a refill */
    bool proposed; /* a HostDead is under way */
};

int agent_quorum_recovery_create(struct agent_cluster *cluster, struct agent_turn *turn,
                        struct agent_quorum_recovery **ret_rescue)
{
    struct agent_quorum_recovery *rescue = calloc(1, sizeof(*rescue));
    if (rescue == NULL) {
        return -ENOMEM;
    }
    *rescue = (struct agent_quorum_recovery){.cluster = cluster, .turn = turn};
    *ret_rescue = rescue;
    return 0;
}

void agent_quorum_recovery_close(struct agent_quorum_recovery *rescue)
{
    agent_waiter_end(&rescue->waiter, DROVER_ECANCELLED, "droverd is stopping", 0);
}

void agent_quorum_recovery_free(struct agent_quorum_recovery *rescue)
{
    free(rescue);
}

int agent_quorum_recovery_refill(struct agent_quorum_recovery *rescue, api_done done, void *request,
                        struct error *err)
{
    if (rescue->waiter.done != NULL) {
        return error_set(err, -EBUSY, "this operation is already in progress: wait until it has finished");
    }
    int rv = agent_cluster_refill(rescue->cluster, err);
    if (rv == 0) {
        rescue->recovers = false;
        rescue->waiter = (struct agent_waiter){
            .done = done, .request = request, .deadline_ms = clock_now_ms() + REFILL_MS};
        agent_turn_wake(rescue->turn);
    }
    return rv;
}

/* ---- a majority that is lost for good ---- */

/* Whoever is reached is not lost; and the rest must be named, or could be a second
 * cluster that nobody thought of. */
static int judge_lost(const struct agent_member_parts *member, const uint64_t *lost_ids,
                      size_t count, struct error *err)
{
    const struct member_context *context = member->context;
    const Drover__HostIdentity *identity = context->identity;
    if (agent_leader_absent_ms(member->leader, clock_now_ms()) <
        4 * (uint64_t)context->timing.election_ms) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "no recovery is needed: the cluster has a leader, or is about to elect one");
    }
    for (size_t i = 0; i < identity->n_hosts; i++) {
        uint64_t host_id = identity->hosts[i]->host_id;
        bool named = false;
        for (size_t k = 0; k < count; k++) {
            named = named || lost_ids[k] == host_id;
        }
        bool reached = agent_peers_connected(member->peers, host_id);
        if (named == reached) {
            return error_set(err, DROVER_EWRONGSTATE,
                             reached ? "%s is responding, so it is not powered off: do not list it"
                                     : "%s is not responding: power it off, then list it too",
                             identity->hosts[i]->address);
        }
    }
    return 0;
}

int agent_quorum_recovery_recover(struct agent_quorum_recovery *rescue, const uint64_t *lost_ids,
                         size_t count, api_done done, void *request, struct error *err)
{
    const struct agent_member_parts *member = agent_cluster_member(rescue->cluster);
    if (rescue->waiter.done != NULL || member == NULL) {
        return error_set(err, -EBUSY, "droverd is busy with its cluster log: try again");
    }
    int rv = judge_lost(member, lost_ids, count, err);
    rv = rv != 0 ? rv : agent_cluster_recover(rescue->cluster, lost_ids, count, err);
    if (rv == 0) {
        rescue->recovers = true;
        rescue->waiter = (struct agent_waiter){
            .done = done, .request = request, .deadline_ms = clock_now_ms() + RECOVER_MS};
    }
    return rv;
}

static void on_dead(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct agent_quorum_recovery *rescue = owner;
    rescue->proposed = false; /* the state says what has become of it */
    agent_turn_wake(rescue->turn);
}

static void propose_dead(struct agent_quorum_recovery *rescue, const Drover__HostRecord *host,
                         const struct member_context *context)
{
    Drover__Proof proof = DROVER__PROOF__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_OPERATOR;
    proof.detail = (char *)"an operator confirmed that it is powered off, to recover quorum";
    proof.leader_host_id = context->self.host_id;
    Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
    dead.host_id = host->host_id;
    dead.boot_id = host->boot_id;
    dead.incarnation = host->incarnation;
    dead.proof = &proof;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
    command.host_dead = &dead;
    rescue->proposed =
        agent_cluster_propose(rescue->cluster, &command, on_dead, rescue) == 0;
}

static bool counts_as_off(const Drover__HostRecord *host)
{
    return host == NULL || host->state == DROVER__HOST_STATE__HOST_STATE_JOINING ||
           (host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && host->proof != NULL &&
            host->proof->kind != DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG);
}

/* The first thing that the new leader does: the state hears of the lost hosts. */
static void tell_lost(struct agent_quorum_recovery *rescue)
{
    const struct agent_member_parts *member = agent_cluster_member(rescue->cluster);
    if (member == NULL || rescue->proposed || !agent_leader_leads(member->leader) ||
        member->context->identity->n_lost_hosts == 0) {
        return;
    }
    const struct member_context *context = member->context;
    for (size_t i = 0; i < context->identity->n_lost_hosts; i++) {
        const Drover__HostRecord *host =
            cluster_state_host(context->state, context->identity->lost_hosts[i]);
        if (!counts_as_off(host)) {
            propose_dead(rescue, host, context);
            return;
        }
    }
    agent_cluster_recovered(rescue->cluster);
    if (rescue->recovers) {
        rescue->recovers = false;
        agent_waiter_end(&rescue->waiter, 0, "", context->self.host_id);
    }
}

uint32_t agent_quorum_recovery_tick(struct agent_quorum_recovery *rescue)
{
    uint64_t now_ms = clock_now_ms();
    tell_lost(rescue);
    if (rescue->waiter.done == NULL) {
        return UINT32_MAX;
    }
    const struct agent_member_parts *member = agent_cluster_member(rescue->cluster);
    if (!rescue->recovers && member != NULL &&
        !raft_node_refilling(agent_raft_node(member->raft))) {
        agent_waiter_end(&rescue->waiter, 0, "", member->context->self.host_id);
    } else if (agent_cluster_phase(rescue->cluster) == AGENT_PHASE_FAILED &&
               agent_cluster_failure(rescue->cluster)[0] != '\0') {
        agent_waiter_end(&rescue->waiter, DROVER_ENOLEADER,
                         agent_cluster_failure(rescue->cluster), 0);
    } else if (now_ms >= rescue->waiter.deadline_ms) {
        agent_waiter_end(&rescue->waiter, DROVER_ETIMEDOUT2,
                         rescue->recovers ? "the recovery is taking longer than expected: it continues in the "
                                            "background, see 'drover cluster status'"
                                          : "the resync has not finished yet: it continues in the background while the "
                                            "other hosts have quorum, see 'drover cluster status'",
                         0);
        rescue->recovers = false;
    } else {
        return (uint32_t)(rescue->waiter.deadline_ms - now_ms);
    }
    return UINT32_MAX;
}
