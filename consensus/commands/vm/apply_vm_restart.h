/* SPDX-License-Identifier: Apache-2.0 */
/* VMs that stop only to start again. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_RESTART_H
#define DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_RESTART_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* The VM has just lost its owner. If it was stopped only to start again, its pending change applies now. */
int apply_vm_restart_next(struct apply_step *step, Drover__VmRecord *vm);

#endif
