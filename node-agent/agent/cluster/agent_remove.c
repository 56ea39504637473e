/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/command.h"
#include "consensus/raft/raft_node.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_remove.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "node-agent/agent/cluster/agent_cluster.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_member.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/agent_waiter.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/decide/leader/controller.h"

#define REMOVE_MS 30000u /* for raft to drop a removed host */
#define DROP_MS   200u   /* for the answer to arrive: somebody may wait on that host */
#define JUDGE_MS  100u   /* until it is looked again whether enough others are there */

struct agent_remove {
    struct agent_cluster *cluster;
    struct agent_turn *turn;
    struct agent_waiter waiter;
    api_committed done; /* for whom the waiter waits */
    void *request;
    struct error refusal; /* code 0: the waiter has ended for another cause */
    uint64_t host_id; /* who is removed, while somebody waits */
    struct buffer judged; /* the command, until it is known whether a majority stays; empty: it is proposed */
    uint64_t asked_ms;
    uint64_t gone_id; /* who was removed, and is told so at `drop_at_ms`; 0: nobody */
    uint64_t drop_at_ms;
};

int agent_remove_create(struct agent_cluster *cluster, struct agent_turn *turn,
                        struct agent_remove **ret_remove)
{
    struct agent_remove *remove = calloc(1, sizeof(*remove));
    if (remove == NULL) {
        return -ENOMEM;
    }
    *remove = (struct agent_remove){.cluster = cluster, .turn = turn};
    *ret_remove = remove;
    return 0;
}

void agent_remove_close(struct agent_remove *remove)
{
    agent_waiter_end(&remove->waiter, DROVER_ECANCELLED, "droverd is stopping", 0);
}

void agent_remove_free(struct agent_remove *remove)
{
    if (remove != NULL) {
        buffer_done(&remove->judged);
        free(remove);
    }
}

static void on_committed(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct agent_remove *remove = owner;
    if (outcome->code != 0) {
        remove->refusal = *outcome;
        agent_waiter_end(&remove->waiter, outcome->code, outcome->text, 0);
    }
    agent_turn_wake(remove->turn); /* raft's voters follow the state */
}

static void on_ended(void *owner, int error, const char *text, uint64_t result_id)
{
    const struct agent_remove *remove = owner;
    const struct error outcome = remove->refusal.code != 0 ? remove->refusal : error_of_text(error, NULL, text);
    remove->done(remove->request, &outcome, result_id);
}

int agent_remove_host(struct agent_remove *remove, const struct api_removal *order,
                      api_committed done, void *request, struct error *err)
{
    if (remove->waiter.done != NULL) {
        return error_set(
            err, -EBUSY,
            "another host is being removed: try again when that has finished");
    }
    Drover__HostRemove host = DROVER__HOST_REMOVE__INIT;
    host.host_id = order->host_id;
    host.lose_disks = order->lose_disks;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_REMOVE;
    command.host_remove = &host;
    command.request_id = (char *)order->request_id;
    command.request_digest = order->request_digest;
    command.by = (char *)(uintptr_t)order->by;
    command.audit = order->audit;
    buffer_done(&remove->judged);
    int rv = order->lose_majority ? agent_cluster_propose(remove->cluster, &command, on_committed, remove)
                                  : command_encode(&command, &remove->judged);
    if (rv != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    remove->host_id = order->host_id;
    remove->asked_ms = clock_now_ms();
    remove->done = done;
    remove->request = request;
    remove->refusal.code = 0;
    remove->waiter = (struct agent_waiter){
        .done = on_ended, .request = remove, .deadline_ms = remove->asked_ms + REMOVE_MS};
    agent_turn_wake(remove->turn);
    return 0;
}

static int propose_judged(struct agent_remove *remove, struct error *err)
{
    Drover__Command *command = drover__command__unpack(NULL, remove->judged.size, remove->judged.data);
    int rv = command == NULL ? -ENOMEM : agent_cluster_propose(remove->cluster, command, on_committed, remove);
    drover__command__free_unpacked(command, NULL);
    return rv == 0 ? 0 : error_set(err, rv, "%s", err_text(rv));
}

/* Proposes the removal once enough others have shown that they are there. Returns whether that is still to come. */
static bool judge(struct agent_remove *remove, const struct agent_member_parts *member, uint64_t now_ms)
{
    struct error err = {0};
    const struct controller *controller = agent_leader_controller(member->leader);
    const struct controller_removal removal = {.host_id = remove->host_id, .asked_ms = remove->asked_ms};
    if (remove->judged.size == 0) {
        return false;
    }
    int rv = controller == NULL ? error_set(&err, DROVER_ENOTLEADER, "%s", err_text(DROVER_ENOTLEADER))
                                : controller_may_remove(controller, member->context->state, &removal, now_ms, &err);
    if (rv == -EAGAIN) {
        return true;
    }
    rv = rv != 0 ? rv : propose_judged(remove, &err);
    buffer_done(&remove->judged);
    if (rv != 0) {
        remove->refusal = err;
        agent_waiter_end(&remove->waiter, rv, err.text, 0);
    }
    return false;
}

static uint32_t drop_removed(struct agent_remove *remove,
                             const struct agent_member_parts *member, uint64_t now_ms)
{
    if (remove->gone_id == 0 || member == NULL) {
        return UINT32_MAX;
    }
    if (now_ms < remove->drop_at_ms) {
        return (uint32_t)(remove->drop_at_ms - now_ms);
    }
    agent_peers_drop(member->peers, remove->gone_id);
    remove->gone_id = 0;
    return UINT32_MAX;
}

uint32_t agent_remove_tick(struct agent_remove *remove)
{
    const struct agent_member_parts *member = agent_cluster_member(remove->cluster);
    uint64_t now_ms = clock_now_ms();
    uint32_t drop_ms = drop_removed(remove, member, now_ms);
    if (remove->waiter.done == NULL) {
        return drop_ms;
    }
    if (member == NULL) {
        agent_waiter_end(&remove->waiter, DROVER_ECANCELLED,
                         "droverd is stopping: see 'drover node list' on another host",
                         0);
        return UINT32_MAX;
    }
    if (judge(remove, member, now_ms)) {
        return agent_turn_sooner(drop_ms, JUDGE_MS);
    }
    if (remove->waiter.done == NULL) { /* it was refused */
        return drop_ms;
    }
    uint64_t voters[LIMIT_HOSTS * 2];
    unsigned count =
        raft_status_voters(agent_raft_node(member->raft), voters, LIMIT_HOSTS * 2);
    bool voter = false;
    for (unsigned i = 0; i < count; i++) {
        voter = voter || voters[i] == remove->host_id;
    }
    bool own = remove->host_id ==
               member->context->self.host_id; /* raft's part is the next leader's */
    if (cluster_state_host(member->context->state, remove->host_id) == NULL &&
        (!voter || own)) {
        agent_waiter_end(&remove->waiter, 0, "", remove->host_id);
        remove->gone_id = own ? 0 : remove->host_id;
        remove->drop_at_ms = now_ms + DROP_MS;
        return DROP_MS;
    }
    if (now_ms >= remove->waiter.deadline_ms) {
        agent_waiter_end(&remove->waiter, DROVER_ETIMEDOUT2,
                         "the host was removed, but is still a Raft member: its removal continues in the background",
                         0);
        return UINT32_MAX;
    }
    return (uint32_t)(remove->waiter.deadline_ms - now_ms);
}
