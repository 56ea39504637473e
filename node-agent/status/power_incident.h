/* SPDX-License-Identifier: Apache-2.0 */
/* The incident of UPSes that are on battery, or that have shut VMs down. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_POWER_INCIDENT_H
#define DROVER_NODE_AGENT_STATUS_POWER_INCIDENT_H

#include <stdbool.h>
#include <stddef.h>

struct census;
struct incident;

/* One for all UPSes. Fills a zeroed incident, or returns false and leaves it untouched. */
bool power_incident_find(struct census *census, size_t which, struct incident *incident);

#endif
