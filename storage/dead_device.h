/* SPDX-License-Identifier: Apache-2.0 */
/* Which device of several is to be exchanged, in the words that are printed on it. Reads it: only in a process that may wait. */
#ifndef DROVER_STORAGE_DEAD_DEVICE_H
#define DROVER_STORAGE_DEAD_DEVICE_H

#include <stddef.h>

/* Of those below the mapped device `name`: "/dev/sdb (ata-WDC_WD20EZRZ_WD-WCC4M1, pci-0000:00:1f.2-ata-2)"; "": all can be read. */
void dead_device_find(const char *name, char *ret_text, size_t size);
/* As dead_device_find(), of a device that answers: the one on which most has failed since the boot, by the kernel's count; all, if none
 * stands out. */
void dead_device_suspect(const char *name, char *ret_text, size_t size);
/* The name in `folder` (/dev/disk/by-id) that leads to /dev/`device`: the longest one, which has the serial number. "": none. */
void dead_device_alias(const char *folder, const char *device, char *ret_alias, size_t size);

#endif
