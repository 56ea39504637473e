/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_bridges.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/bridges.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/network/nics.h"
#include "node-agent/peers/propose.h"

#define NOTICES_MAX 256u /* that are read in one turn of the loop */

/* While `working`, the worker thread owns `names`, `count` and `default_bridge`. */
struct agent_bridges {
    const struct member_context *context;
    struct propose *propose;
    uv_timer_t timer; /* repeats a report that was not applied */
    uv_poll_t poll;
    uv_work_t work;
    int netlink; /* notices of changed links; -1: the bridges are polled */
    char names[BRIDGES_MAX][IFNAMSIZ];
    int count; /* negative: they could not be listed */
    char default_bridge[IFNAMSIZ];
    unsigned open_handles;
    bool changed, working;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

static void finish_close(struct agent_bridges *bridges)
{
    if (bridges->open_handles == 0 && !bridges->working) {
        bridges->closed(bridges->closed_owner);
    }
}

static void on_reported(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not applied: the timer repeats it */
}

static void report(struct agent_bridges *bridges)
{
    const struct member_context *context = bridges->context;
    const Drover__HostRecord *host = context->active ? cluster_state_host(context->state, context->self.host_id) : NULL;
    if (host == NULL || host->witness || cluster_state_view(context->state)->level < BRIDGES_LEVEL ||
        strcmp(host->incarnation, context->self.incarnation) != 0) {
        return;
    }
    Drover__HostBridges order = DROVER__HOST_BRIDGES__INIT;
    char *names[BRIDGES_MAX];
    order.host_id = host->host_id;
    order.incarnation = host->incarnation;
    order.default_bridge = bridges->default_bridge;
    order.names = names;
    order.incomplete = bridges->count < 0 || bridges->count == (int)BRIDGES_MAX;
    for (int i = 0; i < bridges->count; i++) {
        if (text_word_valid(bridges->names[i], IFNAMSIZ)) {
            names[order.n_names++] = bridges->names[i];
        }
    }
    if (!bridges_valid(&order) || bridges_equal(&order, host->bridges)) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_BRIDGES;
    command.host_bridges = &order;
    (void)propose_command(bridges->propose, &command, clock_now_ms(), context->timing.lease_ms, on_reported, NULL);
    agent_turn_wake(context->turn);
}

/* Worker thread. The default is chosen as for a VM's tap. */
static void list(uv_work_t *work)
{
    struct agent_bridges *bridges = work->data;
    bridges->count = nics_bridges(bridges->names, BRIDGES_MAX);
    if (bridges->default_bridge[0] == '\0') {
        (void)nics_bridge_find(bridges->default_bridge); /* there may be none */
    }
}

static void on_listed(uv_work_t *work, int status);

static void refresh(struct agent_bridges *bridges)
{
    if (bridges->working) {
        return;
    }
    if (!bridges->changed) {
        report(bridges);
        return;
    }
    (void)snprintf(bridges->default_bridge, IFNAMSIZ, "%.15s", bridges->context->config->bridge);
    bridges->changed = false;
    bridges->working = true;
    CHECK(uv_queue_work(bridges->context->loop, &bridges->work, list, on_listed) == 0);
}

static void on_listed(uv_work_t *work, int status)
{
    struct agent_bridges *bridges = work->data;
    bridges->working = false;
    if (bridges->closed != NULL) {
        finish_close(bridges);
    } else {
        refresh(bridges);
    }
}

static void on_notice(uv_poll_t *poll, int status, int events)
{
    struct agent_bridges *bridges = poll->data;
    char unread = 0;
    for (unsigned i = 0; i < NOTICES_MAX && recv(bridges->netlink, &unread, 1, 0) >= 0;) {
        i++;
    }
    if (status != 0) { /* libuv stops polling when the socket has overflowed */
        CHECK(uv_poll_start(poll, UV_READABLE, on_notice) == 0);
    }
    bridges->changed = true;
    refresh(bridges);
}

static void on_timer(uv_timer_t *timer)
{
    struct agent_bridges *bridges = timer->data;
    bridges->changed |= !bridges->working && (bridges->netlink < 0 || bridges->count < 0);
    refresh(bridges);
}

int agent_bridges_create(const struct member_context *context, struct propose *propose,
                         struct agent_bridges **ret_bridges)
{
    struct agent_bridges *bridges = malloc(sizeof(*bridges));
    if (bridges == NULL) {
        return -ENOMEM;
    }
    *bridges = (struct agent_bridges){.context = context, .propose = propose, .netlink = -1, .changed = true};
    bridges->timer.data = bridges->poll.data = bridges->work.data = bridges;
    *ret_bridges = bridges;
    return 0;
}

void agent_bridges_start(struct agent_bridges *bridges)
{
    const struct sockaddr_nl links = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_LINK};
    CLEANUP(cleanup_fd) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&links, sizeof(links)) == 0 &&
        uv_poll_init(bridges->context->loop, &bridges->poll, fd) == 0) {
        bridges->netlink = take_fd(&fd);
        bridges->open_handles++;
        CHECK(uv_poll_start(&bridges->poll, UV_READABLE, on_notice) == 0);
    }
    CHECK(uv_timer_init(bridges->context->loop, &bridges->timer) == 0);
    bridges->open_handles++;
    CHECK(uv_timer_start(&bridges->timer, on_timer, 0, bridges->context->timing.renew_ms) == 0);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct agent_bridges *bridges = handle->data;
    bridges->open_handles--;
    finish_close(bridges);
}

void agent_bridges_close(struct agent_bridges *bridges, void (*closed)(void *owner), void *owner)
{
    bridges->closed = closed;
    bridges->closed_owner = owner;
    if (bridges->netlink >= 0) {
        uv_close((uv_handle_t *)&bridges->poll, on_handle_closed);
    }
    if (bridges->open_handles > 0) {
        uv_close((uv_handle_t *)&bridges->timer, on_handle_closed);
    }
    finish_close(bridges);
}

void agent_bridges_free(struct agent_bridges *bridges)
{
    if (bridges != NULL) {
        cleanup_fd(&bridges->netlink);
    }
    free(bridges);
}
