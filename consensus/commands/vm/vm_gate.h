/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The gate that every change to a VM passes.
 *
 * A handler has a specification validated before it works with it. After the handler, the gate compares each VM that
 * the command has edited with its earlier record, so that no handler can omit the remaining checks or the audit entry.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_VM_GATE_H
#define DROVER_CONSENSUS_COMMANDS_VM_VM_GATE_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;
struct error;

#define VM_GATE_LEVEL 4u

/* Validate the specification of a new VM, or of one from the recycle bin. Both return 0 or the refusal. */
int vm_gate_check_new(struct apply_step *step, const Drover__VmSpec *spec);
int vm_gate_check_deleted(struct apply_step *step, const Drover__VmSpec *spec);
/* Validates `spec` as the next one of `vm`. `revision` is what the client has read; 0: any. Returns 0 or the refusal. */
int vm_gate_check(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *spec, uint64_t revision);
/* Whether a specification that passed earlier conflicts with another VM by now. It does not refuse the command. */
int vm_gate_recheck(const struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                    struct error *err);
/* Admits the starts that vm_gate_follow() leaves out: those below VM_GATE_LEVEL, and those of the cluster's own VMs. */
int vm_gate_admit(struct apply_step *step, const Drover__VmRecord *vm);
/* After each handler. It refuses only a user's request, and never a failover. Returns 0, -ENOMEM or the refusal. */
int vm_gate_follow(struct apply_step *step);

#endif
