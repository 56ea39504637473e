/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The layers between DRBD and its volume that make a failed request wait. DRBD would acknowledge writes without the replica, before
 * anything has recorded that. Blocking.
 *
 *   drover-UID-low     dm-multipath queues a failed request, but passes medium, target and space errors on
 *   drover-UID-route   dm-delay, without a delay: sends each kind of request to the volume, or traps it: reads and
 *                      writes go to the next layer, and flushes to flush_relay.h
 *   drover-UID-raid    a RAID 1 with one member, which reports every failed read or write as a plain I/O error
 *
 * Those below the first exist once the replica has been connected at cluster level 4: an older droverd could not remove them.
 */
#ifndef DROVER_STORAGE_DISK_ERROR_TRAP_H
#define DROVER_STORAGE_DISK_ERROR_TRAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/device_map.h"

#define ERROR_TRAP_TABLE_SIZE 128u

/* The lowest layer, on `path` alone. The result borrows `text`. */
struct device_map_table error_trap_low_table(const struct device_map_info *path, char text[ERROR_TRAP_TABLE_SIZE]);
/* The device below the lowest layer. */
struct device_map_info error_trap_path(const char *disk_uid, const struct device_map_info *volume);
/* Whether the disk's layer with this suffix exists, and has a table. */
bool error_trap_find_layer(const char *disk_uid, const char *suffix, struct device_map_info *ret_layer);
/* Of a layer with error_trap_low_table(). */
bool error_trap_path_has_failed(const char *name);
/* Creates a RAID with the one member `below`, or gives it that size. */
int error_trap_put_raid(const char *disk_uid, const char *suffix, const struct device_map_info *below,
                        struct device_map_info *ret_raid);
bool error_trap_exists(const char *disk_uid);
/* `traps`: a set of enum disk_trap. With disk_pause_lock_low(). After an error, the earlier set is in force, or flushes are untrapped. */
int error_trap_set(const char *folder, const char *disk_uid, const struct device_map_info *volume, unsigned traps);
/* Creates or removes DISK_TRAP_NOTE_ENDING, durably. */
int error_trap_note(const char *folder, uint32_t minor, bool complete);
/* All three layers take the volume's size. With disk_pause_lock_low(). */
int error_trap_grow(const char *disk_uid, const struct device_map_info *volume);

#endif
