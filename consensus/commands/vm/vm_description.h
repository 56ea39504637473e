/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and replaces the specification of a VM. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_VM_DESCRIPTION_H
#define DROVER_CONSENSUS_COMMANDS_VM_VM_DESCRIPTION_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;

/* Whether the replicated state has room for it. */
bool vm_description_fits(const struct apply_step *step, const Drover__VmSpec *spec);
/* `revision` is that of the specification that the client has seen; 0: any. Both return 0 or the refusal. */
int vm_description_check_revision(struct apply_step *step, const Drover__VmRecord *vm, uint64_t revision);

/* Applies the values that waited for the VM's next start. */
void vm_description_take_next(Drover__VmRecord *vm, Drover__VmSpec *spec);
/* Fills in what the VM's next specification leaves open. 0 or -ENOMEM. */
int vm_description_fill(struct apply_step *step, Drover__VmRecord *vm, Drover__VmSpec *spec);
/* Gives a stopped VM a specification that was checked. 0 or -ENOMEM. */
int vm_description_set(struct apply_step *step, Drover__VmRecord *vm, const Drover__VmSpec *wanted);
/* Takes `previous`, which the VM has run with, exactly as it is: values for the next start stay pending. */
void vm_description_revert(struct apply_step *step, Drover__VmRecord *vm, Drover__VmSpec *previous);

#endif
