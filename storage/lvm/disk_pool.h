/* SPDX-License-Identifier: Apache-2.0 */
/* Administers an LVM thin pool and its devices. A host without a dedicated device has its pool in a file. Blocking. */
#ifndef DROVER_STORAGE_LVM_DISK_POOL_H
#define DROVER_STORAGE_LVM_DISK_POOL_H

#include "storage/disk/disk_task.h"
#include "storage/pool.h"

struct thin_ids;

typedef void (*disk_pool_visit)(void *owner, const char *disk_uid);

/* Serializes activations and changes of the pool, until the descriptor is closed. */
int disk_pool_lock(const struct disk_work *work, int *ret_lock, struct error *err);
/* Activates the pool. If there is none, creates it in a file. */
int disk_pool_ensure(const struct disk_work *work, struct error *err);
/* Activates the pool after a boot, and lists its replicas. Fails without touching anything while the storage is locked. */
int disk_pool_look(const struct disk_work *work, struct disk_work_result *result);
/* Activates the pool and its replicas. LVM's metadata check may take hours. */
int disk_pool_open(const struct storage_pool *pool, struct error *err);
/* Deactivates the pool and its volumes, which must be unused. */
int disk_pool_close(const struct storage_pool *pool, struct error *err);
/* Lists the active replicas, without LVM. */
int disk_pool_active_disks(const struct storage_pool *pool, disk_pool_visit each, void *owner);
/* Sets the host's key (pool_crypt.h), and recreates an empty pool with it. DROVER_EINUSE: the pool is not empty. */
int disk_pool_encrypt(const struct disk_work *work, struct disk_work_result *result);
/* Recreates the pool, which resets its counters (thin_snapshot.h). DROVER_EINUSE: it is not empty. */
int disk_pool_recreate(const struct disk_work *work, struct error *err);

/* ---- Space ---- */

/* `space` and `chunk_bytes` of pool.h. */
void disk_pool_space(const struct storage_pool *pool, struct pool_status *ret_pool);
uint32_t disk_pool_chunk(const struct storage_pool *pool);
/* Reallocates the pool's file, and returns how many bytes it still lacks (pool_file.h). */
uint64_t disk_pool_lacking(const struct disk_work *work);
/* Grows the pool into the free space of its devices. */
int disk_pool_extend(const struct storage_pool *pool, struct error *err);
/* Makes writes to full thin pools wait without a timeout. */
void disk_pool_queue_when_full(void);

/* ---- Devices ---- */

/* Checks that the devices to add exist and are empty. */
int disk_pool_check_new(const struct disk_work *work, struct error *err);
int disk_pool_add(const struct disk_work *work, struct error *err);
/* Moves a device's data to the other devices, and removes it. */
int disk_pool_remove(const struct disk_work *work, struct error *err);
/* The progress of that move. */
uint32_t disk_pool_emptied_permille(const struct storage_pool *pool);

/* ---- Failed devices (pool_exchange.h) ---- */

/* Whether a device has failed below the active pool. LVM then refuses all changes. */
bool disk_pool_is_torn(const struct storage_pool *pool);
/* Whether the pool is inactive because a device is missing. */
bool disk_pool_lacks_device(const struct storage_pool *pool);
/* Removes the missing devices from the volume group, and with them the inactive pool. */
void disk_pool_forget_missing(const struct storage_pool *pool);
/* The range of the pool's data that spans the missing device. DROVER_ENOTFOUND: it held metadata, was the only device, or a move was under way. */
int disk_pool_missing_part(const struct storage_pool *pool, struct byte_range *ret_range, struct error *err);
/* Activates or deactivates the metadata volume of the inactive pool. */
int disk_pool_activate_metadata(const struct storage_pool *pool, bool use, struct error *err);
/* Lists the replicas among the lost volumes. */
int disk_pool_lost_disks(const struct storage_pool *pool, const struct thin_ids *loss, disk_pool_visit each,
                         void *owner, struct error *err);
/* Saves the volume group's configuration to a file. */
int disk_pool_describe(const struct storage_pool *pool, const char *path, struct error *err);
/* Restores the configuration from that file, in which the empty `device` replaces the missing one. */
int disk_pool_take_place(const struct storage_pool *pool, const char *folder, const char *device, const char *uuid,
                         const char *path, struct error *err);
/* Records the lost volumes before LVM forgets them. LVM reuses their IDs, so the kernel must delete them too. */
int disk_pool_note_lost(const char *folder, const struct thin_ids *loss, struct error *err);
/* Deletes the recorded volumes, if the pool is active. */
void disk_pool_free_lost(const struct disk_work *work);

#endif
