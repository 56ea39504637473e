/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kernel's IPsec (XFRM) for the replication ports, by netlink: ESP in transport mode with AES-GCM. It reads and
 * changes only policies and keys that carry this cluster's request ids. Calls may wait for a module to load: not for the
 * loop thread.
 */
#ifndef DROVER_NODE_AGENT_STORAGE_IPSEC_XFRM_H
#define DROVER_NODE_AGENT_STORAGE_IPSEC_XFRM_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "node-agent/decide/storage/ipsec_plan.h"

/* Each other host by its present address, and by former ones that links still use. */
#define IPSEC_PATHS_MAX (4u * LIMIT_HOSTS)

/* Has no padding, so memcmp() compares it. */
struct ipsec_ends {
    uint32_t family;
    uint8_t own[16], peer[16];
};

struct ipsec_table {
    unsigned count;
    struct ipsec_found {
        struct ipsec_ends ends;
        struct ipsec_kernel kernel;
        unsigned policy_count[IPSEC_RULES];
    } at[IPSEC_PATHS_MAX];
};

struct mnl_socket;

struct ipsec_xfrm {
    struct mnl_socket *socket;
    uint32_t request_id; /* of outbound keys; the next number is that of inbound ones */
};

/* False unless these are two different IP addresses of one family. Any thread. */
bool ipsec_ends_read(const char *own, const char *peer, struct ipsec_ends *ret_ends);
void ipsec_ends_text(const struct ipsec_ends *ends, char ret_own[INET6_ADDRSTRLEN], char ret_peer[INET6_ADDRSTRLEN]);

int ipsec_xfrm_open(struct ipsec_xfrm *xfrm, const char *cluster_id);
void ipsec_xfrm_close(struct ipsec_xfrm *xfrm);
int ipsec_xfrm_act(const struct ipsec_xfrm *xfrm, const struct ipsec_ends *ends, const struct ipsec_action *action);
/* `table` is incomplete after a failure. */
int ipsec_xfrm_read(const struct ipsec_xfrm *xfrm, struct ipsec_table *table);

#endif
