/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/raft/raft_node.h"
#include "consensus/raft/raft_private.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_voters.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/api/core/api_backend.h"
#include "node-agent/decide/cluster/votes.h"

#define RETRY_MS 2000u /* between tries to add or remove a voter */

struct agent_voters {
    const struct member_context *context;
    struct agent_raft *raft;
    struct agent_peers *peers;
    bool change; /* one is under way */
    uint64_t retry_at_ms;
    uint64_t surplus_since_ms; /* raft has a voter that the state has not; 0: no */
    uint64_t touch_at_ms; /* when known hosts are dialled again for want of a leader */
    uint64_t
        gone_since_ms; /* the state has no record of this host since then; 0: it has */
    bool removed;
    bool released;       /* it may vote */
    uint64_t started_ms; /* 0: not yet */
    struct votes_asked asked;
};

int agent_voters_create(const struct member_context *context, struct agent_raft *raft,
                        struct agent_peers *peers, struct agent_voters **ret_voters)
{
    struct agent_voters *voters = calloc(1, sizeof(*voters));
    if (voters == NULL) {
        return -ENOMEM;
    }
    *voters = (struct agent_voters){.context = context, .raft = raft, .peers = peers};
    *ret_voters = voters;
    return 0;
}

void agent_voters_free(struct agent_voters *voters)
{
    free(voters);
}

/* ---- raft's configuration follows the state's hosts ---- */

static void on_voter_changed(void *owner, int error, uint64_t index,
                             const struct apply_result *result)
{
    struct agent_voters *voters = owner;
    const struct member_context *context = voters->context;
    voters->change = false;
    if (error != 0) {
        voters->retry_at_ms = clock_now_ms() + RETRY_MS;
        log_info(context->log, "cannot change the Raft voters, retrying err=%s",
                 err_text(error));
    }
    agent_turn_wake(context->turn);
}

static bool contains(const uint64_t *ids, unsigned count, uint64_t host_id)
{
    for (unsigned i = 0; i < count; i++) {
        if (ids[i] == host_id) {
            return true;
        }
    }
    return false;
}

struct votes_seen {
    struct votes_server servers[LIMIT_HOSTS * 2];
    struct votes_view view;
};

static void look(const struct agent_voters *voters, struct votes_seen *ret_seen)
{
    const struct member_context *context = voters->context;
    struct raft_status_server servers[LIMIT_HOSTS * 2];
    unsigned count = raft_status_servers(agent_raft_node(voters->raft), servers, LIMIT_HOSTS * 2);
    CHECK(count <= LIMIT_HOSTS * 2);
    ret_seen->view = (struct votes_view){.state = context->state, .self_id = context->self.host_id, .servers = ret_seen->servers};
    for (unsigned i = 0; i < count; i++) {
        if (!servers[i].joins && cluster_state_host(context->state, servers[i].host_id) != NULL) {
            ret_seen->servers[ret_seen->view.count++] = (struct votes_server){
                .host_id = servers[i].host_id, .votes = servers[i].votes, .stored_index = servers[i].stored_index};
        }
    }
}

const char *agent_voters_refuse_up(struct agent_voters *voters, uint64_t host_id)
{
    struct votes_seen seen;
    look(voters, &seen);
    const char *why = votes_refuse_up(&voters->asked, &seen.view, host_id, clock_now_ms());
    if (why != NULL) {
        agent_turn_wake(voters->context->turn);
    }
    return why;
}

void agent_voters_tell(const struct agent_voters *voters, struct api_self *ret_self)
{
    struct votes_seen seen;
    unsigned count = 0;
    look(voters, &seen);
    for (unsigned i = 0; i < seen.view.count; i++) {
        uint64_t host_id = seen.servers[i].host_id;
        const Drover__HostRecord *host = cluster_state_host(voters->context->state, host_id);
        if (!seen.servers[i].votes && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && count < LIMIT_HOSTS) {
            ret_self->without_vote[count++] = host_id;
        } else if (votes_leaves(&seen.view, host_id)) {
            ret_self->gives_up_vote = host_id;
        }
    }
}

/* A host that has left, and may go on without its vote. */
static bool stays_without(const struct votes_seen *seen, const Drover__HostRecord *host, const struct votes_change *change)
{
    bool listed = false;
    for (unsigned i = 0; i < seen->view.count; i++) {
        listed |= seen->servers[i].host_id == host->host_id;
    }
    return listed && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD &&
           (change->action != VOTES_GIVE || change->host_id != host->host_id);
}

/* A host that is not reachable now is not made a voter: it would only count against the
 * majority. It is looked for: a new one knows only the host that it joined by, which may
 * not lead any more. */
