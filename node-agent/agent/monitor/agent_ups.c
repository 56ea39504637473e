/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_ups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/ups.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/monitor/ups_watch.h"
#include "node-agent/peers/propose.h"
#include "node-agent/power/upsc.h"

#define TICK_MS        1000u
#define POLL_ONLINE_MS 2500u
#define UPSC_LIMIT_MS  8000u
#define UNDO_TICKS     20u /* with quorum, in which the host's own report of its shutdown may still be applied */

struct slot {
    struct agent_ups *ups;
    char name[LIMIT_NAME_SIZE]; /* "": unused */
    struct ups_watch watch;
    struct child_run *run; /* NULL: none */
    uint64_t polled_ms;
};

struct agent_ups {
    struct agent_ups_config config;
    uv_timer_t timer;
    struct slot slots[UPS_MAX];
    struct {
        struct child_run *run; /* NULL: none */
        struct upsc_result *result;
        void (*done)(void *request);
        void *request;
    } probe;
    /* The shutdown that this host began by itself, without quorum. */
    Drover__HostLeaving alone;
    uint64_t alone_ms;
    unsigned undo_ticks;
    bool started, timer_closed;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

static void finish_close(struct agent_ups *ups)
{
    bool busy = !ups->timer_closed || ups->probe.run != NULL;
    for (size_t i = 0; i < UPS_MAX; i++) {
        busy |= ups->slots[i].run != NULL;
    }
    if (ups->closed != NULL && !busy) {
        void (*closed)(void *owner) = ups->closed;
        ups->closed = NULL;
        closed(ups->closed_owner);
    }
}

/* NULL: this run of the agent has not caught up with the log yet. */
static const Drover__HostRecord *own_record(const struct member_context *context)
{
    const Drover__HostRecord *host = context->active ? cluster_state_host(context->state, context->self.host_id) : NULL;
    return host != NULL && strcmp(host->incarnation, context->self.incarnation) == 0 ? host : NULL;
}

static bool has_quorum(const struct agent_ups *ups)
{
    const char *address = NULL;
    return agent_raft_leader(ups->config.raft, &address) != 0;
}

static bool reads(const Drover__UpsSettings *settings, const Drover__HostRecord *self)
{
    return settings->reader[0] != '\0' ? strcmp(settings->reader, self->name) == 0 : ups_feeds(settings, self);
}

static void on_proposed(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not applied: it is proposed again at the next tick */
}

static void submit(const struct agent_ups *ups, const Drover__Command *command)
{
    const struct member_context *context = ups->config.context;
    (void)propose_command(ups->config.propose, command, clock_now_ms(), context->timing.lease_ms, on_proposed, NULL);
    agent_turn_wake(context->turn);
}

/* `result` NULL: this host does not read it. */
static void judge(struct slot *slot, const Drover__UpsRecord *record, struct upsc_result *result)
{
    const struct member_context *context = slot->ups->config.context;
    const Drover__ClusterState *view = cluster_state_view(context->state);
    Drover__UpsReport report = DROVER__UPS_REPORT__INIT;
    report.reading = result != NULL && result->problem[0] == '\0' ? &result->reading : NULL;
    struct ups_facts facts = {.reading = report.reading,
                              .now_ms = clock_now_ms(),
                              .move_ms = context->config->shutdown_move_s * MS_PER_S,
                              .stop_ms = context->config->shutdown_stop_s * MS_PER_S,
                              .has_quorum = has_quorum(slot->ups),
                              .reads = result != NULL};
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        facts.stopping |= ups_host_is_stopping(host);
        facts.needed |= ups_feeds(record->settings, host) && host->state == DROVER__HOST_STATE__HOST_STATE_UP;
    }
    if (!ups_watch_step(&slot->watch, record, &facts, &report.state)) {
        return;
    }
    char silent[] = "the hosts that read it have stopped reporting: see 'drover node list'";
    report.name = slot->name;
    report.state_index = record->state_index;
    report.read_index = record->read_index;
    report.problem = result != NULL ? result->problem : silent;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_UPS_REPORT;
    command.ups_report = &report;
    submit(slot->ups, &command);
}

