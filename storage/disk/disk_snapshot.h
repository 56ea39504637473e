/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots of this host's replicas (name_of_snapshot()). To capture several disks on both hosts at one point in time, each
 * host prepares its volumes, the primary pauses writes, and both take their snapshots during that pause.
 */
#ifndef DROVER_STORAGE_DISK_DISK_SNAPSHOT_H
#define DROVER_STORAGE_DISK_DISK_SNAPSHOT_H

#include <stdint.h>

#include "storage/disk/snapshot_order.h"

#define DISK_SNAPSHOT_PATH_SIZE 64
/* The device of an open snapshot. */
void disk_snapshot_path(const char *uid, uint32_t place, char ret_path[DISK_SNAPSHOT_PATH_SIZE]);

/* The following functions block. */

struct disk_work;
struct disk_work_result;
struct storage_pool;

int disk_snapshot_run(const struct disk_work *work, struct disk_work_result *result);
/* Resumes the disk's devices if a killed process has left them suspended. */
void disk_snapshot_mend(const struct storage_pool *pool, const char *folder, const char *disk_uid);

#endif
