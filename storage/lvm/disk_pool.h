/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The storage below all disks: LVM's volume group `drover` with one thin pool, on devices
 * or on a file. Only in a process that may wait (disk_work.h).
 */
#ifndef DROVER_STORAGE_LVM_DISK_POOL_H
#define DROVER_STORAGE_LVM_DISK_POOL_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/disk/disk_task.h"
#include "storage/lvm/thin_snapshot.h"

struct thin_loss;

/* In the folder: how many seconds it took to open the pool the last time. */
#define DISK_POOL_OPENED "opened"

/* Makes it if there is none, in a file. */
int disk_pool_ensure(const struct disk_work *work, struct error *err);
/* Brings it back after a boot, and lists its volumes. Locked storage is an error, and nothing of it is looked at. */
int disk_pool_look(const struct disk_work *work, struct disk_work_result *result);
void disk_pool_space(struct disk_pool_found *ret_pool);
/* Of the pool's room, what a file of its own lacks, after it took what it could (pool_file.h). */
uint64_t disk_pool_lacking(const struct disk_work *work);
/* What it gives out at least at a time, and takes back; without a pool the least that one has. */
uint32_t disk_pool_chunk(void);
int disk_pool_add(const struct disk_work *work, struct error *err);
/* The host has the key from now on (pool_crypt.h), and a pool with nothing in it is made anew. DROVER_EINUSE: it holds something. */
int disk_pool_encrypt(const struct disk_work *work, struct disk_work_result *result);
/* Replaces the pool by one with fresh counters (thin_snapshot.h). DROVER_EINUSE: it holds something. */
int disk_pool_recreate(const struct disk_work *work, struct error *err);
/* To all that its devices have. */
int disk_pool_extend(struct error *err);
/* One process at a time opens or changes the pool: until the lock is closed. */
int disk_pool_lock(const struct disk_work *work, int *ret_lock, struct error *err);
/* All devices that are to be added are there, and empty. */
int disk_pool_check_new(const struct disk_work *work, struct error *err);
/* A device that the open pool is on has died: LVM changes nothing then. */
bool disk_pool_is_torn(void);
/* With all of its volumes, which nobody uses any more. */
int disk_pool_close(struct error *err);
/* With all that was on them: the closed pool. */
void disk_pool_forget_missing(void);
/* The pool is not open, as a device that it is on is missing. */
bool disk_pool_lacks_device(void);
/* Between which sectors of the pool's data the missing device has some. DROVER_ENOTFOUND: it has the bookkeeping, or was the only one. */
int disk_pool_missing_part(uint64_t *ret_first, uint64_t *ret_end, struct error *err);
/* To read it while the pool is not open. */
int disk_pool_use_bookkeeping(bool use, struct error *err);
/* Disks among those that were lost: `each` with their uids. */
int disk_pool_lost_disks(const struct thin_loss *loss, void (*each)(void *owner, const char *name), void *owner,
                         struct error *err);
/* Again, with all volumes. */
int disk_pool_open(struct error *err);
/* LVM's text of the whole group, as a file. */
int disk_pool_describe(const char *path, struct error *err);
/* The group is as this file says, in which an empty device has the place of one that is missing. */
int disk_pool_take_place(const char *folder, const char *device, const char *uuid, const char *path, struct error *err);
/*
 * The pool forgets the volumes that were lost when it is open next: else LVM fails to make others, to which it gives the same numbers. Noted
 * before LVM forgets them.
 */
int disk_pool_note_lost(const char *folder, const struct thin_loss *loss, struct error *err);
void disk_pool_free_lost(const struct disk_work *work);
int disk_pool_remove(const struct disk_work *work, struct error *err);

/* A thin volume with these bytes, or more; there already: fine. */
int disk_volume_make(const char *uid, uint64_t size_bytes, struct error *err);
/* Begins as the snapshot "UID-PLACE". */
int disk_volume_clone(const char *uid, const char *from, struct error *err);
int disk_volume_activate(const char *uid, struct error *err);
int disk_volume_grow(const char *uid, uint64_t size_bytes, struct error *err);
int disk_volume_remove(const char *uid, struct error *err);

/* Volumes of snapshots (disk_snapshot.h), by their names. An empty one that is not in use;
 * there already: fine. */
int disk_snapshot_volume_make(const char *name, uint64_t size_bytes, struct error *err);
/* Begins as the volume `from`. */
int disk_snapshot_volume_clone(const char *name, const char *from, enum thin_snapshot_use use, struct error *err);
int disk_snapshot_volume_grow(const char *name, uint64_t size_bytes, struct error *err);
int disk_snapshot_volume_use(const char *name, bool use, struct error *err);
/* Not there: fine. `near`: a volume that has most in common with it; "": none. */
int disk_snapshot_volume_remove(const char *name, const char *near, struct error *err);
/* Its number in the pool. */
int disk_volume_thin_id(const char *name, uint32_t *ret_id, struct error *err);

#endif
