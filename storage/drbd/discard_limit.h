/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A resync sends zeros as discards, so that a thin disk stays thin. But DRBD keeps the discard limit in 32 bits, where the 16 GiB
 * of a thin volume in Linux 6.1 become 0, and it would write all zeros. So its backing device gets a lower limit.
 *
 * The kernel accepts no limit above the hardware's, which is 0 on hard disks, RAID controllers and in a pool file. There the
 * device is created above a temporary one that has a limit, the lender, and keeps that limit afterwards.
 */
#ifndef DROVER_STORAGE_DRBD_DISCARD_LIMIT_H
#define DROVER_STORAGE_DRBD_DISCARD_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/device_map.h"

/* An empty loop device, which is removed at its last close. */
struct discard_lender {
    int device, file;
    unsigned major, minor;
};

bool discard_limit_allows_any(const struct device_map_info *device);
/* Whether devices above this one need a lender. */
bool discard_limit_is_lacking(const struct device_map_info *below);
int discard_lender_open(uint64_t bytes, struct discard_lender *ret_lender);
/* Afterwards all I/O to the lender fails. After an error, reads may still return zeros. */
int discard_lender_close(struct discard_lender *lender);
/* Lowers the limit, if the kernel allows that. */
void discard_limit_set(const struct device_map_info *device);

#endif
