/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_ipsec.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/encryption.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/decide/storage/ipsec_plan.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "node-agent/storage/ipsec_xfrm.h"

#define RETIRE_MS 120000u /* a path stays protected so long after its last use: a command may still be connecting it */
#define ANSWER_MS (3ull * IPSEC_ROUND_MS) /* a host that has nothing to do answers for so long */

struct path {
    struct ipsec_ends ends;
    uint64_t host_id; /* 0: neither the log nor a link names it */
    uint64_t used_ms;
    struct ipsec_path plan;
    struct ipsec_view view; /* of the present round */
    struct ipsec_actions actions;
    int error; /* of these */
};

/* While `working`, the worker thread owns `table`, `error`, and each path's `actions` and `error`. */
struct agent_ipsec {
    const struct member_context *context;
    struct agent_peers *peers;
    struct propose *propose;
    struct agent_disks *disks;
    uv_timer_t timer;
    uv_work_t work;
    struct path paths[IPSEC_PATHS_MAX];
    unsigned path_count;
    struct ipsec_table table;
    int error;
    bool has_read;    /* the kernel's state */
    bool links_known; /* the paths include those of all DRBD links */
    bool hurries;
    uint64_t round_index; /* the setting_index of the last round; 0: that round only read */
    uint64_t report_again_ms;
    bool leaving, last_round, left;
    uint64_t answer_until_ms;
    bool started, timer_closed, working;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

/* NULL until the log shows this run of the agent: before that, the setting may be an old one. */
static const Drover__HostRecord *own_record(const struct member_context *context)
{
    const Drover__HostRecord *host = context->active ? cluster_state_host(context->state, context->self.host_id) : NULL;
    return host != NULL && !host->witness && strcmp(host->incarnation, context->self.incarnation) == 0 ? host : NULL;
}

/* ---- paths ---- */

static struct path *path_find(struct agent_ipsec *ipsec, const struct ipsec_ends *ends)
{
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        if (memcmp(&ipsec->paths[i].ends, ends, sizeof(*ends)) == 0) {
            return &ipsec->paths[i];
        }
    }
    return NULL;
}

/* NULL: there are too many. */
static struct path *path_get(struct agent_ipsec *ipsec, const struct ipsec_ends *ends)
{
    struct path *path = path_find(ipsec, ends);
    if (path == NULL && ipsec->path_count < IPSEC_PATHS_MAX) {
        path = &ipsec->paths[ipsec->path_count++];
        *path = (struct path){.ends = *ends, .used_ms = clock_now_ms()};
    }
    return path;
}

static void path_use(struct agent_ipsec *ipsec, uint64_t host_id, const char *own, const char *peer)
{
    struct ipsec_ends ends;
    if (own == NULL || peer == NULL || !ipsec_ends_read(own, peer, &ends)) {
        return; /* DRBD cannot connect these either */
    }
    struct path *path = path_get(ipsec, &ends);
    ipsec->links_known &= path != NULL;
    if (path != NULL && path->host_id == 0) {
        path->host_id = host_id;
        path->used_ms = clock_now_ms();
    }
}

/* A link keeps its addresses while its replicas are in sync, even if the log has new ones. */
static void list_paths(struct agent_ipsec *ipsec, const Drover__HostRecord *self)
{
    const Drover__ClusterState *state = cluster_state_view(ipsec->context->state);
    struct disk_engine *engine = agent_disks_engine(ipsec->disks);
    ipsec->links_known = agent_disks_scanned(ipsec->disks);
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        ipsec->paths[i].host_id = 0;
    }
    for (size_t i = 0; i < state->n_hosts; i++) {
        path_use(ipsec, state->hosts[i]->host_id, encryption_address(self), encryption_address(state->hosts[i]));
    }
    for (size_t i = 0; engine != NULL && i < state->n_disks; i++) {
        const Drover__DiskRecord *disk = state->disks[i];
        const Drover__DiskCopy *other =
            disk_copy(disk, self->host_id) != NULL ? disk_copy_other(disk, self->host_id) : NULL;
        const char *own = NULL, *peer = NULL;
        if (other != NULL && disk_engine_link(engine, disk->uid, &own, &peer)) {
            path_use(ipsec, other->host_id, own, peer);
        }
    }
}

