/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A copy that is filled skips zeros, so that a thin disk stays thin. But DRBD reckons with 32 bits how much its device can discard at
 * once, and the 16 GiB of a thin volume of Linux 6.1 become 0: it would write all zeros. So that device gets a lower limit.
 *
 * The kernel takes none above the hardware's, which is 0 where the pool passes no discards on: hard disks, RAID controllers, a pool in a
 * file. Such a device has to be made while one that has a limit lies below it, and keeps that limit afterwards.
 */
#ifndef DROVER_STORAGE_DRBD_DISCARD_LIMIT_H
#define DROVER_STORAGE_DRBD_DISCARD_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/device_map.h"

/* A loop device with nothing in it, which goes when nobody has it open any more. */
struct discard_lender {
    int device, file;
    unsigned major, minor;
};

/* Devices that are made on this one need a lender. */
bool discard_limit_is_lacking(const struct device_map_info *below);
int discard_lender_open(uint64_t bytes, struct discard_lender *ret_lender);
/* Closes it, and all that is asked of it fails from then on. If this fails, it may still answer with zeros. */
int discard_lender_close(struct discard_lender *lender);
/* Where it can be had. */
void discard_limit_set(const struct device_map_info *device);

#endif
