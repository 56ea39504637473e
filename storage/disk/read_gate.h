/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds a failed read until the evidence of the detach is durable, and then lets DRBD see it. DRBD's helper stores that evidence
 * too late for a write that was already queued for the peer (drbd_send_and_submit() in the kernel). Blocking.
 *
 *   drover-UID-data       dm-delay, without a delay: sends reads to the gate, and all else to drover-UID-low
 *   drover-UID-gate       dm-multipath queues a failed read
 *   drover-UID-gateraid   reports the errors that drover-UID-low has passed on as plain I/O errors (error_trap.h)
 *
 * A gate is created only with its data layer, because a new table would cost that layer its discard limit.
 */
#ifndef DROVER_STORAGE_DISK_READ_GATE_H
#define DROVER_STORAGE_DISK_READ_GATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/device_map.h"
#include "storage/disk/error_trap.h"

bool read_gate_exists(const char *disk_uid);
/* Creates the two lower layers, or gives them the size of `low`. */
int read_gate_put(const char *disk_uid, uint32_t minor, const struct device_map_info *low);
int read_gate_remove(const char *disk_uid);
/* The data layer: `low` from that offset on, with the gate if there is one. The result borrows `text`. */
struct device_map_table read_gate_data_table(const char *disk_uid, const struct device_map_info *low,
                                             uint64_t offset_bytes, char text[ERROR_TRAP_TABLE_SIZE]);
/* Without `holds`, failed reads pass at once. */
void read_gate_set(const char *disk_uid, bool holds);
/* `sole`: the log has only this replica of the two as in sync. It lasts until the next call, or a boot. Never waits. */
int read_gate_mark_sole(uint32_t minor, bool sole);
/* Fails the reads that wait in this host's gates. It waits for no pool, and not for DRBD, whose commands may wait for those reads. */
int read_gate_release(const char *folder);

#endif
