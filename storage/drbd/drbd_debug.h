/* SPDX-License-Identifier: Apache-2.0 */
/* Reads DRBD's files in debugfs, which need not be mounted. */
#ifndef DROVER_STORAGE_DRBD_DRBD_DEBUG_H
#define DROVER_STORAGE_DRBD_DRBD_DEBUG_H

#include <stddef.h>

/* A file of the disk's resource, such as "in_flight_summary". The text is empty if the kernel does not provide it. */
void drbd_debug_read(const char *disk_uid, const char *name, char *ret_text, size_t size);

#endif
