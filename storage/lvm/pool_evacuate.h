/* SPDX-License-Identifier: Apache-2.0 */
/* Moves a pool's data off one of its devices, while the pool is in use. All functions block. */
#ifndef DROVER_STORAGE_LVM_POOL_EVACUATE_H
#define DROVER_STORAGE_LVM_POOL_EVACUATE_H

#include "storage/pool.h"

/* `member` is LVM's name of the device. -EIO: a device has failed a request, and all data stays where it was. */
int pool_evacuate_run(const struct storage_pool *pool, const char *member, struct error *err);
/* Undoes a move that has outlived its pool_evacuate_run(), as after a reboot. LVM would complete it despite errors. */
void pool_evacuate_abort_unwatched(const struct storage_pool *pool);
/* The same for an inactive pool that lacks only the move's new device. True: that was so; close the pool before opening it. */
bool pool_evacuate_abort_torn(const struct storage_pool *pool);
/* Frees the extents of a move whose pool was discarded. It does nothing while the group has any other volume. */
int pool_evacuate_forget(const struct storage_pool *pool, struct error *err);
bool pool_evacuate_is_moving(const struct storage_pool *pool);
/* The progress, while pool_evacuate_run() runs. */
uint32_t pool_evacuate_permille(const struct storage_pool *pool);

#endif
