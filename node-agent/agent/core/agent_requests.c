/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/core/agent_requests.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/command.h"
#include "consensus/commands/migration/passed_figures.h"
#include "consensus/raft/raft_node.h"
#include "consensus/state/cluster_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/formats/file_check.h"
#include "base/log.h"
#include "consensus/state/record_level.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/cluster/agent_voters.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_reads.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/monitor/agent_file_check.h"
#include "node-agent/agent/monitor/agent_metrics.h"
#include "node-agent/agent/monitor/agent_syslog.h"
#include "node-agent/api/core/api.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/peers/join.h"
#include "node-agent/peers/propose.h"
#include "node-agent/secret_ring.h"
#include "proto/reason_wire.h"

struct agent_requests {
    struct agent_requests_config to;
    const struct member_context *context;
    struct join_server *joins;
    struct agent_file_check files;
    unsigned closing; /* of these two */
    void (*closed)(void *owner);
    void *closed_owner;
};

/* ---- messages ---- */

/* A voter that answers has not voted in a later term when it answers: raft stores its
 * term before it votes. */
static void serve_confirm(const struct agent_requests *requests, uint64_t host_id,
                          const Drover__ConfirmRequest *request)
{
    Drover__ConfirmReply reply = DROVER__CONFIRM_REPLY__INIT;
    reply.term = request->term;
    reply.round = request->round;
    reply.voter_id = requests->context->self.host_id;
    reply.confirmed = raft_status_term(agent_raft_node(requests->to.raft)) <= request->term;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_CONFIRM_REPLY;
    message.confirm_reply = &reply;
    (void)agent_peers_send(requests->to.peers, host_id,
                           &message); /* the leader asks again */
}

/* Whose request is being served. */
struct served {
    const struct agent_requests *requests;
    uint64_t host_id, request_id;
};

static struct served *served_create(const struct agent_requests *requests,
                                    uint64_t host_id, uint64_t request_id)
{
    struct served *served = malloc(sizeof(*served));
    if (served != NULL) {
        *served = (struct served){
            .requests = requests, .host_id = host_id, .request_id = request_id};
    }
    return served;
}

static void answer_propose(const struct agent_requests *requests, uint64_t host_id,
                           Drover__ProposeReply *reply)
{
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_PROPOSE_REPLY;
    message.propose_reply = reply;
    (void)agent_peers_send(requests->to.peers, host_id,
                           &message); /* it has a time limit */
}

static void on_propose_done(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct served *served = owner;
    Drover__ProposeReply reply = DROVER__PROPOSE_REPLY__INIT;
    reply.request_id = served->request_id;
    reply.error = outcome->code;
    reply.reason = (char *)(outcome->reason != NULL ? outcome->reason : "");
    reply.message = (char *)outcome->text;
    struct reason_wire wire;
    reply.refusal = outcome->code != 0 ? reason_wire_init(&wire, outcome->reason, &outcome->detail) : NULL;
    reply.index = index;
    reply.result_id = result_id;
    answer_propose(served->requests, served->host_id, &reply);
    free(served);
}

static const char *refuse_up(const struct agent_requests *requests,
                             const Drover__Command *command)
{
    if (command == NULL || command->what_case != DROVER__COMMAND__WHAT_HOST_UP) {
        return NULL;
    }
    const char *why = controller_refuse_up(agent_leader_controller(requests->to.leader),
                                           requests->context->state, command->host_up,
                                           clock_now_ms());
    return why != NULL ? why : agent_voters_refuse_up(requests->to.voters, command->host_up->host_id);
}

static void serve_propose(const struct agent_requests *requests, uint64_t host_id,
                          const Drover__Propose *request)
{
    Drover__ProposeReply reply = DROVER__PROPOSE_REPLY__INIT;
    reply.request_id = request->request_id;
    const char *refusal = refuse_up(requests, request->command);
    if (refusal != NULL) {
        reply.error = DROVER_EWRONGSTATE;
        reply.message = (char *)refusal;
        answer_propose(requests, host_id, &reply);
        return;
    }
    if (request->command != NULL && !agent_leader_leads(requests->to.leader) &&
        agent_raft_exceeds_level(requests->to.raft, request->command)) {
        reply.error = DROVER_ENOTLEADER; /* a new leader may not have applied the cluster's level yet */
        answer_propose(requests, host_id, &reply);
        return;
    }
    Drover__MigrationFigures *figures = request->command != NULL ? passed_figures_of(request->command) : NULL;
    if (figures != NULL) {
        record_level_trim(&figures->base, cluster_state_view(requests->context->state)->level);
    }
    if (request->command != NULL && request->command->what_case == DROVER__COMMAND__WHAT_STANDBY_WORD) {
        /* An older agent may have it from a newer drover-standby. */
        record_level_trim(&request->command->standby_word->base, cluster_state_view(requests->context->state)->level);
    }
    struct served *served = served_create(requests, host_id, request->request_id);
    reply.error = served == NULL ? -ENOMEM
                  : request->command == NULL
                      ? DROVER_EMALFORMED
                      : agent_raft_propose(requests->to.raft, request->command,
                                           on_propose_done, served);
    if (reply.error != 0) {
        reply.message = (char *)err_text(reply.error);
        free(served);
        answer_propose(requests, host_id, &reply);
    }
}

