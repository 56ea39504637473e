/* SPDX-License-Identifier: Apache-2.0 */
/* What guests can have of this host's processor: drover-vmm knows, and is asked. */
#ifndef DROVER_NODE_AGENT_VMM_PROCESSOR_H
#define DROVER_NODE_AGENT_VMM_PROCESSOR_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"
#include "proto/cpu_traits.h"

/* What a Processor points to. */
struct vmm_processor {
    Drover__Processor told;
    char vendor[16];
    uint8_t features[256];
    char traits[CPU_TRAITS_TEXT_SIZE]; /* for HostUp.cpu_traits; empty: not told */
};

/* "GenuineIntel x86-64-v3 0123... TRAITS", from an older VMM without the last word; false if it is something else. */
bool vmm_processor_read(const char *line, struct vmm_processor *ret_processor);
/* Waits for the program, two seconds at most: for the time before the host runs VMs. False: it does not tell. */
bool vmm_processor_ask(const char *program, struct vmm_processor *ret_processor);

#endif
