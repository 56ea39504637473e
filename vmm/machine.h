/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Versions of the machine: which devices a guest finds. A release that gives its guests
 * something new adds a version, and goes on offering the older ones: so a guest that was
 * started by the release before can move to it, and back, with what it has found at its
 * start. Within a version only what a saved state tells of may differ.
 *
 *     1   release 0.1: serial port, clock, keyboard controller, power management;
 *         disks, networks, entropy, console
 *     2   and: chipset (LPC bridge, Q35's host bridge), panic device, balloon, the
 *         clock's interrupts; firmware, CD-ROM, vsock if asked for
 *     3   and: PCI devices have INTx and a PCI Express capability; disks on the AHCI
 *         controller, Hyper-V's clocks and a port for the guest's agent if asked for;
 *         general purpose events, the VM's generation ID; disks and network cards come and go
 *     4   and: Hyper-V's hypercalls and crash registers; more complete ACPI and SMBIOS tables
 *         a queue per vCPU for disks and NICs; NUMA nodes, and APIC IDs with gaps for them
 *         a watchdog and a heartbeat if asked for
 *     5   and:
 *         a guest can turn a disk's write cache off
 *         virtio-scsi disks if asked for; a discard granularity of 64 KiB, and longer discards
 *         SATA disks queue commands; ACPI has the legacy devices below the LPC bridge;
 *         SMBIOS strings, and slot numbers for NICs, if asked for;
 *         e1000e pads short frames; a virtio configuration change sets ISR also with MSI-X
 */
#ifndef DROVER_VMM_MACHINE_H
#define DROVER_VMM_MACHINE_H

#include <stdbool.h>

#include "proto/machine.h"
#include "vmm/memory/numa_plan.h"

struct error;
struct options;

/* Here and below 0 is the newest. The chipset of 2. */
static inline bool machine_has_chipset(unsigned machine)
{
    return machine != 1;
}

static inline bool machine_has_panic_device(unsigned machine)
{
    return machine != 1;
}

static inline bool machine_has_clock_interrupts(unsigned machine)
{
    return machine != 1;
}

static inline bool machine_has_balloon(unsigned machine)
{
    return machine != 1;
}

static inline bool machine_has_intx(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

static inline bool machine_has_express(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

/* ACPI's, by which the guest hears of another generation ID, and of devices that come and go. */
static inline bool machine_has_general_events(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

static inline bool machine_has_hyperv(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

/* For TLB flushes, IPIs and spinlocks. */
static inline bool machine_has_hyperv_hypercalls(unsigned machine)
{
    return machine == 0 || machine >= 4;
}

static inline bool machine_has_hyperv_crash(unsigned machine)
{
    return machine == 0 || machine >= 4;
}

/* ACPI has processor devices and a WAET, and names the FACS once; SMBIOS has the processor's speed, and the memory's
 * true ranges. */
static inline bool machine_has_complete_tables(unsigned machine)
{
    return machine == 0 || machine >= 4;
}

static inline bool machine_has_sata_disks(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

static inline bool machine_has_generation(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

static inline bool machine_has_agent(unsigned machine)
{
    return machine == 0 || machine >= 3;
}

static inline bool machine_has_numa(unsigned machine)
{
    return machine == 0 || machine >= 4;
}

static inline unsigned machine_apic_id(unsigned machine, unsigned cpus, unsigned cpu)
{
    return machine_has_numa(machine) ? numa_guest_apic_id(&(struct numa_guest){.cpus = cpus}, cpu) : cpu;
}

static inline bool machine_has_watchdog(unsigned machine)
{
    return machine == 0 || machine >= MACHINE_WITH_WATCHDOG;
}

/* Native command queuing and FUA for SATA disks. */
static inline bool machine_has_ncq(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

static inline bool machine_has_acpi_slots(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

static inline bool machine_has_smbios_strings(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

/* ACPI describes the legacy devices as children of the LPC bridge. */
static inline bool machine_has_lpc_devices(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

/* The e1000e pads received frames to the minimum size of Ethernet. */
static inline bool machine_has_frame_padding(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

/* A virtio device's configuration change sets ISR also with MSI-X. */
static inline bool machine_has_config_isr(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

static inline bool machine_has_cache_switch(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

static inline bool machine_has_scsi_disks(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

static inline bool machine_has_coarse_discards(unsigned machine)
{
    return machine == 0 || machine >= 5;
}

/* DROVER_EBADINPUT if the options ask for what their --machine has not. Pure, any thread.
 */
int machine_judge(const struct options *options, struct error *err);

#endif
