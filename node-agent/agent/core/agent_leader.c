/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A witness that is elected transfers leadership. The previous leader may have stepped down on purpose, so the
 * witness chooses it only after it has requested a lease again.
 */
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/raft/raft_node.h"
#include "consensus/raft/raft_private.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/core/agent_leader.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/auth/agent_seal.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/power/fence_runner.h"

#define LEAD_RETRY_MS 100u
#define HAND_ON_MS    1000u /* until another try; doubles up to 32 times it */

struct agent_leader {
    const struct member_context *context;
    struct agent_raft *raft;
    struct agent_peers *peers;
    struct controller *controller;
    struct fence_runner *fences;
    bool leads; /* the controller does */
    bool barrier_done;
    uint64_t barrier_term; /* of the barrier under way or done; 0: none */
    uint64_t leader_logged;
    uint64_t none_since_ms; /* while that is 0 */
    uint64_t former_id;     /* who led before this host */
    uint64_t hand_on_at_ms; /* a witness tries again then */
    unsigned hand_on_tries; /* in vain, one after the other */
    bool handing_on;
};

/* ---- what the decisions ask for ---- */

/* One proposal of the controller's; also the deferred word that it could not even be
 * made. */
struct leader_proposal {
    struct agent_deferred deferred;
    struct agent_leader *leader;
    uint64_t proposal_id;
    int error;
};

static void proposal_end(struct leader_proposal *proposal, int error)
{
    const struct agent_leader *leader = proposal->leader;
    controller_proposal_done(leader->controller, proposal->proposal_id, error,
                             clock_now_ms());
    agent_turn_wake(leader->context->turn);
    free(proposal);
}

static void on_committed(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct leader_proposal *proposal = owner;
    if (outcome->code != 0) {
        log_info(proposal->leader->context->log, "a leader decision was not applied err=%s", outcome->text);
    }
    proposal_end(proposal, outcome->code);
}

static void run_failed(struct agent_deferred *deferred)
{
    struct leader_proposal *proposal = (struct leader_proposal *)deferred;
    proposal_end(proposal, proposal->error);
}

static void op_propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    struct agent_leader *leader = owner;
    const struct member_context *context = leader->context;
    struct leader_proposal *proposal = calloc(1, sizeof(*proposal));
    if (proposal == NULL) {
        context->failed(context->owner, "out of memory");
        return;
    }
    proposal->leader = leader;
    proposal->proposal_id = proposal_id;
    int rv = agent_raft_propose(leader->raft, command, on_committed, proposal);
    if (rv != 0) {
        proposal->error = rv;
        proposal->deferred.run = run_failed;
        agent_turn_defer(context->turn, &proposal->deferred);
    }
}

static void op_send_confirm(void *owner, uint64_t host_id,
                            const Drover__ConfirmRequest *request)
{
    const struct agent_leader *leader = owner;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_CONFIRM_REQUEST;
    message.confirm_request = (Drover__ConfirmRequest *)request;
    (void)agent_peers_send(leader->peers, host_id,
                           &message); /* the controller asks again */
}

static bool op_unreachable(void *owner, uint64_t host_id)
{
    const struct agent_leader *leader = owner;
    return agent_peers_silent(leader->peers, host_id) != NULL;
}

static void op_send_lease_reply(void *owner, uint64_t host_id,
                                const Drover__LeaseReply *reply)
{
    const struct agent_leader *leader = owner;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_LEASE_REPLY;
    message.lease_reply = (Drover__LeaseReply *)reply;
    (void)agent_peers_send(leader->peers, host_id, &message); /* the host asks again */
}

static unsigned op_voters(void *owner, uint64_t *ret_ids, unsigned size)
{
    const struct agent_leader *leader = owner;
    return raft_status_voters(agent_raft_node(leader->raft), ret_ids, size);
}

static int op_random_text(void *owner, char *ret_text)
{
    return id_random_text(ret_text);
}

static void on_power(void *owner, const struct power_answer *answer)
{
    const struct agent_leader *leader = owner;
    const struct member_context *context = leader->context;
    log_info(context->log, "a fence agent has exited done=%d off=%d text=%s", answer->done,
             answer->off, answer->text);
    controller_power_answer(leader->controller, context->state, answer, clock_now_ms());
    agent_turn_wake(context->turn);
}

