/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a failover in one line of a VM's log. Its cause, source and target are in three separate events. Pure. */
#ifndef DROVER_NODE_AGENT_LOGS_LOG_FAILOVER_H
#define DROVER_NODE_AGENT_LOGS_LOG_FAILOVER_H

#include <stdbool.h>
#include <stddef.h>

struct cluster_state;

/* The line that replaces the state's event at `position`. False: that event is not part of a failover. */
bool log_failover_text(const struct cluster_state *state, size_t position, char *ret_text, size_t size);

#endif
