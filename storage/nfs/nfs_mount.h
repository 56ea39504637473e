/* SPDX-License-Identifier: Apache-2.0 */
/* Mounts the export of an NFS pool, with the kernel alone. Blocking. */
#ifndef DROVER_STORAGE_NFS_NFS_MOUNT_H
#define DROVER_STORAGE_NFS_NFS_MOUNT_H

#include "base/err.h"
#include "proto/cluster.pb-c.h"

/* Does nothing if `place` is a mount point already. */
int nfs_mount(const Drover__NfsPool *export, const char *place, struct error *err);
/* Does not wait for the server. It need not be mounted. */
int nfs_unmount(const char *place, struct error *err);

#endif
