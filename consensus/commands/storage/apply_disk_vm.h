/* SPDX-License-Identifier: Apache-2.0 */
/* What commands about VMs and hosts mean for disks. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_DISK_VM_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_DISK_VM_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;
struct event_arguments;

/* Disks that a description names, or asks for, get their ids and devices: before it is
 * judged. */
int apply_disk_vm_describe(struct apply_step *step, Drover__Command *command);

/* Makes those that it asks for, and follows what the command has done to VMs. */
int apply_disk_vm_follow(struct apply_step *step, const Drover__Command *command);
/* A replica that its disk went on without is out of date once no VM or task has the disk open there. */
void apply_disk_vm_follow_closed(struct apply_step *step);

/* It is shut down on purpose, and has no VMs: those elsewhere need not wait for its copies. */
int apply_disk_vm_host_left(struct apply_step *step, uint64_t host_id, const char *cause);
int apply_disk_vm_host_rebooted(struct apply_step *step, uint64_t host_id);

/* The host goes for good: no disk's last current copy goes with it, unless that is said.
 */
int apply_disk_vm_check_removal(struct apply_step *step, const Drover__HostRecord *host);
int apply_disk_vm_removal(struct apply_step *step, const Drover__HostRecord *host);

/* This host opens the disk, which nobody has. What others lack, or have alone, is settled
 * by the same entry of the log: nobody can take them for current from here on. */
void apply_disk_vm_give(struct apply_step *step, Drover__DiskRecord *disk, uint64_t host_id);

/* That copy lacks writes from now on. `why` has a host's reason, or a cause of EVENT_REPLICA_BEHIND. */
void apply_disk_vm_left_behind(struct apply_step *step, Drover__DiskRecord *disk, uint64_t host_id,
                               const struct event_arguments *why);

#endif
