/* SPDX-License-Identifier: Apache-2.0 */
/* How drover-vmm and droverd recognise that a migration has lost its connection, and may try another network. */
#ifndef DROVER_PROTO_LINK_LOSS_H
#define DROVER_PROTO_LINK_LOSS_H

#include <errno.h>
#include <stdbool.h>

#include "base/err.h"

/* VmMigrationStatus.error_code, if the connection was lost before the handover. */
#define LINK_LOSS_PROBLEM DROVER__PROBLEM_CODE__PROBLEM_INTERRUPTED

/* A relay shows a timeout as a closed connection. */
static inline bool link_loss_is(int error)
{
    return error == DROVER_ETIMEDOUT2 || error == DROVER_ECLOSED || error == -EHOSTUNREACH || error == -ENETUNREACH;
}

#endif
