/* SPDX-License-Identifier: Apache-2.0 */
/* A replica move as the API shows it. */
#ifndef DROVER_NODE_AGENT_API_JSON_JSON_MOVE_H
#define DROVER_NODE_AGENT_API_JSON_JSON_MOVE_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;

/* The move that the disk has under way, or JSON's null. `disk` may be NULL. */
json_t *json_move(const Drover__DiskRecord *disk, const struct cluster_state *state);
/* One of the VM's disks that has a move under way; NULL: none. */
const Drover__DiskRecord *json_move_disk(const Drover__VmRecord *vm, const struct cluster_state *state);
/* The moves of the host's own replicas, and of those of its VMs. */
json_t *json_moves_of_host(const Drover__HostRecord *host, const struct cluster_state *state);

#endif
