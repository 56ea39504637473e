/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Divides a host's resync bandwidth among all that it sends or receives: DRBD's resyncs, and the transfers of replica
 * moves. Rates are bytes per second, and 0 means no limit. Pure.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_RESYNC_SHARE_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_RESYNC_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"
#include "storage/disk/disk_order.h"

/*
 * The rate of one resync or transfer between two hosts: an equal part of the setting fill-limit on the busier one, so both
 * compute the same. `spare_rate` is what live migrations leave of their links, and is divided likewise.
 */
uint64_t resync_share_rate(const Drover__ClusterState *view, uint64_t own_id, uint64_t peer_id, uint64_t spare_rate);

/* For a disk with a replica on that host. `primary`: a guest may be using it there. */
struct resync_pace resync_share_pace(const Drover__ClusterState *view, const Drover__DiskRecord *disk, uint64_t host_id,
                                     uint64_t spare_rate, bool primary);

#endif
