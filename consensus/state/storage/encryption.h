/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the encryption of replication traffic, as the log has it. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_ENCRYPTION_H
#define DROVER_CONSENSUS_STATE_STORAGE_ENCRYPTION_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

/* The IP address by which the host replicates; NULL: it keeps no replicas. */
const char *encryption_address(const Drover__HostRecord *host);
/* The report of the host's present agent about the present setting; NULL: none. */
const Drover__HostIpsec *encryption_report(const Drover__ClusterState *view, const Drover__HostRecord *host);
/* Whether encryption cannot be enforced before this host reports that it has switched. */
bool encryption_waits_for(const Drover__ClusterState *view, const Drover__HostRecord *host);

#endif