static void answer_forward(const struct agent_requests *requests, uint64_t host_id,
                           Drover__ApiForwardReply *reply)
{
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_API_FORWARD_REPLY;
    message.api_forward_reply = reply;
    (void)agent_peers_send(requests->to.peers, host_id,
                           &message); /* it has a time limit */
}

static void on_forward_done(void *owner, int error, const char *text, unsigned status,
                            const void *body, size_t size)
{
    struct served *served = owner;
    Drover__ApiForwardReply reply = DROVER__API_FORWARD_REPLY__INIT;
    reply.request_id = served->request_id;
    reply.status = error == 0 ? status : 503;
    reply.body.data = (uint8_t *)(error == 0 ? body : NULL);
    reply.body.len = error == 0 ? size : 0;
    answer_forward(served->requests, served->host_id, &reply);
    free(served);
}

static void on_files_checked(void *owner, const char *problem)
{
    struct served *served = owner;
    if (served->requests->closed != NULL) {
        free(served);
        return;
    }
    agent_turn_wake(served->requests->context->turn);
    on_forward_done(served, 0, "", problem != NULL ? FILE_CHECK_HTTP_UNUSABLE : 200, problem,
                    problem != NULL ? strlen(problem) : 0);
}

static int dispatch_forward(struct agent_requests *requests, const Drover__ApiForward *request, struct served *served)
{
    if (strcmp(request->path, FILE_CHECK_VERB) != 0) {
        return api_serve_forward(requests->to.api, request, on_forward_done, served);
    }
    const struct agent_file_check_order order = {request->body.data, request->body.len, on_files_checked, served};
    return agent_file_check_start(&requests->files, requests->context, &order);
}

static void serve_forward(struct agent_requests *requests, uint64_t host_id, const Drover__ApiForward *request)
{
    Drover__ApiForwardReply reply = DROVER__API_FORWARD_REPLY__INIT;
    reply.request_id = request->request_id;
    bool own = request->host_id != 0 ? request->host_id == requests->context->self.host_id
                                     : agent_leader_leads(requests->to.leader);
    struct served *served = own ? served_create(requests, host_id, request->request_id)
                                : NULL;
    int rv = served == NULL ? DROVER_ENOTLEADER : dispatch_forward(requests, request, served);
    if (rv != 0) {
        free(served);
        answer_forward(requests, host_id,
                       &reply); /* status 0: nothing was done, ask again */
    }
}

void agent_requests_received(struct agent_requests *requests, uint64_t host_id,
                             const Drover__PeerMessage *message)
{
    switch (message->what_case) {
    case DROVER__PEER_MESSAGE__WHAT_LEASE_REQUEST:
    case DROVER__PEER_MESSAGE__WHAT_CONFIRM_REPLY:
        if (message->what_case == DROVER__PEER_MESSAGE__WHAT_CONFIRM_REPLY &&
            agent_reads_received(requests->to.reads, host_id, message->confirm_reply)) {
            break;
        }
        agent_leader_received(requests->to.leader, host_id, message);
        break;
    case DROVER__PEER_MESSAGE__WHAT_LEASE_REPLY:
        agent_host_lease_reply(requests->to.host, message->lease_reply);
        break;
    case DROVER__PEER_MESSAGE__WHAT_CONFIRM_REQUEST:
        serve_confirm(requests, host_id, message->confirm_request);
        break;
    case DROVER__PEER_MESSAGE__WHAT_PROPOSE:
        serve_propose(requests, host_id, message->propose);
        break;
    case DROVER__PEER_MESSAGE__WHAT_API_FORWARD:
        serve_forward(requests, host_id, message->api_forward);
        break;
    case DROVER__PEER_MESSAGE__WHAT_SNAPSHOT_ASK:
    case DROVER__PEER_MESSAGE__WHAT_SNAPSHOT_ANSWER:
        agent_host_snapshot(requests->to.host, host_id, message);
        break;
    case DROVER__PEER_MESSAGE__WHAT_FIGURES:
        agent_metrics_received(requests->to.figures, host_id, message->figures);
        return; /* nothing to decide */
    case DROVER__PEER_MESSAGE__WHAT_SYSLOG_TOLD:
        agent_syslog_heard(requests->to.syslog, message->syslog_told);
        return;
    case DROVER__PEER_MESSAGE__WHAT_PROPOSE_REPLY:
    case DROVER__PEER_MESSAGE__WHAT_API_FORWARD_REPLY:
        propose_received(requests->to.propose, host_id, message, clock_now_ms());
        break;
    default:
        log_info(requests->context->log,
                 "a message of unknown kind was dropped host=%" PRIu64 " kind=%d",
                 host_id, (int)message->what_case);
        break;
    }
    agent_turn_wake(requests->context->turn);
}

/* ---- new hosts ---- */

