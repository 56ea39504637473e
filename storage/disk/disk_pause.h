/* SPDX-License-Identifier: Apache-2.0 */
/* What a process that may wait (disk_work.h) needs to let a disk's writes wait for a moment. */
#ifndef DROVER_STORAGE_DISK_DISK_PAUSE_H
#define DROVER_STORAGE_DISK_DISK_PAUSE_H

#include <stdint.h>

/* The disk's orders wait meanwhile: one of them would let writes go on. A descriptor that holds the lock; -EBUSY: not by `until_ms`, which is
 * of disk_pause_now_ms(). */
int disk_pause_lock(const char *folder, const char *disk_uid, uint64_t until_ms);
uint64_t disk_pause_now_ms(void);
/* After that time each call that waits for a device is interrupted, until disk_pause_unlimit(). */
void disk_pause_limit(uint32_t limit_ms);
void disk_pause_unlimit(void);
/*
 * The same kind of lock, for whoever creates, changes or holds the lowest layer. A repair cannot rely on the disk's lock, because an
 * order that has it may be waiting for that repair. Take this one second, and never wait for a request with it.
 */
int disk_pause_lock_low(const char *folder, const char *disk_uid, uint64_t until_ms);
/* With that lock, and without a limit: DRBD's requests to this host's volume wait. Release it also after a failure. */
int disk_pause_hold(const char *folder, const char *disk_uid);
void disk_pause_release(const char *folder, const char *disk_uid);
/* Ends the hold of a process that was killed. */
void disk_pause_recover(const char *folder, const char *disk_uid);

#endif