static const Drover__HostRecord *voter_to_add(const struct agent_voters *voters,
                                              const uint64_t *ids, unsigned count,
                                              const struct votes_seen *seen, const struct votes_change *change)
{
    const struct member_context *context = voters->context;
    const Drover__ClusterState *view = cluster_state_view(context->state);
    const Drover__HostRecord *found = NULL;
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        if (host->host_id == context->self.host_id ||
            contains(ids, count, host->host_id) || stays_without(seen, host, change)) {
            continue;
        }
        if (!agent_peers_connected(voters->peers, host->host_id)) {
            agent_peers_touch(voters->peers, host->host_id);
        } else if (found == NULL) {
            found = host;
        }
    }
    return found;
}

/* Also one that had given up its vote. */
static uint64_t server_to_remove(const struct agent_voters *voters)
{
    struct raft_status_server servers[LIMIT_HOSTS * 2];
    unsigned count = raft_status_servers(agent_raft_node(voters->raft), servers, LIMIT_HOSTS * 2);
    CHECK(count <= LIMIT_HOSTS * 2);
    for (unsigned i = 0; i < count; i++) {
        if (cluster_state_host(voters->context->state, servers[i].host_id) == NULL) {
            return servers[i].host_id;
        }
    }
    return 0;
}

static void change_voters(struct agent_voters *voters, uint64_t now_ms)
{
    const struct member_context *context = voters->context;
    struct raft_node *node = agent_raft_node(voters->raft);
    if (voters->change || now_ms < voters->retry_at_ms) {
        return;
    }
    uint64_t ids[LIMIT_HOSTS * 2];
    unsigned count = raft_status_voters(node, ids, LIMIT_HOSTS * 2);
    CHECK(count <= LIMIT_HOSTS * 2);
    int rv = 0;
    uint64_t surplus = server_to_remove(voters);
    if (surplus == 0) {
        voters->surplus_since_ms = 0;
    } else if (voters->surplus_since_ms == 0) {
        voters->surplus_since_ms = now_ms;
    }
    if (surplus != 0 && now_ms - voters->surplus_since_ms < context->timing.renew_ms) {
        surplus =
            0; /* raft tells the host itself of its removal first: it is not told later */
    }
    struct votes_seen seen;
    look(voters, &seen);
    struct votes_change change = votes_decide(&voters->asked, &seen.view, now_ms);
    const Drover__HostRecord *missing = voter_to_add(voters, ids, count, &seen, &change);
    const Drover__HostRecord *subject = cluster_state_host(context->state, change.host_id);
    const char *name = subject != NULL ? subject->name : "?";
    if (voters->surplus_since_ms != 0) {
        missing = NULL; /* it may have the address of the one that goes */
    }
    if (surplus == context->self.host_id) {
        log_notice(context->log,
                   "this host was removed from the cluster: transferring leadership");
        rv = raft_request_transfer(node, 0, on_voter_changed, voters);
    } else if (surplus != 0) {
        log_notice(context->log, "removing a former member from Raft host=%" PRIu64,
                   surplus);
        rv = raft_request_remove(node, surplus, on_voter_changed, voters);
    } else if (missing != NULL) {
        log_notice(context->log, "promoting a host to voter host=%" PRIu64 " name=%s",
                   missing->host_id, missing->name);
        rv = raft_request_add_voter(node, missing->host_id, missing->address,
                                 on_voter_changed, voters);
    } else if (voters->surplus_since_ms == 0 && change.action == VOTES_TAKE) {
        log_notice(context->log, "a host was shut down and gives up its vote host=%" PRIu64 " name=%s", change.host_id,
                   name);
        rv = raft_request_take_vote(node, change.host_id, on_voter_changed, voters);
    } else if (voters->surplus_since_ms == 0 && change.action == VOTES_HAND_ON) {
        log_notice(context->log, "this host is shutting down: transferring leadership host=%" PRIu64 " name=%s",
                   change.host_id, name);
        rv = raft_request_transfer(node, change.host_id, on_voter_changed, voters);
    } else {
        return;
    }
    voters->change = rv == 0;
    if (rv != 0) {
        voters->retry_at_ms = now_ms + RETRY_MS;
    }
}

/* ---- this host's own place ---- */

/* Without a leader, this host may be one that the others do not know to be back, or a new
 * one: it says hello. */
