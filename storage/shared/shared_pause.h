/* SPDX-License-Identifier: Apache-2.0 */
/* The lock of whoever suspends or changes the device of a shared disk. Blocking. */
#ifndef DROVER_STORAGE_SHARED_SHARED_PAUSE_H
#define DROVER_STORAGE_SHARED_SHARED_PAUSE_H

#include <stdint.h>

/* Returns a descriptor that holds the lock, or -EBUSY after `limit_ms`. */
int shared_pause_lock(const char *disk_uid, uint32_t limit_ms);
/* Resumes the disk's device if a killed process has left it suspended. */
void shared_pause_mend(const char *disk_uid);

#endif
