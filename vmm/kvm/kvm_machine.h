/* SPDX-License-Identifier: Apache-2.0 */
/* What KVM made for one VM. For kvm_*.c only; main's, but for irqfds, which vm_lock()
 * covers. */
#ifndef DROVER_VMM_KVM_KVM_MACHINE_H
#define DROVER_VMM_KVM_KVM_MACHINE_H

#include <stdbool.h>

#include "proto/cpu_traits.h"

struct kvm_cpu_promise;
struct kvm_irqfds;
struct vm;

struct kvm_machine {
    int device_fd; /* /dev/kvm */
    int fd;        /* the VM */
    int vcpu_run_size;
    bool dirty_log_manual; /* KVM_CAP_MANUAL_DIRTY_LOG_PROTECT2 is on */
    bool dirty_logging;
    struct kvm_irqfds *irqfds;           /* kvm_irqfd.c; NULL until the first */
    struct cpu_traits host_cpu;          /* all that this host offers */
    struct kvm_cpu_promise *offered_cpu; /* what a guest gets that starts here */
    struct kvm_cpu_promise *guest_cpu;   /* what the guest was told when it booted */
};

struct kvm_machine *vm_kvm(const struct vm *vm);

#endif
