/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps what is known of a VM's devices in step with its specification. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_DEVICE_H
#define DROVER_CONSENSUS_COMMANDS_VM_APPLY_VM_DEVICE_H

struct apply_step;

/* After each command. */
void apply_vm_device_follow(struct apply_step *step);

#endif
