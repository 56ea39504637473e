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

/*
 * The rate of one resync or transfer between two hosts: an equal part of the setting fill-limit on the busier one, so both
 * compute the same. `spare_rate` is what live migrations leave of their links, and is divided likewise.
 */
uint64_t resync_share_rate(const Drover__ClusterState *view, uint64_t own_id, uint64_t peer_id, uint64_t spare_rate);

/* The settings of DRBD's resync controller for one disk. They also pace a verification. */
struct resync_pace {
    uint32_t max_kib;   /* per second */
    uint32_t min_kib;   /* per second, while a guest uses the disk; 0: this side does not slow down */
    uint32_t queue_kib; /* that are kept in flight; guests' writes wait behind them */
};

/* For a disk with a replica on that host. `primary`: a guest may be using it there. */
struct resync_pace resync_share_pace(const Drover__ClusterState *view, const Drover__DiskRecord *disk, uint64_t host_id,
                                     uint64_t spare_rate, bool primary);

#endif
