/* SPDX-License-Identifier: Apache-2.0 */
/* Work that is done once for each vCPU of a quiet VM, in parallel on the vCPUs' own threads. */
#ifndef DROVER_VMM_VM_VCPU_JOB_H
#define DROVER_VMM_VM_VCPU_JOB_H

#include <stdbool.h>

struct error;
struct vcpu;
struct vm;

/* Runs without the VM's lock, and must keep to the system calls of a vCPU thread. `err` is its own. */
typedef int (*vm_vcpu_job_handler)(struct vcpu *vcpu, void *owner, struct error *err);

/*
 * The calling thread does vCPU 0, and then each vCPU whose thread has not begun. The others wait until the handler of
 * vCPU 0 has called vm_vcpu_job_open(), or has succeeded. Returns when no handler runs any more, with the error of the
 * first vCPU that has one. `err` may be NULL.
 */
int vm_vcpu_job_run(struct vm *vm, vm_vcpu_job_handler handler, void *owner, struct error *err);
void vm_vcpu_job_open(struct vm *vm);
/* For a parked vCPU, under lock. True if it had a part to do, and has unlocked meanwhile. */
bool vm_vcpu_job_serve(struct vcpu *vcpu);

#endif
