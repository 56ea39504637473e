/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The versions of the machine that this release offers its guests (vmm/machine.h says what
 * each has). The cluster gives a VM one that all its hosts offer, so that a host that is
 * not updated yet can take it too.
 */
#ifndef DROVER_PROTO_MACHINE_H
#define DROVER_PROTO_MACHINE_H

#include <stdbool.h>

#define MACHINE_OLDEST 1u
#define MACHINE_NEWEST 5 /* also in a text */

/* The newest that a cluster of this level may use: a host of that level's release may take part. */
static inline unsigned machine_newest_at(unsigned level)
{
    return level >= 4 ? MACHINE_NEWEST : level == 3 ? 4 : 3;
}

/*
 * Whether a guest on AMD sees IA32_ARCH_CAPABILITIES. Releases that offer no newer machine write that MSR at each reset,
 * and KVM from Linux 6.13 refuses the write for a guest without it.
 */
static inline bool machine_keeps_arch_capabilities(unsigned machine)
{
    return machine < 4;
}

/* From this one on a guest hears of PCI devices that come while it runs. */
#define MACHINE_HEARS_OF_DEVICES 3u

/*
 * Default queue counts: one per vCPU, up to a bound. A guest's saved state has these numbers, so the bounds are part of
 * machine version 4. The bound of NICs is lower because each queue pair has a vhost thread, which is stopped and
 * started in the pause of a migration.
 */
#define MACHINE_DISK_QUEUES 8u
#define MACHINE_NIC_QUEUES  4u

static inline unsigned machine_queues(unsigned machine, unsigned cpus, unsigned bound)
{
    if (machine != 0 && machine < 4) {
        return 1;
    }
    return cpus < bound ? cpus : bound;
}

/* From this one on a guest can have a watchdog device and a heartbeat. */
#define MACHINE_WITH_WATCHDOG 4u
/* How often a guest that hangs is reset within an hour. */
#define MACHINE_HANG_RESETS     3u
#define MACHINE_HEARTBEAT_S_MAX 3600u

#define TPM_ID_SIZE 64 /* its zero included */

#endif
