/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/core/agent_raft.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/command.h"
#include "consensus/raft/raft_node.h"
#include "consensus/raft/raft_private.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/standby/standby.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/agent/auth/agent_seal.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/peers/raft_transport.h"
#include "node-agent/state_dir.h"

struct agent_raft {
    const struct member_context *context;
    const struct agent_raft_ops *ops;
    void *owner;
    struct raft_transport *transport;
    struct raft_node *node;
    void (*closed)(void *owner);
    void *closed_owner;
};

int agent_raft_create(const struct member_context *context, const struct agent_raft_ops *ops, void *owner,
                      struct agent_raft **ret_raft)
{
    struct agent_raft *raft = calloc(1, sizeof(*raft));
    if (raft == NULL) {
        return -ENOMEM;
    }
    *raft = (struct agent_raft){.context = context, .ops = ops, .owner = owner};
    *ret_raft = raft;
    return 0;
}

void agent_raft_free(struct agent_raft *raft)
{
    if (raft != NULL) {
        raft_node_free(raft->node);
        raft_transport_free(raft->transport);
        free(raft);
    }
}

/* ---- proposals ---- */

struct commit {
    struct agent_turn *turn;
    agent_committed done;
    void *owner;
};

static void on_committed(void *owner, int error, uint64_t index, const struct apply_result *result)
{
    struct commit *commit = owner;
    struct error outcome = error == 0 ? apply_result_error(result) : (struct error){0};
    if (error != 0) {
        /* Whatever raft says: it is in the log, and a later leader may commit it. */
        (void)error_set(&outcome, DROVER_ETIMEDOUT2,
                        "the leader %s during the request, which may have been applied: check before you repeat it",
                        error == DROVER_ENOTLEADER ? "changed" : "stopped");
    }
    commit->done(commit->owner, &outcome, index, error == 0 ? result->result_id : 0);
    agent_turn_wake(commit->turn);
    free(commit);
}

/* What the state would refuse, told later as if it had. */
struct refusal {
    struct agent_deferred deferred;
    struct agent_turn *turn;
    struct error outcome;
    agent_committed done;
    void *owner;
};

static void run_refusal(struct agent_deferred *deferred)
{
    struct refusal *refusal = (struct refusal *)deferred;
    refusal->done(refusal->owner, &refusal->outcome, 0, 0);
    agent_turn_wake(refusal->turn);
    free(refusal);
}

static int refuse(struct agent_raft *raft, const struct apply_result *result, agent_committed done, void *owner)
{
    struct refusal *refusal = calloc(1, sizeof(*refusal));
    if (refusal == NULL) {
        return -ENOMEM;
    }
    *refusal = (struct refusal){
        .turn = raft->context->turn, .outcome = apply_result_error(result), .done = done, .owner = owner};
    refusal->deferred.run = run_refusal;
    agent_turn_defer(raft->context->turn, &refusal->deferred);
    return 0;
}

bool agent_raft_exceeds_level(const struct agent_raft *raft, const Drover__Command *command)
{
    return command->what_case != DROVER__COMMAND__WHAT_CLUSTER_INIT &&
           command_level(command) > cluster_state_view(raft->context->state)->level;
}

int agent_raft_propose(struct agent_raft *raft, const Drover__Command *command, agent_committed done, void *owner)
{
    if (!raft->context->active || raft_status_role(raft->node) != RAFT_NODE_ROLE_LEADER) {
        return DROVER_ENOTLEADER;
    }
    Drover__Command stamped = *command;
    stamped.at_unix_ms = agent_time_ms(raft->context->time);
    Drover__HostUp up;
    uint64_t voter_ids[LIMIT_HOSTS];
    if (command->what_case == DROVER__COMMAND__WHAT_HOST_UP) {
        up = *command->host_up;
        up.cold = standby_is_cold(cluster_state_view(raft->context->state), raft->context->self.host_id,
                                  raft->context->self.boot_id);
        if (task_record_cluster_is_held(cluster_state_view(raft->context->state))) {
            unsigned count = raft_status_voters(raft->node, voter_ids, LIMIT_HOSTS);
            up.n_voter_ids = count < LIMIT_HOSTS ? count : LIMIT_HOSTS;
            up.voter_ids = voter_ids;
        }
        stamped.host_up = &up;
    }
    CLEANUP(buffer_done) struct buffer data = {0};
    Drover__Command *sealed = NULL;
    struct apply_result refusal = {0};
    int rv = agent_seal_command(raft->context, &stamped, &sealed, &refusal);
    if (rv != 0 || refusal.error != 0) {
        return rv != 0 ? rv : refuse(raft, &refusal, done, owner);
    }
    rv = command_encode(sealed != NULL ? sealed : &stamped, &data);
    drover__command__free_unpacked(sealed, NULL);
    if (rv != 0) {
        return rv;
    }
    /* Refused here, not when it is applied: a host of an older release halts at a log entry whose level it does not know. */
    if (agent_raft_exceeds_level(raft, &stamped)) {
        rv = cluster_state_apply_try(raft->context->state, data.data, data.size, &refusal);
        return rv != 0 ? rv : refuse(raft, &refusal, done, owner);
    }
    struct commit *commit = malloc(sizeof(*commit));
    if (commit == NULL) {
        return -ENOMEM;
    }
    *commit = (struct commit){.turn = raft->context->turn, .done = done, .owner = owner};
    rv = raft_request_propose(raft->node, data.data, data.size, on_committed, commit);
    if (rv != 0) {
        free(commit);
    }
    return rv;
}