struct no_power {
    struct agent_deferred deferred;
    struct agent_leader *leader;
    uint64_t question_id;
};

static void run_no_power(struct agent_deferred *deferred)
{
    struct no_power *asked = (struct no_power *)deferred;
    const struct power_answer answer = {
        .question_id = asked->question_id,
        .text = "this host cannot decrypt the fence agent's password: a witness never has the key"};
    if (asked->leader->context->active) {
        on_power(asked->leader, &answer);
    }
    free(asked);
}

static void op_power(void *owner, uint64_t question_id, const Drover__HostPower *power,
                     enum power_action action)
{
    struct agent_leader *leader = owner;
    Drover__HostPower *open = agent_seal_open(leader->context, power);
    struct no_power *asked = open == NULL ? calloc(1, sizeof(*asked)) : NULL;
    if (open != NULL) {
        fence_runner_run(leader->fences, question_id, open, action); /* copies it */
        drover__host_power__free_unpacked(open, NULL);
    } else if (asked != NULL) {
        *asked = (struct no_power){.deferred.run = run_no_power, .leader = leader, .question_id = question_id};
        agent_turn_defer(leader->context->turn, &asked->deferred);
    } else {
        leader->context->failed(leader->context->owner, "out of memory");
    }
}

static void op_note(void *owner, const char *text)
{
    const struct agent_leader *leader = owner;
    log_info(leader->context->log, "%s", text);
}

/* ---- leadership ---- */

static void stop(struct agent_leader *leader)
{
    if (leader->leads) {
        leader->leads = false;
        controller_follow(leader->controller);
        fence_runner_cancel(leader->fences);
    }
}

static void on_barrier(void *owner, int error, uint64_t index,
                       const struct apply_result *result)
{
    struct agent_leader *leader = owner;
    if (!leader->context->active) {
        return;
    }
    const struct raft_node *node = agent_raft_node(leader->raft);
    bool elected = raft_status_role(node) == RAFT_NODE_ROLE_LEADER;
    if (error != 0 || !elected || raft_status_term(node) != leader->barrier_term) {
        leader->barrier_term = 0; /* asked for again, if it still leads */
    } else {
        leader->barrier_done = true;
    }
    agent_turn_wake(leader->context->turn);
}

static void log_leader(struct agent_leader *leader)
{
    const struct member_context *context = leader->context;
    uint64_t leader_id = agent_raft_leader(leader->raft, NULL);
    if (leader_id == leader->leader_logged) {
        return;
    }
    leader->former_id = leader->leader_logged != 0 && leader->leader_logged != context->self.host_id ? leader->leader_logged
                                                                                                     : leader->former_id;
    leader->leader_logged = leader_id;
    leader->none_since_ms = clock_now_ms();
    agent_turn_changed(context->turn);
    if (leader_id == 0) {
        log_notice(context->log, "the cluster has no leader: waiting for an election");
    } else {
        const Drover__HostRecord *host = cluster_state_host(context->state, leader_id);
        log_notice(context->log, "%s won the election and is the cluster leader host=%" PRIu64 " term=%" PRIu64,
                   host != NULL ? host->name : "a host", leader_id, raft_status_term(agent_raft_node(leader->raft)));
    }
}

/* ---- a witness leads for moments only ---- */

static bool could_lead(const struct agent_leader *leader, const Drover__HostRecord *host)
{
    return !host->witness && host->host_id != leader->context->self.host_id && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           agent_peers_connected(leader->peers, host->host_id) && raft_status_follows(agent_raft_node(leader->raft), host->host_id);
}

/* Who led before may have given it up on purpose: that host comes last, and not before it wants a lease. */
static uint64_t successor(const struct agent_leader *leader, uint64_t now_ms)
{
    const Drover__ClusterState *view = cluster_state_view(leader->context->state);
    bool former = false;
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (could_lead(leader, view->hosts[i]) && view->hosts[i]->host_id != leader->former_id) {
            return view->hosts[i]->host_id;
        }
        former = former || (could_lead(leader, view->hosts[i]) &&
                            controller_host_silent_ms(leader->controller, leader->former_id, now_ms) != UINT64_MAX);
    }
    return former ? leader->former_id : 0;
}

