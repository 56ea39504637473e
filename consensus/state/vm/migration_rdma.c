/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/migration_rdma.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/problem.h"

bool migration_rdma_in_use(const Drover__Migration *migration, bool fell_back)
{
    return migration->rdma_address[0] != '\0' && !PROBLEM_IS(migration, notice, RDMA_FALLBACK) && !fell_back;
}

/* The address is "IP:PORT#KEY", or "[IP]:PORT#KEY". */
void migration_rdma_ip(const Drover__Migration *migration, char ret_ip[INET6_ADDRSTRLEN])
{
    bool bracketed = migration->rdma_address[0] == '[';
    const char *ip = migration->rdma_address + (bracketed ? 1 : 0);
    (void)snprintf(ret_ip, INET6_ADDRSTRLEN, "%.*s", (int)strcspn(ip, bracketed ? "]" : ":"), ip);
}
