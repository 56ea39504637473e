/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Devices of the kernel's device mapper with one target, made without a process. udev
 * looks at none of them: what a guest has on its disk is none of this host's business.
 * What waits for a disk (all that changes something, or asks a target) belongs into a
 * process that may be left behind.
 */
#ifndef DROVER_BASE_DEVICE_MAP_H
#define DROVER_BASE_DEVICE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct device_map_table {
    const char *target, *parameters;
    uint64_t sectors;
    bool readonly;
};

struct device_map_info {
    unsigned major, minor;
    unsigned open_count;
    bool active; /* it has a table */
    bool suspended;
};

/* -ENXIO: there is none of that name. Never waits for a disk. */
int device_map_info(const char *name, struct device_map_info *ret_info);
int device_map_uuid(const char *name, char *text, size_t size);
/* How large a device is, of any kind; 0: not there. Never waits either. */
uint64_t device_map_bytes(unsigned major, unsigned minor);
/* There already, with a table: it stays as it is. Its path is /dev/dm-MINOR, and
 * /dev/mapper/NAME. */
int device_map_create(const char *name, const char *uuid, const struct device_map_table *table,
                      struct device_map_info *ret_info);
/* Requests that are under way end before (`drain`), or wait for the new table. */
int device_map_change(const char *name, const struct device_map_table *table, bool drain);
/* The same with `drain`, in one call to the kernel, so that a killed process leaves nothing suspended. A signal makes it fail. */
int device_map_swap(const char *name, const struct device_map_table *table);
/* Drops the table that an interrupted change has loaded, and releases its devices. */
int device_map_drop_loaded(const char *name);
/* Requests that are under way end before; later ones wait. A signal ends the wait for
 * them (-EINTR), and then nothing has changed. */
int device_map_suspend(const char *name);
int device_map_resume(const char *name);
/* The same, but what can't end waits as well: an error below does not reach who asked. device_map_change() resumes it, too. */
int device_map_hold(const char *name);
/* None: fine. -EBUSY: somebody has it open. */
int device_map_remove(const char *name);
/* What the target says of itself. */
int device_map_status(const char *name, char *text, size_t size);
/* With which parameters it was made. */
int device_map_parameters(const char *name, char *text, size_t size);
/* Calls `each` with the name of every device whose name begins so; it may remove that one. */
int device_map_each(const char *beginning, void (*each)(void *owner, const char *name), void *owner);
int device_map_message(const char *name, const char *text);
/* The same for a message that has an answer. */
int device_map_query(const char *name, const char *text, char *ret_answer, size_t size);

#endif