static void on_handed_on(void *owner, int error, uint64_t index, const struct apply_result *result)
{
    struct agent_leader *leader = owner;
    (void)index;
    (void)result;
    leader->handing_on = false;
    leader->hand_on_tries = error == 0 ? 0 : leader->hand_on_tries + (leader->hand_on_tries < 5);
    leader->hand_on_at_ms = clock_now_ms() + (HAND_ON_MS << leader->hand_on_tries);
    agent_turn_wake(leader->context->turn);
}

/* Fence agents, mail and new certificates need secrets, which full hosts have. */
static uint32_t hand_on(struct agent_leader *leader)
{
    const struct member_context *context = leader->context;
    uint64_t now_ms = clock_now_ms();
    if (leader->handing_on || now_ms < leader->hand_on_at_ms) {
        return context->timing.renew_ms;
    }
    uint64_t host_id = successor(leader, now_ms);
    if (host_id != 0) {
        log_notice(context->log, "this host is a witness: transferring leadership host=%" PRIu64, host_id);
        leader->handing_on = raft_request_transfer(agent_raft_node(leader->raft), host_id, on_handed_on, leader) == 0;
        leader->hand_on_at_ms = now_ms + HAND_ON_MS;
    }
    return context->timing.renew_ms;
}

/* The controller leads from the barrier of the term on, and not before there is a cluster
 * to lead. */
uint32_t agent_leader_look(struct agent_leader *leader)
{
    const struct member_context *context = leader->context;
    struct raft_node *node = agent_raft_node(leader->raft);
    uint64_t term = raft_status_term(node);
    bool elected = raft_status_role(node) == RAFT_NODE_ROLE_LEADER;
    log_leader(leader);
    if (leader->leads && (!elected || term != leader->barrier_term)) {
        stop(leader);
        agent_turn_changed(context->turn);
        log_notice(context->log, "this host is no longer the leader term=%" PRIu64, term);
    }
    if (!elected || term != leader->barrier_term) {
        leader->barrier_done = false;
        leader->barrier_term = 0;
    }
    if (!elected) {
        return UINT32_MAX;
    }
    if (leader->barrier_term == 0 && raft_request_barrier(node, on_barrier, leader) == 0) {
        leader->barrier_term = term;
    }
    if (leader->barrier_done && !leader->leads &&
        cluster_state_view(context->state)->version != 0) {
        controller_lead(leader->controller, term, clock_now_ms());
        leader->leads = true;
        agent_turn_changed(context->turn);
        log_notice(context->log, "this host is the cluster leader term=%" PRIu64, term);
    }
    if (!leader->leads) {
        return LEAD_RETRY_MS;
    }
    return context->identity->witness ? hand_on(leader) : UINT32_MAX;
}

static void on_passed_on(void *owner, int error, uint64_t index, const struct apply_result *result)
{
    (void)owner;
    (void)error; /* who asked looks who leads */
    (void)index;
    (void)result;
}

int agent_leader_power(struct agent_leader *leader, uint64_t host_id,
                       enum agent_power_order order, struct error *err)
{
    const struct cluster_state *state = leader->context->state;
    uint64_t now_ms = clock_now_ms();
    if (!leader->leads) {
        return error_set(err, DROVER_ENOTLEADER, "%s", err_text(DROVER_ENOTLEADER));
    }
    agent_turn_wake(leader->context->turn);
    int rv = order == AGENT_POWER_FENCE
                 ? controller_power_fence(leader->controller, state, host_id, now_ms, err)
                 : controller_power_test(leader->controller, state, host_id,
                                         order == AGENT_POWER_TEST_CYCLE, now_ms, err);
    if (rv == DROVER_ENOTLEADER && host_id == leader->context->self.host_id) {
        log_notice(leader->context->log, "a fencing operation targets this host: transferring leadership");
        int passed = raft_request_transfer(agent_raft_node(leader->raft), 0, on_passed_on, NULL);
        rv = passed == 0 || passed == DROVER_ENOTLEADER ? rv : DROVER_EWRONGSTATE; /* begun, under way, or nobody is there */
    }
    return rv;
}

