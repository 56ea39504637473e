/* SPDX-License-Identifier: Apache-2.0 */
/* What a VMM tells of its disks. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_DISKS_H
#define DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_DISKS_H

#include "proto/cluster.pb-c.h"

struct apply_step;
struct error;

/* Refuses a report from any host but the VM's owner in that epoch. */
int apply_vm_disks_check_owner(struct apply_step *step, uint64_t vm_id, uint64_t epoch, uint64_t host_id,
                               const char *incarnation);
/* Records one more disk of a running VM. -ENOMEM, or DROVER_EINUSE with `err` if a VM has it under any name. */
int apply_vm_disks_add(struct apply_step *step, Drover__VmRecord *vm, const Drover__FoundDisk *disk, struct error *err);
/* Drops the identities of the disks that only `before` has. */
void apply_vm_disks_forget_detached(Drover__VmRecord *vm, const Drover__VmSpec *before);
/* What was told of the VM's disks holds no more. */
void apply_vm_disks_clear(Drover__VmRecord *vm);
/* Replaces `*field` with the report of the VMM of that epoch, which may be NULL. */
void apply_vm_disks_set_late_writes(struct apply_step *step, Drover__LateWrites **field,
                                    const Drover__LateWrites *report, uint64_t epoch);

#endif
