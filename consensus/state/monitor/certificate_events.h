/* SPDX-License-Identifier: Apache-2.0 */
/* The open alerts about a host's web UI certificate, read from the events. Pure. */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_CERTIFICATE_EVENTS_H
#define DROVER_CONSENSUS_STATE_MONITOR_CERTIFICATE_EVENTS_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* Each returns the event that raised the alert, or NULL. */
const Drover__Event *certificate_events_expiring(const Drover__ClusterState *record, uint64_t host_id);
const Drover__Event *certificate_events_renewal_failed(const Drover__ClusterState *record, uint64_t host_id);

#endif