static void leave_if_stalled(struct agent_leader *leader)
{
    uint64_t now_ms = clock_now_ms();
    if (leader->handing_on || now_ms < leader->hand_on_at_ms || !controller_stall_needs_successor(leader->controller)) {
        return;
    }
    log_warn(leader->context->log, "this host is stalled: transferring leadership, so that its VMs can fail over");
    leader->handing_on = raft_request_transfer(agent_raft_node(leader->raft), successor(leader, now_ms), on_handed_on, leader) == 0;
    leader->hand_on_at_ms = now_ms + HAND_ON_MS;
}

uint32_t agent_leader_decide(struct agent_leader *leader)
{
    if (leader->leads) {
        leave_if_stalled(leader);
    }
    return leader->leads ? controller_tick(leader->controller, leader->context->state,
                                           clock_now_ms())
                         : UINT32_MAX;
}

uint64_t agent_leader_absent_ms(const struct agent_leader *leader, uint64_t now_ms)
{
    return leader->leader_logged != 0 ? 0 : now_ms - leader->none_since_ms;
}

bool agent_leader_leads(const struct agent_leader *leader)
{
    return leader->leads;
}

bool agent_leader_founds(const struct agent_leader *leader)
{
    return leader->barrier_done &&
           cluster_state_view(leader->context->state)->version == 0;
}

const struct controller *agent_leader_controller(const struct agent_leader *leader)
{
    return leader->leads ? leader->controller : NULL;
}

uint32_t agent_leader_relieve(struct agent_leader *leader, const struct load_watch *watch)
{
    return leader->leads ? controller_relieve(leader->controller, leader->context->state, watch, clock_now_ms())
                         : UINT32_MAX;
}

int agent_leader_operator_off(struct agent_leader *leader,
                              const struct controller_statement *statement,
                              uint32_t *ret_wait_ms, struct error *err)
{
    if (!leader->leads) {
        return error_set(err, DROVER_ENOLEADER,
                         "the cluster leader has changed: try again");
    }
    int rv = controller_operator_off(leader->controller, leader->context->state,
                                     statement, clock_now_ms(), ret_wait_ms, err);
    agent_turn_wake(leader->context->turn);
    return rv;
}

void agent_leader_received(struct agent_leader *leader, uint64_t host_id,
                           const Drover__PeerMessage *message)
{
    const struct cluster_state *state = leader->context->state;
    uint64_t now_ms = clock_now_ms();
    if (!leader->leads) {
        return;
    }
    if (message->what_case == DROVER__PEER_MESSAGE__WHAT_LEASE_REQUEST) {
        if (message->lease_request->host_id == host_id) {
            controller_lease_request(leader->controller, state, message->lease_request,
                                     now_ms);
        }
    } else if (message->confirm_reply->voter_id == host_id) {
        controller_confirm_reply(leader->controller, state, message->confirm_reply,
                                 now_ms);
    }
}

/* ---- start and end ---- */

int agent_leader_create(const struct member_context *context, struct agent_raft *raft,
                        struct agent_peers *peers, struct agent_leader **ret_leader)
{
    static const struct controller_ops ops = {
        .propose = op_propose,
        .send_confirm = op_send_confirm,
        .send_lease_reply = op_send_lease_reply,
        .voters = op_voters,
        .is_unreachable = op_unreachable,
        .power = op_power,
        .note = op_note,
        .random_text = op_random_text,
    };
    struct agent_leader *leader = calloc(1, sizeof(*leader));
    if (leader == NULL) {
        return -ENOMEM;
    }
    *leader = (struct agent_leader){.context = context,
                                    .raft = raft,
                                    .peers = peers,
                                    .none_since_ms = clock_now_ms()};
    int rv = controller_create(&context->timing, context->identity->host_id, &ops, leader,
                               &leader->controller);
    rv = rv != 0 ? rv
                 : fence_runner_create(context->loop, on_power, leader, &leader->fences);
    if (rv != 0) {
        agent_leader_free(leader);
        return rv;
    }
    *ret_leader = leader;
    return 0;
}

void agent_leader_close(struct agent_leader *leader, void (*closed)(void *owner),
                        void *owner)
{
    stop(leader);
    fence_runner_close(leader->fences, closed, owner);
}

void agent_leader_free(struct agent_leader *leader)
{
    if (leader != NULL) {
        controller_free(leader->controller);
        fence_runner_free(leader->fences);
        free(leader);
    }
}
