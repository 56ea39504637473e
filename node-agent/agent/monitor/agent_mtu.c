/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_mtu.h"
#include "base/process.h"
#include "consensus/events/event.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_paths.h"
#include "consensus/state/monitor/mtu_events.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/propose.h"
#include "node-agent/state_dir.h"

#define FILE_NAME    "packets"
#define PAUSE_MS     600000u
#define FIRST_LEASES 4u  /* after a start, of this host or another one */
#define CUT_LEASES   20u /* while they don't get through: somebody works on it */
#define LIMIT_MS     180000u

struct agent_mtu {
    const struct member_context *context;
    struct propose *propose;
    char path[LIMIT_PATH_SIZE + sizeof(FILE_NAME) + 1];
    char addresses[LIMIT_HOSTS][LIMIT_ADDRESS_SIZE]; /* of the look that runs, without ports */
    uint64_t host_ids[LIMIT_HOSTS];
    size_t count;
    bool detour;           /* of some host's packets: that one is not looked at */
    struct child_run *run; /* NULL: none */
    size_t up;             /* hosts that were up at the last turn */
    uint64_t again_ms;
    char cut[ERROR_TEXT_SIZE]; /* "": they reach all */
    void (*closed)(void *owner);
    void *closed_owner;
};

/* What the others had said before this host was restarted, until it has heard more. */
static const Drover__ClusterState *view_of(const struct agent_mtu *packets)
{
    const struct member_context *context = packets->context;
    return cluster_state_view(context->known != NULL ? context->known : context->state);
}

static void on_added(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not added: it is told after the next look */
}

static void tell(const struct agent_mtu *packets, enum event_message message, const struct event_arguments *arguments)
{
    const struct member_context *context = packets->context;
    char text[ERROR_TEXT_SIZE];
    struct event_draft draft;
    event_draft_init(&draft, cluster_state_view(context->state)->level, message, arguments);
    draft.event.host_id = context->self.host_id;
    Drover__Command command = event_draft_command(&draft);
    log_notice(context->log, "%s", event_format(message, arguments, text));
    (void)propose_command(packets->propose, &command, clock_now_ms(), 2 * context->timing.lease_ms, on_added, NULL);
    agent_turn_wake(context->turn);
}

static const char *name_of(const struct agent_mtu *packets, const char *address)
{
    const Drover__ClusterState *view = view_of(packets);
    for (size_t i = 0; i < packets->count; i++) {
        for (size_t k = 0; k < view->n_hosts && strcmp(packets->addresses[i], address) == 0; k++) {
            if (view->hosts[k]->host_id == packets->host_ids[i]) {
                return view->hosts[k]->name;
            }
        }
    }
    return address;
}

/* "9000 10.0.0.2" for each host that they don't reach. */
static void judge(struct agent_mtu *packets, const char *said)
{
    const struct member_context *context = packets->context;
    char address[LIMIT_ADDRESS_SIZE] = "";
    unsigned size = 0, lines = 0;
    bool told = mtu_events_cut(view_of(packets), context->self.host_id) != NULL;
    bool cut = sscanf(said, "%u %127s", &size, address) == 2;
    for (const char *at = said; (at = strchr(at, '\n')) != NULL; at++) {
        lines++;
    }
    const struct event_arguments broken = {.host = context->identity->name,
                                           .peer = name_of(packets, address),
                                           .bytes = size,
                                           .more = lines > 1 ? lines - 1 : 0};
    packets->cut[0] = '\0';
    if (cut) {
        (void)event_format(EVENT_HOST_MTU_BROKEN, &broken, packets->cut);
    }
    if (cut && !told) {
        tell(packets, EVENT_HOST_MTU_BROKEN, &broken);
    } else if (!cut && told && !packets->detour) {
        tell(packets, EVENT_HOST_MTU_RESTORED, EVENT_ARGUMENTS(.host = context->identity->name));
    }
    packets->again_ms = clock_now_ms() + (cut ? CUT_LEASES * context->timing.lease_ms : PAUSE_MS);
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct agent_mtu *packets = owner;
    packets->run = NULL;
    if (packets->closed != NULL) {
        packets->closed(packets->closed_owner);
        return;
    }
    packets->again_ms = clock_now_ms() + PAUSE_MS;
    if (end->error == 0 && end->status == 0) {
        judge(packets, end->output);
    } else {
        char line[ERROR_TEXT_SIZE];
        child_run_explain(end, "droverd --look-packets", line);
        log_warn(packets->context->log, "cannot check whether large packets reach the other hosts err=%s", line);
    }
    agent_turn_wake(packets->context->turn);
}