static void take_table(struct agent_ipsec *ipsec)
{
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        ipsec->paths[i].plan.kernel = (struct ipsec_kernel){0};
    }
    for (unsigned i = 0; i < ipsec->table.count; i++) {
        struct path *path = path_get(ipsec, &ipsec->table.at[i].ends);
        if (path != NULL) {
            path->plan.kernel = ipsec->table.at[i].kernel;
        }
    }
    for (unsigned i = ipsec->path_count; i-- > 0;) {
        if (ipsec->paths[i].view.retired && ipsec_plan_empty(&ipsec->paths[i].plan)) {
            memmove(&ipsec->paths[i], &ipsec->paths[--ipsec->path_count], sizeof(struct path));
            explicit_bzero(&ipsec->paths[ipsec->path_count], sizeof(struct path));
        }
    }
}

static bool may_connect(void *owner, const char *own, const char *peer)
{
    struct agent_ipsec *ipsec = owner;
    struct ipsec_ends ends;
    if (!cluster_state_view(ipsec->context->state)->encryption_enforced || !ipsec_ends_read(own, peer, &ends)) {
        return true;
    }
    const struct path *path = path_find(ipsec, &ends);
    /* A round that began under an earlier setting may be removing the rules. */
    return path != NULL && path->view.wanted && !path->view.retired && ipsec_plan_secured(&path->plan);
}

/* ---- messages ---- */

static void send_status(struct agent_ipsec *ipsec, struct path *path)
{
    char own[INET6_ADDRSTRLEN], peer[INET6_ADDRSTRLEN];
    struct ipsec_status status;
    Drover__IpsecStatus body = DROVER__IPSEC_STATUS__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    ipsec_plan_status(&path->plan, &path->view, &status);
    ipsec_ends_text(&path->ends, own, peer);
    body.from_address = own;
    body.to_address = peer;
    body.setting_index = status.setting_index;
    body.sends = status.sends;
    body.demands = status.demands;
    body.idle = status.idle;
    body.send_spi = status.send_spi;
    body.ask = status.ask;
    body.checked_spi = status.checked_spi;
    body.checked_known = status.checked_known;
    body.checked_packets = status.checked_packets;
    body.answer = status.answer;
    body.key_spi = status.key.spi;
    body.key = (ProtobufCBinaryData){.data = status.key.bytes, .len = status.answer != 0 ? IPSEC_KEY_SIZE : 0};
    message.what_case = DROVER__PEER_MESSAGE__WHAT_IPSEC_STATUS;
    message.ipsec_status = &body;
    /* Nothing is queued for a host that is away: it would act on old statuses when it returns. */
    if (agent_peers_connected(ipsec->peers, path->host_id)) {
        (void)agent_peers_send(ipsec->peers, path->host_id, &message); /* the next round sends another */
    } else {
        agent_peers_touch(ipsec->peers, path->host_id);
    }
    explicit_bzero(&status, sizeof(status));
}

static void begin_round(struct agent_ipsec *ipsec);

void agent_ipsec_received(struct agent_ipsec *ipsec, uint64_t host_id, const Drover__IpsecStatus *message)
{
    struct ipsec_ends ends;
    if (!message->idle) {
        ipsec->answer_until_ms = clock_now_ms() + ANSWER_MS;
    }
    struct path *path =
        ipsec_ends_read(message->to_address, message->from_address, &ends) ? path_find(ipsec, &ends) : NULL;
    if (path == NULL || path->host_id != host_id) {
        return;
    }
    struct ipsec_status status = {.setting_index = message->setting_index,
                                  .sends = message->sends,
                                  .demands = message->demands,
                                  .send_spi = message->send_spi,
                                  .ask = message->ask,
                                  .checked_spi = message->checked_spi,
                                  .checked_known = message->checked_known,
                                  .checked_packets = message->checked_packets};
    if (message->key.len == IPSEC_KEY_SIZE) {
        status.answer = message->answer;
        status.key.spi = message->key_spi;
        memcpy(status.key.bytes, message->key.data, IPSEC_KEY_SIZE);
    }
    bool hurries = ipsec_plan_hear(&path->plan, &status, clock_now_ms());
    explicit_bzero(&status, sizeof(status));
    if (hurries) {
        ipsec->hurries = true;
        begin_round(ipsec);
    }
}

