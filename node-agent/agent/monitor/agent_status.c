/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_status.h"

#include <errno.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/cluster/agent_voters.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/api/core/api_backend.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/peers/address_book.h"
#include "node-agent/status/status.h"
#include "node-agent/status/status_view.h"

#define OUTAGES_MAX 5u /* in one message */

static const Drover__VmStatus *vm_report(void *owner, uint64_t vm_id, uint64_t *ret_host_id, uint64_t *ret_at_ms)
{
    return controller_observed(agent_leader_controller(owner), vm_id, ret_host_id, ret_at_ms);
}

static void take_view(const struct agent_status_parts *parts, const struct cluster_state *state,
                      struct status_view *ret_view)
{
    const struct controller *controller = agent_leader_controller(parts->leader);
    const Drover__ClusterState *record = cluster_state_view(state);
    uint64_t now_ms = clock_now_ms();
    struct api_self self = {0};
    agent_voters_tell(parts->voters, &self);
    *ret_view = (struct status_view){.self_host_id = parts->context->self.host_id,
                                     .leads = controller != NULL,
                                     .now_unix_ms = agent_time_ms(parts->context->time),
                                     .vm_report = vm_report,
                                     .owner = parts->leader};
    for (size_t i = 0; i < record->n_hosts; i++) {
        struct status_host_view *host = &ret_view->hosts[i];
        host->host_id = record->hosts[i]->host_id;
        host->votes = true;
        for (size_t j = 0; j < LIMIT_HOSTS; j++) {
            host->votes &= self.without_vote[j] != host->host_id;
        }
        const struct address_book_host *silent = agent_peers_silent(parts->peers, host->host_id);
        host->unreachable = host->host_id != ret_view->self_host_id && silent != NULL;
        host->refuses = host->unreachable && silent->error == -ECONNREFUSED;
        if (controller != NULL) {
            host->usable = controller_host_usable(controller, host->host_id, now_ms);
            host->silent_ms = controller_host_silent_ms(controller, host->host_id, now_ms);
            host->unleased_ms = controller_host_unleased_ms(controller, host->host_id, now_ms);
        }
    }
}

static int print_outages(const struct status *status, struct buffer *out, char ret_title[INCIDENT_TEXT_SIZE])
{
    int rv = 0;
    for (size_t i = 0, printed = 0; rv == 0 && i < status->incident_count && printed < OUTAGES_MAX; i++) {
        const struct incident *incident = status->incidents[i];
        if (!incident->critical && incident->kind != INCIDENT_HOST_DOWN) {
            continue;
        }
        if (printed++ == 0) {
            incident_set(ret_title, "%s", incident->title);
        }
        rv = incident_print(incident, out);
        rv = rv != 0 ? rv : buffer_printf(out, "\n");
    }
    return rv;
}

int agent_status_print_outages(const struct agent_status_parts *parts, struct buffer *out,
                               char ret_title[INCIDENT_TEXT_SIZE])
{
    const struct cluster_state *state = parts->context->known != NULL ? parts->context->known : parts->context->state;
    struct protection_forecast *forecast = malloc(sizeof(*forecast));
    struct status *status = NULL;
    struct status_view view;
    take_view(parts, state, &view);
    ret_title[0] = '\0';
    int rv = forecast != NULL ? protection_forecast(state, &view, forecast) : -ENOMEM;
    rv = rv != 0 ? rv : status_judge(state, &view, forecast, &status);
    rv = rv != 0 ? rv : print_outages(status, out, ret_title);
    status_free(status);
    free(forecast);
    return rv;
}
