/* SPDX-License-Identifier: Apache-2.0 */
/* Finds this host's networks for migrations and the speeds of their NICs, and listens on them. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_MIGRATION_AGENT_NETWORKS_H
#define DROVER_NODE_AGENT_AGENT_MIGRATION_AGENT_NETWORKS_H

#include <netinet/in.h>
#include <stdint.h>

struct agent_networks;
struct agent_peers;
struct host_networks;
struct member_context;

int agent_networks_create(const struct member_context *context, struct agent_peers *peers,
                          struct agent_networks **ret_networks);
/* Checks for changes every few seconds. The result is valid until the next turn of the loop. */
const struct host_networks *agent_networks_tick(struct agent_networks *networks, uint64_t now_ms);
const struct host_networks *agent_networks_known(const struct agent_networks *networks);
/* The address from which this host's kernel would connect to `ip`; "": it has no route. Sends nothing. */
void agent_networks_source(const char *ip, char ret_ip[INET6_ADDRSTRLEN]);
/* Calls `closed` once, perhaps from inside the call. */
void agent_networks_close(struct agent_networks *networks, void (*closed)(void *owner), void *owner);
void agent_networks_free(struct agent_networks *networks);

#endif