static int start_upsc(const struct agent_ups *ups, const char *address, const struct child_run_ops *ops, void *owner,
                      struct child_run **ret_run)
{
    const char *const arguments[] = {"upsc", address, NULL};
    const struct child_run_order order = {.arguments = arguments, .limit_ms = UPSC_LIMIT_MS, .as_nobody = true};
    return child_run_start(ups->config.context->loop, &order, ops, owner, ret_run);
}

/* A cluster below level 4 would refuse a reading with these fields. */
static void fit_to_level(const struct member_context *context, Drover__UpsReading *reading)
{
    if (cluster_state_view(context->state)->level < 4) {
        reading->test_failed = reading->fsd_stuck = false;
    }
}

static void on_polled(void *owner, const struct child_run_end *end)
{
    struct slot *slot = owner;
    const struct member_context *context = slot->ups->config.context;
    slot->run = NULL;
    if (slot->ups->closed != NULL) {
        finish_close(slot->ups);
        return;
    }
    const Drover__UpsRecord *record = ups_find(cluster_state_view(context->state)->ups, slot->name);
    if (record != NULL && own_record(context) != NULL) {
        struct upsc_result result;
        (void)upsc_parse(end, &result); /* judge() looks at its problem */
        ups_watch_filter(&slot->watch, record, clock_now_ms(), &result);
        fit_to_level(context, &result.reading);
        judge(slot, record, &result);
    }
}

/* NULL: the slots of removed UPSes are not free yet. */
static struct slot *slot_of(struct agent_ups *ups, const char *name)
{
    struct slot *unused = NULL;
    for (size_t i = 0; i < UPS_MAX; i++) {
        struct slot *slot = &ups->slots[i];
        if (strcmp(slot->name, name) == 0) {
            return slot;
        }
        unused = unused == NULL && slot->name[0] == '\0' ? slot : unused;
    }
    if (unused != NULL) {
        *unused = (struct slot){.ups = ups};
        (void)snprintf(unused->name, sizeof(unused->name), "%s", name);
    }
    return unused;
}

static void watch_one(struct slot *slot, const Drover__UpsRecord *record, const Drover__HostRecord *self)
{
    static const struct child_run_ops ops = {.done = on_polled};
    uint64_t now_ms = clock_now_ms();
    bool calm = record->state == UPS_ONLINE && !slot->watch.on_battery;
    if (!reads(record->settings, self)) {
        judge(slot, record, NULL);
    } else if (slot->run == NULL && (!calm || now_ms - slot->polled_ms >= POLL_ONLINE_MS)) {
        slot->polled_ms = now_ms;
        (void)start_upsc(slot->ups, record->settings->address, &ops, slot, &slot->run); /* else at the next tick */
    }
}

/* The cluster has recorded the shutdown as this host's own, so no UPS will end it. */
static void undo_alone(struct agent_ups *ups, const Drover__HostRecord *self)
{
    Drover__HostLeave leave = DROVER__HOST_LEAVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    leave.host_id = self->host_id;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEAVE;
    command.host_leave = &leave;
    if (self->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO && !self->ups_held) {
        submit(ups, &command);
    } else {
        ups->undo_ticks--;
    }
}

/*
 * The switch may have lost power first. Without quorum HA VMs are frozen, but the others can still shut down. `state` and
 * `on_battery` are those of the best UPS of this host.
 */
