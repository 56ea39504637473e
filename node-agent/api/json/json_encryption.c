/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/json/json_encryption.h"

#include "consensus/events/event.h"
#include "consensus/state/storage/encryption.h"
#include "node-agent/api/json/json_alert.h"

json_t *json_encryption(const Drover__ClusterState *view)
{
    json_t *waiting = json_array();
    bool starting = view->encrypt_replication && !view->encryption_enforced;
    for (size_t i = 0; view->encrypt_replication && i < view->n_hosts; i++) {
        if (starting ? encryption_waits_for(view, view->hosts[i]) : encryption_missed_by(view, view->hosts[i])) {
            (void)json_array_append_new(waiting, json_string(view->hosts[i]->name));
        }
    }
    const char *settled = view->encryption_enforced ? "on" : "off";
    return json_pack("{s:s, s:o}", "state", starting ? "starting" : settled, "waiting_for", waiting);
}

void json_encryption_alerts(json_t *list, const Drover__ClusterState *view)
{
    char text[ERROR_TEXT_SIZE];
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        const Drover__HostIpsec *report = encryption_report(view, host);
        if (report != NULL && report->problem[0] != '\0' && host->state != DROVER__HOST_STATE__HOST_STATE_DEAD) {
            json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "encryption_failed", .node = host->name), "%s",
                           event_format(EVENT_HOST_IPSEC_FAILED,
                                        EVENT_ARGUMENTS(.host = host->name, .reason = report->problem), text));
        }
    }
}
