/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Orphans are the layers of snapshots that a restored cluster state lacks. One job notes them, and a later one confirms them, so
 * that a new snapshot is never taken for one.
 */
#ifndef DROVER_STORAGE_NFS_NFS_ORPHANS_H
#define DROVER_STORAGE_NFS_NFS_ORPHANS_H

#include "proto/cluster.pb-c.h"
#include "proto/disk/chain_layers.h"

/* Replaces this host's note about the disk. */
int nfs_orphans_note(const Drover__DiskRecord *disk, const struct chain_layers *layers);
/* Does not ask the server. */
bool nfs_orphans_noted(const char *disk_uid);
/* Lists those that `disk` still lacks. Returns their number. */
unsigned nfs_orphans_list(const Drover__DiskRecord *disk, char ret_snapshots[CHAIN_LAYERS_MAX][CHAIN_SNAPSHOT_SIZE]);
void nfs_orphans_forget(const char *disk_uid);

#endif
