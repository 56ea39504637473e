/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of pool.h that takes and reads snapshots, for NFS. The disks themselves belong to nfs_store.h. Any host can read a
 * snapshot. Its activation, like a volume's ID, belongs to the calling process. Only a disk's holder can take one.
 */
#ifndef DROVER_STORAGE_NFS_NFS_VOLUME_H
#define DROVER_STORAGE_NFS_NFS_VOLUME_H

#include "storage/pool.h"

/* With a pool's uid appended: its word for pool_open(). */
#define NFS_WORD_PREFIX "nfs-"

const struct pool_ops *nfs_volume_ops(void);

#endif
