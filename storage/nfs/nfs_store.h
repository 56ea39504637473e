/* SPDX-License-Identifier: Apache-2.0 */
/* An NFS export as a shared pool (docs/internals/nfs-pools.md). */
#ifndef DROVER_STORAGE_NFS_NFS_STORE_H
#define DROVER_STORAGE_NFS_NFS_STORE_H

#include "storage/shared/store.h"

const struct store_ops *nfs_store_ops(void);
/*
 * Removes a snapshot, which may be incomplete. For the disk's holder, while no migration target has the disk open.
 * -EINPROGRESS: its merge continues; call again.
 */
int nfs_store_remove_snapshot(const struct store *store, const Drover__DiskRecord *disk,
                              const Drover__DiskSnapshot *snapshot, struct error *err);
/* The same for the orphans that were noted when the disk was opened (nfs_orphans.h). */
int nfs_store_merge_orphans(const struct store *store, const Drover__DiskRecord *disk, struct error *err);

#endif
