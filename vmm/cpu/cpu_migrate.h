/* SPDX-License-Identifier: Apache-2.0 */
/* What of a processor migrates with its guest: which registers, and a clock that the next host may not have. Pure. */
#ifndef DROVER_VMM_CPU_CPU_MIGRATE_H
#define DROVER_VMM_CPU_CPU_MIGRATE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cpu_traits.h"

#define CPU_LEAF_POWER 0x80000007u /* with CPU_INVARIANT_TSC_BIT */

struct error;

enum cpu_msr {
    CPU_MSR_LEFT,     /* migrates in another way, or is not offered to guests */
    CPU_MSR_SAVED,
    CPU_MSR_SAVED_IF, /* a host that lacks it takes the guest without */
};

/* Of a register that KVM lists. */
enum cpu_msr cpu_migrate_msr(uint32_t index);

/*
 * Whether the MSR describes the CPU. A reset must leave it as the guest brought it from its first host, and KVM (from
 * Linux 6.4) refuses another value once the vCPU has run.
 */
bool cpu_migrate_msr_is_feature(uint32_t index);

/* A time stamp counter, as the guest was told of it and as a host has it. */
struct cpu_clock {
    bool invariant;      /* the guest may take it for a clock */
    uint32_t guest_khz;  /* 0: not known, as the next */
    uint32_t host_khz;
    bool host_scales;    /* the host gives a guest any speed */
};

/* 0; or DROVER_EBADINPUT: time would run at another speed in the guest. */
int cpu_migrate_clock(const struct cpu_clock *clock, struct error *err);

#endif
