/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A replica whose host has rebooted normally waits for its peer (disk_copy_usable()). If it has every flushed write, it
 * may instead take over from a peer that is down: its host reports the peer as out of date. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_REPLICA_TAKEOVER_H
#define DROVER_CONSENSUS_STATE_STORAGE_REPLICA_TAKEOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define REPLICA_TAKEOVER_LEVEL 4u /* below it, DiskRecord.writes_durable stays false */

/* Whether the record proves that each write to the device is sent with FUA. Those from a write cache are. */
bool replica_takeover_writes_through(const Drover__VmRecord *vm);
/* The host must also find its replica consistent, because the end of a resync may not have reached its disk. */
bool replica_takeover_allowed(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id);
/*
 * The host has an in-sync replica of an HA VM that is shutting down with its own host. Were this host to leave first, only
 * that one could start the VM again.
 */
bool replica_takeover_awaits_guest(const Drover__ClusterState *record, const Drover__HostRecord *host);

#endif