/* ---- the report to the cluster ---- */

static void describe_problem(const struct agent_ipsec *ipsec, const Drover__HostRecord *self,
                             char ret_text[ERROR_TEXT_SIZE])
{
    char own[INET6_ADDRSTRLEN], peer[INET6_ADDRSTRLEN];
    int error = ipsec->error;
    if (encryption_covers_host(self)) {
        (void)snprintf(ret_text, ERROR_TEXT_SIZE,
                       "its cluster port is a replication port (%u to %u), which blocks the key exchange after a "
                       "reboot; choose another port in its droverd.conf",
                       ENCRYPTION_PORT_FIRST, ENCRYPTION_PORT_LAST);
    }
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        const struct path *path = &ipsec->paths[i];
        const Drover__HostRecord *host = cluster_state_host(ipsec->context->state, path->host_id);
        error = error != 0 ? error : path->error;
        if (host != NULL && !path->view.peer_dead && ipsec_plan_blocked(&path->plan) && ret_text[0] == '\0') {
            ipsec_ends_text(&path->ends, own, peer);
            (void)snprintf(ret_text, ERROR_TEXT_SIZE,
                           "its ESP packets do not reach host '%s'; allow IP protocol 50 from %s to %s", host->name,
                           own, peer);
        }
    }
    if (error != 0) {
        (void)snprintf(ret_text, ERROR_TEXT_SIZE,
                       "its kernel refuses IPsec (%s); it needs the modules xfrm_user, esp4, esp6 and gcm",
                       strerror(-error));
    }
}

/* Returns how many hosts this one's ESP packets do not reach. */
static size_t list_blocked(const struct agent_ipsec *ipsec, uint64_t ret_host_ids[LIMIT_HOSTS])
{
    const Drover__ClusterState *state = cluster_state_view(ipsec->context->state);
    size_t count = 0;
    for (size_t at = 0; state->level >= 4 && at < state->n_hosts; at++) {
        uint64_t host_id = state->hosts[at]->host_id;
        bool blocked = ipsec->error != 0 && host_id != ipsec->context->self.host_id;
        for (unsigned i = 0; i < ipsec->path_count; i++) {
            const struct path *path = &ipsec->paths[i];
            blocked |= path->host_id == host_id && !path->view.peer_dead &&
                       (path->error != 0 || ipsec_plan_blocked(&path->plan));
        }
        if (blocked) {
            ret_host_ids[count++] = host_id;
        }
    }
    return count;
}

static bool is_same_blocked(const Drover__HostIpsec *one, const Drover__HostIpsec *other)
{
    size_t count = one->n_blocked_host_ids;
    return count == other->n_blocked_host_ids &&
           (count == 0 || memcmp(one->blocked_host_ids, other->blocked_host_ids, count * sizeof(uint64_t)) == 0);
}

static bool is_secured(const struct agent_ipsec *ipsec)
{
    bool secured = ipsec->error == 0 && ipsec->links_known;
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        const struct path *path = &ipsec->paths[i];
        secured = secured && (path->host_id == 0 || path->view.peer_dead || ipsec_plan_secured(&path->plan));
    }
    return secured;
}

/* The last host that was waited for has died, so no report of its own will end the switch. */
static bool is_switch_over(const Drover__ClusterState *state)
{
    bool over = !state->encryption_enforced;
    for (size_t i = 0; i < state->n_hosts; i++) {
        over = over && !encryption_waits_for(state, state->hosts[i]);
    }
    return over;
}

static void on_reported(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not applied: a later round reports it again */
}

static bool has_reported_problem(const Drover__HostRecord *self)
{
    return self->ipsec != NULL && self->ipsec->problem[0] != '\0';
}

