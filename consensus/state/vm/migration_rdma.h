/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a migration uses RDMA, and at which address. Pure. */
#ifndef DROVER_CONSENSUS_STATE_VM_MIGRATION_RDMA_H
#define DROVER_CONSENSUS_STATE_VM_MIGRATION_RDMA_H

#include <netinet/in.h>
#include <stdbool.h>

#include "proto/cluster.pb-c.h"

/* `fell_back`: the source's VMM reports that it uses TCP, which the record learns a moment later. */
bool migration_rdma_in_use(const Drover__Migration *migration, bool fell_back);
/* "" if the target offers no RDMA. */
void migration_rdma_ip(const Drover__Migration *migration, char ret_ip[INET6_ADDRSTRLEN]);

#endif
