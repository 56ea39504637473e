/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lost blocks and kept replicas (docs/internals/replication.md). Pure. A volume is a disk (snapshot 0) or one of its snapshots.
 *
 *     unreadable, and no in-sync replica has it
 *          |  DiskBlocksReport: the other replicas are kept from here on
 *          v
 *       recorded --> marked (base/replica/lost_sector.h) --> overwritten, or repaired by each host from a source --> forgotten
 *
 * A kept replica is not removed, and does not reconnect while a resync could overwrite such a block. It is released when the
 * disk has no lost blocks and has all its replicas again, by the administrator, or as kept_replica.h describes.
 */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_LOST_BLOCKS_H
#define DROVER_CONSENSUS_STATE_STORAGE_LOST_BLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define LOST_BLOCKS_LEVEL      4u
#define LOST_BLOCKS_RANGES_MAX 1024u /* of one volume */

struct lost_source {
    uint64_t host_id; /* 0: none is online */
    uint64_t snapshot_id;
    bool equal; /* it is an in-sync replica of the same volume */
};

/* NULL: none. */
const Drover__LostBlocks *lost_blocks_of(const Drover__DiskRecord *disk, uint64_t snapshot_id);
/* In the disk or in any of its snapshots. */
bool lost_blocks_any(const Drover__DiskRecord *disk);
/* `lost` may be NULL. */
uint64_t lost_blocks_bytes(const Drover__LostBlocks *lost);
/* The first range that overlaps these bytes; NULL: none. `lost` may be NULL. */
Drover__LostRange *lost_blocks_find(const Drover__LostBlocks *lost, uint64_t offset, uint64_t bytes);
bool lost_blocks_is_marked(const Drover__LostRange *range, uint64_t host_id);
bool lost_blocks_is_clear(const Drover__LostRange *range, uint64_t host_id);
/* The host that is to mark the range finds that its snapshot no longer shares this unreadable block. */
bool lost_blocks_revokes_proof(const Drover__LostRange *range, uint64_t host_id, const Drover__BlockFinding *finding);
/* The host has an in-sync replica of the volume. */
bool lost_blocks_host_has(const Drover__DiskRecord *disk, uint64_t snapshot_id, uint64_t host_id);
/* An online host, other than `host_id`, that has the volume, and data at `range` (NULL: anywhere); 0: none. */
uint64_t lost_blocks_peer(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t snapshot_id,
                          const Drover__LostRange *range, uint64_t host_id);
/*
 * Whether the host may now replace the markers with zeros, or from a kept replica. One host does so, after all replicas were
 * found to have markers, and the others copy its result: replicas must not end up with different data.
 */
bool lost_blocks_host_decides(const Drover__DiskRecord *disk, uint64_t snapshot_id, const Drover__LostRange *range,
                              uint64_t host_id);
/* From where `host_id` may repair this range of the volume now. */
struct lost_source lost_blocks_source(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                      uint64_t snapshot_id, const Drover__LostRange *range, uint64_t host_id);
/* A resync could overwrite the only good version of a block in this replica (which may be NULL). */
bool lost_blocks_bar_resync(const Drover__DiskRecord *disk, const Drover__DiskCopy *copy);
/* The range gets data that may differ from this host's out-of-date replica. DRBD's bitmap does not record that. */
bool lost_blocks_diverges(const Drover__LostRange *range, uint64_t host_id);
/* The same for any range of the disk. */
bool lost_blocks_need_full_resync(const Drover__DiskRecord *disk, uint64_t host_id);
/* A lost block of some disk waits for its repair from this snapshot. */
bool lost_blocks_need_snapshot(const Drover__ClusterState *record, uint64_t snapshot_id);
/* The disk has lost blocks, and this host's replica is kept. */
bool lost_blocks_need_host(const Drover__DiskRecord *disk, uint64_t host_id);
/* One of the disk's kept replicas; NULL: none. */
const Drover__DiskCopy *lost_blocks_kept_replica(const Drover__DiskRecord *disk);
/* Hosts are checking or repairing the disk's lost blocks, so its replicas may differ for a moment. */
bool lost_blocks_in_repair(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

#endif
