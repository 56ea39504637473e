/* SPDX-License-Identifier: Apache-2.0 */
/* What the repairs of data and of metadata have in common. Only in a process that may wait. */
#ifndef DROVER_STORAGE_DISK_BAD_SECTOR_H
#define DROVER_STORAGE_DISK_BAD_SECTOR_H

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>

struct error;

/* Whether a bad sector can cause this -errno. */
static inline bool bad_sector_is_error(int error)
{
    return error == -ENODATA || error == -EILSEQ || error == -EIO || error == -EREMOTEIO;
}

/* The pool works, and each drive below it answers other reads. */
bool bad_sector_drives_answer(void);
/* Makes the next write to each chunk go to another place in the pool. `disk_uid` names the volume if it is a replica, whose disk_pause_lock() the caller then has; else NULL. */
int bad_sector_relocate(const char *folder, uint32_t thin_id, const char *disk_uid, struct error *err);

#endif
