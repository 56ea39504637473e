/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/encryption.h"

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
