/* SPDX-License-Identifier: Apache-2.0 */
/* Where a VM keeps its UEFI variables, and its TPM's state behind them. */
#ifndef DROVER_VMM_STORAGE_VARS_DEVICE_H
#define DROVER_VMM_STORAGE_VARS_DEVICE_H

#include <stdbool.h>

struct block_disk;
struct stat;

/* A block device, or an image of one, as backups show it. Else it is a file that has exactly the variables. */
bool vars_device_is(const struct stat *status);
/* It is a disk in a pool. NULL is not. */
bool vars_device_is_pooled(const struct block_disk *disk);
/* A pending write cannot change what another host uses after a failover. */
bool vars_device_is_fenced(const struct block_disk *disk);

#endif
