/* SPDX-License-Identifier: Apache-2.0 */
/* Finds where a request to a replica has failed. DRBD reports that only in the kernel's log. */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_SEARCH_H
#define DROVER_STANDBY_REPAIR_REPAIR_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct error;
struct repair_device;

#define REPAIR_SEARCH_MAX 64u

/* Whether this line of the kernel's log is about a failed local request of that DRBD device. Pure. */
bool repair_search_parse(const char *line, uint32_t minor, uint64_t *ret_offset);
/* The latest distinct offsets in the kernel's log. Returns their number. */
size_t repair_search_log(uint32_t minor, uint64_t ret_offsets[REPAIR_SEARCH_MAX]);
/*
 * Reads what was written lately, and then (`all`) the other space in use. Calls `found` with each offset that fails, until it returns
 * true.
 */
void repair_search_scan(const struct repair_device *device, bool all, bool (*found)(void *owner, uint64_t offset),
                        void *owner, struct error *err);

#endif
