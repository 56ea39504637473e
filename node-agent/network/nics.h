/* SPDX-License-Identifier: Apache-2.0 */
/* Lists this host's NICs and bridges from /sys and /proc. Any thread. */
#ifndef DROVER_NODE_AGENT_NETWORK_NICS_H
#define DROVER_NODE_AGENT_NETWORK_NICS_H

#include <net/if.h>
#include <stdbool.h>

/* A bridge that has a card as its port, so that VMs reach the network; false: there is none. */
bool nics_bridge_find(char ret_name[IFNAMSIZ]);
/* The card of the default route, else the only one that has a cable; false: that is for a person
 * to say. */
bool nics_default(char ret_name[IFNAMSIZ]);
bool nics_is_bridge(const char *name);
/* The names of up to `most` bridges, sorted. Returns their number, or -errno. It may wait for a lock of the kernel. */
int nics_bridges(char (*ret_names)[IFNAMSIZ], unsigned most);
/* It is up, and something is at the other end; of a bridge: of one of its ports. */
bool nics_has_cable(const char *name);
/* The bridge or bond that it belongs to; false: none. */
bool nics_master(const char *name, char ret_master[IFNAMSIZ]);
bool nics_is_wireless(const char *name);
/* The largest packet that it takes, in bytes; 0: there is no such card. */
unsigned nics_mtu(const char *name);

#endif
