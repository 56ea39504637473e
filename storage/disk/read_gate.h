/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds a failed read until the log and the evidence have the detach, and then lets DRBD see it. DRBD's helper comes too late
 * for a write that was already queued for the peer (drbd_send_and_submit() in the kernel). Blocking.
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
bool read_gate_holds(const char *disk_uid);
/* Without `holds`, failed reads pass at once. */
void read_gate_set(const char *disk_uid, bool holds);
/*
 * Fails the reads that wait in this host's gates. It waits for no pool, and not for DRBD, whose commands may wait for those reads.
 * -EAGAIN: some still wait, for the next job.
 */
int read_gate_release(const char *folder);

/* These four are for droverd's loop, and never wait. The first precedes each job that calls read_gate_release(). */
int read_gate_prepare(void);
/* A failed read waits for read_gate_allow(), or is passing. Call it before reading DRBD's state, which then shows the detach. */
bool read_gate_is_marked(uint32_t minor);
void read_gate_allow(uint32_t minor);
/* Restarts the time limit of each waiting read whose replica is connected. False: none needed that. */
bool read_gate_extend(void);

#endif
