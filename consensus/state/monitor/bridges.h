/* SPDX-License-Identifier: Apache-2.0 */
/* Which bridges each host has. A host reports a change at once, so the state lags by one commit. Pure. */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_BRIDGES_H
#define DROVER_CONSENSUS_STATE_MONITOR_BRIDGES_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

#define BRIDGES_LEVEL 4u
#define BRIDGES_MAX   256u /* in one report */

/* Whether the host is known to lack the NIC's bridge. False if it has not reported, as below BRIDGES_LEVEL. */
bool bridges_lacks(const Drover__HostRecord *host, const Drover__NicSpec *nic);
/* The first such NIC of a VM, apart from those that are being unplugged; NULL: none. */
const Drover__NicSpec *bridges_missing(const Drover__HostRecord *host, const Drover__VmSpec *spec);
/* The bridge that the NIC would use on this host; "": it names none, and the host has no default bridge. */
const char *bridges_of_nic(const Drover__HostRecord *host, const Drover__NicSpec *nic);

bool bridges_valid(const Drover__HostBridges *bridges);
/* Whether `reported` (may be NULL) says what `found` does. */
bool bridges_equal(const Drover__HostBridges *found, const Drover__HostBridges *reported);

#endif
