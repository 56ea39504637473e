/* SPDX-License-Identifier: Apache-2.0 */
/* Which VM can run on which host's processor. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_PLACEMENT_PROCESSOR_H
#define DROVER_CONSENSUS_PLACEMENT_PLACEMENT_PROCESSOR_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"
#include "proto/cpu_traits.h"

#define PLACEMENT_PROCESSOR_NAME_SIZE 16u
/* "x86-64-v3"; 0: "host". */
const char *placement_processor_name(uint32_t level, char ret_name[PLACEMENT_PROCESSOR_NAME_SIZE]);

/* Whether what a host tells of its processor makes sense. */
bool placement_processor_valid(const Drover__Processor *processor);

/*
 * The x86-64 level (2 to 4) that a new VM gets until all hosts have reported their traits, which takes cluster level 3: the
 * highest that all hosts have, where their processors are unlike. 0: no baseline is needed, or the hosts have none in common.
 * Witnesses don't count, hosts that are off do.
 */
uint32_t placement_processor_level(const Drover__ClusterState *record);

/* The level that the VM's description names, or else that it got when it was made; 0: all that its host has. */
uint32_t placement_processor_of(const Drover__VmRecord *vm);

/* What the VM's record keeps of a cold start. */
struct placement_processor_start {
    uint32_t level;                   /* VmRecord.cpu_level */
    char limit[CPU_TRAITS_TEXT_SIZE]; /* VmRecord.cpu_limit */
    uint32_t clock_khz;               /* VmRecord.cpu_clock_khz */
};
/*
 * A VM without a CPU model gets what `host` shares with all hosts of its vendor, offline ones included. Any other gets its
 * model as `host` offers it. If that host's traits are not known, the level stays and nothing is recorded.
 */
void placement_processor_start(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                               const Drover__HostRecord *host, struct placement_processor_start *ret_start);

/* The names of the features that VMs without a CPU model do not get on some host, because another host lacks them. */
void placement_processor_hidden(const Drover__ClusterState *record, char ret_names[CPU_TRAITS_NAMES_SIZE]);
/* The same for one VM: the features of its present host that its limit has hidden. */
void placement_processor_hidden_from(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                                     char ret_names[CPU_TRAITS_NAMES_SIZE]);

enum placement_processor {
    PLACEMENT_PROCESSOR_FITS,
    PLACEMENT_PROCESSOR_RESTART, /* the VM can start there, and can't migrate there while it runs */
    PLACEMENT_PROCESSOR_NEVER,   /* the processor is below the VM's level */
};
/* What is not known fits. */
enum placement_processor placement_processor_judge(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                                                   const Drover__HostRecord *host);
/*
 * Whether the target's VMM is certain to refuse the VM's running guest, by what was recorded at its cold start. Then
 * `ret_reason` is as cpu_traits_judge() gives it.
 */
bool placement_processor_refuses(const Drover__VmRecord *vm, const Drover__HostRecord *host,
                                 char ret_reason[CPU_TRAITS_REASON_SIZE]);

#endif
