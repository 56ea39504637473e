/* SPDX-License-Identifier: Apache-2.0 */
/* The locks and time limits for pausing a disk's I/O briefly. Blocking. */
#ifndef DROVER_STORAGE_DISK_DISK_PAUSE_H
#define DROVER_STORAGE_DISK_DISK_PAUSE_H

#include <stdint.h>

#include "base/process.h"

/*
 * Locks out the disk's commands, which might resume its writes. Returns a descriptor that holds the lock, or -EBUSY at
 * `until_ms` of disk_pause_now_ms().
 */
int disk_pause_lock(const char *folder, const char *disk_uid, uint64_t until_ms);
uint64_t disk_pause_now_ms(void);
/* After that time each call that waits for a device is interrupted, until disk_pause_unlimit(). */
void disk_pause_limit(uint32_t limit_ms);
void disk_pause_unlimit(void);
/*
 * The lock for creating, changing or suspending the lowest layer. A repair cannot rely on the disk's lock, because the command
 * that holds it may be waiting for that repair. Take this one second, and never wait for I/O with it.
 */
int disk_pause_lock_low(const char *folder, const char *disk_uid, uint64_t until_ms);
/* With that lock, and without a limit: DRBD's requests to this host's volume wait. Release it also after a failure. */
int disk_pause_hold(const char *folder, const char *disk_uid);
void disk_pause_release(const char *folder, const char *disk_uid);
/* Ends the hold of a process that was killed. */
void disk_pause_recover(const char *folder, const char *disk_uid);
/*
 * For a device whose reads cannot end: holds its new requests, and waits for its writes in flight, until `until_ms` at most.
 * Call disk_pause_end_writes() also after a failure.
 */
int disk_pause_writes(const char *device, uint64_t until_ms, struct process_handle *ret_pause);
int disk_pause_end_writes(const char *device, struct process_handle *pause);

#endif
