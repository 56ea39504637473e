/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces one failed or missing device of a pool that has several. The volumes with data on it are lost. Blocking. */
#ifndef DROVER_STORAGE_LVM_POOL_EXCHANGE_H
#define DROVER_STORAGE_LVM_POOL_EXCHANGE_H

#include "storage/lvm/thin_map.h"
#include "storage/pool.h"

#define POOL_EXCHANGE_UUID_SIZE 39

/*
 * Lists the lost volumes. For an active pool, the list may be slightly out of date. DROVER_ENOTFOUND: all are lost, because the
 * device held metadata. Call thin_ids_done() also after a failure.
 */
int pool_exchange_find(const struct storage_pool *pool, bool active, struct thin_ids *ret_loss, struct error *err);
/* Checks that the new device is large enough. The pool may be active. */
int pool_exchange_check(const struct storage_pool *pool, const char *device, const char *folder, struct error *err);
/* Replaces the missing device of the inactive pool, and removes the lost volumes. */
int pool_exchange_run(const struct storage_pool *pool, const char *device, const char *folder,
                      const struct thin_ids *loss, struct error *err);

/*
 * Edits the volume group's configuration for that. `ret_sectors` is the least size of the new device. The caller frees the
 * result. NULL: not exactly one device is missing, or out of memory. Pure.
 */
char *pool_exchange_text(const char *text, const char uuid[POOL_EXCHANGE_UUID_SIZE], const struct thin_ids *loss,
                         uint64_t *ret_sectors);

#endif
