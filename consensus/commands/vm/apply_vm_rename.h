/* SPDX-License-Identifier: Apache-2.0 */
/* Another name for a VM. Disks, snapshots, rights, events and figures know a VM by its id; what knows its name follows here. Internal
 * to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_RENAME_H
#define DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_RENAME_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* `vm` is the step's own copy, and keeps its backups. Other VMs' rules are not touched. 0, or -ENOMEM. */
int apply_vm_rename_own(struct apply_step *step, Drover__VmRecord *vm, const char *name);
/* Refuses a name that the VM could not get even if it were stopped. */
int apply_vm_rename_check(struct apply_step *step, const Drover__VmRecord *vm, const char *name);

#endif
