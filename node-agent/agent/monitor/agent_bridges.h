/* SPDX-License-Identifier: Apache-2.0 */
/* Reports this host's bridges to the cluster whenever they change. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_BRIDGES_H
#define DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_BRIDGES_H

struct agent_bridges;
struct member_context;
struct propose;

int agent_bridges_create(const struct member_context *context, struct propose *propose,
                         struct agent_bridges **ret_bridges);
void agent_bridges_start(struct agent_bridges *bridges);
void agent_bridges_close(struct agent_bridges *bridges, void (*closed)(void *owner), void *owner);
void agent_bridges_free(struct agent_bridges *bridges);

#endif
