/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All that talks to /dev/kvm. kvm_vm.c: descriptors, memory slots, interrupts, dirty log.
 * kvm_vcpu.c: threads and the exit loop. kvm_cpuid.c: what processor the guest sees.
 * kvm_cpu_state.c and kvm_chip_state.c: save and load.
 */
#ifndef DROVER_VMM_KVM_KVM_H
#define DROVER_VMM_KVM_KVM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buffer;
struct cpu_view;
struct error;
struct vcpu;
struct vm;

/* Opens KVM and makes the VM with irqchip, PIT and memory (vm->ram). DROVER_ENOKVM with
 * what to do. */
int kvm_vm_open(struct vm *vm, struct error *err);
void kvm_vm_close(struct vm *vm);

/*
 * Maps memory of this process (page-aligned) for the guest to read and execute; what it
 * writes there comes to the memory bus. Size 0 takes it away. Any thread; -errno.
 */
enum kvm_rom {
    KVM_ROM_CODE,
    KVM_ROM_VARIABLES,
    KVM_ROM_GENERATION,
};
int kvm_rom_set(struct vm *vm, enum kvm_rom rom, uint64_t gpa, const void *memory,
                uint64_t size);

/*
 * A second place, in the guest's address space, for memory that it has anyway (a display's
 * BAR); `memory` is the guest's, page-aligned. Size 0 takes it away. With `log`, pages that
 * are written by this way are noted. One thread at a time; -errno.
 */
int kvm_window_set(struct vm *vm, uint64_t gpa, const void *memory, uint64_t size, bool log);
/* Writes the noted pages to `bitmap` ((page_count + 63) / 64 words), and forgets them. */
int kvm_window_dirty(struct vm *vm, uint64_t page_count, uint64_t *bitmap);

/* Makes the vCPUs (no threads yet) with their CPUID. */
int kvm_vcpus_create(struct vm *vm, struct error *err);
int kvm_vcpus_start(struct vm *vm, struct error *err);
/* vm->ending_threads is set before. */
void kvm_vcpus_join(struct vm *vm);
void kvm_vcpus_close(struct vm *vm);
/* Puts all vCPUs out of the guest; any thread. */
void kvm_vcpus_kick(struct vm *vm);
void kvm_vcpu_kick(struct vcpu *vcpu);
/* Each vCPU's own timer; 0: none. Any thread. */
void kvm_vcpus_deadline_set(struct vm *vm, uint64_t deadline_ns);
/* Tells the guests' kernels that they stood still. VM is quiet. */
void kvm_vcpus_was_paused(struct vm *vm);

/* kvm_irqfd.c's part of the end. */
void kvm_irqfds_free(struct vm *vm);

/* `offer`: what KVM supports (kvm_offer.h); borrowed, and left as it is. */
int kvm_cpuid_set(struct vm *vm, struct vcpu *vcpu, const struct cpu_view *offer,
                  struct error *err);
/* The physical address bits that the guest sees. */
unsigned kvm_cpu_address_bits(const struct vm *vm);

/* Registers at a boot entry; all vCPUs but the first wait for SIPI. */
struct kvm_boot_entry {
    uint64_t rip;
    uint64_t rsi; /* zero page, 64-bit entry */
    uint64_t rbx; /* hvm_start_info, 32-bit entry */
    bool is_64bit;
    uint64_t page_tables; /* CR3 of a 64-bit entry */
    uint64_t stack;
};
int kvm_vcpu_boot_set(struct vcpu *vcpu, const struct kvm_boot_entry *entry);

/* "cpu" sections. `elapsed_ns`: how long ago the state was saved, for the TSC. */
int kvm_cpu_save(struct vcpu *vcpu, struct buffer *out);
/*
 * A move has begun: from now on each vCPU saves itself, on its own thread, as soon as all are
 * out for the handover, and kvm_cpu_save() only what may have changed since. Under lock:
 * begin, if it is due, and run, which unlocks meanwhile.
 */
int kvm_cpus_prepare(struct vm *vm);
bool kvm_cpu_early_begin(struct vcpu *vcpu);
void kvm_cpu_early_run(struct vcpu *vcpu);
/* The TSC comes first, and `tsc_loaded` is called after it. Different vCPUs may be loaded at once. */
int kvm_cpu_load(struct vcpu *vcpu, const uint8_t *payload, size_t size,
                 uint64_t elapsed_ns, void (*tsc_loaded)(struct vcpu *vcpu), struct error *err);
/* Power-on state of `vcpu`, from that of vCPU 0. */
int kvm_cpu_reset(struct vcpu *vcpu, const uint8_t *payload, size_t size,
                  struct error *err);

/* "irqchip" (PICs, I/O APIC), "pit" and "clock" sections. */
int kvm_irqchip_save(struct vm *vm, struct buffer *out);
int kvm_irqchip_load(struct vm *vm, const uint8_t *payload, size_t size,
                     struct error *err);
int kvm_pit_save(struct vm *vm, struct buffer *out);
int kvm_pit_load(struct vm *vm, const uint8_t *payload, size_t size, struct error *err);
int kvm_clock_save(struct vm *vm, struct buffer *out);
/* Also tells how long ago it was saved, by the hosts' wall clocks; 0 if that makes no
 * sense. */
int kvm_clock_load(struct vm *vm, const uint8_t *payload, size_t size,
                   uint64_t *ret_elapsed_ns, struct error *err);
int kvm_irqchip_reset(struct vm *vm);
int kvm_pit_reset(struct vm *vm);

#endif
