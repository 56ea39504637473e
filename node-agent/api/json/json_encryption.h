/* SPDX-License-Identifier: Apache-2.0 */
/* The encryption of replication traffic in `GET /cluster`. */
#ifndef DROVER_NODE_AGENT_API_JSON_JSON_ENCRYPTION_H
#define DROVER_NODE_AGENT_API_JSON_JSON_ENCRYPTION_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"

json_t *json_encryption(const Drover__ClusterState *view);
void json_encryption_alerts(json_t *list, const Drover__ClusterState *view);

#endif
