/* SPDX-License-Identifier: Apache-2.0 */
/* What a VMM tells of its disks. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_DISKS_H
#define DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_DISKS_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* What was told of the VM's disks holds no more. */
void apply_vm_disks_clear(Drover__VmRecord *vm);
/* Replaces `*field` with the report of the VMM of that epoch, which may be NULL. */
void apply_vm_disks_set_late_writes(struct apply_step *step, Drover__LateWrites **field,
                                    const Drover__LateWrites *report, uint64_t epoch);

#endif
