/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a VM consists of, for vm.c and vm_numa.c, which make it, and vm_parts.c, where all others get
 * the part that they need. Three kinds of thread: main (owns phase, devices' start and
 * stop), I/O (runs io_loop; busy disks have their own), and one per vCPU.
 */
#ifndef DROVER_VMM_VM_INTERNAL_H
#define DROVER_VMM_VM_INTERNAL_H

#include "base/buffer.h"
#include "base/err.h"
#include "vmm/device.h"
#include "vmm/kvm/kvm_machine.h"
#include "vmm/kvm/vcpu.h"
#include "vmm/vm.h"
#include "vmm/vm_echo.h"
#include "vmm/vm_end.h"
#include "vmm/vm_lease.h"
#include "vmm/vm_numa.h"
#include "vmm/vm_phase.h"
#include "vmm/vm_run_state.h"

struct vm {
    struct vm_config config;
    const struct log *log;
    uint64_t started_ms;

    /* The machine. */
    struct guest_ram *ram;
    struct bus *port_bus;
    struct bus *memory_bus;
    struct pci_bus *pci;
    struct device *devices;
    struct device **devices_end;
    struct acpi_power
        *power; /* one of the devices, as the next two; NULL before it is added */
    struct firmware *firmware; /* NULL: the VM boots a kernel directly */
    struct flash *flash;
    struct boot *boot;
    uint8_t *generation; /* vm_generation_page() */

    /* Threads and their loops. */
    struct event_loop *main_loop;
    struct event_loop *io_loop;
    pthread_t io_thread;
    bool io_thread_started;

    /* Each the matter of one file. */
    struct kvm_machine kvm;
    struct vm_run_state run;
    struct vm_phase_state phase;
    struct vm_lease_state lease;
    struct vm_echo_state echo;
    struct vm_numa_state numa;
    struct vm_end_state end;
    char room_lacks[ERROR_TEXT_SIZE]; /* main thread */

    atomic_bool handed_over;
    struct buffer power_on_cpu; /* state of vCPU 0 before its first entry, for resets */
    struct state_builder *rehearsed; /* vm_state.h */

    unsigned vcpu_count;
    struct vcpu vcpus[];
};

#endif
