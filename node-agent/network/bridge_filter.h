/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the host filters what a bridge port brings in. It blocks, so not on the loop. */
#ifndef DROVER_NODE_AGENT_NETWORK_BRIDGE_FILTER_H
#define DROVER_NODE_AGENT_NETWORK_BRIDGE_FILTER_H

#include <stdbool.h>

struct vlan_devices;

/*
 * Covers netfilter, tc, VLAN filtering and port isolation, also on the port's VLAN devices. Rules are not interpreted:
 * any rule that bridged frames could meet counts, and so does a failure to list them.
 */
bool bridge_filter_exists(const char *port, const struct vlan_devices *vlans);
/* Whether the port is down, or the spanning tree blocks it. */
bool bridge_filter_blocks(const char *port);

#endif
