/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/certificate_events.h"

#include <stddef.h>
#include <string.h>

/* The host's last event whose kind begins with `family`, if it is of the kind `alert`. */
static const Drover__Event *open_alert(const Drover__ClusterState *record, uint64_t host_id, const char *family,
                                       const char *alert)
{
    for (size_t i = record->n_events; i > 0; i--) {
        const Drover__Event *event = record->events[i - 1];
        if (event->host_id == host_id && strncmp(event->kind, family, strlen(family)) == 0) {
            return strcmp(event->kind, alert) == 0 ? event : NULL;
        }
    }
    return NULL;
}

const Drover__Event *certificate_events_expiring(const Drover__ClusterState *record, uint64_t host_id)
{
    return open_alert(record, host_id, "host.certificate_", "host.certificate_ends");
}

const Drover__Event *certificate_events_renewal_failed(const Drover__ClusterState *record, uint64_t host_id)
{
    return open_alert(record, host_id, "host.acme_", "host.acme_failed");
}
