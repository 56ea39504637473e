/* SPDX-License-Identifier: Apache-2.0 */
/* The table of CPU features: their names, and the baselines that include them. */
#ifndef DROVER_PROTO_CPU_FEATURES_H
#define DROVER_PROTO_CPU_FEATURES_H

#include <stddef.h>
#include <stdint.h>

/* A register of CPUID whose bits are features. */
struct cpu_word {
    uint32_t function;
    uint32_t index;
    char reg; /* a, b, c, d */
};

/* IA32_ARCH_CAPABILITIES. As the `function` of a word it means that MSR, in EAX and EDX as RDMSR returns it. */
#define CPU_MSR_ARCH_CAPABILITIES 0x10au

/* Instead of the baseline from which on a guest has it. */
#define CPU_FEATURE_NEVER 255 /* only with --cpu host */
/* What KVM makes by itself, and defences that no program depends on: where the guest
 * starts they are as the host has them; a host that lacks one refuses the guest. */
#define CPU_FEATURE_IF_THERE 0

struct cpu_feature {
    struct cpu_word word;
    uint8_t bit;
    uint8_t from; /* the x86-64 level, or one of the above */
    const char *name;
};

extern const struct cpu_feature cpu_features[];
extern const size_t cpu_feature_count;

#endif
