/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes flushes to a volume, and reports each of their errors as a plain I/O error (error_trap.h). A RAID would
 * ignore them. Blocking.
 *
 *   /dev/loopN         has a size of 0, so that nothing scans it; it answers a flush with fsync() on the next layer
 *   drover-UID-flush   the start of the volume
 */
#ifndef DROVER_STORAGE_DISK_FLUSH_RELAY_H
#define DROVER_STORAGE_DISK_FLUSH_RELAY_H

#include "base/device_map.h"

/* Returns a descriptor of the new loop device, which lasts while that or a table holds it, or -errno. */
int flush_relay_open(const char *disk_uid, const struct device_map_info *volume, struct device_map_info *ret_loop);
/* After the last table with its loop device. */
int flush_relay_remove(const char *disk_uid);

#endif
