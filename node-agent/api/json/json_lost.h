/* SPDX-License-Identifier: Apache-2.0 */
/* Lost blocks as the API shows them. Each function adds fields to `object`, which may be NULL, and returns it. */
#ifndef DROVER_NODE_AGENT_API_JSON_JSON_LOST_H
#define DROVER_NODE_AGENT_API_JSON_JSON_LOST_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"

json_t *json_lost_add_disk(json_t *object, const Drover__ClusterState *record, const Drover__DiskRecord *disk);
/* `backup` may be NULL. */
json_t *json_lost_add_backup(json_t *object, const Drover__BackupRecord *backup);

#endif
