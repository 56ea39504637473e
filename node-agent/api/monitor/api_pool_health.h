/* SPDX-License-Identifier: Apache-2.0 */
/* The alerts and metrics of named pools. */
#ifndef DROVER_NODE_AGENT_API_MONITOR_API_POOL_HEALTH_H
#define DROVER_NODE_AGENT_API_MONITOR_API_POOL_HEALTH_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"

struct buffer;

void api_pool_health_alerts(json_t *alerts, const Drover__ClusterState *record);
void api_pool_health_metrics(struct buffer *out, const Drover__ClusterState *record);

#endif
