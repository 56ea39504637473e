/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Executes the commands for replicated disks: DRBD and device-mapper layers on the volumes of a pool. It may block on a
 * device indefinitely, so it runs in a child process. An interrupted command can be repeated.
 */
#ifndef DROVER_STORAGE_DISK_DISK_WORK_H
#define DROVER_STORAGE_DISK_DISK_WORK_H

#include "storage/disk/disk_task.h"

void disk_work_run(const struct disk_work *work, struct disk_work_result *result);
struct drbd_state;
/* From /proc/drbd. -ENOENT: the kernel has no such device. */
int disk_work_read_state(uint32_t minor, struct drbd_state *ret_state);

/* ---- DRBD's part in a replica move, for the processes of standby/replica_move/seed.h ---- */

#define DISK_WORK_SEED_FILE "receiving" /* "receiving-UID" in the folder: locked by the process that fills the volume */

struct disk_work_seed {
    const struct storage_pool *pool;
    const char *folder, *uid, *name;
    uint32_t slot;
};

enum disk_work_bitmap {
    DISK_WORK_BITMAP_CONTINUE, /* the former peer can still resync from it */
    DISK_WORK_BITMAP_CLEAR,    /* it forgets earlier writes, and a former peer would get a full resync */
    DISK_WORK_BITMAP_RENEW,    /* the same, but it may keep earlier writes if that spares a guest the pause */
};

/* On the target: the replica's bitmap becomes empty, and DRBD is detached from it. */
int disk_work_seed_prepare(const struct disk_work_seed *seed, struct error *err);
/*
 * On the source, which must be disconnected: on return the bitmap gets each write that is not on the volume yet, and counts
 * since `ret_generation`.
 */
int disk_work_seed_cut(const struct disk_work_seed *seed, enum disk_work_bitmap bitmap, uint64_t *ret_generation,
                       struct error *err);
/* On the prepared target: DRBD takes it for an inconsistent replica of that generation, and resyncs only the source's bitmap. */
int disk_work_seed_adopt(const struct disk_work_seed *seed, uint64_t generation, struct error *err);

#endif