uint64_t agent_raft_leader(const struct agent_raft *raft, const char **ret_address)
{
    if (!raft->context->active) {
        if (ret_address != NULL) {
            *ret_address = NULL;
        }
        return 0;
    }
    return raft_status_leader(raft->node, ret_address);
}

struct raft_node *agent_raft_node(const struct agent_raft *raft)
{
    return raft->node;
}

void agent_raft_accept(struct agent_raft *raft, const struct peer_opened *opened)
{
    char address[LIMIT_ADDRESS_SIZE];
    uint64_t host_id = opened->host_id;
    uv_stream_t *stream = NULL;
    (void)snprintf(address, sizeof(address), "%s", opened->address); /* goes with `opened` */
    if (raft_transport_accept(raft->transport, opened, &stream) == 0) {
        raft_connect_accept(raft->node, host_id, address, stream);
    }
}

/* ---- callbacks ---- */

static void on_applied(void *owner, uint64_t index, const struct apply_result *result)
{
    struct agent_raft *raft = owner;
    if (result->error != 0) {
        log_debug(raft->context->log, "a command was refused index=%" PRIu64 " err=%s", index, result->text);
    }
    agent_turn_changed(raft->context->turn);
    raft->ops->applied(raft->owner);
    agent_turn_wake(raft->context->turn);
}

static void on_changed(void *owner)
{
    const struct agent_raft *raft = owner;
    agent_turn_wake(raft->context->turn);
}

static void on_failed(void *owner, int error, const char *text)
{
    const struct agent_raft *raft = owner;
    if (error == DROVER_ENOSPACE) {
        log_error(raft->context->log, "%s", text);
        raft->ops->full(raft->owner, text);
    } else {
        raft->context->failed(raft->context->owner, text);
    }
}

/* ---- start and end ---- */

int agent_raft_start(struct agent_raft *raft, const struct state_dir *dir, bool bootstrap, struct error *err)
{
    const struct member_context *context = raft->context;
    struct raft_transport_config transport = {.loop = context->loop,
                                              .context = context->tls,
                                              .self = &context->self,
                                              .open_ms = context->timing.peer_idle_ms,
                                              .ack_ms = context->timing.peer_idle_ms,
                                              .address = raft->ops->address,
                                              .reached = raft->ops->reached,
                                              .unreached = raft->ops->unreached,
                                              .owner = raft->owner};
    int rv = raft_transport_create(&transport, &raft->transport, err);
    rv = rv != 0 ? rv : state_dir_make_raft(dir, err);
    if (rv != 0) {
        return rv;
    }
    const struct raft_node_config config = {
        .loop = context->loop,
        .directory = dir->raft_path,
        .host_id = context->identity->host_id,
        .address = context->identity->address,
        .heartbeat_ms = context->timing.heartbeat_ms,
        .election_ms = context->timing.election_ms,
        .transport = raft_transport_ops(),
        .transport_owner = raft->transport,
        .state = context->state,
        .known = context->known,
        .recovered = context->identity->generation > 0,
        .held = context->identity->n_hosts > 0 && context->identity->n_lost_hosts == 0,
        .applied = on_applied,
        .changed = on_changed,
        .failed = on_failed,
        .owner = raft,
    };
    rv = raft_node_create(&config, &raft->node, err);
    if (rv == 0 && bootstrap) {
        rv = raft_node_bootstrap(raft->node, err);
        rv = rv == DROVER_EEXISTS ? 0 : rv; /* a former try got so far */
    }
    if (rv == 0 && context->identity->n_lost_hosts > 0) {
        rv = raft_node_recover(raft->node, err);
    }
    return rv != 0 ? rv : raft_node_start(raft->node, err);
}

static void on_node_closed(void *owner)
{
    struct agent_raft *raft = owner;
    if (raft->transport != NULL) {
        raft_transport_close(raft->transport, raft->closed, raft->closed_owner);
    } else {
        raft->closed(raft->closed_owner);
    }
}

void agent_raft_close(struct agent_raft *raft, void (*closed)(void *owner), void *owner)
{
    raft->closed = closed;
    raft->closed_owner = owner;
    if (raft->node != NULL) {
        raft_node_close(raft->node, on_node_closed, raft);
    } else {
        on_node_closed(raft);
    }
}
