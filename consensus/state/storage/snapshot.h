/* SPDX-License-Identifier: Apache-2.0 */
/* Questions about the snapshots of managed disks, and which host coordinates a new one. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_SNAPSHOT_H
#define DROVER_CONSENSUS_STATE_STORAGE_SNAPSHOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define SNAPSHOT_VOLUME_SIZE 32 /* "UID-PLACE" */
/* The host ID of the only copy of a snapshot in a shared pool, once its coordinator is done. */
#define SNAPSHOT_IN_POOL 0u

/* The schedule of automatic snapshots: the setting, or the default. */
Drover__SnapshotTimes snapshot_times(const Drover__ClusterState *record);
/* NULL: none. */
const Drover__DiskSnapshot *snapshot_find(const Drover__DiskRecord *disk, uint64_t snapshot_id);
/* For the replicated back end only, as disk_copy(). */
const Drover__SnapshotCopy *snapshot_copy(const Drover__DiskSnapshot *snapshot, uint64_t host_id);
/* The hosts on whose own storage it takes space. */
size_t snapshot_host_count(const Drover__DiskSnapshot *snapshot);
uint64_t snapshot_host_id(const Drover__DiskSnapshot *snapshot, size_t index);
/* The host can read the snapshot, which may be NULL. In a shared pool, it must also reach that. */
bool snapshot_is_on(const Drover__DiskSnapshot *snapshot, uint64_t host_id);
/* What the host stores of it does not count, and is to be removed unless a replica move completes it. */
bool snapshot_is_leaving(const Drover__DiskSnapshot *snapshot, uint64_t host_id);
/* It is stored in a shared pool. */
bool snapshot_is_shared(const Drover__DiskSnapshot *snapshot);
/* The host that is to take a snapshot of this shared disk, and must therefore hold it; 0: none. */
uint64_t snapshot_coordinator(const Drover__DiskRecord *disk);
/* The first deleted snapshot of a shared disk that no new disk and no backup still needs; NULL: none. */
const Drover__DiskSnapshot *snapshot_next_removal(const Drover__ClusterState *record, const Drover__DiskRecord *disk);
/* A snapshot of the shared disk is to be taken or removed. */
bool snapshot_needs_holder(const Drover__DiskRecord *disk);
/* Exactly one of these holds. */
bool snapshot_is_taking(const Drover__DiskSnapshot *snapshot);
bool snapshot_is_taken(const Drover__DiskSnapshot *snapshot);
bool snapshot_is_removed(const Drover__DiskSnapshot *snapshot);
/* The cluster deletes such a snapshot, which may outlast its backup's record. */
bool snapshot_is_of_backup(const Drover__DiskSnapshot *snapshot);
/* The name of its volume. */
void snapshot_volume(const Drover__DiskSnapshot *snapshot, char ret_text[SNAPSHOT_VOLUME_SIZE]);
/* The host is still to take this snapshot of each of these disks. */
bool snapshot_has_part(const Drover__DiskRecord *const *disks, size_t count, uint64_t snapshot_id, uint64_t host_id);
/*
 * The host that coordinates a snapshot of these disks; 0: none. It is online, can use all of them, and owns `vm` (may be NULL) if
 * any host does. A host that takes part is preferred. `snapshot_id` is 0 before the snapshot is requested.
 */
uint64_t snapshot_leader(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                         const Drover__DiskRecord *const *disks, size_t count, uint64_t snapshot_id);
/* How many snapshots of the disk take space on the host. */
unsigned snapshot_count_on(const Drover__DiskRecord *disk, uint64_t host_id);

#endif