static void act_alone(struct agent_ups *ups, const Drover__HostRecord *self, Drover__UpsState state, bool on_battery)
{
    const Drover__VmStatus *status = NULL;
    uint64_t now_ms = clock_now_ms();
    Drover__HostLeaving leaving =
        state == UPS_KILL ? DROVER__HOST_LEAVING__HOST_LEAVING_KILL : DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    if (!has_quorum(ups) && state >= UPS_LOW && leaving > ups->alone && leaving > self->leaving) {
        ups->alone = leaving;
        ups->alone_ms = now_ms;
        ups->undo_ticks = 0;
        agent_host_leave_alone(ups->config.host, leaving);
    } else if (ups->alone != DROVER__HOST_LEAVING__HOST_LEAVING_NO && state == UPS_ONLINE && !on_battery &&
               (!agent_host_vmm_at(ups->config.host, 0, &status) ||
                now_ms - ups->alone_ms >= ups->config.context->config->shutdown_stop_s * MS_PER_S)) {
        ups->alone = DROVER__HOST_LEAVING__HOST_LEAVING_NO;
        ups->undo_ticks = UNDO_TICKS;
        agent_host_leave_alone(ups->config.host, ups->alone);
    } else if (ups->undo_ticks > 0 && has_quorum(ups)) {
        undo_alone(ups, self);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct agent_ups *ups = timer->data;
    const Drover__HostRecord *self = own_record(ups->config.context);
    if (self == NULL) {
        return;
    }
    const Drover__UpsList *list = cluster_state_view(ups->config.context->state)->ups;
    for (size_t i = 0; i < UPS_MAX; i++) {
        if (ups->slots[i].run == NULL && ups_find(list, ups->slots[i].name) == NULL) {
            ups->slots[i].name[0] = '\0';
        }
    }
    const struct ups_watch *best = NULL;
    for (size_t i = 0; i < ups_count(list); i++) {
        const Drover__UpsRecord *record = list->upses[i];
        struct slot *slot = slot_of(ups, record->settings->name);
        if (slot == NULL) {
            continue;
        }
        watch_one(slot, record, self);
        if (ups_feeds(record->settings, self) && (best == NULL || slot->watch.state < best->state)) {
            best = &slot->watch;
        }
    }
    if (!self->witness) {
        act_alone(ups, self, best != NULL ? best->state : UPS_ONLINE, best != NULL && best->on_battery);
    }
}

static void on_probed(void *owner, const struct child_run_end *end)
{
    struct agent_ups *ups = owner;
    ups->probe.run = NULL;
    (void)upsc_parse(end, ups->probe.result); /* the caller looks at its problem */
    fit_to_level(ups->config.context, &ups->probe.result->reading);
    ups->probe.done(ups->probe.request);
    finish_close(ups);
}

int agent_ups_probe(struct agent_ups *ups, const char *address, struct upsc_result *result, void (*done)(void *request),
                    void *request)
{
    static const struct child_run_ops ops = {.done = on_probed};
    if (ups->probe.run != NULL || ups->closed != NULL || ups->timer_closed) {
        return -EBUSY;
    }
    ups->probe.result = result;
    ups->probe.done = done;
    ups->probe.request = request;
    return start_upsc(ups, address, &ops, ups, &ups->probe.run);
}

int agent_ups_create(const struct agent_ups_config *config, struct agent_ups **ret_ups)
{
    struct agent_ups *ups = calloc(1, sizeof(*ups));
    if (ups == NULL) {
        return -ENOMEM;
    }
    ups->config = *config;
    *ret_ups = ups;
    return 0;
}

void agent_ups_start(struct agent_ups *ups)
{
    CHECK(uv_timer_init(ups->config.context->loop, &ups->timer) == 0);
    ups->timer.data = ups;
    ups->started = true;
    CHECK(uv_timer_start(&ups->timer, on_timer, TICK_MS, TICK_MS) == 0);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_ups *ups = handle->data;
    ups->timer_closed = true;
    finish_close(ups);
}

void agent_ups_close(struct agent_ups *ups, void (*closed)(void *owner), void *owner)
{
    ups->closed = closed;
    ups->closed_owner = owner;
    for (size_t i = 0; i < UPS_MAX; i++) {
        if (ups->slots[i].run != NULL) {
            child_run_stop(ups->slots[i].run);
        }
    }
    if (ups->probe.run != NULL) {
        child_run_stop(ups->probe.run);
    }
    if (ups->started) {
        uv_close((uv_handle_t *)&ups->timer, on_timer_closed);
    } else {
        ups->timer_closed = true;
        finish_close(ups);
    }
}

void agent_ups_free(struct agent_ups *ups)
{
    free(ups);
}
