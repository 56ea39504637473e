/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies a failing drive of a pool, by the model, serial number and port that an administrator can find. Blocking. */
#ifndef DROVER_STORAGE_DEAD_DEVICE_H
#define DROVER_STORAGE_DEAD_DEVICE_H

#include <stddef.h>

struct storage_pool;

/* The first unreadable drive, as in "/dev/sdb (ata-WDC_WD20EZRZ_WD-WCC4M1, pci-0000:00:1f.2-ata-2)"; "": none. */
void dead_device_find(const struct storage_pool *pool, char *ret_text, size_t size);
/* The drives with the most I/O errors since the boot, in the same form. */
void dead_device_suspect(const struct storage_pool *pool, char *ret_text, size_t size);
/* The longest link to /dev/`device` in `folder` (/dev/disk/by-id), which has the serial number; "": none. */
void dead_device_alias(const char *folder, const char *device, char *ret_alias, size_t size);

#endif
