/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the encryption of replication traffic, as the log has it. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_ENCRYPTION_H
#define DROVER_CONSENSUS_STATE_STORAGE_ENCRYPTION_H

#include <stdbool.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

/* All TCP between two hosts on these ports is encrypted. A cluster port among them could not carry the keys. */
#define ENCRYPTION_PORT_FIRST 17000u
#define ENCRYPTION_PORT_LAST  (ENCRYPTION_PORT_FIRST + LIMIT_DISKS - 1)

/* The IP address by which the host replicates; NULL: it keeps no replicas. */
const char *encryption_address(const Drover__HostRecord *host);
/* The report of the host's present agent about the present setting; NULL: none. */
const Drover__HostIpsec *encryption_report(const Drover__ClusterState *view, const Drover__HostRecord *host);
/* Whether encryption cannot be enforced before this host reports that it has switched. */
bool encryption_waits_for(const Drover__ClusterState *view, const Drover__HostRecord *host);
/* Whether a dead host has never switched, and so may still replicate in plaintext with another such host. */
bool encryption_missed_by(const Drover__ClusterState *view, const Drover__HostRecord *host);
/* Whether two hosts cannot replicate, because ESP is required and does not pass. Never below cluster level 4. */
bool encryption_separates(const Drover__ClusterState *view, const Drover__HostRecord *host,
                          const Drover__HostRecord *other);
/* Whether the port of "HOST:PORT" is a replication port. */
bool encryption_covers_address(const char *address);
/* The same for the host's cluster addresses. A witness has no IPsec policies. */
bool encryption_covers_host(const Drover__HostRecord *host);

#endif
