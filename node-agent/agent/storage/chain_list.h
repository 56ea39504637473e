/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the chains of all NFS disks, as the cluster state has them, in the file CHAIN_LIST (proto/disk/chain_layers.h). */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_CHAIN_LIST_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_CHAIN_LIST_H

#include "proto/cluster.pb-c.h"

/* `*written` is the file's content, or NULL at first; the caller frees it. The state must be current. */
int chain_list_update(const Drover__ClusterState *record, char **written);

#endif