static void report(struct agent_ipsec *ipsec, const Drover__HostRecord *self)
{
    const struct member_context *context = ipsec->context;
    const Drover__ClusterState *state = cluster_state_view(context->state);
    const Drover__HostIpsec *known = encryption_report(state, self);
    char problem[ERROR_TEXT_SIZE] = "";
    uint64_t blocked_ids[LIMIT_HOSTS];
    Drover__HostIpsec order = DROVER__HOST_IPSEC__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    bool is_news = has_reported_problem(self);
    if (state->encrypt_replication) {
        describe_problem(ipsec, self, problem);
        order.secured = is_secured(ipsec);
        order.blocked_host_ids = blocked_ids;
        order.n_blocked_host_ids = list_blocked(ipsec, blocked_ids);
        is_news = known == NULL || known->secured != order.secured || strcmp(known->problem, problem) != 0 ||
                  !is_same_blocked(known, &order) || is_switch_over(state);
    }
    if (!is_news || state->encryption_index != ipsec->round_index || clock_now_ms() < ipsec->report_again_ms) {
        return;
    }
    order.host_id = self->host_id;
    order.incarnation = self->incarnation;
    order.setting_index = state->encryption_index;
    order.problem = problem;
    command.what_case = DROVER__COMMAND__WHAT_HOST_IPSEC;
    command.host_ipsec = &order;
    ipsec->report_again_ms = clock_now_ms() + IPSEC_ROUND_MS / 2;
    (void)propose_command(ipsec->propose, &command, clock_now_ms(), context->timing.lease_ms, on_reported, NULL);
    agent_turn_wake(context->turn);
}

/* ---- rounds ---- */

/* Worker thread. */
static void change_kernel(uv_work_t *work)
{
    struct agent_ipsec *ipsec = work->data;
    struct ipsec_xfrm xfrm;
    int rv = ipsec_xfrm_open(&xfrm, ipsec->context->self.cluster_id);
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        struct path *path = &ipsec->paths[i];
        int error = rv;
        bool adds_key = false;
        for (unsigned k = 0; k < path->actions.count && error == 0; k++) {
            error = ipsec_xfrm_act(&xfrm, &path->ends, &path->actions.at[k]);
            adds_key |= path->actions.at[k].kind == IPSEC_ADD_KEY;
        }
        /* A refused key stays the problem until the next one is tried. */
        path->error = error != 0 || adds_key || !path->view.wanted || path->view.peer_dead ? error : path->error;
        explicit_bzero(&path->actions, sizeof(path->actions));
    }
    ipsec->error = rv != 0 ? rv : ipsec_xfrm_read(&xfrm, &ipsec->table);
    ipsec_xfrm_close(&xfrm);
}

static void finish_close(struct agent_ipsec *ipsec)
{
    if (ipsec->closed != NULL && ipsec->timer_closed && !ipsec->working) {
        void (*closed)(void *owner) = ipsec->closed;
        ipsec->closed = NULL;
        closed(ipsec->closed_owner);
    }
}

static void end_round(uv_work_t *work, int status)
{
    struct agent_ipsec *ipsec = work->data;
    (void)status; /* nothing cancels it */
    ipsec->working = false;
    if (ipsec->closed != NULL) {
        finish_close(ipsec);
        return;
    }
    if (ipsec->error == 0) {
        take_table(ipsec);
    }
    ipsec->has_read = true;
    ipsec->left = ipsec->last_round;
    const Drover__HostRecord *self = ipsec->leaving ? NULL : own_record(ipsec->context);
    if (self == NULL) {
        return;
    }
    for (unsigned i = 0; ipsec->round_index != 0 && i < ipsec->path_count; i++) {
        if (ipsec->paths[i].host_id != 0) {
            send_status(ipsec, &ipsec->paths[i]);
        }
    }
    report(ipsec, self);
    if (ipsec->hurries) {
        begin_round(ipsec);
    }
}

static void plan_path(struct agent_ipsec *ipsec, struct path *path)
{
    const Drover__ClusterState *state = cluster_state_view(ipsec->context->state);
    const Drover__HostRecord *host = cluster_state_host(ipsec->context->state, path->host_id);
    struct ipsec_view *view = &path->view;
    bool unused = path->host_id == 0 && ipsec->links_known;
    *view = (struct ipsec_view){
        .now_ms = clock_now_ms(),
        .setting_index = state->encryption_index,
        .wanted = state->encrypt_replication,
        .enforced = state->encryption_enforced,
        .peer_dead = host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD,
    };
    view->retired = ipsec->leaving || (unused && (!view->wanted || view->now_ms >= path->used_ms + RETIRE_MS));
    if (id_random_bytes(&view->random_ask, sizeof(view->random_ask)) == 0 &&
        id_random_bytes(&view->random_key, sizeof(view->random_key)) == 0) {
        ipsec_plan_step(&path->plan, view, &path->actions);
    }
    explicit_bzero(&view->random_key, sizeof(view->random_key));
}