static size_t count_up(const struct agent_mtu *packets)
{
    const Drover__ClusterState *view = view_of(packets);
    size_t count = 0;
    for (size_t i = 0; i < view->n_hosts; i++) {
        count += view->hosts[i]->state == DROVER__HOST_STATE__HOST_STATE_UP;
    }
    return count;
}

static void look(struct agent_mtu *packets)
{
    static const struct child_run_ops ops = {.done = on_done};
    const char *arguments[LIMIT_HOSTS + 4] = {PROCESS_SELF, "--look-packets", packets->path};
    const struct child_run_order order = {.arguments = arguments, .limit_ms = LIMIT_MS};
    const Drover__ClusterState *view = view_of(packets);
    packets->count = 0;
    packets->detour = false;
    for (size_t i = 0; i < view->n_hosts && packets->count < LIMIT_HOSTS; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        struct error ignored = {0};
        unsigned port;
        char *address = packets->addresses[packets->count];
        if (host->host_id == packets->context->self.host_id || host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
            continue;
        }
        if (host_paths_detour(view, packets->context->self.host_id, host->host_id)) {
            packets->detour = true;
        } else if (config_split_address(host->address, CONFIG_PEER_PORT_DEFAULT, address, &port, &ignored) == 0) {
            packets->host_ids[packets->count] = host->host_id;
            arguments[3 + packets->count++] = address;
        }
    }
    if (packets->count > 0) {
        (void)child_run_start(packets->context->loop, &order, &ops, packets, &packets->run); /* else at the next look */
    }
}

const char *agent_mtu_untold(const struct agent_mtu *packets)
{
    /* The events last: this is asked for each VM of an answer. */
    bool untold = packets->cut[0] != '\0' && mtu_events_cut(view_of(packets), packets->context->self.host_id) == NULL;
    return untold ? packets->cut : NULL;
}

uint32_t agent_mtu_tick(struct agent_mtu *packets)
{
    const struct member_context *context = packets->context;
    uint64_t now_ms = clock_now_ms();
    if (packets->run != NULL || packets->closed != NULL) {
        return UINT32_MAX;
    }
    if (count_up(packets) != packets->up) { /* also at first */
        packets->up = count_up(packets);
        packets->again_ms = now_ms + FIRST_LEASES * context->timing.lease_ms;
    }
    if (now_ms < packets->again_ms) {
        return (uint32_t)(packets->again_ms - now_ms);
    }
    packets->again_ms = now_ms + PAUSE_MS;
    look(packets);
    return PAUSE_MS;
}

int agent_mtu_create(const struct member_context *context, const struct state_dir *dir, struct propose *propose,
                     struct agent_mtu **ret_packets)
{
    struct agent_mtu *packets = calloc(1, sizeof(*packets));
    if (packets == NULL) {
        return -ENOMEM;
    }
    packets->context = context;
    packets->propose = propose;
    (void)snprintf(packets->path, sizeof(packets->path), "%s/" FILE_NAME, dir->path);
    *ret_packets = packets;
    return 0;
}

void agent_mtu_close(struct agent_mtu *packets, void (*closed)(void *owner), void *owner)
{
    packets->closed = closed;
    packets->closed_owner = owner;
    if (packets->run == NULL) {
        closed(owner);
    } else {
        child_run_stop(packets->run);
    }
}

void agent_mtu_free(struct agent_mtu *packets)
{
    free(packets);
}
