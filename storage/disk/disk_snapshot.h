/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots of a host's copies of disks: thin volumes `snap-UID-PLACE` beside them. To keep several disks and both of
 * their copies at one moment, each host prepares its volumes, the one that writes lets writes wait, and all take their
 * snapshots meanwhile. A disk is named by its uid, a snapshot by its own (DiskSnapshot in proto/cluster.proto).
 */
#ifndef DROVER_STORAGE_DISK_DISK_SNAPSHOT_H
#define DROVER_STORAGE_DISK_DISK_SNAPSHOT_H

#include <stdint.h>

#include "storage/disk/snapshot_order.h"

#define DISK_SNAPSHOT_PATH_SIZE 64
/* The device of an open one. */
void disk_snapshot_path(const char *uid, uint32_t place, char ret_path[DISK_SNAPSHOT_PATH_SIZE]);

/* ---- in a process that may wait (disk_work.h) ---- */

struct disk_work;
struct disk_work_result;

int disk_snapshot_run(const struct disk_work *work, struct disk_work_result *result);
/* Whoever let this disk's writes wait was killed: they go on. */
void disk_snapshot_mend(const char *folder, const char *disk_uid);

#endif