static const struct cluster_state *join_state(void *owner)
{
    return ((const struct agent_requests *)owner)->context->state;
}

static bool join_leads(void *owner, const char **ret_leader_address)
{
    const struct agent_requests *requests = owner;
    if (agent_leader_leads(requests->to.leader)) {
        return true;
    }
    const char *address = NULL;
    uint64_t leader = agent_raft_leader(requests->to.raft, &address);
    *ret_leader_address =
        leader == 0 || leader == requests->context->self.host_id || address == NULL ? "" : address;
    return false;
}

/* By the leader's clock, perhaps: names that host. */
static const char *join_text(const struct member_context *context, int error, const char *text,
                             char line[ERROR_TEXT_SIZE])
{
    if (error != DROVER_ETOKEN) {
        return text;
    }
    (void)snprintf(line, ERROR_TEXT_SIZE, "%.240s (leader: %.63s)", text, context->identity->name);
    return line;
}

static int join_judge(void *owner, const Drover__Command *command, struct error *err)
{
    const struct member_context *context = ((const struct agent_requests *)owner)->context;
    Drover__Command stamped = *command;
    stamped.at_unix_ms = agent_time_ms(context->time);
    CLEANUP(buffer_done) struct buffer data = {0};
    struct apply_result result = {0};
    int rv = command_encode(&stamped, &data);
    rv = rv != 0 ? rv : cluster_state_apply_try(context->state, data.data, data.size, &result);
    if (rv != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    char line[ERROR_TEXT_SIZE];
    return result.error == 0
               ? 0
               : error_set(err, result.error, "%s", join_text(context, result.error, result.text, line));
}

struct join_commit {
    const struct member_context *context;
    join_applied applied;
    void *request;
};

static void on_join_committed(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct join_commit *commit = owner;
    char line[ERROR_TEXT_SIZE];
    commit->applied(commit->request, outcome->code, join_text(commit->context, outcome->code, outcome->text, line),
                    result_id);
    free(commit);
}

static int join_propose(void *owner, const Drover__Command *command, join_applied applied,
                        void *request)
{
    const struct agent_requests *requests = owner;
    struct join_commit *commit = malloc(sizeof(*commit));
    if (commit == NULL) {
        return -ENOMEM;
    }
    *commit = (struct join_commit){
        .context = requests->context, .applied = applied, .request = request};
    int rv = agent_raft_propose(requests->to.raft, command, on_join_committed, commit);
    if (rv != 0) {
        free(commit);
    }
    return rv;
}

static int join_ca_key(void *owner, struct buffer *out, struct error *err)
{
    const struct member_context *context = ((const struct agent_requests *)owner)->context;
    const ProtobufCBinaryData *sealed = &cluster_state_view(context->state)->ca_key_pem;
    return secret_open(context->secrets, "ca", sealed->data, sealed->len, out) == 0
               ? 0
               : error_set(err, DROVER_ENOLEADER,
                           "the leader is a witness or has just joined, and cannot sign certificates yet: try again in "
                           "a moment");
}

static uint64_t join_generation(void *owner)
{
    const struct agent_requests *requests = owner;
    return requests->context->self.generation;
}

static void join_note(void *owner, const char *text)
{
    const struct agent_requests *requests = owner;
    log_notice(requests->context->log, "%s", text);
}

static void join_refused(void *owner, const char *text)
{
    agent_peers_refused(((const struct agent_requests *)owner)->to.peers, text);
}

void agent_requests_join_opened(struct agent_requests *requests,
                                const struct peer_opened *opened)
{
    join_server_accept(requests->joins, opened);
}

/* ---- its life ---- */

int agent_requests_create(const struct agent_requests_config *config,
                          struct agent_requests **ret_requests)
{
    static const struct join_server_ops ops = {
        .state = join_state,
        .leads = join_leads,
        .judge = join_judge,
        .propose = join_propose,
        .ca_key = join_ca_key,
        .generation = join_generation,
        .note = join_note,
        .refused = join_refused,
    };
    struct agent_requests *requests = calloc(1, sizeof(*requests));
    if (requests == NULL) {
        return -ENOMEM;
    }
    requests->to = *config;
    requests->context = config->context;
    int rv = join_server_create(&ops, requests, &requests->joins);
    if (rv != 0) {
        free(requests);
        return rv;
    }
    *ret_requests = requests;
    return 0;
}

static void on_part_closed(void *owner)
{
    struct agent_requests *requests = owner;
    if (--requests->closing == 0) {
        requests->closed(requests->closed_owner);
    }
}

void agent_requests_close(struct agent_requests *requests, void (*closed)(void *owner),
                          void *owner)
{
    requests->closed = closed;
    requests->closed_owner = owner;
    requests->closing = 2;
    agent_file_check_close(&requests->files, on_part_closed, requests);
    join_server_close(requests->joins, on_part_closed, requests);
}

void agent_requests_free(struct agent_requests *requests)
{
    if (requests != NULL) {
        api_end_forwards(requests->to.api); /* the API outlives the member, and their answers refer to it */
        join_server_free(requests->joins);
        free(requests);
    }
}
