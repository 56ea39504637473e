/* SPDX-License-Identifier: Apache-2.0 */
/* Implements pool.h with LVM thin volumes. */
#ifndef DROVER_STORAGE_LVM_LVM_VOLUME_H
#define DROVER_STORAGE_LVM_LVM_VOLUME_H

#include "storage/pool.h"

extern const struct pool_ops lvm_volume_ops;

#endif
