/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots of the cluster's disks, as their records have them, and which host sees to one that is to be taken. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_SNAPSHOT_H
#define DROVER_CONSENSUS_STATE_STORAGE_SNAPSHOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define SNAPSHOT_VOLUME_SIZE 32 /* "UID-PLACE" */

/* When VMs get snapshots that nobody asks for: as is set, or the default. */
Drover__SnapshotTimes snapshot_times(const Drover__ClusterState *record);
/* NULL: none. */
const Drover__DiskSnapshot *snapshot_find(const Drover__DiskRecord *disk, uint64_t snapshot_id);
const Drover__SnapshotCopy *snapshot_copy(const Drover__DiskSnapshot *snapshot, uint64_t host_id);
/* One of these holds. */
bool snapshot_is_taking(const Drover__DiskSnapshot *snapshot);
bool snapshot_is_taken(const Drover__DiskSnapshot *snapshot);
bool snapshot_is_removed(const Drover__DiskSnapshot *snapshot);
/* By what its volume is named. */
void snapshot_volume(const Drover__DiskSnapshot *snapshot, char ret_text[SNAPSHOT_VOLUME_SIZE]);
/* The host is to take its part of it, of each of these disks. */
bool snapshot_has_part(const Drover__DiskRecord *const *disks, size_t count, uint64_t snapshot_id, uint64_t host_id);
/* The host that sees to a snapshot of all of these disks: it is up and has everything, and the VM, if any host has that (`vm` may
 * be NULL). Of several it is one with a part in the snapshot (`snapshot_id` 0: that is not ordered yet). 0: there is none. */
uint64_t snapshot_leader(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                         const Drover__DiskRecord *const *disks, size_t count, uint64_t snapshot_id);
/* How many snapshots of the disk take space on the host. */
unsigned snapshot_count_on(const Drover__DiskRecord *disk, uint64_t host_id);

#endif
