/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the repairs of data and of metadata. Blocking. */
#ifndef DROVER_STORAGE_DISK_BAD_SECTOR_H
#define DROVER_STORAGE_DISK_BAD_SECTOR_H

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>

struct error;
struct storage_pool;

/* Whether a bad sector can cause this -errno. */
static inline bool bad_sector_is_error(int error)
{
    return error == -ENODATA || error == -EILSEQ || error == -EIO || error == -EREMOTEIO;
}

/* The pool works, and each drive below it answers other reads. */
bool bad_sector_drives_answer(const struct storage_pool *pool);
/* Makes the next write to each chunk go to another place in the pool. `disk_uid` names the volume if it is a replica, whose disk_pause_lock() the caller then has; else NULL. */
int bad_sector_relocate(const struct storage_pool *pool, const char *folder, uint32_t id, const char *disk_uid,
                        struct error *err);

#endif
