/* SPDX-License-Identifier: Apache-2.0 */
/* Whether an export has room for copies of snapshots, as rollbacks and clones make them. Blocking. */
#ifndef DROVER_STORAGE_NFS_NFS_ROOM_H
#define DROVER_STORAGE_NFS_NFS_ROOM_H

#include <stddef.h>

#include "storage/name.h"

/* -ENOSPC: they do not fit together; -ENOENT: one is gone. */
int nfs_room_check(const char *pool, const struct storage_name *snapshots, size_t count);

#endif
