/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/migration_rdma.h"

#include <stdio.h>
#include <string.h>

#define FALLBACK "over TCP" /* VMMs of all releases begin that notice with it */

static bool tells_fallback(const char *notice)
{
    return strncmp(notice, FALLBACK, strlen(FALLBACK)) == 0;
}

bool migration_rdma_in_use(const Drover__Migration *migration, const char *notice)
{
    return migration->rdma_address[0] != '\0' && !tells_fallback(migration->notice) && !tells_fallback(notice);
}

/* The address is "IP:PORT#KEY", or "[IP]:PORT#KEY". */
void migration_rdma_ip(const Drover__Migration *migration, char ret_ip[INET6_ADDRSTRLEN])
{
    bool bracketed = migration->rdma_address[0] == '[';
    const char *ip = migration->rdma_address + (bracketed ? 1 : 0);
    (void)snprintf(ret_ip, INET6_ADDRSTRLEN, "%.*s", (int)strcspn(ip, bracketed ? "]" : ":"), ip);
}
