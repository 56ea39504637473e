/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/monitor/quorum_outage.h"

#include <string.h>

#include "consensus/events/event.h"

static bool stays(const Drover__HostRecord *host)
{
    return host->state == DROVER__HOST_STATE__HOST_STATE_UP && host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO;
}

static bool records_absence(const Drover__Event *event, uint64_t host_id)
{
    return event->host_id == host_id &&
           (strcmp(event->kind, "host.suspect") == 0 || strcmp(event->kind, "host.dead") == 0 ||
            strcmp(event->kind, "host.leaving") == 0 || strcmp(event->kind, "host.left") == 0);
}

bool quorum_outage_is_watched(const Drover__ClusterState *record, uint64_t host_id)
{
    bool self_stays = false, full_host_stays = false; /* a cluster shutdown leaves the witness running */
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        self_stays |= host->host_id == host_id && stays(host);
        full_host_stays |= !host->witness && stays(host);
    }
    return record->n_hosts > 1 && self_stays && full_host_stays;
}

const Drover__Event *quorum_outage_end(const Drover__ClusterState *record, const struct quorum_gap *gap)
{
    const Drover__Event *election = NULL;
    uint64_t restarted_ms = 0;
    if (record->n_events == 0 || record->events[0]->index > gap->index) {
        return NULL; /* the events that would tell are gone */
    }
    for (size_t i = 0; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        if (event->index <= gap->index) {
            continue;
        }
        if (election == NULL ? records_absence(event, gap->host_id) : event->message == EVENT_QUORUM_RESTORED) {
            return NULL;
        }
        /* An older release, which leaves no note of its last contact, may have run in between. */
        if (election == NULL && event->host_id == gap->host_id && strcmp(event->kind, "host.agent_restarted") == 0) {
            restarted_ms = event->unix_ms;
        }
        /* The last leader's own election may be committed only by its successor. */
        if (election == NULL && strcmp(event->kind, "leader.elected") == 0 && event->unix_ms >= gap->unix_ms) {
            election = event;
        }
    }
    if (election != NULL && restarted_ms != 0 && election->unix_ms >= restarted_ms + record->lease_ms) {
        return NULL;
    }
    return election != NULL && election->unix_ms >= gap->unix_ms + record->lease_ms ? election : NULL;
}
