/* SPDX-License-Identifier: Apache-2.0 */
/* Loop devices that the kernel frees at their last close. Blocking. */
#ifndef DROVER_STORAGE_LOOP_DEVICE_H
#define DROVER_STORAGE_LOOP_DEVICE_H

#include <stdint.h>

#include "base/device_map.h"

/* Shows `file` from that offset on. Returns its descriptor, or -errno. */
int loop_device_open(int file, uint64_t offset_bytes, struct device_map_info *ret_device);

#endif
