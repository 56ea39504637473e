/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_alerts.h"
#include "consensus/state/cluster_state.h"

#include <stddef.h>

#include "base/clock.h"
#include "node-agent/agent/monitor/agent_metrics.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/metrics/metrics.h"
#include "node-agent/peers/propose.h"
#include "node-agent/status/protection.h"
#include "node-agent/status/status_view.h"

#define LOOK_MS 60000u

static int judge_ha(const struct agent_alerts *trouble, const struct cluster_state *state,
                    struct protection_forecast *ret_forecast)
{
    const struct controller *controller = agent_leader_controller(trouble->leader);
    const Drover__ClusterState *record = cluster_state_view(state);
    struct status_view view = {.leads = true};
    for (size_t i = 0; i < record->n_hosts; i++) {
        uint64_t host_id = record->hosts[i]->host_id;
        view.hosts[i] = (struct status_host_view){
            .host_id = host_id, .votes = true, .usable = controller_host_usable(controller, host_id, clock_now_ms())};
    }
    return protection_forecast(state, &view, ret_forecast);
}

static void on_added(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not added: it is told at the next look */
}

static void tell(const struct agent_alerts *trouble, const struct member_context *context, const struct alerts_event *told)
{
    struct event_draft draft;
    event_draft_init(&draft, cluster_state_view(context->state)->level, told->message, &told->arguments);
    draft.event.host_id = told->host_id;
    Drover__Command command = event_draft_command(&draft);
    (void)propose_command(trouble->propose, &command, clock_now_ms(), 2 * context->timing.lease_ms, on_added, NULL);
}

uint32_t agent_alerts_tick(struct agent_alerts *trouble, const struct member_context *context)
{
    uint64_t now_ms = clock_now_ms();
    if (!agent_leader_leads(trouble->leader)) {
        trouble->look_ms = 0;
        trouble->memory = (struct alerts_memory){0};
        return UINT32_MAX;
    }
    if (trouble->look_ms == 0) {
        trouble->look_ms = now_ms + LOOK_MS; /* the hosts have to get their leases first */
    }
    if (now_ms < trouble->look_ms) {
        return (uint32_t)(trouble->look_ms - now_ms);
    }
    trouble->look_ms = now_ms + LOOK_MS;
    const Drover__ClusterState *view = cluster_state_view(context->state);
    const struct metrics *figures = agent_metrics_kept(trouble->figures);
    struct protection_forecast forecast;
    struct alerts_event event;
    if (judge_ha(trouble, context->state, &forecast) != 0) {
        return LOOK_MS;
    }
    struct alerts_facts facts = {.now_ms = now_ms, .now_unix_ms = agent_time_ms(context->time), .no_ha = forecast.verdict.why};
    for (size_t i = 0; i < view->n_hosts && i < LIMIT_HOSTS; i++) {
        struct metrics_latest latest;
        facts.clock_off_ms[i] = controller_clock_off_ms(agent_leader_controller(trouble->leader), context->state,
                                                        view->hosts[i]->host_id, now_ms);
        if (metrics_latest(figures, METRICS_OF_HOST, view->hosts[i]->host_id, now_ms, &latest)) {
            facts.certificate_unix_s[i] = latest.certificate_unix_s;
            facts.certificate_renews[i] = latest.certificate_renews;
        }
    }
    if (alerts_next(&trouble->memory, context->state, &facts, &event)) {
        tell(trouble, context, &event); /* the next one in a minute */
    }
    return LOOK_MS;
}
