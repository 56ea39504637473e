/* SPDX-License-Identifier: Apache-2.0 */
/* Reads DRBD's files in debugfs, which need not be mounted. */
#ifndef DROVER_STORAGE_DRBD_DRBD_DEBUG_H
#define DROVER_STORAGE_DRBD_DRBD_DEBUG_H

#include <stddef.h>
#include <stdint.h>

#define DRBD_DEBUG_WAITING_MAX 64u

/* A file of the disk's resource, such as "in_flight_summary". The text is empty if the kernel does not provide it. */
void drbd_debug_read(const char *disk_uid, const char *name, char *ret_text, size_t size);
/* The offsets of the oldest requests of the guest and of the peer that DRBD waits for. Returns their number. */
size_t drbd_debug_waiting(const char *disk_uid, uint64_t ret_offsets[DRBD_DEBUG_WAITING_MAX]);
size_t drbd_debug_parse_waiting(const char *text, uint64_t ret_offsets[DRBD_DEBUG_WAITING_MAX]);

#endif
