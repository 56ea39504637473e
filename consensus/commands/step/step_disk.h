/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of a step (step.h) that concerns disks of the cluster's: new ones, and
 * copies of those that it edits. One that is being removed ends with its last copy.
 * Internal to commands/.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_DISK_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct disk_capacity;
struct apply_step;
struct reason;

struct step_disks {
    Drover__DiskRecord **at; /* by their ids, ascending */
    size_t count;
    size_t added; /* of them: the last ones, which the state does not have yet */
};

/* As this step has it so far; NULL: there is none. */
const Drover__DiskRecord *step_disk(const struct apply_step *step, uint64_t disk_id);
/* One that is being removed, or in the bin, has given its name free. */
const Drover__DiskRecord *step_disk_named(const struct apply_step *step,
                                          const char *name);
/* The copy of an existing record, and a new one with its id; NULL when memory is short.
 */
Drover__DiskRecord *step_disk_edit(struct apply_step *step, uint64_t disk_id);
Drover__DiskRecord *step_disk_new(struct apply_step *step);

/* For step_commit() and step_done(). */
bool step_disks_reserve(const struct step_disks *disks, Drover__ClusterState *record);
void step_disks_take(struct step_disks *disks, Drover__ClusterState *record);
void step_disks_done(struct step_disks *disks);
bool step_disk_copy_is(const Drover__DiskCopy *copy, Drover__CopyState state);

/* It has writes of its guest that another one may lack. */
bool step_disk_has_current(const Drover__DiskRecord *disk);

/* A copy may go, or be left behind: another one has everything. */
bool step_disk_goes_on_without(const Drover__DiskRecord *disk, uint64_t host_id);

/* The VM that runs with this disk, or is about to; NULL: none. */
const Drover__VmRecord *step_disk_user(const struct apply_step *step,
                                  const Drover__DiskRecord *disk);

/* The host on which it is open, by a VM or for a task; 0: none. */
uint64_t step_disk_open_host(const struct apply_step *step, const Drover__DiskRecord *disk);
/* This step records a new boot of the host. */
bool step_disk_host_has_rebooted(const struct apply_step *step, uint64_t host_id);
/* A recent event names a bad sector of that host. */
bool step_disk_was_unreadable(const struct apply_step *step, uint64_t host_id);
Drover__DiskCopy *step_disk_copy_edit(Drover__DiskRecord *disk, uint64_t host_id);
void step_disk_copy_set(struct apply_step *step, Drover__DiskCopy *copy, Drover__CopyState state,
                        const struct reason *why);

/* Gives the disk a new DRBD secret, from level 3 on. Its hosts reconnect, so call it only while no two replicas are in sync. */
void step_disk_new_pair(const struct apply_step *step, Drover__DiskRecord *disk);
/* Begins a new pair. -ENOMEM */
int step_disk_copy_add(struct apply_step *step, Drover__DiskRecord *disk, uint64_t host_id, const struct reason *why);
void step_disk_copy_drop(Drover__DiskRecord *disk, uint64_t host_id);
/* Host `old_id` removes the disk's snapshots that host `new_id` has too. */
void step_disk_leave_snapshots(const struct apply_step *step, Drover__DiskRecord *disk, uint64_t old_id, uint64_t new_id);

/* What follows from a change of its copies. */
void step_disk_settle(struct apply_step *step, Drover__DiskRecord *disk);
/* step_event() about the disk's VM and that host. */
#define step_disk_event(step, message, disk, host, ...)                                                                \
    step_event(step, message, STEP_SUBJECT(.host_id = (host), .vm_id = (disk)->vm_id), __VA_ARGS__)
int step_disk_refuse_unknown(struct apply_step *step, uint64_t disk_id);

/* As the state is with what this step has changed. */
void step_disk_room(const struct apply_step *step, struct disk_capacity *ret_room);

#endif
