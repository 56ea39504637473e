/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One of several devices below the pool has died, or is missing. What lay on it is lost, and another device takes its place. Only in a process
 * that may wait (disk_work.h).
 */
#ifndef DROVER_STORAGE_LVM_POOL_EXCHANGE_H
#define DROVER_STORAGE_LVM_POOL_EXCHANGE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/lvm/thin_loss.h"

#define POOL_EXCHANGE_UUID_SIZE 39

struct error;

/*
 * Which volumes had something there. `open`: the pool is in use, and what is said may be a moment old. DROVER_ENOTFOUND: all did, as the
 * pool's bookkeeping was there. Free with thin_loss_done().
 */
int pool_exchange_find(bool open, struct thin_loss *ret_loss, struct error *err);
/* Whether the device is large enough, while the pool is open. */
int pool_exchange_check(const char *device, const char *folder, struct error *err);
/* `device` takes the place of the missing one in LVM's group, while the pool is closed, and the volumes that have lost something are gone. */
int pool_exchange_run(const char *device, const char *folder, const struct thin_loss *loss, struct error *err);

/*
 * LVM's text of the group, in which one device is missing, with a new one in its place, and without what has lost something.
 * `ret_sectors`: that it must have at least. Free the text. NULL: not exactly one is missing, or short of memory. Pure.
 */
char *pool_exchange_text(const char *text, const char uuid[POOL_EXCHANGE_UUID_SIZE], const struct thin_loss *loss,
                         uint64_t *ret_sectors);

#endif
