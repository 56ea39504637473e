/* SPDX-License-Identifier: Apache-2.0 */
/* Edits what a restarting VM keeps (consensus/state/vm/vm_hold.h). Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_HOLD_H
#define DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_HOLD_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* These note a lack of memory in the step, and do nothing below cluster level 4. */

/* Holds the VM's memory on its owner, and as much as `next` needs if that is free there. */
void apply_vm_hold_begin(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmSpec *next);
/* The VM is about to lose its owner, and still has the specification that it ran with. */
void apply_vm_hold_leave_owner(struct apply_step *step, Drover__VmRecord *vm);
/* Gives a VM without an owner its previous specification back. */
void apply_vm_hold_revert(struct apply_step *step, Drover__VmRecord *vm);
/* A user has edited the VM, which a fallback must not undo. */
void apply_vm_hold_edited(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmSpec *before);
/* A user has edited a VM without a hold. If that only waits for a host, it keeps its last working specification. */
void apply_vm_hold_for_edit(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmRecord *before);

#endif