static bool has_kernel_state(const struct agent_ipsec *ipsec)
{
    bool has = !ipsec->has_read;
    for (unsigned i = 0; i < ipsec->path_count; i++) {
        has = has || !ipsec_plan_empty(&ipsec->paths[i].plan);
    }
    return has;
}

static void begin_round(struct agent_ipsec *ipsec)
{
    const Drover__ClusterState *state = cluster_state_view(ipsec->context->state);
    const Drover__HostRecord *self = own_record(ipsec->context);
    if (ipsec->working || ipsec->closed != NULL || ipsec->left || (self == NULL && !ipsec->leaving)) {
        return;
    }
    ipsec->hurries = false;
    if (!ipsec->leaving) {
        bool needed = state->encrypt_replication || has_kernel_state(ipsec) || has_reported_problem(self) ||
                      clock_now_ms() < ipsec->answer_until_ms;
        if (state->encryption_index == 0 || !needed) {
            return;
        }
        list_paths(ipsec, self);
    }
    ipsec->round_index = ipsec->has_read ? state->encryption_index : 0;
    ipsec->last_round = ipsec->leaving && ipsec->has_read;
    ipsec->hurries = !ipsec->has_read;
    for (unsigned i = 0; ipsec->has_read && i < ipsec->path_count; i++) {
        plan_path(ipsec, &ipsec->paths[i]);
    }
    ipsec->work.data = ipsec;
    ipsec->working = true;
    CHECK(uv_queue_work(ipsec->context->loop, &ipsec->work, change_kernel, end_round) == 0);
}

static void on_timer(uv_timer_t *timer)
{
    begin_round(timer->data);
}

bool agent_ipsec_leave(struct agent_ipsec *ipsec)
{
    if (cluster_state_view(ipsec->context->state)->encryption_index == 0) {
        return true;
    }
    ipsec->leaving = true;
    begin_round(ipsec);
    return ipsec->left;
}

/* ---- its life ---- */

int agent_ipsec_create(const struct member_context *context, struct agent_peers *peers, struct propose *propose,
                       struct agent_disks *disks, struct agent_ipsec **ret_ipsec)
{
    struct agent_ipsec *ipsec = calloc(1, sizeof(*ipsec));
    if (ipsec == NULL) {
        return -ENOMEM;
    }
    ipsec->context = context;
    ipsec->peers = peers;
    ipsec->propose = propose;
    ipsec->disks = disks;
    agent_disks_guard_links(disks, may_connect, ipsec);
    *ret_ipsec = ipsec;
    return 0;
}

void agent_ipsec_start(struct agent_ipsec *ipsec)
{
    CHECK(uv_timer_init(ipsec->context->loop, &ipsec->timer) == 0);
    ipsec->timer.data = ipsec;
    ipsec->started = true;
    CHECK(uv_timer_start(&ipsec->timer, on_timer, IPSEC_ROUND_MS, IPSEC_ROUND_MS) == 0);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_ipsec *ipsec = handle->data;
    ipsec->timer_closed = true;
    finish_close(ipsec);
}

void agent_ipsec_close(struct agent_ipsec *ipsec, void (*closed)(void *owner), void *owner)
{
    ipsec->closed = closed;
    ipsec->closed_owner = owner;
    ipsec->timer_closed = !ipsec->started;
    if (ipsec->started) {
        uv_close((uv_handle_t *)&ipsec->timer, on_timer_closed);
    }
    finish_close(ipsec);
}

void agent_ipsec_free(struct agent_ipsec *ipsec)
{
    for (unsigned i = 0; ipsec != NULL && i < ipsec->path_count; i++) {
        explicit_bzero(&ipsec->paths[i], sizeof(ipsec->paths[i]));
    }
    free(ipsec);
}
