/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hyper-V's interface to a guest (--hyperv), as far as KVM has it (Microsoft, Hypervisor Top Level
 * Functional Specification): Windows keeps time by it. Such a guest does not see KVM's own interface.
 * For kvm_*.c only.
 */
#ifndef DROVER_VMM_KVM_KVM_HYPERV_H
#define DROVER_VMM_KVM_KVM_HYPERV_H

#include <stdbool.h>
#include <stdint.h>

#include <linux/kvm.h>

struct cpu_view;
struct error;
struct vcpu;

/* On the vCPU, before its CPUID is set; and this adds the leaves to that, instead of KVM's. `room`: entries
 * that `cpuid` has place for. */
int kvm_hyperv_add(struct vcpu *vcpu, struct kvm_cpuid2 *cpuid, uint32_t room, struct error *err);
/* Refuses a guest with enlightenments that a new vCPU of this VM lacks; KVM names them for each vCPU, so they are no
 * part of the host's offer. It reads only the entries for which kvm_hyperv_is_judged() holds. Both are pure. */
int kvm_hyperv_judge(const struct cpu_view *guest, const struct cpu_view *offered, struct error *err);
bool kvm_hyperv_is_judged(const struct kvm_cpuid_entry2 *entry);
/* KVM_EXIT_HYPERV: what KVM leaves to us. */
void kvm_hyperv_exit(struct kvm_run *run);
/* Once for each reset of the VM, before the power-on state is loaded. */
void kvm_hyperv_reset(struct vcpu *vcpu);
/* KVM_SYSTEM_EVENT_CRASH, on the vCPU's thread: records the crash. The guest must go on, as Windows writes its dump
 * afterwards. False if this machine has no crash registers. */
bool kvm_hyperv_crash(struct vcpu *vcpu);

/* Registers that KVM keeps but does not list, in the order in which they are loaded. */
struct kvm_hyperv_msrs {
    uint32_t first, count;
};
extern const struct kvm_hyperv_msrs kvm_hyperv_msrs[];
extern const unsigned kvm_hyperv_msrs_count;
/* Leaves of a leaf that KVM offers what guests of this machine version are shown. Pure. */
void kvm_hyperv_leaf_restrict(struct kvm_cpuid_entry2 *entry, unsigned machine);
/*
 * Whether a guest that starts on this host is advised to flush TLBs by hypercall. Linux 6.1 flushes everything. Later
 * kernels flush single pages, which on AMD has corrupted Windows' memory ("KVM: SVM: make svm_flush_tlb_gva do a full
 * asid flush if NPT enabled", KVM's mailing list, July 2026). Pure.
 */
bool kvm_hyperv_tlb_flush_is_safe(bool is_amd, const char *kernel_release);

#endif