static uint32_t touch_known_hosts(struct agent_voters *voters, uint64_t now_ms)
{
    const struct member_context *context = voters->context;
    if (agent_raft_leader(voters->raft, NULL) != 0 || voters->gone_since_ms != 0) {
        return UINT32_MAX;
    }
    if (now_ms >= voters->touch_at_ms) {
        voters->touch_at_ms = now_ms + context->timing.renew_ms;
        const Drover__ClusterState *view = cluster_state_view(context->state);
        for (size_t i = 0; i < view->n_hosts; i++) {
            if (view->hosts[i]->host_id != context->self.host_id) {
                agent_peers_touch(voters->peers, view->hosts[i]->host_id);
            }
        }
        for (size_t i = 0; view->version == 0 && i < context->identity->n_hosts; i++) {
            if (context->identity->hosts[i]->host_id != context->self.host_id) {
                agent_peers_touch(voters->peers, context->identity->hosts[i]->host_id);
            }
        }
    }
    return (uint32_t)(voters->touch_at_ms - now_ms);
}

/* A host that was off does not know whether the cluster was recovered without it. It asks all
 * hosts that it knows before it votes: else two that were lost could go on as a second
 * cluster. */
static uint32_t look_for_later_generation(struct agent_voters *voters, uint64_t now_ms)
{
    const struct member_context *context = voters->context;
    const Drover__HostIdentity *identity = context->identity;
    if (voters->released) {
        return UINT32_MAX;
    }
    voters->started_ms = voters->started_ms == 0 ? now_ms : voters->started_ms;
    bool asked = true;
    for (size_t i = 0; i < identity->n_hosts; i++) {
        if (!agent_peers_tried(voters->peers, identity->hosts[i]->host_id)) {
            agent_peers_touch(voters->peers, identity->hosts[i]->host_id);
            asked = false;
        }
    }
    if (asked || now_ms - voters->started_ms >= context->timing.peer_idle_ms) {
        voters->released = true;
        raft_node_release(agent_raft_node(voters->raft));
    }
    return context->timing.heartbeat_ms;
}

/* The others have sent all that this host had before it lost its log: its own word of this
 * run came back to it. */
static void look_for_own_log(struct agent_voters *voters)
{
    const struct member_context *context = voters->context;
    struct raft_node *node = agent_raft_node(voters->raft);
    const Drover__HostRecord *host =
        cluster_state_host(context->state, context->self.host_id);
    struct error err = {0};
    if (!raft_node_refilling(node) || host == NULL ||
        strcmp(host->incarnation, context->self.incarnation) != 0) {
        return;
    }
    if (raft_node_refilled(node, &err) != 0) {
        context->failed(context->owner, err.text);
        return;
    }
    log_notice(context->log, "this host has resynced the cluster log and votes again");
    agent_turn_wake(context->turn);
}

/* Removed: once the state says so, and raft has had the time to go on without this host.
 */
static void look_for_own_removal(struct agent_voters *voters, uint64_t now_ms)
{
    const struct member_context *context = voters->context;
    const Drover__ClusterState *view = cluster_state_view(context->state);
    bool gone = view->version != 0 && view->next_host_id > context->self.host_id &&
                cluster_state_host(context->state, context->self.host_id) == NULL;
    if (!gone) {
        voters->gone_since_ms = 0;
        return;
    }
    if (voters->gone_since_ms == 0) {
        voters->gone_since_ms = now_ms;
    }
    bool elected = raft_status_role(agent_raft_node(voters->raft)) == RAFT_NODE_ROLE_LEADER;
    if (!elected && now_ms - voters->gone_since_ms >= 2 * context->timing.lease_ms) {
        voters->removed = true;
    }
}

uint32_t agent_voters_tick(struct agent_voters *voters, bool leads, uint64_t now_ms)
{
    uint32_t wait_ms = touch_known_hosts(voters, now_ms);
    wait_ms = agent_turn_sooner(wait_ms, look_for_later_generation(voters, now_ms));
    if (leads) {
        const Drover__HostRecord *self = cluster_state_host(voters->context->state, voters->context->self.host_id);
        if (self != NULL && strcmp(self->incarnation, voters->context->self.incarnation) != 0) {
            (void)agent_voters_refuse_up(voters, self->host_id); /* it is back, and says so itself */
        }
        change_voters(voters, now_ms);
        wait_ms = agent_turn_sooner(wait_ms, voters->surplus_since_ms != 0
                                                 ? voters->context->timing.renew_ms
                                                 : RETRY_MS);
    }
    look_for_own_removal(voters, now_ms);
    look_for_own_log(voters);
    return voters->gone_since_ms != 0 ? agent_turn_sooner(wait_ms, RETRY_MS) : wait_ms;
}

bool agent_voters_removed(const struct agent_voters *voters)
{
    return voters->removed;
}
