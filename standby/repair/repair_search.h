/* SPDX-License-Identifier: Apache-2.0 */
/* Finds where a request to a replica has failed. DRBD reports that only in the kernel's log and in debugfs. */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_SEARCH_H
#define DROVER_STANDBY_REPAIR_REPAIR_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/drbd/drbd_debug.h"

struct error;
struct repair_device;

#define REPAIR_SEARCH_MAX DRBD_DEBUG_WAITING_MAX

/* Whether this line of the kernel's log is about a failed local request of that DRBD device. Pure. */
bool repair_search_parse(const char *line, uint32_t minor, uint64_t *ret_offset);
/* The latest distinct offsets in the kernel's log. Returns their number. */
size_t repair_search_log(uint32_t minor, uint64_t ret_offsets[REPAIR_SEARCH_MAX]);

/* A scan cannot read this offset. True ends it. */
typedef bool (*repair_search_found)(void *owner, uint64_t offset);
/* Scans what was written lately. True: it has ended early. */
bool repair_search_active(const struct repair_device *device, repair_search_found found, void *owner);
/* The same for all space in use. Sets `err` if that is not known. */
bool repair_search_used(const struct repair_device *device, repair_search_found found, void *owner, struct error *err);

#endif
