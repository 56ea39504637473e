/* SPDX-License-Identifier: Apache-2.0 */
/* Where the hosts listen for each other: guests may not connect there (vmms/port_guard.h). */
#ifndef DROVER_NODE_AGENT_AGENT_HOST_AGENT_PORTS_H
#define DROVER_NODE_AGENT_AGENT_HOST_AGENT_PORTS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct member_context;
struct port_rules;
struct vmm_supervisor;

/* Pure. As the hosts are configured: agents, their API for each other, and copies of the disks that there are. */
void agent_ports_rules(const Drover__ClusterState *record, struct port_rules *ret_rules);
/* Pure. Whether the VMM of that epoch needs vmms/late_frames.h. `vm` may be NULL. */
bool agent_ports_is_leaving(const Drover__VmRecord *vm, uint64_t epoch);
/* Has the supervisor's tap filters follow the log; `index`: how far they do. ms until it wants to be called again. */
uint32_t agent_ports_tick(const struct member_context *context, struct vmm_supervisor *supervisor, uint64_t *index);

#endif
