/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/encryption.h"

#include <stdlib.h>
#include <string.h>

const char *encryption_address(const Drover__HostRecord *host)
{
    return !host->witness && host->storage != NULL && host->storage->address[0] != '\0' ? host->storage->address : NULL;
}

const Drover__HostIpsec *encryption_report(const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    const Drover__HostIpsec *report = host->ipsec;
    bool is_present = report != NULL && report->setting_index == view->encryption_index &&
                      strcmp(report->incarnation, host->incarnation) == 0;
    return is_present ? report : NULL;
}

bool encryption_waits_for(const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    const Drover__HostIpsec *report = encryption_report(view, host);
    return encryption_address(host) != NULL && host->state != DROVER__HOST_STATE__HOST_STATE_DEAD &&
           (report == NULL || !report->secured);
}

bool encryption_missed_by(const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    const Drover__HostIpsec *report = host->ipsec; /* of any agent: the policies outlive it */
    return encryption_address(host) != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD &&
           (report == NULL || report->setting_index != view->encryption_index || !report->secured);
}

static bool reports_blocked(const Drover__ClusterState *view, const Drover__HostRecord *host, uint64_t peer_id)
{
    const Drover__HostIpsec *report = encryption_report(view, host);
    for (size_t i = 0; report != NULL && i < report->n_blocked_host_ids; i++) {
        if (report->blocked_host_ids[i] == peer_id) {
            return true;
        }
    }
    return false;
}

bool encryption_separates(const Drover__ClusterState *view, const Drover__HostRecord *host,
                          const Drover__HostRecord *other)
{
    return view->encryption_enforced &&
           (reports_blocked(view, host, other->host_id) || reports_blocked(view, other, host->host_id));
}

bool encryption_covers_address(const char *address)
{
    const char *colon = strrchr(address, ':');
    unsigned long port = colon != NULL ? strtoul(colon + 1, NULL, 10) : 0;
    return port >= ENCRYPTION_PORT_FIRST && port <= ENCRYPTION_PORT_LAST;
}

bool encryption_covers_host(const Drover__HostRecord *host)
{
    return !host->witness && (encryption_covers_address(host->address) || encryption_covers_address(host->listen));
}
