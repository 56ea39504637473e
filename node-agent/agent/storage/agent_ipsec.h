/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encrypts this host's replication traffic as the cluster's setting demands: runs the rounds of ipsec_plan.h for each
 * other host, and reports the result to the cluster. The kernel keeps policies and keys while droverd restarts. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_IPSEC_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_IPSEC_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/peer.pb-c.h"

struct agent_disks;
struct agent_ipsec;
struct agent_peers;
struct member_context;
struct propose;

/* From now on `disks` connects no replica over a path that should be encrypted and is not. */
int agent_ipsec_create(const struct member_context *context, struct agent_peers *peers, struct propose *propose,
                       struct agent_disks *disks, struct agent_ipsec **ret_ipsec);
void agent_ipsec_start(struct agent_ipsec *ipsec);
void agent_ipsec_received(struct agent_ipsec *ipsec, uint64_t host_id, const Drover__IpsecStatus *message);
/* The host leaves its cluster, and removes its policies and keys. Call it until it returns true. */
bool agent_ipsec_leave(struct agent_ipsec *ipsec);
/* `closed` once, perhaps from inside the call; then free. */
void agent_ipsec_close(struct agent_ipsec *ipsec, void (*closed)(void *owner), void *owner);
void agent_ipsec_free(struct agent_ipsec *ipsec);

#endif
