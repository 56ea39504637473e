/* SPDX-License-Identifier: Apache-2.0 */
/* /ups: the cluster's uninterruptible power supplies, and their parts of other answers. */
#ifndef DROVER_NODE_AGENT_API_MONITOR_API_UPS_H
#define DROVER_NODE_AGENT_API_MONITOR_API_UPS_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"

struct api_call;
struct buffer;

void api_ups_list(struct api_call *call);
void api_ups_add(struct api_call *call);
void api_ups_set(struct api_call *call);
void api_ups_remove(struct api_call *call);

void api_ups_add_alerts(json_t *alerts, const Drover__UpsList *list);
void api_ups_add_metrics(struct buffer *out, const Drover__UpsList *list);

#endif
